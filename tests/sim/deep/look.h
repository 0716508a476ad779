/* Queries on the roles and data of simulated nodes. They read the nodes' memory directly, so they
 * do not run a node, and also work for a paused process. */
#ifndef EIR_TESTS_DEEP_LOOK_H
#define EIR_TESTS_DEEP_LOOK_H

#include "internal.h"
#include "types/json/document.h"

/* Brings the id and the shard of a running node up to date in its shell. */
void look_refresh(struct deep *deep, unsigned who);
struct author look_author(struct deep *deep, unsigned who);

bool look_is_primary(struct deep *deep, unsigned who);
/* Its primary, or DEEP_NOBODY. */
unsigned look_primary_of(struct deep *deep, unsigned who);
/* The nodes of its shard, each by its own view; a node that is down counts by its last view. */
node_set look_shard(struct deep *deep, unsigned who);
/* The running nodes that replicate from it. */
node_set look_replicas(struct deep *deep, unsigned who);
/* Whether it is a replica with a working replication link. */
bool look_is_attached(struct deep *deep, unsigned who);
/* Whether it is a replica that still has another shard's data. */
bool look_has_foreign_data(struct deep *deep, unsigned who);
bool look_has_in_sync_set(struct deep *deep, unsigned who); /* its shard, in its own view */
node_set look_members(const struct deep *deep);
/* The running members that claim slots. */
node_set look_owners(struct deep *deep);
/* The running member that claims this slot with the highest epoch, or DEEP_NOBODY. */
unsigned look_owner(struct deep *deep, unsigned slot);
/* In its own view, its shard owns or imports the slot. */
bool look_keeps_slot(struct deep *deep, unsigned who, unsigned slot);
/* Some node would run a write to this slot now. */
bool look_is_served(struct deep *deep, unsigned slot);
/* Every running member knows this node by its id. */
bool look_is_known(struct deep *deep, unsigned who);

/* NULL: all members run, serve and agree, replicas are attached, no slot migration runs, and
 * the planner has no step left. Otherwise static text, and the node that it is about. */
const char *look_why_unhealthy(struct deep *deep, unsigned *who);
bool look_is_healthy(struct deep *deep);
/* Healthy, no keys wait to be dropped, and each replica has applied all that its primary wrote. */
bool look_is_at_rest(struct deep *deep);

/* A string, in the database that its name tells; empty when absent. Borrowed until the node runs
 * again. */
struct bytes look_value(struct deep *deep, unsigned who, const char *key);
/* The string that is the whole of a document, without its quotes. */
struct bytes look_in_document(const struct json_document *document);
/* The length of a list of database 0; 0 when absent. */
size_t look_list_length(struct deep *deep, unsigned who, const char *key);

#endif
