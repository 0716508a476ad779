/* The read queue: connections that the loop reads with its own system calls, and their order.
 *
 * With epoll, that is every connection. With io_uring, the kernel reads into a shared pool of
 * buffers. That is fast, but the busiest senders exhaust the pool for the others. So a connection
 * that found no buffer joins the queue, as does one whose reading was suspended. It returns to the
 * ring only when a read has drained it. A few heavy senders are then served as with epoll, where
 * the cost of a call is negligible beside the bytes it returns, and many light senders never enter
 * the queue.
 *
 * The read arena is reused in every loop iteration, and limits the input of one iteration. */
#include "base/memory.h"
#include "os/loop_internal.h"
#include "os/socket.h"
#include <string.h>

/* One read has room for more than a pipeline of 64 SETs of 512 bytes, however many other
 * connections wait. Input that is read in pieces is also answered in pieces, and each send costs as
 * much as a dozen commands. Reads of 8 KB doubled the cost of such pipelines. */
#define READ_SIZE (64 * KIB)

#define ARENA_ALIGNMENT 64

void loop_read_init(struct loop *loop)
{
    static const size_t sizes[][2] = {
        [LOOP_FOR_SERVER] = { 2 * MIB, 512 * KIB },
        [LOOP_FOR_THREAD] = { 512 * KIB, 0 },
        [LOOP_SMALL] = { READ_SIZE, 0 },
    };
    memcpy(loop->arena_size, sizes[loop->size], sizeof(loop->arena_size));
    size_t size = loop->arena_size[false] + loop->arena_size[true];
    /* An I/O thread's buffer for socket reads is not counted as used memory. These threads are
     * started when load rises, and starting one must not evict keys. */
    loop->arena = loop->size == LOOP_FOR_THREAD ? memory_alloc_aligned(size, ARENA_ALIGNMENT)
                                                : memory_alloc(size);
}

void loop_read_fini(struct loop *loop)
{
    if (loop->size == LOOP_FOR_THREAD)
        memory_free_aligned(loop->arena, loop->arena_size[false], ARENA_ALIGNMENT);
    else
        memory_free(loop->arena);
    number_list_fini(&loop->lines[false].tickets);
    number_list_fini(&loop->lines[true].tickets);
}

void read_later(struct loop *loop, loop_handle handle)
{
    struct place *place = &loop->places[handle];
    if (place->is_in_line) return;
    place->is_in_line = true;
    number_list_add(&loop->lines[place->is_preferred].tickets, place_ticket(loop, handle));
}

static size_t line_length(const struct line *line)
{
    return line->tickets.count - line->next;
}

bool read_is_wanted(const struct loop *loop)
{
    return line_length(&loop->lines[false]) + line_length(&loop->lines[true]) > 0;
}

/* Compacts the queue of connections that wait to be read, once at least half of its entries are
 * consumed. So each entry is moved once on average. */
static void line_compact(struct line *line)
{
    size_t left = line_length(line);
    if (left > line->next) return;
    uint64_t *items = line->tickets.items;
    if (left > 0) memmove(items, items + line->next, left * sizeof(*items));
    line->tickets.count = left;
    line->next = 0;
}

static enum err read_now(const struct place *place, char *into, size_t size, size_t *got)
{
    return place->is_pipe ? socket_read_pipe(place->fd, into, size, got)
                          : socket_read(place->fd, into, size, got);
}

/* Decides how the connection is read next, after a read of `got` bytes. */
static void read_on(struct loop *loop, loop_handle handle, size_t got)
{
    struct place *place = &loop->places[handle];
    /* A read that does not fill the buffer usually shows that nothing is left to read. The
     * exceptions are a socket with urgent data or a pending end of file, and any pipe. */
    bool may_have_more = got > 0 && (place->has_ended || place->is_pipe);
    /* While a signal is pending, a read that begins at urgent data even finds nothing. */
    if (got == 0 && place->has_urgent) place->has_urgent = socket_is_readable(place->fd);
    may_have_more |= place->has_urgent;
    if (got == READ_SIZE || (may_have_more && !place->is_ringed))
        read_later(loop, handle);
    else if (place->is_ringed)
        uring_receive(loop, handle);
}

/* Reads from a socket, and returns the number of bytes read. Fills in `event`, or sets its handle
 * to LOOP_HANDLE_NONE if there is nothing to report. */
static size_t place_read(struct loop *loop, loop_handle handle, char *into,
                         struct loop_event *event)
{
    struct place *place = &loop->places[handle];
    event->handle = LOOP_HANDLE_NONE;
    if (place->read_in == loop->wait_number) { /* io_uring has read this socket in this turn */
        read_later(loop, handle);
        return 0;
    }
    size_t got;
    enum err err = read_now(place, into, READ_SIZE, &got);
    if (err) {
        if (place_half_closes(loop, handle, err, event)) return 0;
        if (place->is_ringed) place_unwatch(loop, handle);
        place_closed(loop, handle, err, event);
        return 0;
    }
    read_on(loop, handle, got);
    if (got == 0) return 0;
    place->read_in = loop->wait_number;
    *event = (struct loop_event){
        .type = LOOP_RECEIVED, .handle = handle, .tag = place->tag, .bytes = bytes_of(into, got)
    };
    return got;
}

static size_t read_line(struct loop *loop, bool is_preferred, struct loop_event *events,
                        size_t capacity)
{
    struct line *line = &loop->lines[is_preferred];
    char *into = loop->arena + (is_preferred ? 0 : loop->arena_size[true]);
    const char *end = into + loop->arena_size[is_preferred];
    size_t count = 0;
    /* Read only the connections that are queued for reading now. Any that is queued again during
     * this pass waits for the next pass. */
    for (size_t waiting = line_length(line); waiting > 0 && count < capacity; waiting--) {
        if (end - into < (ptrdiff_t)READ_SIZE) break;
        uint64_t ticket = line->tickets.items[line->next++];
        struct place *place = place_of_ticket(loop, ticket);
        if (place == NULL) continue;
        place->is_in_line = false;
        /* Skip a connection whose reading is suspended. It rejoins the read queue when it is
         * resumed. */
        if (place->kind != PLACE_STREAM || place->is_held || place->is_receiving) continue;
        if (place->is_half_closed) continue;
        into += place_read(loop, (uint32_t)ticket, into, &events[count]);
        count += events[count].handle != LOOP_HANDLE_NONE;
    }
    line_compact(line);
    return count;
}

size_t read_round(struct loop *loop, struct loop_event *events, size_t capacity)
{
    size_t count = read_line(loop, true, events, capacity);
    return count + read_line(loop, false, events + count, capacity - count);
}
