/* A primary that hears no majority of the voters, while other nodes do.
 *
 * It has no lease, and yet it may never be marked FAIL: the voters that hear it report nothing, and
 * those that do not may be cut off themselves. So it says in its status that it is in a minority,
 * and a voter that hears a majority takes its word for it. */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

/* When the voters return after an outage, every primary is in a minority for a moment. As with
 * silence, the node timeout holds unless a replica is ready to take over. */
static time_ms minority_timeout_ms(struct cluster *cluster, const struct peer *peer)
{
    time_ms short_ms = 2 * group_silence_ms(cluster);
    if (successor_obstacle(cluster, peer) == NULL) return short_ms;
    return MAX(cluster->options.node_timeout_ms, short_ms);
}

/* A replica that still hears its primary learns of the failure only by a FAIL message, and the
 * voter that has sent it may be cut off from that replica. */
static void repeat_failure(struct cluster *cluster, struct peer *primary)
{
    ensure(peer_is_failed(primary));
    if (!peer_is_in_minority(primary) && !group_peer_is_silent(cluster, primary)) return;
    time_ms told_ms = MAX(primary->failed_ms, primary->group.failure_told_ms);
    if (cluster->now_ms - told_ms < group_silence_ms(cluster) / 2) return;
    primary->group.failure_told_ms = cluster->now_ms;
    failure_tell_replicas(cluster, primary);
    /* The leader may have missed it too. But it promotes on a FAIL, so only the primary's own
     * recent word will do: one that is silent here may have its majority again. */
    bool is_recent = cluster->now_ms - primary->group.status_ms <= group_silence_ms(cluster);
    if (peer_is_in_minority(primary) && is_recent) failure_tell_voters(cluster, primary);
}

/* Its word keeps it FAIL, and with full coverage the cluster down. It takes that word back only
 * towards the voters, and only once. */
static void ask_again(struct cluster *cluster, struct peer *primary)
{
    ensure(peer_is_failed(primary));
    time_ms pause_ms = group_silence_ms(cluster) / 2;
    status_ask(cluster, primary, pause_ms);
    group_review_at(cluster, cluster->now_ms + pause_ms);
}

void minority_review(struct cluster *cluster)
{
    bool may_judge =
        peer_is_voter(cluster->me) && group_hears_majority(cluster, group_config(cluster));
    PEERS_EACH(cluster, peer)
    {
        struct group_peer *its = &peer->group;
        if (may_judge && peer_is_failed(peer) && peer_is_owner(peer)) repeat_failure(cluster, peer);
        if (peer_is_failed(peer) && peer_is_in_minority(peer)) ask_again(cluster, peer);
        if (!may_judge || !peer_is_in_minority(peer) || peer_is_failed(peer)) {
            its->minority_ms = 0;
            continue;
        }
        ensure(peer != cluster->me);
        if (its->minority_ms == 0) its->minority_ms = cluster->now_ms;
        time_ms due_ms = its->minority_ms + minority_timeout_ms(cluster, peer);
        /* Only a status from after the timeout counts: the one that took it back may be lost. */
        if (its->status_ms < due_ms) {
            if (cluster->now_ms >= due_ms) status_ask(cluster, peer, TICK_MS);
            group_review_at(cluster, cluster->now_ms + TICK_MS);
            continue;
        }
        failure_declare(cluster, peer);
        cluster_emit(cluster, EVENT_PRIMARY_IN_MINORITY, .node = event_peer(peer),
                     .duration_ms = cluster->now_ms - its->minority_ms);
        failure_tell(cluster, peer);
    }
}
