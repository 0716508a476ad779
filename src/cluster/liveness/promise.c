/* Lease grants, called promises here: a voter that answers a primary will not vote against it for a
 * stated time.
 *
 * That time is the silence timeout if both nodes have one, else the node timeout. Each answer
 * states it, so nodes need not agree on either option. A restarted or newly elected voter must also
 * honour promises that it does not remember. Abstaining for a node timeout would be safe, but would
 * slow failovers for fifteen seconds after every restart and failover. So nodes.conf holds an upper
 * bound on promise length, raised before a longer promise is sent, and voters tell a successor the
 * longest that they have seen.
 *
 * LONG PROMISES. A primary without a successor (successor.c) gains nothing from a short lease. So
 * every promise of the responder also binds for the node timeout, until a heartbeat names a
 * successor: the primary has stopped relying on the long promise before it sends that. A voter that
 * has just started or been promoted is bound in the same way until it gets such a heartbeat, so
 * long promises need no record and slow down no other shard's failover. */
#include "base/number.h"
#include "cluster/state/lease_grant.h"
#include "cluster/state/rules.h"

/* After a vote request of a forced failover, a voter does not renew the old primary's lease for
 * this long. The time must last until the candidate's next request, which follows an attempt of 200
 * ms, half a second in which a voter holds the request, and a pause of at most a second
 * (attempts.c, vote.c). */
#define WITHHELD_MS 2000

/* --- lengths --- */

static time_ms long_ms(const struct cluster *cluster)
{
    /* Cap the length of a lease grant, because bus messages carry it in 32 bits. */
    return MIN(cluster->options.node_timeout_ms, (time_ms)UINT32_MAX);
}

bool promise_is_short(const struct cluster *cluster, const struct peer *peer)
{
    return cluster->promises.silence_ms > 0 && peer->has_heartbeats;
}

static time_ms length_for_ms(const struct cluster *cluster, const struct peer *peer)
{
    return promise_is_short(cluster, peer) ? cluster->promises.silence_ms : long_ms(cluster);
}

/* Returns the heartbeat timeout to use; 0: none. There is none if every quorum needs a voter that
 * lacks heartbeats and waits for the node timeout: a short lease would then stop writes sooner,
 * without a faster failover. */
static time_ms silence_wanted_ms(const struct cluster *cluster)
{
    if (cluster->terms.silence_ms > 0) return cluster->terms.silence_ms;
    if (IS_CLASSIC(cluster) || cluster->options.silence_timeout_ms == 0) return 0;
    unsigned slow = 0;
    VOTERS_EACH(cluster, peer)
    {
        bool has_spoken = peer->is_eir || peer->answered_ms > 0;
        if (peer != cluster->me && has_spoken && !peer->has_heartbeats) slow++;
    }
    if (slow > 0 && cluster_voter_count(cluster) - slow <= cluster_quorum(cluster)) return 0;
    return MIN(cluster->options.silence_timeout_ms, long_ms(cluster));
}

void promise_note(struct cluster *cluster, time_ms length_ms)
{
    struct promises *promises = &cluster->promises;
    if (length_ms <= promises->silence_ms) return;
    promises->long_until_ms = MAX(promises->long_until_ms, cluster->now_ms + length_ms);
}

time_ms promises_longest_ms(const struct cluster *cluster)
{
    const struct promises *promises = &cluster->promises;
    time_ms longest_ms = MAX(promises->long_until_ms, promises->past_until_ms) - cluster->now_ms;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        longest_ms = MAX(longest_ms, length_for_ms(cluster, peer));
        longest_ms = MAX(longest_ms, peer->lease.usual_ms);
    }
    return MAX(longest_ms, 0);
}

/* --- the record --- */

static time_ms on_record_ms(const struct cluster *cluster)
{
    return cluster->promises.recorded_ms > 0 ? cluster->promises.recorded_ms : long_ms(cluster);
}

static void record_at_least(struct cluster *cluster, time_ms length_ms)
{
    if (length_ms <= on_record_ms(cluster)) return;
    cluster->promises.recorded_ms = length_ms;
    cluster_save_first(cluster);
}

void promises_review(struct cluster *cluster)
{
    struct promises *promises = &cluster->promises;
    time_ms before_ms = promises->silence_ms;
    promises->silence_ms = silence_wanted_ms(cluster);
    promise_note(cluster, before_ms);
    record_at_least(cluster, promises->silence_ms);

    if (promises->silence_ms == 0 || promises->recorded_ms == promises->silence_ms) return;
    if (cluster->now_ms < MAX(promises->long_until_ms, promises->past_until_ms)) return;
    promises->recorded_ms = promises->silence_ms;
    cluster_save_later(cluster);
}

void promises_inherit(struct cluster *cluster, time_ms length_ms)
{
    struct promises *promises = &cluster->promises;
    ensure(length_ms > 0);
    length_ms = MIN(length_ms, (time_ms)UINT32_MAX);
    promises->past_until_ms = MAX(promises->past_until_ms, cluster->now_ms + length_ms);
    promises->past_ms = cluster->now_ms;
    record_at_least(cluster, length_ms);
}

void promises_init(struct cluster *cluster)
{
    struct promises *promises = &cluster->promises;
    promises->silence_ms = silence_wanted_ms(cluster);
    if (cluster->current_epoch == 0 || IS_PLANTED(cluster, PLANT_VOTE_AFTER_RESTART)) return;
    promises->past_until_ms = cluster->now_ms + on_record_ms(cluster);
    promises->past_ms = cluster->now_ms;
}

void promises_write_record(const struct cluster *cluster, struct buffer *into)
{
    time_ms recorded_ms = cluster->promises.recorded_ms;
    if (recorded_ms > 0) buffer_printf(into, "%lld", (long long)recorded_ms);
}

bool promises_read_record(struct cluster *cluster, struct bytes text)
{
    uint64_t length_ms;
    if (!number_parse_unsigned(text, &length_ms) || length_ms > UINT32_MAX) return false;
    cluster->promises.recorded_ms = (time_ms)length_ms;
    return true;
}

/* --- giving and keeping --- */

static bool may_promise(const struct cluster *cluster, const struct peer *peer)
{
    ensure(peer != cluster->me);
    if (IS_CLASSIC(cluster) || !peer_is_voter(cluster->me)) return false;
    if (!cluster->mode->has_classic_voters || !peer_is_owner(peer)) return false;
    if (peer->slot_count == 0 && peer_is_replaced(cluster, peer)) return false;
    /* Grant no lease to a primary while a vote for its replacement may still win. */
    if (peer->lease.is_opposed) return false;
    /* Grant no lease to a primary that is marked FAIL, so that its lease expires. */
    if (peer_is_failed(peer)) return false;
    return cluster->now_ms >= peer->lease.withheld_until_ms;
}

time_ms promise_give(struct cluster *cluster, struct peer *peer)
{
    if (!may_promise(cluster, peer)) return 0;
    time_ms length_ms = length_for_ms(cluster, peer);
    record_at_least(cluster, length_ms);
    promise_note(cluster, length_ms);
    /* A new lease grant never shortens the previous grant, even if the timeout was lowered: the
     * primary relies on the previous grant until the new one arrives. */
    peer->lease.promised_until_ms = MAX(peer->lease.promised_until_ms, cluster->now_ms + length_ms);
    return length_ms;
}

bool promise_may_grant_tenure(const struct peer *peer)
{
    return peer->lease.tenure_token != 0 && !peer_is_failed(peer) && !peer->evidence.has_crashed;
}

void promise_withhold(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != NULL);
    peer->lease.withheld_until_ms = cluster->now_ms + WITHHELD_MS;
}

time_ms promise_end_ms(const struct peer *peer)
{
    time_ms at_responder_ms =
        peer->lease.grant != NULL ? lease_grant_promised_until_ms(peer->lease.grant) : 0;
    return MAX(peer->lease.promised_until_ms, at_responder_ms);
}

bool promise_binds(const struct cluster *cluster, const struct peer *peer)
{
    ensure(peer != cluster->me);
    time_ms now_ms = cluster->now_ms;
    if (now_ms < cluster->promises.past_until_ms) return true;
    if (IS_PLANTED(cluster, PLANT_PROMISE_TOO_SHORT)) now_ms += length_for_ms(cluster, peer) / 2;
    if (now_ms < promise_end_ms(peer)) return true;
    return peer->lease.grant != NULL && now_ms < lease_grant_stop_promising(peer->lease.grant);
}

/* --- long promises --- */

time_ms promise_last_grant(const struct peer *peer, struct heartbeat_offsets *named)
{
    const struct lease_grant *grant = peer->lease.grant;
    time_ms granted_ms = grant != NULL ? lease_grant_granted_ms(grant, named) : 0;
    if (granted_ms != 0) return granted_ms;
    const struct heartbeat_offsets none = { .successor = HEARTBEAT_NO_SUCCESSOR };
    *named = peer->lease.granted_ms != 0 ? peer->lease.named : none;
    return peer->lease.granted_ms;
}

time_ms promise_granted_ms(const struct peer *peer)
{
    struct heartbeat_offsets unused;
    return promise_last_grant(peer, &unused);
}

bool promise_binds_long(const struct cluster *cluster, const struct peer *peer, uint64_t offset)
{
    ensure(peer != cluster->me);
    const struct promises *promises = &cluster->promises;
    bool has_spoken = peer->is_eir || peer->answered_ms > 0;
    if (has_spoken && !peer->has_heartbeats) return false;
    struct heartbeat_offsets named;
    time_ms granted_ms = promise_last_grant(peer, &named);
    uint64_t needed = named.successor;
    /* A primary's heartbeats say which offset a replica needs in order to replace it. Ignore those
     * from before this node's promotion, because this node was not a voter then. */
    bool is_told = granted_ms != 0 && granted_ms >= promises->past_ms;
    if (is_told && needed != HEARTBEAT_NO_SUCCESSOR && offset >= needed) return false;
    if (granted_ms != 0 && cluster->now_ms < granted_ms + promises->long_ms) return true;
    if (cluster->options.silence_timeout_ms == 0 || promises->past_ms == 0) return false;
    return cluster->now_ms < promises->past_ms + long_ms(cluster);
}

/* --- grants shared with the heartbeat responder --- */

struct lease_grant *promise_open_grant(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (peer->lease.grant != NULL) return peer->lease.grant;
    cluster->promises.grant_count++;
    peer->lease.grant = lease_grant_create();
    return peer->lease.grant;
}

void promise_close_grant(struct cluster *cluster, struct peer *peer)
{
    struct lease_grant *grant = peer->lease.grant;
    if (grant == NULL) return;
    time_ms until_ms = lease_grant_stop_promising(grant);
    peer->lease.promised_until_ms = MAX(peer->lease.promised_until_ms, until_ms);
    struct heartbeat_offsets named;
    peer->lease.granted_ms = promise_last_grant(peer, &named);
    peer->lease.named = named;
    lease_grant_revoke(grant);
    lease_grant_destroy(grant);
    peer->lease.grant = NULL;
    ensure(cluster->promises.grant_count > 0);
    cluster->promises.grant_count--;
}

/* A voter must not grant a longer lease than the maximum saved in nodes.conf. The heartbeat thread
 * grants leases without waiting for saves. So it may use a raised maximum only from the core's next
 * step on, when nodes.conf has been saved. */
void promises_on_step_begin(struct cluster *cluster)
{
    if (!cluster->save_failed) cluster->promises.durable_ms = on_record_ms(cluster);
}

void promises_on_step_end(struct cluster *cluster)
{
    struct promises *promises = &cluster->promises;
    if (promises->grant_count == 0) return;
    /* After the node timeout was lowered, keep the old length of a long lease (`long_ms`) until the
     * leases that were granted with that length have ended. */
    if (long_ms(cluster) >= promises->long_ms || cluster->now_ms >= promises->lowered_until_ms) {
        promises->long_ms = long_ms(cluster);
        promises->lowered_until_ms = cluster->now_ms + promises->long_ms + promises->silence_ms;
    }
    /* In these states a node stays silent on the bus on purpose, so that the others replace it. It
     * must then not answer heartbeats either. */
    bool is_mute = cluster->save_failed || cluster->is_duplicate_id || lineage_is_mute(cluster);
    time_ms length_ms = MIN(promises->silence_ms, promises->durable_ms);
    PEERS_EACH(cluster, peer)
    {
        if (peer->lease.grant == NULL) continue;
        /* Do not let the heartbeat thread grant leases to a peer that is marked as paused or
         * crashed. That thread cannot clear the mark; only a message to the event loop can. */
        bool is_released = peer->lease.is_paused || peer->evidence.is_hard;
        bool is_open = may_promise(cluster, peer) && !is_released;
        bool is_for_tenure = !cluster->mode->has_classic_voters;
        if (is_for_tenure) is_open = promise_may_grant_tenure(peer);
        lease_grant_set_tenure(peer->lease.grant, is_for_tenure ? peer->lease.tenure_token : 0);
        lease_grant_set_long_promise(peer->lease.grant, long_ms(cluster));
        lease_grant_instruct(peer->lease.grant, is_open ? length_ms : 0,
                             is_mute ? 0 : cluster->heartbeats.due_ms);
    }
}
