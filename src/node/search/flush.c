/* A flush of one shard among several only empties an index, since the other shards keep theirs.
 *
 * The flush itself drops the indexes, so that replicas and the AOF need no knowledge of the
 * cluster. The primary adds them again in the same transaction. */
#include "node/search/flush.h"

#include "engine/intercept.h"
#include "engine/wait/yield.h"
#include "node/core/index_copy.h"
#include "node/core/state.h"
#include "node/search/fetch.h"
#include "search/stored.h"

/* The proxy sends a flush to all shards, unless it is in a transaction or script. */
static bool reaches_all_shards(const struct call *call)
{
    return !engine_permit(call->engine)->is_sharded ||
           (call_origin(call) == ORIGIN_HOP && call_may_yield(call));
}

/* Counts the indexes that all shards have. */
static size_t count_shared(const struct node *node)
{
    size_t count = 0;
    for (size_t i = 0; i < catalog_count(node->catalog); i++)
        count += !keyspace_is_pinned(node->keyspace, catalog_db(catalog_at(node->catalog, i)));
    return count;
}

void indexes_run_flush(struct call *call, void (*flush)(struct call *call))
{
    struct node *node = node_of(call);
    struct buffer list = { 0 };
    if (!call_is_replayed(call) && !reaches_all_shards(call))
        stored_write_all(node->catalog, &list);
    indexes_note_change(node);
    size_t old_count = count_shared(node);
    flush(call);
    bool has_dropped = !call_is_replayed(call) && count_shared(node) < old_count;
    if (list.size > 0 || has_dropped) call_propagate(call, call->argc, call->argv);
    if (has_dropped && reaches_all_shards(call)) indexes_advance_time(call, 0);
    for (struct bytes rest = buffer_bytes(&list), text; index_records_next(&rest, &text);) {
        struct index_record record;
        bool is_parsed = index_record_parse(text, &record);
        ensure(is_parsed);
        if (!keyspace_is_pinned(call->keyspace, record.db))
            (void)indexes_take_logged(node, call, &record);
        index_record_fini(&record);
    }
    buffer_fini(&list);
}
