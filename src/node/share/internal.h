/* What the files of node/share/ share. From the top:
 *
 *   share.c      the service: follows the metadata, and proposes one change at a time
 *   files.c      changes that no client asks for: founding, and files that most members agree on
 *   sync_options.c   cluster-sync-copies and cluster-sync-default, which change as a pair
 *   options.c    CONFIG SET, and the list itself
 *   users.c      ACL SETUSER, DELUSER and LOAD;  functions.c: the FUNCTION command
 *   source_commands.c   CLUSTER SOURCE and CLUSTER CUTOVER;  pair_commands.c: CLUSTER STANDBY
 *   queue.c      which commands concern the cluster, and those that wait
 */
#ifndef EIR_NODE_SHARE_INTERNAL_H
#define EIR_NODE_SHARE_INTERNAL_H

#include "cluster/consensus/shared_files.h"
#include "cluster/group/sync_settings.h"
#include "cluster/shared_view.h"
#include "cluster/state/order.h"
#include "node/core/state.h"
#include "node/share/share.h"
#include "script/scripts.h"

#define SYNC_REASON_SIZE 160

/* A change of the cluster-wide settings, while this node is preparing it. */
struct proposal {
    const struct shared_items *base; /* the committed settings, to which the change applies */
    struct shared_items change;
    /* The reply line for the client that changes a shared setting; empty means OK. An error reply
     * cancels the change. */
    struct buffer reply;
    bool must_wait; /* the change to the shared settings cannot be computed yet */
};

/* A client's command that changes a shared setting. Its change is computed anew whenever another
 * change is committed first. */
struct share_command {
    struct list_link link;
    void (*compute)(struct node *node, const struct share_command *command,
                    struct proposal *proposal);
    /* Called when the command's change is committed; may be NULL. */
    void (*committed)(struct node *node, const struct share_command *command);
    /* Called when the command ends, whatever the outcome; may be NULL. */
    void (*finished)(struct node *node);
    time_ms extra_ms;    /* time added to the command's usual timeout */
    const char *setting; /* static; the name of the first shared setting that the command changes */
    /* The command's arguments. Once it is queued, they are copies in its own allocation. */
    const struct bytes *words;
    size_t word_count;
    enum library_action action; /* what a FUNCTION command does to the libraries */
    /* This FUNCTION command arrived on proxy-port, where even a replica accepts it. */
    bool is_of_proxy_port;
    struct shared_items users; /* owned; the users that ACL LOAD has read */
    uint64_t session_id, ticket;
    size_t size;
    time_ms until_ms;
};

/* The options and users as this node's own configuration file, command line and ACL file define
 * them. */
struct own_files {
    struct config *config;     /* owned; the options from the configuration file and command line */
    struct shared_items users; /* owned; the ACL users, or empty if they are too large to share */
    bool is_config_written, are_users_written;
    struct buffer note;
    /* The earliest time at which this node proposes to the cluster a changed setting from its own
     * configuration or ACL file. */
    time_ms next_ms;
    bool is_compared;
};

struct share {
    struct list commands; /* owned; pending commands that change shared settings, oldest first */
    size_t command_bytes;

    /* Whether the cluster core is working on a request to change a shared setting. At most one such
     * request is pending. */
    bool is_ordered;
    /* Borrowed: the client's command whose change of the shared settings the cluster core is
     * working on. NULL if files.c has proposed the change. */
    struct share_command *ordered;
    struct buffer change, reply;
    struct cluster_answer answer;

    /* These numbers identify the version of the shared settings that this node has last seen. */
    uint64_t group_number, revision, change_id;
    time_ms entered_ms; /* when this node entered the consensus group; 0: before process start */
    bool is_current;    /* this node's users and options match the shared ones in the metadata */
    /* A bit for each option in `shared_guarantees` that has been in the metadata at any time in the
     * current period of consensus mode. */
    uint32_t stored_guarantees;
    bool has_shared_default; /* the shared default user has been in force here, as it is */
    bool are_functions_current, have_functions_failed;
    bool is_unprotected_logged, is_refusal_logged;
    bool is_due; /* the shared settings must be checked again in the next turn */

    struct own_files files;
    struct sync_settings configured; /* the cluster-sync-* options as last configured */
    /* This node keeps its own cluster-sync-* values while the metadata have none yet. */
    bool keeps_sync_options;
    bool is_sync_refusal_logged;
    char reason[SYNC_REASON_SIZE]; /* why values of the cluster-sync-* options were last refused */
};

static inline struct share *share_of(const struct node *node)
{
    return node->share;
}

/* --- queue.c --- */
enum share_route {
    ROUTE_LOCAL,
    ROUTE_SHARED,
    /* The setting cannot be shared with other nodes: this node's cluster-share option lists it, but
     * the cluster is in classic mode. */
    ROUTE_BLOCKED,
};
enum share_route share_route(const struct node *node, const char *setting);
bool share_is_guarantee(struct bytes setting);
/* Whether the item is stored like an option, although no node has an option of that name. */
bool share_is_record(struct bytes name);
bool share_is_always(const char *setting);
bool share_is_in(const struct shared_items *items, const char *setting);
/* Returns true if this node's cluster-share option lists settings to share, but the cluster's
 * metadata have no such list yet. */
bool share_awaits_list(const struct node *node);
/* Returns true for a short time after this node has entered consensus mode. In that time the
 * settings of the node that started consensus mode (the founder) take precedence over the
 * configuration files of the majority. */
bool share_is_founders_time(const struct node *node);
/* Whether this node still waits for a cluster-share list from the node that founded its group. */
bool share_awaits_founder(const struct node *node);
bool share_is_founder(const struct node *node);
/* Whether this node should propose the initial cluster-wide value of the option
 * `shared_guarantees[guarantee_index]`, for which the metadata have no value yet. */
bool share_gives_first_value(const struct node *node, size_t guarantee_index);
bool share_bus_is_protected(const struct config *config);
/* Queues or refuses a command that changes a shared setting; returns false for a local setting. It
 * copies the arguments in `model->words`, and takes ownership of `model->users` unless it returns
 * false. */
bool share_take(struct call *call, struct share_command *model);
/* Queues a copy of a command without checks. If it has no ticket, no client gets a reply. */
void share_queue(struct node *node, const struct share_command *model);
/* Ends a command that changes shared settings: sends `line` to its client as the reply, and frees
 * `command`. */
void share_finish(struct node *node, struct share_command *command, const char *line);
void share_command_destroy(struct share_command *command);

#define SHARE_UNPROTECTED "cluster-share needs cluster-secret-required yes, or tls-cluster yes"
#define SHARE_BY_COMMAND  "CONFIG SET changes it"
#define SHARE_TOO_LARGE   "the shared settings must not exceed 512 KB in all"

/* --- users.c --- */
void shared_users_collect(const struct node *node, struct shared_items *into);
/* Extends a proposed change of the shared settings so that it replaces all ACL users by `users`. */
void shared_users_replace(struct proposal *proposal, const struct shared_items *users);
void shared_users_require_password(struct node *node, struct proposal *proposal,
                                   struct bytes password);
/* Whether the shared default user needs no password, although this node was given one. */
bool shared_users_cancel_password(const struct node *node, const struct shared_items *items);
void shared_users_apply(struct node *node, const struct shared_items *items);

/* --- functions.c --- */
bool shared_functions_take(struct call *call, const struct library_command *command);
/* Adds this node's function libraries to the proposal, as the cluster's first shared libraries.
 * Returns false if sharing has already started, or the node has no libraries or is not a writable
 * primary with slots. */
bool shared_functions_start(struct node *node, struct proposal *proposal);
void shared_functions_apply(struct node *node, const struct shared_items *items);

/* --- options.c --- */
bool shared_option_has_value(const struct config *config, struct bytes name, struct bytes value);
/* Returns why a node with this configuration cannot share the settings in a cluster-share list, or
 * NULL. */
const char *shared_list_obstacle(const struct config *config, struct bytes list);
/* If the option `name` is shared by the cluster, adds it, with its value in `config`, to a proposed
 * change of the shared settings. */
void shared_option_propose(struct node *node, struct proposal *proposal,
                           const struct config *config, const char *name);
/* Applies the shared options to this node. Returns false if a CONFIG SET is under way, which must
 * end first. */
bool shared_options_apply(struct node *node, const struct shared_items *items);

/* --- sync_options.c --- */
#define SYNC_OPTION_COUNT 2
extern const char *const sync_options[SYNC_OPTION_COUNT];
bool sync_option_is_one(struct bytes setting);
/* Whether `setting` is one of the two cluster-sync-* options, and has a weaker value in `config`
 * than in the shared settings `items`. */
bool sync_option_is_weaker(const struct config *config, const struct shared_items *items,
                           struct bytes setting);
/* At startup, raises the cluster-sync-* options to the values that nodes.conf has kept. */
void sync_options_restore(struct node *node);
void sync_options_on_configure(struct node *node);
/* Whether an earlier consensus group had cluster-sync-* options with stronger guarantees than the
 * shared settings in `items`. sync_options_propose_missing proposes those earlier values. */
bool sync_options_are_missing(const struct node *node, const struct shared_items *items);
void sync_options_propose_missing(struct node *node, struct proposal *proposal);
/* Whether this node's stronger values of the cluster-sync-* options may soon be committed to the
 * metadata. Until then, the node must not replace them with the metadata's values. */
bool sync_options_are_awaited(const struct node *node, const struct metadata *metadata);
/* Whether the cluster-sync-* values that most members have in their configuration files can take
 * effect now. If not, the reason is logged once. */
bool sync_options_may_follow_files(struct node *node, const struct metadata *metadata);
/* Returns why CONFIG SET may not give the cluster-sync-* options the values in `config`, or
 * NULL. */
const char *sync_options_refusal(const struct node *node, const struct config *before,
                                 const struct config *config, const char **blamed);
/* `setting` is cluster-sync-copies or cluster-sync-default. Returns the other of the two if the
 * value of `setting` in `config` depends on it, or else NULL. */
const char *sync_option_implied(const struct config *config, const char *setting);

/* --- source_commands.c --- */
void source_run_replicaof(struct call *call);

/* --- files.c --- */
void own_files_init(struct node *node);
void own_files_fini(struct own_files *files);
/* Updates the record of what this node's configuration files say about the shared settings. Logs
 * once where the files differ from the cluster's metadata. */
void own_files_review(struct node *node, const struct shared_items *items);
/* Proposes a change of the shared settings that no client has asked for, such as one that follows
 * from the members' files. Returns false if there is nothing to propose. */
bool own_files_propose(struct node *node, struct proposal *proposal);

#endif
