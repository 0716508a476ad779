/* Restores the search indexes of a backup.
 *
 * An index that is here already stays, since its application may have made it just before the
 * restore. Replacing it by another of its name would break that application in silence. */
#include "node/restore/index_steps.h"

#include "node/core/indexes.h"
#include "node/core/state.h"
#include "search/stored.h"

#define CONFLICT_TEXT "ERR A search index or alias of this name exists, and differs"

/* A backup has only records of the verb INDEX_LOAD, or INDEX_UNFIT if another program wrote it. */
static bool parse(struct call *call, struct index_record *record)
{
    if (!index_record_parse(call_arg(call, 2), record)) return false;
    if (record->verb == INDEX_LOAD || record->verb == INDEX_UNFIT) return true;
    index_record_fini(record);
    return false;
}

void index_step_check(struct call *call)
{
    struct index_record record = { 0 };
    if (parse(call, &record) && stored_conflicts(node_of(call)->catalog, &record))
        reply_error(call, CONFLICT_TEXT);
    else
        reply_ok(call);
    index_record_fini(&record);
}

void index_step_list(struct call *call)
{
    struct buffer list = { 0 };
    stored_write_all(node_of(call)->catalog, &list);
    reply_bytes(call, buffer_bytes(&list));
    buffer_fini(&list);
}

void index_step_load(struct call *call)
{
    struct node *node = node_of(call);
    struct index_record record = { 0 };
    struct search_error error;
    if (!parse(call, &record)) {
        reply_text(call, INDEX_RECORD_UNREADABLE);
    } else if (stored_conflicts(node->catalog, &record)) {
        reply_error(call, CONFLICT_TEXT);
    } else if (!stored_merge(node->catalog, node->keyspace, &record, &error)) {
        reply_text(call, error.text);
    } else {
        indexes_propagate_loaded(node, call,
                                 catalog_find(node->catalog, record.db, record.argv[0]));
        indexes_note_restore(call);
        reply_ok(call);
    }
    index_record_fini(&record);
}
