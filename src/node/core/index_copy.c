/* Applies another node's record of an index at a primary, whose replicas must then do the same. */
#include "node/core/index_copy.h"

#include "base/text.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "search/stored.h"

#define NAME_SHOWN_MAX 64

static struct catalog_entry *find_named(const struct node *node, const struct index_record *record)
{
    struct catalog_entry *entry = catalog_find(node->catalog, record->db, record->argv[0]);
    bool is_named = entry != NULL && bytes_equal(catalog_definition(entry)->name, record->argv[0]);
    return is_named ? entry : NULL;
}

static bool is_so(const struct catalog_entry *entry, const struct index_record *record)
{
    if (entry == NULL) return record->verb == INDEX_DROP;
    if (record->verb == INDEX_DROP) return false;
    struct buffer own = { 0 }, other = { 0 };
    stored_write(entry, record->verb, &own);
    index_record_write(record, &other);
    bool is_same = bytes_equal(buffer_bytes(&own), buffer_bytes(&other));
    buffer_fini(&own);
    buffer_fini(&other);
    return is_same;
}

enum index_taken indexes_take(struct node *node, struct call *call,
                              const struct index_record *record, struct search_error *error)
{
    const struct catalog_entry *old = find_named(node, record);
    if (is_so(old, record)) return INDEX_WAS_SO;
    bool had_index = old != NULL;
    bool is_applied = stored_apply(node->catalog, node->keyspace, record, error);
    if (is_applied) {
        indexes_propagate_record(node, call, record);
    } else if (had_index) {
        struct index_record drop = {
            .verb = INDEX_DROP, .db = record->db, .argv = record->argv, .argc = 1
        };
        indexes_propagate_record(node, call, &drop);
    }
    return is_applied ? INDEX_TAKEN : INDEX_NOT_TAKEN;
}

bool indexes_take_logged(struct node *node, struct call *call, const struct index_record *record)
{
    struct search_error error;
    enum index_taken taken = indexes_take(node, call, record, &error);
    if (taken != INDEX_NOT_TAKEN) return taken == INDEX_TAKEN;
    struct buffer name = { 0 };
    text_append_quoted(&name,
                       bytes_of(record->argv[0].data, MIN(record->argv[0].size, NAME_SHOWN_MAX)));
    node_emit(node, EVENT_INDEXES_DROPPED, .count = 1, .quote = buffer_bytes(&name),
              .cause = error.text, .is_cause_private = true);
    buffer_fini(&name);
    return false;
}
