/* Ends consensus mode on nodes that do not learn of its end from a commit. This file informs a node
 * that has missed the end, and detects when the voters can never commit again. The cluster then
 * goes on with new voters if possible (rescue.c), and otherwise abandons consensus mode. */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

#define LOOK_MS 250

/* Answers a message for a consensus group that has been dissolved, by telling the sender so. These
 * replies are rate-limited, which also keeps two nodes from answering each other for ever. */
void ending_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message)
{
    struct group *group = cluster->group;
    ensure(group->standing >= STANDING_OFF && message->group_number == group->number);
    if (message->type == GROUP_STATUS && message->status.standing >= STANDING_OFF) return;
    bool is_recent = cluster->now_ms - sender->group.relayed_ms < RELAY_PAUSE_MS;
    if (is_recent && message->type != GROUP_FETCH) return;
    if (message->version < group_version(cluster))
        group_send_value(cluster, sender, group->last_value);
    sender->group.relayed_ms = cluster->now_ms;
    status_send(cluster, sender);
}

static bool has_ended_here(const struct cluster *cluster, const struct peer *peer)
{
    return peer->group.status_number == cluster->group->number &&
           peer->group.status.standing >= STANDING_OFF;
}

void ending_on_status(struct cluster *cluster, const struct peer *sender)
{
    enum group_standing its = sender->group.status.standing;
    /* Leave the consensus group if one of its members is already in a newer group. Otherwise voters
     * that an operator has declared lost could return together, and form a quorum of their own in
     * the old group. */
    if (sender->is_member && its == STANDING_IN &&
        sender->group.status_number > cluster->group->number) {
        switch_leave(cluster, STANDING_OFF, "it has ended while this node was away");
        return;
    }
    if (!has_ended_here(cluster, sender)) return;
    if (its == STANDING_CANCELLED && cluster->group->standing == STANDING_PREPARED)
        switch_leave(cluster, STANDING_CANCELLED, "not every node has agreed");
    /* If the sender has abandoned the consensus group, leave it too, but only after fetching any
     * newer metadata that the sender has. */
    if (its == STANDING_ABANDONED && sender->group.version <= group_version(cluster))
        switch_leave(cluster, STANDING_ABANDONED, "another node has abandoned it");
}

/* --- a group without a quorum --- */

struct outlook {
    bool has_hope; /* a quorum may return: a node knows a leader, or has newer metadata */
    /* A node reports that a commit has ended this period of consensus mode, or is already in a
     * later period. */
    bool is_off;
    bool are_all_heard;
    bool has_any_value;
    /* A member runs in classic mode, so it cannot vote to restore the lost quorum. */
    bool has_outsider;
};

static bool has_vanished(const struct cluster *cluster, const struct node_id *node)
{
    const struct metadata *metadata = cluster->group->committed.metadata;
    const struct metadata_member *member =
        metadata != NULL ? metadata_find_member(metadata, node) : NULL;
    return member != NULL && names_member_has_vanished(cluster, member);
}

static bool has_newer_value(const struct cluster *cluster, const struct peer *peer)
{
    const struct group *group = cluster->group;
    return peer->group.number == group->number && peer->group.version > group_version(cluster) &&
           peer->group.version >= group->rescue.promised && !group_peer_is_silent(cluster, peer);
}

static struct outlook look_around(struct cluster *cluster, time_ms since_ms)
{
    const struct group *group = cluster->group;
    struct outlook outlook = { .are_all_heard = true };
    /* Another node's report that it knows a leader normally means that a quorum may return. Ignore
     * such reports if this node is the last known leader: the others do not know that it cannot
     * commit, or has restarted. A later leader would still be noticed, by its newer metadata. */
    const struct metadata *committed = group->committed.metadata;
    bool is_leader = consensus_view(group->core).is_leader ||
                     (committed != NULL && node_id_equal(&committed->leader, &cluster->me->id));
    bool trusts_others = !is_leader && !group_is_closed(cluster);
    /* If this node has no metadata, all known nodes count as members, because any of them may be a
     * voter, even a failed one. */
    bool knows_members = group_metadata(cluster) != NULL && group->standing == STANDING_IN;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        outlook.has_hope |= has_newer_value(cluster, peer);
        if (group_peer_is_incapable(cluster, peer)) {
            outlook.has_outsider |= peer->is_member || !knows_members;
            continue;
        }
        if (knows_members ? !peer->is_member : (peer->flags & NODE_HANDSHAKE) != 0) continue;
        /* In a large cluster only the voters are asked for their status. Otherwise every node would
         * ask every other node. */
        if (cluster->peer_count <= CROWD || peer_is_voter(peer)) status_ask(cluster, peer, LOOK_MS);
        const struct group_peer *its = &peer->group;
        if (its->status_ms < since_ms || group_peer_is_silent(cluster, peer)) {
            outlook.are_all_heard &= has_vanished(cluster, &peer->id);
        } else if (its->status_number == group->number) {
            COVERAGE_MARK("restarted-leader-is-trusted",
                          is_leader && !consensus_view(group->core).is_leader &&
                              (its->status.flags & GROUP_HAS_LEADER) &&
                              cluster->now_ms - since_ms >= group_silence_ms(cluster));
            outlook.has_hope |= trusts_others && (its->status.flags & GROUP_HAS_LEADER) != 0;
            outlook.is_off |= its->status.standing == STANDING_OFF;
            outlook.has_any_value |= its->version > 0;
        } else {
            outlook.is_off |= its->status_number > group->number;
            outlook.has_outsider |= peer->is_member && !(its->status.flags & GROUP_IS_APPLICANT);
        }
    }
    return outlook;
}

/* Whether so many voters are gone, or have lost their metadata files, that the remaining voters are
 * not a majority. */
static bool are_voters_lost(const struct cluster *cluster, bool must_be_classic)
{
    const struct voter_config *config = group_electing_config(cluster);
    unsigned lost = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *peer = peers_find(cluster, &config->voters[i].node);
        if (has_vanished(cluster, &config->voters[i].node)) {
            lost += !must_be_classic;
            continue;
        }
        if (peer == NULL) continue;
        bool is_incapable = group_peer_is_incapable(cluster, peer);
        bool is_outside =
            peer != cluster->me && peer->group.status_number != cluster->group->number;
        /* A voter that reports being outside the consensus group counts as being in classic mode
         * only if its report is recent. If this node joined late, it may still hold a report from
         * before the group was founded. */
        bool is_news = peer->group.status_ms >= cluster->group->config_committed_ms;
        COVERAGE_MARK("voter-status-predates-group",
                      must_be_classic && is_outside && !is_news && peer->group.status_ms != 0);
        bool is_classic = is_incapable || (is_outside && is_news);
        bool has_lost = is_incapable || group_find_voter(cluster, &config->voters[i]) == NULL;
        lost += has_lost && (is_classic || !must_be_classic);
    }
    return config->count - lost < voter_config_majority(config);
}

/* Whether the consensus group cannot be saved even by a rescue, in which the remaining members go
 * on without the lost voters. Begins a rescue if one is needed and possible. */
static bool is_beyond_rescue(struct cluster *cluster, const struct outlook *outlook)
{
    bool has_value = group_config(cluster) != NULL;
    if (!has_value && !outlook->has_any_value) return true;
    if (!group_is_closed(cluster) && !(has_value && are_voters_lost(cluster, false))) return false;
    if (cluster->group->standing != STANDING_IN || outlook->has_outsider) return true;
    return !rescue_try(cluster);
}

/* Abandons consensus mode, unless the cluster keeps in-sync sets. Without those sets nobody would
 * know who has every synchronous write, so an operator decides then. */
static void give_up(struct cluster *cluster)
{
    if (in_sync_copies(cluster) == 0) {
        switch_leave(cluster, STANDING_ABANDONED, "most voters have lost their metadata files");
    } else if (!cluster->group->rescue.is_impossible) {
        cluster->group->rescue.is_impossible = true;
        cluster_emit(cluster, EVENT_RESCUE_IMPOSSIBLE);
    }
}

/* Decides whether to leave consensus mode while the voters have no quorum. The mode is abandoned
 * only when every member is reachable, because then no unreachable primary can still be serving. */
static void review_without_quorum(struct cluster *cluster)
{
    const struct group *group = cluster->group;
    group_review_at(cluster, cluster->now_ms + LOOK_MS);
    struct outlook outlook = look_around(cluster, group->quorum_ms);
    if (outlook.has_hope || cluster->now_ms - group->quorum_ms < group_silence_ms(cluster)) return;
    bool has_value = group_config(cluster) != NULL;
    bool may_switch_off = !group_is_required(cluster);
    if (outlook.is_off)
        switch_leave(cluster, STANDING_OFF, "it has ended while this node was away");
    else if (has_value && may_switch_off && are_voters_lost(cluster, true))
        switch_leave(cluster, STANDING_ABANDONED, "most voters have returned in classic mode");
    else if (is_beyond_rescue(cluster, &outlook) && outlook.are_all_heard)
        give_up(cluster);
}

static void log_quorum(struct cluster *cluster, bool has_quorum)
{
    struct group *group = cluster->group;
    /* The log must name the voters that an operator has to bring back. If this node has accepted a
     * proposal that is not committed yet, those are the proposal's voters, which may be fewer than
     * the committed ones. */
    const struct voter_config *config = group_electing_config(cluster);
    time_ms lost_ms = cluster->now_ms - group->quorum_ms;
    if (has_quorum && group->is_quorum_loss_logged)
        cluster_emit(cluster, EVENT_QUORUM_REGAINED, .duration_ms = lost_ms);
    group->is_quorum_loss_logged &= !has_quorum;
    if (has_quorum || group->is_quorum_loss_logged || group_config(cluster) == NULL) return;
    if (lost_ms < config->silence_ms || cluster->facts.is_stopping || group->is_forked) return;
    group->is_quorum_loss_logged = true;
    COVERAGE_MARK("proposal-lacks-quorum", config->count < group_config(cluster)->count);
    struct event_node missing = { 0 };
    unsigned heard = config->count;
    for (unsigned i = 0; i < config->count; i++) {
        if (!group_peer_is_silent(cluster, group_find_voter(cluster, &config->voters[i]))) continue;
        heard--;
        missing = event_peer(peers_find(cluster, &config->voters[i].node));
        missing.id = config->voters[i].node.hex;
    }
    cluster_emit(cluster, EVENT_QUORUM_LOST, .count = heard, .total = config->count,
                 .node = missing);
}

/* Declares a primary failed if it was downgraded to a server without consensus mode, while the
 * cluster requires that mode and so stays in it. Such a primary obeys the rules of classic mode, so
 * it must be replaced although it answers. */
static void fail_downgraded_primaries(struct cluster *cluster)
{
    bool is_required = group_is_required(cluster);
    PEERS_EACH(cluster, peer)
    {
        peer->is_downgraded = is_required && peer->is_member && peer_has_slots(peer) &&
                              group_peer_is_incapable(cluster, peer);
        if (peer->is_downgraded) failure_declare(cluster, peer);
    }
}

void ending_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    bool has_quorum = group_has_quorum(cluster);
    log_quorum(cluster, has_quorum);
    if (has_quorum) group->quorum_ms = cluster->now_ms;
    if (cluster->now_ms < group->looked_ms + LOOK_MS) return;
    group->looked_ms = cluster->now_ms;
    group->knows_incapable = false;
    PEERS_EACH(cluster, peer) group->knows_incapable |= group_peer_is_incapable(cluster, peer);
    if (group->knows_incapable && has_quorum) fail_downgraded_primaries(cluster);
    if (!has_quorum) review_without_quorum(cluster);
}
