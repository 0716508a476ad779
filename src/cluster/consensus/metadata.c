/* The metadata's tables of members and shards. */
#include "cluster/consensus/metadata.h"

#include "base/memory.h"

struct metadata *metadata_create(const struct metadata_group *group)
{
    struct metadata *metadata = memory_alloc_zero(sizeof(*metadata));
    metadata->group = *group;
    metadata->leader = group->founder;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) metadata->owners[slot] = NO_SHARD;
    return metadata;
}

static void *copy_rows(const void *rows, size_t size)
{
    return size > 0 ? memcpy(memory_alloc(size), rows, size) : NULL;
}

struct metadata *metadata_clone(const struct metadata *metadata)
{
    struct metadata *clone = copy_rows(metadata, sizeof(*metadata));
    clone->members = copy_rows(metadata->members, metadata->member_count * sizeof(*clone->members));
    clone->shards = copy_rows(metadata->shards, metadata->shard_count * sizeof(*clone->shards));
    clone->shared.items = shared_items_clone(&metadata->shared.items);
    return clone;
}

void metadata_destroy(struct metadata *metadata)
{
    shared_items_fini(&metadata->shared.items);
    memory_free(metadata->shards);
    memory_free(metadata->members);
    memory_free(metadata);
}

/* --- members and shards --- */

/* The index of the first member whose id is not below `node`. */
static size_t member_place(const struct metadata *metadata, const struct node_id *node)
{
    size_t low = 0, high = metadata->member_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (node_id_compare(&metadata->members[middle].identity.node, node) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct metadata_member *metadata_find_member(const struct metadata *metadata,
                                             const struct node_id *node)
{
    size_t at = member_place(metadata, node);
    if (at == metadata->member_count) return NULL;
    struct metadata_member *member = &metadata->members[at];
    return node_id_equal(&member->identity.node, node) ? member : NULL;
}

struct metadata_shard *metadata_find_shard(const struct metadata *metadata,
                                           const struct node_id *id)
{
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (node_id_equal(&metadata->shards[i].id, id)) return &metadata->shards[i];
    return NULL;
}

struct metadata_member *metadata_add_member(struct metadata *metadata,
                                            const struct voter_identity *identity)
{
    ensure(metadata->member_count < METADATA_MEMBERS_MAX);
    ensure(metadata_find_member(metadata, &identity->node) == NULL);
    size_t at = member_place(metadata, &identity->node);
    size_t size = sizeof(*metadata->members);
    metadata->members = memory_realloc(metadata->members, (metadata->member_count + 1) * size);
    struct metadata_member *member = &metadata->members[at];
    memmove(member + 1, member, (metadata->member_count++ - at) * size);
    *member = (struct metadata_member){ .identity = *identity, .shard = NO_SHARD };
    return member;
}

void metadata_remove_member(struct metadata *metadata, struct metadata_member *member)
{
    size_t at = (size_t)(member - metadata->members);
    ensure(at < metadata->member_count);
    memmove(member, member + 1, (--metadata->member_count - at) * sizeof(*member));
}

struct metadata_shard *metadata_add_shard(struct metadata *metadata, const struct node_id *id,
                                          struct metadata_member *member,
                                          const struct tenure *tenure)
{
    ensure(!member->is_witness && node_id_equal(&member->identity.node, &tenure->node));
    ensure(metadata->shard_count <= metadata->member_count);
    member->shard = (uint16_t)metadata->shard_count++;
    member->in_sync_incarnation = 0;
    metadata->shards =
        memory_realloc(metadata->shards, metadata->shard_count * sizeof(*metadata->shards));
    metadata->shards[member->shard] =
        (struct metadata_shard){ .id = *id, .revision = tenure->version, .primary = *tenure };
    return &metadata->shards[member->shard];
}

struct metadata_shard *metadata_shard_of(const struct metadata *metadata,
                                         const struct node_id *node)
{
    const struct metadata_member *member = metadata_find_member(metadata, node);
    return member != NULL && member->shard != NO_SHARD ? &metadata->shards[member->shard] : NULL;
}

bool metadata_shard_has_slots(const struct metadata *metadata, const struct metadata_shard *shard)
{
    size_t index = (size_t)(shard - metadata->shards);
    ensure(index < metadata->shard_count);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (metadata->owners[slot] == index) return true;
    return false;
}

static void renumber(uint16_t *index, uint16_t removed)
{
    if (*index == removed)
        *index = NO_SHARD;
    else if (*index != NO_SHARD && *index > removed)
        (*index)--;
}

void metadata_remove_shard_if_empty(struct metadata *metadata, uint16_t index)
{
    ensure(index < metadata->shard_count);
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].shard == index) return;
    struct metadata_shard *shard = &metadata->shards[index];
    memmove(shard, shard + 1, (--metadata->shard_count - index) * sizeof(*shard));
    for (size_t i = 0; i < metadata->member_count; i++)
        renumber(&metadata->members[i].shard, index);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) renumber(&metadata->owners[slot], index);
}
