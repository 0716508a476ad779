/* The encoding of the shape.
 *
 *   | wanted: shards 2, replicas 2 | spent options 2, 2 | rebalances 1 |
 *   | pause 4, version 8 | resting: version 8, slots | pinned slots |
 *   | n 4 | n x (shard 2, mark 1) | n 4 | n x draining member 2 |
 *
 * Shards and members are named by their index, in ascending order. */
#include "cluster/consensus/metadata.h"

void put_shape_size(struct buffer *into, struct shape_size size)
{
    put_number(into, size.shards, 2);
    put_number(into, size.replicas, 2);
}

struct shape_size take_shape_size(struct cursor *cursor)
{
    struct shape_size size;
    size.shards = (uint16_t)take_number(cursor, 2);
    size.replicas = (uint16_t)take_number(cursor, 2);
    if (size.shards > SHAPE_SHARDS_MAX || size.replicas > SHAPE_REPLICAS_MAX) cursor->failed = true;
    return size;
}

static bool is_blank(const struct metadata_shape *shape)
{
    return !shape->rebalances && (shape->wanted.shards | shape->wanted.replicas) == 0 &&
           (shape->spent_options.shards | shape->spent_options.replicas) == 0 &&
           (shape->pause_s | shape->pause_version | shape->resting_version) == 0 &&
           slot_set_is_empty(&shape->resting) && slot_set_is_empty(&shape->pinned);
}

void put_shape(struct buffer *into, const struct metadata *metadata)
{
    const struct metadata_shape *shape = &metadata->shape;
    size_t marked = 0, draining = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        marked += metadata->shards[i].mark != MARK_NONE;
    for (size_t i = 0; i < metadata->member_count; i++)
        draining += metadata->members[i].is_draining;
    if (is_blank(shape) && marked + draining == 0) return;
    put_shape_size(into, shape->wanted);
    put_shape_size(into, shape->spent_options);
    put_number(into, shape->rebalances, 1);
    put_number(into, shape->pause_s, 4);
    put_number(into, shape->pause_version, 8);
    put_number(into, shape->resting_version, 8);
    put_slots(into, &shape->resting);
    put_slots(into, &shape->pinned);
    put_number(into, marked, 4);
    for (size_t i = 0; i < metadata->shard_count; i++) {
        if (metadata->shards[i].mark == MARK_NONE) continue;
        put_number(into, i, 2);
        put_number(into, metadata->shards[i].mark, 1);
    }
    put_number(into, draining, 4);
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].is_draining) put_number(into, i, 2);
}

/* Reads the next index of a strictly ascending list. `*lowest` is the smallest index allowed: one
 * more than the previous index. */
static size_t take_index(struct cursor *cursor, size_t *lowest, size_t count)
{
    size_t index = take_number(cursor, 2);
    if (index < *lowest || index >= count) cursor->failed = true;
    *lowest = index + 1;
    return index;
}

void take_shape(struct cursor *cursor, struct metadata *metadata)
{
    struct metadata_shape *shape = &metadata->shape;
    shape->wanted = take_shape_size(cursor);
    shape->spent_options = take_shape_size(cursor);
    shape->rebalances = take_bool(cursor);
    shape->pause_s = (uint32_t)take_number(cursor, 4);
    shape->pause_version = take_stamp_number(cursor);
    shape->resting_version = take_stamp_number(cursor);
    take_slots(cursor, &shape->resting);
    take_slots(cursor, &shape->pinned);
    size_t lowest_shard = 0, lowest_member = 0;
    for (uint32_t left = take_count(cursor, metadata->shard_count, 3); left > 0; left--) {
        size_t index = take_index(cursor, &lowest_shard, metadata->shard_count);
        uint64_t mark = take_number(cursor, 1);
        if (mark == MARK_NONE || mark >= SHARD_MARK_COUNT) cursor->failed = true;
        if (cursor->failed) return;
        metadata->shards[index].mark = (enum shard_mark)mark;
    }
    for (uint32_t left = take_count(cursor, metadata->member_count, 2); left > 0; left--) {
        size_t index = take_index(cursor, &lowest_member, metadata->member_count);
        if (cursor->failed) return;
        metadata->members[index].is_draining = true;
    }
    if (is_blank(shape) && lowest_shard + lowest_member == 0) cursor->failed = true;
}
