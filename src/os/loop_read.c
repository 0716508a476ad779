/* Who is read by a call of ours, and when.
 *
 * With epoll that is everybody. With io_uring the kernel reads by itself, into buffers that all
 * share: that is quick, but whoever sends most empties them for the others. So each connection for
 * which none was left stands in line here, and so does each that was held; only when a call has
 * found it empty does the ring read it again. Few who send much are then served as by epoll, where
 * a call costs nothing beside the bytes that it brings; and many who send little never come here.
 *
 * The memory is used again in each round: it bounds how much one can bring. */
#include "base/memory.h"
#include "os/loop_internal.h"
#include "os/socket.h"
#include <string.h>

/* More than a pipeline of 64 SETs of 512 bytes, however many others wait: what is read in pieces is
 * also answered in pieces, and each answer costs as much as a dozen commands. Reads of 8 KB doubled
 * the cost of such pipelines. */
#define READ_SIZE (64 * KIB)

void read_init(struct loop *loop, bool is_small)
{
    loop->arena_size[false] = is_small ? READ_SIZE : 2 * MIB;
    loop->arena_size[true] = is_small ? 0 : 512 * KIB;
    loop->arena = memory_alloc(loop->arena_size[false] + loop->arena_size[true]);
}

void read_fini(struct loop *loop)
{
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

/* Moves what is left to the front, once that is no more than what has gone: so each ticket is
 * moved once on the average. */
static void line_close_up(struct line *line)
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

/* What is to be done after so many bytes. */
static void read_on(struct loop *loop, loop_handle handle, size_t got)
{
    struct place *place = &loop->places[handle];
    /* A short read has emptied a socket, unless something urgent stood in the way, or the end
     * follows; of a pipe it says nothing. */
    bool may_have_more = place->has_ended || place->has_urgent || place->is_pipe;
    if (got == 0) place->has_urgent = false;
    if (got == READ_SIZE || (got > 0 && may_have_more && !place->is_ringed))
        read_later(loop, handle);
    else if (place->is_ringed)
        uring_receive(loop, handle);
}

/* Answers how many bytes were read; an event is there when it has a handle. */
static size_t place_read(struct loop *loop, loop_handle handle, char *into,
                         struct loop_event *event)
{
    struct place *place = &loop->places[handle];
    event->handle = LOOP_HANDLE_NONE;
    if (place->read_in == loop->wait_number) { /* by the ring: once a round, and the end later */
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
    /* Those who join the line meanwhile had their turn. */
    for (size_t waiting = line_length(line); waiting > 0 && count < capacity; waiting--) {
        if (end - into < (ptrdiff_t)READ_SIZE) break;
        uint64_t ticket = line->tickets.items[line->next++];
        struct place *place = place_of_ticket(loop, ticket);
        if (place == NULL) continue;
        place->is_in_line = false;
        /* Who is held comes back when that is over. */
        if (place->kind != PLACE_STREAM || place->is_held || place->is_receiving) continue;
        if (place->is_half_closed) continue;
        into += place_read(loop, (uint32_t)ticket, into, &events[count]);
        count += events[count].handle != LOOP_HANDLE_NONE;
    }
    line_close_up(line);
    return count;
}

size_t read_round(struct loop *loop, struct loop_event *events, size_t capacity)
{
    size_t count = read_line(loop, true, events, capacity);
    return count + read_line(loop, false, events + count, capacity - count);
}
