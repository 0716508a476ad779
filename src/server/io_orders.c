/* Orders: the main thread's messages to the I/O threads.
 *
 * An order to send carries a copy of the bytes, because the node frees and rewrites its output
 * blocks during a turn. The originals stay in the node's output until the thread reports how much
 * it has sent, so output limits and deferred replies work as they do without threads.
 *
 * The main thread never blocks on a full queue. An order that does not fit waits in `overflow`,
 * without its bytes, and later orders wait behind it. */
#include "server/internal.h"

#include "base/ensure.h"

/* An I/O thread gets at most this much of a TLS connection's output at once. That limits memory:
 * the thread must buffer the encrypted bytes until the peer reads them. */
#define ENCRYPTED_AHEAD_MAX (64 * KIB)

static struct io_peer *peer_of(struct server *server, const struct connection *connection)
{
    ensure(connection->thread > 0 && connection->thread < server->io->started_count);
    return &server->io->peers[connection->thread];
}

static void postpone(struct io_peer *peer, struct io_message head)
{
    buffer_append(&peer->overflow, bytes_of(&head, sizeof(head)));
}

static void order(struct server *server, const struct connection *connection,
                  enum io_message_type type, uint32_t value)
{
    struct io_peer *peer = peer_of(server, connection);
    struct io_message head = { .connection = connection->number, .type = type, .value = value };
    if (peer->overflow.size > 0 || io_queue_add(peer->orders, head) == NULL) postpone(peer, head);
}

static size_t sendable_size(struct server *server, const struct connection *connection,
                            const struct output *output)
{
    if (output == NULL || output->size == 0) return 0;
    size_t most = connection->is_encrypted_by_thread ? ENCRYPTED_AHEAD_MAX : IO_MESSAGE_BYTES;
    return MIN(MIN(output->size, most), node_sendable(server->node, connection->number));
}

/* Copies at most `most` bytes of the output into an I/O thread's queue, for sending. Returns false
 * if the queue is full. */
static bool copy_output(struct io_peer *peer, connection_number number, const struct output *output,
                        size_t most)
{
    struct iovec slices[SLICES_A_SEND];
    size_t count = output_slices(output, slices, SLICES_A_SEND);
    size_t size = 0;
    for (size_t i = 0; i < count && size < most; i++) size = MIN(size + slices[i].iov_len, most);
    struct io_message *message = io_queue_add(
        peer->orders, (struct io_message){ .connection = number, .type = IO_SEND, .size = size });
    if (message == NULL) return false;
    for (size_t i = 0, at = 0; at < size; at += slices[i++].iov_len)
        memcpy(io_message_room(message) + at, slices[i].iov_base,
               MIN(slices[i].iov_len, size - at));
    return true;
}

/* Queues the I/O thread's next order for a connection that has no send pending. Returns false if
 * the queue is full. */
static bool try_next(struct server *server, struct io_peer *peer, struct connection *connection)
{
    const struct output *output = node_output(server->node, connection->number);
    size_t size = connection->must_return ? 0 : sendable_size(server, connection, output);
    if (size > 0) {
        connection->is_sending = copy_output(peer, connection->number, output, size);
        return connection->is_sending;
    }
    if (!connection->must_return && !connection->stays_on_main) return true;
    struct io_message head = { .connection = connection->number, .type = IO_RETURN };
    connection->is_moving = io_queue_add(peer->orders, head) != NULL;
    return connection->is_moving;
}

void io_order_send(struct server *server, struct connection *connection)
{
    if (connection->is_sending || connection->is_moving) return;
    struct io_peer *peer = peer_of(server, connection);
    if (peer->overflow.size == 0 && try_next(server, peer, connection)) return;
    /* The I/O thread's queue is full, so postpone the send. Marking the connection as sending keeps
     * later calls from postponing it a second time. */
    connection->is_sending = true;
    postpone(peer, (struct io_message){ .connection = connection->number, .type = IO_SEND });
}

void io_order_hold(struct server *server, const struct connection *connection)
{
    /* Do not tell the I/O thread to suspend or resume reading a connection that is moving back to
     * the main thread. Nobody reads it during the move, and the main thread applies the setting
     * when it arrives. */
    if (!connection->is_moving) order(server, connection, IO_HOLD, connection->is_held);
}

void io_order_close(struct server *server, const struct connection *connection)
{
    order(server, connection, IO_CLOSE, 0);
}

void io_order_close_at_exit(struct server *server, const struct connection *connection)
{
    order(server, connection, IO_CLOSE_AT_EXIT, 0);
}

void io_connection_gone(struct server *server, struct connection *connection)
{
    struct io_peer *peer = peer_of(server, connection);
    ensure(peer->connection_count > 0);
    peer->connection_count--;
    connection->thread = 0;
    connection->is_moving = connection->must_return = connection->is_encrypted_by_thread = false;
}

/* Retries a postponed order. Returns false if the thread's queue still has no room. */
static bool retry(struct server *server, struct io_peer *peer, struct io_message head)
{
    struct connection *connection = connection_find(server, head.connection);
    if (head.type == IO_HOLD && connection != NULL && connection->is_moving) return true;
    if (head.type != IO_SEND) return io_queue_add(peer->orders, head) != NULL;
    if (connection == NULL) return true;
    ensure(peer_of(server, connection) == peer);
    connection->is_sending = false;
    if (try_next(server, peer, connection)) return true;
    connection->is_sending = true;
    return false;
}

void io_orders_retry(struct server *server, struct io_peer *peer)
{
    size_t done = 0;
    for (struct io_message head; done < peer->overflow.size; done += sizeof(head)) {
        memcpy(&head, peer->overflow.data + done, sizeof(head));
        if (!retry(server, peer, head)) break;
    }
    buffer_consume(&peer->overflow, done);
}
