/* The metadata's tables, and their encoding. Equal metadata have equal bytes.
 *
 *   | format 1 | group number 8 | founder 40 | phase 1 | is self-formed 1 | leader 40 |
 *   | highest epoch 8 | members' revision 8 |
 *   | n 4 | n x member | n 4 | n x shard | n 4 | n x (length 2, shard 2): runs of slots |
 *
 *   member  | identity 48 | shard 2 | is witness 1 |
 *   shard   | id 40 | revision 8 | config epoch 8 | state 1 | tenure | has successor 1 | [tenure] |
 *           | minimum: epoch 8, offset 8 |
 *   tenure  | node id 40 | incarnation 8 | version 8 | */
#include "cluster/consensus/metadata.h"

#include "base/memory.h"
#include <stdlib.h>

#define MEMBER_SIZE    (NODE_ID_SIZE + 8 + 2 + 1)
#define TENURE_SIZE    (NODE_ID_SIZE + 8 + 8)
#define SHARD_SIZE_MIN (NODE_ID_SIZE + 8 + 8 + 1 + TENURE_SIZE + 1 + 16)
#define RUN_SIZE       4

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
    return clone;
}

void metadata_destroy(struct metadata *metadata)
{
    memory_free(metadata->shards);
    memory_free(metadata->members);
    memory_free(metadata);
}

/* --- members and shards --- */

/* The index of the first member whose id is not below this one. */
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

/* --- writing --- */

static void put_tenure(struct buffer *into, const struct tenure *tenure)
{
    put_id(into, &tenure->node);
    put_number(into, tenure->incarnation, 8);
    put_number(into, tenure->version, 8);
}

static void put_shard(struct buffer *into, const struct metadata_shard *shard)
{
    put_id(into, &shard->id);
    put_number(into, shard->revision, 8);
    put_number(into, shard->config_epoch, 8);
    put_number(into, shard->state, 1);
    put_tenure(into, &shard->primary);
    put_number(into, !node_id_is_none(&shard->successor.node), 1);
    if (!node_id_is_none(&shard->successor.node)) put_tenure(into, &shard->successor);
    put_number(into, shard->minimum.epoch, 8);
    put_number(into, shard->minimum.offset, 8);
}

static void put_owners(struct buffer *into, const uint16_t *owners)
{
    unsigned runs = 1;
    for (unsigned slot = 1; slot < SLOT_COUNT; slot++) runs += owners[slot] != owners[slot - 1];
    put_number(into, runs, 4);
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        for (end = first + 1; end < SLOT_COUNT && owners[end] == owners[first];) end++;
        put_number(into, end - first, 2);
        put_number(into, owners[first], 2);
    }
}

void metadata_write(const struct metadata *metadata, struct buffer *into)
{
    put_number(into, METADATA_FORMAT, 1);
    put_number(into, metadata->group.number, 8);
    put_id(into, &metadata->group.founder);
    put_number(into, metadata->group.phase, 1);
    put_number(into, metadata->group.is_self_formed, 1);
    put_id(into, &metadata->leader);
    put_number(into, metadata->highest_epoch, 8);
    put_number(into, metadata->members_revision, 8);
    put_number(into, metadata->member_count, 4);
    for (size_t i = 0; i < metadata->member_count; i++) {
        put_voter_identity(into, &metadata->members[i].identity);
        put_number(into, metadata->members[i].shard, 2);
        put_number(into, metadata->members[i].is_witness, 1);
    }
    put_number(into, metadata->shard_count, 4);
    for (size_t i = 0; i < metadata->shard_count; i++) put_shard(into, &metadata->shards[i]);
    put_owners(into, metadata->owners);
}

/* --- reading --- */

static void take_members(struct cursor *cursor, struct metadata *metadata)
{
    metadata->member_count = take_count(cursor, METADATA_MEMBERS_MAX, MEMBER_SIZE);
    if (metadata->member_count == 0) return;
    metadata->members = memory_alloc_zero(metadata->member_count * sizeof(*metadata->members));
    for (size_t i = 0; i < metadata->member_count; i++) {
        struct metadata_member *member = &metadata->members[i];
        take_voter_identity(cursor, &member->identity);
        member->shard = (uint16_t)take_number(cursor, 2);
        member->is_witness = take_bool(cursor);
        if (member->is_witness != (member->shard == NO_SHARD)) cursor->failed = true;
        if (i > 0 && node_id_compare(&member[-1].identity.node, &member->identity.node) >= 0)
            cursor->failed = true;
    }
}

static void take_tenure(struct cursor *cursor, struct tenure *tenure)
{
    take_id(cursor, &tenure->node);
    tenure->incarnation = take_number(cursor, 8);
    tenure->version = take_stamp_number(cursor);
}

static void take_shards(struct cursor *cursor, struct metadata *metadata)
{
    metadata->shard_count = take_count(cursor, metadata->member_count, SHARD_SIZE_MIN);
    if (metadata->shard_count == 0) return;
    metadata->shards = memory_alloc_zero(metadata->shard_count * sizeof(*metadata->shards));
    for (size_t i = 0; i < metadata->shard_count; i++) {
        struct metadata_shard *shard = &metadata->shards[i];
        take_id(cursor, &shard->id);
        shard->revision = take_stamp_number(cursor);
        shard->config_epoch = take_stamp_number(cursor);
        uint64_t state = take_number(cursor, 1);
        if (state >= SHARD_STATE_COUNT) cursor->failed = true;
        shard->state = cursor->failed ? SHARD_VACANT : (enum shard_state)state;
        take_tenure(cursor, &shard->primary);
        if (take_bool(cursor)) take_tenure(cursor, &shard->successor);
        shard->minimum.epoch = take_number(cursor, 8);
        shard->minimum.offset = take_number(cursor, 8);
    }
}

static void take_owners(struct cursor *cursor, struct metadata *metadata)
{
    unsigned slot = 0;
    for (uint32_t runs = take_count(cursor, SLOT_COUNT, RUN_SIZE); runs > 0; runs--) {
        unsigned length = (unsigned)take_number(cursor, 2);
        uint16_t owner = (uint16_t)take_number(cursor, 2);
        bool is_valid = length > 0 && length <= SLOT_COUNT - slot &&
                        (owner == NO_SHARD || owner < metadata->shard_count) &&
                        (slot == 0 || owner != metadata->owners[slot - 1]);
        if (!is_valid) cursor->failed = true;
        if (cursor->failed) return;
        while (length-- > 0) metadata->owners[slot++] = owner;
    }
    if (slot != SLOT_COUNT) cursor->failed = true;
}

static int compare_ids(const void *a, const void *b)
{
    return node_id_compare(a, b);
}

static bool has_unique_shard_ids(const struct metadata *metadata)
{
    if (metadata->shard_count < 2) return true;
    struct node_id *ids = memory_alloc(metadata->shard_count * sizeof(*ids));
    for (size_t i = 0; i < metadata->shard_count; i++) ids[i] = metadata->shards[i].id;
    qsort(ids, metadata->shard_count, sizeof(*ids), compare_ids);
    bool is_unique = true;
    for (size_t i = 1; i < metadata->shard_count; i++)
        is_unique &= !node_id_equal(&ids[i - 1], &ids[i]);
    memory_free(ids);
    return is_unique;
}

static bool has_valid_tenures(const struct metadata *metadata, const struct metadata_shard *shard)
{
    bool is_primary_in = metadata_shard_of(metadata, &shard->primary.node) == shard;
    if (!is_primary_in && shard->state != SHARD_VACANT) return false;
    if (node_id_is_none(&shard->successor.node)) return true;
    return shard->state == SHARD_FENCING &&
           metadata_shard_of(metadata, &shard->successor.node) == shard;
}

/* Every index names a shard, every shard has a member, and its tenures belong to its members. */
static bool is_consistent(const struct metadata *metadata)
{
    uint8_t has_member[METADATA_MEMBERS_MAX / 8] = { 0 };
    for (size_t i = 0; i < metadata->member_count; i++) {
        uint16_t index = metadata->members[i].shard;
        if (index == NO_SHARD) continue;
        if (index >= metadata->shard_count) return false;
        has_member[index / 8] |= (uint8_t)(1u << index % 8);
    }
    for (size_t i = 0; i < metadata->shard_count; i++) {
        const struct metadata_shard *shard = &metadata->shards[i];
        if (!(has_member[i / 8] >> i % 8 & 1)) return false;
        if (shard->config_epoch > metadata->highest_epoch) return false;
        if (!has_valid_tenures(metadata, shard)) return false;
    }
    return has_unique_shard_ids(metadata);
}

enum err metadata_read(struct bytes bytes, struct metadata **metadata)
{
    struct cursor cursor = { .left = bytes };
    uint64_t format = take_number(&cursor, 1);
    if (format != METADATA_FORMAT)
        return format > METADATA_FORMAT ? ERR_UNSUPPORTED : ERR_MALFORMED;
    struct metadata_group group = { .number = take_stamp_number(&cursor) };
    take_id(&cursor, &group.founder);
    uint64_t phase = take_number(&cursor, 1);
    if (cursor.failed || phase >= GROUP_PHASE_COUNT) return ERR_MALFORMED;
    group.phase = (enum group_phase)phase;

    group.is_self_formed = take_bool(&cursor);
    struct metadata *read = metadata_create(&group);
    take_id(&cursor, &read->leader);
    read->highest_epoch = take_stamp_number(&cursor);
    read->members_revision = take_stamp_number(&cursor);
    take_members(&cursor, read);
    take_shards(&cursor, read);
    take_owners(&cursor, read);
    if (cursor_end(&cursor) || !is_consistent(read)) {
        metadata_destroy(read);
        return ERR_MALFORMED;
    }
    *metadata = read;
    return ERR_NONE;
}
