/* An I/O thread: an event loop that serves its own sockets, and talks to the main thread through
 * two queues.
 *
 * The I/O thread waits only for events, or for room in its queue to the main thread. The main
 * thread never waits for the I/O thread, so the two cannot deadlock. If the main thread falls
 * behind, further input stays in the kernel. */
#include "server/io/thread.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number_list.h"
#include "node/node.h"
#include "os/clock.h"
#include "os/connect.h"
#include "os/worker.h"
#include <stdio.h>

#define EVENTS_MAX 512
/* A connection reuses its buffer for TLS output, up to this size. Allocating one for each reply
 * would keep changing this thread's memory counter. That would slow the main thread, which reads
 * the counter for each write command. */
#define WIRE_KEPT_MAX  (2 * KIB)
#define PLAIN_KEPT_MAX (256 * KIB)

struct served_socket {
    connection_number number; /* the node's number for the connection; 0: this entry is free */
    loop_handle handle;
    bool closes_at_exit;
    bool allows_half_close;
    bool is_sending;
    uint32_t sent;         /* the bytes sent so far, which IO_SENT will report to the main thread */
    struct tls_link *link; /* owned; NULL: the connection has no TLS */
    struct buffer wire;    /* encrypted output; must not be reallocated until it is sent */
    size_t wire_sent;
};

struct io_thread {
    pthread_t id;
    struct loop *loop;                 /* owned; the I/O thread's own event loop */
    struct io_queue *orders, *reports; /* owned; the queues from and to the main thread */

    /* The remaining fields belong to the I/O thread, on cache lines of their own. */
    /* The thread owns this table of its sockets, in which a connection's number gives the index. */
    alignas(64) struct served_socket *served;
    size_t served_capacity;
    struct number_list returning;
    struct buffer plain;
    bool has_worked; /* the next wait must return at once, to submit sends and report on them */
};

static struct served_socket *served_find(struct io_thread *thread, connection_number number)
{
    size_t place = number & CONNECTION_PLACE_MASK;
    if (place >= thread->served_capacity) return NULL;
    return thread->served[place].number == number ? &thread->served[place] : NULL;
}

static void served_forget(struct served_socket *served)
{
    tls_destroy(served->link);
    buffer_fini(&served->wire);
    *served = (struct served_socket){ .number = 0 };
}

/* ---- reports ---- */

/* Adds a report for the main thread, and waits for room if needed. Returns NULL if the server is
 * ending. */
static struct io_message *report(struct io_thread *thread, struct io_message head)
{
    struct io_message *message = io_queue_add(thread->reports, head);
    if (message != NULL) return message;
    /* The queue to the main thread is full. Send the clients' pending replies before waiting for
     * space in it. */
    loop_flush(thread->loop);
    return io_queue_add_waiting(thread->reports, head);
}

static void report_value(struct io_thread *thread, const struct served_socket *served,
                         enum io_message_type type, uint32_t value)
{
    (void)report(thread,
                 (struct io_message){ .connection = served->number, .type = type, .value = value });
}

static void report_bytes(struct io_thread *thread, const struct served_socket *served,
                         struct bytes bytes)
{
    while (bytes.size > 0) {
        size_t size = MIN(bytes.size, IO_MESSAGE_BYTES);
        struct io_message *message = report(
            thread,
            (struct io_message){ .connection = served->number, .type = IO_RECEIVED, .size = size });
        if (message == NULL) return;
        memcpy(io_message_room(message), bytes.data, size);
        bytes = bytes_from(bytes, size);
    }
}

/* ---- sending ---- */

static void send_done(struct io_thread *thread, struct served_socket *served)
{
    served->is_sending = false;
    report_value(thread, served, IO_SENT, served->sent);
}

static size_t send_some(struct io_thread *thread, const struct served_socket *served,
                        struct bytes bytes)
{
    struct iovec slice = { (void *)bytes.data, bytes.size };
    thread->has_worked = true;
    return loop_send(thread->loop, served->handle, &slice, 1);
}

/* Sends encrypted output. A TLS record cannot be taken back, so the send is reported to the main
 * thread (IO_SENT) only when all that was encrypted has gone out. */
static void send_wire(struct io_thread *thread, struct served_socket *served)
{
    struct bytes rest = bytes_from(buffer_bytes(&served->wire), served->wire_sent);
    if (rest.size > 0) served->wire_sent += send_some(thread, served, rest);
    ensure(served->wire_sent <= served->wire.size);
    if (served->wire_sent < served->wire.size) return;
    buffer_trim(&served->wire, WIRE_KEPT_MAX);
    served->wire_sent = 0;
    send_done(thread, served);
}

/* Encrypted output is not sent from the TLS link's own buffer, because a received record may make
 * that buffer grow and move. */
static void encrypt(struct served_socket *served, struct bytes plain)
{
    struct buffer *wire = tls_wire(served->link);
    ensure(served->wire.size == 0);
    if (wire->size > 0) buffer_append(&served->wire, buffer_bytes(wire));
    buffer_fini(wire);
    *wire = served->wire;
    for (size_t at = 0; at < plain.size; at += TLS_RECORD_MAX)
        tls_send(served->link, bytes_of(plain.data + at, MIN(plain.size - at, TLS_RECORD_MAX)));
    served->wire = *wire;
    buffer_init(wire);
}

static void order_send(struct io_thread *thread, struct served_socket *served, struct bytes bytes)
{
    ensure(!served->is_sending);
    served->is_sending = true;
    if (served->link != NULL) {
        served->sent = (uint32_t)bytes.size;
        encrypt(served, bytes);
        send_wire(thread, served);
        return;
    }
    served->sent = (uint32_t)send_some(thread, served, bytes);
    if (served->sent == bytes.size) send_done(thread, served);
}

/* ---- coming and going ---- */

static void order_adopt(struct io_thread *thread, const struct io_message *order)
{
    struct io_socket socket = *io_socket_of(order);
    size_t place = order->connection & CONNECTION_PLACE_MASK;
    if (place >= thread->served_capacity) {
        size_t capacity = MAX(place + 1, MAX(thread->served_capacity * 2, 64));
        thread->served = memory_realloc(thread->served, capacity * sizeof(struct served_socket));
        memset(thread->served + thread->served_capacity, 0,
               (capacity - thread->served_capacity) * sizeof(struct served_socket));
        thread->served_capacity = capacity;
    }
    ensure(thread->served[place].number == 0);
    loop_handle handle = loop_put_socket(thread->loop, socket.fd, order->connection);
    if (socket.allows_half_close) loop_allow_half_close(thread->loop, handle);
    loop_hold(thread->loop, handle, socket.is_held);
    thread->served[place] = (struct served_socket){ .number = order->connection,
                                                    .handle = handle,
                                                    .allows_half_close = socket.allows_half_close,
                                                    .link = socket.link };
}

static void order_close(struct io_thread *thread, struct served_socket *served)
{
    if (served->closes_at_exit) {
        (void)loop_take_socket(thread->loop, served->handle);
        served_forget(served);
        return;
    }
    if (served->link != NULL && !served->is_sending) {
        tls_shutdown(served->link);
        loop_send_last(thread->loop, served->handle, buffer_bytes(tls_wire(served->link)));
    }
    loop_close(thread->loop, served->handle);
    served_forget(served);
}

void io_socket_close(const struct io_socket *socket)
{
    connect_close(socket->fd);
    tls_destroy(socket->link);
}

static void give_back(struct io_thread *thread, struct served_socket *served)
{
    ensure(!served->is_sending);
    struct io_socket socket = { .fd = loop_take_socket(thread->loop, served->handle),
                                .allows_half_close = served->allows_half_close,
                                .link = served->link };
    ensure(socket.fd >= 0);
    struct io_message head = { .connection = served->number,
                               .type = IO_RETURNED,
                               .size = sizeof(socket) };
    served->link = NULL;
    served_forget(served);
    struct io_message *message = report(thread, head);
    if (message != NULL)
        memcpy(io_message_room(message), &socket, sizeof(socket));
    else
        io_socket_close(&socket);
}

/* Hands over the sockets that the main thread has asked to get back. A socket with a pending I/O
 * operation is kept for now; that operation will wake this thread when it completes. */
static void give_settled_back(struct io_thread *thread)
{
    struct number_list *returning = &thread->returning;
    size_t kept = 0;
    for (size_t i = 0; i < returning->count; i++) {
        struct served_socket *served = served_find(thread, returning->items[i]);
        if (served == NULL) continue;
        if (loop_settle(thread->loop, served->handle))
            give_back(thread, served);
        else
            returning->items[kept++] = served->number;
    }
    returning->count = kept;
}

/* ---- the loop ---- */

static void carry_out(struct io_thread *thread, const struct io_message *order)
{
    if (order->type == IO_ADOPT) {
        order_adopt(thread, order);
        return;
    }
    struct served_socket *served = served_find(thread, order->connection);
    if (served == NULL) return;
    switch ((enum io_message_type)order->type) {
    case IO_SEND: order_send(thread, served, io_message_bytes(order)); break;
    case IO_HOLD: loop_hold(thread->loop, served->handle, order->value != 0); break;
    case IO_CLOSE: order_close(thread, served); break;
    case IO_CLOSE_AT_EXIT: served->closes_at_exit = true; break;
    case IO_RETURN: number_list_add(&thread->returning, served->number); break;
    default: ensure_unreachable();
    }
}

static void on_received(struct io_thread *thread, struct served_socket *served, struct bytes bytes)
{
    if (served->link == NULL) {
        report_bytes(thread, served, bytes);
        return;
    }
    enum err err = tls_receive(served->link, bytes, &thread->plain);
    report_bytes(thread, served, buffer_bytes(&thread->plain));
    buffer_trim(&thread->plain, PLAIN_KEPT_MAX);
    if (err)
        report_value(thread, served, IO_TLS_ENDED, err == ERR_CLOSED);
    else if (tls_wire(served->link)->size > 0)
        report_value(thread, served, IO_TLS_WROTE, 0);
}

static void on_sent(struct io_thread *thread, struct served_socket *served, size_t count)
{
    ensure(served->is_sending);
    if (served->link != NULL) {
        served->wire_sent += count;
        send_wire(thread, served);
        return;
    }
    served->sent += (uint32_t)count;
    send_done(thread, served);
}

static void on_event(struct io_thread *thread, const struct loop_event *event)
{
    if (event->type == LOOP_WOKEN) return;
    struct served_socket *served = served_find(thread, event->tag);
    if (served == NULL) return;
    switch (event->type) {
    case LOOP_RECEIVED: on_received(thread, served, event->bytes); break;
    case LOOP_SENT: on_sent(thread, served, event->count); break;
    case LOOP_ENDED: report_value(thread, served, IO_ENDED, 0); break;
    case LOOP_CLOSED:
        report_value(thread, served, IO_CLOSED, event->cause);
        /* Flush before the connection is freed, because a queued send may still point into its
         * buffer. */
        loop_flush(thread->loop);
        served_forget(served);
        break;
    default: ensure_unreachable();
    }
}

/* Runs one iteration of the I/O thread's loop. Returns false once the queue of orders is closed. */
static bool iterate(struct io_thread *thread)
{
    struct loop_event events[EVENTS_MAX];
    bool may_sleep = !thread->has_worked && io_queue_may_sleep(thread->orders);
    thread->has_worked = false;
    size_t count = loop_wait(thread->loop, may_sleep ? -1 : 0, events, EVENTS_MAX);
    /* The data of pending socket writes are stored in the queue of orders. So the queue's space is
     * freed only after loop_wait has submitted those writes. */
    io_queue_release(thread->orders);
    bool is_open = io_queue_look(thread->orders);
    for (size_t i = 0; i < count; i++) on_event(thread, &events[i]);
    /* Pass the socket events to the main thread now, so that it can handle them while this I/O
     * thread sends output. */
    io_queue_publish(thread->reports);
    for (const struct io_message *order; (order = io_queue_peek(thread->orders)) != NULL;) {
        carry_out(thread, order);
        io_queue_pop(thread->orders);
        thread->has_worked = true;
    }
    give_settled_back(thread);
    thread->has_worked |= io_queue_has_unpublished(thread->reports);
    return is_open;
}

static void *run(void *context)
{
    struct io_thread *thread = context;
    loop_enter(thread->loop);
    while (iterate(thread)) continue;
    for (size_t i = 0; i < thread->served_capacity; i++)
        if (thread->served[i].number != 0) order_close(thread, &thread->served[i]);
    loop_leave(thread->loop);
    io_queue_publish(thread->reports);
    return NULL;
}

/* ---- for the main thread ---- */

static void thread_free(struct io_thread *thread)
{
    io_queue_destroy(thread->orders);
    io_queue_destroy(thread->reports);
    loop_destroy(thread->loop);
    memory_free(thread->served);
    number_list_fini(&thread->returning);
    buffer_fini(&thread->plain);
    memory_free_aligned(thread, sizeof(*thread), alignof(struct io_thread));
}

struct io_thread *io_thread_create(struct loop *main_loop, unsigned index)
{
    struct loop *loop = loop_create_beside(main_loop);
    if (loop == NULL) return NULL;
    struct io_thread *thread = memory_alloc_aligned(sizeof(*thread), alignof(struct io_thread));
    *thread = (struct io_thread){ .loop = loop,
                                  .orders = io_queue_create(loop),
                                  .reports = io_queue_create(main_loop) };
    char name[16];
    (void)snprintf(name, sizeof(name), "eir-io-%u", index);
    if (worker_try_thread(name, run, thread, &thread->id)) return thread;
    thread_free(thread);
    return NULL;
}

void io_thread_destroy(struct io_thread *thread)
{
    io_queue_close(thread->reports);
    io_queue_close(thread->orders);
    pthread_join(thread->id, NULL);
    (void)io_queue_look(thread->reports);
    for (const struct io_message *message; (message = io_queue_peek(thread->reports)) != NULL;) {
        if (message->type == IO_RETURNED) io_socket_close(io_socket_of(message));
        io_queue_pop(thread->reports);
    }
    thread_free(thread);
}

struct io_queue *io_thread_orders(const struct io_thread *thread)
{
    return thread->orders;
}

struct io_queue *io_thread_reports(const struct io_thread *thread)
{
    return thread->reports;
}

uint64_t io_thread_cpu_ns(const struct io_thread *thread)
{
    return clock_cpu_of_thread(thread->id);
}
