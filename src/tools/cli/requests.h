/* The input of --pipe, split into requests as the server will parse them.
 *
 * Requests pass through unchanged. Byte-order marks and lines that start with '#', such as AOF
 * annotations, are dropped if they are between requests. */
#ifndef EIR_TOOLS_CLI_REQUESTS_H
#define EIR_TOOLS_CLI_REQUESTS_H

#include "resp/request.h"
#include "tools/client/context.h"

/* A barrier is a request whose reply must arrive before anything else is sent. */
enum cli_barrier {
    CLI_BARRIER_NONE,
    CLI_BARRIER_CONTEXT, /* the last request is a SELECT or a login */
    CLI_BARRIER_QUEUED,  /* a SELECT inside MULTI; the caller checks that `database` exists */
    CLI_BARRIER_EXEC,    /* the last request is the EXEC of a queued SELECT or login */
};

/* Splits the input of --pipe into requests. This struct must not be moved in memory once it is
 * initialized. */
struct cli_requests {
    struct buffer input; /* the caller appends to it */
    size_t taken;        /* bytes of `input` already processed */
    struct request_parser parser;
    struct request request;
    uint64_t count; /* requests handed to the caller so far */
    enum cli_barrier barrier;
    bool is_in_transaction;
    struct cli_queue queue;
    uint64_t selected; /* a bit for each database below 64 that this user has selected */
    uint64_t existing; /* a bit for each database below 64 found to exist for a SELECT in MULTI */
    int64_t database;  /* the database of the SELECT that is waited for; -1: none */
    bool is_uncounted; /* replies no longer match requests one to one, so none is waited for */
    bool is_broken;    /* not RESP: the rest passes unchanged, and the server reports the error */
};

void cli_requests_init(struct cli_requests *requests);
void cli_requests_fini(struct cli_requests *requests);
/* Appends whole requests to `into`, until the input has no more, or --pipe has to wait for a reply
 * before it sends more. */
void cli_requests_take(struct cli_requests *requests, struct buffer *into);
/* Handles reply number `requests->count`, for which --pipe has paused its sending. Returns false if
 * nothing more may be sent. */
bool cli_requests_pass_barrier(struct cli_requests *requests, const struct resp_value *reply);

#endif
