/* Carries operators' settings over from an abandoned consensus group to the next: the wanted
 * numbers of shards and replicas, the pinned slots, the planner's pause and the draining members.
 * The node that founds the next group copies them from the last metadata that it had.
 *
 * Nothing is carried over if consensus mode was switched off. Classic mode may then last for years,
 * and the planner would undo what was built by hand meanwhile. */
#include "cluster/group/internal.h"

/* The version of the first metadata after the cluster enters consensus mode. */
#define FIRST_VERSION 1

/* When a consensus group is abandoned, keeps its last metadata in `abandoned`, for use by the next
 * group. `last_value` cannot serve for that, because even a cancelled attempt to found the next
 * group overwrites it. */
void declarations_keep(struct cluster *cluster, enum group_standing standing)
{
    struct group *group = cluster->group;
    if (standing == STANDING_CANCELLED) return;
    consensus_value_assign(&group->abandoned,
                           standing == STANDING_ABANDONED ? group->last_value : NULL);
}

/* Whether the other nodes have entered consensus mode anew, and left it again, while this node was
 * away. */
static bool is_outdated(const struct cluster *cluster, const struct metadata *old)
{
    PEERS_EACH(cluster, peer)
    {
        enum group_standing standing = peer->group.status.standing;
        bool has_begun = standing == STANDING_OFF || standing == STANDING_ABANDONED;
        if (has_begun && peer->group.status_number > old->group.number) return true;
    }
    return false;
}

static uint16_t count_shards_with_slots(const struct metadata *metadata)
{
    uint16_t count = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        count += metadata_shard_has_slots(metadata, &metadata->shards[i]);
    return count;
}

/* Copies the wanted numbers of shards and replicas from an old consensus group's metadata to a new
 * group's. A lost shard does not lower the wanted number. Shards added by hand in between raise it,
 * so that the planner does not empty them. */
static void inherit_shape(const struct metadata *old, struct metadata *metadata)
{
    struct metadata_shape *shape = &metadata->shape;
    *shape = old->shape;
    shape->pause_version = MIN(shape->pause_version, FIRST_VERSION);
    shape->resting_version = MIN(shape->resting_version, FIRST_VERSION);
    uint16_t shards = count_shards_with_slots(metadata);
    if (shape->wanted.shards > 0 && shards > count_shards_with_slots(old))
        shape->wanted.shards = MAX(shape->wanted.shards, shards);
}

void declarations_inherit(const struct cluster *cluster, struct metadata *metadata)
{
    ensure(metadata->group.phase == GROUP_PREPARING);
    const struct consensus_value *value = cluster->group->abandoned;
    struct metadata *old;
    if (value == NULL || metadata_read(consensus_value_bytes(value), &old)) return;
    if (is_outdated(cluster, old)) {
        metadata_destroy(old);
        return;
    }
    inherit_shape(old, metadata);
    for (size_t i = 0; i < old->member_count; i++) {
        const struct metadata_member *former = &old->members[i];
        struct metadata_member *member = metadata_find_member(metadata, &former->identity.node);
        if (member != NULL) member->is_draining = former->is_draining;
    }
    /* Copy whether each shard is being filled or is leaving, from the metadata that were in force
     * when consensus mode was abandoned. Otherwise a new shard with half of its slots would count
     * as complete. */
    for (size_t i = 0; i < old->shard_count; i++) {
        struct metadata_shard *shard = metadata_find_shard(metadata, &old->shards[i].id);
        if (shard != NULL) shard->mark = old->shards[i].mark;
    }
    metadata_destroy(old);
}
