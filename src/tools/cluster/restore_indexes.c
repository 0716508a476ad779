/* Restores the definitions of search indexes.
 *
 * An index can be made again from its keys. So one that the target cannot hold is left out with a
 * warning, and never keeps the keys from being restored. */
#include "tools/cluster/restore_indexes.h"

#include "index_format/record.h"

/* Every shard gets an index, except that of a pinned database. */
static bool belongs_to(const struct restore_targets *targets, struct restore_target *target,
                       struct bytes text)
{
    struct index_record record;
    if (targets->count == 1 || !index_record_parse(text, &record)) return true;
    uint32_t db = record.db;
    index_record_fini(&record);
    return !database_set_contains(server_pinned(target->server), db) ||
           slot_set_has(&target->slots, pinned_slot(db));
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

/* Sends the step to each primary that is to have the index. False after an error. `refusal` gets
 * the reply of a primary that cannot hold the index, and the caller owns that; otherwise NULL. */
static bool ask(struct restore_targets *targets, const char *step, struct bytes text,
                struct resp_value **refusal)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), bytes_text(step), text };
    *refusal = NULL;
    TARGETS_EACH(targets, target)
    {
        if (!belongs_to(targets, target, text)) continue;
        struct resp_value *reply = target_ask(targets, target, COUNT_OF(argv), argv);
        if (reply == NULL) {
            tell(targets, CONSOLE_BAD, "[ERR] Cannot restore the search index", text,
                 BYTES("if another has its name or alias, drop that, or use --cluster-flush"));
            return false;
        }
        if (reply->type == RESP_BULK) {
            *refusal = reply;
            break;
        }
        resp_value_destroy(reply);
    }
    return true;
}

bool restore_indexes_check(struct restore_targets *targets, const struct snapshot_survey *survey,
                           bool flushes)
{
    if (flushes) return true;
    for (struct bytes list = buffer_bytes(&survey->indexes), text;
         index_records_next(&list, &text);) {
        struct resp_value *refusal;
        if (!ask(targets, "INDEXCHECK", text, &refusal)) return false;
        resp_value_destroy(refusal);
    }
    return true;
}

bool restore_indexes_load(struct restore_targets *targets, const struct snapshot_survey *survey,
                          size_t *count)
{
    static const char left_out[] = "*** The keys are restored without the search index";
    *count = 0;
    for (struct bytes list = buffer_bytes(&survey->indexes), text;
         index_records_next(&list, &text);) {
        struct resp_value *refusal;
        if (!ask(targets, "INDEXLOAD", text, &refusal)) return false;
        if (refusal != NULL) tell(targets, CONSOLE_WARNING, left_out, text, refusal->text);
        *count += refusal == NULL;
        resp_value_destroy(refusal);
    }
    return true;
}
