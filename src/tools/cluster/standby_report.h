/* A cluster's role in a pair of sites, and the age of the standby's copy of each shard. */
#ifndef EIR_TOOLS_CLUSTER_STANDBY_REPORT_H
#define EIR_TOOLS_CLUSTER_STANDBY_REPORT_H

#include "tools/cluster/view.h"

struct standby_summary {
    bool is_streaming;    /* every slot has an owner that answers and streams */
    bool is_stopped;      /* a shard of the standby keeps writes that the active one has lost */
    bool has_unknown_age; /* a shard does not answer, or does not know its age */
    bool lacks_memory;    /* a primary has more data than its maxmemory allows */
    char no_writes[512];  /* which primary would refuse writes once active, and why; or empty */
    bool has_silent_node; /* a node of the view has stopped answering */
    unsigned replicas_above_maxmemory;
    bool lacks_contact; /* the leader cannot fetch the other cluster's role */
    time_ms age_ms;     /* the highest known age */
};

/* Prints the role and a line for each shard, and writes the same as the JSON object "standby".
 * Prints and writes nothing if the cluster is in no pair. */
struct standby_summary standby_report(struct view *view, struct json *json);

/* Says how to end the stop of a standby, of which `node` is any address. `follow` stores its
 * arguments, so `standby` and `active` are the addresses that the sites have for each other. */
void standby_explain_stop(struct console *console, const char *node, const char *standby,
                          const char *active);
/* Before a recovery gives up data: reminds the operator of the standby, if the cluster has one. */
void standby_warn_of_recovery(struct remote_node *server, struct console *console);
/* Reminds the operator of the standby, if the node's cluster has one. */
void standby_warn_of_scaling(struct remote_node *server, struct console *console);
/* For subcommands that need an active cluster: prints an error and returns true at any other. */
bool standby_refuses(struct view *view);

#endif
