/* A voter's part in a slot transfer. Every election needs a majority too, so each one shares a
 * voter with each ballot, and that voter puts the two in order:
 *
 * - It voted in the election first. Then it refuses the ballot while that vote may still win, and
 *   afterwards because the winner owns the slots.
 * - It voted for the ballot first. Then the election needs a higher epoch.
 * - It confirmed the new owner first. Then it refuses a candidate that has not heard of that owner
 *   (VOTE_SLOTS_NEWER), and tells it.
 *
 * Between the two ends the higher ballot wins, as in Paxos: a voter confirms no epoch below one
 * that it has voted for. Ballots of different targets need no order, so unlike elections they may
 * share an epoch and do not compete; the collision is resolved later. */
#include "cluster/election/ballot.h"

#include "cluster/gossip/rules.h"

static bool has_voting_sibling(const struct cluster *cluster, const struct peer *peer)
{
    VOTERS_EACH(cluster, other)
    {
        if (other != peer && peers_share_shard(other, peer)) return true;
    }
    return false;
}

/* Whether the peer's vote counts in a ballot on a slot transfer. The ballot's majority must overlap
 * with that of any failover candidate that has not heard of the transfer. So the voters are those
 * from before the transfer: if all slots of a shard go to a new shard, a majority of the new voters
 * might not overlap. */
bool ballot_counts(const struct cluster *cluster, const struct peer *peer,
                   const struct eir_ballot *ballot)
{
    unsigned slot = 0, first, last;
    bool has_moving = slot_set_next_range(&ballot->slots, &slot, &first, &last) &&
                      slot_owner(cluster, first) == peer;
    unsigned moving = has_moving ? slot_set_count(&ballot->slots) : 0;
    if (peer_is_primary(peer) && peer->slot_count > moving) return true;
    return node_id_equal(&peer->id, &ballot->source) && !has_voting_sibling(cluster, peer);
}

static bool has_vote_outstanding(const struct cluster *cluster, const struct peer *end)
{
    for (uint32_t i = 0; i < cluster->voting.cast_count; i++) {
        const struct vote_cast *cast = &cluster->voting.casts[i];
        const struct peer *candidate = peers_find(cluster, &cast->candidate);
        if (candidate == NULL) continue;
        if (peer_is_primary(candidate) && candidate->config_epoch >= cast->epoch)
            continue; /* the candidate has won its election */
        if (node_id_equal(&cast->primary, &end->id) || peers_share_shard(candidate, end))
            return true;
    }
    return false;
}

/* Whether the node that asks for a new config epoch still claims a slot that has gone to another
 * node. It must not, because the new epoch would win all its claimed slots back. */
static bool has_lost_slots(const struct cluster *cluster, const struct peer *asker,
                           const struct slot_set *claimed, const struct eir_ballot *ballot)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(claimed, slot) || slot_set_has(&ballot->slots, slot)) continue;
        const struct peer *owner = slot_owner(cluster, slot);
        if (owner == NULL || owner == asker || slot_set_has(&cluster->unclaimed, slot)) continue;
        if (owner->config_epoch > asker->config_epoch) return true;
        if (owner->config_epoch == asker->config_epoch && peers_share_shard(owner, asker))
            return true;
    }
    return false;
}

/* For a vote on a slot transfer: whether another node claims one of the slots with a newer epoch
 * than the vote request knows of. A claim by the transfer's source or target is ignored if that
 * node has failed over and its successor lacks these slots. Had the voters confirmed that claim,
 * they would have told the successor; so it is unconfirmed, and will stay so. */
static bool has_newer_claim(const struct cluster *cluster, const struct peer *asker,
                            const struct eir_ballot *ballot)
{
    const struct peer *checked = asker;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct peer *owner = slot_owner(cluster, slot);
        if (!slot_set_has(&ballot->slots, slot) || owner == NULL) continue;
        if (owner == asker || owner == checked) continue;
        checked = owner;
        if (owner->config_epoch <= ballot->known_epoch) continue;
        bool is_end = node_id_equal(&owner->id, &ballot->source) ||
                      node_id_equal(&owner->id, &ballot->target) || peers_share_shard(owner, asker);
        if (!is_end || !peer_is_replaced(cluster, owner)) return true;
    }
    return false;
}

static bool owns_all(const struct cluster *cluster, const struct peer *asker,
                     const struct eir_ballot *ballot)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&ballot->slots, slot)) continue;
        if (slot_owner(cluster, slot) != asker) return false;
    }
    return asker->config_epoch == ballot->epoch;
}

/* Returns the highest epoch that was put to a vote for a slot transfer to the shard of `target`. It
 * is tracked per shard, because promoted replicas of the source and the target may continue the
 * transfer. */
static uint64_t highest_ballot(const struct cluster *cluster, const struct peer *target)
{
    uint64_t highest = MAX(target->transfer.ballot_epoch, cluster->transfer.ballot_floor);
    PEERS_EACH(cluster, peer)
    {
        if (peers_share_shard(peer, target)) highest = MAX(highest, peer->transfer.ballot_epoch);
    }
    return highest;
}

enum ballot_verdict ballot_judge(struct cluster *cluster, const struct peer *asker,
                                 const struct slot_set *claimed, const struct eir_ballot *ballot)
{
    ensure(ballot->kind == BALLOT_VOTE || ballot->kind == BALLOT_CONFIRM);
    const struct peer *source = peers_find(cluster, &ballot->source);
    const struct peer *target = peers_find(cluster, &ballot->target);
    if (source == NULL || target == NULL || (asker != source && asker != target))
        return BALLOT_REFUSED;
    if (!peer_is_primary(asker) || asker->lease.is_opposed) return BALLOT_REFUSED;
    if (has_vote_outstanding(cluster, source) || has_vote_outstanding(cluster, target))
        return BALLOT_REFUSED;
    /* A primary without a lease refuses to vote on a slot transfer: it may have been replaced, and
     * would then no longer be a voter. */
    bool needs_lease = peer_is_voter(cluster->me) && ballot_counts(cluster, cluster->me, ballot);
    if (needs_lease && !lease_holds(cluster)) return BALLOT_REFUSED;

    uint64_t highest = highest_ballot(cluster, target);
    if (ballot->kind == BALLOT_CONFIRM) {
        if (!owns_all(cluster, asker, ballot) || peer_is_replaced(cluster, asker))
            return BALLOT_REFUSED;
        return ballot->epoch < highest ? BALLOT_OVERTAKEN : BALLOT_AGREED;
    }
    if (has_lost_slots(cluster, asker, claimed, ballot) || has_newer_claim(cluster, asker, ballot))
        return BALLOT_REFUSED;
    if (asker == target && asker->slot_count == 0 && peer_is_replaced(cluster, asker))
        return BALLOT_REFUSED;
    return source != target && ballot->epoch <= highest ? BALLOT_OVERTAKEN : BALLOT_AGREED;
}

bool ballot_record_vote(struct cluster *cluster, const struct eir_ballot *ballot)
{
    ensure(ballot->kind == BALLOT_VOTE);
    ensure(ballot->epoch <= cluster->current_epoch);
    struct transfer_peer *target = &peers_find(cluster, &ballot->target)->transfer;
    if (!node_id_equal(&ballot->source, &ballot->target))
        target->ballot_epoch = MAX(target->ballot_epoch, ballot->epoch);
    if (ballot->epoch <= cluster->last_vote_epoch) return false;
    cluster->last_vote_epoch = ballot->epoch;
    return true;
}
