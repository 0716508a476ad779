/* The blocking client of the tools. The benchmark's load uses an event loop instead. */
#include "tools/common/resp_client.h"

#define READ_SIZE (16 * KIB)

enum err resp_client_open(struct channel *channel, struct resp_reader **reader,
                          const struct resp_endpoint *to)
{
    enum err err = to->socket_path != NULL
                       ? connect_unix(to->socket_path, &channel->fd)
                       : connect_tcp(to->host, to->port, to->family, to->timeout_ms, &channel->fd);
    if (err) {
        channel->fd = -1;
        return err;
    }
    *reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    return channel_secure(channel, to->tls, to->timeout_ms);
}

void resp_client_close(struct channel *channel, struct resp_reader **reader)
{
    if (channel->fd < 0) return;
    channel_close(channel);
    resp_reader_destroy(*reader);
    *reader = NULL;
}

enum err resp_client_receive(struct channel *channel, struct resp_reader *reader)
{
    char piece[READ_SIZE];
    size_t got;
    enum err err = channel_receive(channel, piece, sizeof(piece), &got);
    if (!err) resp_reader_feed(reader, bytes_of(piece, got));
    return err;
}

enum err resp_client_read(struct channel *channel, struct resp_reader *reader,
                          struct resp_value **value)
{
    *value = NULL;
    for (;;) {
        enum resp_result result = resp_reader_next(reader, value);
        if (result != RESP_MORE) return result == RESP_READY ? ERR_NONE : ERR_MALFORMED;
        enum err err = resp_client_receive(channel, reader);
        if (err) return err;
    }
}
