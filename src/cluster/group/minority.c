/* A primary that hears no majority of the voters, while other nodes do.
 *
 * It has no lease, and yet it may never be marked FAIL: the voters that hear it report nothing, and
 * those that do not may be cut off themselves. So it says in its status that it is in a minority,
 * and a voter that hears a majority takes its word for it. */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

/* When the voters return after an outage, every primary is in a minority for a moment. */
static time_ms minority_timeout_ms(const struct cluster *cluster)
{
    return MAX(cluster->options.node_timeout_ms, 2 * group_silence_ms(cluster));
}

void minority_review(struct cluster *cluster)
{
    bool may_judge = peer_is_voter(cluster->me) && group_hears_majority(cluster);
    PEERS_EACH(cluster, peer)
    {
        struct group_peer *its = &peer->group;
        if (!may_judge || !peer_is_in_minority(peer) || peer_is_failed(peer)) {
            its->minority_ms = 0;
            continue;
        }
        ensure(peer != cluster->me);
        if (its->minority_ms == 0) its->minority_ms = cluster->now_ms;
        time_ms due_ms = its->minority_ms + minority_timeout_ms(cluster);
        /* Only a status from after the timeout counts: the one that took it back may be lost. */
        if (its->status_ms < due_ms) {
            if (cluster->now_ms >= due_ms) status_ask(cluster, peer, TICK_MS);
            group_review_at(cluster, MAX(due_ms, cluster->now_ms + TICK_MS));
            continue;
        }
        failure_declare(cluster, peer);
        cluster_emit(cluster, EVENT_PRIMARY_IN_MINORITY, .node = event_peer(peer),
                     .duration_ms = cluster->now_ms - its->minority_ms);
        failure_tell(cluster, peer);
    }
}
