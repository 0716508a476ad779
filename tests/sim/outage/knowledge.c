/* Models what the voters can know, by the rules of docs/internals/elections.md: whether an absent
 * primary has failed, and whether a node has missed writes. The model uses only the injected
 * faults, not any node's records.
 *
 * Much depends on which packet or save came first, so each fact has a worst-case and a best-case
 * value. A shard must serve when the worst case allows it, and must not serve unless the best case
 * does. */
#include "sim/outage/internal.h"

#include "cluster/in_sync_view.h"
#include "cluster/state/rules.h"
#include "sim/exemptions.h"

/* The time in which two running nodes meet, and save what they have learnt from each other. */
#define SETTLE_MS 2500
/* A shard whose last write is older than this counts as idle. */
#define IDLE_MS 200

static bool is_voter(const struct outage *outage, const struct outage_node *node)
{
    for (unsigned i = 0; i < outage->voters.count; i++)
        if (node_id_equal(&outage->voters.voters[i].node, &node->id)) return true;
    return false;
}

static bool has_settled(const struct outage *outage, const struct outage_node *node)
{
    if (!outage_node_runs(node) || !node->is_heard) return false;
    time_ms since_ms = MAX(node->heard_ms, node->doubted_until_ms);
    return !node->was_struck || outage->now_ms - since_ms >= SETTLE_MS;
}

/* Returns the time within which a failed node is suspected. */
static time_ms detection_ms(const struct outage *outage)
{
    return 2 * outage->settings->node_timeout_ms + SETTLE_MS;
}

/* Returns the shard's last primary if it still runs and has not restarted since its tenure began;
 * otherwise NULL. */
static struct outage_node *find_process(struct outage *outage, const struct outage_shard *shard)
{
    struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (primary == NULL || !outage_node_runs(primary)) return NULL;
    return cluster_process(primary->core).incarnation == shard->last.incarnation ? primary : NULL;
}

static void refresh_sights(struct outage *outage, struct outage_shard *shard)
{
    const struct outage_node *process = find_process(outage, shard);
    if (process != NULL) shard->last.ran_ms = outage->now_ms;
    NODES_EACH(outage, node)
    {
        enum sight *sight = &shard->last.sights[node->who];
        if (process != NULL) shard->last.was_voter[node->who] = is_voter(outage, node);
        if (process != NULL && (node->core != NULL || *sight == SIGHT_FAILED)) {
            bool have_met = has_settled(outage, node) && has_settled(outage, process) &&
                            outage->now_ms - shard->last.began_ms >= 10 * OUTAGE_POLL_MS;
            *sight = have_met && node != process ? SIGHT_RUNS : SIGHT_NONE;
        } else if (*sight == SIGHT_RUNS && node->is_heard &&
                   outage->now_ms - MAX(shard->last.ran_ms, node->heard_ms) >
                       detection_ms(outage)) {
            *sight = SIGHT_FAILED;
        }
    }
}

/* Whether some node can still judge copies by the offsets that the shard's last primary named. */
static bool is_offset_remembered(struct outage *outage, const struct outage_shard *shard)
{
    NODES_EACH(outage, node)
    {
        if (node->core != NULL && node->process.started_ms <= shard->last.ran_ms) return true;
    }
    return false;
}

/* Whether a voter may conclude now that the node has missed writes, rightly or from late news. */
static bool may_seem_to_miss_writes(struct outage *outage, const struct outage_node *node,
                                    bool is_known)
{
    const struct outage_shard *shard = node->shard;
    if (outage->settings->is_idle && node->copy.offset >= shard->served.offset) return false;
    if (find_process(outage, shard) != NULL) {
        NODES_EACH(outage, voter) is_known &= voter->core == NULL || has_settled(outage, voter);
        return !is_known;
    }
    if (is_known || !is_offset_remembered(outage, shard)) return false;
    bool has_restarted = node->is_heard && !node->process.has_streamed;
    return outage->now_ms - shard->last.ran_ms < outage->settings->node_timeout_ms ||
           (has_restarted && node->copy.offset < shard->served.offset);
}

static void refresh_missed(struct outage *outage, struct outage_node *node, bool have_all_settled)
{
    const struct outage_shard *shard = node->shard;
    bool is_primary = node_id_equal(&node->id, &shard->primary);
    bool has_stream = node->core != NULL && node->core->facts.link_is_up;
    if (!has_stream || node->hangs) node->process.unstreamed_ms = outage->now_ms;
    /* An absent voter keeps what it has concluded, so only a whole cluster forgets it. */
    time_ms unstreamed_ms = node->process.unstreamed_ms; /* 0: not since the outage began */
    bool is_known = is_primary || unstreamed_ms == 0 || outage->now_ms - unstreamed_ms >= SETTLE_MS;
    if (is_known && have_all_settled)
        node->may_have_missed = false;
    else
        node->may_have_missed |= may_seem_to_miss_writes(outage, node, is_known);
    bool is_written = shard->is_served && outage->now_ms - shard->written_ms <= IDLE_MS;
    NODES_EACH(outage, voter)
    {
        if (is_primary || has_stream)
            voter->counted_ms[node->who] = 0;
        else if (is_written && is_voter(outage, voter) && has_settled(outage, voter))
            voter->counted_ms[node->who] += OUTAGE_POLL_MS;
    }
}

void knowledge_refresh(struct outage *outage)
{
    bool have_all_settled = true;
    NODES_EACH(outage, node)
    {
        have_all_settled &= has_settled(outage, node);
        if (node->is_heard) node->has_crashed_load = node->has_marked_load = false;
    }
    if (!outage->settings->has_consensus) return;
    SHARDS_EACH(outage, shard)
    {
        refresh_sights(outage, shard);
        if (shard->served.writes > shard->seen_writes) shard->written_ms = outage->now_ms;
        shard->seen_writes = shard->served.writes;
    }
    NODES_EACH(outage, node)
    if (node->shard != NULL) refresh_missed(outage, node, have_all_settled);
}

/* Whether a voter has certainly noticed and saved that a replica has missed writes, which went on
 * for `counted_ms` without it. */
static bool has_surely_missed(const struct outage *outage, time_ms counted_ms)
{
    return counted_ms > detection_ms(outage) + SETTLE_MS;
}

static void note_crash(struct outage *outage, struct outage_node *node, enum outage_action action)
{
    /* Note whether the node may seem to have crashed while loading its data. That includes a crash
     * just after the load, because nodes.conf may still mark the node as loading. */
    bool is_loading = !node->core->positions.has_facts;
    node->has_crashed_load |= is_loading || !has_settled(outage, node);
    node->has_marked_load |= is_loading && action == OUTAGE_CRASH &&
                             outage->now_ms - node->process.started_ms >= SETTLE_MS;
    SHARDS_EACH(outage, shard)
    {
        enum sight *sight = &shard->last.sights[node->who];
        bool is_saved = outage->now_ms - shard->last.began_ms >= SETTLE_MS;
        if (*sight == SIGHT_RUNS) *sight = is_saved ? SIGHT_RAN_UNTIL_CRASH : SIGHT_NONE;
    }
    for (unsigned who = 0; who < OUTAGE_NODES_MAX; who++)
        if (!has_surely_missed(outage, node->counted_ms[who])) node->counted_ms[who] = 0;
}

/* Records how an action on a node changes what the voters can know about its absence and the age of
 * its data. Call this before performing the action. */
void knowledge_note_action(struct outage *outage, struct outage_node *node,
                           enum outage_action action)
{
    if (node->core != NULL && action <= OUTAGE_HANG) {
        uint64_t incarnation = cluster_process(node->core).incarnation;
        *(action == OUTAGE_STOP ? &node->stopped_incarnation : &node->struck_incarnation) =
            incarnation;
        if (action != OUTAGE_STOP) node->struck_ms = outage->now_ms;
        if (action <= OUTAGE_POWER_OFF) note_crash(outage, node, action);
    }
    if (action == OUTAGE_START_WIPED) {
        memset(node->counted_ms, 0, sizeof(node->counted_ms));
        /* After a node's disk is erased, the voters count its data as too old for a failover, until
         * it replicates from its primary again. */
        node->may_have_missed = true;
        node->has_crashed_load = node->has_marked_load = false;
    }
    SHARDS_EACH(outage, shard)
    {
        enum sight *sight = &shard->last.sights[node->who];
        if (action == OUTAGE_START_WIPED || (action == OUTAGE_STOP && *sight == SIGHT_RUNS))
            *sight = SIGHT_NONE;
    }
}

bool knowledge_has_crashed_load(const struct outage *outage, const struct outage_node *node,
                                bool at_best)
{
    if (!outage->settings->has_consensus || node->is_heard) return false;
    return at_best ? node->has_crashed_load : node->has_marked_load;
}

bool knowledge_has_failed(struct outage *outage, const struct outage_shard *shard, bool at_best)
{
    const struct outage_settings *settings = outage->settings;
    const struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (!settings->has_consensus) return false;
    if (primary == NULL) return at_best; /* the primary has lost its disk */
    if (knowledge_has_crashed_load(outage, primary, at_best) && (at_best || primary->core != NULL))
        return true;
    unsigned struck = 0, crashed = 0, witnesses = 0, later_voters = 0;
    NODES_EACH(outage, node)
    {
        enum sight sight = shard->last.sights[node->who];
        struck += node->struck_incarnation != 0 &&
                  node->struck_ms + OUTAGE_POLL_MS >= shard->last.began_ms;
        if (!is_voter(outage, node) || !node->is_heard) continue;
        crashed += sight == SIGHT_RAN_UNTIL_CRASH;
        if (sight != SIGHT_RUNS && sight != SIGHT_FAILED) continue;
        *(shard->last.was_voter[node->who] ? &witnesses : &later_voters) += 1;
    }
    bool was_struck = primary->struck_incarnation >= shard->last.incarnation;
    if (at_best) return was_struck || struck > outage->voters.count / 2;
    if (!was_struck || primary->stopped_incarnation >= shard->last.incarnation) return false;
    bool have_most_crashed = crashed > 1 && crashed > outage->voters.count / 2;
    if (witnesses > 0 || have_most_crashed) return true;
    COVERAGE_MARK("only-a-later-voter-saw-the-failure", later_voters > 0);
    (void)exempt_if(EXEMPT_LATER_VOTER, later_voters > 0);
    return false;
}

bool knowledge_is_recent(struct outage *outage, const struct outage_node *node, bool at_best)
{
    const struct outage_settings *settings = outage->settings;
    if (!settings->has_consensus) return false;
    if (!at_best) return !node->may_have_missed;
    NODES_EACH(outage, voter)
    {
        if (is_voter(outage, voter) && has_settled(outage, voter) &&
            has_surely_missed(outage, voter->counted_ms[node->who]))
            return false;
    }
    return true;
}
