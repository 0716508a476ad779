/* A binary min-heap of deadlines; every node knows its place, so moving one is logarithmic. */
#include "base/heap.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "base/memory.h"

void heap_init(struct heap *heap)
{
    *heap = (struct heap){ 0 };
}

void heap_fini(struct heap *heap)
{
    for (uint32_t i = 0; i < heap->count; i++) heap->places[i].node->index = HEAP_INDEX_NONE;
    memory_free(heap->places);
    *heap = (struct heap){ 0 };
}

void heap_forget(struct heap *heap)
{
    memory_free(heap->places);
    *heap = (struct heap){ 0 };
}

void heap_node_init(struct heap_node *node)
{
    *node = (struct heap_node){ .due_ms = TIME_NEVER, .index = HEAP_INDEX_NONE };
}

static inline bool is_earlier(const void *a, const void *b, void *context)
{
    const struct heap_place *left = a, *right = b;
    return left->due_ms < right->due_ms;
}

static inline void note_index(const void *item, size_t at)
{
    const struct heap_place *place = item;
    place->node->index = (uint32_t)at;
}

/* Fills the gap at `index`, and moves the place up or down from there. */
static void settle(struct heap *heap, uint32_t index, struct heap_place place)
{
    const struct heap_array array = { .items = heap->places,
                                      .item_size = sizeof(place),
                                      .count = heap->count,
                                      .is_above = is_earlier,
                                      .on_put = note_index };
    heap_lift(array, index, &place);
    if (place.node->index == index) heap_sink(array, index, &place);
}

void heap_set(struct heap *heap, struct heap_node *node, time_ms due_ms)
{
    if (due_ms == TIME_NEVER) {
        heap_remove(heap, node);
        node->due_ms = TIME_NEVER;
        return;
    }
    if (node->index == HEAP_INDEX_NONE) {
        if (heap->count == heap->capacity) {
            heap->capacity = MAX(2 * heap->capacity, 16u);
            heap->places = memory_realloc(heap->places, heap->capacity * sizeof(*heap->places));
        }
        node->index = heap->count++;
        heap->places[node->index].node = node;
    } else if (node->due_ms == due_ms) {
        return;
    }
    ensure(heap->places[node->index].node == node);
    node->due_ms = due_ms;
    settle(heap, node->index, (struct heap_place){ due_ms, node });
}

void heap_remove(struct heap *heap, struct heap_node *node)
{
    if (node->index == HEAP_INDEX_NONE) return;
    ensure(node->index < heap->count);
    ensure(heap->places[node->index].node == node);

    struct heap_place last = heap->places[--heap->count];
    if (last.node != node) settle(heap, node->index, last);
    node->index = HEAP_INDEX_NONE;
}

struct heap_node *heap_peek(const struct heap *heap)
{
    return heap->count == 0 ? NULL : heap->places[0].node;
}

struct heap_node *heap_take_due(struct heap *heap, time_ms now_ms)
{
    struct heap_node *node = heap_peek(heap);
    if (node == NULL || heap->places[0].due_ms > now_ms) return NULL;
    heap_remove(heap, node);
    return node;
}

time_ms heap_due_ms(const struct heap *heap)
{
    return heap->count == 0 ? TIME_NEVER : heap->places[0].due_ms;
}
