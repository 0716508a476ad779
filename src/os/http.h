/* Pages over HTTP, from a thread of its own: whoever asks is answered, however busy the rest of the
 * process is.
 *
 * For monitors and probes: GET and HEAD, one answer a connection. */
#ifndef EIR_OS_HTTP_H
#define EIR_OS_HTTP_H

#include "base/buffer.h"
#include "os/loop.h"

struct http;

struct http_answer {
    int status;       /* 200, 404, 503 ... */
    const char *type; /* of the text; NULL: plain text */
    struct buffer text;
};

/* All are called on the thread. */
struct http_pages {
    /* Fills the answer to a path. False: another thread has been asked, which will call
     * http_deliver. */
    bool (*answer)(void *context, struct bytes path, struct http_answer *answer);
    /* That took longer than the asker waits. */
    void (*overdue)(void *context, struct http_answer *answer);
    /* Makes the answer for all who wait of what was delivered, and gives that back. */
    void (*delivered)(void *context, void *what, struct http_answer *answer);
    void *context;
};

struct http *http_create(const struct http_pages *pages);
void http_destroy(struct http *http); /* open connections are cut; NULL is allowed */

/* Before http_start; as many addresses as are wanted. */
NODISCARD enum err http_listen(struct http *http, const struct socket_address *address);
void http_start(struct http *http);
/* From any thread: how many descriptors nobody else needs. Without any, connections take only four
 * of the process's reserve. */
void http_set_spare_files(struct http *http, size_t count);

/* From any thread: here is what those who wait have asked for. Answers what was delivered before
 * and is not taken yet, which is the caller's again; else NULL. */
NODISCARD void *http_deliver(struct http *http, void *what);

#endif
