/* A queue of messages from one thread to another, in a fixed ring of bytes. */
#ifndef EIR_SERVER_IO_QUEUE_H
#define EIR_SERVER_IO_QUEUE_H

#include "os/loop.h"

#define IO_QUEUE_BYTES   (1 * MIB)
#define IO_MESSAGE_BYTES (256 * KIB) /* the most data that one message can carry */

/* In a queue, a message's data follow this head, aligned for any struct. */
struct io_message {
    uint64_t connection;
    uint32_t value;
    uint32_t size : 24; /* the number of data bytes in the message */
    uint32_t type : 8;  /* the kind of message; 0 is reserved for the queue's padding */
};

static inline char *io_message_room(struct io_message *message)
{
    return (char *)(message + 1);
}

static inline struct bytes io_message_bytes(const struct io_message *message)
{
    return bytes_of(message + 1, message->size);
}

struct io_queue;

/* `consumer` is woken when it sleeps and messages are published. It must outlive the producer. */
struct io_queue *io_queue_create(struct loop *consumer);
void io_queue_destroy(struct io_queue *queue);
/* The producer or the consumer may close the queue. The other side then no longer waits for it. */
void io_queue_close(struct io_queue *queue);

/* ---- the producer ---- */

/* Adds a message with the header `head` to the queue, and returns it for the caller to fill in the
 * data. NULL: the queue is full now. */
struct io_message *io_queue_add(struct io_queue *queue, struct io_message head);
/* Like io_queue_add, but a full queue makes it publish and wait for room. Returns NULL if the queue
 * is closed. */
struct io_message *io_queue_add_waiting(struct io_queue *queue, struct io_message head);
bool io_queue_has_unpublished(const struct io_queue *queue);
/* Makes the messages that were added to the queue visible to the consuming thread. */
void io_queue_publish(struct io_queue *queue);
/* Whether the consuming thread is stuck: it had messages at the previous call, and has freed no
 * space in the queue since. */
bool io_queue_is_stalled(struct io_queue *queue);

/* ---- the consumer ---- */

/* The consumer calls this before its loop waits. True: the queue is empty, and the next
 * io_queue_publish will wake the loop. */
bool io_queue_may_sleep(struct io_queue *queue);
/* The consumer calls this after its loop has waited, to see what has been published. False: the
 * queue is closed, so no more will follow. */
bool io_queue_look(struct io_queue *queue);
/* Returns the next message as of the last io_queue_look, or NULL. Valid until io_queue_release. */
const struct io_message *io_queue_peek(struct io_queue *queue);
void io_queue_pop(struct io_queue *queue);
/* Lets the producer reuse the queue's space of all popped messages. */
void io_queue_release(struct io_queue *queue);

#endif
