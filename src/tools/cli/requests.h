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
    CLI_BARRIER_EXEC,    /* the last request is an EXEC whose transaction has a SELECT or a login */
};

/* Splits the input of --pipe into requests. This struct must not be moved in memory once it is
 * initialized. */
struct cli_requests {
    struct buffer input; /* the bytes to split into requests; the caller appends them here */
    size_t taken;        /* bytes of `input` already processed */
    struct request_parser parser;
    struct request request;
    uint64_t count; /* requests handed to the caller so far */
    enum cli_barrier barrier;
    bool is_in_transaction;
    struct cli_queue queue;
    uint64_t selected; /* a bit for each database below 64 that this user has selected */
    /* A bit for each database below 64 that was found to exist when a SELECT of it was queued in
     * MULTI. */
    uint64_t existing;
    int64_t database;  /* the database of the SELECT that is waited for; -1: none */
    bool is_uncounted; /* replies no longer match requests one to one, so none is waited for */
    bool is_broken;    /* the input is not RESP: the rest is sent as is, for the server to reject */
};

void cli_requests_init(struct cli_requests *requests);
void cli_requests_fini(struct cli_requests *requests);
/* Appends whole requests to `into`, until the input has no more, or --pipe has to wait for a reply
 * before it sends more. */
void cli_requests_take(struct cli_requests *requests, struct buffer *into);
/* Handles the reply that --pipe must see before it sends more requests, which is reply number
 * `requests->count`. Returns false if nothing more may be sent. */
bool cli_requests_pass_barrier(struct cli_requests *requests, const struct resp_value *reply);

#endif
