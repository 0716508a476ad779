/* The in-sync sets in the metadata: their rules, and their section.
 *
 *   | n 4 | n x shard 2: those that have a set | n 4 | n x (member 2, incarnation 8) |
 *
 * Shards and members are named by their index, in ascending order. */
#include "cluster/consensus/in_sync_set.h"

#include "base/memory.h"
#include "base/number.h"

unsigned shared_sync_copies(const struct shared_items *items)
{
    const struct shared_item *item =
        shared_items_find(items, SHARED_OPTION, BYTES(SHARED_SYNC_COPIES));
    uint64_t copies;
    if (item == NULL || !number_parse_unsigned(item->value, &copies)) return 0;
    return copies <= IN_SYNC_MAX ? (unsigned)copies : 0;
}

bool shared_sync_default(const struct shared_items *items)
{
    return shared_items_have(items, SHARED_OPTION, BYTES(SHARED_SYNC_DEFAULT), BYTES("yes"));
}

/* --- reading --- */

static bool is_in_shard(const struct metadata *metadata, const struct metadata_member *member,
                        const struct metadata_shard *shard)
{
    return member->shard == shard - metadata->shards;
}

void in_sync_set_read(const struct metadata *metadata, const struct metadata_shard *shard,
                      struct processes *set)
{
    set->count = 0;
    for (size_t i = 0; shard->has_in_sync_set && i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->in_sync_incarnation != 0 && is_in_shard(metadata, member, shard))
            processes_add(set,
                          &(struct process){ member->identity.node, member->in_sync_incarnation });
    }
    ensure(set->count <= IN_SYNC_MAX);
}

unsigned in_sync_set_count(const struct metadata *metadata, const struct metadata_shard *shard)
{
    struct processes set;
    in_sync_set_read(metadata, shard, &set);
    return set.count;
}

bool in_sync_set_has(const struct metadata *metadata, const struct process *process)
{
    const struct metadata_member *member = metadata_find_member(metadata, &process->node);
    return member != NULL && process->incarnation != 0 &&
           member->in_sync_incarnation == process->incarnation;
}

bool in_sync_set_binds(const struct metadata *metadata, const struct metadata_shard *shard)
{
    return shard->has_in_sync_set && metadata_shard_has_slots(metadata, shard);
}

bool in_sync_set_can_spare(const struct metadata *metadata, const struct node_id *node)
{
    const struct metadata_member *member = metadata_find_member(metadata, node);
    if (member == NULL || member->in_sync_incarnation == 0) return true;
    const struct metadata_shard *shard = &metadata->shards[member->shard];
    return !in_sync_set_binds(metadata, shard) ||
           in_sync_set_count(metadata, shard) > metadata_sync_copies(metadata);
}

/* Slots may move only to a shard with enough in-sync copies. Two kinds of source shard are exempt:
 * a shard without an in-sync set has acknowledged no synchronous write, and the slots of a vacant
 * shard are taken by an operator, without their keys. */
bool in_sync_set_allows_move(const struct metadata *metadata, const struct metadata_shard *source,
                             const struct metadata_shard *target)
{
    if (source == NULL || target == NULL) return true;
    if (!source->has_in_sync_set || source->state == SHARD_VACANT) return true;
    return in_sync_set_count(metadata, target) >= metadata_sync_copies(metadata);
}

const char *in_sync_set_obstacle(const struct metadata *metadata,
                                 const struct metadata_shard *shard, const struct processes *wanted)
{
    unsigned copies = metadata_sync_copies(metadata);
    if (copies == 0) return "cluster-sync-copies is 0";
    if (shard->state != SHARD_SERVING) return "the shard has no primary";
    if (wanted->count > IN_SYNC_MAX) return "it would have too many members";
    if (!processes_have(wanted,
                        &(struct process){ shard->primary.node, shard->primary.incarnation }))
        return "it would lack the primary";
    for (unsigned i = 0; i < wanted->count; i++) {
        const struct process *process = &wanted->items[i];
        if (process->incarnation == 0 || processes_find_node(wanted, &process->node) != process)
            return "it would not have one process of each node";
        if (metadata_shard_of(metadata, &process->node) != shard)
            return "a node is not in the shard";
    }
    if (wanted->count >= copies) return NULL;
    /* A new in-sync set normally needs cluster-sync-copies members. But the current set may already
     * be smaller, after a recovery or after that option was raised. So accept a set that is too
     * small if it keeps all current members. */
    struct processes old;
    in_sync_set_read(metadata, shard, &old);
    bool only_grows = shard->has_in_sync_set;
    for (unsigned i = 0; i < old.count; i++)
        only_grows &= processes_find_node(wanted, &old.items[i].node) != NULL;
    return only_grows ? NULL : "it would have fewer members than cluster-sync-copies";
}

/* --- changes --- */

void in_sync_set_write(struct metadata *metadata, struct metadata_shard *shard,
                       const struct processes *set)
{
    ensure(set->count <= IN_SYNC_MAX);
    shard->has_in_sync_set = true;
    for (size_t i = 0; i < metadata->member_count; i++) {
        struct metadata_member *member = &metadata->members[i];
        if (!is_in_shard(metadata, member, shard)) continue;
        const struct process *process = processes_find_node(set, &member->identity.node);
        member->in_sync_incarnation = process != NULL ? process->incarnation : 0;
    }
}

/* A primary from outside the in-sync set becomes the set's only member: its data define the shard
 * from now on, and no other process is known to have them. */
void in_sync_set_on_promotion(struct metadata *metadata, struct metadata_shard *shard,
                              const struct node_id *former)
{
    if (!shard->has_in_sync_set) return;
    struct process winner = { shard->primary.node, shard->primary.incarnation };
    struct processes set;
    in_sync_set_read(metadata, shard, &set);
    if (!processes_have(&set, &winner))
        set = (struct processes){ 1, { winner } };
    else if (!node_id_equal(former, &winner.node) && set.count > metadata_sync_copies(metadata))
        processes_remove_node(&set, former);
    in_sync_set_write(metadata, shard, &set);
}

void in_sync_sets_clear(struct metadata *metadata)
{
    for (size_t i = 0; i < metadata->shard_count; i++) metadata->shards[i].has_in_sync_set = false;
    for (size_t i = 0; i < metadata->member_count; i++)
        metadata->members[i].in_sync_incarnation = 0;
}

/* --- encoding --- */

void put_processes(struct buffer *into, const struct processes *set)
{
    ensure(set->count <= IN_SYNC_MAX);
    put_number(into, set->count, 4);
    for (unsigned i = 0; i < set->count; i++) {
        put_id(into, &set->items[i].node);
        put_number(into, set->items[i].incarnation, 8);
    }
}

void take_processes(struct cursor *cursor, struct processes *set)
{
    set->count = take_count(cursor, IN_SYNC_MAX, NODE_ID_SIZE + 8);
    for (unsigned i = 0; i < set->count; i++) {
        take_id(cursor, &set->items[i].node);
        set->items[i].incarnation = take_number(cursor, 8);
    }
}

void put_in_sync_sets(struct buffer *into, const struct metadata *metadata)
{
    size_t shards = 0, members = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        shards += metadata->shards[i].has_in_sync_set;
    if (shards == 0) return;
    put_number(into, shards, 4);
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (metadata->shards[i].has_in_sync_set) put_number(into, i, 2);
    for (size_t i = 0; i < metadata->member_count; i++)
        members += metadata->members[i].in_sync_incarnation != 0;
    put_number(into, members, 4);
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->in_sync_incarnation == 0) continue;
        ensure(member->shard != NO_SHARD && metadata->shards[member->shard].has_in_sync_set);
        put_number(into, i, 2);
        put_number(into, member->in_sync_incarnation, 8);
    }
}

/* Reads the next index of an ascending list. Returns false if the cursor has failed. */
static bool take_index(struct cursor *cursor, size_t count, size_t *lowest, size_t *index)
{
    *index = take_number(cursor, 2);
    if (*index < *lowest || *index >= count) cursor->failed = true;
    *lowest = *index + 1;
    return !cursor->failed;
}

static void take_members(struct cursor *cursor, struct metadata *metadata, uint8_t *sizes)
{
    size_t lowest = 0, index;
    for (uint32_t left = take_count(cursor, metadata->member_count, 10); left > 0; left--) {
        if (!take_index(cursor, metadata->member_count, &lowest, &index)) return;
        struct metadata_member *member = &metadata->members[index];
        member->in_sync_incarnation = take_number(cursor, 8);
        if (member->in_sync_incarnation == 0 || member->shard == NO_SHARD ||
            !metadata->shards[member->shard].has_in_sync_set ||
            ++sizes[member->shard] > IN_SYNC_MAX)
            cursor->failed = true;
    }
}

/* Decodes the shards' in-sync sets into `metadata`. Its shared settings must be decoded already,
 * because the sets are valid only if cluster-sync-copies is set there. */
void take_in_sync_sets(struct cursor *cursor, struct metadata *metadata)
{
    size_t lowest = 0, index;
    for (uint32_t left = take_count(cursor, metadata->shard_count, 2); left > 0; left--) {
        if (!take_index(cursor, metadata->shard_count, &lowest, &index)) return;
        metadata->shards[index].has_in_sync_set = true;
    }
    if (lowest == 0 || metadata_sync_copies(metadata) == 0) cursor->failed = true;
    if (cursor->failed) return;
    uint8_t *sizes = memory_alloc_zero(metadata->shard_count);
    take_members(cursor, metadata, sizes);
    memory_free(sizes);
}
