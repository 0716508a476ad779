/* Improving shards that have all their replicas: spreading them over zones and hosts, and turning
 * the members whose names sort last into spares.
 *
 * A member has a cost if it shares a zone or host with others of its shard, or should be a spare.
 * Each step here only adds a replica; replicas.c then removes the member that costs most. Every
 * such pair of steps lowers the sum of all costs, so the changes come to an end. */
#include "cluster/planner/internal.h"

static bool is_complete(const struct census *census, const struct census_shard *shard)
{
    return shard_stays(shard) && shard_is_settled(shard) && shard->kept == census->size &&
           shard->up == census->size;
}

static void use_spare(struct census *census, struct census_shard *shard,
                      const struct census_member *member, int64_t cost)
{
    struct census_member *best = NULL;
    if (member == shard->primary && census->size > 1 && !member->is_unwanted) return;
    for (size_t i = 0; i < census->spare_count; i++) {
        struct census_member *spare = census->spares[i];
        if (!spare_can_join(spare)) continue;
        int64_t its_cost = member_cost(census, spare, shard, member);
        if (its_cost >= cost || !replica_fits(census, spare, shard)) continue;
        best = spare;
        cost = its_cost;
    }
    if (best != NULL)
        replica_add(census, best, shard, member->is_unwanted ? REASON_NAMES : REASON_SPREAD);
}

/* Begins a swap of replicas: `replica` moves from `shard` to another shard, which later gives a
 * replica back. Meanwhile `shard` is one replica short, so it must have another replica, or no
 * slots yet. */
static void exchange(struct census *census, struct census_shard *shard,
                     const struct census_member *replica, int64_t cost)
{
    if (replica == shard->primary || (shard->slots > 0 && census->size < 3)) return;
    for (size_t i = 0; i < census->shard_count && census->work_left > 0; i++) {
        struct census_shard *other =
            &census->shards[(i + census->input->rotation) % census->shard_count];
        if (other == shard || !is_complete(census, other)) continue;
        MEMBERS_EACH(other, partner)
        {
            if (partner == other->primary || !partner->is_kept) continue;
            int64_t before = cost + member_cost(census, partner, other, NULL);
            int64_t after = member_cost(census, partner, shard, replica) +
                            member_cost(census, replica, other, partner);
            if (after >= before || partner->is_unwanted) continue;
            if (!replica_fits(census, replica, other) || !replica_fits(census, partner, shard))
                continue;
            step_add(census, STEP_ADD_REPLICA, REASON_SPREAD, replica, other->primary);
            return;
        }
    }
}

static bool are_all_in_one_place(const struct census *census)
{
    const struct planner_member *first = census->members[0].facts;
    for (size_t i = 1; i < census->member_count; i++) {
        const struct planner_member *facts = census->members[i].facts;
        if (facts->zone != first->zone || facts->host != first->host) return false;
    }
    return true;
}

/* Spreads each shard's members over zones and hosts. While the cluster grows, only new shards are
 * spread, because changing a shard's members costs least before it gets slots. */
void spread_shards(struct census *census)
{
    bool has_choice = !are_all_in_one_place(census);
    for (size_t i = 0; i < census->shard_count; i++) {
        struct census_shard *shard =
            &census->shards[(i + census->input->rotation) % census->shard_count];
        if (!is_complete(census, shard) || (census->has_marks && shard->slots > 0)) continue;
        MEMBERS_EACH(shard, member)
        {
            if (steps_are_full(census) || census->work_left <= 0) return;
            if (!member->is_kept || !(has_choice || member->is_unwanted)) continue;
            int64_t cost = member_cost(census, member, shard, NULL);
            if (cost > 0 && !shard->is_taken) use_spare(census, shard, member, cost);
            if (cost > 0 && !shard->is_taken && !member->is_unwanted)
                exchange(census, shard, member, cost);
        }
    }
}
