/* Shared settings: the users, functions and options that cluster-share makes the same on all nodes.
 *
 * The metadata hold them (cluster/consensus/shared.h). A command does not change them here, but
 * requests a change of the metadata; then this node follows the commit as every other does. */
#ifndef EIR_NODE_SHARE_SHARE_H
#define EIR_NODE_SHARE_SHARE_H

#include <stdbool.h>

struct call;
struct config;
struct node;

/* Whether a change of this option, or of SHARED_USERS or SHARED_FUNCTIONS, reaches all nodes. */
bool share_is_shared(const struct node *node, const char *setting);

/* Each share_takes_* function returns false if the command is about this node alone. Otherwise it
 * has replied, or has deferred the reply until the commit. */
bool share_takes_config_set(struct call *call, bool is_local_client);
bool share_takes_setuser(struct call *call);
bool share_takes_deluser(struct call *call);
bool share_takes_setrole(struct call *call);
bool share_takes_delrole(struct call *call);
bool share_takes_acl_load(struct call *call);

/* These run CLUSTER SOURCE and CLUSTER CUTOVER, by which a cluster replicates an outside server and
 * then takes its place (node/repl/source.h). */
void share_run_source(struct call *call);
void share_run_cutover(struct call *call);

/* Checks a local CONFIG SET after it has run. Returns NULL, or why it must be undone; `*blamed`
 * then names the option at fault. */
const char *share_check_config(const struct node *node, const struct config *before,
                               const char **blamed);
/* After CONFIG REWRITE and after ACL SAVE: the files now say what is in effect. */
void share_on_config_written(struct node *node);
void share_on_users_written(struct node *node);

extern const struct service share_service;

#endif
