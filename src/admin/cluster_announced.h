/* The subcommands of CLUSTER from which clients learn the cluster's topology. A client of
 * proxy-port gets the topology that the option proxy-announce defines; other clients get the real
 * one. */
#ifndef EIR_ADMIN_CLUSTER_ANNOUNCED_H
#define EIR_ADMIN_CLUSTER_ANNOUNCED_H

struct call;

void cluster_run_slots(struct call *call);
void cluster_run_shards(struct call *call);
void cluster_run_nodes(struct call *call);
void cluster_run_info(struct call *call);
void cluster_run_myid(struct call *call);

#endif
