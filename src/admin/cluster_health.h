/* The health verdict as clients see it. The row of CLUSTER HEALTH is in cluster.c. */
#ifndef EIR_ADMIN_CLUSTER_HEALTH_H
#define EIR_ADMIN_CLUSTER_HEALTH_H

struct call;
struct health;
struct info_sink;

void cluster_run_health(struct call *call);
/* CLUSTER INDEXES, by which tools find a shard that lacks a search index. */
void cluster_run_indexes(struct call *call);
/* Eir's fields of CLUSTER INFO, and their metrics. */
void info_health(const struct health *health, struct info_sink *sink);

#endif
