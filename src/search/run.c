/* One query from its arrival to its rows.
 *
 * The query itself reads the stale keys that it waits for, with its own budget. So it needs nobody
 * else in a transaction, and it pays only for its own index. If one step does not suffice, the
 * index's writers wait too, and whoever reads the last stale key begins all waiting queries.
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

/* A step takes at most so much of the extra work for keys that have become stale: about 2 ms. */
#define EXTRA_WORK_MAX 200000
/* A run that is measured reads the clock after so much matching or sorting: about 2 us. */
#define MEASURED_WORK 200
/* A run fails when it has missed an old value so often. */
#define MISSES_MAX 4
/* A run that begins anew expects to need its rows again, unless it has more. */
#define EXPECTED_ROWS_MAX 2000

struct search_run {
    struct catalog_entry *entry; /* borrowed; NULL once the run is abandoned */
    struct list_link link;       /* in the entry's list */
    const char *why_failed;
    struct search_request *request; /* owned */
    const uint8_t *slots;           /* borrowed */
    bool is_counted;                /* as a query */
    time_ms fixed_wall_ms;          /* see search_run_fix_clock; 0: none */
    bool awaits_backfill, cannot_wait;
    struct list_link waiting_link; /* in the entry's list, while it waits for stale keys */
    bool has_begun;
    uint64_t attempt;
    unsigned miss_count;
    bool has_page;             /* the scan of this attempt is done */
    struct search_scope scope; /* once it has begun */
    struct moment moment;      /* open while the run may read keys */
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
    struct query_probe probe;
    struct clause_times *clause_times; /* owned; NULL without a profile or a request */

    size_t request_bytes, scan_bytes; /* its parts of the catalog's sums */
    size_t uncounted_bytes;           /* as told to memory_waits */
    struct scan_queue *queue;         /* for the most that its scan has had; NULL while small */
    struct list_link queue_link;
    uint64_t last_step; /* by the catalog's step_count */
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

static void move_to_queue(struct search_run *run, struct scan_queue *queue)
{
    if (run->queue != NULL) run->queue->bytes -= run->scan_bytes;
    list_remove(&run->queue_link);
    run->queue = queue;
    if (queue == NULL) return;
    list_append(&queue->runs, &run->queue_link);
    queue->bytes += run->scan_bytes;
}

static void set_scan_bytes(struct search_run *run, size_t bytes)
{
    struct search_catalog *catalog = run->entry->catalog;
    if (run->queue != NULL) run->queue->bytes = run->queue->bytes - run->scan_bytes + bytes;
    run->scan_bytes = bytes;
    tell_memory(run);
    if (bytes > SEARCH_MEDIUM_SIZE_MAX && run->queue != &catalog->large_scans)
        move_to_queue(run, &catalog->large_scans);
    else if (bytes > SEARCH_SMALL_SIZE_MAX && run->queue == NULL)
        move_to_queue(run, &catalog->medium_scans);
}

/* Only the scan has allocated since `before`. Measuring it here misses none of its many parts. */
static void count_scan(struct search_run *run, int64_t before)
{
    int64_t bytes = (int64_t)run->scan_bytes + memory_used_by_thread() - before;
    set_scan_bytes(run, (size_t)MAX(bytes, 0));
}

static void keep_old_value(void *context, const struct key *key, const struct entry *stored)
{
    const struct index_prefix *prefix = catalog_find_prefix(context, key->db, key->bytes);
    for (; prefix != NULL; prefix = prefix->parent) {
        struct derived *derived = prefix->entry->derived;
        if (derived == NULL || list_is_empty(&derived->old_values.moments)) continue;
        if (!upkeep_takes_type(prefix->entry, entry_type(stored))) continue;
        old_values_keep(&derived->old_values, key, stored);
        memory_waits_now(MEMORY_INDEXES, &derived->old_value_bytes, derived->old_values.bytes);
    }
}

/* The gate calls nobody before a change unless some moment is open. */
static void count_moment(struct search_catalog *catalog, bool is_open)
{
    catalog->moment_count = is_open ? catalog->moment_count + 1 : catalog->moment_count - 1;
    catalog->observer.before_change = catalog->moment_count > 0 ? keep_old_value : NULL;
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
    if (moment_is_open(&run->moment)) {
        moment_close(&run->moment);
        count_moment(run->entry->catalog, false);
    }
    upkeep_account(run->entry); /* the scan may have kept the index from being tidied */
}

/* The run's next step begins anew, as if the query had just arrived. */
static void discard_scan(struct search_run *run)
{
    if (run->aggregation != NULL && run->has_begun) aggregation_rewind(run->aggregation);
    end_scan(run);
    run->has_begun = run->has_all_rows = run->has_page = false;
}

static struct search_run *first_in_queue(struct scan_queue *queue)
{
    return LIST_FIRST(&queue->runs, struct search_run, queue_link);
}

/* The memory of a run that cannot wait is free before another has a step. */
static bool is_behind_another(const struct search_run *run)
{
    return run->queue != NULL && !run->cannot_wait && first_in_queue(run->queue) != run;
}

/* Calls take turns. So if the first run has had no step since this one last had to wait, its call
 * stands still, as when its client is paused. It then gives up its memory and its place. */
static void pass_stalled_run(struct search_run *run)
{
    struct search_run *first = first_in_queue(run->queue);
    if (first->last_step >= run->last_step) return;
    discard_scan(first);
    move_to_queue(first, NULL);
}

/* ---- The run ---- */

struct search_run *search_run_create(struct search_catalog *catalog, struct catalog_entry *entry,
                                     struct search_request *request, const uint8_t *slots)
{
    ensure(entry->catalog == catalog);
    struct search_run *run = memory_alloc(sizeof(*run));
    *run = (struct search_run){ .entry = entry, .request = request, .slots = slots };
    list_append(&entry->runs, &run->link);
    list_link_init(&run->queue_link);
    list_link_init(&run->waiting_link);
    catalog_derive(entry);
    if (request != NULL) count_request(run);
    run->is_counted = request != NULL;
    entry->query_count += run->is_counted;
    catalog->query_count += run->is_counted;
    return run;
}

void search_run_fix_clock(struct search_run *run, time_ms wall_ms)
{
    run->fixed_wall_ms = wall_ms;
}

void search_run_forbid_waits(struct search_run *run)
{
    run->cannot_wait = true;
}

void search_run_list_tags(struct search_run *run, uint32_t field)
{
    ensure(run->request != NULL);
    ensure(!run->has_begun);
    run->lists_tags = true;
    run->tag_field = field;
}

void search_run_leave_uncounted(struct search_run *run)
{
    if (!run->is_counted) return;
    run->is_counted = false;
    run->entry->query_count--;
    run->entry->catalog->query_count--;
}

bool search_run_count_terms(struct search_run *run)
{
    ensure(!run->has_begun);
    if (run->request == NULL || !search_request_uses_statistics(run->request)) return false;
    run->counts_terms = true;
    search_run_leave_uncounted(run);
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
    if (profile->ticks == NULL) return;
    run->profile = profile;
    if (run->request == NULL) return;
    run->request->probe = &run->probe;
    run->clause_times = clause_times_create();
}

static void set_awaiting(struct search_run *run, bool awaits_backfill)
{
    struct catalog_lag *lag = &run->entry->catalog->lag;
    lag->awaiting_count = lag->awaiting_count - run->awaits_backfill + awaits_backfill;
    run->awaits_backfill = awaits_backfill;
}

void runs_release_definitions(struct catalog_entry *entry)
{
    struct buffer *former = &entry->former_definitions;
    if (former->size == 0 || !list_is_empty(&entry->runs)) return;
    for (size_t i = 0; i < former->size / sizeof(void *); i++)
        search_definition_destroy(((struct search_definition **)(void *)former->data)[i]);
    buffer_fini(former);
}

static void leave_entry(struct search_run *run)
{
    set_awaiting(run, false);
    list_remove(&run->waiting_link);
    list_remove(&run->link);
    end_scan(run);
    run->entry->catalog->request_bytes -= run->request_bytes;
    move_to_queue(run, NULL);
    runs_release_definitions(run->entry);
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

void runs_lose_slots(struct catalog_entry *entry, const uint8_t *slots)
{
    LIST_EACH(&entry->runs, struct search_run, run, link)
    {
        bool has_any = run->slots == NULL;
        for (size_t i = 0; !has_any && i < SLOT_COUNT / 8; i++) has_any = run->slots[i] & slots[i];
        if (has_any && moment_is_open(&run->moment)) discard_scan(run);
    }
}

void search_run_destroy(struct search_run *run)
{
    if (run == NULL) return;
    if (run->entry != NULL) leave_entry(run);
    moment_fini(&run->moment);
    aggregation_destroy(run->aggregation);
    clause_times_destroy(run->clause_times);
    search_request_destroy(run->request);
    memory_waits_now(MEMORY_INDEXES, &run->uncounted_bytes, 0);
    memory_free(run);
}

/* ---- The beginning ---- */

static void begin_source(struct search_run *run)
{
    const struct search_request *request = run->request;
    if (request->second != NULL && run->second_scan == NULL) request = request->second;
    int64_t before = memory_used_by_thread();
    run->source = row_source_create(&(struct source_options){ .aggregation = run->aggregation,
                                                              .index = run->entry->derived->index,
                                                              .request = request,
                                                              .scope = run->scope,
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
    const struct search_scope *scope = &run->scope;
    int64_t before = memory_used_by_thread();
    if (run->counts_terms)
        run->counts = term_counts_create(run->entry->derived->index, run->request);
    else if (run->lists_tags)
        run->tags = tag_walk_create(run->entry->derived->index, run->tag_field, scope);
    else
        run->scan = search_scan_create(run->entry->derived->index, run->request, scope);
    if (is_hybrid)
        run->second_scan =
            search_scan_create(run->entry->derived->index, run->request->second, scope);
    count_scan(run, before);
}

static bool reads_keys(const struct search_run *run)
{
    const struct search_request *request = run->request;
    if (run->counts_terms || run->lists_tags) return false;
    if (request->order == ORDER_BY_FIELD &&
        run->entry->definition->fields[request->order_index].type != FIELD_NUMERIC)
        return true;
    if (run->aggregation != NULL) return row_source_reads_keys(run->aggregation);
    return request->limit > 0 && (request->has_content || request->has_sort_keys);
}

static void begin(struct search_run *run, time_ms wall_ms)
{
    struct catalog_entry *entry = run->entry;
    struct search_catalog *catalog = entry->catalog;
    ensure(!run->has_begun);
    run->has_begun = true;
    run->attempt++;
    if (run->request == NULL) return;
    if (run->fixed_wall_ms != 0) wall_ms = run->fixed_wall_ms;
    run->scope = (struct search_scope){ catalog->keyspace, entry->db, wall_ms, run->slots };
    if (reads_keys(run)) {
        moment_open(&run->moment, &entry->derived->old_values);
        count_moment(catalog, true);
        run->scope.moment = &run->moment;
    }
    begin_scan(run);
    (void)TEST_HOOK(catalog->on_moment != NULL &&
                    catalog->on_moment(catalog->moment_context, wall_ms));
}

void runs_begin_waiting(struct catalog_entry *entry, time_ms wall_ms)
{
    entry->extra_work = 0;
    if (list_is_empty(&entry->waiting_runs)) return;
    LIST_EACH(&entry->waiting_runs, struct search_run, run, waiting_link)
    {
        list_remove(&run->waiting_link);
        begin(run, wall_ms);
    }
    upkeep_account(entry);
}

/* A replica's stream does not wait as clients do. So that it cannot keep ahead of the queries for
 * ever, those get extra work for what it has brought. True: the run has begun. */
static bool try_to_begin(struct search_run *run, time_ms wall_ms, int64_t *work)
{
    struct catalog_entry *entry = run->entry;
    int64_t extra = run->cannot_wait ? 0 : MIN(entry->extra_work, EXTRA_WORK_MAX);
    entry->extra_work -= extra;
    bool is_level = TEST_HOOK(entry->catalog->skips_stale_keys) ||
                    upkeep_catch_up(entry, wall_ms, &extra) ||
                    upkeep_catch_up(entry, wall_ms, work);
    bool has_waiting = !list_is_empty(&entry->waiting_runs);
    if (run->cannot_wait || (is_level && !has_waiting)) {
        if (is_level) begin(run, wall_ms);
        return is_level;
    }
    if (!list_link_is_in(&run->waiting_link)) list_append(&entry->waiting_runs, &run->waiting_link);
    if (is_level)
        runs_begin_waiting(entry, wall_ms);
    else
        upkeep_account(entry);
    return is_level;
}

/* ---- Steps ---- */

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
    if (run->moment.has_missed && state != SCAN_FAILED) return RUN_MORE;
    if (state != SCAN_DONE) return state_of(state);
    if (run->second_scan != NULL) {
        begin_second_scan(run);
        return RUN_MORE;
    }
    if (run->profile != NULL) run->profile->match_count = row_source_match_count(run->source);
    end_scan(run);
    move_to_queue(run, NULL);
    run->has_all_rows = true;
    return RUN_MORE;
}

static enum run_state step_scan(struct search_run *run, int64_t *work, struct search_error *error)
{
    if (run->tags != NULL || run->counts != NULL) return step_terms(run, work, error);
    if (run->source != NULL) return step_source(run, work, error);
    int64_t before = memory_used_by_thread();
    enum scan_state state = search_scan_step(run->scan, work, error);
    count_scan(run, before);
    run->has_page = state == SCAN_DONE && run->aggregation == NULL;
    if (run->moment.has_missed) return RUN_MORE;
    if (state != SCAN_DONE || run->aggregation == NULL) return state_of(state);
    begin_source(run);
    return RUN_MORE;
}

static enum run_state fail(struct search_error *error, const char *text)
{
    (void)snprintf(error->text, sizeof(error->text), "%s", text);
    return RUN_FAILED;
}

/* After FT.ALTER, a query on the old fields need not wait for the new ones. */
static bool needs_backfill(const struct search_run *run)
{
    const struct catalog_entry *entry = run->entry;
    size_t ready_count = entry->ready_field_count;
    if (entry->backfill == NULL) return false;
    if (ready_count == 0 || run->request == NULL) return true;
    if (run->lists_tags && run->tag_field >= ready_count) return true;
    if (run->aggregation != NULL &&
        aggregate_pipeline_loads_field_from(aggregation_pipeline(run->aggregation), ready_count))
        return true;
    return search_request_uses_field_from(run->request, entry->definition, ready_count);
}

static enum run_state advance(struct search_run *run, time_ms wall_ms, int64_t *work,
                              struct search_error *error)
{
    struct catalog_entry *entry = run->entry;
    if (run->has_all_rows) return state_of(aggregation_finish(run->aggregation, work, error));
    if (!run->has_begun) {
        bool must_wait = needs_backfill(run);
        if (must_wait && run->request != NULL && backfill_is_paused(entry))
            return fail(error, error_index_paused);
        set_awaiting(run, must_wait);
        if (run->awaits_backfill) return RUN_WAITS;
        if (!try_to_begin(run, wall_ms, work)) return RUN_MORE;
    }
    return run->request == NULL ? RUN_DONE : step_scan(run, work, error);
}

/* A step may pass from one stage or clause into the next, so it is kept short. The first ones are
 * the shortest that there are, or a small query would seem to have had no plan. */
static enum run_state advance_measured(struct search_run *run, time_ms wall_ms, int64_t *work,
                                       struct search_error *error)
{
    int64_t portion = MIN(*work, run->has_begun ? MEASURED_WORK : 1);
    if (!run->has_begun) probe_enter(&run->probe, STAGE_INDEXING, NULL);
    if (run->has_all_rows) probe_enter(&run->probe, STAGE_SORTING, NULL);
    *work -= portion;
    enum run_state state = advance(run, wall_ms, &portion, error);
    *work += portion;
    uint64_t time_ns = profile_charge(run->profile, run->probe.stage);
    if (run->clause_times == NULL || state == RUN_FAILED) return state;
    bool is_in_knn =
        run->request->has_knn && run->source == NULL && run->probe.stage == STAGE_MATCHING;
    if (run->probe.clause != NULL || is_in_knn)
        clause_times_add(run->clause_times, run->probe.clause, time_ns);
    if (state != RUN_DONE) return state;
    probe_enter(&run->probe, STAGE_SORTING, NULL);
    if (run->scan != NULL) run->profile->match_count = search_scan_total(run->scan);
    clause_times_report(run->clause_times, run->entry->definition, run->request, run->profile);
    return state;
}

/* The next attempt has even large values kept for it. Its page will mostly have the same keys. */
static void begin_anew(struct search_run *run)
{
    size_t count = run->has_page ? search_scan_row_count(run->scan) : 0;
    for (size_t i = 0; count <= EXPECTED_ROWS_MAX && i < count; i++) {
        struct key key =
            keyspace_key(run->scope.keyspace, run->scope.db, search_scan_row_at(run->scan, i).key);
        moment_expect(&run->moment, &key);
    }
    discard_scan(run);
    if (++run->miss_count == MISSES_MAX) run->why_failed = error_old_values_gone;
    run->moment.has_missed = false;
    run->moment.needs_large = true;
}

/* While the scans of a queue have too much memory, only its first one goes on. One that joins it
 * meanwhile is discarded, since a single step may reserve a whole heap. */
enum run_state search_run_step(struct search_run *run, time_ms wall_ms, int64_t *work,
                               struct search_error *error)
{
    if (run->moment.has_missed && run->why_failed == NULL) begin_anew(run);
    if (run->why_failed != NULL) return fail(error, run->why_failed);
    struct search_catalog *catalog = run->entry->catalog;
    if (run->awaits_memory && is_behind_another(run)) pass_stalled_run(run);
    run->last_step = ++catalog->step_count;
    run->awaits_memory = is_behind_another(run) && run->queue->bytes > SEARCH_SCANS_SIZE_MAX;
    if (run->awaits_memory) return RUN_WAITS;
    enum run_state state =
        (run->profile != NULL ? advance_measured : advance)(run, wall_ms, work, error);
    if (state == RUN_MORE && is_behind_another(run) &&
        run->queue->bytes - run->scan_bytes > SEARCH_SCANS_SIZE_MAX)
        discard_scan(run);
    return state;
}

/* ---- The outcome ---- */

uint64_t search_run_attempt(const struct search_run *run)
{
    return run->attempt;
}

const struct search_scope *search_run_scope(const struct search_run *run)
{
    ensure(run->has_begun);
    return &run->scope;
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
