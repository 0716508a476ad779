/* The operator: commands to single nodes, and the procedures that tools make of them. */
#ifndef EIR_TESTS_DEEP_OPERATOR_H
#define EIR_TESTS_DEEP_OPERATOR_H

#include "internal.h"

/* For printf: "%.40s". */
#define ID_OF(deep, who) ((deep)->nodes[who].id.hex)

/* The reply that the node gives at once, in RESP; "" when it gives none. Borrowed until the next
 * command. */
const char *operator_ask(struct deep *deep, unsigned who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, but the world runs for some seconds if the reply takes time. True unless it is an error
 * or does not come. */
bool operator_call(struct deep *deep, unsigned who, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Starts the nodes of the world's shape, and has them form a cluster or builds one of them. */
void operator_create_cluster(struct deep *deep);
/* A node with the configuration of the first ones. */
unsigned operator_start_node(struct deep *deep);
/* Makes an empty node a member: by MEET, unless it has seeds. */
void operator_introduce(struct deep *deep, unsigned who);
bool operator_replicate(struct deep *deep, unsigned who, unsigned primary);
/* All members forget this id. */
void operator_forget(struct deep *deep, struct node_id id);
/* Ends every cut, starts every node, and waits for health; false, with a violation, if it does not
 * come. */
bool operator_heal(struct deep *deep);
/* Gives an owner without replicas a node that another shard can spare. False: nothing to do. */
bool operator_spread_replicas(struct deep *deep);

#endif
