/* CLUSTER EVENTS; its row is in cluster.c. */
#ifndef EIR_ADMIN_CLUSTER_EVENTS_H
#define EIR_ADMIN_CLUSTER_EVENTS_H

struct call;

void cluster_run_events(struct call *call);

#endif
