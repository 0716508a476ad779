/* What one shard has of a search index, and what the shares of all shards add up to. The status
 * page and `eir-cli --cluster check` show the sums. No decision of a node depends on them. */
#ifndef EIR_BASE_INDEX_SHARE_H
#define EIR_BASE_INDEX_SHARE_H

#include "base/buffer.h"

struct index_share {
    struct bytes name; /* borrowed */
    uint32_t db;
    bool is_pinned;  /* its database is, so no other shard has the index */
    uint64_t digest; /* of its definition and its aliases; below 2^63 */
    uint64_t document_count, bytes;
    size_t shard; /* the reader's number for the shard; a list does not carry it */
};

/* A list of shares is bytes, which nodes send each other. A long name is cut short in it, and gets
 * its digest appended. */
void index_shares_add(struct buffer *list, const struct index_share *share);
/* Takes the first share off the list. False: none is left, or the rest is malformed. */
bool index_shares_next(struct bytes *list, struct index_share *share);

struct index_total {
    const struct index_share *shares; /* borrowed; at least one, in the order of their shards */
    size_t share_count;
    uint64_t document_count, bytes;
    uint64_t digest; /* the one that more than half of the shares have, if there is such a one */
};

enum index_holding { INDEX_HELD, INDEX_MISSING, INDEX_DIFFERS };

/* Sorts by database, name and shard. */
void index_shares_sort(struct index_share *shares, size_t count);
/* Adds up the first index of the sorted shares, of which there must be some. */
struct index_total index_total_of_first(const struct index_share *shares, size_t count);
/* Judges a shard that has reported its shares. */
enum index_holding index_total_holding(const struct index_total *total, size_t shard);

#endif
