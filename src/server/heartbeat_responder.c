/* The thread that answers heartbeats, with a small loop of its own.
 *
 * It gets links that the main loop has accepted and checked, and touches nothing of the node but
 * their seats. It keeps no output: a peer that leaves a socket full of answers unread loses it. */
#include "server/heartbeat_responder.h"

#include "base/list.h"
#include "base/memory.h"
#include "base/number_map.h"
#include "node/bus/heartbeat_links.h"
#include "os/clock.h"
#include "os/loop.h"
#include "os/tls.h"
#include "os/worker.h"

#define EVENTS_MAX 256
#define SWEEP_MS   5000 /* for links whose asker was forgotten, and says nothing */

struct line {
    struct list_link in_list;
    int fd;
    loop_handle handle;
    uint64_t tag;
    struct tls_link *tls; /* owned; NULL: plain */
    struct seat *seat;    /* owned, shared with the core */
    struct buffer input;  /* an unfinished question */
    struct buffer output;
};

struct answerer {
    pthread_t thread;
    struct loop *loop; /* owned */

    pthread_mutex_t mutex; /* for these two */
    struct list arrivals;  /* owned */
    bool is_ending;

    /* The thread's. */
    struct list lines; /* owned */
    struct number_map lines_by_tag;
    uint64_t last_tag;
};

static void line_close(struct answerer *answerer, struct line *line)
{
    loop_close(answerer->loop, line->handle);
    list_remove(&line->in_list);
    number_map_remove(&answerer->lines_by_tag, line->tag);
    tls_destroy(line->tls);
    seat_destroy(line->seat);
    buffer_fini(&line->input);
    buffer_fini(&line->output);
    memory_free(line);
}

/* False, here and below: the line is to be closed. */
static bool line_write(struct answerer *answerer, struct line *line)
{
    struct buffer *wire = &line->output;
    if (line->tls != NULL) {
        if (line->output.size > 0) tls_send(line->tls, buffer_bytes(&line->output));
        buffer_clear(&line->output);
        wire = tls_wire(line->tls);
    }
    if (wire->size == 0) return true;
    struct iovec slice = { wire->data, wire->size };
    bool is_gone = loop_send(answerer->loop, line->handle, &slice, 1) == wire->size;
    buffer_clear(wire);
    return is_gone;
}

static bool line_read(struct line *line, struct bytes bytes)
{
    if (line->tls == NULL)
        buffer_append(&line->input, bytes);
    else if (tls_receive(line->tls, bytes, &line->input))
        return false;
    return seat_serve(line->seat, &line->input, clock_now_ms(), &line->output);
}

/* An asker has one line: the end of its older one may have been lost with the network. */
static void line_open(struct answerer *answerer, struct line *line)
{
    LIST_EACH(&answerer->lines, struct line, older, in_list)
    {
        if (older->seat == line->seat) line_close(answerer, older);
    }
    line->tag = ++answerer->last_tag;
    line->handle = loop_put_socket(answerer->loop, line->fd, line->tag);
    list_append(&answerer->lines, &line->in_list);
    number_map_put(&answerer->lines_by_tag, line->tag, line);
    if (!line_write(answerer, line)) line_close(answerer, line);
}

/* False: the thread shall end. */
static bool take_arrivals(struct answerer *answerer)
{
    for (;;) {
        pthread_mutex_lock(&answerer->mutex);
        struct line *line = LIST_FIRST(&answerer->arrivals, struct line, in_list);
        if (line != NULL) list_remove(&line->in_list);
        bool is_ending = answerer->is_ending;
        pthread_mutex_unlock(&answerer->mutex);
        if (line == NULL) return !is_ending;
        line_open(answerer, line);
    }
}

static void take_event(struct answerer *answerer, const struct loop_event *event)
{
    if (event->type != LOOP_RECEIVED && event->type != LOOP_CLOSED) return;
    struct line *line = number_map_find(&answerer->lines_by_tag, event->tag);
    if (line == NULL) return; /* closed earlier in this round */
    if (event->type == LOOP_CLOSED || !line_read(line, event->bytes) || !line_write(answerer, line))
        line_close(answerer, line);
}

static void *answerer_run(void *context)
{
    struct answerer *answerer = context;
    struct loop_event events[EVENTS_MAX];
    while (take_arrivals(answerer)) {
        size_t count = loop_wait(answerer->loop, SWEEP_MS, events, EVENTS_MAX);
        for (size_t i = 0; i < count; i++) take_event(answerer, &events[i]);
        LIST_EACH(&answerer->lines, struct line, line, in_list)
        {
            if (seat_is_revoked(line->seat)) line_close(answerer, line);
        }
    }
    LIST_EACH(&answerer->lines, struct line, line, in_list) line_close(answerer, line);
    return NULL;
}

struct answerer *answerer_create(void)
{
    struct answerer *answerer = memory_alloc_zero(sizeof(*answerer));
    answerer->loop = loop_create_small();
    pthread_mutex_init(&answerer->mutex, NULL);
    list_init(&answerer->arrivals);
    list_init(&answerer->lines);
    answerer->thread = worker_thread("eir-heartbeat", answerer_run, answerer);
    return answerer;
}

void answerer_destroy(struct answerer *answerer)
{
    if (answerer == NULL) return;
    pthread_mutex_lock(&answerer->mutex);
    answerer->is_ending = true;
    pthread_mutex_unlock(&answerer->mutex);
    loop_wake(answerer->loop);
    pthread_join(answerer->thread, NULL);
    pthread_mutex_destroy(&answerer->mutex);
    number_map_fini(&answerer->lines_by_tag);
    loop_destroy(answerer->loop);
    memory_free(answerer);
}

void answerer_adopt(struct answerer *answerer, int fd, struct tls_link *tls, struct seat *seat,
                    struct bytes first)
{
    struct line *line = memory_alloc(sizeof(*line));
    *line = (struct line){ .fd = fd, .tls = tls, .seat = seat };
    buffer_append(&line->output, first);
    pthread_mutex_lock(&answerer->mutex);
    list_append(&answerer->arrivals, &line->in_list);
    pthread_mutex_unlock(&answerer->mutex);
    loop_wake(answerer->loop);
}
