/* Finds the consumer groups that still refer to a stream's entries. It walks all groups' pending
 * lists together in id order, and skips the ids that are not asked for. */
#include "types/stream_references.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "base/memory.h"
#include "types/stream_parts.h"

/* A position in a consumer group's list of pending entries. It is kept as an entry id, not a
 * pointer, because removals move the list's items. */
struct stream_reference_cursor {
    struct stream_id id;
    size_t group_index;
};

static inline bool is_lower(const void *a, const void *b, void *context)
{
    const struct stream_reference_cursor *left = a, *right = b;
    return stream_id_compare(left->id, right->id) < 0;
}

static void sift_down(struct stream_references *references, size_t index)
{
    struct stream_reference_cursor cursor = references->heap[index];
    const struct heap_array heap = { references->heap, sizeof(cursor), references->count,
                                     is_lower };
    heap_sink(heap, index, &cursor);
}

void stream_references_init(struct stream_references *references, const struct stream *stream)
{
    size_t group_count = stream_group_count(stream);
    *references = (struct stream_references){ .stream = stream, .read_by_all = STREAM_ID_MAX };
    references->heap = memory_alloc(MAX(1, group_count) * sizeof(*references->heap));
    for (size_t i = 0; i < group_count; i++) {
        const struct stream_group *group = stream_group_at(stream, i);
        struct id_place place;
        const struct stream_pending *first = id_map_first(&group->pending, &place);
        if (first != NULL)
            references->heap[references->count++] =
                (struct stream_reference_cursor){ first->id, i };
        if (stream_id_compare(group->last_id, references->read_by_all) < 0)
            references->read_by_all = group->last_id;
    }
    for (size_t i = references->count / 2; i-- > 0;) sift_down(references, i);
}

void stream_references_fini(struct stream_references *references)
{
    memory_free(references->heap);
}

/* The heap holds cursors into the consumer groups' pending lists. Moves the cursor with the lowest
 * id to its group's first pending id that is not below `id`. */
static void advance_lowest(struct stream_references *references, struct stream_id id)
{
    struct stream_reference_cursor *lowest = &references->heap[0];
    const struct stream_group *group = stream_group_at(references->stream, lowest->group_index);
    struct id_place place;
    const struct stream_pending *next = id_map_from(&group->pending, id, &place);
    if (next != NULL)
        lowest->id = next->id;
    else
        *lowest = references->heap[--references->count];
    sift_down(references, 0);
}

/* Whether the id is pending in any consumer group. If so, `references->heap[0]` is then the cursor
 * of such a group, positioned at the id. */
static bool is_pending(struct stream_references *references, struct stream_id id)
{
    while (references->count > 0) {
        int order = stream_id_compare(references->heap[0].id, id);
        if (order >= 0) return order == 0;
        advance_lowest(references, id);
    }
    return false;
}

bool stream_references_exist(struct stream_references *references, struct stream_id id)
{
    return stream_id_compare(id, references->read_by_all) > 0 || is_pending(references, id);
}

bool stream_references_remove_one(struct stream_references *references, struct stream_id id,
                                  size_t *group_index)
{
    if (!is_pending(references, id)) return false;
    *group_index = references->heap[0].group_index;
    bool was_pending = stream_pending_remove(stream_group_at(references->stream, *group_index), id);
    ensure(was_pending);
    advance_lowest(references, id);
    return true;
}
