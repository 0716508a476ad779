/* What one shard has of a search index, and what the shares of all shards add up to. The status
 * page and `eir-cli --cluster check` show the sums. No decision of a node depends on them. */
#ifndef EIR_INDEX_FORMAT_SHARE_H
#define EIR_INDEX_FORMAT_SHARE_H

#include "base/buffer.h"

/* Ordered from the best to the worst. The numbers are sent on the cluster bus. */
enum index_state { INDEX_READY, INDEX_BUILDING, INDEX_PAUSED };

struct index_share {
    struct bytes name; /* borrowed */
    uint32_t db;
    bool is_pinned;  /* its database is, so no other shard has the index */
    uint64_t digest; /* of its definition and its aliases; below 2^63 */
    uint64_t document_count, bytes;
    enum index_state state;
    uint64_t failure_count;
    size_t shard; /* the reader's number for the shard; a list does not carry it */
};

/* Appends the name by which reports know an index: a long one is cut short, and gets its digest. */
void index_name_shorten(struct bytes name, struct buffer *into);

/* A list of shares is bytes, which nodes send each other. Its names are shortened. */
void index_shares_write(const struct index_share *shares, size_t count, struct buffer *list);
/* Appends the list's shares to an array of them, as far as it is well-formed. */
void index_shares_read(struct bytes list, size_t shard, struct buffer *array);

struct index_total {
    const struct index_share *shares; /* borrowed; at least one, in the order of their shards */
    size_t share_count;
    uint64_t document_count, bytes, failure_count;
    enum index_state state; /* the worst */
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
