/* The subcommands of --cluster and their shared context. Each returns the exit status. */
#ifndef EIR_TOOLS_CLUSTER_RUN_H
#define EIR_TOOLS_CLUSTER_RUN_H

#include "tools/client/cluster_options.h"
#include "tools/cluster/view.h"

struct cluster_run {
    const struct cluster_options *options;
    const struct cli_options *general; /* the options that are not only for --cluster */
    struct view view;
    /* The host of the first node address on the command line. The subcommand `backup` does not use
     * it, and parses its own list of addresses. */
    char host[MEMBER_HOST_MAX];
    uint16_t port;
};

int subcommand_create(struct cluster_run *run);
int subcommand_check(struct cluster_run *run);
int subcommand_info(struct cluster_run *run);
/* Prints the output of `--cluster info`, with which `--cluster fix` also starts. Returns false if a
 * node did not answer. */
bool subcommand_report(struct view *view);
int subcommand_events(struct cluster_run *run);
int subcommand_usage(struct cluster_run *run);
int subcommand_fix(struct cluster_run *run);
int subcommand_recover(struct cluster_run *run);
int subcommand_reshard(struct cluster_run *run);
int subcommand_rebalance(struct cluster_run *run);
int subcommand_scale(struct cluster_run *run);
int subcommand_drain(struct cluster_run *run);
int subcommand_add_node(struct cluster_run *run);
int subcommand_del_node(struct cluster_run *run);
int subcommand_call(struct cluster_run *run);
int subcommand_set_timeout(struct cluster_run *run);
int subcommand_import(struct cluster_run *run);
int subcommand_backup(struct cluster_run *run);
int subcommand_verify(struct cluster_run *run);
int subcommand_restore(struct cluster_run *run);
int subcommand_standby(struct cluster_run *run);

#endif
