/* The loop: waiting for sockets, timers aside, in the shape of completions.
 *
 * Bytes arrive as events with the bytes in them; sends say how much is gone. io_uring works like
 * that by itself, epoll imitates it, and nobody above this file knows which one runs.
 *
 * Both keep to one rule, the round: a loop_wait and what the caller does with its events.
 *   - A round is bounded: so many bytes, shared by all who have some. Whoever brings more stands
 *     in line for the next round, behind everybody who was there before.
 *   - Preferred connections (loop_prefer) have a line and memory of their own, which is read
 *     first: however much others send, they are heard in each round.
 *   - The caller bounds its own part, and holds (loop_hold) those whose bytes it cannot use yet. */
#ifndef EIR_OS_LOOP_H
#define EIR_OS_LOOP_H

#include "base/bytes.h"
#include "base/err.h"
#include <sys/uio.h>

struct loop;

/* A place in the loop: a listener, a connection, a pipe or a signal source. Reused after close. */
typedef uint32_t loop_handle;
#define LOOP_HANDLE_NONE UINT32_MAX

struct socket_address {
    char ip[108]; /* numeric, or the path of a unix socket */
    uint16_t port;
    bool is_unix;
    bool is_abstract;     /* the unix socket has a name, but no file */
    bool is_one_of_many;  /* to connect to: others are tried if it keeps silent for seconds */
    unsigned permissions; /* of a path to listen on; 0: as the umask says */
    bool has_group;       /* the path shall belong to it */
    unsigned group;
};

enum loop_event_type {
    LOOP_ACCEPTED,  /* handle: the new connection (but see loop_reserve); tag: of the listener */
    LOOP_CONNECTED, /* an outbound connection is up */
    LOOP_RECEIVED,  /* bytes: valid until the next loop_wait */
    LOOP_SENT,      /* count bytes of an earlier loop_send are gone: call it again for the rest */
    LOOP_ENDED,     /* the peer sends no more, and may still read: see loop_allow_half_close */
    LOOP_CLOSED,    /* cause; the handle is free at the next loop_wait, nothing is sent before. A
                       listener, too, can be closed from outside (ss --kill) */
    LOOP_SIGNALLED, /* count: the signal's number */
    LOOP_WOKEN,     /* loop_wake was called */
};

/* Small, because one is written for every request: names are asked for (loop_names). */
struct loop_event {
    enum loop_event_type type;
    loop_handle handle;
    uint64_t tag; /* of the connection; of the listener for ACCEPTED */
    union {
        struct bytes bytes;
        size_t count;
        enum err cause; /* ERR_CLOSED (FIN), ERR_IO (reset), ERR_REFUSED, ERR_UNREACHABLE */
    };
};

enum loop_choice {
    LOOP_AUTO, /* io_uring where the kernel has and allows it, else epoll */
    LOOP_EPOLL,
    LOOP_URING, /* the same: a server without it is better than none */
};

struct loop *loop_create(enum loop_choice choice);
/* NULL: there are no descriptors for it. */
struct loop *loop_try_create(enum loop_choice choice);
/* For few connections that say little: epoll, and rounds of one read and one accept. May be NULL,
 * likewise. */
struct loop *loop_create_small(void);
/* For the connections of another thread, with the back end of `main_loop` if it can be had. Its
 * memory is not counted. NULL: there are no descriptors for it. That thread calls loop_enter first
 * and loop_leave last, since a ring belongs to the thread that made it. */
struct loop *loop_create_beside(const struct loop *main_loop);
void loop_enter(struct loop *loop);
void loop_leave(struct loop *loop);
void loop_destroy(struct loop *loop);
const char *loop_backend_name(const struct loop *loop);
/* Why it is epoll, when it is. */
const char *loop_why_epoll(const struct loop *loop);

/* Listens on a numeric address or a unix path. */
NODISCARD enum err loop_listen(struct loop *loop, const struct socket_address *address, int backlog,
                               uint64_t tag, loop_handle *handle);
/* Keeps the connections of ordinary and of preferred listeners out of so many of the highest
 * descriptors that the process may have. One that arrives there is not taken into the loop: its
 * LOOP_ACCEPTED has no handle, and `count` is its descriptor, which the caller owns. */
void loop_reserve(struct loop *loop, size_t from_ordinary, size_t from_preferred);
/* Whether the next descriptor of the process would be below this number. */
bool loop_has_descriptor_below(const struct loop *loop, size_t ceiling);
/* From any thread: what the kernel has lacked since the last call, or ERR_NONE. A listener that
 * cannot accept, or a socket that epoll cannot watch, is paused and tried ten times a second. */
enum err loop_take_shortage(struct loop *loop);
/* LOOP_CONNECTED or LOOP_CLOSED follows, unless it fails at once (no event then); `source` is NULL
 * or an address to bind to. */
NODISCARD enum err loop_connect(struct loop *loop, const struct socket_address *address,
                                const char *source, uint64_t tag, loop_handle *handle);
/* Reads from an open descriptor (a pipe) as from a connection; the loop closes it. */
NODISCARD enum err loop_adopt(struct loop *loop, int fd, uint64_t tag, loop_handle *handle);
/* Stops reading, until loop_hold is called. True once nothing is on its way, in or out; until then,
 * events come as usual, and it is to be asked again after each wait. */
bool loop_settle(struct loop *loop, loop_handle handle);
/* A connection moves to another loop. Nothing may be on its way, in or out; no event follows. */
int loop_take_socket(struct loop *loop, loop_handle handle); /* -1: it has ended */
loop_handle loop_put_socket(struct loop *loop, int fd, uint64_t tag);
/* These signals become LOOP_SIGNALLED events. */
NODISCARD enum err loop_signals(struct loop *loop, const int *signals, size_t count);

void loop_set_tag(struct loop *loop, loop_handle handle, uint64_t tag);
void loop_set_keepalive(struct loop *loop, loop_handle handle, int seconds);
/* Only to be compared. -1: it has ended. */
int loop_descriptor(struct loop *loop, loop_handle handle);
/* Both ends of a connection that is up; returns its descriptor, which is only to be printed. */
int loop_names(const struct loop *loop, loop_handle handle, struct socket_address *remote,
               struct socket_address *local);

/* Sends what it can now and returns how many bytes are gone. When that is less than everything,
 * LOOP_SENT follows (with what went meanwhile, maybe 0): then call again. The slices stay in
 * place until they are gone. */
size_t loop_send(struct loop *loop, loop_handle handle, const struct iovec *slices, size_t count);
/* The kernel gets the sends now that would go with the next wait. */
void loop_flush(struct loop *loop);
/* A few last bytes, if they go at once; nothing else may be on its way, and no event follows. */
void loop_send_last(struct loop *loop, loop_handle handle, struct bytes bytes);
/* Others depend on what it brings: see above. Connections that a preferred listener accepts are
 * preferred. */
void loop_prefer(struct loop *loop, loop_handle handle);
/* Stops and resumes reading; the peer feels it as a full window. */
void loop_hold(struct loop *loop, loop_handle handle, bool is_held);
/* The end of the peer's stream is told once, as LOOP_ENDED, and the connection stays open for
 * sending. LOOP_CLOSED follows only if it breaks. */
void loop_allow_half_close(struct loop *loop, loop_handle handle);
/* Tells the peer that no more will come; nothing may be on its way. Reading goes on. False: there
 * is nothing left to read, and the connection only needs closing. */
bool loop_end_output(struct loop *loop, loop_handle handle);
/* At once, unsent bytes are lost; no event follows. */
void loop_close(struct loop *loop, loop_handle handle);

/* Waits until something is ready or timeout_ms passes (-1: for ever), and fills `events`. */
size_t loop_wait(struct loop *loop, int timeout_ms, struct loop_event *events, size_t capacity);
/* From any thread: ends the wait. */
void loop_wake(struct loop *loop);

#endif
