/* Replicas: each shard gets as many as are wanted, and loses those that are too many or draining.
 *
 * A node is always added before another is removed, and none is removed while one that stays is
 * still syncing. Which one goes is decided afresh, by member_cost: so replacing a node needs no
 * state, only the step that adds its replacement. */
#include "cluster/planner/internal.h"

/* --- adding --- */

/* Whether the member can hold the shard's data as a replica. A primary that is used as a cache
 * always fills its maxmemory. Its data count as fitting on any node whose maxmemory is at least the
 * primary's. */
bool replica_fits(struct census *census, const struct census_member *member,
                  const struct census_shard *shard)
{
    const struct planner_member *primary = shard->primary->facts;
    /* A member with other pinned databases than the primary does not fit: it might never sync. */
    if (pinned_databases_differ(member, shard->primary)) return false;
    if (shard->slots == 0) return true;
    if (!primary->has_load || !member->facts->has_load) {
        plan_await_loads(census);
        return false;
    }
    return member->facts->load.limit_bytes >=
           MIN(primary->load.used_bytes, primary->load.limit_bytes);
}

bool spare_can_join(const struct census_member *spare)
{
    return !spare->shard->is_busy && !spare->shard->is_taken;
}

/* Plans a step that makes `member` a replica in `shard`. If the member is the primary of an empty
 * shard, its replicas would follow it, so they are removed from it first. */
void replica_add(struct census *census, const struct census_member *member,
                 struct census_shard *shard, enum step_reason reason)
{
    MEMBERS_EACH(member->shard, other)
    {
        if (!member_is_primary(member) || other == member || !member_is_up(other)) continue;
        step_add(census, STEP_REMOVE_REPLICA, reason, other, member);
        shard->is_taken = true;
        return;
    }
    step_add(census, STEP_ADD_REPLICA, reason, member, shard->primary);
}

/* Whether the planner should pick `member` rather than `other` for a shard. It picks from the zone
 * with the most spare nodes, so that spares of several zones remain for the next shard. */
bool member_is_preferred(const struct census_member *member, const struct census_member *other)
{
    if (member->zone_spares != other->zone_spares) return member->zone_spares > other->zone_spares;
    return member_compare(member, other) < 0;
}

/* Returns the member that the shard needs least, among those that are neither lost nor draining. In
 * a tie a replica is chosen, because removing it needs no failover. */
static struct census_member *find_worst(struct census *census, const struct census_shard *shard,
                                        int64_t *worst_cost)
{
    struct census_member *worst = NULL;
    *worst_cost = -1;
    MEMBERS_EACH(shard, member)
    {
        if (!member->is_kept) continue;
        int64_t cost = member_cost(census, member, shard, NULL);
        bool wins_tie = worst != NULL && cost == *worst_cost && !member_is_primary(member) &&
                        (member_is_primary(worst) || member_compare(member, worst) > 0);
        if (cost <= *worst_cost && !wins_tie) continue;
        worst = member;
        *worst_cost = cost;
    }
    ensure(worst != NULL);
    return worst;
}

struct replica_choice {
    struct census_member *member; /* the best node so far to become a replica, or NULL */
    int64_t cost;
    /* A node was rejected as a replica because the shard's data would not fit in its memory. */
    bool has_misfit;
    /* A node that was rejected as a replica because its cluster-pinned-databases differs, or
     * NULL. */
    const struct census_member *differing;
};

static void consider(struct census *census, struct replica_choice *choice,
                     struct census_member *member, const struct census_shard *shard,
                     int64_t extra_cost)
{
    int64_t cost = member_cost(census, member, shard, NULL) + extra_cost;
    if (choice->member != NULL &&
        (cost > choice->cost ||
         (cost == choice->cost && !member_is_preferred(member, choice->member))))
        return;
    if (replica_fits(census, member, shard))
        *choice = (struct replica_choice){ member, cost };
    else if (pinned_databases_differ(member, shard->primary))
        choice->differing = member;
    else
        choice->has_misfit = true;
}

/* Looks for a replica that `shard` can take from a donor: a shard with more than `least` members. A
 * donor should give up its worst-placed member. So a better-placed candidate gets a penalty: the
 * difference between the two members' placement costs in the donor. */
static void consider_replicas(struct census *census, struct replica_choice *choice,
                              const struct census_shard *shard, unsigned least)
{
    SHARDS_EACH(census, donor)
    {
        if (donor->kept <= least || !shard_stays(donor) || donor->primary == NULL) continue;
        if (census->work_left <= 0 && choice->member != NULL) return;
        int64_t worst_cost;
        (void)find_worst(census, donor, &worst_cost);
        MEMBERS_EACH(donor, member)
        {
            if (!member->is_kept || !member_is_up(member) || member == donor->primary) continue;
            consider(census, choice, member, shard,
                     worst_cost - member_cost(census, member, donor, NULL));
        }
    }
}

static bool has_draining_member(const struct census_shard *shard)
{
    MEMBERS_EACH(shard, member) if (member->entry->is_draining) return true;
    return false;
}

/* Returns false if no node can become the shard's new replica. */
static bool add_replica(struct census *census, struct census_shard *shard)
{
    struct replica_choice choice = { 0 };
    bool has_busy_spare = false;
    for (size_t i = 0; i < census->spare_count; i++) {
        struct census_member *spare = census->spares[i];
        if (spare_can_join(spare)) consider(census, &choice, spare, shard, 0);
        has_busy_spare |= spare->shard->is_busy;
    }
    consider_replicas(census, &choice, shard, census->size);
    /* If no node was found for a shard that is short of replicas, take one from a shard that has
     * more than the minimum. As in Valkey, no shard should keep two replicas while another has
     * none. */
    if (choice.member == NULL && !has_busy_spare && shard->kept < MAX(census->least, 2u) &&
        shard->slots > 0)
        consider_replicas(census, &choice, shard, MAX(census->least, 2u));
    bool is_unknown = has_busy_spare || (choice.has_misfit && census->plan->needs_loads);
    if (choice.member == NULL && !is_unknown) {
        if (choice.has_misfit)
            plan_wait(census, "the data of node %.40s would not fit in the memory of any spare",
                      ID_OF(shard->primary));
        else if (choice.differing != NULL)
            plan_wait(census,
                      "no spare has the cluster-pinned-databases of node %.40s; node %.40s has "
                      "another value",
                      ID_OF(shard->primary), ID_OF(choice.differing));
        return false;
    }
    struct census_shard *donor = choice.member != NULL ? choice.member->shard : NULL;
    enum step_reason reason = shard->slots == 0 ? REASON_GROW : REASON_REPLICAS;
    if (donor != NULL && (!shard_is_used(donor) || shard_is_settled(donor)))
        replica_add(census, choice.member, shard,
                    has_draining_member(shard) ? REASON_DRAIN : reason);
    shard->is_taken = census->is_changing = true;
    if (donor != NULL) donor->is_taken = true;
    return true;
}

/* Whether the shard needs another replica. A shard that is being removed needs only enough replicas
 * to move its last slots away safely. */
static bool lacks_replica(const struct census *census, const struct census_shard *shard)
{
    if (!shard_is_used(shard) || !shard_is_free(shard)) return false;
    return shard->kept < (shard_stays(shard) ? census->size : census->least);
}

static bool has_donor(const struct census *census, unsigned least)
{
    SHARDS_EACH(census, shard) if (shard_stays(shard) && shard->kept > least) return true;
    return false;
}

/* Shards with slots get replicas first, and among them those with fewest members; leaving shards
 * come last. */
void replicas_add(struct census *census)
{
    bool has_surplus = census->spare_count > 0 || has_donor(census, census->size);
    if (!has_surplus && !has_donor(census, MAX(census->least, 2u))) return;
    unsigned ranks = has_surplus ? 5 : MIN(MAX(census->least, 2u) - 1, 3u);
    for (unsigned rank = 0; rank < ranks; rank++) {
        SHARDS_EACH(census, shard)
        {
            unsigned its_rank = shard->slots == 0 ? 3 : MIN(MAX(shard->kept, 1u) - 1, 2u);
            if (!shard_stays(shard)) its_rank = 4;
            if (its_rank != rank || !lacks_replica(census, shard)) continue;
            if (steps_are_full(census) || census->work_left <= 0) return;
            (void)add_replica(census, shard);
            census->work_left -= (long)(census->spare_count + census->shard_count);
        }
    }
}

/* --- removing --- */

/* Whether the replica could replace its primary. Being synced is not enough: an in-sync set that is
 * full leaves out further synced replicas, and the voters promote no replica outside the set. */
bool replica_may_take_over(const struct census_member *replica)
{
    const struct census_shard *shard = replica->shard;
    if (replica == shard->primary || !replica->is_kept || replica->facts->refuses_failover)
        return false;
    if (shard->entry->has_in_sync_set && replica->entry->in_sync_incarnation == 0) return false;
    return !pinned_databases_differ(replica, shard->primary);
}

static void remove_member(struct census *census, struct census_member *member,
                          enum step_reason reason)
{
    struct census_shard *shard = member->shard;
    if (member != shard->primary) {
        step_add(census, STEP_REMOVE_REPLICA, reason, member, shard->primary);
        return;
    }
    struct census_member *best = NULL;
    int64_t best_cost = 0;
    bool has_misfit = false;
    MEMBERS_EACH(shard, replica)
    {
        if (!replica_may_take_over(replica)) continue;
        /* Skip a replica whose maxmemory is too low, because as the primary it would evict keys. */
        if (!replica_fits(census, replica, shard)) {
            has_misfit = true;
            continue;
        }
        int64_t cost = member_cost(census, replica, shard, member);
        if (best != NULL && cost >= best_cost) continue;
        best = replica;
        best_cost = cost;
    }
    if (best != NULL)
        step_add(census, STEP_FAILOVER, reason, best, member);
    else if (!has_misfit)
        plan_wait(census, "primary %.40s has no replica that may take over", ID_OF(member));
    else if (!census->plan->needs_loads)
        plan_wait(census, "the data of node %.40s would not fit in the memory of any replica",
                  ID_OF(member));
}

/* Takes a draining member out of its shard without a replacement. None is available now, or the
 * step that adds it would already have reserved the shard. The shard may end up with fewer replicas
 * than wanted, but not with none. */
static bool drain(struct census *census, struct census_shard *shard)
{
    struct census_member *draining = shard->primary->entry->is_draining ? shard->primary : NULL;
    MEMBERS_EACH(shard, member)
    {
        if (draining == NULL && member->entry->is_draining && member_is_up(member))
            draining = member;
    }
    if (draining == NULL) return false;
    if (draining == shard->primary || shard->kept >= census->least)
        remove_member(census, draining, REASON_DRAIN);
    else
        plan_wait(census, "draining node %.40s is the last replica of its shard", ID_OF(draining));
    return true;
}

void replicas_remove(struct census *census)
{
    SHARDS_EACH(census, shard)
    {
        if (steps_are_full(census)) return;
        if (!shard_stays(shard) || !shard_is_settled(shard)) continue;
        /* Remove no replica from a shard that has no slots and whose primary is being prepared for
         * removal from the cluster. */
        if (shard->slots == 0 && shard->primary->entry->is_draining) continue;
        if (drain(census, shard) || shard->kept <= census->size) continue;
        int64_t cost;
        struct census_member *worst = find_worst(census, shard, &cost);
        remove_member(census, worst, worst->is_unwanted ? REASON_NAMES : REASON_REPLICAS);
    }
}
