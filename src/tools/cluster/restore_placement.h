/* Which empty shard should own which slot, so that the keys of a backup fit. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_PLACEMENT_H
#define EIR_TOOLS_CLUSTER_RESTORE_PLACEMENT_H

#include "tools/client/slots.h"

#define PLACEMENT_NO_PART UINT16_MAX

/* All arrays are borrowed. Shards and the backup's parts are numbered from 0. */
struct placement_input {
    size_t shard_count;
    const uint64_t *rooms;    /* for each shard, the bytes that it has for keys */
    const uint64_t *sizes;    /* for each slot, the bytes of its keys */
    const uint16_t *owners;   /* for each slot, the shard that has it now */
    const uint16_t *parts;    /* for each slot, the part that has it, or PLACEMENT_NO_PART */
    struct slot_bitmap fixed; /* slots that may not move */
};

/* Finds an owner for each slot, with which no shard has more than its room. It tries to fill the
 * shards evenly, then the backup's own division, and then an exact search. Each shard keeps one of
 * its present slots, since a primary that loses its last one becomes a replica. False: `owners`
 * means nothing. */
bool placement_find(const struct placement_input *input, uint16_t owners[SLOT_COUNT]);

#endif
