/* Sets of hash slots, and their text formats. */
#ifndef EIR_TOOLS_CLIENT_SLOTS_H
#define EIR_TOOLS_CLIENT_SLOTS_H

#include "base/buffer.h"
#include "base/digest.h"

/* A set of slots. A zeroed struct is the empty set. */
struct slot_bitmap {
    uint8_t bits[SLOT_COUNT / 8];
    size_t count;
};

bool slot_set_has(const struct slot_bitmap *set, size_t slot);
void slot_set_add(struct slot_bitmap *set, size_t slot);
void slot_set_add_range(struct slot_bitmap *set, size_t first, size_t last);
void slot_set_remove(struct slot_bitmap *set, size_t slot);

struct slot_range {
    size_t first;
    size_t last;
};
/* Finds the first range of consecutive slots in `set` that starts at or after `from`; false if
 * there is none. To get the next range, pass `range->last + 1`. */
bool slot_set_find_range(const struct slot_bitmap *set, size_t from, struct slot_range *range);

/* Appends the slots in the form "[0-5460],[7000]". */
void slot_set_print(const struct slot_bitmap *set, struct buffer *into);
/* Appends the slots in the form "0-5460 7000-7000". */
void slot_set_print_plan(const struct slot_bitmap *set, struct buffer *into);
/* Appends the slots in the form "1,5,6". */
void slot_set_print_list(const struct slot_bitmap *set, struct buffer *into);

#endif
