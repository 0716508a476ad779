/* The replication offsets that a primary sends in its heartbeats. Voters use them to tell whether
 * the primary's replicas are up to date.
 *
 * A primary has a successor if a replica that could take over has acknowledged the primary's offset
 * of two seconds ago. Without a successor, the node timeout determines how long the primary may be
 * silent (verdict.c) and how long its lease lasts (promise.c). */
#include "cluster/liveness/rules.h"

/* How far behind an up-to-date replica may be: it acknowledges once a second, and may lag by
 * another second. */
#define CURRENT_MS 2000
#define SAMPLE_MS  (CURRENT_MS / (OFFSET_SAMPLES - 2))

void successor_init(struct cluster *cluster)
{
    cluster->successor = (struct successor){ .offset = HEARTBEAT_NO_SUCCESSOR };
}

/* Samples this primary's replication offset, to know later what the offset was CURRENT_MS ago.
 * Keeps the newest sample that is at least that old, and all younger samples. */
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

bool successor_review(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    const struct cluster_facts *facts = &cluster->facts;
    if (!peer_is_owner(cluster->me)) return false;
    take_sample(cluster);
    uint64_t offset = MIN(successor->samples[0].offset, facts->offset);
    bool had_one = successor->offset != HEARTBEAT_NO_SUCCESSOR;
    bool has_one = facts->has_successor && facts->successor_offset >= offset;
    /* A primary's heartbeats tell the voters whether a replica could take over. While none could,
     * the primary has a longer lease. Do not begin to announce such a replica while the voters are
     * unreachable: they would not hear it, and the longer lease would end. */
    if (!had_one && cluster->heartbeats.deaf_ms == cluster->now_ms) has_one = false;
    /* When this primary is shutting down, a replica may take over only if it has every write.
     * Otherwise the failover would discard writes that may be safe in the primary's own files. */
    if (facts->is_stopping) offset = facts->offset;
    ensure(offset != HEARTBEAT_NO_SUCCESSOR);
    successor->offset = has_one ? offset : HEARTBEAT_NO_SUCCESSOR;
    /* When no replica is fit to take over any more, send the voters a PONG with this primary's
     * current offset. No verdict depends on it: the heartbeats name that offset too. */
    if (had_one && !has_one) cluster->pong_to_voters = true;
    return has_one != had_one;
}

bool cluster_lacks_successor(const struct cluster *cluster)
{
    return peer_is_owner(cluster->me) && cluster->successor.offset == HEARTBEAT_NO_SUCCESSOR;
}

uint64_t successor_present_offset(const struct cluster *cluster)
{
    /* A primary that has not served since its start reports no replication offset, so that the
     * voters keep the offset that it reported when it last served. */
    bool serves = cluster->shown.is_data_checked && !cluster->shown.is_data_lost;
    bool is_needed = cluster->options.has_aof || cluster_lacks_successor(cluster);
    return peer_is_owner(cluster->me) && serves && is_needed ? cluster->facts.offset : 0;
}
