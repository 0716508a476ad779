/* Deleting the keys of an index that is about to be dropped.
 *
 * The keys are deleted in slices, and the index goes last. So a drop that is cut short, as by
 * CLIENT KILL or a failover, leaves an index that is right, and can be repeated. */
#include "node/search/deletion.h"

#include "node/core/state.h"
#include "node/search/commands.h"

/* Deleting and propagating a key takes about a microsecond, and a step of the cursor a tenth. */
#define KEY_WORK  100
#define STEP_WORK 10

struct index_deletion {
    /* Owned. It waits for the stale keys, and fails once the index is gone. */
    struct search_run *run;
    /* The index was being built. Finishing that first could take more memory than there is. */
    bool scans_database;
    uint64_t cursor;
    uint64_t last_id; /* of the index, at the last slice; 0 before the first */
    /* These two belong to the present slice. */
    struct call *call;
    int64_t work;
};

struct index_deletion *deletion_create(const struct call *call, struct catalog_entry *entry)
{
    struct index_deletion *deletion = memory_alloc_zero(sizeof(*deletion));
    deletion->run = search_run_create(index_catalog(call), entry, NULL, NULL);
    return deletion;
}

void deletion_destroy(void *state)
{
    struct index_deletion *deletion = state;
    if (deletion == NULL) return;
    search_run_destroy(deletion->run);
    memory_free(deletion);
}

/* Each key gets a DEL of its own, since a replica in a cluster expects one slot in a command. */
static void delete_key(void *context, struct bytes name)
{
    struct index_deletion *deletion = context;
    struct call *call = deletion->call;
    struct key key = keyspace_key(call->keyspace, (uint32_t)call->session->db, name);
    deletion->work -= KEY_WORK;
    if (!keyspace_delete(call->keyspace, call->access, &key)) return;
    call_notify(call, NOTIFY_GENERIC, "del", &key);
    call_propagate(call, 2, (struct bytes[]){ BYTES("DEL"), name });
}

/* Keys that are written meanwhile join the end of the walk, so a slice deletes that many more, and
 * no writer can keep ahead of it. That takes less time than indexing them has taken. */
static void keep_up(struct index_deletion *deletion, const struct catalog_entry *entry)
{
    struct catalog_stats stats;
    catalog_stats_read(entry, &stats);
    if (deletion->last_id != 0 && stats.index.max_id > deletion->last_id)
        deletion->work +=
            (int64_t)(stats.index.max_id - deletion->last_id) * (KEY_WORK + STEP_WORK);
    deletion->last_id = stats.index.max_id;
}

/* True: no key is left. */
static bool delete_some(struct index_deletion *deletion, struct catalog_entry *entry)
{
    struct call *call = deletion->call;
    if (!deletion->scans_database) keep_up(deletion, entry);
    do {
        deletion->work -= STEP_WORK;
        if (deletion->scans_database)
            deletion->cursor = catalog_scan_database(entry, deletion->cursor, call->wall_ms,
                                                     &deletion->work, delete_key, deletion);
        else
            deletion->cursor = catalog_scan_keys(index_catalog(call), entry, deletion->cursor,
                                                 call->wall_ms, delete_key, deletion);
    } while (deletion->cursor != 0 && deletion->work > 0);
    return deletion->cursor == 0;
}

enum deletion_state deletion_step(struct call *call, struct index_deletion *deletion)
{
    struct search_error error;
    call_propagate_nothing(call);
    deletion->call = call;
    deletion->work = command_slice_work(call);
    enum run_state state = query_step(call, deletion->run, &deletion->work, &error);
    if (state == RUN_FAILED) {
        reply_error(call, error.text);
        return DELETION_FAILED;
    }
    struct catalog_entry *entry = search_run_entry(deletion->run);
    if (!index_permit_deletion(call, catalog_definition(entry))) return DELETION_FAILED;
    if (state == RUN_WAITS && !deletion->scans_database) {
        deletion->scans_database = true;
        deletion->cursor = 0;
    }
    return state != RUN_MORE && delete_some(deletion, entry) ? DELETION_DONE : DELETION_MORE;
}

struct catalog_entry *deletion_entry(const struct index_deletion *deletion)
{
    return search_run_entry(deletion->run);
}
