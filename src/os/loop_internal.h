/* What the files of the loop share: its places, and who does what with them.
 *
 *   loop.c         the interface of loop.h
 *   loop_epoll.c   what epoll finds ready: with epoll everything, with io_uring what is rare
 *                  (listeners, connects, signals, pipes, sockets that were full)
 *   loop_read.c    who is read by a call of ours, and when: the line, and the round's memory
 *   loop_uring.c   connections over io_uring
 *   loop_places.c  the table of places
 *
 * Each of them calls only those below it. */
#ifndef EIR_OS_LOOP_INTERNAL_H
#define EIR_OS_LOOP_INTERNAL_H

#include "base/ensure.h"
#include "base/number_list.h"
#include "os/loop.h"
#include <stdatomic.h>
#include <sys/epoll.h>

#define ACCEPTS_A_TURN 16
#define EPOLL_EVENTS   128

enum place_kind {
    PLACE_FREE,
    PLACE_LISTENER,
    PLACE_CONNECTING,
    PLACE_STREAM,
    PLACE_SIGNALS,
    PLACE_WAKE,
    PLACE_CLOSED, /* LOOP_CLOSED was handed out; free when the loop waits again */
};

struct place {
    int fd;
    enum place_kind kind;
    uint32_t generation; /* tells events of an earlier user of this place */
    uint32_t interest;   /* what epoll watches */
    bool is_watched;     /* by epoll */
    bool is_paused;      /* epoll shall watch `interest` once the pause is over */
    bool is_held;
    bool is_settling; /* held for a move: the next loop will read what is left, and the end */
    bool allows_half_close;
    bool has_failed_send;
    bool has_ended_output;
    bool is_half_closed; /* LOOP_ENDED was handed out: it is not read any more */
    bool wants_write;
    bool is_pipe;
    bool is_preferred;
    bool is_in_line;  /* stands in one of loop->lines */
    uint64_t read_in; /* number of the wait in which it was last read */

    /* epoll */
    bool has_ended;  /* the end, or an error, stands behind what is unread */
    bool has_urgent; /* so may bytes, though a read brought less than it could */

    /* io_uring */
    bool is_ringed;    /* read and written by the ring */
    bool is_receiving; /* the ring holds a receive for it */
    bool was_starved;  /* there was no buffer for the last one */
    enum err ended_by; /* why the receive ended */
    size_t sending;    /* bytes handed to the ring and not told as sent yet */

    uint64_t tag;
    loop_handle next_free;
};

struct uring;

/* Tickets of places that may have something to read, first come, first served. */
struct line {
    struct number_list tickets;
    size_t next;
};

enum loop_size { LOOP_FOR_SERVER, LOOP_FOR_THREAD, LOOP_SMALL };

struct loop {
    enum loop_size size;
    struct place *places; /* owned */
    uint32_t place_count;
    loop_handle first_free;
    loop_handle first_closed;
    uint64_t wait_number;
    int wake_fd;
    bool wants_uring;     /* in loop_enter */
    char why_epoll[64];   /* empty, or why it is not io_uring */
    struct line lines[2]; /* by is_preferred */
    char *arena;          /* owned; what is read in a round, */
    size_t arena_size[2]; /* by is_preferred: so many bytes at the most, whoever brings them */

    /* epoll */
    int epoll_fd;
    struct epoll_event ready[EPOLL_EVENTS];
    int ready_count;
    int ready_next;
    size_t accepts_max; /* of a listener in one round */
    size_t reserved[2]; /* by is_preferred: see loop_reserve */
    struct number_list paused; /* tickets */
    time_ms resume_ms;         /* of all that are paused */
    _Atomic enum err shortage;

    /* io_uring */
    struct uring *uring;   /* owned; NULL: epoll does everything */
    bool is_epoll_pending; /* the ring said that epoll has something */
};

/* ---- loop_places.c ---- */

/* A place and its present user as one number, which epoll and the ring carry: so what is told of
 * an earlier user is recognised as stale. The two highest bits are the carrier's. */
#define GENERATION_BITS 30
#define GENERATION_MASK ((1u << GENERATION_BITS) - 1)

static inline uint64_t place_ticket(const struct loop *loop, loop_handle handle)
{
    return (uint64_t)loop->places[handle].generation << 32 | handle;
}

/* NULL: it is somebody else's by now. */
static inline struct place *place_of_ticket(struct loop *loop, uint64_t ticket)
{
    struct place *place = &loop->places[(uint32_t)ticket];
    return place->generation == (ticket >> 32 & GENERATION_MASK) ? place : NULL;
}

struct place *loop_place(struct loop *loop, loop_handle handle);
/* Not watched by anybody yet. */
loop_handle place_take(struct loop *loop, int fd, enum place_kind kind, uint64_t tag);
void place_free(struct loop *loop, loop_handle handle);
/* What epoll shall tell of it; 0: nothing but errors. */
void place_watch(struct loop *loop, loop_handle handle, uint32_t interest);
void place_unwatch(struct loop *loop, loop_handle handle);
/* The kernel lacks something that it needs: epoll keeps silent about it for a while. */
void place_pause(struct loop *loop, loop_handle handle, enum err cause);
/* Ends the pauses if that is due. Returns the timeout, shortened to the end of any others. */
int place_resume_due(struct loop *loop, int timeout_ms);
/* Hands out LOOP_CLOSED. The place is not given to another connection before the caller has seen
 * the whole batch: an event before this one may still make it send or close here. */
void place_closed(struct loop *loop, loop_handle handle, enum err cause, struct loop_event *event);
/* True: this end leaves the connection open, and LOOP_ENDED is handed out. */
bool place_half_closes(struct loop *loop, loop_handle handle, enum err cause,
                       struct loop_event *event);
void place_free_closed(struct loop *loop);

/* ---- loop_uring.c ---- */

/* NULL: the kernel does not know what is needed, or forbids it; `why` says which. */
struct uring *uring_create(const struct loop *loop, char *why, size_t why_size);
/* False: a filter of system calls would end the process for using a ring, or fail it later. */
bool uring_is_allowed(char *why, size_t why_size);
void uring_destroy(struct uring *uring);
/* Takes a connected socket over. */
void uring_adopt(struct loop *loop, loop_handle handle);
/* The ring reads it again: a call of ours has found it empty. */
void uring_receive(struct loop *loop, loop_handle handle);
/* Nothing of it is in the ring any more: its descriptor may be closed. */
void uring_release(struct loop *loop, loop_handle handle);
/* As loop_send; true when it was taken, and LOOP_SENT tells how it went. */
bool uring_send(struct loop *loop, loop_handle handle, const struct iovec *slices, size_t count,
                size_t total);
void uring_flush(struct uring *uring);
void uring_hold(struct loop *loop, loop_handle handle);
size_t uring_wait(struct loop *loop, int timeout_ms, struct loop_event *events, size_t capacity);

/* ---- loop_read.c ---- */

void loop_read_init(struct loop *loop);
void loop_read_fini(struct loop *loop);
/* Puts it in line, unless it is there: there may be something to read, whatever epoll says. */
void read_later(struct loop *loop, loop_handle handle);
bool read_is_wanted(const struct loop *loop);
/* Reads those who stand in line, as far as the round goes. */
size_t read_round(struct loop *loop, struct loop_event *events, size_t capacity);

/* ---- loop_epoll.c ---- */

/* Interest of a stream that epoll tells of: edge-triggered. */
#define STREAM_INTEREST (EPOLLIN | EPOLLPRI | EPOLLRDHUP | EPOLLET)

void socket_begin(struct loop *loop, loop_handle handle);
void socket_refresh(struct loop *loop, loop_handle handle);
size_t ready_collect(struct loop *loop, int timeout_ms, struct loop_event *events, size_t capacity);

#endif
