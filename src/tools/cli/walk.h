/* Iterating over all keys of a server with SCAN, one page at a time, and querying them.
 *
 * The requests for a page are pipelined, so a page costs a few round trips instead of one per key.
 * Only the current page is kept in memory. */
#ifndef EIR_TOOLS_CLI_WALK_H
#define EIR_TOOLS_CLI_WALK_H

#include "tools/client/link.h"

struct cli_walk {
    struct cli_link *link;
    struct buffer cursor;
    struct resp_value *page;       /* owned; the last SCAN reply */
    const struct resp_value *keys; /* the keys of the last SCAN reply; borrowed from `page` */
    uint64_t total;                /* the number of keys (DBSIZE) when the scan began */
    uint64_t seen;                 /* the number of keys in earlier SCAN replies */
    uint64_t steps;
    bool is_over;
    bool has_failed;
};

/* Connects, and reads DBSIZE if `wants_total`. On failure, prints an error and returns false. */
bool cli_walk_start(struct cli_walk *walk, struct cli_link *link, bool wants_total);
void cli_walk_end(struct cli_walk *walk);
/* Fetches the next page of keys, which may be empty. Returns false at the end, after Ctrl-C and
 * after a failure. */
bool cli_walk_next(struct cli_walk *walk);
/* Returns the percentage of keys that were scanned before the current SCAN reply, from 0 to 100. */
double cli_walk_percent(const struct cli_walk *walk);

/* A cli_walk_question callback writes the request for one key into `argv`, and returns the number
 * of arguments, at most CLI_WALK_WORDS. Returning 0 skips the key. */
#define CLI_WALK_WORDS 5
typedef size_t cli_walk_question(void *context, size_t index, struct bytes *argv);
typedef bool cli_walk_answer(void *context, size_t index, const struct resp_value *value);
/* Queries each key of the page. Returns false if the connection failed or `answer` returned
 * false. */
bool cli_walk_ask(struct cli_walk *walk, cli_walk_question *question, cli_walk_answer *answer,
                  void *context);

#endif
