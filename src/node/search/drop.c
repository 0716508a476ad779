/* Dropping an index, alone or with its keys.
 *
 * The keys are deleted in slices, and the index goes last. So a drop that is cut short, as by
 * CLIENT KILL or a failover, leaves an index that is right, and can be repeated. */
#include "engine/wait/yield.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/search/commands.h"
#include "search/arguments.h"

/* Deleting and propagating a key takes about a microsecond, and a step of the cursor a tenth. */
#define KEY_WORK  100
#define STEP_WORK 10

struct index_deletion {
    /* Owned. It waits for the stale keys, and fails once the index is gone. */
    struct search_run *run;
    /* The index was being built. Finishing that first could take more memory than there is. */
    bool scans_database;
    uint64_t cursor;
    /* These two belong to the present slice. */
    struct call *call;
    int64_t work;
};

static void deletion_destroy(void *state)
{
    struct index_deletion *deletion = state;
    search_run_destroy(deletion->run);
    memory_free(deletion);
}

static void drop(struct call *call, struct catalog_entry *entry)
{
    indexes_propagate_drop(node_of(call), call, entry);
    catalog_drop(index_catalog(call), entry);
    reply_ok(call);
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

/* True: no key is left. */
static bool delete_some(struct index_deletion *deletion, struct catalog_entry *entry)
{
    struct call *call = deletion->call;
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

/* Runs one slice. True: the call is answered. */
static bool step(struct call *call, struct index_deletion *deletion)
{
    struct search_error error;
    call_propagate_nothing(call);
    deletion->call = call;
    deletion->work = command_slice_work(call);
    enum run_state state = query_step(call, deletion->run, &deletion->work, &error);
    if (state == RUN_FAILED) {
        reply_error(call, error.text);
        return true;
    }
    struct catalog_entry *entry = search_run_entry(deletion->run);
    if (!index_permit(call, catalog_definition(entry), ACL_WRITES)) return true;
    if (!index_is_served(call, false)) return true;
    if (state == RUN_WAITS && !deletion->scans_database) {
        deletion->scans_database = true;
        deletion->cursor = 0;
    }
    if (state == RUN_MORE || !delete_some(deletion, entry)) return false;
    drop(call, entry);
    return true;
}

static void go_on(struct call *call, struct index_deletion *deletion)
{
    while (!step(call, deletion)) {
        if (!call_may_yield(call)) continue;
        call_yield(call, &(struct yield){ .state = deletion,
                                          .destroy = deletion_destroy,
                                          .deadline_ms = TIME_NEVER });
        return;
    }
    if (call_yielded_state(call) == NULL) deletion_destroy(deletion);
}

static void begin(struct call *call, bool deletes_keys)
{
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry == NULL) {
        reply_error(call, "Unknown index name");
    } else if (deletes_keys) {
        struct index_deletion *deletion = memory_alloc_zero(sizeof(*deletion));
        deletion->run = search_run_create(index_catalog(call), entry, NULL, NULL);
        go_on(call, deletion);
    } else if (index_permit(call, catalog_definition(entry), ACL_WRITES)) {
        drop(call, entry);
    }
}

/* The keyword turns the command's default around. redis-py sends an empty word for its absence. */
static void run_drop(struct call *call, const char *keyword, bool deletes_by_default)
{
    struct index_deletion *deletion = call_yielded_state(call);
    bool has_keyword = call_arg_is(call, 2, keyword);
    if (deletion != NULL)
        go_on(call, deletion);
    else if (call->argc > 3)
        reply_wrong_arity(call);
    else if (call->argc == 3 && !has_keyword && call_arg(call, 2).size > 0)
        reply_error_format(call, "Unknown argument `%s`", search_shown(call_arg(call, 2)).text);
    else
        begin(call, has_keyword != deletes_by_default);
}

void ft_dropindex(struct call *call)
{
    run_drop(call, "dd", false);
}

void ft_drop(struct call *call)
{
    run_drop(call, "keepdocs", true);
}
