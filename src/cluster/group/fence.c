/* The fence: when a primary's tenure (its time as primary) has ended, its successor starts only
 * after a majority of the voters has confirmed that the old primary can hold no lease any more.
 *
 * A voter grants no lease to a tenure that has ended in the voter's metadata. A lease needs a
 * majority too, so at least one confirming voter has granted it, and that voter waits until its
 * grant expires. This argument fails in two cases: the voter has restarted and forgotten its
 * grants, or the lease came from an earlier set of voters. In both, the voter waits for the longest
 * possible lease instead. */
#include "cluster/group/internal.h"
#include "cluster/state/lease_grant.h"

/* --- the voter --- */

/* Whether the shard's former primary process is known to have stopped serving, even if it still
 * holds a lease. */
static bool has_stopped(const struct cluster *cluster, const struct metadata_shard *shard,
                        const struct peer *primary)
{
    if (primary == cluster->me) return true;
    if (primary->incarnation > shard->primary.incarnation) return true;
    if (primary->incarnation != shard->primary.incarnation) return false;
    return primary->evidence.has_crashed || (primary->group.number == cluster->group->number &&
                                             primary->group.version >= shard->revision);
}

static time_ms confirmable_ms(const struct cluster *cluster, const struct metadata_shard *shard)
{
    const struct group *group = cluster->group;
    const struct peer *primary = peers_find(cluster, &shard->primary.node);
    if (primary == NULL) return TIME_NEVER;
    if (has_stopped(cluster, shard, primary)) return 0;
    time_ms since_ms = 0;
    if (!IS_PLANTED(cluster, PLANT_FENCE_AFTER_START))
        since_ms = MAX(group->began_ms, primary->created_ms);
    if (!IS_PLANTED(cluster, PLANT_FENCE_AFTER_CONFIG)) since_ms = MAX(since_ms, group->config_ms);
    if (primary->lease.grant != NULL) (void)lease_grant_stop_promising(primary->lease.grant);
    return MAX(promise_end_ms(primary), since_ms + group_config(cluster)->lease_ms);
}

/* --- the leader --- */

static void keep_confirmation(struct cluster *cluster, const struct peer *voter,
                              const struct group_message *message)
{
    struct fence_confirmation fresh = { message->shard.id, voter->id, message->shard.revision,
                                        message->token };
    struct group *group = cluster->group;
    const struct metadata *metadata = group->accepted.metadata;
    size_t kept = 0;
    for (size_t i = 0; i < group->confirmation_count; i++) {
        const struct fence_confirmation *old = &group->confirmations[i];
        bool is_replaced =
            node_id_equal(&old->shard, &fresh.shard) && node_id_equal(&old->voter, &fresh.voter);
        if (!is_replaced && old->token == fresh.token) group->confirmations[kept++] = *old;
    }
    group->confirmation_count = kept;
    if (metadata_find_shard(metadata, &fresh.shard) == NULL) return;
    group->confirmations =
        memory_realloc(group->confirmations, (kept + 1) * sizeof(*group->confirmations));
    group->confirmations[group->confirmation_count++] = fresh;
}

void fence_on_message(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message)
{
    const struct consensus_value *accepted = cluster->group->accepted.value;
    if (accepted == NULL || message->token != tenure_config_token(cluster, &accepted->config))
        return;
    keep_confirmation(cluster, sender, message);
    group_review_soon(cluster);
}

bool fence_is_complete(const struct cluster *cluster, const struct metadata_shard *shard)
{
    const struct group *group = cluster->group;
    const struct voter_config *config = &group->accepted.value->config;
    ensure(shard->state == SHARD_FENCING);
    if (IS_PLANTED(cluster, PLANT_UNSTARTED_SOURCE) && node_id_is_none(&shard->successor.node))
        return true;
    uint64_t token = tenure_config_token(cluster, config);
    unsigned count = 0;
    for (size_t i = 0; i < group->confirmation_count; i++) {
        const struct fence_confirmation *one = &group->confirmations[i];
        count += one->token == token && one->tenure == shard->primary.version &&
                 node_id_equal(&one->shard, &shard->id);
    }
    return count >= voter_config_majority(config);
}

/* --- the voter and the leader --- */

static void confirm(struct cluster *cluster, const struct metadata_shard *shard,
                    struct peer *leader)
{
    struct group_message message = { .type = GROUP_FENCE,
                                     .shard = { shard->id, shard->primary.version },
                                     .token = tenure_config_token(cluster, group_config(cluster)) };
    if (leader == cluster->me)
        keep_confirmation(cluster, cluster->me, &message);
    else
        group_send(cluster, leader, &message);
}

void fence_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    const struct known_value *committed = &group->committed;
    const struct voter_identity *leader = consensus_view(group->core).leader;
    if (group->accepted.value == NULL || committed->value == NULL || leader == NULL) return;
    if (stamp_compare(group->accepted.value->config.id, committed->value->config.id) != 0) return;
    /* A voter confirms that an old primary's leases have run out only after saving that this
     * primary was deposed. Otherwise a restart would let the voter grant it a lease again, which
     * could form a majority with other voters' unexpired grants. */
    if (stamp_compare(consensus_view(group->core).saved, committed->value->stamp) < 0) return;
    /* A voter confirms a fence when no lease of the shard's old primary can be valid any more. Send
     * each confirmation as soon as possible, and repeat all of them periodically. */
    uint64_t version = committed->value->stamp.version;
    bool is_repeated =
        version != group->confirmed_version || cluster->now_ms - group->confirmed_ms >= TICK_MS;
    unsigned open = 0, confirmable = 0;
    for (size_t i = 0; i < committed->metadata->shard_count; i++) {
        const struct metadata_shard *shard = &committed->metadata->shards[i];
        if (shard->state != SHARD_FENCING) continue;
        time_ms due_ms = confirmable_ms(cluster, shard);
        open++;
        confirmable += due_ms <= cluster->now_ms;
        if (due_ms > cluster->now_ms) group_review_at(cluster, due_ms);
    }
    if (open == 0) group->confirmation_count = 0;
    if (confirmable == 0 || (!is_repeated && confirmable == group->confirmed_count)) return;
    group->confirmed_ms = cluster->now_ms;
    group->confirmed_version = version;
    group->confirmed_count = confirmable;
    for (size_t i = 0; i < committed->metadata->shard_count; i++) {
        const struct metadata_shard *shard = &committed->metadata->shards[i];
        if (shard->state == SHARD_FENCING && confirmable_ms(cluster, shard) <= cluster->now_ms)
            confirm(cluster, shard, peers_find(cluster, &leader->node));
    }
}
