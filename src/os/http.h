/* A minimal HTTP server for read-only pages and health probes. It runs in its own thread, so that
 * it responds however busy the rest of the process is.
 *
 * It supports GET and HEAD, with one request per connection. */
#ifndef EIR_OS_HTTP_H
#define EIR_OS_HTTP_H

#include "base/buffer.h"
#include "os/loop.h"

struct http;

/* The most pages that another thread can be building at once. Each has a number below this. */
#define HTTP_SOURCES_MAX 16

/* A request and all that it points to are borrowed for the callback. */
struct http_request {
    struct bytes path;
    struct bytes host;     /* the requested host with its port; empty: none, or more than one */
    const char *remote_ip; /* the client's IP address; empty: unknown */
    bool is_forwarded;     /* the request has a header field that proxies add */
    struct bytes login;    /* "user:password"; empty: none */
    bool is_over_tcp;
};

struct http_answer {
    int status;         /* the HTTP status code, such as 200, 404 or 503 */
    const char *type;   /* Content-Type; NULL: plain text */
    const char *fields; /* further header lines, each with its CRLF; NULL: none */
    struct buffer text;
    unsigned source; /* identifies the requested HTTP page, if another thread has to build it */
};

/* Callbacks, all called on the HTTP thread. */
struct http_pages {
    /* Fills in the response to a request. Returns false if it has asked another thread for the
     * page, which will call http_deliver for `answer->source`. */
    bool (*answer)(void *context, const struct http_request *request, struct http_answer *answer);
    /* Fills in the response when another thread has not built the page in time. `answer->source`
     * identifies the page. */
    void (*overdue)(void *context, struct http_answer *answer);
    /* Turns `what`, which another thread has passed to http_deliver, into the response for all
     * clients that wait for the page `answer->source`. Frees `what`. */
    void (*delivered)(void *context, void *what, struct http_answer *answer);
    void *context;
};

/* Returns NULL if the system has no thread or no descriptors for the HTTP server. */
struct http *http_create(const struct http_pages *pages);
void http_destroy(struct http *http); /* closes open connections; `http` may be NULL */

/* Call http_listen before http_start, once for each address. */
NODISCARD enum err http_listen(struct http *http, const struct socket_address *address);
void http_start(struct http *http);
/* Thread-safe. Lets the HTTP server use `count` file descriptors, numbered below `ceiling`, in
 * addition to the four that the process always reserves for it. */
void http_set_spare_files(struct http *http, size_t count, size_t ceiling);
/* Returns the error if the HTTP server has run out of a kernel resource, such as descriptors, since
 * the last call; otherwise ERR_NONE. It is thread-safe. */
enum err http_take_shortage(struct http *http);

/* Thread-safe. Hands the HTTP server `what`, the data of the page `source` that clients wait for.
 * The last delivery for that source must have reached the callback `delivered`. */
void http_deliver(struct http *http, unsigned source, void *what);

#endif
