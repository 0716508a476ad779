/* `eir-cli --cluster standby follow`. */
#ifndef EIR_TOOLS_CLUSTER_STANDBY_FOLLOW_H
#define EIR_TOOLS_CLUSTER_STANDBY_FOLLOW_H

#include "tools/cluster/standby_site.h"

/* Pairs two open sites, or updates the addresses of their pair. `view` has the standby's nodes. */
bool standby_follow(struct view *view, struct remote_site *standby, struct remote_site *active);

#endif
