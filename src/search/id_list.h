/* Ids that are collected in any order, sorted in slices, and then read in rising order. The sort is
 * a radix sort from the lowest digit, which can stop after any id. */
#ifndef EIR_SEARCH_ID_LIST_H
#define EIR_SEARCH_ID_LIST_H

#include "search/id_trie.h"

struct id_list {
    uint64_t *ids, *spare; /* both point into the caller's room, as `starts` does */
    size_t *starts;        /* of each digit's ids in `spare` */
    size_t count, capacity;
    uint64_t min, max;
    unsigned shift, digit_bits; /* of this pass; no bits: the sort has not begun */
    bool has_counted;           /* the digits of this pass */
    size_t at;                  /* in this pass, or afterwards of the reader */
};

size_t id_list_room_size(size_t capacity);
/* Borrows `room`, which has that size. */
void id_list_init(struct id_list *list, size_t capacity, void *room);
void id_list_add(struct id_list *list, uint64_t id);
/* True when the list is sorted. It must not be called again then. */
bool id_list_sort(struct id_list *list, int64_t *work);
/* Returns the first id that is not below `id`, or ID_END. It never goes backwards. */
uint64_t id_list_seek(struct id_list *list, uint64_t id);

#endif
