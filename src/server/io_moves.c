/* Moving connections between the main thread and the I/O threads.
 *
 * Load balancing moves only connections that have just sent something, so idle ones are never
 * scanned. A connection moves when it has no I/O in progress on its old thread; its unread bytes
 * stay in the socket. Connections never move directly between two I/O threads: the main thread
 * takes some from one thread, and gives the same number to the other. */
#include "server/internal.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "os/clock.h"

/* Moving a connection to an I/O thread is given up after this long. The connection is not read
 * during the move, so its pending send may never end if the client reads only after it has finished
 * writing. */
#define LEAVE_MS 20

struct leaving {
    connection_number number;
    unsigned to;
    time_ms until_ms;
};

/* Whether the connection may move to an I/O thread. Only those with applications' traffic may. Bus
 * and replication links stay on the main thread, because the cluster's guarantees depend on their
 * latency and on the order of their sends. */
static bool may_move(const struct connection *connection)
{
    bool is_of_application =
        connection->kind == CONNECTION_CLIENT || connection->kind == CONNECTION_RELAYED ||
        connection->kind == CONNECTION_PROXIED || connection_kind_is_hop(connection->kind);
    return is_of_application && connection->is_up && !connection->stays_on_main;
}

/* Starts the I/O threads up to `index`. Returns false if the thread with that index is not to be
 * used. */
static bool start_threads(struct server *server, unsigned index)
{
    struct io_threads *io = server->io;
    while (io->started_count <= index && index < io->limit) {
        struct io_thread *thread = io_thread_create(server->loop, io->started_count);
        if (thread == NULL) {
            log_warning("Failed to start an I/O thread: going on with io-threads %u. Check the "
                        "limits on threads, memory and open files",
                        io->started_count);
            io->limit = io->started_count;
            break;
        }
        io->peers[io->started_count++] = (struct io_peer){ .thread = thread,
                                                           .orders = io_thread_orders(thread),
                                                           .reports = io_thread_reports(thread) };
    }
    return index < MIN(io->limit, io->balance.used_count);
}

/* ---- leaving the main thread ---- */

/* Hands a connection to the I/O thread `to`. Returns false if the connection cannot move yet. */
static bool try_to_leave(struct server *server, struct connection *connection, unsigned to)
{
    struct io_peer *peer = &server->io->peers[to];
    if (!loop_settle(server->loop, connection->handle) || connection->is_sending) return false;
    /* Do not move the connection while orders for the I/O thread are postponed. One of them may
     * still have to close the previous connection in the same table entry. */
    if (peer->overflow.size > 0) return false;
    struct io_socket socket = { .allows_half_close = connection_is_of_client(connection),
                                .is_held = connection->is_held };
    struct io_message *order =
        io_queue_add(peer->orders, (struct io_message){ .connection = connection->number,
                                                        .type = IO_ADOPT,
                                                        .size = sizeof(socket) });
    if (order == NULL) return false;
    socket.fd = loop_take_socket(server->loop, connection->handle);
    ensure(socket.fd >= 0);
    if (connection->secure != NULL) socket.link = secure_take_link(connection->secure);
    memcpy(io_message_room(order), &socket, sizeof(socket));
    secure_destroy(connection->secure);
    connection->secure = NULL;
    connection->is_encrypted_by_thread = socket.link != NULL;
    connection->handle = LOOP_HANDLE_NONE;
    connection->thread = (uint8_t)to;
    connection->is_moving = false;
    peer->connection_count++;
    return true;
}

static void continue_leaving(struct server *server)
{
    struct buffer *list = &server->io->leaving;
    struct leaving *items = (struct leaving *)list->data;
    size_t kept = 0;
    for (size_t i = 0; i < list->size / sizeof(*items); i++) {
        struct connection *connection = connection_find(server, items[i].number);
        if (connection == NULL) continue;
        bool is_wanted = may_move(connection) && start_threads(server, items[i].to);
        if (is_wanted && try_to_leave(server, connection, items[i].to)) continue;
        if (is_wanted && server->clock.now_ms < items[i].until_ms) {
            items[kept++] = items[i];
            continue;
        }
        connection->is_moving = false;
        loop_hold(server->loop, connection->handle, connection->is_held);
    }
    list->size = kept * sizeof(*items);
}

static void begin_leaving(struct server *server, struct connection *connection, unsigned to)
{
    ensure(connection->thread == 0 && connection->handle != LOOP_HANDLE_NONE);
    struct leaving item = { connection->number, to, server->clock.now_ms + LEAVE_MS };
    connection->is_moving = true;
    buffer_append(&server->io->leaving, bytes_of(&item, sizeof(item)));
}

/* ---- coming back ---- */

static void recall(struct server *server, struct connection *connection)
{
    connection->must_return = true;
    io_order_send(server, connection);
}

void io_moves_recall_unused(struct server *server)
{
    struct io_threads *io = server->io;
    size_t count = 0;
    for (unsigned i = io->balance.used_count; i < io->started_count; i++)
        count += io->peers[i].connection_count;
    for (size_t i = 0; count > 0 && i < server->connection_capacity; i++) {
        struct connection *connection = &server->connections[i];
        if (connection->thread >= io->balance.used_count) recall(server, connection);
    }
}

void io_moves_on_return(struct server *server, struct connection *connection,
                        const struct io_socket *socket)
{
    if (connection == NULL) {
        io_socket_close(socket);
        return;
    }
    ensure(connection->is_moving && !connection->is_sending);
    io_connection_gone(server, connection);
    connection->handle = loop_put_socket(server->loop, socket->fd, connection->number);
    if (socket->link != NULL) secure_put_link(connection, socket->link);
    if (socket->allows_half_close) loop_allow_half_close(server->loop, connection->handle);
    if (connection->is_preferred) loop_prefer(server->loop, connection->handle);
    if (connection->needs_watch) connection_watch_path(server, connection->number);
    loop_hold(server->loop, connection->handle, connection->is_held);
    connection_send(server, connection->number);
}

/* ---- deciding ---- */

static void begin_period(struct server *server, time_ms passed_ms)
{
    struct io_threads *io = server->io;
    struct io_load loads[NODE_IO_THREADS_MAX] = { 0 };
    for (unsigned i = 0; i < io->started_count; i++) {
        struct io_peer *peer = &io->peers[i];
        /* Measure a thread's load by its CPU time. Timing only the work outside loop_wait would
         * miss most of a request's cost, which the kernel spends inside that call. */
        uint64_t cpu_ns =
            i == 0 ? clock_cpu_of_thread(pthread_self()) : io_thread_cpu_ns(peer->thread);
        loads[i].busy_percent = (unsigned)((cpu_ns - peer->cpu_ns) / 10000 / (uint64_t)passed_ms);
        loads[i].active_count = peer->active_count;
        peer->cpu_ns = cpu_ns;
        peer->active_count = 0;
        server->io_stats.active_us[i] = (time_us)(cpu_ns / 1000);
    }
    io->period++;
    io->period_start_ms = server->clock.now_ms;
    io->recalled_count = 0;
    io->move.count = 0;
    if (!io->is_always_active)
        io->move = io_balance_step(&io->balance, loads, io->limit, passed_ms);
    io_moves_recall_unused(server);
}

static void on_activity(struct server *server, struct connection *connection)
{
    struct io_threads *io = server->io;
    struct io_move *move = &io->move;
    io->peers[connection->thread].active_count += connection->active_in != io->period;
    connection->active_in = io->period;
    if (connection->is_sending || connection->is_moving || connection->must_return) return;

    if (connection->thread != 0) {
        if (connection->thread != move->from || io->recalled_count >= move->count) return;
        io->recalled_count++;
        recall(server, connection);
    } else if (io->is_always_active && io->limit > 1) {
        begin_leaving(server, connection, 1 + io->next_in_turn++ % (io->limit - 1));
    } else if (move->count > 0 && move->to != 0 && (move->from == 0 || io->recalled_count > 0)) {
        io->recalled_count -= move->from != 0;
        move->count--;
        begin_leaving(server, connection, move->to);
    }
}

void io_moves_before_turn(struct server *server)
{
    struct io_threads *io = server->io;
    time_ms passed_ms = server->clock.now_ms - io->period_start_ms;
    if (passed_ms >= IO_BALANCE_PERIOD_MS) begin_period(server, passed_ms);
    for (size_t i = 0; i < server->input_count; i++) {
        if (server->inputs[i].type != NODE_RECEIVED) continue;
        struct connection *connection = connection_find(server, server->inputs[i].connection);
        if (connection != NULL && may_move(connection)) on_activity(server, connection);
    }
    if (io->leaving.size > 0) continue_leaving(server);
}
