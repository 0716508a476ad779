/* The HTTP server: one thread with a small event loop and a table of clients.
 *
 * A connection serves one request and is closed; clients poll too rarely for keep-alive to matter.
 * The table has a fixed size, and every client has a deadline. When it is full, a client is
 * evicted: first by state (enum client_state), then by earliest deadline. So idle connections
 * cannot keep a probe from being answered.
 *
 * Libraries were measured first. libmicrohttpd pulls in GnuTLS, which adds 6 ms to every start and
 * 2.7 MB to an idle server; evhttp of libevent 2.1 cannot report its number of connections. */
#include "os/http.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/pauses.h"
#include "os/clock.h"
#include "os/http_head.h"
#include "os/worker.h"
#include <stdatomic.h>
#include <unistd.h>

/* The size limit of a request's head is large because a browser sends the cookies of all programs
 * on localhost, whatever their ports, each of up to 4 KiB. The heads of all clients together can
 * take 4 MiB. */
#define HEAD_SIZE_MAX (64 * KIB)

#define CLIENTS_MAX 64
/* The number of HTTP clients that are always allowed: enough for the liveness and readiness probes,
 * and two monitors. */
#define CLIENTS_MIN        4
#define EVENTS_MAX         64
#define REQUEST_TIMEOUT_MS 5000  /* the time that a client has to send its request */
#define SEND_TIMEOUT_MS    10000 /* the time that a client has to read the response */
#define CLOSE_TIMEOUT_MS   1000  /* how long a client may take to disconnect after the response */
/* How long an HTTP request waits for its page to be built, if the request states no timeout. */
#define PAGE_TIMEOUT_MS 2000
#define TAG_LISTENER    0 /* tags the listener's events; a client's tag is its index plus 1 */

/* The states of an HTTP client. When there are too many clients, those in an earlier state of this
 * list are closed first. */
enum client_state {
    CLIENT_NONE,
    /* The response is sent. Input is read and discarded, because closing with unread input resets
     * the connection, and the client might lose the response. */
    CLIENT_CLOSING,
    CLIENT_READING,
    CLIENT_SENDING,
    CLIENT_WAITING, /* another thread builds the page, and will call http_deliver */
};

struct http_client {
    enum client_state state;
    loop_handle handle;
    time_ms since_ms; /* when the HTTP client entered its current state */
    /* How long the HTTP client may stay in its current state. Time in which this process was paused
     * does not count. */
    time_ms timeout_ms;
    unsigned source; /* identifies the page that the client waits for */
    bool wants_head_only;
    bool has_more_input; /* the HTTP client may have sent more bytes after its request's headers */
    struct buffer input;
    struct buffer output;
    size_t sent;
};

struct http {
    struct http_pages pages;
    struct loop *loop;     /* owned; the HTTP server's event loop */
    struct worker *thread; /* owned; the thread that serves HTTP */
    bool is_started;
    struct pauses pauses;
    struct http_client clients[CLIENTS_MAX];
    atomic_size_t clients_allowed;
    /* A new HTTP client may raise the number of clients above CLIENTS_MIN only if its file
     * descriptor is below this number. */
    atomic_size_t ceiling;
    atomic_bool is_ending;
    /* Other threads have built these pages. Each is owned, or NULL if there is no new page. */
    _Atomic(void *) delivered[HTTP_SOURCES_MAX];
};

/* ---- answers ------------------------------------------------------------------------------ */

static const char *status_text(int status)
{
    switch (status) {
    case 200: return "OK";
    case 400: return "Bad Request";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 431: return "Request Header Fields Too Large";
    default: return "Service Unavailable";
    }
}

static void client_enter(struct http_client *client, enum client_state state, time_ms timeout_ms)
{
    client->state = state;
    client->since_ms = clock_now_ms();
    client->timeout_ms = timeout_ms;
}

static time_ms client_left_ms(const struct http *http, const struct http_client *client,
                              time_ms now_ms)
{
    return client->timeout_ms - pauses_running_ms(&http->pauses, client->since_ms, now_ms);
}

static void client_close(struct http *http, struct http_client *client)
{
    loop_close(http->loop, client->handle);
    buffer_fini(&client->input);
    buffer_fini(&client->output);
    *client = (struct http_client){ .state = CLIENT_NONE };
}

static void client_send(struct http *http, struct http_client *client)
{
    size_t left = client->output.size - client->sent;
    const struct iovec slice = { .iov_base = client->output.data + client->sent, .iov_len = left };
    client->sent += loop_send(http->loop, client->handle, &slice, 1);
    if (client->sent < client->output.size) return;
    client_enter(client, CLIENT_CLOSING, CLOSE_TIMEOUT_MS);
    if (!client->has_more_input) client_close(http, client);
}

static void client_answer(struct http *http, struct http_client *client,
                          const struct http_answer *answer)
{
    struct buffer *output = &client->output;
    char date[CLOCK_HTTP_DATE_SIZE];
    clock_print_http_date(clock_wall_ms(), date);
    buffer_printf(output,
                  "HTTP/1.1 %d %s\r\nDate: %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                  "Cache-Control: no-store\r\nConnection: close\r\n%s\r\n",
                  answer->status, status_text(answer->status), date,
                  answer->type != NULL ? answer->type : "text/plain; charset=utf-8",
                  answer->text.size, answer->fields != NULL ? answer->fields : "");
    if (!client->wants_head_only) buffer_append(output, buffer_bytes(&answer->text));
    client_enter(client, CLIENT_SENDING, SEND_TIMEOUT_MS);
    client_send(http, client);
}

static void client_refuse(struct http *http, struct http_client *client, int status)
{
    struct http_answer answer = { .status = status };
    if (status == 405) answer.fields = "Allow: GET, HEAD\r\n";
    buffer_printf(&answer.text, "%s\n", status_text(status));
    client->has_more_input = true;
    client_answer(http, client, &answer);
    buffer_fini(&answer.text);
}

/* ---- requests ----------------------------------------------------------------------------- */

static void take_request(struct http *http, struct http_client *client,
                         const struct http_head *head)
{
    client->has_more_input = head->size < client->input.size;
    client->wants_head_only = bytes_equal(head->method, BYTES("HEAD"));
    if (!client->wants_head_only && !bytes_equal(head->method, BYTES("GET"))) {
        client_refuse(http, client, 405);
        return;
    }
    struct http_answer answer = { .status = 200 };
    struct socket_address remote = { .port = 0 }, local = { .port = 0 };
    (void)loop_names(http->loop, client->handle, &remote, &local);
    const struct http_request request = { head->path,
                                          head->host,
                                          remote.ip,
                                          head->is_forwarded,
                                          bytes_of(head->login.text, head->login.size),
                                          .is_over_tcp = local.port != 0 };
    if (http->pages.answer(http->pages.context, &request, &answer)) {
        client_answer(http, client, &answer);
    } else {
        /* The page's data are not ready. Wait for them for only half of the timeout that the HTTP
         * client has announced, so that a response reaches the client before it gives up. */
        time_ms timeout_ms = head->timeout_ms > 0 ? head->timeout_ms / 2 : PAGE_TIMEOUT_MS;
        ensure(answer.source < HTTP_SOURCES_MAX);
        client->source = answer.source;
        client_enter(client, CLIENT_WAITING, timeout_ms);
    }
    buffer_fini(&answer.text);
}

static void take_bytes(struct http *http, struct http_client *client, struct bytes bytes)
{
    if (client->state != CLIENT_READING) {
        client->has_more_input = true;
        return;
    }
    size_t room = HEAD_SIZE_MAX - client->input.size;
    buffer_append(&client->input, bytes_of(bytes.data, MIN(bytes.size, room)));
    struct http_head head;
    switch (http_head_parse(buffer_bytes(&client->input), &head)) {
    case HTTP_COMPLETE: take_request(http, client, &head); break;
    case HTTP_MALFORMED: client_refuse(http, client, 400); break;
    case HTTP_PARTIAL:
        if (client->input.size == HEAD_SIZE_MAX) client_refuse(http, client, 431);
        break;
    }
}

static bool is_evicted_before(const struct http_client *a, const struct http_client *b)
{
    if (a->state != b->state) return a->state < b->state;
    return a->since_ms + a->timeout_ms < b->since_ms + b->timeout_ms;
}

static struct http_client *find_place(struct http *http, int fd)
{
    struct http_client *first = &http->clients[0];
    bool is_spare = (size_t)fd < atomic_load(&http->ceiling);
    size_t allowed = is_spare ? atomic_load(&http->clients_allowed) : CLIENTS_MIN;
    for (size_t i = 0; i < allowed; i++) {
        if (http->clients[i].state == CLIENT_NONE) return &http->clients[i];
        if (is_evicted_before(&http->clients[i], first)) first = &http->clients[i];
    }
    client_close(http, first);
    return first;
}

static void accept_client(struct http *http, loop_handle handle)
{
    struct http_client *client = find_place(http, loop_descriptor(http->loop, handle));
    *client = (struct http_client){ .handle = handle };
    client_enter(client, CLIENT_READING, REQUEST_TIMEOUT_MS);
    loop_set_tag(http->loop, handle, (uint64_t)(client - http->clients) + 1);
    loop_allow_half_close(http->loop, handle);
}

/* Handles the end of an HTTP client's input. A client whose request is complete stays connected,
 * because some clients shut down their sending side and then wait for the response. */
static void take_end(struct http *http, struct http_client *client)
{
    client->has_more_input = false;
    if (client->state == CLIENT_READING || client->state == CLIENT_CLOSING)
        client_close(http, client);
}

/* ---- the thread --------------------------------------------------------------------------- */

static void answer_waiting(struct http *http)
{
    for (unsigned source = 0; source < HTTP_SOURCES_MAX; source++) {
        void *what = atomic_exchange(&http->delivered[source], NULL);
        if (what == NULL) continue;
        struct http_answer answer = { .status = 200, .source = source };
        http->pages.delivered(http->pages.context, what, &answer);
        for (size_t i = 0; i < CLIENTS_MAX; i++)
            if (http->clients[i].state == CLIENT_WAITING && http->clients[i].source == source)
                client_answer(http, &http->clients[i], &answer);
        buffer_fini(&answer.text);
    }
}

static void take_event(struct http *http, const struct loop_event *event)
{
    if (event->type == LOOP_ACCEPTED) {
        accept_client(http, event->handle);
        return;
    }
    if (event->type == LOOP_WOKEN) {
        answer_waiting(http);
        return;
    }
    /* Ignore this event, which says that the listening socket was closed from outside the
     * server. */
    if (event->tag == TAG_LISTENER) return;
    struct http_client *client = &http->clients[event->tag - 1];
    /* Ignore the event if its HTTP client was evicted earlier in this batch of events. */
    if (client->state == CLIENT_NONE || client->handle != event->handle) return;
    switch (event->type) {
    case LOOP_RECEIVED: take_bytes(http, client, event->bytes); break;
    case LOOP_SENT: client_send(http, client); break;
    case LOOP_ENDED: take_end(http, client); break;
    default: client_close(http, client); break;
    }
}

/* Handles expired deadlines. Returns the milliseconds until the next one, or -1. */
static int end_overdue(struct http *http)
{
    time_ms now_ms = clock_now_ms();
    time_ms next_ms = TIME_NEVER;
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        struct http_client *client = &http->clients[i];
        if (client->state == CLIENT_NONE) continue;
        bool is_overdue = client_left_ms(http, client, now_ms) <= 0;
        if (is_overdue && client->state == CLIENT_WAITING) {
            struct http_answer answer = { .status = 503, .source = client->source };
            http->pages.overdue(http->pages.context, &answer);
            client_answer(http, client, &answer);
            buffer_fini(&answer.text);
        } else if (is_overdue) {
            client_close(http, client);
        }
        if (client->state != CLIENT_NONE)
            next_ms = MIN(next_ms, client_left_ms(http, client, now_ms));
    }
    return next_ms == TIME_NEVER ? -1 : (int)MAX(next_ms, 1);
}

static void serve(void *context)
{
    struct http *http = context;
    while (!atomic_load(&http->is_ending)) {
        struct loop_event events[EVENTS_MAX];
        int due_in_ms = end_overdue(http);
        /* The HTTP thread detects pauses of the whole process by long gaps between its iterations.
         * So while it has clients, it must sleep for less than such a gap. */
        int timeout_ms = MIN(due_in_ms, PAUSE_MIN_MS / 2);
        size_t count = loop_wait(http->loop, timeout_ms, events, COUNT_OF(events));
        pauses_on_turn(&http->pauses, clock_now_ms());
        for (size_t i = 0; i < count; i++) take_event(http, &events[i]);
    }
}

/* ---- called from other threads ----------------------------------------------------------- */

struct http *http_create(const struct http_pages *pages)
{
    struct loop *loop = loop_create_small();
    if (loop == NULL) return NULL;
    struct http *http = memory_alloc_zero(sizeof(*http));
    http->pages = *pages;
    http->loop = loop;
    http->clients_allowed = CLIENTS_MIN;
    http->thread = worker_try_create("eir-http");
    if (http->thread != NULL) return http;
    http_destroy(http);
    return NULL;
}

void http_destroy(struct http *http)
{
    if (http == NULL) return;
    atomic_store(&http->is_ending, true);
    loop_wake(http->loop);
    worker_destroy(http->thread);
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        if (http->clients[i].state != CLIENT_NONE) client_close(http, &http->clients[i]);
    /* Free the pages that other threads have delivered. answer_waiting sends nothing here, because
     * all clients are closed. */
    answer_waiting(http);
    loop_destroy(http->loop);
    memory_free(http);
}

enum err http_listen(struct http *http, const struct socket_address *address)
{
    ensure(!http->is_started);
    loop_handle handle;
    return loop_listen(http->loop, address, CLIENTS_MAX, TAG_LISTENER, &handle);
}

void http_start(struct http *http)
{
    http->is_started = true;
    worker_submit(http->thread, serve, http);
}

enum err http_take_shortage(struct http *http)
{
    return loop_take_shortage(http->loop);
}

void http_set_spare_files(struct http *http, size_t count, size_t ceiling)
{
    atomic_store(&http->ceiling, ceiling);
    atomic_store(&http->clients_allowed,
                 CLIENTS_MIN + MIN(count, (size_t)(CLIENTS_MAX - CLIENTS_MIN)));
}

void http_deliver(struct http *http, unsigned source, void *what)
{
    ensure(source < HTTP_SOURCES_MAX);
    void *before = atomic_exchange(&http->delivered[source], what);
    ensure(before == NULL);
    loop_wake(http->loop);
}
