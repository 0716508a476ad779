/* What epoll finds ready, in the shape of completions.
 *
 * Streams are edge-triggered: level-triggered, the kernel looks at every socket a second time to
 * learn that it is empty again, which is 3% of a GET. They are not read here but put in line
 * (loop_read.c), and stand there again for whatever a round leaves unread. */
#include "os/loop_internal.h"
#include "os/process.h"
#include "os/socket.h"
#include <sys/signalfd.h>
#include <unistd.h>

#define STREAM_ENDED (EPOLLRDHUP | EPOLLHUP | EPOLLERR)

/* ---- streams ------------------------------------------------------------------------------ */

/* Of a connection that the ring serves, epoll only tells what the ring cannot: that a full socket
 * takes bytes again, and that one broke which is not read for now. */
void socket_refresh(struct loop *loop, loop_handle handle)
{
    const struct place *place = &loop->places[handle];
    uint32_t writable = place->wants_write ? EPOLLOUT : 0;
    if (!place->is_ringed)
        place_watch(loop, handle, STREAM_INTEREST | writable);
    else if (place->wants_write || place->is_held)
        place_watch(loop, handle, writable ? writable | EPOLLET : 0);
    else
        place_unwatch(loop, handle);
}

void socket_begin(struct loop *loop, loop_handle handle)
{
    if (loop->uring == NULL || loop->places[handle].is_pipe) {
        socket_refresh(loop, handle);
        return;
    }
    place_unwatch(loop, handle);
    uring_adopt(loop, handle);
}

static size_t place_accept(struct loop *loop, loop_handle handle, struct loop_event *events,
                           size_t capacity)
{
    size_t count = 0;
    uint64_t tag = loop->places[handle].tag;
    bool is_preferred = loop->places[handle].is_preferred;
    size_t reserved = loop->reserved[is_preferred];
    /* Read each time, since the limit can be lowered from outside. */
    size_t limit = reserved > 0 ? process_file_limit() : SIZE_MAX;
    while (count < capacity && count < loop->accepts_max) {
        int fd;
        enum err err = socket_accept(loop->places[handle].fd, &fd);
        if (err == ERR_INVALID) { /* closed from outside: it would be ready for ever */
            place_closed(loop, handle, ERR_CLOSED, &events[count++]);
            break;
        }
        /* The connection stays in the backlog, so the listener would be ready in every wait. */
        if (err == ERR_NO_FILES || err == ERR_NO_MEMORY) place_pause(loop, handle, err);
        if (err) break; /* else none left, or a connection that is gone already */
        struct loop_event *event = &events[count++];
        *event = (struct loop_event){ .type = LOOP_ACCEPTED, .tag = tag };
        if ((size_t)fd + reserved >= limit) {
            event->handle = LOOP_HANDLE_NONE;
            event->count = (size_t)fd;
            break; /* a listener borrows one descriptor of the reserve at most */
        }
        event->handle = place_take(loop, fd, PLACE_STREAM, 0);
        loop->places[event->handle].is_preferred = is_preferred;
        socket_begin(loop, event->handle);
    }
    return count;
}

static void place_connected(struct loop *loop, loop_handle handle, struct loop_event *event)
{
    struct place *place = &loop->places[handle];
    enum err err = socket_connect_result(place->fd);
    if (err) {
        place_closed(loop, handle, err, event);
        return;
    }
    place->kind = PLACE_STREAM;
    socket_begin(loop, handle);
    *event = (struct loop_event){ .type = LOOP_CONNECTED, .handle = handle, .tag = place->tag };
}

static size_t place_stream(struct loop *loop, loop_handle handle, uint32_t ready,
                           struct loop_event *events, size_t capacity)
{
    struct place *place = &loop->places[handle];
    size_t count = 0;
    if (ready & EPOLLOUT && place->wants_write) {
        place->wants_write = false;
        socket_refresh(loop, handle);
        events[count++] = (struct loop_event){
            .type = LOOP_SENT, .handle = handle, .tag = place->tag, .count = place->sending
        };
        place->sending = 0;
    }
    if (ready & STREAM_ENDED) place->has_ended = true;
    if (ready & EPOLLPRI) place->has_urgent = true;
    if (place->is_settling) return count;
    if ((place->is_held || place->is_half_closed) && !place->is_receiving) {
        /* Both sides have ended in order, and the peer's last bytes are still to be read. */
        if (place->has_ended_output && !place->is_half_closed && !(ready & EPOLLERR)) {
            if (place->is_ringed) place_unwatch(loop, handle); /* or it is told in every wait */
            return count;
        }
        /* Nobody reads it, so the end must be taken from epoll itself. */
        if (ready & (EPOLLHUP | EPOLLERR)) place_closed(loop, handle, ERR_IO, &events[count++]);
        return count;
    }
    if (!place->is_ringed && ready & (EPOLLIN | EPOLLPRI | STREAM_ENDED)) read_later(loop, handle);
    return count;
}

static size_t place_signals(struct loop *loop, loop_handle handle, struct loop_event *event)
{
    struct signalfd_siginfo info;
    ssize_t got = read(loop->places[handle].fd, &info, sizeof(info));
    if (got != sizeof(info)) return 0;
    *event = (struct loop_event){ .type = LOOP_SIGNALLED, .count = info.ssi_signo };
    return 1;
}

static size_t place_woken(struct loop *loop, struct loop_event *event)
{
    uint64_t value;
    ssize_t got = read(loop->wake_fd, &value, sizeof(value));
    if (got != sizeof(value)) return 0;
    *event = (struct loop_event){ .type = LOOP_WOKEN };
    return 1;
}

static size_t handle_ready(struct loop *loop, const struct epoll_event *ready,
                           struct loop_event *events, size_t capacity)
{
    loop_handle handle = (uint32_t)ready->data.u64;
    const struct place *place = place_of_ticket(loop, ready->data.u64);
    if (place == NULL) return 0;

    switch (place->kind) {
    case PLACE_LISTENER: return place_accept(loop, handle, events, capacity);
    case PLACE_CONNECTING: place_connected(loop, handle, events); return 1;
    case PLACE_STREAM: return place_stream(loop, handle, ready->events, events, capacity);
    case PLACE_SIGNALS: return place_signals(loop, handle, events);
    case PLACE_WAKE: return place_woken(loop, events);
    case PLACE_CLOSED:
    case PLACE_FREE: break;
    }
    return 0;
}

size_t ready_collect(struct loop *loop, int timeout_ms, struct loop_event *events, size_t capacity)
{
    size_t count = 0;
    if (loop->ready_next == loop->ready_count) {
        int got = epoll_wait(loop->epoll_fd, loop->ready, EPOLL_EVENTS, timeout_ms);
        loop->ready_count = MAX(got, 0);
        loop->ready_next = 0;
    }
    while (loop->ready_next < loop->ready_count && count + ACCEPTS_A_TURN <= capacity) {
        const struct epoll_event *ready = &loop->ready[loop->ready_next++];
        count += handle_ready(loop, ready, events + count, capacity - count);
    }
    return count;
}
