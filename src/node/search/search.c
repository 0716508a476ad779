/* The service of search: how much of the event loop the indexes get. Indexing has a snapshot's kind
 * of budget, with shares that grow with the need. */
#include "node/search/search.h"

#include "base/log.h"
#include "engine/room.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/search/writers.h"
#include "node/snapshot/job.h"
#include "node/snapshot/job_budget.h"
#include "search/catalog.h"

#define SLICE_WORK 1000 /* about 10 microseconds, after which the clock is read */
#define SLICES_MAX 256  /* in a turn, even if time is left */
/* While writers wait, a turn indexes for at least this long. Readers hardly notice it, and less
 * would waste the time in the event loop. */
#define WAITING_TURN_NS 50000
/* A node is ready after so long, even if it has not indexed what it has loaded. */
#define WARMING_MAX_MS 600000
/* A backfill may pass maxmemory by this part of it, or by this size. A full node is a little above
 * its limit, and must get its indexes back when it restarts. */
#define SLACK_PART 10
#define SLACK_MIN  ((size_t)MIB)

struct search_work {
    struct job_budget budget;
    bool has_budget;   /* the last turn had work too */
    uint64_t commands; /* the engine's count at the last turn */
    int64_t fixed_work;
    uint64_t release_count; /* see writers_review */
    bool has_warned;        /* of a pause of the present backfills */
    bool was_replica;
    time_ms warming_until_ms; /* 0: the node is not warming */
};

static struct search_work *search_of(const struct node *node)
{
    return node->search;
}

struct search_catalog *search_catalog_of(const struct node *node)
{
    return node->catalog;
}

void search_fix_work(struct node *node, int64_t work)
{
    search_of(node)->fixed_work = work;
}

void search_set_graph_minimum(struct node *node, size_t vector_count)
{
    catalog_set_graph_minimum(node->catalog, vector_count);
}

static void search_init(struct node *node)
{
    node->catalog = catalog_create(node->keyspace);
    catalog_listen(node->catalog, writers_note_lag, node);
    search_of(node)->fixed_work = -1;
}

static void search_fini(struct node *node)
{
    catalog_destroy(node->catalog);
    node->catalog = NULL;
}

static bool is_backfilling(const struct catalog_lag *lag)
{
    return lag->backfill_count > 0 && !lag->is_paused;
}

/* ---- Readiness ----
 *
 * Only loaded keys keep a node from being ready. A backfill for FT.CREATE must not, and neither may
 * the rest of one after a promotion: an orchestrator would withdraw a serving primary's address. */

static void begin_warming(struct node *node)
{
    search_of(node)->warming_until_ms = node->clock.now_ms + WARMING_MAX_MS;
    search_of(node)->was_replica = node_is_replica(node);
}

static void search_read_aux(struct node *node, const struct snapshot_result *result,
                            bool is_full_sync)
{
    (void)result;
    if (is_full_sync) begin_warming(node);
}

static void search_role_changed(struct node *node)
{
    struct search_work *search = search_of(node);
    if (search->was_replica && !node_is_replica(node)) search->warming_until_ms = 0;
    search->was_replica = node_is_replica(node);
}

bool search_is_warming(const struct node *node)
{
    if (node->clock.now_ms >= search_of(node)->warming_until_ms) return false;
    const struct catalog_lag *lag = catalog_lag(node->catalog);
    return is_backfilling(lag) || lag->behind_count > 0;
}

/* ---- The turn ---- */

static bool has_work(const struct node *node)
{
    return catalog_has_work(node->catalog, node->clock.wall_ms) &&
           node_keyspace_is_consistent(node) && !node->is_stopping &&
           search_of(node)->fixed_work != 0;
}

static struct snapshot_job_shares shares_of(const struct node *node)
{
    const struct catalog_lag *lag = catalog_lag(node->catalog);
    if (lag->behind_count > 0)
        return (struct snapshot_job_shares){ .due_percent = 50, .spare_percent = 95 };
    if (lag->awaiting_count > 0 || search_is_warming(node) ||
        (lag->stale_count > 0 && !is_backfilling(lag)))
        return (struct snapshot_job_shares){ .due_percent = 25, .spare_percent = 90 };
    /* Queries are slow until their graphs are built. But a snapshot protects data. */
    if (lag->graph_count > 0 && !is_backfilling(lag) && !snapshot_jobs_are_moving(node))
        return (struct snapshot_job_shares){ .due_percent = 25, .spare_percent = 90 };
    /* Nobody waits for this backfill, or for tidying. */
    return (struct snapshot_job_shares){ .due_percent = 10, .spare_percent = 25 };
}

static int64_t credit_now(struct node *node, uint64_t now_ns)
{
    struct search_work *search = search_of(node);
    uint64_t commands = engine_counters(node->engine)->commands;
    /* Indexing takes only its share beside a snapshot, as it does beside clients. */
    bool has_commands = commands != search->commands || snapshot_jobs_are_moving(node);
    search->commands = commands;
    if (!search->has_budget) job_budget_init(&search->budget, now_ns);
    int64_t credit_ns = job_budget_begin(&search->budget, shares_of(node), now_ns, has_commands);
    return wait_is_set(node->engine, WAIT_INDEXING) ? MAX(credit_ns, WAITING_TURN_NS) : credit_ns;
}

static void work_in_budget(struct node *node)
{
    uint64_t start_ns = node->options.ticks(), now_ns = start_ns;
    int64_t credit_ns = credit_now(node, start_ns);
    for (unsigned i = 0; i < SLICES_MAX && (int64_t)(now_ns - start_ns) <= credit_ns; i++) {
        int64_t work = SLICE_WORK;
        catalog_work(node->catalog, node->clock.wall_ms, &work);
        now_ns = node->options.ticks();
        if (work > 0) break;
    }
    job_budget_end(&search_of(node)->budget, now_ns);
}

static void pause_backfills(struct node *node)
{
    struct search_work *search = search_of(node);
    bool has_backfills = catalog_lag(node->catalog)->backfill_count > 0;
    size_t slack = MAX(node_memory_limit(node) / SLACK_PART, SLACK_MIN);
    bool must_pause =
        has_backfills && !node_is_loading(node) && engine_lacks_room(node->engine, slack);
    catalog_pause_backfills(node->catalog, must_pause);
    if (must_pause && !search->has_warned && container_sets_limit(node))
        log_warning("Building search indexes has paused, since the container's memory limit is "
                    "near. Their queries fail until you raise it, delete keys or drop an index.");
    else if (must_pause && !search->has_warned)
        log_warning("Building search indexes has paused, since memory is above maxmemory and no "
                    "key may be evicted. Their queries fail until you raise maxmemory, delete "
                    "keys or drop an index.");
    search->has_warned = has_backfills && (search->has_warned || must_pause);
}

static void obey_maxmemory(struct node *node)
{
    catalog_set_maxmemory(node->catalog, node_memory_limit(node));
    pause_backfills(node);
}

static void search_turn(struct node *node)
{
    struct search_work *search = search_of(node);
    node_free_later(node, catalog_garbage_take(node->catalog), catalog_garbage_destroy);
    /* A pause has always warned, so a node without indexes can skip this. */
    if (search->has_warned || catalog_count(node->catalog) > 0) obey_maxmemory(node);
    bool is_due = has_work(node);
    if (is_due) {
        node_mark(node, "propagation");
        catalog_set_failure_time(node->catalog, node->clock.wall_ms * 1000 + node->clock.rest_us);
        int64_t work = search->fixed_work;
        if (work < 0)
            work_in_budget(node);
        else
            catalog_work(node->catalog, node->clock.wall_ms, &work);
        node_mark(node, "indexing");
    }
    search->has_budget = is_due;
    writers_review(node, &search->release_count);
    if (search->warming_until_ms != 0 && !search_is_warming(node)) search->warming_until_ms = 0;
}

static bool search_is_busy(const struct node *node)
{
    if (!has_work(node) || search_of(node)->fixed_work > 0) return false;
    return !job_budget_rests(&search_of(node)->budget) || wait_is_set(node->engine, WAIT_INDEXING);
}

static time_ms search_deadline(const struct node *node)
{
    return has_work(node) ? node->clock.now_ms + 1 : TIME_NEVER;
}

const struct service search_service = {
    .name = "search",
    SERVICE_FIELD(search),
    .create = search_init,
    .begin = begin_warming,
    .destroy = search_fini,
    .turn[PHASE_AFTER_CLIENTS] = search_turn,
    .deadline = search_deadline,
    .is_busy = search_is_busy,
    .role_changed = search_role_changed,
    .read_aux = search_read_aux,
};
