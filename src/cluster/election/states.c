/* The states of an election, and what both modes do on the way between them. */
#include "cluster/election/internal.h"

#define TO_ATTEMPT                                                                                 \
    (1u << ELECTION_IDLE | 1u << ELECTION_WAITING | 1u << ELECTION_STANDING |                      \
     1u << ELECTION_REQUESTING)

static const unsigned state_may_become[ELECTION_STATE_COUNT] = {
    [ELECTION_IDLE] = TO_ATTEMPT | 1u << ELECTION_DRAINING,
    [ELECTION_DRAINING] = TO_ATTEMPT | 1u << ELECTION_COLLECTING,
    [ELECTION_COLLECTING] = TO_ATTEMPT,
    [ELECTION_WAITING] = TO_ATTEMPT,
    [ELECTION_STANDING] = TO_ATTEMPT,
    [ELECTION_REQUESTING] = TO_ATTEMPT,
};

void election_move_to(struct cluster *cluster, enum election_state state, time_ms due_ms)
{
    struct election *election = &cluster->election;
    ensure(state_may_become[election->state] & 1u << state);
    if (state != ELECTION_STANDING) election->epoch = 0; /* its votes count no more */
    if (state != ELECTION_IDLE) due_ms = MIN(due_ms, election->until_ms);
    election->state = state;
    cluster->shown.is_candidate = state == ELECTION_STANDING || state == ELECTION_REQUESTING;
    election->due_ms = due_ms;
    cluster_deadline_set(cluster, DEADLINE_ELECTION, due_ms);
}

void election_give_up(struct cluster *cluster)
{
    ensure(cluster->election.state != ELECTION_IDLE || cluster->election.epoch == 0);
    election_move_to(cluster, ELECTION_IDLE, TIME_NEVER);
}

enum takeover_reason election_takeover_reason(const struct cluster *cluster)
{
    if (cluster->election.kind != ELECTION_FAILURE) return cluster->election.reason;
    return cluster->me->primary->failed_hard ? TAKEOVER_CRASH : TAKEOVER_SILENCE;
}

/* FAIL goes before the request on each link, so that no voter has to be asked twice. */
void election_send_fail(struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    if (cluster->election.kind != ELECTION_FAILURE) return;
    ensure(primary != NULL);
    COVERAGE_MARK("old-fail-of-new-primary",
                  peer_is_failed(primary) && !failure_is_answered(primary) &&
                      !failure_is_news(cluster, primary) && position_exists(cluster) &&
                      !position_is_attached(cluster));
    COVERAGE_MARK("candidate-hears-failed-primary", peer_is_failed(primary) &&
                                                        failure_is_answered(primary) &&
                                                        primary->replica_count > 1);
    if (peer_is_failed(primary) && !failure_is_news(cluster, primary)) return;
    struct cluster_message *message = message_start(cluster, MESSAGE_FAIL);
    message->subject = primary->id;
    send_to_all(cluster, message);
}
