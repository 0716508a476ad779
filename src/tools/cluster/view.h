/* A view of a cluster: what each node reports, with an open connection to every node. */
#ifndef EIR_TOOLS_CLUSTER_VIEW_H
#define EIR_TOOLS_CLUSTER_VIEW_H

#include "tools/cluster/reach.h"

struct view {
    struct console *console; /* borrowed; where the tool prints its messages */
    int database; /* the database given by -n; new connections still begin in database 0 */
    struct cli_options options; /* options for connecting to nodes; their strings are borrowed */
    struct route route; /* decides which of a node's addresses the tool tries; set by view_load */
    /* Owned; the connections to the cluster's nodes, starting with the node that the user named. */
    struct remote_node **servers;
    size_t count;
    struct members absent;        /* owned: unreachable nodes, as the entry node lists them */
    size_t unreachable_primaries; /* how many slot-owning primaries the tool cannot reach */
    struct slot_bitmap unchecked; /* the slots of nodes that run, but refuse the login */
    bool is_urgent; /* view_load tries only the owners of slots, each with a short timeout */
    /* If not 0, view_load tries no node that is marked FAIL, and no further one once its failed
     * attempts have taken this long. */
    time_ms patience_ms;
};

void view_init(struct view *view, const struct cli_options *options, struct console *console);
void view_fini(struct view *view);

/* Adds one node to the view. If it is unreachable or not a cluster node, prints an error and
 * returns NULL. `others` is as in server_refresh. */
struct remote_node *view_add(struct view *view, const char *host, uint16_t port,
                             struct members *others);
/* Adds the entry node and all nodes that it knows. Unreachable nodes are reported and skipped.
 * Returns false if the entry node fails. */
bool view_load(struct view *view, const char *host, uint16_t port);
/* Says which nodes a subcommand must be able to reach. Nodes that own slots are always among
 * them. */
enum view_need {
    /* The tool must reach only the nodes that its first contacted node hears. The others are
     * already known to be in trouble. */
    NEEDS_HEARD,
    /* All nodes that are not marked FAIL must be reached, even those that the entry node does not
     * hear. */
    NEEDS_NOT_FAILED,
};
/* If the subcommand needs this unreachable node, prints an error and returns true. */
bool view_reports_missed(const struct view *view, const struct member *absent, enum view_need need);
/* Prints an error for each unreachable node that the subcommand needs. Returns true if there is
 * such a node. */
bool view_reports_any_missed(const struct view *view, enum view_need need);
/* Queries every node again. Returns false if one does not answer. */
bool view_refresh(struct view *view);

/* Waits until all nodes agree, which takes a few seconds after a change; otherwise the next
 * subcommand would find a broken cluster. On timeout, prints a warning and returns false. */
bool view_settle(struct view *view);

/* Finds a server by its full id; NULL if there is none. */
struct remote_node *view_find(const struct view *view, const char *id);
/* Do all nodes agree on the owner of every slot? */
bool view_agrees(const struct view *view);
/* Slots that some primary of the view owns. */
void view_covered(const struct view *view, struct slot_bitmap *covered);

/* Prints "M: id address" with the slots and replicas, each line indented by `indent` spaces. */
void view_print_server(const struct view *view, const struct remote_node *server, int indent);

#endif
