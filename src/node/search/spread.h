/* A change of an index across shards, at the node that the client has reached. */
#ifndef EIR_NODE_SEARCH_SPREAD_H
#define EIR_NODE_SEARCH_SPREAD_H

#include "node/search/define.h"

struct spread;

/* Sends a question about the session's database to all primaries that have its indexes. */
struct gather *spread_ask_all(struct call *call, const struct bytes *argv, uint32_t argc);

struct spread *spread_create(struct call *call, const struct change_verb *verb, bool deletes_keys);
void spread_destroy(struct spread *spread); /* NULL is allowed */
/* True: the call is answered. Otherwise it must sleep until it is woken. */
bool spread_step(struct call *call, struct spread *spread);

#endif
