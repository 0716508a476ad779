/* The facts that the cluster core supplies for judging the cluster's health. */
#ifndef EIR_CLUSTER_HEALTH_VIEW_H
#define EIR_CLUSTER_HEALTH_VIEW_H

#include "cluster/health.h"

struct cluster;

/* Fills `facts` with what the cluster core knows about the cluster's health. The caller adds the
 * nodes' health reports, the wanted number of replicas, the current time and what it keeps from
 * earlier health checks. The names in `facts` are borrowed until the core's next step. */
void health_facts_init(struct health_facts *facts, const struct cluster *cluster);
void health_facts_fini(struct health_facts *facts);
/* Fills in `report` with why this node refuses requests, or what its shard waits for. The caller
 * sets `since_ms` and `unacked`. */
void cluster_health_report(const struct cluster *cluster, struct health_report *report);

#endif
