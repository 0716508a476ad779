/* The head of an HTTP request: only the parts that a server of read-only pages needs. */
#ifndef EIR_OS_HTTP_HEAD_H
#define EIR_OS_HTTP_HEAD_H

#include "base/bytes.h"

enum http_verdict {
    HTTP_PARTIAL, /* more bytes are needed */
    HTTP_COMPLETE,
    HTTP_MALFORMED,
};

struct http_head {
    struct bytes method;
    struct bytes path; /* the path of the requested URL, without host and query */
    /* The request's host and port, as sent; empty if it names no host, or more than one. */
    struct bytes host;
    bool is_forwarded; /* the HTTP request has a header that shows it came through a proxy */
    size_t size;       /* the bytes of the request line, the headers and the final empty line */
    /* The client's timeout, from Prometheus's scrape timeout header; 0: not given. */
    time_ms timeout_ms;
};

/* Parses an HTTP request line and its headers. The slices in `head` point into `input`. */
enum http_verdict http_head_parse(struct bytes input, struct http_head *head);

#endif
