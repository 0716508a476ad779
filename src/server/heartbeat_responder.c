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
    struct tls_link *tls;      /* owned; NULL: plain */
    struct lease_grant *grant; /* owned, shared with the core */
    struct buffer input;       /* an unfinished question */
    struct buffer output;
};

struct heartbeat_responder {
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

static void line_close(struct heartbeat_responder *responder, struct line *line)
{
    loop_close(responder->loop, line->handle);
    list_remove(&line->in_list);
    number_map_remove(&responder->lines_by_tag, line->tag);
    tls_destroy(line->tls);
    lease_grant_destroy(line->grant);
    buffer_fini(&line->input);
    buffer_fini(&line->output);
    memory_free(line);
}

/* False, here and below: the line is to be closed. */
static bool line_write(struct heartbeat_responder *responder, struct line *line)
{
    struct buffer *wire = &line->output;
    if (line->tls != NULL) {
        if (line->output.size > 0) tls_send(line->tls, buffer_bytes(&line->output));
        buffer_clear(&line->output);
        wire = tls_wire(line->tls);
    }
    if (wire->size == 0) return true;
    struct iovec slice = { wire->data, wire->size };
    bool is_gone = loop_send(responder->loop, line->handle, &slice, 1) == wire->size;
    buffer_clear(wire);
    return is_gone;
}

static bool line_read(struct line *line, struct bytes bytes)
{
    if (line->tls == NULL)
        buffer_append(&line->input, bytes);
    else if (tls_receive(line->tls, bytes, &line->input))
        return false;
    return heartbeat_link_serve(line->grant, &line->input, clock_now_ms(), &line->output);
}

/* An asker has one line: the end of its older one may have been lost with the network. */
static void line_open(struct heartbeat_responder *responder, struct line *line)
{
    LIST_EACH(&responder->lines, struct line, older, in_list)
    {
        if (older->grant == line->grant) line_close(responder, older);
    }
    line->tag = ++responder->last_tag;
    line->handle = loop_put_socket(responder->loop, line->fd, line->tag);
    list_append(&responder->lines, &line->in_list);
    number_map_put(&responder->lines_by_tag, line->tag, line);
    if (!line_write(responder, line)) line_close(responder, line);
}

/* False: the thread shall end. */
static bool take_arrivals(struct heartbeat_responder *responder)
{
    for (;;) {
        pthread_mutex_lock(&responder->mutex);
        struct line *line = LIST_FIRST(&responder->arrivals, struct line, in_list);
        if (line != NULL) list_remove(&line->in_list);
        bool is_ending = responder->is_ending;
        pthread_mutex_unlock(&responder->mutex);
        if (line == NULL) return !is_ending;
        line_open(responder, line);
    }
}

static void take_event(struct heartbeat_responder *responder, const struct loop_event *event)
{
    if (event->type != LOOP_RECEIVED && event->type != LOOP_CLOSED) return;
    struct line *line = number_map_find(&responder->lines_by_tag, event->tag);
    if (line == NULL) return; /* closed earlier in this round */
    if (event->type == LOOP_CLOSED || !line_read(line, event->bytes) ||
        !line_write(responder, line))
        line_close(responder, line);
}

static void *heartbeat_responder_run(void *context)
{
    struct heartbeat_responder *responder = context;
    struct loop_event events[EVENTS_MAX];
    while (take_arrivals(responder)) {
        size_t count = loop_wait(responder->loop, SWEEP_MS, events, EVENTS_MAX);
        for (size_t i = 0; i < count; i++) take_event(responder, &events[i]);
        LIST_EACH(&responder->lines, struct line, line, in_list)
        {
            if (lease_grant_is_revoked(line->grant)) line_close(responder, line);
        }
    }
    LIST_EACH(&responder->lines, struct line, line, in_list) line_close(responder, line);
    return NULL;
}

struct heartbeat_responder *heartbeat_responder_create(void)
{
    struct heartbeat_responder *responder = memory_alloc_zero(sizeof(*responder));
    responder->loop = loop_create_small();
    pthread_mutex_init(&responder->mutex, NULL);
    list_init(&responder->arrivals);
    list_init(&responder->lines);
    responder->thread = worker_thread("eir-heartbeat", heartbeat_responder_run, responder);
    return responder;
}

void heartbeat_responder_destroy(struct heartbeat_responder *responder)
{
    if (responder == NULL) return;
    pthread_mutex_lock(&responder->mutex);
    responder->is_ending = true;
    pthread_mutex_unlock(&responder->mutex);
    loop_wake(responder->loop);
    pthread_join(responder->thread, NULL);
    pthread_mutex_destroy(&responder->mutex);
    number_map_fini(&responder->lines_by_tag);
    loop_destroy(responder->loop);
    memory_free(responder);
}

void heartbeat_responder_adopt(struct heartbeat_responder *responder, int fd, struct tls_link *tls,
                               struct lease_grant *grant, struct bytes first)
{
    struct line *line = memory_alloc(sizeof(*line));
    *line = (struct line){ .fd = fd, .tls = tls, .grant = grant };
    buffer_append(&line->output, first);
    pthread_mutex_lock(&responder->mutex);
    list_append(&responder->arrivals, &line->in_list);
    pthread_mutex_unlock(&responder->mutex);
    loop_wake(responder->loop);
}
