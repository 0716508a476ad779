/* Queries on the roles and data of simulated nodes. They read the nodes' memory directly, so they
 * do not run a node, and also work for a paused process. */
#ifndef EIR_TESTS_DEEP_LOOK_H
#define EIR_TESTS_DEEP_LOOK_H

#include "internal.h"
#include "types/json/document.h"

/* Updates the simulator's record of a running node's id and shard. */
void look_refresh(struct deep *deep, unsigned who);
struct author look_author(struct deep *deep, unsigned who);

bool look_is_primary(struct deep *deep, unsigned who);
/* Returns the primary of node `who`, or DEEP_NOBODY. */
unsigned look_primary_of(struct deep *deep, unsigned who);
/* The nodes that, each in its own view, are in the shard of `who`. For a node that is down, its
 * last view counts. */
node_set look_shard(struct deep *deep, unsigned who);
/* The running nodes that replicate from `who`. */
node_set look_replicas(struct deep *deep, unsigned who);
/* Whether the node is a replica with a working replication link. */
bool look_is_attached(struct deep *deep, unsigned who);
/* Whether node `who` is a replica that still has another shard's data. */
bool look_has_foreign_data(struct deep *deep, unsigned who);
/* Whether the node's shard has an in-sync set, in the node's own view. */
bool look_has_in_sync_set(struct deep *deep, unsigned who);
node_set look_members(const struct deep *deep);
/* Returns the set of running members that own slots in their own view. */
node_set look_owners(struct deep *deep);
/* The running member that claims this slot with the highest epoch, or DEEP_NOBODY. */
unsigned look_owner(struct deep *deep, unsigned slot);
/* Whether the shard of node `who` owns or imports the slot, in that node's own view. */
bool look_keeps_slot(struct deep *deep, unsigned who, unsigned slot);
/* Whether any node would accept a write to this slot now. */
bool look_is_served(struct deep *deep, unsigned slot);
/* Whether every running cluster member knows node `who` by its id. */
bool look_is_known(struct deep *deep, unsigned who);

/* Returns NULL if all members run, serve and agree, replicas are attached, no slot migration runs,
 * and the planner has no step left. Otherwise returns the reason as static text, and sets `*who` to
 * the node concerned. */
const char *look_why_unhealthy(struct deep *deep, unsigned *who);
bool look_is_healthy(struct deep *deep);
/* Whether the cluster is healthy, no keys wait to be dropped, and each replica has applied all that
 * its primary wrote. */
bool look_is_at_rest(struct deep *deep);

/* Returns a key's string value, from the database that the key's name indicates; empty if the key
 * is absent. It is borrowed until the node runs again. */
struct bytes look_value(struct deep *deep, unsigned who, const char *key);
/* For a JSON document that consists of a single string, returns that string without its quotes. */
struct bytes look_in_document(const struct json_document *document);
/* The length of a list of database 0; 0 when absent. */
size_t look_list_length(struct deep *deep, unsigned who, const char *key);

#endif
