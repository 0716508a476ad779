/* Consensus mode: when a replica requests its promotion. group/promotion.c sends the request. */
#include "cluster/election/internal.h"

/* The leader promotes the first replica that asks. So each sibling that has reported better data
 * gets a heartbeat timeout to ask first, counted from when a promotion became possible. It may
 * spend the first RELINK_MS on waiting for a third replica, and must still be first then. */
enum obstacle election_obstacle_to_request(const struct cluster *cluster, bool is_automatic)
{
    if (!is_automatic || IS_PLANTED(cluster, PLANT_RANK_IGNORED)) return OBSTACLE_NONE;
    time_ms turn_ms = cluster->election.bound_ms;
    PEERS_EACH(cluster, peer)
    {
        if (ranks_will_report(cluster, peer) && position_report_find(cluster, peer) != NULL &&
            ranks_goes_first(cluster, peer))
            turn_ms += MAX(cluster->terms.silence_ms, RELINK_MS + RANK_STEP_MS);
    }
    COVERAGE_MARK("worse-replica-also-awaits-link", turn_ms > cluster->election.bound_ms &&
                                                        cluster->terms.silence_ms <= RELINK_MS &&
                                                        ranks_awaits_link(cluster));
    bool must_wait = cluster->now_ms < turn_ms || ranks_awaits_link(cluster) ||
                     ranks_leaves_it_to_sibling(cluster);
    return must_wait ? OBSTACLE_BETTER_SIBLING : OBSTACLE_NONE;
}

static bool has_equal_sibling(const struct cluster *cluster)
{
    struct position mine = position_of_me(cluster);
    PEERS_EACH(cluster, peer)
    {
        if (!ranks_is_rival(cluster, peer)) continue;
        const struct position_report *report = position_report_find(cluster, peer);
        if (report != NULL && position_compare(&report->position, &mine) >= 0) return true;
    }
    return false;
}

void election_request_promotion(struct cluster *cluster)
{
    if (cluster->election.state != ELECTION_REQUESTING) {
        cluster->pong_to_shard = true;
        /* A winner must save its role. If its disk hangs, it had better hang now, while a sibling
         * can take over in its place and lose nothing. */
        if (cluster->election.kind == ELECTION_FAILURE && has_equal_sibling(cluster))
            cluster_save_now(cluster, SAVE_BEFORE_REPLY);
    }
    cluster->election.attempts++;
    cluster->election.obstacle = "the voters did not commit the promotion";
    election_move_to(cluster, ELECTION_REQUESTING, cluster->now_ms + REVIEW_SLOW_MS);
    election_send_fail(cluster);
    cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms);
}
