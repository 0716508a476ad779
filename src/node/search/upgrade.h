/* Only for 0.6: what search must not use while some nodes still run that release. */
#ifndef EIR_NODE_SEARCH_UPGRADE_H
#define EIR_NODE_SEARCH_UPGRADE_H

#include "engine/call.h"

struct node;
struct search_request;

/* For queries: no member of the cluster is known to run 0.6. True without a cluster. */
bool members_are_upgraded(const struct node *node);
/* For definitions: nor is a replica or a standby of this node, which would drop the index. */
bool copies_are_upgraded(const struct node *node);
/* `what` is the command or option that 0.6 does not have. */
void reply_needs_upgrade(struct call *call, const char *what);
/* False: a shard of 0.6 would answer another question than the request's. The call is answered. */
bool request_suits_older_shards(struct call *call, const struct search_request *request);

#endif
