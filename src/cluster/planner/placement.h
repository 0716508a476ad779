/* Where each slot should be: the one rule by which growing, shrinking and balancing move slots.
 *
 * A shard's *load* is the part of its capacity that its slots take. The placement makes the
 * greatest load about as low as it can be, and moves few bytes for that. Within that bound it
 * prefers equal numbers of slots, since future keys fall evenly. */
#ifndef EIR_CLUSTER_PLANNER_PLACEMENT_H
#define EIR_CLUSTER_PLANNER_PLACEMENT_H

#include "cluster/planner/internal.h"

enum placement_goal {
    PLACE_FOR_SCALING, /* it also moves slots only to even out their numbers */
    PLACE_FOR_BALANCE, /* it leaves resting slots where they are */
};

struct placement {
    /* Like the metadata's owners. While shards leave, it has only the moves that come first. */
    uint16_t targets[SLOT_COUNT];
    unsigned move_count;       /* also the later ones */
    unsigned largest_unplaced; /* of the leaving shards' slots without room; SLOT_COUNT: none */
    uint64_t missing_bytes;    /* all would fit if each other shard had so much more room */
};

/* Every used shard must have a primary and its loads. This sets each one's `bytes_max`. The caller
 * frees the result. */
struct placement *placement_create(struct census *census, enum placement_goal goal);

#endif
