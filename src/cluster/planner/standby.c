/* At a standby, finds for each shard its counterpart in the active cluster, whose slots it is to
 * have. slots.c then moves each slot to the shard with the right counterpart.
 *
 * The shards with the most common slots are matched first. A move only adds to the common slots of
 * matched shards, so every later plan finds the same matches, and no slot moves twice. */
#include "cluster/planner/internal.h"

#include <stdlib.h>

struct overlap {
    uint16_t shard, counterpart, slot_count;
};

static int compare_overlaps(const void *first, const void *second)
{
    const struct overlap *a = first, *b = second;
    if (a->slot_count != b->slot_count) return b->slot_count - a->slot_count;
    return a->shard != b->shard ? a->shard - b->shard : a->counterpart - b->counterpart;
}

/* Counts the common slots of each two shards that have any. Returns how many such pairs there are,
 * the largest first. */
static size_t find_overlaps(const struct census *census, struct overlap overlaps[SLOT_COUNT])
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        overlaps[slot] = (struct overlap){ census->input->metadata->owners[slot],
                                           census->active->shards[slot], 1 };
    qsort(overlaps, SLOT_COUNT, sizeof(*overlaps), compare_overlaps);
    size_t count = 1;
    for (unsigned i = 1; i < SLOT_COUNT; i++) {
        struct overlap *last = &overlaps[count - 1];
        if (last->shard == overlaps[i].shard && last->counterpart == overlaps[i].counterpart)
            last->slot_count++;
        else
            overlaps[count++] = overlaps[i];
    }
    qsort(overlaps, count, sizeof(*overlaps), compare_overlaps);
    return count;
}

static void match(struct census *census, struct census_shard *shard, unsigned counterpart)
{
    if (!shard_stays(shard) || shard->is_matched || census->matches[counterpart] != NULL) return;
    shard->is_matched = true;
    census->matches[counterpart] = shard;
}

void standby_match_shards(struct census *census)
{
    unsigned wanted = census->active->shard_count;
    census->matches = memory_alloc_zero(wanted * sizeof(struct census_shard *));
    struct overlap *overlaps = memory_alloc(SLOT_COUNT * sizeof(*overlaps));
    for (size_t i = 0, count = find_overlaps(census, overlaps); i < count; i++)
        if (overlaps[i].shard != NO_SHARD)
            match(census, &census->shards[overlaps[i].shard], overlaps[i].counterpart);
    memory_free(overlaps);
    /* New shards have no slots in common with any. */
    unsigned counterpart = 0;
    SHARDS_EACH(census, shard)
    {
        while (counterpart < wanted && census->matches[counterpart] != NULL) counterpart++;
        if (counterpart < wanted) match(census, shard, counterpart);
    }
}

/* A standby copies nothing until it has the active cluster's shards. So if nodes are missing, a new
 * shard takes replicas from the others, as long as each could still fail over and confirm
 * synchronous writes. Once it has a slot, the wanted size counts again. */
void standby_share_nodes(struct census *census)
{
    unsigned nodes = (unsigned)census->spare_count, serving = 0;
    SHARDS_EACH(census, shard)
    {
        if (shard_is_used(shard)) nodes += shard->kept;
        serving += shard->slots > 0;
    }
    unsigned wanted = census->active->shard_count;
    unsigned least = MAX(census->least, shared_sync_copies(&census->input->metadata->shared.items));
    if (serving >= wanted) return;
    if (nodes >= wanted * least)
        census->size = MIN(census->size, nodes / wanted);
    else if (least < census->size)
        plan_wait(census, "needs %u more node%s to copy again", wanted * least - nodes,
                  wanted * least - nodes == 1 ? "" : "s");
}
