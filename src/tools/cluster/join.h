/* Bringing nodes together: what create and add-node have in common. */
#ifndef EIR_TOOLS_CLUSTER_JOIN_H
#define EIR_TOOLS_CLUSTER_JOIN_H

#include "tools/cluster/view.h"

/* Knows nobody, owns no slot, holds no key. False: it does not, which was said. */
bool join_is_fresh(struct server *server);
/* Has `member` meet `newcomer`. */
bool join_meet(struct server *member, struct server *newcomer);
/* Waits until every node of the view knows `count` nodes and all agree, with a dot a second unless
 * it is quiet. False: they came no nearer for `patience_ms`, which was said with who lags. */
bool join_wait(struct view *view, size_t count, time_ms patience_ms, bool is_quiet);
/* Waits for the replica to have heard of its primary, and orders it. */
bool join_replicate(struct server *replica, const char *primary_id);

#endif
