/* What an aggregation keeps: rows, groups, and the values of reducers.
 *
 * Each is a *record*: some bytes, and an order by which it is sorted or found. Records lie in an
 * arena, because a query may end at any moment, and freeing a million blocks would hold up others.
 */
#ifndef EIR_SEARCH_AGGREGATE_ROWS_H
#define EIR_SEARCH_AGGREGATE_ROWS_H

#include "base/arena.h"
#include "base/table.h"
#include "search/aggregate/workspace.h"

/* An arena whose blocks count against a workspace's limit. All zero but for `space` is empty. */
struct row_arena {
    struct workspace *space; /* borrowed */
    struct arena memory;
};

/* The memory is zeroed, and aligned for a double. NULL: the workspace has failed. */
void *row_arena_alloc(struct row_arena *arena, size_t size);
/* Returns an empty text if the workspace has failed. */
struct bytes row_arena_keep(struct row_arena *arena, struct bytes text);
void row_arena_fini(struct row_arena *arena);

struct row_record {
    uint32_t size, order_size, capacity;
    alignas(double) char data[]; /* its bytes, and then its order */
};

static inline struct bytes record_bytes(const struct row_record *record)
{
    return bytes_of(record->data, record->size);
}

static inline struct bytes record_order(const struct row_record *record)
{
    return bytes_of(record->data + record->size, record->order_size);
}

/* All zero is empty. A list is filled in only one of the three ways below. */
struct record_list {
    struct row_record **records; /* in the arena */
    uint32_t count, capacity;
};

/* Appends a record with room for `size` zeroed bytes. NULL: the workspace has failed. */
struct row_record *records_append(struct record_list *list, struct row_arena *arena, size_t size,
                                  struct bytes order);

/* ---- The first `count_max` records of an order: a heap, whose top is the last of them ---- */

bool records_admit(const struct record_list *list, uint64_t count_max, struct bytes order);
void records_offer(struct record_list *list, struct row_arena *arena, uint64_t count_max,
                   struct bytes order, struct bytes bytes);
/* True when the heap has become a sorted list. `*sorted_count` is 0 at first. */
bool records_sort(struct record_list *list, size_t *sorted_count, struct workspace *space,
                  int64_t *work);

/* ---- Records with distinct orders. Many lists may share a set ---- */

/* All zero is empty. */
struct record_set {
    struct table *table; /* owned; its records are not */
};

/* Finds the record with this order, or appends it to the list. NULL: the workspace has failed. */
struct row_record *record_set_add(struct record_set *set, struct record_list *list,
                                  struct row_arena *arena, size_t size, struct bytes order);
void record_set_fini(struct record_set *set, struct workspace *space);

#endif
