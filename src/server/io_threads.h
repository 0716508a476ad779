/* The main thread's side of the I/O threads. docs/internals/io-threads.md has the design.
 *
 *   io_threads.c   the three calls of an iteration; reports become inputs of the node
 *   io_moves.c     which connections move, and when
 *   io_orders.c    what connections.c asks for a connection that is on an I/O thread
 *
 * Each of them calls only those below it. */
#ifndef EIR_SERVER_IO_THREADS_H
#define EIR_SERVER_IO_THREADS_H

#include "base/buffer.h"
#include "node/node.h"
#include "server/io/balance.h"
#include "server/io/thread.h"

struct connection;
struct server;

/* The main thread's record of one I/O thread. Record 0 stands for the main thread itself. */
struct io_peer {
    /* Owned; the I/O thread. NULL if it has not started yet, or if this entry stands for the main
     * thread. */
    struct io_thread *thread;
    struct io_queue *orders, *reports; /* the queues to and from the I/O thread, which owns them */
    /* Messages for the I/O thread that wait for space in its queue, oldest first. Their data are
     * not stored here. */
    struct buffer overflow;
    size_t connection_count;
    /* How many of the I/O thread's connections have sent input in the current period of load
     * balancing. */
    unsigned active_count;
    uint64_t cpu_ns; /* the thread's CPU time at the start of this period of load balancing */
    time_ms stalled_ms;
};

struct io_threads {
    struct io_peer peers[NODE_IO_THREADS_MAX];
    /* Threads started, the main thread included; they start in the order of their indexes. */
    unsigned started_count;
    unsigned limit;      /* the most threads to use, the main thread included */
    int64_t asked_count; /* the value of io-threads from which `limit` was computed */
    bool is_always_active;
    uint32_t iteration;

    /* The remaining fields belong to io_moves.c. */
    struct io_balance balance;
    /* The connections that have yet to change threads in the current load-balancing period. */
    struct io_move move;
    /* How many of the connections that are to change threads (`move`) were called back to the main
     * thread. */
    unsigned recalled_count;
    unsigned next_in_turn; /* picks threads round-robin, with io-threads-always-active */
    struct buffer leaving;
    uint32_t period;
    time_ms period_start_ms;
};

/* ---- io_threads.c ---- */

/* Applies the options for I/O threads. `server->io` stays NULL until they first ask for a
 * thread. */
void io_threads_configure(struct server *server);
/* The I/O threads send what they have, close their connections, and end. */
void io_threads_destroy(struct server *server);
/* Returns how long the main event loop may sleep: `wait_ms`, or less if the I/O threads need it
 * sooner. */
int io_threads_before_wait(struct server *server, int wait_ms);
/* Takes the I/O threads' reports. Call it after the events of the main loop. */
void io_threads_before_turn(struct server *server);
/* Makes the queued messages visible to the I/O threads. Call it after the effects of the turn. */
void io_threads_after_turn(struct server *server);

/* ---- io_moves.c ---- */

/* Moves connections between threads. Call it when all inputs of the coming turn are known. */
void io_moves_before_turn(struct server *server);
/* Takes back a socket that an I/O thread has returned to the main thread (IO_RETURNED).
 * `connection` is NULL if it was closed meanwhile. */
void io_moves_on_return(struct server *server, struct connection *connection,
                        const struct io_socket *socket);
/* Moves connections back to the main thread from I/O threads that are no longer used. */
void io_moves_recall_unused(struct server *server);

/* ---- io_orders.c ---- */

/* Like connection_send, for a connection on an I/O thread. If the connection is needed on the main
 * thread, it asks the I/O thread to return it. */
void io_order_send(struct server *server, struct connection *connection);
void io_order_hold(struct server *server, const struct connection *connection);
void io_order_close(struct server *server, const struct connection *connection);
void io_order_close_at_exit(struct server *server, const struct connection *connection);
/* Records that a connection has left its I/O thread: it is back on the main thread, or is
 * closed. */
void io_connection_gone(struct server *server, struct connection *connection);
/* Retries the orders that found no room in the I/O thread's queue. */
void io_orders_retry(struct server *server, struct io_peer *peer);

#endif
