/* Defragmentation of values: their allocations move off sparse memory, a slice at a time.
 *
 * Between two slices the value may be edited, or replaced by one of any type. So the cursor holds
 * no pointer, only counts of what is left to do, and every cursor is valid for every value. An edit
 * can at worst make a slice repeat or miss some allocations. The counts run downwards, so that the
 * walk ends however fast the value grows. */
#ifndef EIR_TYPES_VACATE_H
#define EIR_TYPES_VACATE_H

#include "base/table.h"

/* A stream needs the most: nodes, groups, a group's pending entries, its consumers, and theirs. */
#define VACATE_LEVELS 5

/* All zero is the start of a value. Each loop over the parts of a value has a level. A loop inside
 * another one, or after it, has a higher level. */
struct vacate_cursor {
    size_t left[VACATE_LEVELS]; /* parts that are left, plus one; 0: the loop has not begun */
};

/* One slice. */
struct vacate {
    struct vacate_cursor cursor;
    /* It ends when it has looked at this many allocations, but not before it has got further. */
    size_t limit;
    size_t moved, stayed; /* allocations */
    bool has_advanced;
    bool has_more; /* the slice has ended before the value's end */
};

/* ---- One allocation. These return its address, new or not. ---- */

/* From slabs_alloc. */
void *vacate_object(struct vacate *vacate, void *object, size_t size);
/* From memory_alloc. NULL is allowed. */
void *vacate_block(struct vacate *vacate, void *block);
/* Counts an allocation that the caller has dealt with. */
void vacate_count(struct vacate *vacate, bool is_moved);

/* ---- Loops ---- */

/* Finds the index of the next of `count` parts. False when the loop or the slice is at its end. */
bool vacate_next(struct vacate *vacate, unsigned level, size_t count, size_t *index);
/* The parts from `index` on are done, unless the slice has ended inside this one. */
void vacate_done(struct vacate *vacate, unsigned level, size_t index);

/* Returns the address of a table's entry, new or not. */
typedef void *(*vacate_entry)(struct vacate *vacate, void *context, void *entry);
/* The loop of level 0 over a table and its entries. */
void vacate_table(struct vacate *vacate, struct table **table, vacate_entry move, void *context);

#endif
