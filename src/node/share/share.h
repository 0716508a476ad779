/* Shared settings: the users, functions and options that cluster-share makes the same on all nodes.
 *
 * The cluster's metadata hold them (cluster/consensus/shared.h). A command does not change them
 * directly, but requests a change of the metadata. Once that is committed, this node applies it
 * like every other node. */
#ifndef EIR_NODE_SHARE_SHARE_H
#define EIR_NODE_SHARE_SHARE_H

#include "cluster/consensus/pair.h"

struct call;
struct config;
struct node;

/* Whether a change of this option, or of SHARED_USERS or SHARED_FUNCTIONS, reaches all nodes. */
bool share_is_shared(const struct node *node, const char *setting);

/* Each share_takes_* function handles a command that may change a setting shared by all nodes. It
 * returns false if the command affects only this node. Otherwise it has replied, or has deferred
 * the reply until the change is committed. */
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

/* Runs the forms of CLUSTER STANDBY that change the cluster's role (cluster/consensus/pair.h). */
void share_run_pair(struct call *call);
/* Returns why the cluster cannot begin a pair, as a clause without a subject; or NULL. */
const char *share_why_no_pair(const struct node *node);
/* Whether this node changes the role by itself, as the owner of all slots in classic mode. A
 * recovery that leaves one node ends consensus mode, and that node must still be promoted. */
bool share_decides_pair_alone(const struct node *node);
/* Commits the record if the metadata have an older one, or the slot map if they have that same one.
 * Nothing tells of a failure, so the caller repeats this until it sees the change. */
void share_propose_pair(struct node *node, const struct pair_record *pair, struct bytes slot_map);

/* Checks a local CONFIG SET after it has run. Returns NULL, or why it must be undone; `*blamed`
 * then names the option at fault. */
const char *share_check_config(const struct node *node, const struct config *before,
                               const char **blamed);
/* Call these after CONFIG REWRITE and ACL SAVE respectively. They record that the configuration
 * file or the ACL file now matches the settings in effect. */
void share_on_config_written(struct node *node);
void share_on_users_written(struct node *node);

extern const struct service share_service;

#endif
