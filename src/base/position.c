/* Which of two copies of a shard's data is better. Elections, planned failovers, recoveries and
 * eir-cli --cluster recover all ask rank_copies.
 *
 * An offset alone says nothing: a replica that comes from another shard, or was ahead of the winner
 * of the last election, has a high one and the wrong data. So a position is (epoch, offset), in
 * that order, and a node with another shard's data or with none has no position at all. */
#include "base/position.h"

#include <string.h>

static int compare_numbers(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

static uint64_t offset_as_shown(const struct position *position)
{
    return position->is_attached ? position->offset : 0;
}

int position_compare(const struct position *a, const struct position *b)
{
    /* A node that reports no data epoch ranks replicas only by the replication offsets in bus
     * headers. All nodes must rank replicas alike, so compare with such a node in the same way. */
    if (a->is_offset_only || b->is_offset_only)
        return compare_numbers(offset_as_shown(a), offset_as_shown(b));
    if (!a->exists || !b->exists) return compare_numbers(a->exists, b->exists);
    /* Two positions with the same replication id share one history, so compare only their offsets.
     * Their data epochs may differ merely because a file did not record the epoch. */
    bool is_one_history = memcmp(a->history_id, b->history_id, sizeof(a->history_id)) == 0;
    int order = is_one_history ? 0 : data_epoch_compare(&a->epoch, &b->epoch);
    return order != 0 ? order : compare_numbers(a->offset, b->offset);
}

static const unsigned ignored[] = {
    /* Nodes see only the offset of a Valkey replica, and must rank it as it ranks itself. Between
     * two Eir nodes the positions already put a copy with data first. */
    [RANK_FOR_ELECTION] = 1u << RANK_HAS_DATA,
    /* A recovery must also find the newest writes in a diverged copy, to know what it gives up. */
    [RANK_FOR_RECOVERY] = 1u << RANK_HAS_DATA | 1u << RANK_NOT_DIVERGED,
    /* The tool asks each node for its keys, and so sees data that have no offset. */
    [RANK_FOR_OPERATOR] = 0,
};

/* Room and indexes are an advantage only for a replica that can also catch up. */
static bool has_more_room(const struct ranked_copy *a, const struct ranked_copy *b)
{
    return b->lacks_room && !a->lacks_room && a->is_streaming;
}

static bool has_better_indexes(const struct ranked_copy *a, const struct ranked_copy *b)
{
    return b->builds_indexes && !a->builds_indexes && a->is_streaming;
}

struct ranking rank_copies(const struct ranked_copy *a, const struct ranked_copy *b,
                           enum rank_purpose purpose)
{
    const struct position *first = &a->position, *second = &b->position;
    /* Each order is positive if `a` is better in that respect. */
    const int orders[RANK_EQUAL] = {
        [RANK_NOT_DECLINED] = compare_numbers(b->declined_at, a->declined_at),
        [RANK_HAS_ROOM] = has_more_room(a, b) - has_more_room(b, a),
        [RANK_HAS_INDEXES] = has_better_indexes(a, b) - has_better_indexes(b, a),
        [RANK_HAS_DATA] = first->exists - second->exists,
        [RANK_NOT_DIVERGED] = second->has_diverged - first->has_diverged,
        [RANK_NEWER] = position_compare(first, second),
        [RANK_PRIMARY] = a->is_primary - b->is_primary,
        [RANK_ELIGIBLE] = a->is_eligible - b->is_eligible,
        [RANK_PRIORITY] = compare_numbers(b->priority, a->priority),
        [RANK_LOWER_ID] = memcmp(b->id, a->id, sizeof(a->id)),
    };
    for (enum rank_reason reason = 0; reason < RANK_EQUAL; reason++)
        if (orders[reason] != 0 && !(ignored[purpose] & 1u << reason))
            return (struct ranking){ orders[reason] > 0, reason };
    return (struct ranking){ false, RANK_EQUAL };
}
