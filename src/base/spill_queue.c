/* The two ends of a spill queue, which are in memory (spill_queue.h). Both are outputs: they grow
 * without copying, may refer to bytes of the backlog, and do not count against maxmemory. */
#include "base/spill_queue.h"

#include "base/ensure.h"

#include <stdio.h>

struct spill_queue *spill_queue_open(struct spill_queues *queues)
{
    struct spill_queue *queue = memory_alloc_zero(sizeof(*queue));
    output_init(&queue->front);
    output_init(&queue->back);
    list_append(&queues->all, &queue->link);
    return queue;
}

void spill_queue_close(struct spill_queue *queue)
{
    if (queue == NULL) return;
    output_fini(&queue->front);
    output_fini(&queue->back);
    queue->is_closed = true;
}

uint64_t spill_queue_size(const struct spill_queue *queue)
{
    return queue->front.size + queue->middle_size + queue->back.size;
}

uint64_t spill_queue_unspilled(const struct spill_queue *queue)
{
    return queue->unwritten_size + queue->back.size;
}

bool spill_queue_is_readable(const struct spill_queue *queue)
{
    return queue->front.size > 0 || (queue->middle_size == 0 && queue->back.size > 0);
}

struct bytes spill_queue_peek(const struct spill_queue *queue)
{
    ensure(!queue->is_closed);
    if (!spill_queue_is_readable(queue)) return BYTES_EMPTY;
    struct iovec slice;
    size_t count = output_slices(queue->front.size > 0 ? &queue->front : &queue->back, &slice, 1);
    ensure(count == 1);
    return bytes_of(slice.iov_base, slice.iov_len);
}

void spill_queue_consume(struct spill_queue *queue, size_t size)
{
    ensure(spill_queue_is_readable(queue));
    output_consume(queue->front.size > 0 ? &queue->front : &queue->back, size);
}

const char *spill_refusal_text(enum err refusal)
{
    if (refusal == ERR_TOO_LARGE) return "repl-spill-limit";
    return refusal == ERR_NO_SPACE ? "no room for temporary files" : err_text(refusal);
}

void spill_queue_explain(const struct spill_queue *queue, char text[SPILL_TEXT_MAX])
{
    if (queue->read_error)
        (void)snprintf(text, SPILL_TEXT_MAX, "cannot be read back from disk (%s)",
                       err_text(queue->read_error));
    else if (queue->refusal)
        (void)snprintf(text, SPILL_TEXT_MAX, "cannot be spilled to disk (%s)",
                       spill_refusal_text(queue->refusal));
    else
        (void)snprintf(text, SPILL_TEXT_MAX, "come faster than they can be spilled to disk");
}
