/* The primary's side of replication: the connections of this node's replicas. */
#ifndef EIR_NODE_REPL_FEED_H
#define EIR_NODE_REPL_FEED_H

#include "base/units.h"

struct cluster_facts;
struct follower;
struct link;
struct node;
struct permit;
struct session;

struct follower *feed_follower(struct node *node, struct session *session);
/* A replica that CLUSTER FORGET has removed can never be elected, so WAIT must not count it. It is
 * refused, and disconnected when the cluster view changes. */
bool feed_is_forgotten(const struct node *node, const struct follower *follower);
void feed_drop_forgotten(struct node *node, struct permit *permit);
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
