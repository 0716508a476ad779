/* The cluster core's part of the facts of the health verdict. */
#ifndef EIR_CLUSTER_HEALTH_VIEW_H
#define EIR_CLUSTER_HEALTH_VIEW_H

#include "cluster/health.h"

struct cluster;

/* Fills in those inputs of the health verdict that the cluster core knows. The caller adds the
 * reports, the wanted replicas, the present time and what earlier verdicts tell. Names are borrowed
 * until the next step. */
void health_facts_init(struct health_facts *facts, const struct cluster *cluster);
void health_facts_fini(struct health_facts *facts);
/* Why this node refuses requests, or its shard waits. `since_ms` and `unacked` are left to the
 * caller. */
void cluster_health_report(const struct cluster *cluster, struct health_report *report);

#endif
