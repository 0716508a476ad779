/* Plays the moves of a placement through, in rounds, before the first of them begins.
 *
 * That all slots fit in the end does not mean that they can get there: two full shards cannot
 * exchange slots. So the shards that stay make room first. If they block each other, one of them
 * puts slots on a leaving shard for a while. Then the leaving shards are emptied. */
#include "cluster/planner/move_order.h"

#define ROUNDS_MAX 64

struct played_shard {
    uint64_t bytes, allowed_bytes;
    uint64_t coming_bytes; /* from leaving shards */
    unsigned slots;
    bool is_awaited; /* a slot has yet to move to it */
};

struct play {
    const struct census *census;
    const uint16_t *targets;
    const struct slot_set *movable;
    struct played_shard *shards;                           /* owned */
    uint16_t owners[SLOT_COUNT], first_owners[SLOT_COUNT]; /* now, and after the first round */
};

static bool is_on_leaving(const struct play *play, unsigned slot)
{
    return play->census->shards[play->owners[slot]].is_leaving;
}

static bool try_move(struct play *play, unsigned slot, uint16_t to)
{
    struct played_shard *source = &play->shards[play->owners[slot]], *target = &play->shards[to];
    uint64_t bytes = census_slot_bytes(play->census, slot);
    if (bytes > 0 && target->bytes + bytes > target->allowed_bytes) return false;
    if (source->slots == 1 && !is_on_leaving(play, slot)) return false;
    source->bytes -= bytes;
    source->slots--;
    target->bytes += bytes;
    target->slots++;
    play->owners[slot] = to;
    return true;
}

static bool move_what_fits(struct play *play, bool from_leaving)
{
    bool has_moved = false;
    for (unsigned slot = SLOT_COUNT; slot-- > 0;) {
        if (play->owners[slot] == play->targets[slot] || is_on_leaving(play, slot) != from_leaving)
            continue;
        if (from_leaving || play->movable == NULL || slot_set_has(play->movable, slot))
            has_moved |= try_move(play, slot, play->targets[slot]);
    }
    return has_moved;
}

/* Returns whether the slots of the leaving shards all fit into their targets now. */
static bool review(struct play *play)
{
    for (size_t i = 0; i < play->census->shard_count; i++) {
        play->shards[i].coming_bytes = 0;
        play->shards[i].is_awaited = false;
    }
    bool do_all_fit = true;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint64_t bytes = census_slot_bytes(play->census, slot);
        if (play->owners[slot] == play->targets[slot] || bytes == 0) continue;
        struct played_shard *target = &play->shards[play->targets[slot]];
        target->is_awaited = true;
        if (!is_on_leaving(play, slot)) continue;
        target->coming_bytes += bytes;
        do_all_fit &= target->bytes + target->coming_bytes <= target->allowed_bytes;
    }
    return do_all_fit;
}

/* One shard that others wait for puts the slots that it cannot get rid of on `refuge`. */
static bool detour_to(struct play *play, uint16_t refuge)
{
    uint16_t source = NO_SHARD;
    for (unsigned slot = SLOT_COUNT; slot-- > 0;) {
        uint16_t owner = play->owners[slot];
        if (owner == play->targets[slot] || !play->shards[owner].is_awaited) continue;
        if ((source == NO_SHARD || source == owner) && try_move(play, slot, refuge)) source = owner;
    }
    return source != NO_SHARD;
}

static bool detour(struct play *play)
{
    const struct census *census = play->census;
    SHARDS_EACH(census, shard)
    {
        uint16_t index = (uint16_t)(shard - census->shards);
        bool may_take =
            shard->is_leaving && play->shards[index].slots > 0 && shard->copies >= census->least;
        if (may_take && detour_to(play, index)) return true;
    }
    return false;
}

bool move_order_narrow(const struct census *census, uint16_t *targets,
                       const struct slot_set *movable)
{
    struct play *play = memory_alloc(sizeof(*play));
    play->census = census;
    play->targets = targets;
    play->movable = movable;
    play->shards = memory_alloc_zero(census->shard_count * sizeof(*play->shards));
    memcpy(play->owners, census->input->metadata->owners, sizeof(play->owners));
    SHARDS_EACH(census, shard)
    {
        if (!shard_is_used(shard)) continue;
        play->shards[shard - census->shards] =
            (struct played_shard){ shard->bytes, shard_bytes_allowed(shard),
                                   .slots = shard->slots };
    }
    unsigned round = 0;
    bool is_done = review(play);
    for (; !is_done && round < ROUNDS_MAX; round++, is_done = review(play)) {
        bool has_moved = move_what_fits(play, false) || (movable == NULL && detour(play)) ||
                         move_what_fits(play, true);
        if (!has_moved) break;
        if (round == 0) memcpy(play->first_owners, play->owners, sizeof(play->owners));
    }
    /* Moves that only even the loads out come last, since they use up room. */
    bool has_first = round > 0 || move_what_fits(play, true);
    if (is_done && has_first)
        memcpy(targets, round > 0 ? play->first_owners : play->owners, sizeof(play->owners));
    memory_free(play->shards);
    memory_free(play);
    return is_done;
}
