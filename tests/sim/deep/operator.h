/* The simulated operator: commands to single nodes, and the procedures that tools build from
 * them. */
#ifndef EIR_TESTS_DEEP_OPERATOR_H
#define EIR_TESTS_DEEP_OPERATOR_H

#include "internal.h"

/* A node's id. Print it with "%.40s". */
#define ID_OF(deep, who) ((deep)->nodes[who].id.hex)

/* Sends a command to node `who`. Returns its immediate reply in RESP, or "" if there is none. The
 * reply is borrowed until the next command. */
const char *operator_ask(struct deep *deep, unsigned who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Sends a command like operator_ask, but runs the simulation for some seconds if the reply is
 * delayed. Returns true unless the reply is an error or does not come. */
bool operator_call(struct deep *deep, unsigned who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Whether the last reply was NOQUORUM. */
bool operator_lacked_quorum(const struct deep *deep);
/* Sets cluster-consensus at all nodes, also for their next start. */
void operator_set_consensus(struct deep *deep, bool is_on);

/* Starts the configured nodes. With seeds they form the cluster; otherwise the operator builds
 * it. */
void operator_create_cluster(struct deep *deep);
/* Starts a new node with the same configuration as the cluster's initial nodes. */
unsigned operator_start_node(struct deep *deep);
/* Makes an empty node a member: by MEET, unless it has seeds. */
void operator_introduce(struct deep *deep, unsigned who);
bool operator_replicate(struct deep *deep, unsigned who, unsigned primary);
/* Makes all cluster members forget the node `id`. */
void operator_forget(struct deep *deep, struct node_id id);
/* Sends CLUSTER ABANDON to all nodes. */
void operator_abandon(struct deep *deep);
/* Ends every network partition, starts every node, and waits until the cluster is healthy. On a
 * timeout, reports a violation and returns false. */
bool operator_heal(struct deep *deep);
/* Moves a replica that another shard can spare to a primary that has slots but no replicas. Returns
 * false if there is nothing to do. */
bool operator_spread_replicas(struct deep *deep);

#endif
