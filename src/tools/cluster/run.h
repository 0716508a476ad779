/* What every verb of --cluster is given, and the verbs. Each returns the exit status. */
#ifndef EIR_TOOLS_CLUSTER_RUN_H
#define EIR_TOOLS_CLUSTER_RUN_H

#include "tools/cluster/options.h"
#include "tools/cluster/view.h"

struct cluster_run {
    const struct cluster_options *options;
    struct view view;
    char host[MEMBER_HOST_MAX]; /* of the first address among the words */
    uint16_t port;
};

int verb_create(struct cluster_run *run);
int verb_check(struct cluster_run *run);
int verb_info(struct cluster_run *run);
/* The lines of info, for others to begin with; false: a node did not answer. */
bool verb_report(struct view *view);
int verb_fix(struct cluster_run *run);
int verb_reshard(struct cluster_run *run);
int verb_rebalance(struct cluster_run *run);
int verb_add_node(struct cluster_run *run);
int verb_del_node(struct cluster_run *run);
int verb_call(struct cluster_run *run);
int verb_set_timeout(struct cluster_run *run);
int verb_import(struct cluster_run *run);
int verb_backup(struct cluster_run *run);

#endif
