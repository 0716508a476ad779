/* One query from its arrival to its rows.
 *
 * The query itself reads the stale keys that it waits for, with its own budget. So it needs nobody
 * else in a transaction, and it pays only for its own index. */
#include "search/run.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"
#include <stdio.h>

struct search_run {
    struct catalog_entry *entry; /* borrowed; NULL once the run is abandoned */
    struct list_link link;       /* in the entry's list */
    const char *why_abandoned;
    struct search_request *request; /* owned */
    const uint8_t *slots;           /* borrowed */
    bool awaits_backfill;
    /* The run waits for the stale keys before this ticket, and for the fields that had expired at
     * this time. Both are fixed at its first step after the backfill. */
    bool has_begun;
    uint64_t ticket;
    time_ms began_ms;
    struct search_scan *scan; /* owned */
};

struct search_run *search_run_create(struct search_catalog *catalog, struct catalog_entry *entry,
                                     struct search_request *request, const uint8_t *slots)
{
    ensure(entry->catalog == catalog);
    struct search_run *run = memory_alloc(sizeof(*run));
    *run = (struct search_run){ .entry = entry, .request = request, .slots = slots };
    list_append(&entry->runs, &run->link);
    entry->query_count += request != NULL;
    catalog->query_count += request != NULL;
    return run;
}

static void set_awaiting(struct search_run *run, bool awaits_backfill)
{
    struct catalog_lag *lag = &run->entry->catalog->lag;
    lag->awaiting_count = lag->awaiting_count - run->awaits_backfill + awaits_backfill;
    run->awaits_backfill = awaits_backfill;
}

static void leave_entry(struct search_run *run)
{
    set_awaiting(run, false);
    search_scan_destroy(run->scan);
    run->scan = NULL;
    upkeep_account(run->entry); /* the scan may have kept the index from being tidied */
    list_remove(&run->link);
    run->entry = NULL;
}

void runs_abandon(struct catalog_entry *entry, const char *error)
{
    LIST_EACH(&entry->runs, struct search_run, run, link)
    {
        run->why_abandoned = error;
        leave_entry(run);
    }
}

void search_run_destroy(struct search_run *run)
{
    if (run == NULL) return;
    if (run->entry != NULL) leave_entry(run);
    search_request_destroy(run->request);
    memory_free(run);
}

/* The scan judges expiry by the time at which the run began. A key whose expiry has been extended
 * since then is stale, and its document may have the old one. */
static void begin_scan(struct search_run *run)
{
    struct search_scope scope = { .keyspace = run->entry->catalog->keyspace,
                                  .db = run->entry->db,
                                  .wall_ms = run->began_ms,
                                  .slots = run->slots };
    run->scan = search_scan_create(run->entry->derived->index, run->request, &scope);
}

/* This takes one step whatever the budget, since a write in between would undo it. */
static bool rows_hold(struct search_run *run, time_ms wall_ms, int64_t *work)
{
    for (size_t i = 0; i < search_scan_held_count(run->scan); i++)
        upkeep_refresh(run->entry, search_scan_row_at(run->scan, i).key, wall_ms, work);
    return search_scan_rows_hold(run->scan, wall_ms);
}

static enum run_state step_scan(struct search_run *run, time_ms wall_ms, int64_t *work,
                                struct search_error *error)
{
    while (*work > 0) {
        enum scan_state state = search_scan_step(run->scan, work, error);
        if (state == SCAN_FAILED) return RUN_FAILED;
        if (state == SCAN_DONE && rows_hold(run, wall_ms, work)) return RUN_DONE;
    }
    return RUN_MORE;
}

enum run_state search_run_step(struct search_run *run, time_ms wall_ms, int64_t *work,
                               struct search_error *error)
{
    struct catalog_entry *entry = run->entry;
    if (entry == NULL) {
        (void)snprintf(error->text, sizeof(error->text), "%s", run->why_abandoned);
        return RUN_FAILED;
    }
    if (run->scan != NULL) return step_scan(run, wall_ms, work, error);

    set_awaiting(run, entry->backfill.is_running);
    if (run->awaits_backfill) return RUN_AWAITS_BACKFILL;
    if (!run->has_begun) {
        run->has_begun = true;
        run->ticket = entry->derived->stale.next_ticket;
        if (TEST_HOOK(entry->catalog->skips_stale_keys)) run->ticket = 0;
        run->began_ms = wall_ms;
    }
    if (!upkeep_catch_up(entry, run->ticket, run->began_ms, wall_ms, work)) return RUN_MORE;
    if (run->request == NULL) return RUN_DONE;
    begin_scan(run);
    return step_scan(run, wall_ms, work, error);
}

const struct search_scan *search_run_scan(const struct search_run *run)
{
    ensure(run->scan != NULL);
    return run->scan;
}

const struct search_request *search_run_request(const struct search_run *run)
{
    return run->request;
}

struct catalog_entry *search_run_entry(const struct search_run *run)
{
    return run->entry;
}
