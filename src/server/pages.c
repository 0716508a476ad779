/* The pages of http-port, served by a thread that always responds.
 *
 *   /live     the process runs; it checks nothing else, since a failure causes a restart
 *   /ready    the node is ready to serve; the event loop publishes this periodically
 *   /metrics  the values of INFO; only the event loop may read them, so it builds the page
 *   /         the status page: fixed files, whose script polls /status.json (admin/status/)
 *
 * An event loop that is busy with one long command cannot build the page. /metrics then reports
 * that the server is down, as exporters do, and for how long. A monitor that got no page at all
 * could not tell this from a network failure. */
#include "server/internal.h"

#include "admin/metrics.h"
#include "admin/status/access.h"
#include "admin/status/files.h"
#include "admin/status/status.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/worker.h"
#include <stdatomic.h>
#include <stdio.h>

#define FACTS_PERIOD_MS 100
/* The event loop runs at least once a second, so it counts as blocked after this long without a
 * turn. */
#define BLOCKED_MS 5000
/* /status.json is cached for this long, so the loop's cost does not grow with the number of
 * viewers. The page polls once a second, and always gets a new one. */
#define STATUS_REUSE_MS 750

enum source { SOURCE_METRICS, SOURCE_STATUS };

struct readiness {
    bool is_ready;
    char reason[512]; /* why the node is not ready, or what a ready node awaits before it serves */
};

struct pages {
    struct http *http;  /* owned; the HTTP server */
    struct loop *loop;  /* the server's main event loop; borrowed */
    atomic_uint wanted; /* the pages that HTTP clients wait for: a bit for each enum source */
    _Atomic enum status_audience audience;
    struct buffer status_json; /* the cached /status.json; only the HTTP thread uses the cache */
    time_ms status_until_ms;
    pthread_mutex_t mutex; /* protects `readiness`, and is held only to copy that field */
    struct readiness readiness;
    _Atomic time_ms turned_ms; /* when the main event loop last ran */
    /* When the event loop next updates `readiness`, `audience` and `turned_ms`. No other thread
     * uses this field. */
    time_ms facts_due_ms;
};

/* ---- on the HTTP thread ------------------------------------------------------------------ */

static time_ms silent_ms(const struct pages *pages)
{
    return clock_now_ms() - atomic_load(&pages->turned_ms);
}

static void answer_ready(struct pages *pages, struct http_answer *answer)
{
    pthread_mutex_lock(&pages->mutex);
    struct readiness readiness = pages->readiness;
    pthread_mutex_unlock(&pages->mutex);
    if (readiness.is_ready && silent_ms(pages) > BLOCKED_MS)
        readiness = (struct readiness){ .reason = "a long command is running" };
    answer->status = readiness.is_ready ? 200 : 503;
    buffer_append_text(&answer->text, readiness.is_ready ? "ready\n" : "not ready: ");
    if (readiness.reason[0] != 0) buffer_printf(&answer->text, "%s\n", readiness.reason);
}

static bool ask_loop(struct pages *pages, enum source source, struct http_answer *answer)
{
    answer->source = source;
    atomic_fetch_or(&pages->wanted, 1u << source);
    loop_wake(pages->loop);
    return false;
}

static void answer_status_json(struct pages *pages, struct http_answer *answer)
{
    answer->type = "application/json";
    answer->fields = STATUS_FIELDS;
    buffer_append(&answer->text, buffer_bytes(&pages->status_json));
}

/* Answers an HTTP request for a file of the status page, or for /status.json if `file` is NULL. */
static bool answer_status(struct pages *pages, const struct http_request *request,
                          const struct status_file *file, struct http_answer *answer)
{
    const char *refusal = status_refusal(atomic_load(&pages->audience), request->remote_ip,
                                         request->host, request->is_forwarded);
    answer->fields = STATUS_FIELDS;
    if (refusal != NULL) {
        answer->status = 403;
        buffer_printf(&answer->text, "%s\n/metrics, /live and /ready are open to all.\n", refusal);
    } else if (file != NULL) {
        answer->type = file->type;
        buffer_append(&answer->text, *file->content);
    } else if (clock_now_ms() < pages->status_until_ms) {
        answer_status_json(pages, answer);
    } else {
        return ask_loop(pages, SOURCE_STATUS, answer);
    }
    return true;
}

static bool answer_page(void *context, const struct http_request *request,
                        struct http_answer *answer)
{
    struct pages *pages = context;
    struct bytes path = request->path;
    if (bytes_equal(path, BYTES("/metrics"))) return ask_loop(pages, SOURCE_METRICS, answer);
    const struct status_file *file = status_file_find(path);
    if (file != NULL || bytes_equal(path, BYTES("/status.json")))
        return answer_status(pages, request, file, answer);
    if (bytes_equal(path, BYTES("/live"))) {
        buffer_append_text(&answer->text, "live\n");
    } else if (bytes_equal(path, BYTES("/ready"))) {
        answer_ready(pages, answer);
    } else {
        answer->status = 404;
        buffer_append_text(&answer->text,
                           "Not found. Try /, /status.json, /metrics, /live or /ready.\n");
    }
    return true;
}

static void answer_metrics(struct metric_page *page, struct http_answer *answer)
{
    answer->type = "text/plain; version=0.0.4; charset=utf-8";
    metric_page_print(page, &answer->text);
    metric_page_destroy(page);
}

static void answer_delivered(void *context, void *what, struct http_answer *answer)
{
    struct pages *pages = context;
    if (answer->source == SOURCE_METRICS) {
        answer_metrics(what, answer);
        return;
    }
    buffer_clear(&pages->status_json);
    status_print(what, &pages->status_json);
    status_destroy(what);
    pages->status_until_ms = clock_now_ms() + STATUS_REUSE_MS;
    answer_status_json(pages, answer);
}

static void answer_overdue(void *context, struct http_answer *answer)
{
    if (answer->source == SOURCE_STATUS) {
        answer->type = "application/json";
        answer->fields = STATUS_FIELDS;
        status_print_blocked(silent_ms(context), &answer->text);
        return;
    }
    answer->status = 200; /* Prometheus ignores the body unless the HTTP status is 200 */
    answer_metrics(metrics_while_blocked(silent_ms(context)), answer);
}

/* ---- on the event loop's thread ---------------------------------------------------------- */

struct pages *pages_create(struct server *server)
{
    struct pages *pages = memory_alloc_zero(sizeof(*pages));
    pages->loop = server->loop;
    pthread_mutex_init(&pages->mutex, NULL);
    pages->readiness = (struct readiness){ .reason = "the server is starting" };
    /* Only this machine may see the status page until the first turn has read the options. */
    pages->audience = AUDIENCE_LOOPBACK;
    const struct http_pages answers = {
        .answer = answer_page,
        .overdue = answer_overdue,
        .delivered = answer_delivered,
        .context = pages,
    };
    pages->http = http_create(&answers);
    if (pages->http != NULL) return pages;
    pages_destroy(pages);
    return NULL;
}

void pages_destroy(struct pages *pages)
{
    if (pages == NULL) return;
    http_destroy(pages->http);
    buffer_fini(&pages->status_json);
    pthread_mutex_destroy(&pages->mutex);
    memory_free(pages);
}

struct http *pages_http(struct pages *pages)
{
    return pages->http;
}

static void publish_readiness(struct pages *pages, struct node *node)
{
    const char *reason = node_why_not_ready(node);
    struct readiness readiness = { .is_ready = reason == NULL };
    if (readiness.is_ready) reason = node_why_not_serving(node);
    if (reason != NULL) snprintf(readiness.reason, sizeof(readiness.reason), "%s", reason);
    pthread_mutex_lock(&pages->mutex);
    pages->readiness = readiness;
    pthread_mutex_unlock(&pages->mutex);
}

void pages_turn(struct pages *pages, struct node *node, time_ms now_ms)
{
    unsigned wanted = atomic_load_explicit(&pages->wanted, memory_order_relaxed);
    bool wants_metrics = wanted & 1u << SOURCE_METRICS;
    /* Also refresh the readiness for each request of /metrics, so that /ready and /metrics
     * agree. */
    if (now_ms >= pages->facts_due_ms || wants_metrics) {
        pages->facts_due_ms = now_ms + FACTS_PERIOD_MS;
        publish_readiness(pages, node);
        atomic_store(&pages->audience, status_audience_of(node));
        atomic_store(&pages->turned_ms, now_ms);
    }
    if (wanted & 1u << SOURCE_STATUS && !status_is_ready(node)) wanted &= ~(1u << SOURCE_STATUS);
    if (wanted == 0) return;
    atomic_fetch_and(&pages->wanted, ~wanted);
    if (wants_metrics) {
        struct metric_page *before = http_deliver(pages->http, SOURCE_METRICS, metrics_take(node));
        if (before != NULL) metric_page_destroy(before);
        node_mark(node, "metrics");
    }
    if (wanted & 1u << SOURCE_STATUS) {
        status_destroy(http_deliver(pages->http, SOURCE_STATUS, status_capture(node)));
        node_mark(node, "status page");
    }
}
