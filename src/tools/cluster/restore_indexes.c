/* Restores the definitions of search indexes.
 *
 * An index can be made again from its keys. So one that the target cannot hold is left out with a
 * warning, and never keeps the keys from being restored. */
#include "tools/cluster/restore_indexes.h"

#include "base/index_record.h"

/* Returns NULL if the target takes indexes. */
static const char *why_none(const struct restore_targets *targets)
{
    if (targets->count > 1) return "search needs a cluster of one shard";
    return targets->items[0].has_indexes ? NULL : "search needs Eir 0.6 or later";
}

/* Prints `before`, the index, and `after`. */
static void tell(struct restore_targets *targets, enum console_style style, const char *before,
                 struct bytes text, struct bytes after)
{
    struct buffer name = { 0 };
    struct index_record record;
    if (index_record_parse(text, &record)) {
        index_record_describe(&record, &name);
        index_record_fini(&record);
    } else {
        buffer_append_text(&name, "without a name");
    }
    console_print(targets->console, style, "%s %.*s: %.*s\n", before, (int)name.size, name.data,
                  (int)after.size, after.data);
    buffer_fini(&name);
}

/* Returns the reply, which the caller owns, or NULL after an error. */
static struct resp_value *ask(struct restore_targets *targets, const char *step, struct bytes text)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), bytes_text(step), text };
    struct resp_value *reply = target_ask(targets, &targets->items[0], COUNT_OF(argv), argv);
    if (reply == NULL)
        tell(targets, CONSOLE_BAD, "[ERR] Cannot restore the search index", text,
             BYTES("if another has its name or alias, drop that, or use --cluster-flush"));
    return reply;
}

bool restore_indexes_check(struct restore_targets *targets, const struct snapshot_survey *survey,
                           bool flushes)
{
    if (flushes || why_none(targets) != NULL) return true;
    for (struct bytes list = buffer_bytes(&survey->indexes), text;
         index_records_next(&list, &text);) {
        struct resp_value *reply = ask(targets, "INDEXCHECK", text);
        if (reply == NULL) return false;
        resp_value_destroy(reply);
    }
    return true;
}

bool restore_indexes_load(struct restore_targets *targets, const struct snapshot_survey *survey,
                          size_t *count)
{
    static const char left_out[] = "*** The keys are restored without the search index";
    const char *why = why_none(targets);
    *count = 0;
    for (struct bytes list = buffer_bytes(&survey->indexes), text;
         index_records_next(&list, &text);) {
        if (why != NULL) {
            tell(targets, CONSOLE_WARNING, left_out, text, bytes_text(why));
            continue;
        }
        struct resp_value *reply = ask(targets, "INDEXLOAD", text);
        if (reply == NULL) return false;
        if (reply->type == RESP_BULK)
            tell(targets, CONSOLE_WARNING, left_out, text, reply->text);
        else
            ++*count;
        resp_value_destroy(reply);
    }
    return true;
}
