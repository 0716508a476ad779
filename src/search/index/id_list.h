/* Ids that are collected in any order, and then read in rising order.
 *
 * Ids that may lie close together go into a bitmap. Others go into an array, which a radix sort
 * puts in order from the lowest digit. Clearing the one and sorting the other can stop at any
 * point. */
#ifndef EIR_SEARCH_INDEX_ID_LIST_H
#define EIR_SEARCH_INDEX_ID_LIST_H

#include "base/ensure.h"
#include "search/index/id_batch.h"

/* A bit for each of `count` ids, from `first` on. */
struct id_bitmap {
    uint64_t *words;
    uint64_t first, count;
};

/* At most `count` ids will come, all from `first` to `last`. */
struct id_bounds {
    uint64_t count, first, last;
};

struct id_list {
    struct id_bounds bounds;
    struct id_bitmap bitmap; /* without words, the ids are in the array */
    uint64_t *ids, *spare;   /* both point into the caller's room, as `starts` and the words do */
    size_t *starts;          /* of each digit's ids in `spare` */
    size_t count;
    unsigned shift, digit_bits; /* of this pass; no bits: the sort has not begun */
    bool is_filled;             /* for the caller */
    bool has_counted;           /* the digits of this pass */
    size_t at;                  /* in this pass or in clearing, or afterwards of the reader */
};

bool id_list_is_dense(struct id_bounds bounds);
size_t id_list_room_size(struct id_bounds bounds);
/* Borrows `room`, which has that size. */
void id_list_init(struct id_list *list, struct id_bounds bounds, void *room);
/* True when ids may be added. */
bool id_list_prepare(struct id_list *list, int64_t *work);

/* An id outside the bounds is left out. */
static inline void id_list_add(struct id_list *list, uint64_t id)
{
    uint64_t offset = id - list->bounds.first;
    if (id < list->bounds.first || id > list->bounds.last) return;
    if (list->bitmap.words != NULL) {
        list->bitmap.words[offset / 64] |= (uint64_t)1 << offset % 64;
        return;
    }
    ensure(list->count < list->bounds.count);
    list->ids[list->count++] = id;
}

void id_list_add_batch(struct id_list *list, struct id_batch batch);

/* True when the list is in order. It must not be called again then. */
bool id_list_sort(struct id_list *list, int64_t *work);
/* Returns `id` if the list has it. Otherwise it returns a higher id, before which the list has
 * none, or ID_END. The ids that are sought must not fall. */
uint64_t id_list_seek(struct id_list *list, uint64_t id);
/* Writes the places of the ids that the list has, and returns their number. It seeks them. */
uint32_t id_list_keep(struct id_list *list, struct id_batch batch, uint8_t *places);
/* Fills the batch with the ids from `from` on, of which it may find none yet. Returns where to go
 * on, or ID_END. It does not disturb a seek. */
uint64_t id_list_read(const struct id_list *list, const struct index_loops *loops, uint64_t from,
                      struct id_batch *batch, int64_t *work);

#endif
