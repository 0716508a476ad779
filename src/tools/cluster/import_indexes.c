/* Copies the definitions of search indexes, by the commands that a client would send.
 *
 * Only Eir tells its definitions in full. FT.INFO of the modules leaves out too much to make the
 * same index from it, so their indexes are only named. */
#include "tools/cluster/import_indexes.h"

#include "base/memory.h"
#include "base/text.h"
#include "index_format/record.h"

static void warn(struct console *console, const char *verb, struct bytes name, const char *why)
{
    struct buffer quoted = { 0 };
    text_append_quoted(&quoted, name);
    console_print(console, CONSOLE_WARNING, "*** Not %s: the search index %.*s. %s\n", verb,
                  (int)quoted.size, quoted.data, why);
    buffer_fini(&quoted);
}

static void warn_of_foreign(struct view *view, struct remote_node *source)
{
    struct resp_value *names = server_try(source, 1, &BYTES("FT._LIST"));
    for (size_t i = 0; names != NULL && i < names->count; i++)
        warn(view->console, "imported", names->items[i].text,
             "Repeat its FT.CREATE in the cluster");
    resp_value_destroy(names);
}

/* Returns a primary that takes the commands for this index without a redirect. */
static struct remote_node *primary_for(struct view *view, uint32_t db, struct bytes name)
{
    bool is_pinned = database_set_contains(server_pinned(view->servers[0]), db);
    size_t slot = is_pinned ? pinned_slot(db) : key_slot(name);
    for (size_t i = 0; i < view->count; i++)
        if (slot_set_has(&view->servers[i]->self.slots, slot)) return view->servers[i];
    return view->servers[0];
}

enum index_answer { ANSWER_REFUSED, ANSWER_DONE, ANSWER_EXISTS };

/* An index that exists is no error, since INDEXCHECK has found no difference. */
static enum index_answer ask(struct remote_node *primary, const struct index_record *record,
                             const char *verb, size_t argc, const struct bytes *argv)
{
    struct resp_value *reply = server_try(primary, argc, argv);
    enum index_answer answer = ANSWER_REFUSED;
    if (reply != NULL && reply->type != RESP_ERROR)
        answer = ANSWER_DONE;
    else if (reply != NULL && bytes_equal(reply->text, BYTES("Index already exists")))
        answer = ANSWER_EXISTS;
    else
        warn(primary->console, verb, record->argv[0],
             reply != NULL ? reply->text.data : "No reply");
    resp_value_destroy(reply);
    return answer;
}

bool import_index(struct remote_node *primary, const struct index_record *record, struct bytes text,
                  const char *verb)
{
    if (record->verb == INDEX_UNFIT) {
        warn(primary->console, verb, record->argv[0], "Eir cannot hold it");
        return false;
    }
    struct bytes check[] = { BYTES("LOADBACKUP"), BYTES("INDEXCHECK"), text };
    struct bytes *argv = memory_alloc((record->argc + 1) * sizeof(*argv));
    argv[0] = BYTES("FT.CREATE");
    memcpy(argv + 1, record->argv, record->argc * sizeof(*argv));
    enum index_answer answer = ask(primary, record, verb, COUNT_OF(check), check);
    if (answer != ANSWER_REFUSED) answer = ask(primary, record, verb, record->argc + 1, argv);
    bool is_good = answer != ANSWER_REFUSED;
    memory_free(argv);
    for (size_t i = 0; is_good && i < record->alias_count; i++) {
        struct bytes alias[] = { BYTES("FT.ALIASUPDATE"), record->aliases[i], record->argv[0] };
        is_good = ask(primary, record, verb, COUNT_OF(alias), alias) != ANSWER_REFUSED;
    }
    struct buffer name = { 0 };
    index_record_describe(record, &name);
    if (is_good && answer == ANSWER_EXISTS)
        console_print(primary->console, CONSOLE_PLAIN, "The search index %.*s exists already\n",
                      (int)name.size, name.data);
    else if (is_good)
        console_print(primary->console, CONSOLE_PLAIN, "%c%s the search index %.*s\n",
                      verb[0] - 'a' + 'A', verb + 1, (int)name.size, name.data);
    buffer_fini(&name);
    return is_good;
}

void import_indexes(struct view *view, struct remote_node *source)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("INDEXLIST") };
    struct resp_value *reply = server_try(source, COUNT_OF(argv), argv);
    if (reply != NULL && reply->type != RESP_BULK) warn_of_foreign(view, source);
    struct bytes list = reply != NULL && reply->type == RESP_BULK ? reply->text : BYTES_EMPTY;
    for (struct bytes text; index_records_next(&list, &text);) {
        struct index_record record;
        if (!index_record_parse(text, &record)) continue;
        if (record.db == (uint32_t)view->database)
            (void)import_index(primary_for(view, record.db, record.argv[0]), &record, text,
                               "imported");
        index_record_fini(&record);
    }
    resp_value_destroy(reply);
}
