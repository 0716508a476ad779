/* A blocking connection with optional TLS.
 *
 * With TLS, a readable socket does not imply a reply: it may hold half a record, or a session
 * ticket. A decrypted reply may also be buffered while the socket is empty. So every wait checks
 * the decrypted bytes. */
#include "os/channel.h"

#include "os/terminal.h"

#include <stdio.h>

#define PIECE_SIZE (64 * KIB)

bool channel_tls_prepare(struct channel_tls *tls, char *why, size_t capacity)
{
    if (!tls->is_wanted) return true;
    tls->options.trusts_system = true;
    struct buffer text = { 0 };
    tls->setup = tls_setup_create(&tls->options, &text);
    if (tls->setup == NULL) (void)snprintf(why, capacity, "%.*s", (int)text.size, text.data);
    buffer_fini(&text);
    return tls->setup != NULL;
}

static void decrypt(struct channel *channel, struct bytes bytes)
{
    channel->end = tls_receive(channel->link, bytes, &channel->plain);
    if (channel->end != ERR_MALFORMED) return;
    char reason[72];
    tls_fault(channel->link, true, reason, sizeof(reason));
    (void)snprintf(channel->fault, sizeof(channel->fault), "%s: %s",
                   tls_is_ready(channel->link) ? "TLS" : "SSL_connect failed", reason);
}

static time_ms timeout_of(const struct channel *channel)
{
    return channel->patience_ms > 0 ? channel->patience_ms : TIME_NEVER;
}

static enum err receive(struct channel *channel, char *into, size_t capacity, size_t *got)
{
    return connect_receive(channel->fd, into, capacity, timeout_of(channel), got);
}

/* Blocks until the socket delivers bytes, and decrypts them. */
static void fill(struct channel *channel)
{
    char piece[PIECE_SIZE];
    size_t got;
    channel->end = receive(channel, piece, sizeof(piece), &got);
    if (!channel->end) decrypt(channel, bytes_of(piece, got));
}

/* Also reads while it sends, because a server whose replies are not read may stop reading too. */
static enum err flush(struct channel *channel)
{
    struct buffer *wire = tls_wire(channel->link);
    while (wire->size > 0) {
        size_t sent;
        struct connect_ready ready = { 0 };
        enum err err = connect_send_some(channel->fd, buffer_bytes(wire), &sent);
        buffer_consume(wire, sent);
        if (err || wire->size == 0) return err;
        if (channel->end || terminal_is_interrupted()) return ERR_CLOSED;
        err = connect_wait(channel->fd, true, timeout_of(channel), &ready);
        if (err) return err;
        if (!ready.can_read && !ready.can_write)
            return terminal_is_interrupted() ? ERR_CLOSED : ERR_UNREACHABLE;
        if (ready.can_read) fill(channel);
    }
    return ERR_NONE;
}

enum err channel_secure(struct channel *channel, const struct channel_tls *tls, time_ms timeout_ms)
{
    if (tls == NULL || tls->setup == NULL) return ERR_NONE;
    channel->link = tls_connect(tls->setup, tls->name);
    decrypt(channel, BYTES_EMPTY);
    for (;;) {
        struct connect_ready ready;
        enum err err = flush(channel); /* sends the TLS handshake's output, including any alert */
        if (tls_is_ready(channel->link)) return err;
        if (channel->end) return channel->end;
        if (!err)
            err =
                connect_wait(channel->fd, false, timeout_ms > 0 ? timeout_ms : TIME_NEVER, &ready);
        if (err) return err;
        if (!ready.can_read) return ERR_UNREACHABLE;
        fill(channel);
    }
}

void channel_close(struct channel *channel)
{
    if (channel->link != NULL) {
        size_t sent;
        tls_shutdown(channel->link);
        /* If close_notify cannot be sent, the peer still sees the socket close. */
        channel->end = connect_send_some(channel->fd, buffer_bytes(tls_wire(channel->link)), &sent);
    }
    connect_close(channel->fd);
    tls_destroy(channel->link);
    buffer_fini(&channel->plain);
    channel->fd = -1;
    channel->link = NULL;
    channel->taken = 0;
    channel->end = ERR_NONE;
}

enum err channel_send_some(struct channel *channel, struct bytes bytes, size_t *sent)
{
    if (channel->link == NULL) return connect_send_some(channel->fd, bytes, sent);
    *sent = MIN(bytes.size, PIECE_SIZE);
    tls_send(channel->link, bytes_of(bytes.data, *sent));
    return flush(channel);
}

enum err channel_send(struct channel *channel, struct bytes bytes)
{
    if (channel->link == NULL) return connect_send(channel->fd, bytes, timeout_of(channel));
    enum err err = ERR_NONE;
    for (size_t sent = 0; !err && bytes.size > 0; bytes = bytes_from(bytes, sent))
        err = channel_send_some(channel, bytes, &sent);
    return err;
}

static bool is_readable(const struct channel *channel)
{
    return channel->plain.size > 0 || channel->end != ERR_NONE;
}

enum err channel_receive(struct channel *channel, char *into, size_t capacity, size_t *got)
{
    if (channel->link == NULL) return receive(channel, into, capacity, got);
    while (!is_readable(channel)) fill(channel);
    *got = MIN(capacity, channel->plain.size - channel->taken);
    if (*got == 0) return channel->end;
    memcpy(into, channel->plain.data + channel->taken, *got);
    channel->taken += *got;
    if (channel->taken * 2 < channel->plain.size) return ERR_NONE;
    buffer_consume(&channel->plain, channel->taken);
    channel->taken = 0;
    return ERR_NONE;
}

enum err channel_wait(struct channel *channel, bool wants_write, time_ms timeout_ms,
                      struct connect_ready *ready)
{
    *ready = (struct connect_ready){ 0 };
    while (!is_readable(channel) && !ready->can_write) {
        enum err err = connect_wait(channel->fd, wants_write, timeout_ms, ready);
        if (err || !ready->can_read || channel->link == NULL) return err;
        fill(channel);
    }
    ready->can_read = is_readable(channel);
    return ERR_NONE;
}
