/* Measures memory by a pass over all keys, a short slice in each millisecond. Writes keep no
 * account of it, so that they stay fast.
 *
 * A pass runs at once for the command USAGE. It is repeated, after a rest that grows with its
 * effort, while somebody watches the status page, or while only some keys can be evicted. As in
 * load_report.c, effort is counted and never timed, so a simulator repeats it exactly. */
#include "node/core/usage_meter.h"

#include "engine/builtin/slot_samples.h"
#include "engine/room.h"
#include "engine/table.h"
#include "keyspace/evict.h"
#include "keyspace/slot_memory.h"
#include "node/core/data.h"
#include "node/core/load_limit.h"
#include "node/core/state.h"
#include "node/core/usage_tally.h"
#include "search/catalog.h"

#define NEARLY_FULL_PERCENT 90
/* A unit of effort takes about 50 ns, so a slice takes 0.2 ms, and a fifth of the main thread. */
#define SLICE_EFFORT    4096
#define EFFORT_PER_NAME 2
/* With this rest, repeated passes use half a percent of a core. */
#define EFFORT_PER_MS_OF_REST 100
#define REST_MIN_MS           2000
/* Names are measured and kept until nobody has asked for this long. */
#define WATCH_MS 15000
/* A node tells more rows than the page shows, since the page sums those of all shards. */
#define WATCHED_ROWS_MAX   16
#define WATCHED_AGE_MAX_MS 2000

struct usage_pass {
    bool is_running;
    bool is_requested; /* a command waits for it */
    bool has_names;
    time_ms sliced_ms;
    uint64_t effort;
    struct key_memory_walk walk;
    struct usage_tally tally;
    struct usage_amounts total;
    uint64_t evictable_count;
};

struct usage_meter {
    struct usage_pass pass;
    uint64_t pass_count; /* the number of the last pass that has begun */
    time_ms ended_ms, rest_ms;

    /* The part of the memory in use that goes with one evictable key, overhead and indexes
     * included; 0: not measured. */
    double bytes_per_evictable;
    uint64_t evictable_count; /* when that was measured */

    struct usage_report memory;
    uint64_t memory_number; /* of the pass that measured `memory`; 0: there is none */
    time_ms asked_ms;       /* when `memory` was last asked for */
    time_ms watched_until_ms;
    struct usage_report watched;
    time_ms watched_ms; /* when `watched` was made; 0: there is none */
};

/* ---- what cannot be evicted ---- */

/* Returns NULL if the node evicts nothing. */
static const struct evict_policy *policy_of(const struct node *node)
{
    const struct engine_settings *settings = engine_settings(node->engine);
    return node->config->maxmemory_bytes > 0 && settings->may_evict ? &settings->evict : NULL;
}

static uint64_t count_evictable(const struct node *node)
{
    const struct evict_policy *policy = policy_of(node);
    return policy != NULL ? keyspace_evictable_count(node->keyspace, policy) : 0;
}

static uint64_t count_keys(const struct node *node)
{
    uint64_t count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++)
        count += keyspace_count(node->keyspace, db);
    return count;
}

/* It is the evictable keys whose size is remembered, because a queue may grow between two passes
 * without a new key. The keys that it pushes out show that at once. */
uint64_t usage_unevictable_bytes(const struct node *node)
{
    uint64_t used = load_used_bytes(node);
    if (policy_of(node) == NULL) return used;
    uint64_t evictable_count = count_evictable(node);
    if (evictable_count == count_keys(node)) return 0;
    if (evictable_count == 0) return used;
    double each = node->usage_meter->bytes_per_evictable;
    return each > 0 ? (uint64_t)MAX((double)used - each * (double)evictable_count, 0.0) : 0;
}

bool usage_is_nearly_full(const struct node *node)
{
    size_t limit = node_memory_limit(node);
    uint64_t threshold =
        (limit > 0 ? limit : node->options.memory_total) / 100 * NEARLY_FULL_PERCENT;
    return threshold > 0 && load_used_bytes(node) >= threshold &&
           usage_unevictable_bytes(node) >= threshold;
}

/* ---- CPU time ---- */

struct cpu_tally {
    struct usage_tally tally;
    double us_per_s;
};

static void add_sample(void *context, const struct cpu_sample *sample)
{
    struct cpu_tally *cpu = context;
    struct tallied tallied = { .db = sample->db, .amount = (uint64_t)(sample->us_per_s * 1000) };
    cpu->us_per_s += sample->us_per_s;
    if (sample->subject == SAMPLE_OF_KEY) tally_add_key(&cpu->tally, sample->name, &tallied);
    if (sample->subject == SAMPLE_OF_INDEX)
        tally_add(&cpu->tally, USAGE_INDEX, sample->name, &tallied);
    tally_add(&cpu->tally, USAGE_DATABASE, BYTES_EMPTY, &tallied);
    if (sample->entry == NULL) return;
    tallied.db = 0;
    tally_add(&cpu->tally, USAGE_COMMAND, bytes_text(sample->entry->name), &tallied);
}

void usage_add_cpu(const struct node *node, struct usage_report *report)
{
    struct cpu_tally cpu = { .us_per_s = 0 };
    tally_init(&cpu.tally, TALLY_NS_PER_S, node->data->hash_key);
    engine_visit_samples(node->engine, node->clock.now_ms, add_sample, &cpu);
    tally_take_rows(&cpu.tally, report);
    report->total.cpu_us_per_s += (uint64_t)(cpu.us_per_s + 0.5);
}

/* ---- a pass ---- */

static void begin_pass(struct node *node, bool has_names, bool is_requested)
{
    struct usage_pass *pass = &node->usage_meter->pass;
    tally_fini(&pass->tally);
    *pass = (struct usage_pass){ .is_running = true,
                                 .is_requested = is_requested,
                                 .has_names = has_names };
    tally_init(&pass->tally, TALLY_BYTES, node->data->hash_key);
    node->usage_meter->pass_count++;
}

static bool is_evictable(const struct node *node, uint32_t db, bool has_expiry)
{
    const struct evict_policy *policy = policy_of(node);
    return policy != NULL && (has_expiry || !policy->is_volatile_only) &&
           !keyspace_is_protected(node->keyspace, db);
}

static int64_t add_key(void *context, const struct key_memory *key)
{
    const struct node *node = context;
    struct usage_pass *pass = &node->usage_meter->pass;
    struct tallied tallied = { key->db, key->bytes, !is_evictable(node, key->db, key->has_expiry) };
    uint64_t unevictable_bytes = tallied.is_unevictable ? key->bytes : 0;
    usage_amounts_add(&pass->total, (struct usage_amounts){ key->bytes, unevictable_bytes, 1, 0 });
    pass->evictable_count += !tallied.is_unevictable;
    if (!pass->has_names) return 0;
    tally_add(&pass->tally, USAGE_DATABASE, BYTES_EMPTY, &tallied);
    size_t name_count = tally_add_key(&pass->tally, key->name, &tallied);
    /* The search for a hash tag reads the whole key, and so does the checksum of a long one. */
    return (int64_t)(name_count * EFFORT_PER_NAME + key->name.size / 64);
}

/* An index shrinks as its keys are evicted. It counts as unevictable only where no key can be. */
static void add_indexes(const struct node *node, struct usage_report *report)
{
    for (size_t i = 0; i < catalog_count(node->catalog); i++) {
        const struct catalog_entry *entry = catalog_at(node->catalog, i);
        uint32_t db = catalog_db(entry);
        struct catalog_stats stats;
        catalog_stats_read(entry, &stats);
        struct usage_amounts amounts = { .bytes = stats.index.bytes };
        if (!is_evictable(node, db, true)) amounts.unevictable_bytes = amounts.bytes;
        usage_amounts_add(&report->total, amounts);
        usage_add_row(report, USAGE_DATABASE, db, BYTES_EMPTY, amounts);
        amounts.key_count = stats.index.document_count;
        usage_add_row(report, USAGE_INDEX, db, catalog_definition(entry)->name, amounts);
    }
}

static void note_evictable(const struct node *node, struct usage_meter *meter)
{
    const struct usage_pass *pass = &meter->pass;
    meter->evictable_count = pass->evictable_count;
    meter->bytes_per_evictable = 0;
    if (pass->evictable_count == 0) return;
    double share = 1 - (double)pass->total.unevictable_bytes / (double)pass->total.bytes;
    meter->bytes_per_evictable =
        share * (double)load_used_bytes(node) / (double)pass->evictable_count;
}

static void end_pass(struct node *node, struct usage_meter *meter)
{
    struct usage_pass *pass = &meter->pass;
    pass->is_running = false;
    meter->ended_ms = node->clock.now_ms;
    meter->rest_ms = (time_ms)(pass->effort / EFFORT_PER_MS_OF_REST);
    if (pass->has_names) {
        usage_fini(&meter->memory);
        meter->memory.total = pass->total;
        tally_take_rows(&pass->tally, &meter->memory);
        add_indexes(node, &meter->memory);
        meter->memory_number = meter->pass_count;
        meter->asked_ms = node->clock.now_ms;
        meter->watched_ms = 0;
    }
    note_evictable(node, meter);
}

static bool can_measure(const struct node *node)
{
    return node->has_begun && !node_is_loading(node) && node_keyspace_is_consistent(node);
}

static void usage_meter_turn(struct node *node)
{
    struct usage_pass *pass = &node->usage_meter->pass;
    if (!pass->is_running || pass->sliced_ms == node->clock.now_ms || !can_measure(node)) return;
    pass->sliced_ms = node->clock.now_ms;
    int64_t effort = SLICE_EFFORT;
    bool is_done = keyspace_measure_keys(node->keyspace, &pass->walk, &effort, add_key, node);
    pass->effort += (uint64_t)(SLICE_EFFORT - effort);
    if (is_done) end_pass(node, node->usage_meter);
    node_mark(node, "usage");
}

static time_ms usage_meter_deadline(const struct node *node)
{
    const struct usage_pass *pass = &node->usage_meter->pass;
    if (!pass->is_running || !can_measure(node)) return TIME_NEVER;
    return MAX(pass->sliced_ms + 1, node->clock.now_ms);
}

/* ---- asking ---- */

uint64_t usage_request_memory(struct node *node)
{
    const struct usage_pass *pass = &node->usage_meter->pass;
    if (!pass->is_running || !pass->is_requested) begin_pass(node, true, true);
    return node->usage_meter->pass_count;
}

const struct usage_report *usage_find_memory(struct node *node, uint64_t number)
{
    struct usage_meter *meter = node->usage_meter;
    meter->asked_ms = node->clock.now_ms;
    if (meter->memory_number >= number) return &meter->memory;
    /* The result may have been forgotten while the caller was paused. */
    (void)usage_request_memory(node);
    return NULL;
}

static void make_watched(const struct node *node, struct usage_meter *meter)
{
    struct usage_report *watched = &meter->watched;
    usage_fini(watched);
    usage_add_report(watched, &meter->memory, 0);
    usage_add_cpu(node, watched);
    size_t kept = 0;
    for (size_t i = 0; i < watched->count; i++)
        if (watched->rows[i].kind <= USAGE_PREFIX) watched->rows[kept++] = watched->rows[i];
    watched->count = kept;
    usage_merge(watched);
    usage_keep_largest(watched, WATCHED_ROWS_MAX);
    meter->watched_ms = node->clock.now_ms;
}

const struct usage_report *usage_watch(struct node *node)
{
    struct usage_meter *meter = node->usage_meter;
    meter->asked_ms = node->clock.now_ms;
    meter->watched_until_ms = node->clock.now_ms + WATCH_MS;
    if (meter->memory_number == 0) {
        if (!meter->pass.is_running || !meter->pass.has_names) begin_pass(node, true, false);
        return NULL;
    }
    if (meter->watched_ms == 0 || node->clock.now_ms - meter->watched_ms >= WATCHED_AGE_MAX_MS)
        make_watched(node, meter);
    return &meter->watched;
}

/* ---- the service ---- */

/* A program that fetches the status now and then must not cause a pass each time, so the names are
 * also kept for as long as the rest lasts. */
static void forget_names(const struct node *node, struct usage_meter *meter)
{
    if (node->clock.now_ms - meter->asked_ms <= MAX(meter->rest_ms, (time_ms)WATCH_MS)) return;
    usage_fini(&meter->memory);
    usage_fini(&meter->watched);
    meter->memory_number = 0;
    meter->watched_ms = 0;
}

static void usage_meter_cron(struct node *node)
{
    struct usage_meter *meter = node->usage_meter;
    engine_set_unevictable(node->engine, usage_unevictable_bytes(node));
    if (meter->pass.is_running || !can_measure(node)) return;
    if (meter->memory_number != 0) forget_names(node, meter);
    time_ms rested_ms = node->clock.now_ms - meter->ended_ms;
    if (meter->ended_ms != 0 && rested_ms < MAX(meter->rest_ms / 10, (time_ms)REST_MIN_MS)) return;
    bool is_watched = node->clock.now_ms < meter->watched_until_ms;
    uint64_t count = count_evictable(node);
    bool is_mixed = count > 0 && count < count_keys(node);
    /* A size that was taken from far more or far fewer keys is worth most of the rest. */
    bool is_stale = count > 2 * meter->evictable_count || count < meter->evictable_count / 2;
    if (rested_ms >= meter->rest_ms ? is_watched || is_mixed : is_mixed && is_stale)
        begin_pass(node, is_watched, false);
}

static void usage_meter_destroy(struct node *node)
{
    struct usage_meter *meter = node->usage_meter;
    tally_fini(&meter->pass.tally);
    usage_fini(&meter->memory);
    usage_fini(&meter->watched);
}

const struct service usage_meter_service = {
    .name = "usage_meter",
    SERVICE_FIELD(usage_meter),
    .destroy = usage_meter_destroy,
    .turn[PHASE_CRON] = usage_meter_cron,
    .turn[PHASE_AFTER_CLIENTS] = usage_meter_turn,
    .deadline = usage_meter_deadline,
};
