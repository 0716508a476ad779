/* The thread that answers heartbeats, with its own small event loop.
 *
 * It takes over links that the main loop has accepted and checked, and shares only their lease
 * grants with the node. It buffers no output: a peer that lets its socket fill with unread replies
 * is disconnected. */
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
#define SWEEP_MS   5000 /* how often the thread wakes to close idle links of forgotten nodes */

struct responder_link {
    struct list_link in_list;
    int fd;
    loop_handle handle;
    uint64_t tag;
    struct tls_link *tls; /* owned; the link's TLS state, or NULL without TLS */
    /* Owned, and shared with the cluster core; the state of the lease granted to this link's
     * peer. */
    struct lease_grant *grant;
    struct buffer input; /* the received bytes of a heartbeat message that is still incomplete */
    struct buffer output;
};

struct heartbeat_responder {
    pthread_t thread;
    struct loop *loop; /* owned; the responder thread's event loop */

    pthread_mutex_t mutex; /* protects the next two fields */
    struct list arrivals;  /* owned; new links that the heartbeat thread has yet to take over */
    bool is_ending;

    /* Only the thread that answers heartbeats uses the following fields. */
    struct list links; /* owned; the connections on which this thread answers heartbeats */
    struct number_map links_by_tag;
    uint64_t last_tag;
};

static void link_close(struct heartbeat_responder *responder, struct responder_link *link)
{
    loop_close(responder->loop, link->handle);
    list_remove(&link->in_list);
    number_map_remove(&responder->links_by_tag, link->tag);
    tls_destroy(link->tls);
    lease_grant_destroy(link->grant);
    buffer_fini(&link->input);
    buffer_fini(&link->output);
    memory_free(link);
}

/* link_write and link_read return false if the link must be closed. */
static bool link_write(struct heartbeat_responder *responder, struct responder_link *link)
{
    struct buffer *wire = &link->output;
    if (link->tls != NULL) {
        if (link->output.size > 0) tls_send(link->tls, buffer_bytes(&link->output));
        buffer_clear(&link->output);
        wire = tls_wire(link->tls);
    }
    if (wire->size == 0) return true;
    struct iovec slice = { wire->data, wire->size };
    bool is_sent = loop_send(responder->loop, link->handle, &slice, 1) == wire->size;
    buffer_clear(wire);
    return is_sent;
}

static bool link_read(struct responder_link *link, struct bytes bytes)
{
    if (link->tls == NULL)
        buffer_append(&link->input, bytes);
    else if (tls_receive(link->tls, bytes, &link->input))
        return false;
    return heartbeat_link_serve(link->grant, &link->input, clock_now_ms(), &link->output);
}

/* Closes the peer's previous link first, whose close may have been lost in a network failure. */
static void link_open(struct heartbeat_responder *responder, struct responder_link *link)
{
    LIST_EACH(&responder->links, struct responder_link, older, in_list)
    {
        if (older->grant == link->grant) link_close(responder, older);
    }
    link->tag = ++responder->last_tag;
    link->handle = loop_put_socket(responder->loop, link->fd, link->tag);
    list_append(&responder->links, &link->in_list);
    number_map_put(&responder->links_by_tag, link->tag, link);
    if (!link_write(responder, link)) link_close(responder, link);
}

/* Returns false when the thread must exit. */
static bool take_arrivals(struct heartbeat_responder *responder)
{
    for (;;) {
        pthread_mutex_lock(&responder->mutex);
        struct responder_link *link =
            LIST_FIRST(&responder->arrivals, struct responder_link, in_list);
        if (link != NULL) list_remove(&link->in_list);
        bool is_ending = responder->is_ending;
        pthread_mutex_unlock(&responder->mutex);
        if (link == NULL) return !is_ending;
        link_open(responder, link);
    }
}

static void take_event(struct heartbeat_responder *responder, const struct loop_event *event)
{
    if (event->type != LOOP_RECEIVED && event->type != LOOP_CLOSED) return;
    struct responder_link *link = number_map_find(&responder->links_by_tag, event->tag);
    /* Ignore the event if its link was closed earlier in this batch of events. */
    if (link == NULL) return;
    if (event->type == LOOP_CLOSED || !link_read(link, event->bytes) ||
        !link_write(responder, link))
        link_close(responder, link);
}

static void *heartbeat_responder_run(void *context)
{
    struct heartbeat_responder *responder = context;
    struct loop_event events[EVENTS_MAX];
    while (take_arrivals(responder)) {
        size_t count = loop_wait(responder->loop, SWEEP_MS, events, EVENTS_MAX);
        for (size_t i = 0; i < count; i++) take_event(responder, &events[i]);
        LIST_EACH(&responder->links, struct responder_link, link, in_list)
        {
            if (lease_grant_is_revoked(link->grant)) link_close(responder, link);
        }
    }
    LIST_EACH(&responder->links, struct responder_link, link, in_list) link_close(responder, link);
    return NULL;
}

struct heartbeat_responder *heartbeat_responder_create(void)
{
    struct loop *loop = loop_create_small();
    if (loop == NULL) return NULL;
    struct heartbeat_responder *responder = memory_alloc_zero(sizeof(*responder));
    responder->loop = loop;
    pthread_mutex_init(&responder->mutex, NULL);
    list_init(&responder->arrivals);
    list_init(&responder->links);
    if (worker_try_thread("eir-heartbeat", heartbeat_responder_run, responder, &responder->thread))
        return responder;
    pthread_mutex_destroy(&responder->mutex);
    loop_destroy(loop);
    memory_free(responder);
    return NULL;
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
    number_map_fini(&responder->links_by_tag);
    loop_destroy(responder->loop);
    memory_free(responder);
}

void heartbeat_responder_adopt(struct heartbeat_responder *responder, int fd, struct tls_link *tls,
                               struct lease_grant *grant, struct bytes first)
{
    struct responder_link *link = memory_alloc(sizeof(*link));
    *link = (struct responder_link){ .fd = fd, .tls = tls, .grant = grant };
    buffer_append(&link->output, first);
    pthread_mutex_lock(&responder->mutex);
    list_append(&responder->arrivals, &link->in_list);
    pthread_mutex_unlock(&responder->mutex);
    loop_wake(responder->loop);
}
