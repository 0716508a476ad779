/* One query from its arrival to its rows.
 *
 * The query itself reads the stale keys that it waits for, with its own budget. So it needs nobody
 * else in a transaction, and it pays only for its own index.
 *
 * A query's memory does not count towards maxmemory, since no key should go for it. It has bounds
 * of its own instead (limits.h). */
#include "search/run.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "search/aggregate/source.h"
#include "search/catalog_internal.h"
#include "search/index/term_counts.h"
#include <stdio.h>

/* Checking a rewritten row against the query takes about two microseconds. */
#define ROUND_WORK 200
/* A run that is measured reads the clock after so much matching or sorting: about 2 us. */
#define MEASURED_WORK 200

struct search_run {
    struct catalog_entry *entry; /* borrowed; NULL once the run is abandoned */
    struct list_link link;       /* in the entry's list */
    const char *why_failed;
    struct search_request *request; /* owned */
    const uint8_t *slots;           /* borrowed */
    bool awaits_backfill;
    /* The run waits for the stale keys before this ticket, and for the fields that had expired at
     * this time. Both are fixed at its first step after the backfill. */
    bool has_begun;
    uint64_t ticket;
    time_ms began_ms;
    /* At most one of these three is set. All are owned. */
    struct search_scan *scan;
    struct tag_walk *tags;
    struct term_counts *counts;
    bool lists_tags, counts_terms;
    uint32_t tag_field;
    /* Both are owned, or NULL. The source takes the place of the scan, or with KNN follows it. */
    struct aggregation *aggregation;
    struct row_source *source;
    /* Owned. FT.HYBRID begins both its scans at one moment, and this one waits for the first. */
    struct search_scan *second_scan;
    bool has_all_rows;             /* the aggregation needs no source any more */
    struct query_profile *profile; /* borrowed; NULL: the run is not measured */

    size_t request_bytes, scan_bytes; /* its parts of the catalog's sums */
    size_t uncounted_bytes;           /* as told to memory_waits */
    struct list_link large_link;      /* in the catalog's list, once its scan has been large */
    uint64_t last_step;               /* by the catalog's step_count */
    bool awaits_memory;
};

/* ---- Memory ---- */

static void tell_memory(struct search_run *run)
{
    memory_waits_now(MEMORY_INDEXES, &run->uncounted_bytes, run->request_bytes + run->scan_bytes);
}

static void count_request(struct search_run *run)
{
    struct search_catalog *catalog = run->entry->catalog;
    run->request_bytes = run->request->arena.bytes;
    if (run->request->second != NULL) run->request_bytes += run->request->second->arena.bytes;
    catalog->request_bytes += run->request_bytes;
    tell_memory(run);
    if (run->request_bytes > SEARCH_SMALL_SIZE_MAX &&
        catalog->request_bytes > SEARCH_REQUESTS_SIZE_MAX)
        run->why_failed = error_too_many_queries;
}

static void set_scan_bytes(struct search_run *run, size_t bytes)
{
    struct search_catalog *catalog = run->entry->catalog;
    catalog->scan_bytes = catalog->scan_bytes - run->scan_bytes + bytes;
    run->scan_bytes = bytes;
    tell_memory(run);
    if (bytes > SEARCH_SMALL_SIZE_MAX && !list_link_is_in(&run->large_link))
        list_append(&catalog->large_runs, &run->large_link);
}

/* Only the scan has allocated since `before`. Measuring it here misses none of its many parts. */
static void count_scan(struct search_run *run, int64_t before)
{
    int64_t bytes = (int64_t)run->scan_bytes + memory_used_by_thread() - before;
    set_scan_bytes(run, (size_t)MAX(bytes, 0));
}

static void end_scan(struct search_run *run)
{
    row_source_destroy(run->source);
    search_scan_destroy(run->scan);
    search_scan_destroy(run->second_scan);
    tag_walk_destroy(run->tags);
    term_counts_destroy(run->counts);
    run->counts = NULL;
    run->source = NULL;
    run->scan = run->second_scan = NULL;
    run->tags = NULL;
    set_scan_bytes(run, 0);
    upkeep_account(run->entry); /* the scan may have kept the index from being tidied */
}

/* The run's next step begins anew, as if the query had just arrived. */
static void discard_scan(struct search_run *run)
{
    if (run->aggregation != NULL && run->has_begun) aggregation_rewind(run->aggregation);
    end_scan(run);
    run->has_begun = run->has_all_rows = false;
}

static struct search_run *first_large_run(struct search_catalog *catalog)
{
    return LIST_FIRST(&catalog->large_runs, struct search_run, large_link);
}

static bool is_behind_another(struct search_run *run)
{
    return list_link_is_in(&run->large_link) && first_large_run(run->entry->catalog) != run;
}

/* Calls take turns. So if the first run has had no step since this one last had to wait, its call
 * stands still, as when its client is paused. It then gives up its memory and its place. */
static void pass_stalled_run(struct search_run *run)
{
    struct search_run *first = first_large_run(run->entry->catalog);
    if (first->last_step >= run->last_step) return;
    discard_scan(first);
    list_remove(&first->large_link);
}

/* ---- The run ---- */

struct search_run *search_run_create(struct search_catalog *catalog, struct catalog_entry *entry,
                                     struct search_request *request, const uint8_t *slots)
{
    ensure(entry->catalog == catalog);
    struct search_run *run = memory_alloc(sizeof(*run));
    *run = (struct search_run){ .entry = entry, .request = request, .slots = slots };
    list_append(&entry->runs, &run->link);
    list_link_init(&run->large_link);
    if (request != NULL) count_request(run);
    entry->query_count += request != NULL;
    catalog->query_count += request != NULL;
    return run;
}

void search_run_list_tags(struct search_run *run, uint32_t field)
{
    ensure(run->request != NULL);
    ensure(!run->has_begun);
    run->lists_tags = true;
    run->tag_field = field;
}

/* The query itself will follow, so this run does not count as one. */
bool search_run_count_terms(struct search_run *run)
{
    ensure(!run->has_begun);
    if (run->request == NULL || !search_request_uses_statistics(run->request)) return false;
    run->counts_terms = true;
    run->entry->query_count--;
    run->entry->catalog->query_count--;
    aggregation_destroy(run->aggregation);
    run->aggregation = NULL;
    return true;
}

void search_run_set_statistics(struct search_run *run, struct bytes statistics)
{
    ensure(!run->has_begun);
    if (run->request != NULL) search_request_set_statistics(run->request, statistics);
}

void search_run_aggregate(struct search_run *run, struct aggregation *aggregation)
{
    ensure(run->request != NULL);
    ensure(!run->has_begun);
    run->aggregation = aggregation;
}

void search_run_measure(struct search_run *run, struct query_profile *profile)
{
    run->profile = profile->ticks != NULL ? profile : NULL;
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
    end_scan(run);
    run->entry->catalog->request_bytes -= run->request_bytes;
    list_remove(&run->large_link);
    list_remove(&run->link);
    run->entry = NULL;
}

void runs_abandon(struct catalog_entry *entry, const char *error)
{
    LIST_EACH(&entry->runs, struct search_run, run, link)
    {
        run->why_failed = error;
        leave_entry(run);
    }
}

void search_run_destroy(struct search_run *run)
{
    if (run == NULL) return;
    if (run->entry != NULL) leave_entry(run);
    aggregation_destroy(run->aggregation);
    search_request_destroy(run->request);
    memory_waits_now(MEMORY_INDEXES, &run->uncounted_bytes, 0);
    memory_free(run);
}

/* The scan judges expiry by the time at which the run began. A key whose expiry has been extended
 * since then is stale, and its document may have the old one. */
static struct search_scope scope_of(const struct search_run *run)
{
    return (struct search_scope){ .keyspace = run->entry->catalog->keyspace,
                                  .db = run->entry->db,
                                  .wall_ms = run->began_ms,
                                  .slots = run->slots };
}

static void begin_source(struct search_run *run)
{
    const struct search_request *request = run->request;
    if (request->second != NULL && run->second_scan == NULL) request = request->second;
    int64_t before = memory_used_by_thread();
    run->source = row_source_create(&(struct source_options){ .aggregation = run->aggregation,
                                                              .index = run->entry->derived->index,
                                                              .stale = &run->entry->derived->stale,
                                                              .request = request,
                                                              .scope = scope_of(run),
                                                              .nearest = run->scan });
    count_scan(run, before);
}

static void begin_scan(struct search_run *run)
{
    bool is_hybrid = run->aggregation != NULL && run->request->second != NULL;
    if (run->aggregation != NULL && !run->request->has_knn && !is_hybrid) {
        begin_source(run);
        return;
    }
    struct search_scope scope = scope_of(run);
    int64_t before = memory_used_by_thread();
    if (run->counts_terms)
        run->counts = term_counts_create(run->entry->derived->index, run->request);
    else if (run->lists_tags)
        run->tags = tag_walk_create(run->entry->derived->index, run->tag_field, &scope);
    else
        run->scan = search_scan_create(run->entry->derived->index, run->request, &scope);
    if (is_hybrid)
        run->second_scan =
            search_scan_create(run->entry->derived->index, run->request->second, &scope);
    count_scan(run, before);
}

/* This takes one step whatever the budget, since a write in between would undo it. */
static bool rows_hold(struct search_run *run, time_ms wall_ms, int64_t *work)
{
    for (size_t i = 0; i < search_scan_held_count(run->scan); i++)
        upkeep_refresh(run->entry, search_scan_row_at(run->scan, i).key, wall_ms, work);
    int64_t before = memory_used_by_thread();
    bool do_hold = search_scan_rows_hold(run->scan, wall_ms);
    count_scan(run, before);
    /* Rounds follow each other for as long as rows give way, and others must get their turn. */
    if (!do_hold) *work -= ROUND_WORK * (int64_t)(1 + search_scan_held_count(run->scan));
    return do_hold;
}

static enum run_state state_of(enum scan_state state)
{
    return state == SCAN_DONE ? RUN_DONE : state == SCAN_FAILED ? RUN_FAILED : RUN_MORE;
}

static enum run_state step_terms(struct search_run *run, int64_t *work, struct search_error *error)
{
    int64_t before = memory_used_by_thread();
    enum scan_state state = SCAN_MORE;
    if (run->tags != NULL)
        state = tag_walk_step(run->tags, work, error);
    else if (term_counts_step(run->counts, work))
        state = SCAN_DONE;
    count_scan(run, before);
    return state_of(state);
}

static void begin_second_scan(struct search_run *run)
{
    int64_t before = memory_used_by_thread();
    row_source_destroy(run->source);
    search_scan_destroy(run->scan);
    run->source = NULL;
    run->scan = run->second_scan;
    run->second_scan = NULL;
    count_scan(run, before);
}

/* An aggregation's memory has a limit of its own, and does not count as that of the scan. */
static enum run_state step_source(struct search_run *run, int64_t *work, struct search_error *error)
{
    const struct workspace *space = aggregation_workspace(run->aggregation);
    int64_t before = memory_used_by_thread() - (int64_t)space->bytes;
    enum scan_state state = row_source_step(run->source, work, error);
    count_scan(run, before + (int64_t)space->bytes);
    if (state != SCAN_DONE) return state_of(state);
    if (run->second_scan != NULL) {
        begin_second_scan(run);
        return RUN_MORE;
    }
    if (run->profile != NULL) run->profile->match_count = row_source_match_count(run->source);
    end_scan(run);
    list_remove(&run->large_link);
    run->has_all_rows = true;
    return RUN_MORE;
}

static enum run_state step_scan(struct search_run *run, time_ms wall_ms, int64_t *work,
                                struct search_error *error)
{
    if (run->tags != NULL || run->counts != NULL) return step_terms(run, work, error);
    if (run->source != NULL) return step_source(run, work, error);
    while (*work > 0) {
        int64_t before = memory_used_by_thread();
        enum scan_state state = search_scan_step(run->scan, work, error);
        count_scan(run, before);
        if (state == SCAN_FAILED) return RUN_FAILED;
        if (state != SCAN_DONE || !rows_hold(run, wall_ms, work)) continue;
        if (run->aggregation == NULL) return RUN_DONE;
        begin_source(run);
        break;
    }
    return RUN_MORE;
}

static enum run_state fail(struct search_error *error, const char *text)
{
    (void)snprintf(error->text, sizeof(error->text), "%s", text);
    return RUN_FAILED;
}

static enum run_state advance(struct search_run *run, time_ms wall_ms, int64_t *work,
                              struct search_error *error)
{
    struct catalog_entry *entry = run->entry;
    if (run->has_all_rows) return state_of(aggregation_finish(run->aggregation, work, error));
    if (run->scan != NULL || run->tags != NULL || run->counts != NULL || run->source != NULL)
        return step_scan(run, wall_ms, work, error);

    if (run->request != NULL && upkeep_is_paused(entry)) return fail(error, error_index_paused);
    set_awaiting(run, entry->backfill.is_running);
    if (run->awaits_backfill) return RUN_WAITS;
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

static enum query_stage stage_of(const struct search_run *run)
{
    if (run->has_all_rows) return STAGE_SORTING;
    if (run->source != NULL) return STAGE_MATCHING;
    return run->scan == NULL ? STAGE_INDEXING : STAGE_MATCHING;
}

/* A step may pass into the next stage, so it is kept short, and its time goes to the stage in which
 * it began. The short stages before matching get the smallest steps that there are. */
static enum run_state advance_measured(struct search_run *run, time_ms wall_ms, int64_t *work,
                                       struct search_error *error)
{
    enum query_stage stage = stage_of(run);
    int64_t portion = MIN(*work, stage < STAGE_MATCHING ? 1 : MEASURED_WORK);
    *work -= portion;
    enum run_state state = advance(run, wall_ms, &portion, error);
    *work += portion;
    profile_charge(run->profile, stage);
    if (state == RUN_DONE && run->scan != NULL)
        run->profile->match_count = search_scan_total(run->scan);
    return state;
}

/* While the scans have too much memory, only the first large one goes on. One that becomes large
 * meanwhile is discarded, since a single step may reserve a whole heap. */
enum run_state search_run_step(struct search_run *run, time_ms wall_ms, int64_t *work,
                               struct search_error *error)
{
    if (run->why_failed != NULL) return fail(error, run->why_failed);
    struct search_catalog *catalog = run->entry->catalog;
    if (run->awaits_memory && is_behind_another(run)) pass_stalled_run(run);
    run->last_step = ++catalog->step_count;
    /* A run without a budget cannot wait, and its memory is free before another has a step. */
    bool is_full = catalog->scan_bytes > SEARCH_SCANS_SIZE_MAX && *work < SEARCH_ANY_WORK / 2;
    run->awaits_memory = is_full && is_behind_another(run);
    if (run->awaits_memory) return RUN_WAITS;
    enum run_state state =
        (run->profile != NULL ? advance_measured : advance)(run, wall_ms, work, error);
    if (state == RUN_MORE && is_full && is_behind_another(run)) discard_scan(run);
    return state;
}

const struct search_scan *search_run_scan(const struct search_run *run)
{
    ensure(run->scan != NULL);
    return run->scan;
}

const struct tag_walk *search_run_tags(const struct search_run *run)
{
    ensure(run->tags != NULL);
    return run->tags;
}

struct bytes search_run_statistics(const struct search_run *run)
{
    return run->counts != NULL ? term_counts_result(run->counts) : BYTES_EMPTY;
}

struct aggregation *search_run_aggregation(const struct search_run *run)
{
    return run->aggregation;
}

struct aggregation *search_run_take_aggregation(struct search_run *run)
{
    struct aggregation *aggregation = run->aggregation;
    ensure(aggregation == NULL || run->has_all_rows);
    run->aggregation = NULL;
    return aggregation;
}

const struct search_request *search_run_request(const struct search_run *run)
{
    return run->request;
}

struct catalog_entry *search_run_entry(const struct search_run *run)
{
    return run->entry;
}
