/* Active defragmentation: when, and how much of a processor it may take.
 *
 * Once a second it is measured what the allocators hold without use. When that is worth it, slabs
 * choose which of their regions can be vacated into the holes of the others (base/slabs.h), a walk
 * over all keys moves what stands there, in spells of a fraction of a millisecond, and the regions
 * go back to the system.
 *
 * Purging moves nothing, so it runs whether defragmentation is on or not. */
#include "node/core/defrag.h"

#include "base/slabs.h"
#include "node/core/effects.h"
#include "node/core/state.h"

#define LOOK_PERIOD_MS 1000
#define REST_MS        60000 /* after a pass that won less than a twentieth */
#define BLOCKS_A_STEP  64

#define PURGE_PERIOD_MS 2 /* a region each: up to 1 GB a second */
#define SHIFT_BYTES     (2 * MEMORY_REGION_BYTES)

#define SAMPLE_AGE_MAX_NS 10000000 /* Valkey's are up to 100 ms old */
#define SAMPLE_DRIFT_MAX  (256 * KIB)

/* Bytes of the regions that are neither in use nor purged. */
static size_t slab_holes(void)
{
    struct slabs_stats slabs;
    slabs_stats_read(&slabs);
    size_t used = slabs.object_bytes + slabs.whole_pages * SLAB_PAGE_BYTES;
    return slabs.regions * MEMORY_REGION_BYTES - used - slabs.purged_bytes;
}

void defrag_measure(struct memory_stats *stats)
{
    struct slabs_stats slabs;
    slabs_stats_read(&slabs);
    memory_stats_read(stats);
    stats->allocated -= MIN(slab_holes() + slabs.purged_bytes, stats->allocated);
    stats->active -= MIN(slabs.purged_bytes, stats->active);
    stats->resident -= MIN(slabs.purged_bytes, stats->resident);
}

const struct process_sample *defrag_sample(const struct node *node)
{
    struct process_sample *sample = &node->defrag->sample;
    uint64_t now_ns = node->options.ticks();
    size_t used = memory_used();
    size_t drift = MAX(used, sample->used) - MIN(used, sample->used);
    if (now_ns < sample->valid_until_ns && drift <= SAMPLE_DRIFT_MAX) return sample;

    *sample = (struct process_sample){ .used = used, .valid_until_ns = now_ns + SAMPLE_AGE_MAX_NS };
    if (node->options.measure != NULL) node->options.measure(&sample->measures);
    defrag_measure(&sample->stats);
    return sample;
}

void defrag_forget_sample(const struct node *node)
{
    node->defrag->sample.valid_until_ns = 0;
}

static size_t unused_bytes(const struct memory_stats *stats)
{
    return stats->active - MIN(stats->allocated, stats->active);
}

/* Percent of a processor, in proportion between the thresholds; 0: not worth it. */
static unsigned effort_for(const struct config *config, const struct memory_stats *stats)
{
    size_t unused = unused_bytes(stats);
    if (unused < (size_t)config->active_defrag.ignore_bytes || stats->allocated == 0) return 0;
    int64_t percent = (int64_t)(100 * (double)unused / (double)stats->allocated);
    int64_t lower = config->active_defrag.threshold_lower;
    int64_t upper = MAX(config->active_defrag.threshold_upper, lower + 1);
    if (percent < lower) return 0;
    int64_t least = config->active_defrag.cycle_min;
    int64_t most = MAX((int64_t)config->active_defrag.cycle_max, least);
    return (unsigned)(least + (most - least) * (MIN(percent, upper) - lower) / (upper - lower));
}

static void begin(struct node *node, unsigned effort, const struct memory_stats *stats)
{
    struct defrag *defrag = node->defrag;
    struct memory_stats beside = *stats; /* what slabs do not answer for */
    beside.active -= MIN(slab_holes(), beside.active);
    slabs_vacate_begin();
    defrag->effort = effort;
    defrag->phase = DEFRAG_PLANS;
    defrag->walks_anyway = effort_for(node->config, &beside) > 0;
    defrag->active_before = stats->active;
    defrag->unused_left = unused_bytes(stats);
    defrag->walk = (struct defrag_walk){ 0 };
    defrag->started_ns = defrag->ns;
    defrag->next_ms = node->clock.now_ms;
}

/* Where it won little, others own what stands in the way: soon again would be in vain. */
static void end(struct node *node)
{
    struct defrag *defrag = node->defrag;
    struct memory_stats stats;
    defrag_measure(&stats);
    bool has_won = stats.active < defrag->active_before - defrag->active_before / 20;
    defrag->effort = 0;
    defrag->next_look_ms = node->clock.now_ms + LOOK_PERIOD_MS;
    defrag->rests_until_ms = node->clock.now_ms + (has_won ? 0 : REST_MS);
    /* Holes that came during the pass were in no plan of it. */
    defrag->unused_left = MIN(defrag->unused_left, unused_bytes(&stats));
}

/* What was deleted since the pass in vain may well be won: it can have begun amid the deletions. */
static bool rests(const struct node *node, const struct memory_stats *stats)
{
    const struct defrag *defrag = node->defrag;
    return node->clock.now_ms < defrag->rests_until_ms &&
           unused_bytes(stats) <= defrag->unused_left + stats->active / 20;
}

static void look(struct node *node)
{
    struct defrag *defrag = node->defrag;
    if (node->clock.now_ms < defrag->next_look_ms) return;
    defrag->next_look_ms = node->clock.now_ms + LOOK_PERIOD_MS;
    struct memory_stats stats;
    defrag_measure(&stats);
    unsigned effort = effort_for(node->config, &stats);
    if (defrag->effort > 0)
        defrag->effort = MAX(effort, (unsigned)node->config->active_defrag.cycle_min);
    else if (effort > 0 && !rests(node, &stats))
        begin(node, effort, &stats);
}

/* One step; false when there is nothing more to do. */
static bool step(struct node *node)
{
    struct defrag *defrag = node->defrag;
    if (!node->config->activedefrag) defrag->phase = DEFRAG_ENDS;
    if (defrag->phase == DEFRAG_PLANS) {
        enum slabs_vacating state = slabs_vacate_plan();
        if (state == SLABS_PLANNING) return true;
        bool walks = state == SLABS_LEAVING || defrag->walks_anyway;
        defrag->phase = walks ? DEFRAG_WALKS : DEFRAG_ENDS;
    } else if (defrag->phase == DEFRAG_WALKS) {
        if (!keyspace_defrag_step(node->keyspace, &defrag->walk, BLOCKS_A_STEP, &defrag->counts))
            defrag->phase = DEFRAG_ENDS;
    } else {
        return !slabs_vacate_end();
    }
    return true;
}

static void purge_allocator(void *unused)
{
    (void)unused;
    memory_purge();
}

/* The allocator keeps freed pages for ten seconds, but they are too scattered to make a region of.
 * So while small values replace large ones, the node would hold the memory of both. That shows as
 * slabs that grow while the memory in use does not. */
static void purge_after_shift(struct node *node)
{
    struct defrag *defrag = node->defrag;
    struct slabs_stats slabs;
    slabs_stats_read(&slabs);
    bool has_grown = slabs.object_bytes >= defrag->slab_bytes_seen + SHIFT_BYTES;
    if (!has_grown && slabs.object_bytes + SHIFT_BYTES > defrag->slab_bytes_seen) return;
    size_t used = memory_used();
    if (has_grown && used < defrag->used_seen + SHIFT_BYTES / 2)
        node_free_later(node, defrag, purge_allocator);
    defrag->slab_bytes_seen = slabs.object_bytes;
    defrag->used_seen = used;
}

static void purge(struct node *node)
{
    struct defrag *defrag = node->defrag;
    if (node->clock.now_ms < defrag->next_purge_ms) return;
    if (node->options.measure == NULL) return; /* simulated nodes share one allocator */
    purge_after_shift(node);
    defrag->is_purging = slabs_purge();
    if (!defrag->is_purging) return;
    defrag->next_purge_ms = node->clock.now_ms + PURGE_PERIOD_MS;
    defrag_forget_sample(node);
    node_mark(node, "defragmentation");
}

static void defrag_turn(struct node *node)
{
    struct defrag *defrag = node->defrag;
    purge(node);
    if (!node->config->activedefrag && defrag->effort == 0) return;
    if (node_is_loading(node)) return; /* a pass waits */
    look(node);
    if (defrag->effort == 0 || node->clock.now_ms < defrag->next_ms) return;

    uint64_t start = node->options.ticks(), taken = 0;
    uint64_t budget = (uint64_t)node->config->active_defrag.cycle_us * 1000;
    bool goes_on = true;
    while (goes_on && taken <= budget) {
        goes_on = step(node);
        taken = node->options.ticks() - start;
    }
    defrag->ns += taken;
    defrag_forget_sample(node);
    /* The rest of the time is for others: so much that the spell is its share. */
    uint64_t pause_ns = taken * (100 - MIN(defrag->effort, 99u)) / MAX(defrag->effort, 1u);
    defrag->next_ms = node->clock.now_ms + (time_ms)MAX(pause_ns / 1000000, UINT64_C(1));
    if (!goes_on) end(node);
    node_mark(node, "defragmentation");
}

static time_ms defrag_deadline(const struct node *node)
{
    const struct defrag *defrag = node->defrag;
    time_ms purge_ms = defrag->is_purging ? node->clock.now_ms + PURGE_PERIOD_MS : TIME_NEVER;
    if (!node->config->activedefrag && defrag->effort == 0) return purge_ms;
    if (node_is_loading(node)) return purge_ms;
    return MIN(purge_ms, defrag->effort > 0 ? defrag->next_ms : defrag->next_look_ms);
}

const struct service defrag_service = {
    .name = "defrag",
    SERVICE_FIELD(defrag),
    .turn[PHASE_KEYSPACE] = defrag_turn,
    .deadline = defrag_deadline,
};
