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
#include "admin/visitor.h"
#include "base/digest.h"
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

enum page { PAGE_METRICS, PAGE_STATUS };

/* A page for one kind of visitor, since visitors differ in the names that they may see. Requests
 * that agree in all of that share one. The HTTP thread writes a source only while it is not being
 * built, and the event loop reads it only while it is. */
struct page_source {
    enum page page;
    bool is_local;
    struct buffer login;
    bool is_being_built;
    struct buffer cached; /* the last /status.json of a source without a login */
    time_ms cached_until_ms;
};

/* The first sources are those without a login, so that no flood of logins can hold them up. */
#define OPEN_SOURCE_COUNT 4

struct readiness {
    bool is_ready;
    char reason[512]; /* why the node is not ready, or what a ready node awaits before it serves */
};

struct pages {
    struct http *http;  /* owned; the HTTP server */
    struct loop *loop;  /* the server's main event loop; borrowed */
    atomic_uint wanted; /* the pages that HTTP clients wait for: a bit for each source */
    _Atomic enum status_audience audience;
    struct page_source sources[HTTP_SOURCES_MAX];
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

static void answer_status_json(struct bytes text, struct http_answer *answer)
{
    answer->type = "application/json";
    answer->fields = STATUS_FIELDS;
    buffer_append(&answer->text, text);
}

/* Whether the request counts as the operator's. `http-status no` takes that away too. */
static bool is_local(const struct pages *pages, const struct http_request *request)
{
    return atomic_load(&pages->audience) != AUDIENCE_NOBODY &&
           status_refusal(AUDIENCE_LOOPBACK, request->remote_ip, request->host,
                          request->is_forwarded) == NULL;
}

/* Returns the number of a source for the request. If too many logins wait, it is served as one
 * without a login. */
static unsigned find_source(struct pages *pages, const struct http_request *request, enum page page)
{
    bool is_near = is_local(pages, request);
    struct bytes login = is_near ? BYTES_EMPTY : request->login;
    unsigned found = 2 * page + is_near;
    for (unsigned i = OPEN_SOURCE_COUNT; login.size > 0 && i < HTTP_SOURCES_MAX; i++) {
        const struct page_source *source = &pages->sources[i];
        if (!source->is_being_built) found = i;
        if (source->is_being_built && source->page == page && source->login.size == login.size &&
            digest_equal(source->login.data, login.data, login.size))
            return i;
    }
    struct page_source *source = &pages->sources[found];
    if (source->is_being_built) return found;
    source->page = page;
    source->is_local = is_near;
    if (found >= OPEN_SOURCE_COUNT) buffer_append(&source->login, login);
    return found;
}

/* Answers from the cache, or else asks the event loop and returns false. */
static bool answer_built(struct pages *pages, const struct http_request *request, enum page page,
                         struct http_answer *answer)
{
    answer->source = find_source(pages, request, page);
    struct page_source *source = &pages->sources[answer->source];
    if (clock_now_ms() < source->cached_until_ms) {
        answer_status_json(buffer_bytes(&source->cached), answer);
        return true;
    }
    if (source->is_being_built) return false;
    source->is_being_built = true;
    atomic_fetch_or(&pages->wanted, 1u << answer->source);
    loop_wake(pages->loop);
    return false;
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
        buffer_append(&answer->text, file->content);
    } else {
        return answer_built(pages, request, PAGE_STATUS, answer);
    }
    return true;
}

static bool answer_page(void *context, const struct http_request *request,
                        struct http_answer *answer)
{
    struct pages *pages = context;
    /* The socket of a container's health check is open whatever http-port and http-bind say, so it
     * serves nothing else. */
    struct bytes path = request->is_over_tcp ? request->path : BYTES("/ready");
    if (bytes_equal(path, BYTES("/metrics")))
        return answer_built(pages, request, PAGE_METRICS, answer);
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
    struct page_source *source = &pages->sources[answer->source];
    source->is_being_built = false;
    buffer_fini(&source->login);
    if (source->page == PAGE_METRICS) {
        answer_metrics(what, answer);
        return;
    }
    buffer_clear(&source->cached);
    status_print(what, &source->cached);
    status_destroy(what);
    answer_status_json(buffer_bytes(&source->cached), answer);
    if (answer->source < OPEN_SOURCE_COUNT)
        source->cached_until_ms = clock_now_ms() + STATUS_REUSE_MS;
    else
        buffer_fini(&source->cached);
}

static void answer_overdue(void *context, struct http_answer *answer)
{
    const struct pages *pages = context;
    if (pages->sources[answer->source].page == PAGE_STATUS) {
        answer->type = "application/json";
        answer->fields = STATUS_FIELDS;
        status_print_blocked(silent_ms(pages), &answer->text);
        return;
    }
    answer->status = 200; /* Prometheus ignores the body unless the HTTP status is 200 */
    answer_metrics(metrics_while_blocked(silent_ms(pages)), answer);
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
    for (size_t i = 0; i < HTTP_SOURCES_MAX; i++) {
        buffer_fini(&pages->sources[i].login);
        buffer_fini(&pages->sources[i].cached);
    }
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

static void publish_facts(struct pages *pages, struct node *node, time_ms now_ms)
{
    pages->facts_due_ms = now_ms + FACTS_PERIOD_MS;
    publish_readiness(pages, node);
    atomic_store(&pages->audience, status_audience_of(node));
    atomic_store(&pages->turned_ms, now_ms);
}

static void build(struct pages *pages, struct node *node, unsigned number, time_ms now_ms)
{
    const struct page_source *source = &pages->sources[number];
    bool is_metrics = source->page == PAGE_METRICS;
    if (!is_metrics && !status_is_ready(node)) return;
    /* The readiness is refreshed, so that /ready and /metrics agree. */
    if (is_metrics) publish_facts(pages, node, now_ms);
    struct visitor visitor = visitor_of(node, source->is_local, buffer_bytes(&source->login));
    atomic_fetch_and(&pages->wanted, ~(1u << number));
    if (is_metrics)
        http_deliver(pages->http, number, metrics_take(node, &visitor));
    else
        http_deliver(pages->http, number, status_capture(node, &visitor));
    node_mark(node, is_metrics ? "metrics" : "status page");
}

void pages_turn(struct pages *pages, struct node *node, time_ms now_ms)
{
    if (now_ms >= pages->facts_due_ms) publish_facts(pages, node, now_ms);
    unsigned wanted = atomic_load_explicit(&pages->wanted, memory_order_acquire);
    for (unsigned number = 0; wanted >> number != 0; number++)
        if (wanted >> number & 1) build(pages, node, number, now_ms);
}
