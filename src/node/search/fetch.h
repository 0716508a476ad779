/* The service that keeps a primary's definitions in step with the slots that it has. */
#ifndef EIR_NODE_SEARCH_FETCH_H
#define EIR_NODE_SEARCH_FETCH_H

#include "node/core/service.h"

struct call;

/* Whether this primary has compared its definitions with those of all others, since it became a
 * primary with slots. If it then lacks an index, that index does not exist. */
bool indexes_are_settled(const struct node *node);
/* For a call whose answer depends on the absence of an index. If this primary is not settled, it
 * fetches, and returns a static clause that says so; otherwise NULL. That holds after a failed
 * fetch too: a client that is told of no index may create one anew. */
const char *indexes_why_unknown(const struct call *call);
/* The same for a shard's part. True: the call has been sent back. */
bool indexes_are_awaited(struct call *call);
/* A command has changed the definitions, or confirmed them, so a running fetch may be outdated. */
void indexes_note_change(struct node *node);
/* A command has just changed the definitions of all shards, or will bring its change to them. Gives
 * them a time that is later than this node's and than `after`, whatever its clock says. */
void indexes_advance_time(struct call *call, int64_t after);
/* The same where another shard has decided on the change, and on its time. */
void indexes_adopt_time(struct call *call, int64_t time);

extern const struct service index_fetch_service;

#endif
