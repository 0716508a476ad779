/* The service of sentinel-port, on which a node answers as a Sentinel of its own shard.
 *
 *   sentinel.c       connections and their limits; the only file here that acts
 *   gather.c         takes a view (view.h) from the cluster core
 *   client.c         the path of a request
 *   connection.c     the table of commands; AUTH, HELLO, CLIENT
 *   commands.c       SENTINEL
 *   info.c           INFO
 *   subscriptions.c  SUBSCRIBE, and the delivery of events
 *   records.c        the form of records and messages
 *   monitor.c        turns views into events */
#ifndef EIR_NODE_SENTINEL_SENTINEL_H
#define EIR_NODE_SENTINEL_SENTINEL_H

#include "node/sentinel/client.h"

struct node;

/* Returns the Sentinel port's state, borrowed, for INFO and /metrics. */
const struct sentinel *sentinel_of(const struct node *node);
void sentinel_reset_counters(struct node *node);

extern const struct service sentinel_service;

#endif
