/* The encoding of the metadata. Equal metadata have equal bytes.
 *
 *   | format 1 | group number 8 | founder 40 | phase 1 | is self-formed 1 | leader 40 |
 *   | highest epoch 8 | members' revision 8 |
 *   | n 4 | n x member | n 4 | n x shard | n 4 | n x (length 2, shard 2): runs of slots |
 *   | sections |
 *
 *   member  | identity 48 | shard 2 | is witness 1 |
 *   shard   | id 40 | revision 8 | config epoch 8 | state 1 | tenure | has successor 1 | [tenure] |
 *           | minimum: epoch 8, offset 8 |
 *   tenure  | node id 40 | incarnation 8 | version 8 |
 *   section | tag 1 | size 4 | bytes |
 *
 * A section holds what only some clusters use. It is left out if it would say nothing, and tags
 * ascend. An unknown tag is a later format. */
#include "cluster/consensus/metadata.h"

#include "base/memory.h"
#include "cluster/consensus/in_sync_set.h"
#include <stdlib.h>

#define MEMBER_SIZE    (NODE_ID_SIZE + 8 + 2 + 1)
#define TENURE_SIZE    (NODE_ID_SIZE + 8 + 8)
#define SHARD_SIZE_MIN (NODE_ID_SIZE + 8 + 8 + 1 + TENURE_SIZE + 1 + 16)
#define RUN_SIZE       4

/* The encoder (`put`) and decoder (`take`) of each optional section of the metadata, indexed by the
 * section's tag. `put` writes nothing if its section is to be left out. */
static const struct {
    void (*put)(struct buffer *into, const struct metadata *metadata);
    void (*take)(struct cursor *cursor, struct metadata *metadata);
} sections[] = {
    [1] = { put_shape, take_shape },
    [2] = { put_names, take_names },
    [4] = { put_shared, take_shared },
    [5] = { put_in_sync_sets, take_in_sync_sets },
};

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

static void put_sections(struct buffer *into, const struct metadata *metadata)
{
    for (size_t tag = 0; tag < COUNT_OF(sections); tag++) {
        struct buffer section = { 0 };
        if (sections[tag].put != NULL) sections[tag].put(&section, metadata);
        if (section.size > 0) {
            put_number(into, tag, 1);
            put_number(into, section.size, 4);
            buffer_append(into, buffer_bytes(&section));
        }
        buffer_fini(&section);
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
    put_sections(into, metadata);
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

static enum err take_sections(struct cursor *cursor, struct metadata *metadata)
{
    for (uint64_t last = 0; !cursor->failed && cursor->left.size > 0;) {
        uint64_t tag = take_number(cursor, 1);
        size_t size = take_count(cursor, CONSENSUS_DATA_MAX, 1);
        const char *data = take(cursor, size);
        if (cursor->failed || size == 0 || tag <= last) return ERR_MALFORMED;
        if (tag >= COUNT_OF(sections) || sections[tag].take == NULL) return ERR_UNSUPPORTED;
        struct cursor section = { .left = bytes_of(data, size) };
        sections[tag].take(&section, metadata);
        if (cursor_end(&section)) return ERR_MALFORMED;
        last = tag;
    }
    return cursor_end(cursor);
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

/* Checks decoded metadata: every shard index is valid, every shard has a member, and a shard's
 * primary and its successor are members of that shard. */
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
    bool is_valid = !cursor.failed && is_consistent(read);
    enum err err = is_valid ? take_sections(&cursor, read) : ERR_MALFORMED;
    if (err) {
        metadata_destroy(read);
        return err;
    }
    *metadata = read;
    return ERR_NONE;
}
