/* The subcommands of CLUSTER that count and name the keys of a slot. */
#ifndef EIR_ADMIN_CLUSTER_KEYS_H
#define EIR_ADMIN_CLUSTER_KEYS_H

struct call;

void cluster_run_countkeysinslot(struct call *call);
void cluster_run_getkeysinslot(struct call *call);

#endif
