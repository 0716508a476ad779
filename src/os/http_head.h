/* The head of an HTTP request: only the parts that a server of read-only pages needs. */
#ifndef EIR_OS_HTTP_HEAD_H
#define EIR_OS_HTTP_HEAD_H

#include "base/bytes.h"

enum http_verdict {
    HTTP_PARTIAL, /* more bytes are needed */
    HTTP_COMPLETE,
    HTTP_MALFORMED,
};

#define HTTP_LOGIN_MAX 1024

/* The decoded "user:password" of Basic authentication (RFC 7617). */
struct http_login {
    size_t size; /* 0: there is none, or it is malformed or too long */
    char text[HTTP_LOGIN_MAX];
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
    struct http_login login;
};

/* Parses an HTTP request line and its headers. The slices in `head` point into `input`. */
enum http_verdict http_head_parse(struct bytes input, struct http_head *head);

#endif
