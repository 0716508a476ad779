/* Lingering close: a socket stays open, and its input is discarded, until the peer closes too.
 *
 * The kernel answers input on a closed socket with a reset, and drops what it has not yet sent. A
 * client that pipelines through a failover would lose the replies to writes that were executed. */
#include "server/internal.h"

#define LINGER_MS 10000
/* The limit on sockets that linger until their peer closes. It is needed because the node no longer
 * counts them as connections. Fewer stay if descriptors are short (descriptors.c). */
#define LINGERING_MAX 1024

/* server->lingering holds the lingering sockets, the oldest first. */
struct lingering {
    loop_handle handle;
    time_ms until_ms;
};

static void close_at(struct server *server, size_t index)
{
    struct lingering *items = (struct lingering *)server->lingering.data;
    loop_close(server->loop, items[index].handle);
    server->lingering.size -= sizeof(*items);
    memmove(items + index, items + index + 1, server->lingering.size - index * sizeof(*items));
}

void lingering_adopt(struct server *server, loop_handle handle)
{
    if (!loop_end_output(server->loop, handle)) {
        loop_close(server->loop, handle);
        return;
    }
    if (server->lingering.size == LINGERING_MAX * sizeof(struct lingering)) close_at(server, 0);
    loop_set_tag(server->loop, handle, TAG_LINGERING);
    loop_hold(server->loop, handle, false);
    struct lingering item = { handle, server->clock.now_ms + LINGER_MS };
    buffer_append(&server->lingering, bytes_of(&item, sizeof(item)));
}

void lingering_event(struct server *server, const struct loop_event *event)
{
    if (event->type != LOOP_ENDED && event->type != LOOP_CLOSED) return;
    const struct lingering *items = (const struct lingering *)server->lingering.data;
    for (size_t i = 0; i < server->lingering.size / sizeof(*items); i++) {
        if (items[i].handle != event->handle) continue;
        close_at(server, i);
        return;
    }
}

void lingering_close_overdue(struct server *server)
{
    const struct lingering *oldest = (const struct lingering *)server->lingering.data;
    while (server->lingering.size > 0 && oldest->until_ms <= server->clock.now_ms)
        close_at(server, 0);
}

bool lingering_close_one(struct server *server, size_t ceiling)
{
    const struct lingering *items = (const struct lingering *)server->lingering.data;
    for (size_t i = 0; i < server->lingering.size / sizeof(*items); i++) {
        if ((size_t)loop_descriptor(server->loop, items[i].handle) >= ceiling) continue;
        close_at(server, i);
        return true;
    }
    return false;
}
