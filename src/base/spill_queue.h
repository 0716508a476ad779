/* A spill queue: a queue of bytes whose middle may be on disk. Its user appends and takes bytes on
 * the event loop, and never waits for the disk.
 *
 *   taken <- [ front: read back ] [ middle: on disk, or on its way ] [ back: newest ] <- appended
 *
 * This part is pure. node/snapshot/spill.c moves the bytes of each open queue through a spool. */
#ifndef EIR_BASE_SPILL_QUEUE_H
#define EIR_BASE_SPILL_QUEUE_H

#include "base/err.h"
#include "base/list.h"
#include "base/output.h"

/* The queues of a node, and their settings. */
struct spill_queues {
    struct list all;     /* owned; also the closed queues whose files are still open */
    size_t memory_usual; /* a queue's back goes to the disk once it exceeds this size */
};

struct spill_queue {
    struct list_link link;
    struct output front;
    uint64_t middle_size;
    size_t unwritten_size; /* the part of the middle that is on its way to the disk */
    struct output back;    /* the queue's user appends here */
    /* If the disk refuses bytes while the queue is longer than this, the queue is lost; 0: never.
     * Its files are then freed before any other queue is refused for lack of their room. */
    uint64_t refused_size_max;
    enum err refusal;    /* why the disk takes no more bytes; they stay in `back` */
    enum err read_error; /* why the middle could not be read back */
    bool is_lost;        /* the middle is gone, so the queue's user must give up */
    bool is_closed;
    struct spill *spill; /* owned by spill.c; NULL until bytes go to the disk */
};

/* Returns a new, empty queue, which is borrowed until spill_queue_close. */
struct spill_queue *spill_queue_open(struct spill_queues *queues);
void spill_queue_close(struct spill_queue *queue); /* NULL is allowed */

uint64_t spill_queue_size(const struct spill_queue *queue);
/* The bytes that are in memory because the disk has not taken them. */
uint64_t spill_queue_unspilled(const struct spill_queue *queue);
/* Whether bytes can be taken now, without waiting for the disk. */
bool spill_queue_is_readable(const struct spill_queue *queue);
/* The first bytes, borrowed until spill_queue_consume; none unless the queue is readable. */
struct bytes spill_queue_peek(const struct spill_queue *queue);
void spill_queue_consume(struct spill_queue *queue, size_t size);

#define SPILL_TEXT_MAX 128
/* Says what the disk does wrong, as in "cannot be spilled to disk (repl-spill-limit)". */
void spill_queue_explain(const struct spill_queue *queue, char text[SPILL_TEXT_MAX]);
/* Names the cause of a spool's refusal. The text is static. */
const char *spill_refusal_text(enum err refusal);

#endif
