/* A queue of messages from one thread to another, in a fixed ring of bytes.
 *
 * Each side works on positions of its own, and takes the mutex only to show or learn a position:
 * once for a batch of messages, not for each. A consumer says under that mutex that it will sleep,
 * so no wake-up is lost, and none is sent to a thread that is running.
 *
 *         released          read         published        written
 *     ........|-- in use ----|-- unread ------|-- not shown --|........
 *
 * Positions only grow. A message never wraps: one of type 0 fills the rest of the ring instead. */
#include "server/io/queue.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/worker.h"

#define CACHE_LINE  64
#define TYPE_FILLER 0

struct io_queue {
    /* Owned; the queue's ring buffer. It is not counted as used memory, since evicting keys would
     * not shrink it. */
    char *ring;
    struct loop *consumer; /* borrowed; the event loop of the thread that reads the queue */

    alignas(CACHE_LINE) pthread_mutex_t mutex;
    pthread_cond_t has_room;
    uint64_t published, released;
    bool is_consumer_asleep, is_producer_waiting, is_closed;

    alignas(CACHE_LINE) struct {
        uint64_t written, published, released;
        /* The last call of io_queue_is_stalled saw the queue at these positions. */
        uint64_t checked_published, checked_released;
    } producer;

    alignas(CACHE_LINE) struct {
        uint64_t read, published, released;
    } reader;
};

struct io_queue *io_queue_create(struct loop *consumer)
{
    struct io_queue *queue = memory_alloc_aligned(sizeof(*queue), CACHE_LINE);
    *queue = (struct io_queue){ .ring = memory_alloc_aligned(IO_QUEUE_BYTES, CACHE_LINE),
                                .consumer = consumer };
    pthread_mutex_init(&queue->mutex, NULL);
    pthread_cond_init(&queue->has_room, NULL);
    return queue;
}

void io_queue_destroy(struct io_queue *queue)
{
    pthread_cond_destroy(&queue->has_room);
    pthread_mutex_destroy(&queue->mutex);
    memory_free_aligned(queue->ring, IO_QUEUE_BYTES, CACHE_LINE);
    memory_free_aligned(queue, sizeof(*queue), CACHE_LINE);
}

void io_queue_close(struct io_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    queue->is_closed = true;
    pthread_cond_signal(&queue->has_room);
    pthread_mutex_unlock(&queue->mutex);
    loop_wake(queue->consumer);
}

static struct io_message *message_at(const struct io_queue *queue, uint64_t position)
{
    return (struct io_message *)(void *)(queue->ring + position % IO_QUEUE_BYTES);
}

/* Returns the bytes that a message takes in the ring, rounded up to a multiple of the header's
 * size. So any gap at the end of the ring can hold the header of a padding message. */
static size_t length_of(size_t size)
{
    const size_t unit = sizeof(struct io_message);
    return unit + (size + unit - 1) / unit * unit;
}

/* ---- the producer ---- */

static struct io_message *add_if_room(struct io_queue *queue, struct io_message head)
{
    uint64_t start = queue->producer.written;
    size_t length = length_of(head.size);
    size_t rest = IO_QUEUE_BYTES - start % IO_QUEUE_BYTES;
    size_t skipped = length > rest ? rest : 0;
    if (start + skipped + length - queue->producer.released > IO_QUEUE_BYTES) return NULL;
    if (skipped > 0) *message_at(queue, start) = (struct io_message){ .type = TYPE_FILLER };
    struct io_message *message = message_at(queue, start + skipped);
    *message = head;
    queue->producer.written = start + skipped + length;
    return message;
}

struct io_message *io_queue_add(struct io_queue *queue, struct io_message head)
{
    ensure(head.size <= IO_MESSAGE_BYTES);
    ensure(head.type != TYPE_FILLER);
    struct io_message *message = add_if_room(queue, head);
    if (message != NULL) return message;
    pthread_mutex_lock(&queue->mutex);
    queue->producer.released = queue->released;
    pthread_mutex_unlock(&queue->mutex);
    return add_if_room(queue, head);
}

struct io_message *io_queue_add_waiting(struct io_queue *queue, struct io_message head)
{
    for (;;) {
        struct io_message *message = io_queue_add(queue, head);
        if (message != NULL) return message;
        uint64_t released = queue->producer.released;
        io_queue_publish(queue);
        pthread_mutex_lock(&queue->mutex);
        queue->is_producer_waiting = true;
        while (queue->released == released && !queue->is_closed)
            pthread_cond_wait(&queue->has_room, &queue->mutex);
        queue->is_producer_waiting = false;
        bool is_closed = queue->is_closed;
        pthread_mutex_unlock(&queue->mutex);
        if (is_closed) return NULL;
    }
}

bool io_queue_has_unpublished(const struct io_queue *queue)
{
    return queue->producer.written != queue->producer.published;
}

void io_queue_publish(struct io_queue *queue)
{
    if (!io_queue_has_unpublished(queue)) return;
    pthread_mutex_lock(&queue->mutex);
    queue->published = queue->producer.published = queue->producer.written;
    queue->producer.released = queue->released;
    bool must_wake = queue->is_consumer_asleep;
    queue->is_consumer_asleep = false;
    pthread_mutex_unlock(&queue->mutex);
    if (must_wake) loop_wake(queue->consumer);
}

bool io_queue_is_stalled(struct io_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    uint64_t released = queue->released;
    pthread_mutex_unlock(&queue->mutex);
    bool is_stalled = released == queue->producer.checked_released &&
                      released < queue->producer.checked_published;
    queue->producer.checked_released = released;
    queue->producer.checked_published = queue->producer.published;
    return is_stalled;
}

/* ---- the consumer ---- */

bool io_queue_may_sleep(struct io_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    bool may_sleep = queue->published == queue->reader.read && !queue->is_closed;
    queue->is_consumer_asleep = may_sleep;
    pthread_mutex_unlock(&queue->mutex);
    return may_sleep;
}

bool io_queue_look(struct io_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    queue->is_consumer_asleep = false;
    queue->reader.published = queue->published;
    bool is_open = !queue->is_closed;
    pthread_mutex_unlock(&queue->mutex);
    return is_open;
}

const struct io_message *io_queue_peek(struct io_queue *queue)
{
    if (queue->reader.read == queue->reader.published) return NULL;
    if (message_at(queue, queue->reader.read)->type == TYPE_FILLER)
        queue->reader.read += IO_QUEUE_BYTES - queue->reader.read % IO_QUEUE_BYTES;
    ensure(queue->reader.read < queue->reader.published);
    return message_at(queue, queue->reader.read);
}

void io_queue_pop(struct io_queue *queue)
{
    queue->reader.read += length_of(message_at(queue, queue->reader.read)->size);
    ensure(queue->reader.read <= queue->reader.published);
}

void io_queue_release(struct io_queue *queue)
{
    if (queue->reader.released == queue->reader.read) return;
    pthread_mutex_lock(&queue->mutex);
    queue->released = queue->reader.released = queue->reader.read;
    if (queue->is_producer_waiting) pthread_cond_signal(&queue->has_room);
    pthread_mutex_unlock(&queue->mutex);
}
