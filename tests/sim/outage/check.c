/* The invariants of an outage, checked at every poll until an operator steps in.
 *
 *   heals-in-time       with a quorum, a shard serves within the bound of its row
 *   waits-for-data      no absent node with more data is given up before that bound
 *   best-copy-serves    no node that was heard in time has more than the one that serves
 *   stops-lose-nothing  stopping and starting nodes that keep files loses no write
 *   three-voters        three members have a sole voter only after a graceful stop, in one shard */
#include "sim/outage/internal.h"

#include "base/test_hooks.h"

#include <stdarg.h>
#include <stdio.h>

#define DRIFT_PERCENT 6    /* clocks run up to 5 % fast or slow */
#define CONNECT_MS    1500 /* the time allowed for other nodes to hear a node that has returned */

void outage_fail(struct outage *outage, const char *invariant, const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    outage->world->fail(outage->world->context, invariant, text);
    outage->has_failed = true;
}

bool outage_is_over(struct outage *outage)
{
    SHARDS_EACH(outage, shard) if (!shard->is_served) return false;
    return true;
}

/* --- not too late --- */

/* Returns the time that a recovery may take beyond the wait that its rule prescribes. Connecting
 * links, electing a leader and waiting out the old primary's lease each take up to about the length
 * of one lease. */
static time_ms overhead_ms(const struct outage *outage, const struct oracle_shard *facts)
{
    const struct outage_settings *settings = outage->settings;
    time_ms timeout_ms = settings->node_timeout_ms, silence_ms = settings->silence_timeout_ms;
    time_ms sum_ms = 3 * (silence_ms > 0 ? silence_ms : timeout_ms) + 4000 + settings->disk_ms;
    /* Allow time for the other nodes to mark the absent primary as FAIL. */
    if (facts->primary != ORACLE_HEARD) sum_ms += timeout_ms * 3 / 2;
    if (!settings->has_consensus) sum_ms += 2 * timeout_ms; /* allow time for a split vote */
    return sum_ms;
}

/* Whether too few running primaries have a lease to form a quorum. In classic mode a primary
 * without a lease does not vote. */
static bool lacks_voters_with_lease(struct outage *outage)
{
    unsigned able = 0, barred = 0;
    SHARDS_EACH(outage, shard)
    {
        const struct outage_node *primary = truth_find_node(outage, &shard->primary);
        if (primary == NULL || !outage_node_runs(primary)) continue;
        *(truth_awaits_candidate(outage, shard) ? &barred : &able) += 1;
    }
    return barred > 0 && able <= outage->shard_count / 2;
}

/* Whether the shard needs an election: its primary is absent, or has restarted with less data than
 * a replica has. */
static bool needs_election(struct outage *outage, const struct outage_shard *shard)
{
    const struct outage_node *primary = truth_find_node(outage, &shard->primary);
    if (primary == NULL || !primary->is_heard) return true;
    NODES_EACH(outage, node)
    {
        if (node->shard != shard || !node->is_heard) continue;
        if (!truth_has_more(&node->copy, &primary->copy)) continue;
        COVERAGE_MARK("better-replica-lacks-voters", lacks_voters_with_lease(outage));
        return true;
    }
    return false;
}

static void check_deadline(struct outage *outage, struct outage_shard *shard, bool has_quorum)
{
    struct oracle_shard facts = truth_of_shard(outage, shard, false);
    struct oracle_answer due = oracle_ask(outage->settings, &facts);
    if (!has_quorum) due.wait_ms = TIME_NEVER;
    /* In classic mode a primary gets no lease while an absent replica may have won an election
     * against it. No deadline applies to a shard that needs such a primary to serve or vote:
     * docs/internals/guarantees.md names this limitation. */
    bool lacks_voters = needs_election(outage, shard) && lacks_voters_with_lease(outage);
    if (lacks_voters && facts.primary == ORACLE_HEARD) shard->unelected_ms += OUTAGE_POLL_MS;
    bool lacks_lease = facts.primary == ORACLE_HEARD && truth_awaits_candidate(outage, shard);
    bool is_win_unknown = truth_has_unknown_winner(outage, shard);
    COVERAGE_MARK("voters-do-not-know-winner", is_win_unknown && due.wait_ms != TIME_NEVER);
    lacks_lease |= is_win_unknown;
    if (exempt_if(EXEMPT_FAILED_CANDIDATE, lacks_voters || lacks_lease)) due.wait_ms = TIME_NEVER;
    if (shard->is_served || due.row != shard->due.row || due.wait_ms != shard->due.wait_ms) {
        char text[96];
        snprintf(text, sizeof(text), "slot %u is in row %u%s", shard->slot, due.row,
                 has_quorum ? "" : ", without a quorum");
        outage->world->note(outage->world->context, text);
        shard->due = due;
        shard->due_since_ms = outage->now_ms;
        shard->overhead_ms = 0;
    }
    if (due.wait_ms == TIME_NEVER) return;
    /* The shard must serve again within its prescribed wait plus an overhead for steps such as
     * elections. Use the highest overhead so far: the limit must not shrink when the election's
     * winner becomes the primary, a moment before it serves. */
    shard->overhead_ms = MAX(shard->overhead_ms, overhead_ms(outage, &facts));
    time_ms bound_ms = (due.wait_ms + shard->overhead_ms) * (100 + DRIFT_PERCENT) / 100;
    /* Double the shard's recovery deadline once for each node that has crashed while loading. Each
     * restart of a voter costs an election, and perhaps a wait for the old primary's lease to
     * end. */
    NODES_EACH(outage, node)
    {
        bool has_crashed = knowledge_has_crashed_load(outage, node, false);
        if (exempt_if(EXEMPT_REPEATED_CRASH_IN_LOAD, has_crashed)) bound_ms *= 2;
    }
    time_ms since_ms = MAX(shard->due_since_ms, outage->changed_ms);
    NODES_EACH(outage, node) if (node->is_heard) since_ms = MAX(since_ms, node->doubted_until_ms);
    if (outage->now_ms - since_ms > bound_ms)
        outage_fail(outage, "heals-in-time", "row %u: slot %u is not served after %lld ms", due.row,
                    shard->slot, (long long)bound_ms);
}

/* --- not too early --- */

/* Returns the time since any of the shard's absent nodes was last heard from. */
static time_ms absent_ms(struct outage *outage, const struct outage_shard *shard)
{
    time_ms left_ms = 0;
    NODES_EACH(outage, node)
    {
        if (node->shard == shard && !node->is_heard) left_ms = MAX(left_ms, node->heard_ms);
    }
    return outage->now_ms - left_ms;
}

/* A recovering shard may have to wait one minute for absent nodes. Returns how much of that minute
 * has passed. It counts from when the shard last served. If the primary is gone for good, it counts
 * from when the other absent nodes left, if that was earlier. */
static time_ms minute_so_far_ms(struct outage *outage, const struct outage_shard *shard,
                                const struct oracle_shard *facts)
{
    if (facts->primary != ORACLE_GONE || !facts->has_unheard) return shard->unserved_ms;
    return MAX(shard->unserved_ms, absent_ms(outage, shard));
}

/* Records which nodes the recovery rules allow to serve the shard. A process that was once allowed
 * stays allowed, because a promotion cannot be taken back. */
static void note_allowed(struct outage *outage, struct outage_shard *shard, bool has_quorum)
{
    const struct outage_settings *settings = outage->settings;
    struct oracle_shard facts = truth_of_shard(outage, shard, true);
    struct oracle_answer answer = oracle_ask(settings, &facts);
    /* Decide whether this poll interval counts towards the time that the shard must wait before it
     * recovers. With an eligible replica it counts even without a quorum, because a failure is
     * timed from the primary's last message. */
    bool is_timed = has_quorum || facts.has_eligible || settings->accept_loss == LOSS_YES;
    /* In classic mode, nodes count a hung voter towards the quorum until they suspect it. So the
     * shard's waiting time keeps running for a node timeout after the quorum is really lost. */
    if (has_quorum) shard->quorum_ms = outage->now_ms;
    bool had_quorum = !settings->has_consensus && shard->quorum_ms != 0 &&
                      outage->now_ms - shard->quorum_ms <= settings->node_timeout_ms;
    if (is_timed || exempt_if(EXEMPT_HUNG_VOTER_COUNTS, had_quorum))
        shard->waited_ms += OUTAGE_POLL_MS;
    /* Count the shard's downtime even while there is no quorum. The fallback rule of recovery
     * (TABLE_OTHER) waits for one minute, and time without a quorum counts towards that minute. */
    shard->unserved_ms += OUTAGE_POLL_MS;
    time_ms waited_ms =
        answer.row == TABLE_OTHER ? minute_so_far_ms(outage, shard, &facts) : shard->waited_ms;
    /* Count the whole time for which the primary has been absent and the shard unserved, even if
     * the replica that may take over was frozen for part of it. */
    if (facts.has_eligible && facts.primary != ORACLE_HEARD)
        waited_ms = MAX(waited_ms, MIN(shard->unserved_ms, absent_ms(outage, shard)));
    waited_ms = waited_ms * (100 + DRIFT_PERCENT) / 100 + 5 * OUTAGE_POLL_MS;
    /* A failure is timed from the primary's last message, so tolerate a failover that comes early
     * by one ping interval (half a node timeout). */
    if (facts.has_eligible) waited_ms += settings->node_timeout_ms / 2;
    uint32_t unheard = 0;
    NODES_EACH(outage, node)
    unheard |= (uint32_t)(node->shard == shard && !node->is_heard) << node->who;
    NODES_EACH(outage, node)
    {
        if (node->shard != shard || !node->is_heard || waited_ms < answer.wait_ms) continue;
        if (answer.row == TABLE_SAME_PRIMARY && !node->process.has_streamed) continue;
        if (answer.row >= TABLE_OLD) node->process.unheard |= unheard;
        if (node->process.allowed_ms != 0) continue;
        node->process.allowed_ms = outage->now_ms;
        node->process.allowed_row = answer.row;
    }
}

static bool was_heard_in_time(struct outage *outage, const struct outage_node *node,
                              const struct outage_node *winner)
{
    /* Do not require the new primary to have heard from `node` if peers were still ignoring some
     * restarted node as a possible duplicate of its previous process. A replica that ignores such a
     * node misses its query or FAIL message, and another eligible replica does not wait for it. */
    NODES_EACH(outage, other)
    {
        bool was_ignored =
            other->doubted_until_ms > MAX(other->heard_ms, winner->process.allowed_ms);
        bool is_missed = other->is_heard && was_ignored && winner->process.tenure != 0;
        if (exempt_if(EXEMPT_SUSPECTED_DUPLICATE, is_missed)) return false;
    }
    /* Tolerate a restarted primary that serves although a replica has more data, once it has asked
     * that replica in vain for a minute to take over. */
    bool has_asked = winner->shard->unelected_ms >= ORACLE_MINUTE_MS;
    if (exempt_if(EXEMPT_UNELECTED_REPLICA, has_asked && !winner->process.was_replica))
        return false;
    bool was_awaited = winner->process.allowed_row == TABLE_ALL_HEARD;
    time_ms heard_ms = node->heard_ms;
    if (node->was_struck && !was_awaited)
        heard_ms = MAX(heard_ms, node->doubted_until_ms) + CONNECT_MS;
    return node->is_heard && !node->process.is_stopping && heard_ms <= winner->process.allowed_ms;
}

static void check_winner(struct outage *outage, struct outage_node *winner)
{
    const struct outage_shard *shard = winner->shard;
    if (outage->result.has_only_stops && truth_has_more(&shard->served, &winner->copy))
        outage_fail(outage, "stops-lose-nothing", "node %u serves slot %u without its last writes",
                    winner->who, shard->slot);
    const struct outage_node *server = shard->server;
    /* A new primary must not replace a running primary whose data are from a newer epoch. A
     * stopping primary is exempt: its successor may have begun to replicate from it since the
     * checker last looked. */
    if (server != NULL && server->is_heard && server->heard_ms <= shard->began_ms &&
        data_epoch_compare(&winner->copy.epoch, &shard->served.epoch) < 0 &&
        !exempt_if(EXEMPT_STOPPING_PRIMARY, server->process.is_stopping))
        outage_fail(outage, "best-copy-serves", "node %u deposes node %u with an older history",
                    winner->who, server->who);
    /* Check that no node with more data than the new primary was passed over too early. Skip a
     * shard with an in-sync set, which the checks of synchronous writes cover. */
    if (exempt_if(EXEMPT_IN_SYNC_WINS, shard->has_in_sync_set)) return;
    NODES_EACH(outage, node)
    {
        if (node->shard != shard || !truth_has_more(&node->copy, &winner->copy)) continue;
        bool has_synced = truth_has_synced_from(node, winner);
        COVERAGE_MARK("replica-syncs-before-winner-is-polled", has_synced);
        if (exempt_if(EXEMPT_SYNCED_BEFORE_POLL, has_synced)) continue;
        if (winner->process.allowed_ms == 0)
            outage_fail(outage, "waits-for-data",
                        "row %u: node %u serves after %lld ms, and gives up node %u",
                        shard->due.row, winner->who, (long long)shard->waited_ms, node->who);
        else if (node != server && was_heard_in_time(outage, node, winner))
            outage_fail(outage, "best-copy-serves", "row %u: node %u serves, but node %u has more",
                        shard->due.row, winner->who, node->who);
    }
}

static void note_winner(struct outage *outage, struct outage_node *winner)
{
    const struct outage_world *world = outage->world;
    if (!exempt_if(EXEMPT_RECOVERED_BY_HAND, outage->is_operated)) check_winner(outage, winner);
    NODES_EACH(outage, node)
    {
        bool is_given_up = winner->process.unheard >> node->who & 1 ||
                           (outage->is_operated && node->shard == winner->shard && !node->is_heard);
        if (is_given_up && world->give_up != NULL) world->give_up(world->context, node->who);
    }
}

/* --- each poll --- */

static void check_shard(struct outage *outage, struct outage_shard *shard)
{
    struct outage_node *server = NULL;
    NODES_EACH(outage, node) if (node->shard == shard && node->serves) server = node;
    if ((server == NULL || server != shard->server) && !outage->is_operated) {
        bool has_quorum = truth_has_quorum(outage) || truth_allows_rescue(outage);
        note_allowed(outage, shard, has_quorum);
        if (server == NULL) check_deadline(outage, shard, has_quorum);
    }
    if (server != NULL && shard->tenure > 0) {
        if (server != shard->server) note_winner(outage, server);
        if (!shard->is_served && !outage->is_operated)
            outage->result.counts.healed[shard->due.row]++;
    }
    shard->is_served = server != NULL;
    if (server == NULL) return;
    truth_note_service(outage, server);
    shard->waited_ms = shard->unserved_ms = shard->unelected_ms = 0;
    NODES_EACH(outage, node)
    {
        if (node->shard == shard) node->process.allowed_ms = node->process.unheard = 0;
    }
}

/* Checks that a cluster of three or more members does not shrink to one voter without cause.
 * Absence is no cause: a voter is dropped only after ten minutes, and no simulated outage lasts
 * that long. Recovery from the loss of most voters is exempt, since it begins with one voter. */
static void check_voters(struct outage *outage)
{
    if (outage->voters.count != 1 || outage->settings->node_count < 3) return;
    bool may_be_rescued = outage->is_operated || outage->actions & 1u << OUTAGE_START_WIPED;
    bool has_stopped = outage->shard_count == 1 && outage->actions & 1u << OUTAGE_STOP;
    if (!exempt_if(EXEMPT_SOLE_VOTER, may_be_rescued || has_stopped))
        outage_fail(outage, "three-voters", "%u members have a sole voter",
                    outage->settings->node_count);
}

void outage_step(struct outage *outage)
{
    outage->has_failed |= !outage->world->run(outage->world->context, OUTAGE_POLL_MS);
    outage->now_ms += OUTAGE_POLL_MS;
    truth_refresh(outage);
    knowledge_refresh(outage);
    SHARDS_EACH(outage, shard) check_shard(outage, shard);
    check_voters(outage);
}

void outage_act(struct outage *outage, struct outage_node *node, enum outage_action action)
{
    static const char *const names[OUTAGE_ACTION_COUNT] = {
        "crash",       "power off",     "stop",        "hang",        "resume",
        "start",       "start loading", "start empty", "start wiped", "ABANDON",
        "SERVE-EMPTY", "TAKEOVER",      "FORCE",       "RECOVER",
    };
    char text[64];
    snprintf(text, sizeof(text), "node %u: %s", node->who, names[action]);
    outage->world->note(outage->world->context, text);
    /* Record when a node last came or went. Ignore a node that keeps crashing while it loads its
     * data, because its restarts must not prolong any wait for recovery. */
    if (!knowledge_has_crashed_load(outage, node, false)) outage->changed_ms = outage->now_ms;
    knowledge_note_action(outage, node, action);
    outage->world->act(outage->world->context, node->who, action);
    outage->actions |= 1u << action;
    outage->result.has_only_stops &= action == OUTAGE_STOP || action == OUTAGE_START;
    node->was_struck = true;
    node->is_powered_off = action == OUTAGE_POWER_OFF;
    node->hangs = action == OUTAGE_HANG;
    node->process.is_stopping |= action == OUTAGE_STOP;
    node->has_crashed |= action == OUTAGE_CRASH;
    node->has_lost_power |= action == OUTAGE_POWER_OFF;
    bool starts = action >= OUTAGE_START && action <= OUTAGE_START_WIPED;
    if (action == OUTAGE_POWER_OFF || (starts && outage->now_ms < node->doubted_until_ms))
        node->doubted_until_ms = outage->now_ms + outage->settings->node_timeout_ms * 5 / 4;
    if (action == OUTAGE_START_EMPTY || action == OUTAGE_START_WIPED) {
        node->has_lost_files = true;
        node->copy = (struct outage_copy){ 0 };
    }
    if (action == OUTAGE_START_WIPED) node->in_sync_incarnation = 0;
    node->was_wiped |= action == OUTAGE_START_WIPED;
    truth_refresh(outage);
    if (starts) node->process.started_ms = node->process.unstreamed_ms = outage->now_ms;
}
