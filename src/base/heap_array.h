/* The steps of a binary heap, on the caller's array of any type and in the caller's order.
 *
 * The caller describes its array in a constant struct. These functions are always inlined, so the
 * compiler makes a loop for that type and order, with no call through a pointer. */
#ifndef EIR_BASE_HEAP_ARRAY_H
#define EIR_BASE_HEAP_ARRAY_H

#include "base/units.h"
#include <string.h>

#define HEAP_INLINED inline __attribute__((always_inline))

struct heap_array {
    void *items; /* borrowed */
    size_t item_size, count;
    /* Whether `a` belongs strictly nearer to the top than `b`. */
    bool (*is_above)(const void *a, const void *b, void *context);
    void *context;
    /* NULL, or tells an item where it has been put. */
    void (*on_put)(const void *item, size_t at);
    /* NULL, or fetches what comparing an item will read. Only heap_sink_far looks ahead. */
    void (*prefetch)(const void *item);
};

static HEAP_INLINED void *heap_array_at(struct heap_array heap, size_t at)
{
    return (char *)heap.items + at * heap.item_size;
}

static HEAP_INLINED void heap_array_put(struct heap_array heap, size_t at, const void *item)
{
    memcpy(heap_array_at(heap, at), item, heap.item_size);
    if (heap.on_put != NULL) heap.on_put(item, at);
}

/* Of the child at `left` and its sibling, the one that belongs above the other. */
static HEAP_INLINED size_t heap_upper_child(struct heap_array heap, size_t left)
{
    size_t right = left + 1;
    if (right >= heap.count) return left;
    return left +
           heap.is_above(heap_array_at(heap, right), heap_array_at(heap, left), heap.context);
}

/* The next three fill a gap with an item, which must be a copy outside the heap. */

static HEAP_INLINED void heap_lift(struct heap_array heap, size_t at, const void *item)
{
    while (at > 0) {
        size_t parent = (at - 1) / 2;
        if (!heap.is_above(item, heap_array_at(heap, parent), heap.context)) break;
        heap_array_put(heap, at, heap_array_at(heap, parent));
        at = parent;
    }
    heap_array_put(heap, at, item);
}

/* Returns how many levels the item has sunk. */
static HEAP_INLINED unsigned heap_sink(struct heap_array heap, size_t at, const void *item)
{
    unsigned levels = 0;
    for (size_t child; (child = 2 * at + 1) < heap.count; at = child, levels++) {
        child = heap_upper_child(heap, child);
        if (!heap.is_above(heap_array_at(heap, child), item, heap.context)) break;
        heap_array_put(heap, at, heap_array_at(heap, child));
    }
    heap_array_put(heap, at, item);
    return levels;
}

/* Replaces the top by an item that probably belongs near the bottom, as in bottom-up heapsort. The
 * gap sinks all the way, at one comparison for each level instead of two, and the item rises. */
static HEAP_INLINED void heap_sink_far(struct heap_array heap, const void *item)
{
    size_t at = 0;
    for (size_t child; (child = 2 * at + 1) < heap.count; at = child) {
        size_t end = heap.prefetch != NULL ? MIN(2 * child + 5, heap.count) : 0;
        for (size_t i = 2 * child + 1; i < end; i++) heap.prefetch(heap_array_at(heap, i));
        child = heap_upper_child(heap, child);
        heap_array_put(heap, at, heap_array_at(heap, child));
    }
    heap_lift(heap, at, item);
}

#endif
