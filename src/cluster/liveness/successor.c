/* Successors: whether a primary has a replica that is current and could take over.
 *
 * The silence timeout is short so that a successor can start soon. Without one it only does harm:
 * a pause of three seconds would take the cluster down, or elect a replica that is minutes behind.
 * So each heartbeat of a primary names its offset of two seconds ago, if a replica that could take
 * over has acknowledged that. Voters use the silence timeout only while such a replica answers
 * them. Otherwise the node timeout holds, for the failure and for the lease (promise.c). A primary
 * that is stopping names its current offset, acknowledged or not; for one without a lease see
 * offset_without_ack. */
#include "cluster/liveness/rules.h"

/* A replica acknowledges once a second, and may lag by another. */
#define CURRENT_MS 2000
#define SAMPLE_MS  (CURRENT_MS / (OFFSET_SAMPLES - 2))

void successor_init(struct cluster *cluster)
{
    cluster->successor = (struct successor){ .offset = HEARTBEAT_NO_SUCCESSOR,
                                             .leased_offset = HEARTBEAT_NO_SUCCESSOR };
}

/* Keeps the newest sample that is old enough, and all younger ones. */
static void take_sample(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    struct offset_sample *samples = successor->samples;
    unsigned gone = 0, count = successor->sample_count;
    while (gone + 1 < count && samples[gone + 1].at_ms <= cluster->now_ms - CURRENT_MS) gone++;
    count -= gone;
    memmove(samples, samples + gone, count * sizeof(*samples));
    if (count == 0 || cluster->now_ms - samples[count - 1].at_ms >= SAMPLE_MS) {
        ensure(count < OFFSET_SAMPLES);
        samples[count++] = (struct offset_sample){ cluster->facts.offset, cluster->now_ms };
    }
    successor->sample_count = count;
}

/* Heartbeats name no offset while there is no successor. If this process ends then, the voters go
 * by its last header, which must show that the replicas are behind. */
static void tell_offset(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    if (cluster->me->replica_count == 0 || successor->told.offset == cluster->facts.offset) return;
    if (cluster->now_ms - successor->told.at_ms < CURRENT_MS) return;
    bool has_candidate = false;
    PEERS_EACH(cluster, peer)
    has_candidate |= peer->primary == cluster->me && failure_may_succeed(cluster, peer);
    if (!has_candidate && successor->told.at_ms != 0) return;
    successor->told = (struct offset_sample){ cluster->facts.offset, cluster->now_ms };
    /* A PING also binds the voter, which a primary that gets no answers must not do. */
    VOTERS_EACH(cluster, peer)
    {
        bool is_answering = peer->ping_sent_ms == 0 && peer->heartbeat.waiting_ms == 0;
        if (peer != cluster->me && peer_is_connected(peer) && is_answering)
            peer_ping_soon(cluster, peer);
    }
}

/* A primary without a lease writes nothing, so a replica that was current when the lease ended
 * stays so, even if the same cut keeps its acknowledgements away. The voters see the replica's
 * offset themselves. In classic mode naming an offset would give up the long lease. */
static uint64_t offset_without_ack(const struct cluster *cluster, bool has_lease)
{
    if (cluster->mode->has_classic_voters || cluster->facts.is_stopping || has_lease)
        return HEARTBEAT_NO_SUCCESSOR;
    return cluster->successor.leased_offset;
}

bool successor_review(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    const struct cluster_facts *facts = &cluster->facts;
    if (!peer_is_owner(cluster->me)) return false;
    take_sample(cluster);
    uint64_t offset = MIN(successor->samples[0].offset, facts->offset);
    bool has_lease = lease_holds(cluster);
    if (has_lease) successor->leased_offset = offset;
    bool had_one = successor->offset != HEARTBEAT_NO_SUCCESSOR;
    bool has_one = facts->has_successor && facts->successor_offset >= offset;
    /* Naming a successor ends the long lease, and is useless while the voters are unreachable. */
    if (!had_one && cluster->heartbeats.deaf_ms == cluster->now_ms) has_one = false;
    /* After a stop its files may have every write, so a successor needs them all too. */
    if (facts->is_stopping) offset = facts->offset;
    ensure(offset != HEARTBEAT_NO_SUCCESSOR);
    successor->offset = has_one ? offset : offset_without_ack(cluster, has_lease);
    has_one = successor->offset != HEARTBEAT_NO_SUCCESSOR;
    if (has_one)
        successor->told = (struct offset_sample){ 0 };
    else
        tell_offset(cluster);
    return has_one != had_one;
}

bool cluster_lacks_successor(const struct cluster *cluster)
{
    return peer_is_owner(cluster->me) && cluster->successor.offset == HEARTBEAT_NO_SUCCESSOR;
}

const char *successor_obstacle(struct cluster *cluster, const struct peer *primary)
{
    ensure(primary != cluster->me);
    /* An earlier release names no offset: any replica that could take over counts. */
    uint64_t offset = promise_can_be_long(primary) ? promise_successor_offset(primary) : 0;
    if (offset == HEARTBEAT_NO_SUCCESSOR || primary->replica_count == 0)
        return "its last heartbeat named no up-to-date replica";
    /* The replica may be on the machine that has failed: only a fresh answer counts. */
    time_ms fresh_ms = cluster->promises.silence_ms / 2;
    bool is_ready = false, is_heard = false;
    PEERS_EACH(cluster, replica)
    {
        if (replica->primary != primary || !failure_may_succeed(cluster, replica)) continue;
        if (replica == cluster->me) {
            is_heard = true;
            is_ready |= position_offset_shown(cluster) >= offset;
            continue;
        }
        time_ms age_ms = cluster->now_ms - replica->answered_ms;
        if (age_ms > fresh_ms / 2 && replica->ping_sent_ms == 0) peer_ping_soon(cluster, replica);
        is_heard |= age_ms <= fresh_ms;
        is_ready |= age_ms <= fresh_ms && replica->offset >= offset;
    }
    if (is_ready) return NULL;
    return is_heard ? "the replicas that answer are behind"
                    : "no replica that could take over answers";
}
