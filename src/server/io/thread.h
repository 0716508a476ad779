/* An I/O thread: reads and writes the sockets that it is given, and knows nothing of the node.
 *
 * It takes orders from one queue and reports through another. Both name a connection by the node's
 * number. An order for a connection that it no longer has is ignored. */
#ifndef EIR_SERVER_IO_THREAD_H
#define EIR_SERVER_IO_THREAD_H

#include "os/tls.h"
#include "server/io/queue.h"

enum io_message_type {
    /* The main thread sends these orders to an I/O thread. */
    IO_ADOPT = 1, /* take over a connection; the message's data are its struct io_socket */
    IO_SEND,  /* send the data, one send at a time; IO_SENT follows unless the connection ends */
    IO_HOLD,  /* suspend reading the connection if `value` is set, or else resume it */
    IO_CLOSE, /* close the connection; only reports that are already queued still arrive */
    IO_CLOSE_AT_EXIT, /* leave the socket open when the connection or the thread ends */
    /* Give the connection, which has no send pending, back to the main thread. IO_RETURNED follows,
     * unless the connection ends. */
    IO_RETURN,
    /* An I/O thread sends these reports to the main thread. */
    IO_RECEIVED,  /* the message's data are bytes from the connection, already decrypted */
    IO_SENT,      /* `value` bytes of an IO_SEND were sent; the thread has dropped the rest */
    IO_ENDED,     /* the peer has closed its sending side of the connection, but may still read */
    IO_TLS_ENDED, /* TLS input has ended; `value` is true if the peer sent close_notify */
    IO_TLS_WROTE, /* TLS itself has output for the peer, which the main thread must send */
    IO_CLOSED,    /* the connection has closed; `value` is the cause, an enum err */
    IO_RETURNED,  /* a connection returns to the main thread; the payload is a struct io_socket */
};

/* A connection on its way between threads. Whoever takes the message owns it. */
struct io_socket {
    int fd;
    bool allows_half_close;
    bool is_held;
    struct tls_link *link; /* the connection's TLS state; NULL: it does not use TLS */
};

static inline const struct io_socket *io_socket_of(const struct io_message *message)
{
    return (const void *)io_message_bytes(message).data;
}

struct io_thread;

/* Returns NULL if the system has no thread or descriptor to give. `index` becomes part of the
 * thread's name. */
struct io_thread *io_thread_create(struct loop *main_loop, unsigned index);
/* Before the thread ends, it carries out the published orders and closes its connections. */
void io_thread_destroy(struct io_thread *thread);

/* The main thread writes to an I/O thread's queue of orders, and reads its queue of reports. */
struct io_queue *io_thread_orders(const struct io_thread *thread);
struct io_queue *io_thread_reports(const struct io_thread *thread);
uint64_t io_thread_cpu_ns(const struct io_thread *thread);

/* Closes a socket that was on its way between threads, and that nobody wants any more. */
void io_socket_close(const struct io_socket *socket);

#endif
