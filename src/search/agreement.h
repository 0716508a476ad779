/* Which definitions a new primary should have, given those of all shards.
 *
 * A shard is settled if it has made this comparison since it became a primary. It has got every
 * change since, so its word counts also where it lacks an index. For each name, the first rule that
 * applies decides:
 *
 *   1. The owner of the name's slot, if it is another shard and settled.
 *   2. Any settled shard that has the index.
 *   3. If some shard is settled, the index does not exist.
 *   4. Of the shards with the latest time, any that has the index: the owner, this one, or else
 *      another. If none of them has it, it does not exist. */
#ifndef EIR_SEARCH_AGREEMENT_H
#define EIR_SEARCH_AGREEMENT_H

#include "index_format/record.h"

struct shard_indexes {
    struct bytes list; /* its records; malformed ones are passed over */
    int64_t time;      /* of its last change (index_format/time.h) */
    bool is_settled;   /* never for this node */
    bool is_myself;
};

struct agreement_calls {
    void *context;
    /* Whether the shard at this index is another one than this node's, and owns the name's slot. */
    bool (*is_owner)(void *context, size_t shard, struct bytes name);
    /* Gets each name once: its record, or one of INDEX_DROP. */
    void (*take)(void *context, const struct index_record *record);
};

/* Returns the latest time of all shards. */
int64_t index_agreement_find(const struct shard_indexes *shards, size_t count,
                             const struct agreement_calls *calls);

#endif
