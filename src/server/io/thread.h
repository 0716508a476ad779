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
    IO_ADOPT = 1, /* data: struct io_socket */
    IO_SEND,      /* data: bytes. IO_SENT follows, unless the connection ends; only one at a time */
    IO_HOLD,      /* value: whether reading is suspended */
    IO_CLOSE,     /* no report follows, but some may be on their way */
    IO_RETURN,    /* with no send pending. IO_RETURNED follows, unless the connection ends */
    /* An I/O thread sends these reports to the main thread. */
    IO_RECEIVED,  /* data: bytes, decrypted */
    IO_SENT,      /* value: so many of the bytes are gone; the rest is dropped */
    IO_ENDED,     /* as LOOP_ENDED */
    IO_TLS_ENDED, /* nothing more will be decrypted; value: whether the peer has said goodbye */
    IO_TLS_WROTE, /* the link has output of its own, which only the main thread sends unasked */
    IO_CLOSED,    /* value: the enum err of LOOP_CLOSED */
    IO_RETURNED,  /* data: struct io_socket */
};

/* A connection on its way between threads. Whoever takes the message owns it. */
struct io_socket {
    int fd;
    bool allows_half_close;
    bool is_held;
    struct tls_link *link; /* NULL: the connection has no TLS */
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

/* For the main thread, which produces the orders and consumes the reports. */
struct io_queue *io_thread_orders(const struct io_thread *thread);
struct io_queue *io_thread_reports(const struct io_thread *thread);
uint64_t io_thread_cpu_ns(const struct io_thread *thread);

/* Closes a socket that was on its way between threads, and that nobody wants any more. */
void io_socket_close(const struct io_socket *socket);

#endif
