/* Counting the memory and the work of an aggregation against their limits. */
#include "search/aggregate/workspace.h"

#include "base/blocks.h"
#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include <stdarg.h>
#include <stdio.h>

#define WORK_PER_CALL  2
#define BYTES_PER_WORK 16

struct row_text {
    struct row_text *next; /* owned */
    size_t size;
    char data[];
};

bool workspace_fail(struct workspace *space, const char *format, ...)
{
    if (space->has_failed) return false;
    space->has_failed = true;
    va_list values;
    va_start(values, format);
    vsnprintf(space->error.text, sizeof(space->error.text), format, values);
    va_end(values);
    return false;
}

bool workspace_take(struct workspace *space, size_t size)
{
    struct memory_quota *quota = space->quota;
    if (space->bytes + size > SEARCH_SMALL_SIZE_MAX && quota->bytes + size > quota->bytes_max)
        workspace_fail(space, "%s", error_aggregation_too_large);
    if (space->has_failed) return false;
    space->bytes += size;
    quota->bytes += size;
    return true;
}

void workspace_give(struct workspace *space, size_t size)
{
    ensure(size <= space->bytes);
    space->bytes -= size;
    space->quota->bytes -= size;
}

void *workspace_alloc(struct workspace *space, size_t size)
{
    return workspace_take(space, memory_class(size)) ? memory_alloc(size) : NULL;
}

void workspace_free(struct workspace *space, void *block, size_t size)
{
    workspace_give(space, memory_class(size));
    memory_free_sized(block, size);
}

char *workspace_reserve(struct workspace *space, struct buffer *buffer, size_t more)
{
    if (space->has_failed) return NULL;
    if (buffer->data == NULL || more > buffer->capacity - buffer->size) {
        /* A buffer grows by half, since its unused room counts against the limit too. */
        size_t capacity = MAX(buffer->size + more, buffer->capacity + buffer->capacity / 2);
        capacity = block_size(MAX(capacity, (size_t)32));
        if (!workspace_take(space, capacity - buffer->capacity)) return NULL;
        buffer_reserve_towards(buffer, capacity - buffer->size, capacity - buffer->size);
        ensure(buffer->capacity == capacity);
    }
    return buffer->data + buffer->size;
}

void workspace_append(struct workspace *space, struct buffer *buffer, struct bytes bytes)
{
    char *room = workspace_reserve(space, buffer, bytes.size);
    if (room == NULL || bytes.size == 0) return;
    memcpy(room, bytes.data, bytes.size);
    buffer->size += bytes.size;
}

void workspace_release(struct workspace *space, struct buffer *buffer)
{
    workspace_give(space, buffer->capacity);
    buffer_fini(buffer);
    *buffer = (struct buffer){ 0 };
}

struct bytes workspace_keep(struct workspace *space, struct bytes text)
{
    if (text.size == 0 || !workspace_spend(space, text.size)) return BYTES_EMPTY;
    struct row_text *copy = workspace_alloc(space, sizeof(*copy) + text.size);
    if (copy == NULL) return BYTES_EMPTY;
    *copy = (struct row_text){ .next = space->texts, .size = text.size };
    space->texts = copy;
    return bytes_of(memcpy(copy->data, text.data, text.size), text.size);
}

bool workspace_spend(struct workspace *space, size_t size)
{
    space->row_work += WORK_PER_CALL + (int64_t)(size / BYTES_PER_WORK);
    if (space->row_work > SEARCH_ROW_WORK_MAX)
        workspace_fail(space, "One row takes too much work: it has too large values, or joins too "
                              "many groups");
    return !space->has_failed;
}

void workspace_end_row(struct workspace *space, int64_t *work)
{
    while (space->texts != NULL) {
        struct row_text *text = space->texts;
        space->texts = text->next;
        workspace_free(space, text, sizeof(*text) + text->size);
    }
    *work -= space->row_work;
    space->row_work = 0;
}

void workspace_fini(struct workspace *space)
{
    int64_t work = 0;
    workspace_end_row(space, &work);
    buffer_fini(&space->unfinished);
    buffer_fini(&space->folded);
    workspace_give(space, space->bytes);
}
