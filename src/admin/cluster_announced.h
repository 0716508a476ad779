/* The subcommands of CLUSTER from which clients learn the cluster. They describe the real one, or
 * to a client of proxy-port the one that proxy-announce shows. */
#ifndef EIR_ADMIN_CLUSTER_ANNOUNCED_H
#define EIR_ADMIN_CLUSTER_ANNOUNCED_H

struct call;

void cluster_run_slots(struct call *call);
void cluster_run_shards(struct call *call);
void cluster_run_nodes(struct call *call);
void cluster_run_info(struct call *call);
void cluster_run_myid(struct call *call);

#endif
