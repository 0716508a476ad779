/* Walking over all keys of a server with SCAN, a page at a time, and asking about them.
 *
 * Questions about a page go out together and the answers are read in their order, so that a page
 * costs a few round trips and not one a key. Nothing is kept beyond the page. */
#ifndef EIR_TOOLS_CLI_WALK_H
#define EIR_TOOLS_CLI_WALK_H

#include "tools/client/link.h"

struct cli_walk {
    struct cli_link *link;
    struct buffer cursor;
    struct resp_value *page;       /* owned */
    const struct resp_value *keys; /* of this page; borrowed from it */
    uint64_t total;                /* DBSIZE at the start */
    uint64_t seen;                 /* keys of earlier pages */
    uint64_t steps;
    bool is_over;
    bool has_failed;
};

/* Without a connection, or without DBSIZE when that is wanted, it says why and is false. */
bool cli_walk_start(struct cli_walk *walk, struct cli_link *link, bool wants_total);
void cli_walk_end(struct cli_walk *walk);
/* The next page, which may be empty; false at the end, after Ctrl-C and after a failure. */
bool cli_walk_next(struct cli_walk *walk);
/* How far it was when this page came, 0 to 100. */
double cli_walk_percent(const struct cli_walk *walk);

/* A question about a key: writes its words (at most CLI_WALK_WORDS) and says how many there are;
 * 0: none about this one. */
#define CLI_WALK_WORDS 5
typedef size_t cli_walk_question(void *context, size_t index, struct bytes *argv);
typedef bool cli_walk_answer(void *context, size_t index, const struct resp_value *value);
/* Asks about each key of the page; false when the connection failed or an answer ended it. */
bool cli_walk_ask(struct cli_walk *walk, cli_walk_question *question, cli_walk_answer *answer,
                  void *context);

#endif
