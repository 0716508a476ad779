/* The replication offsets that a primary sends in its heartbeats. Voters use them to tell whether
 * the primary's replicas are up to date.
 *
 * A primary has a successor if a replica that could take over sends acknowledgements. These come
 * only once a second, so the voters ask the replica itself whether it has the offset that the
 * primary has named. Without a successor, the node timeout determines how long the primary may be
 * silent (verdict.c) and how long its lease lasts (promise.c). */
#include "cluster/liveness/rules.h"

/* After a crash without an AOF, a replica may lack the writes of one or two such periods. Waiting
 * brings none of them back, but a greater loss is worth a wait and a report. */
#define CRASH_LAG_MS 1000

void successor_init(struct cluster *cluster)
{
    cluster->successor =
        (struct successor){ .offset = HEARTBEAT_NO_SUCCESSOR, .round_offset = UINT64_MAX };
}

uint64_t successor_written_offset(const struct cluster *cluster)
{
    ensure(cluster->facts.control_size <= cluster->facts.offset);
    return cluster->facts.offset - cluster->facts.control_size;
}

/* Returns the offset that makes a replica up to date. Under load a heartbeat overtakes the stream,
 * and a replica that is milliseconds behind must not wait for the node timeout. So it may lack a
 * third of the bytes since the previous heartbeats. A single write is still needed whole, and under
 * a steady load the replica lacks at most 4/3 of a heartbeat interval: 444 ms by default. */
static uint64_t find_current_offset(const struct cluster *cluster)
{
    uint64_t written = successor_written_offset(cluster);
    ensure(written != HEARTBEAT_NO_SUCCESSOR);
    /* A primary that is shutting down waits for its stream, and its files may have all writes. */
    if (cluster->facts.is_stopping) return written;
    return written - (written - MIN(cluster->successor.round_offset, written)) / 3;
}

bool successor_review(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    if (!peer_is_owner(cluster->me)) return false;
    bool had_one = successor->offset != HEARTBEAT_NO_SUCCESSOR;
    bool has_one = cluster->facts.has_successor;
    /* A primary's heartbeats tell the voters whether a replica could take over. While none could,
     * the primary has a longer lease. Do not begin to announce such a replica while the voters are
     * unreachable: they would not hear it, and the longer lease would end. */
    if (!had_one && cluster->heartbeats.deaf_ms == cluster->now_ms) has_one = false;
    successor->offset = has_one ? find_current_offset(cluster) : HEARTBEAT_NO_SUCCESSOR;
    if (had_one || has_one) successor->named_ms = cluster->now_ms;
    /* When no replica is fit to take over any more, send the voters a PONG with this primary's
     * current offset. No verdict depends on it: the heartbeats name that offset too. */
    if (had_one && !has_one) cluster->pong_to_voters = true;
    return has_one != had_one;
}

void successor_on_round(struct cluster *cluster)
{
    struct successor *successor = &cluster->successor;
    if (!peer_is_owner(cluster->me)) return;
    uint64_t written = successor_written_offset(cluster);
    /* A replica may take over at once although it lacks these writes. It must know of them to
     * report that (recovery.c), and gets no heartbeats unless it is a voter. */
    bool may_lose = !cluster->options.has_aof && !cluster_lacks_successor(cluster);
    if (may_lose && written > successor->round_offset) cluster->pong_to_shard = true;
    successor->round_offset = written;
    if (cluster->now_ms - successor->period_ms < CRASH_LAG_MS) return;
    successor->crash_offset = successor->period_offset;
    successor->period_offset = successor->round_offset;
    successor->period_ms = cluster->now_ms;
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
    if (!peer_is_owner(cluster->me) || !serves) return 0;
    if (cluster->options.has_aof || cluster_lacks_successor(cluster))
        return successor_written_offset(cluster);
    uint64_t lower = MAX(cluster->successor.crash_offset, 1);
    return lower < cluster->successor.offset && !cluster->facts.is_stopping ? lower : 0;
}
