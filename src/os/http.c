/* The thread that hands out pages: a small loop, and a table of those who ask.
 *
 * A connection asks, is answered and closed; what monitors ask comes seldom, so that nothing is won
 * by keeping it. The table is bounded, and so is the time of everybody in it. When it is full,
 * somebody makes room: first who has said nothing yet, and of those who would run out of time
 * first. So whoever opens connections and leaves them cannot keep a probe from being answered.
 *
 * Libraries were measured first. libmicrohttpd brings GnuTLS, which adds 6 ms to every start and
 * 2.7 MB to an idle server; evhttp of libevent 2.1 cannot say how many connections it has. */
#include "os/http.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/http_head.h"
#include "os/worker.h"
#include <stdatomic.h>
#include <unistd.h>

#define HEAD_SIZE_MAX  8192 /* what browsers and proxies keep to as well */
#define ASKERS_MAX     64
#define ASKERS_MIN     4 /* the two probes and two monitors */
#define EVENTS_A_ROUND 64
#define ASK_MS         5000  /* to send the request */
#define TAKE_MS        10000 /* to take the answer */
#define PATIENCE_MS    2000  /* where the asker did not say how long it waits */
#define TAG_LISTENER   0     /* others: the place of the asker, from 1 */

/* In the order in which they make room. */
enum asker_state {
    ASKER_NONE,
    ASKER_LEAVING, /* has everything; what it still sends is read, or it might lose the answer */
    ASKER_ASKING,
    ASKER_TAKING,
    ASKER_WAITING, /* for http_deliver */
};

struct asker {
    enum asker_state state;
    loop_handle handle;
    time_ms until_ms;
    bool wants_head_only;
    bool has_more_to_say; /* behind the head of its request */
    struct buffer input;
    struct buffer output;
    size_t sent;
};

struct http {
    struct http_pages pages;
    struct loop *loop;     /* owned */
    struct worker *thread; /* owned; NULL: not started */
    struct asker askers[ASKERS_MAX];
    atomic_size_t askers_allowed;
    atomic_bool is_ending;
    _Atomic(void *) delivered; /* owned; NULL: nothing new */
};

/* ---- answers ------------------------------------------------------------------------------ */

static const char *status_text(int status)
{
    switch (status) {
    case 200: return "OK";
    case 400: return "Bad Request";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 431: return "Request Header Fields Too Large";
    default: return "Service Unavailable";
    }
}

static void asker_close(struct http *http, struct asker *asker)
{
    loop_close(http->loop, asker->handle);
    buffer_fini(&asker->input);
    buffer_fini(&asker->output);
    *asker = (struct asker){ .state = ASKER_NONE };
}

static void asker_send(struct http *http, struct asker *asker)
{
    size_t left = asker->output.size - asker->sent;
    const struct iovec slice = { .iov_base = asker->output.data + asker->sent, .iov_len = left };
    asker->sent += loop_send(http->loop, asker->handle, &slice, 1);
    if (asker->sent < asker->output.size) return;
    asker->state = ASKER_LEAVING;
    asker->until_ms = clock_now_ms() + 1000;
    if (!asker->has_more_to_say) asker_close(http, asker);
}

static void asker_answer(struct http *http, struct asker *asker, int status, const char *type,
                         struct bytes text)
{
    struct buffer *output = &asker->output;
    char date[CLOCK_HTTP_DATE_SIZE];
    clock_print_http_date(clock_wall_ms(), date);
    buffer_printf(output,
                  "HTTP/1.1 %d %s\r\nDate: %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                  "Cache-Control: no-store\r\nConnection: close\r\n%s\r\n",
                  status, status_text(status), date,
                  type != NULL ? type : "text/plain; charset=utf-8", text.size,
                  status == 405 ? "Allow: GET, HEAD\r\n" : "");
    if (!asker->wants_head_only) buffer_append(output, text);
    asker->state = ASKER_TAKING;
    asker->until_ms = clock_now_ms() + TAKE_MS;
    asker_send(http, asker);
}

static void asker_refuse(struct http *http, struct asker *asker, int status)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "%s\n", status_text(status));
    asker->has_more_to_say = true;
    asker_answer(http, asker, status, NULL, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- requests ----------------------------------------------------------------------------- */

static void take_request(struct http *http, struct asker *asker, const struct http_head *head)
{
    asker->has_more_to_say = head->size < asker->input.size;
    asker->wants_head_only = bytes_equal(head->method, BYTES("HEAD"));
    if (!asker->wants_head_only && !bytes_equal(head->method, BYTES("GET"))) {
        asker_refuse(http, asker, 405);
        return;
    }
    struct http_answer answer = { .status = 200 };
    if (http->pages.answer(http->pages.context, head->path, &answer)) {
        asker_answer(http, asker, answer.status, answer.type, buffer_bytes(&answer.text));
    } else {
        /* Half of its patience: the answer has to reach it, too. */
        time_ms patience_ms = head->patience_ms > 0 ? head->patience_ms / 2 : PATIENCE_MS;
        asker->state = ASKER_WAITING;
        asker->until_ms = clock_now_ms() + patience_ms;
    }
    buffer_fini(&answer.text);
}

static void take_bytes(struct http *http, struct asker *asker, struct bytes bytes)
{
    if (asker->state != ASKER_ASKING) {
        asker->has_more_to_say = true;
        return;
    }
    size_t room = HEAD_SIZE_MAX - asker->input.size;
    buffer_append(&asker->input, bytes_of(bytes.data, MIN(bytes.size, room)));
    struct http_head head;
    switch (http_head_parse(buffer_bytes(&asker->input), &head)) {
    case HTTP_COMPLETE: take_request(http, asker, &head); break;
    case HTTP_MALFORMED: asker_refuse(http, asker, 400); break;
    case HTTP_PARTIAL:
        if (asker->input.size == HEAD_SIZE_MAX) asker_refuse(http, asker, 431);
        break;
    }
}

static bool makes_room_before(const struct asker *a, const struct asker *b)
{
    return a->state != b->state ? a->state < b->state : a->until_ms < b->until_ms;
}

static struct asker *find_place(struct http *http)
{
    struct asker *first = &http->askers[0];
    size_t allowed = atomic_load(&http->askers_allowed);
    for (size_t i = 0; i < allowed; i++) {
        if (http->askers[i].state == ASKER_NONE) return &http->askers[i];
        if (makes_room_before(&http->askers[i], first)) first = &http->askers[i];
    }
    asker_close(http, first);
    return first;
}

static void take_asker(struct http *http, loop_handle handle)
{
    struct asker *asker = find_place(http);
    *asker = (struct asker){ .state = ASKER_ASKING, .handle = handle };
    asker->until_ms = clock_now_ms() + ASK_MS;
    loop_set_tag(http->loop, handle, (uint64_t)(asker - http->askers) + 1);
    loop_allow_half_close(http->loop, handle);
}

/* Some clients shut down their sending side behind the request, and wait for the answer. */
static void take_end(struct http *http, struct asker *asker)
{
    asker->has_more_to_say = false;
    if (asker->state == ASKER_ASKING || asker->state == ASKER_LEAVING) asker_close(http, asker);
}

/* ---- the thread --------------------------------------------------------------------------- */

static void hand_out(struct http *http, void *what)
{
    if (what == NULL) return;
    struct http_answer answer = { .status = 200 };
    http->pages.delivered(http->pages.context, what, &answer);
    for (size_t i = 0; i < ASKERS_MAX; i++)
        if (http->askers[i].state == ASKER_WAITING)
            asker_answer(http, &http->askers[i], answer.status, answer.type,
                         buffer_bytes(&answer.text));
    buffer_fini(&answer.text);
}

static void take_event(struct http *http, const struct loop_event *event)
{
    if (event->type == LOOP_ACCEPTED) {
        take_asker(http, event->handle);
        return;
    }
    if (event->type == LOOP_WOKEN) {
        hand_out(http, atomic_exchange(&http->delivered, NULL));
        return;
    }
    if (event->tag == TAG_LISTENER) return; /* closed from outside: nobody can ask any more */
    struct asker *asker = &http->askers[event->tag - 1];
    /* It made room for another one in this round. */
    if (asker->state == ASKER_NONE || asker->handle != event->handle) return;
    switch (event->type) {
    case LOOP_RECEIVED: take_bytes(http, asker, event->bytes); break;
    case LOOP_SENT: asker_send(http, asker); break;
    case LOOP_ENDED: take_end(http, asker); break;
    default: asker_close(http, asker); break;
    }
}

/* Ends what took too long; answers how long there is until the next time. */
static int end_overdue(struct http *http)
{
    time_ms now_ms = clock_now_ms();
    time_ms next_ms = TIME_NEVER;
    for (size_t i = 0; i < ASKERS_MAX; i++) {
        struct asker *asker = &http->askers[i];
        if (asker->state == ASKER_NONE) continue;
        if (asker->until_ms <= now_ms && asker->state == ASKER_WAITING) {
            struct http_answer answer = { .status = 503 };
            http->pages.overdue(http->pages.context, &answer);
            asker_answer(http, asker, answer.status, answer.type, buffer_bytes(&answer.text));
            buffer_fini(&answer.text);
        } else if (asker->until_ms <= now_ms) {
            asker_close(http, asker);
        }
        if (asker->state != ASKER_NONE) next_ms = MIN(next_ms, asker->until_ms);
    }
    return next_ms == TIME_NEVER ? -1 : (int)MAX(next_ms - now_ms, 1);
}

static void serve(void *context)
{
    struct http *http = context;
    while (!atomic_load(&http->is_ending)) {
        struct loop_event events[EVENTS_A_ROUND];
        size_t count = loop_wait(http->loop, end_overdue(http), events, COUNT_OF(events));
        for (size_t i = 0; i < count; i++) take_event(http, &events[i]);
    }
}

/* ---- from outside ------------------------------------------------------------------------- */

struct http *http_create(const struct http_pages *pages)
{
    struct http *http = memory_alloc_zero(sizeof(*http));
    http->pages = *pages;
    http->loop = loop_create_small();
    http->askers_allowed = ASKERS_MIN;
    return http;
}

void http_destroy(struct http *http)
{
    if (http == NULL) return;
    atomic_store(&http->is_ending, true);
    loop_wake(http->loop);
    if (http->thread != NULL) worker_destroy(http->thread);
    for (size_t i = 0; i < ASKERS_MAX; i++)
        if (http->askers[i].state != ASKER_NONE) asker_close(http, &http->askers[i]);
    hand_out(http, atomic_exchange(&http->delivered, NULL)); /* to nobody: it is given back */
    loop_destroy(http->loop);
    memory_free(http);
}

enum err http_listen(struct http *http, const struct socket_address *address)
{
    ensure(http->thread == NULL);
    loop_handle handle;
    return loop_listen(http->loop, address, ASKERS_MAX, TAG_LISTENER, &handle);
}

void http_start(struct http *http)
{
    http->thread = worker_create("eir-http");
    worker_submit(http->thread, serve, http);
}

void http_set_spare_files(struct http *http, size_t count)
{
    atomic_store(&http->askers_allowed, ASKERS_MIN + MIN(count, (size_t)(ASKERS_MAX - ASKERS_MIN)));
}

void *http_deliver(struct http *http, void *what)
{
    void *before = atomic_exchange(&http->delivered, what);
    loop_wake(http->loop);
    return before;
}
