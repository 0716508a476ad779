/* The primary's side of replication: the connections of this node's replicas. */
#ifndef EIR_NODE_REPL_FEED_H
#define EIR_NODE_REPL_FEED_H

#include "base/units.h"

struct cluster_facts;
struct follower;
struct link;
struct node;
struct session;

struct follower *feed_follower(struct node *node, struct session *session);
/* A replica that the cluster shuts out can never be elected, so nothing may count it as a copy. Its
 * PSYNC gets the error that the first function returns, which is NULL for any other replica. The
 * second closes the links of such replicas, and is called when the cluster view changes. */
const char *feed_why_refused(const struct node *node, const struct follower *follower);
void feed_drop_refused(struct node *node);
/* Whether this node may serve the replica. False if the replica expects to find another node at
 * this node's address. */
bool feed_may_serve(const struct node *node, const struct follower *follower);
/* Tells the cluster core the highest offset of an electable replica, in `has_successor` and
 * `successor_offset`. Both must be zero before. */
void feed_find_successor(const struct node *node, struct cluster_facts *facts);
void feed_facts(struct node *node);
void feed_flush(struct node *node);
/* At the end of a turn: runs due timers, then sends what was appended to the stream. */
void feed_turn(struct node *node);
void feed_timer(struct node *node);
void feed_closed(struct node *node, struct link *link);
/* Forces the replicas into a full sync, because this node's data are replaced in a way that the
 * replication stream does not carry. Call it after aof_data_replaced. */
void feed_data_replaced(struct node *node);

#endif
