/* The CLUSTER subcommands for the cluster's shape: its numbers of shards and replicas. Their
 * command table rows are in cluster.c. */
#ifndef EIR_ADMIN_CLUSTER_SHAPE_H
#define EIR_ADMIN_CLUSTER_SHAPE_H

struct call;

void cluster_run_scale(struct call *call);
void cluster_run_drain(struct call *call);
void cluster_run_undrain(struct call *call);
void cluster_run_pause_plan(struct call *call);
void cluster_run_pin(struct call *call);
void cluster_run_unpin(struct call *call);
void cluster_run_plan(struct call *call);

#endif
