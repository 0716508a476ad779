/* The load report, which answers CLUSTER_MEASURE_LOAD.
 *
 * Writes keep no account of memory by slot. Instead a pass over the keys measures it, a slice in
 * each turn. A pass over all slots is repeated only after a rest that grows with its effort, or
 * when the memory in use has changed. In between, a report measures just the slots whose number of
 * keys has changed much. Effort is counted, never timed, so the simulator repeats it exactly.
 *
 * A slot's size includes its share of the search indexes, which its next owner will build too. */
#include "node/bus/load_report.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "engine/builtin/slot_samples.h"
#include "keyspace/slot_memory.h"
#include "node/bus/bus.h"
#include "node/bus/peer_stats.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "search/catalog.h"

/* How many keys and sampled elements have their memory measured in one turn. That takes about 0.2
 * ms. */
#define SLICE_EFFORT 4096
/* After measuring all slots' memory, the node pauses 1 ms for every so many keys and elements
 * measured. Each takes about 50 ns, so measuring uses half a percent of a CPU core. */
#define EFFORT_PER_MS_OF_REST 100
/* If measuring the keys' memory takes longer than this, it goes on, and the load report uses the
 * previous measurement, if there is one. */
#define ANSWER_WITHIN_MS 200
/* A measurement of the keys' memory may be used in load reports until the next measurement is
 * overdue by this long. */
#define USABLE_AFTER_REST_MS 60000
/* Sharing an index out costs as much effort as so many keys, and one more for so many slots. */
#define INDEX_EFFORT           4
#define INDEX_SLOTS_PER_EFFORT 4
/* After slots have arrived, no load is reported while the indexes have more new keys than this to
 * read, unless that backlog has not shrunk while so many reports were asked for. */
#define BACKLOG_BYTES_MAX ((size_t)64 << 10)
#define BACKLOG_ASKS_MAX  10
/* So many keys of the largest slot are looked at for its name, and so many elements of each. */
#define NAME_SAMPLES 32

struct slot_measure {
    uint64_t bytes;
    uint64_t key_count;
};

struct load_report {
    /* When the cluster core must get its load report; 0: it asked for none. */
    time_ms answer_due_ms;
    struct slot_measure *slots; /* owned; one entry per slot; NULL until measuring begins */
    bool is_known;              /* `slots` holds usable measurements of each slot's load */
    bool is_measuring;
    bool measures_all; /* the running memory measurement covers all slots, not only changed ones */
    bool is_in_slot;   /* measuring one slot's memory use has begun, and is not finished */
    struct slot_memory_walk walk;
    /* Owned; each slot's share of the indexes. NULL until the running pass needs it. */
    uint64_t *index_bytes;
    size_t indexes_left; /* so many have yet to be shared out */
    /* The following fields describe the last time that the memory of all slots was measured. */
    uint64_t effort;
    uint64_t used_bytes;
    time_ms rest_until_ms;
    struct slot_set owned; /* when a report was last asked for */
    /* The indexes' least backlog since slots have arrived, and how many more asks wait for less. */
    size_t least_backlog_bytes;
    unsigned asks_left;
    bool lacks_memory; /* see review_memory */
};

static bool differs(uint64_t now, uint64_t before, unsigned part)
{
    return MAX(now, before) - MIN(now, before) > before / part;
}

/* Returns the number of keys in the slot, or 0 if this node does not own it. A slot that is being
 * imported or has moved away counts towards its owner's load, not this node's. */
static uint64_t owned_key_count(const struct node *node, unsigned slot)
{
    /* Count no keys in standalone client mode, where slots never move. */
    if (!keyspace_is_clustered(node->keyspace)) return 0;
    return cluster_slot_owners(node->cluster)[slot] == 0 ? data_slot_key_count(node, slot) : 0;
}

/* ---- measuring ---- */

static bool follows_member(const struct node *node)
{
    return node_is_replica(node) && !node->follow->is_from_active;
}

static bool has_measurable_data(const struct node *node)
{
    return node->has_begun && !follows_member(node) && !node_is_loading(node);
}

static void end_pass(struct load_report *report)
{
    report->is_measuring = false;
    memory_free(report->index_bytes);
    report->index_bytes = NULL;
}

static void forget_slots(struct load_report *report)
{
    end_pass(report);
    report->is_known = false;
}

static void begin_pass(const struct node *node, struct load_report *report)
{
    time_ms now_ms = node->clock.now_ms;
    if (report->slots == NULL)
        report->slots = memory_alloc_zero(SLOT_COUNT * sizeof(*report->slots));
    if (now_ms > report->rest_until_ms + USABLE_AFTER_REST_MS) report->is_known = false;
    report->is_measuring = true;
    report->is_in_slot = false;
    report->walk.slot = 0;
    report->measures_all = !report->is_known || now_ms >= report->rest_until_ms ||
                           differs(load_used_bytes(node), report->used_bytes, 32);
    if (!report->measures_all) return;
    report->effort = 0;
    report->used_bytes = load_used_bytes(node);
}

/* Shares the indexes out among the slots, once in a pass. Returns false if `effort` runs out first.
 * It goes from the last index down, so that a drop in between makes it skip none. */
static bool measure_indexes(const struct node *node, struct load_report *report, int64_t *effort)
{
    if (report->index_bytes == NULL) {
        report->index_bytes = memory_alloc_zero(SLOT_COUNT * sizeof(*report->index_bytes));
        report->indexes_left = SIZE_MAX;
    }
    report->indexes_left = MIN(report->indexes_left, catalog_count(node->catalog));
    while (report->indexes_left > 0 && *effort > 0) {
        const struct catalog_entry *entry = catalog_at(node->catalog, --report->indexes_left);
        size_t slot_count = catalog_charge_slots(entry, report->index_bytes);
        *effort -= (int64_t)(INDEX_EFFORT + slot_count / INDEX_SLOTS_PER_EFFORT);
    }
    return report->indexes_left == 0;
}

/* Measures the memory of one slot. Returns false if this turn's work budget, `effort`, runs out
 * before the slot is finished. */
static bool measure_slot(const struct node *node, struct load_report *report, int64_t *effort)
{
    struct slot_memory_walk *walk = &report->walk;
    struct slot_measure *measure = &report->slots[walk->slot];
    if (!report->is_in_slot) {
        uint64_t key_count = owned_key_count(node, walk->slot);
        if (key_count == 0) *measure = (struct slot_measure){ 0 };
        bool is_due = report->measures_all || differs(key_count, measure->key_count, 8);
        if (key_count == 0 || !is_due) return true;
        if (!measure_indexes(node, report, effort)) return false;
        *walk = (struct slot_memory_walk){ .slot = walk->slot };
    }
    report->is_in_slot = !keyspace_measure_slot(node->keyspace, walk, effort);
    if (report->is_in_slot) return false;
    *measure =
        (struct slot_measure){ walk->bytes + report->index_bytes[walk->slot], walk->key_count };
    return true;
}

static void measure_slice(struct node *node, struct load_report *report)
{
    int64_t effort = SLICE_EFFORT;
    while (report->walk.slot < SLOT_COUNT && measure_slot(node, report, &effort))
        report->walk.slot++;
    node_mark(node, "load report");
    if (report->measures_all) report->effort += (uint64_t)(SLICE_EFFORT - effort);
    if (report->walk.slot < SLOT_COUNT) return;
    end_pass(report);
    report->is_known = true;
    if (report->measures_all)
        report->rest_until_ms =
            node->clock.now_ms + (time_ms)(report->effort / EFFORT_PER_MS_OF_REST);
}

/* ---- slots that have arrived ---- */

static bool has_gained_slots(const struct node *node, struct load_report *report)
{
    struct slot_set before = report->owned;
    report->owned = (struct slot_set){ { 0 } };
    bool has_gained = false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (cluster_slot_owners(node->cluster)[slot] != 0) continue;
        slot_set_add(&report->owned, slot);
        has_gained |= !slot_set_has(&before, slot);
    }
    return has_gained;
}

/* A slot arrives faster than its keys are indexed. Until they are, the slot and this node seem
 * smaller than they will be, and the planner would send more. Clients' writes can keep up a backlog
 * for ever, so the wait lasts only while it shrinks. */
static bool awaits_indexes(const struct node *node, struct load_report *report)
{
    size_t backlog_bytes = catalog_lag(node->catalog)->new_bytes;
    if (has_gained_slots(node, report)) {
        end_pass(report); /* it may have measured the indexes without them */
        report->least_backlog_bytes = SIZE_MAX;
    }
    if (backlog_bytes <= BACKLOG_BYTES_MAX) {
        report->least_backlog_bytes = 0;
        report->asks_left = 0;
    } else if (backlog_bytes < report->least_backlog_bytes) {
        report->least_backlog_bytes = backlog_bytes;
        report->asks_left = BACKLOG_ASKS_MAX;
    } else if (report->asks_left > 0) {
        report->asks_left--;
    }
    return report->asks_left > 0;
}

/* ---- answering ---- */

/* Estimates each slot's memory, by scaling its last measurement to its present number of keys.
 * Returns NULL if a slot's number of keys has changed too much for that, and the measurement in
 * progress has not reached that slot yet. The caller frees the result. */
static uint64_t *estimate_slots(const struct node *node, const struct load_report *report)
{
    uint64_t *bytes = memory_alloc_zero(SLOT_COUNT * sizeof(*bytes));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct slot_measure *measure = &report->slots[slot];
        uint64_t key_count = owned_key_count(node, slot);
        if (key_count == 0) continue;
        bool has_changed = differs(key_count, measure->key_count, 8);
        if (has_changed && report->is_measuring && slot >= report->walk.slot) {
            memory_free(bytes);
            return NULL;
        }
        double scale = has_changed ? 1 : (double)key_count / (double)measure->key_count;
        bytes[slot] = (uint64_t)((double)measure->bytes * scale);
    }
    return bytes;
}

/* Finds the name that has most of the bytes, by the majority vote of Boyer and Moore. */
struct name_vote {
    struct bytes name;
    size_t lead;
};

static void vote_for_name(void *context, const struct entry *entry)
{
    struct name_vote *vote = context;
    struct bytes tag = key_hash_tag(entry_key(entry));
    size_t bytes = entry_memory(entry, NAME_SAMPLES);
    if (tag.size == 0) tag = entry_key(entry);
    if (bytes_equal(tag, vote->name)) {
        vote->lead += bytes;
    } else if (bytes <= vote->lead) {
        vote->lead -= bytes;
    } else {
        *vote = (struct name_vote){ tag, bytes - vote->lead };
    }
}

static void name_slots(const struct node *node, struct cluster_load *load)
{
    unsigned largest = 0, busiest = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (load->slot_bytes[slot] > load->slot_bytes[largest]) largest = slot;
        if (load->slot_cpu[slot] > load->slot_cpu[busiest]) busiest = slot;
    }
    struct name_vote vote = { BYTES_EMPTY };
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++) {
        /* A pinned database is known by its number, and its keys have no common tag. */
        if (load->slot_bytes[largest] > 0 && !keyspace_is_pinned(node->keyspace, db))
            keyspace_visit_slot(node->keyspace, db, largest, NAME_SAMPLES, vote_for_name, &vote);
    }
    load->largest = slot_name_of(largest, vote.name);
    load->busiest = slot_name_of(busiest, engine_slot_busiest_name(node->engine, busiest));
}

static void answer(struct node *node, struct load_report *report)
{
    report->answer_due_ms = 0;
    uint64_t *slot_bytes = report->is_known ? estimate_slots(node, report) : NULL;
    uint32_t *slot_cpu = NULL;
    struct cluster_load load = { .used_bytes = load_planned_bytes(node),
                                 .limit_bytes = load_limit_bytes(node),
                                 .slot_bytes = slot_bytes };
    if (slot_bytes != NULL) {
        load.slot_cpu = slot_cpu = memory_alloc_zero(SLOT_COUNT * sizeof(*slot_cpu));
        engine_slot_cpu(node->engine, node->clock.now_ms, slot_cpu);
        name_slots(node, &load);
    }
    bus_tell_load(node, &load);
    memory_free(slot_cpu);
    memory_free(slot_bytes);
}

/* ---- a replica that is too small ---- */

/* A cache fills any limit, so its data fit on a replica whose limit is at least the primary's, as
 * in replica_fits. During a full sync a replica may hold two copies, which says nothing. */
static void review_memory(struct node *node)
{
    uint64_t limit_bytes = (uint64_t)node->config->maxmemory_bytes, primary_bytes;
    if (node->cluster == NULL || node_is_loading(node) || node->follow->incoming != NULL) return;
    node->load_report->lacks_memory = limit_bytes > 0 && load_used_bytes(node) > limit_bytes &&
                                      peer_stats_ask_primary_limit(node, &primary_bytes) &&
                                      (primary_bytes == 0 || primary_bytes > limit_bytes);
}

static void load_report_add_facts(const struct node *node, struct cluster_facts *facts,
                                  const struct cluster_facts *told)
{
    facts->lacks_memory = node->load_report->lacks_memory && follows_member(node);
}

/* ---- the service ---- */

static void load_report_take_effect(struct node *node, const struct cluster_effect *effect)
{
    struct load_report *report = node->load_report;
    if (effect->type != CLUSTER_MEASURE_LOAD || report->answer_due_ms != 0) return;
    report->answer_due_ms = node->clock.now_ms + ANSWER_WITHIN_MS;
    if (!has_measurable_data(node)) return;
    if (awaits_indexes(node, report))
        forget_slots(report);
    else if (!report->is_measuring)
        begin_pass(node, report);
}

static void load_report_turn(struct node *node)
{
    struct load_report *report = node->load_report;
    if (!report->is_measuring && report->answer_due_ms == 0) return;
    if (!has_measurable_data(node)) forget_slots(report);
    if (report->is_measuring && node_keyspace_is_consistent(node)) measure_slice(node, report);
    if (report->answer_due_ms == 0) return;
    if (!report->is_measuring || node->clock.now_ms >= report->answer_due_ms) answer(node, report);
}

static time_ms load_report_deadline(const struct node *node)
{
    const struct load_report *report = node->load_report;
    if (report->is_measuring && node_keyspace_is_consistent(node)) return node->clock.now_ms;
    if (report->answer_due_ms == 0) return TIME_NEVER;
    return report->is_measuring ? report->answer_due_ms : node->clock.now_ms;
}

/* Discards the measured sizes of the slots when this node becomes a replica, because a full sync
 * may replace a replica's data at any time. */
static void load_report_role_changed(struct node *node)
{
    if (follows_member(node)) forget_slots(node->load_report);
}

static void load_report_destroy(struct node *node)
{
    end_pass(node->load_report);
    memory_free(node->load_report->slots);
}

const struct service load_report_service = {
    .name = "load_report",
    SERVICE_FIELD(load_report),
    .destroy = load_report_destroy,
    .turn[PHASE_AFTER_CLIENTS] = load_report_turn,
    .turn[PHASE_CRON] = review_memory,
    .add_facts = load_report_add_facts,
    .deadline = load_report_deadline,
    .role_changed = load_report_role_changed,
    .take_effect = load_report_take_effect,
};
