/* Readiness, as container orchestrators mean it: they start the next node, or stop it for an
 * upgrade, only when this one is ready.
 *
 * Two cases must be told apart. A node that cannot serve yet although the other nodes are running
 * is not ready: stopping another node now could lose data. A node that waits for nodes that are not
 * running is ready: otherwise they would never be started.
 *
 * At first both cases look the same, and the orchestrator may ask at any moment: a node that
 * restarts without its files does not know its cluster, and finds it a tenth of a second later. So
 * a node assumes that others are missing only after a discovery period. A node that has had a
 * healthy cluster and lost it reports the cluster as down for LOST_MS. After that it is ready,
 * because an orchestrator that has removed the other nodes starts them only then.
 *
 * In consensus mode a healthy cluster also has a quorum, and this node among its members. Without
 * a quorum the node is ready after LOST_MS at the latest, whoever is connected: only the voters
 * that are missing can help. A node that has just started also waits until the member that it
 * succeeds, and any voter that is gone, has been replaced: the next node to stop may be needed for
 * it.
 *
 * A primary without a lease, or with a failing disk, stays ready. An orchestrator withdraws the
 * address of an unready node, and this one still has to answer its peers and its readers. */
#include "base/release.h"
#include "cluster/group_view.h"
#include "cluster/in_sync_view.h"
#include "cluster/placement/seeds.h"
#include "cluster/view.h"
#include "node/aof/aof.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/load.h"
#include "node/node.h"
#include "node/repl/follow.h"
#include "node/search/search.h"
#include "node/snapshot/snapshots.h"
#include "repl/replica.h"
#include <stdio.h>

/* How long a starting node looks for the other nodes before it assumes that they are down. That is
 * enough to try the seed addresses four times, and for a replica to take over from a primary that
 * restarted without its data. */
#define DISCOVERY_MS 3000
/* After its once healthy cluster has gone down, a node reports itself as not ready for at most this
 * long. That is enough for a failed process to come back, unless it needs help from an orchestrator
 * such as Kubernetes. */
#define LOST_MS 60000
/* A replica that lacks more of its primary's stream than this is not ready. It is the default soft
 * client-output-buffer-limit, so only a replica after a full sync stays that far behind. */
#define LAG_BYTES_MAX (64 * MIB)

static const char why_no_data[] = "the replica has not finished its sync with the primary";
static const char why_no_member[] = "the node is not a member of the cluster yet";
static const char why_no_stream[] = "the primary is up, but the replication link is down";

static time_ms discovery_began_ms(const struct node *node)
{
    return MAX(node->started.now_ms, node->load->ended_ms);
}

static bool is_discovery_over(const struct node *node)
{
    time_ms since_ms = MAX(discovery_began_ms(node), node->answer_awaited_ms);
    /* A starting node looks for its cluster for a limited time. Extend that time while its seeds do
     * not answer: the cluster may be running, with this new node cut off from it. */
    if (node->cluster != NULL) since_ms = MAX(since_ms, seeds_unheard_ms(node->cluster));
    time_ms healthy_ms = node->healthy_ms;
    if (healthy_ms != 0) return node->clock.now_ms - healthy_ms >= LOST_MS;
    return node->clock.now_ms - since_ms >= DISCOVERY_MS;
}

/* Restarts the period in which this starting node looks for its cluster, while a peer has accepted
 * a connection but not answered yet. That peer is running, and its answer may make this node ready.
 * The extension is bounded, since a network proxy accepts connections for nodes that are down. A
 * period that has ended never restarts, or each node that starts later would make this one
 * unready. */
static void await_answers(struct node *node)
{
    if (is_discovery_over(node) || node->clock.now_ms - discovery_began_ms(node) >= LOST_MS) return;
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (peer.flags & (NODE_PFAIL | NODE_FAIL)) continue;
        if (peer.is_connected && !peer.has_answered) node->answer_awaited_ms = node->clock.now_ms;
    }
}

/* Whether every known node is connected, or every slot owner. Failure flags are of no use at
 * startup: peers count as healthy until the node timeout has passed. */
static bool are_all_connected(const struct node *node, bool only_slot_owners)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        if (only_slot_owners && cluster_peer_slot_count(node->cluster, i) == 0) continue;
        cluster_peer_view(node->cluster, i, &peer);
        if (!peer.is_connected) return false;
    }
    return true;
}

/* Whether a replica has the data that this primary lacks. An orchestrator must not stop that
 * replica now. */
static bool has_possible_successor(const struct node *node)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != 0) continue;
        struct cluster_peer_view replica;
        cluster_peer_view(node->cluster, i, &replica);
        if (replica.is_connected && replica.offset > 0 && !replica.lacks_data) return true;
    }
    return false;
}

/* True while a new cluster is not formed yet, or while nodes are missing after a full outage. */
static bool waits_for_others(const struct node *node, const struct cluster_status *status)
{
    if (!is_discovery_over(node)) return false;
    if (status->size == 0) return true;
    return !are_all_connected(node, false) && (status->serves || !has_possible_successor(node));
}

/* Returns why this replica is not in sync. If its sync has failed, the text quotes the error,
 * because an operator must act when a primary refuses a replica. */
static const char *why_not_synced(struct node *node, const struct replica_view *replica)
{
    if (replica->error[0] == '\0' || replica->state == REPLICA_TRANSFER)
        return replica->has_synced ? why_no_stream : why_no_data;
    (void)snprintf(node->why_not_synced, sizeof(node->why_not_synced),
                   "the sync with the primary failed: %s", replica->error);
    return node->why_not_synced;
}

/* Returns why a stand-alone replica is not ready, or NULL. It must normally have synced once. But
 * if its primary has not answered by the end of the wait at startup, the replica counts as ready
 * anyway. */
static const char *why_not_standalone(struct node *node, const struct replica_view *replica)
{
    /* Until its start has ended, a replica is idle like a primary. */
    bool is_primary = replica->state == REPLICA_IDLE && !follow_starts_as_replica(node);
    if (is_primary || replica->has_synced) return NULL;
    return replica->last_io_ms != 0 || !is_discovery_over(node) ? why_not_synced(node, replica)
                                                                : NULL;
}

static const char *why_not_replicating(struct node *node, const struct replica_view *replica)
{
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    if (primary < 0) return NULL;
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, (size_t)primary, &peer);
    bool has_failed = peer.flags & (NODE_PFAIL | NODE_FAIL);
    if (replica->state == REPLICA_CONNECTED) {
        uint64_t offset = (uint64_t)backlog_lineage(node->backlog)->offset;
        if (!has_failed && peer.offset > offset + LAG_BYTES_MAX)
            return "the replica is catching up with its primary";
        /* A replica is not ready while it writes its AOF's base file. Its primary may be stopped
         * next, and after the failover clients' writes would have to wait for that file. */
        bool is_writing_base = node->aof->state == AOF_NEEDS_BASE && node->aof->is_relied_on &&
                               node->aof->failure == NULL;
        return is_writing_base ? "the replica is rewriting its AOF after a sync" : NULL;
    }
    return has_failed ? NULL : why_not_synced(node, replica);
}

/* A replica is not ready until it is in the in-sync set, because a node of that set may be stopped
 * as soon as the replica reports ready. While the shard has no in-sync set yet, this wait has a
 * time limit: the first set needs cluster-sync-copies nodes at once, and the other nodes may be
 * started only when this one is ready. */
static const char *why_not_in_sync(const struct node *node, const struct replica_view *replica)
{
    if (replica->state != REPLICA_CONNECTED || !cluster_awaits_in_sync(node->cluster)) return NULL;
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    bool is_early = node->clock.now_ms - discovery_began_ms(node) < DISCOVERY_MS;
    if (view.committed.count == 0 && !is_early) return NULL;
    return "the replica is not in the in-sync set yet";
}

static const char *why_not_in_group(const struct group_view *group)
{
    if (group->mode != MODE_CONSENSUS) return NULL;
    if (!group->has_quorum) return "the cluster has no quorum: most voters are not reachable";
    return group->is_member ? NULL : why_no_member;
}

/* Returns why a node that is joining a cluster is not ready, or NULL. The node may be waiting for
 * others that are not running, so after LOST_MS it stays unready only if it hears a consensus
 * leader. */
static const char *why_not_admitted(const struct node *node, const struct group_view *group)
{
    bool is_early = node->clock.now_ms - discovery_began_ms(node) < LOST_MS;
    if (group->is_applicant && (is_early || group->hears_leader)) return why_no_member;
    if (group->awaits_succession && is_early && node->healthy_ms == 0)
        return "a member that is gone has not been replaced yet";
    return NULL;
}

static const char *why_not_in_cluster(struct node *node, const struct replica_view *replica)
{
    /* A standby's first sync may take hours, in which the other site must reach it. */
    if (replica->state == REPLICA_TRANSFER && !node->follow->is_from_active) return why_no_data;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (status.needs_operator) return status.why_not;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    const char *why_not = why_not_admitted(node, &group);
    if (why_not != NULL) return why_not;
    why_not = why_not_in_group(&group);
    if (group.mode == MODE_CONSENSUS && !group.has_quorum) {
        time_ms since_ms = MAX(node->quorum_ms, discovery_began_ms(node));
        if (node->clock.now_ms - since_ms >= LOST_MS) return NULL;
        if (node->quorum_ms != 0) return why_not;
    }
    /* A witness serves no data, so the state of the shards does not concern it. */
    if (node->config->cluster_voter_only && group.mode == MODE_CONSENSUS && why_not == NULL) {
        node->healthy_ms = node->clock.now_ms;
        return NULL;
    }
    bool is_healthy = status.is_ok && status.serves && why_not == NULL;
    if (is_healthy && (node->healthy_ms != 0 || are_all_connected(node, true))) {
        node->healthy_ms = node->clock.now_ms;
        if (status.looks_for_place) return "the node has no role in the cluster yet";
        why_not = why_not_replicating(node, replica);
        return why_not != NULL ? why_not : why_not_in_sync(node, replica);
    }
    await_answers(node);
    if (waits_for_others(node, &status)) return NULL;
    if (why_not != NULL) return why_not;
    if (is_healthy) return "the node is not connected to all slot owners yet";
    return status.serves ? "the cluster is down" : status.why_not;
}

static bool knows_outdated_member(const struct node *node)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (peer.is_outdated) return true;
    }
    return false;
}

/* Members that are refused for their release seem to be missing, but they run. If this node counted
 * as waiting for them, a rollout would go on to stop the only copies. */
static const char *why_not_as_member(struct node *node, const struct replica_view *replica)
{
    const char *why_not = why_not_in_cluster(node, replica);
    bool works =
        node->healthy_ms == node->clock.now_ms &&
        (cluster_peer_primary(node->cluster, 0) < 0 || replica->state == REPLICA_CONNECTED);
    return !works && knows_outdated_member(node) ? "a member " RELEASE_REFUSAL : why_not;
}

const char *node_why_not_ready(struct node *node)
{
    if (node_is_loading(node)) return "the dataset is being loaded";
    if (restore_mark_is_closed(&engine_permit(node->engine)->restore_mark))
        return "a backup is being restored";
    if (node->is_stopping) return "the server is stopping";
    if (search_is_warming(node)) return "the search indexes are being built";
    struct replica_view replica;
    replica_look(node->replica, &replica);
    return node->cluster == NULL ? why_not_standalone(node, &replica)
                                 : why_not_as_member(node, &replica);
}

const char *node_why_not_serving(const struct node *node)
{
    const char *why_not = permit_why_not_serving(node);
    if (why_not != NULL || node_is_replica(node)) return why_not;
    return engine_permit(node->engine)->misconf;
}
