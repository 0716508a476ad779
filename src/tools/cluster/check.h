/* Checks that a cluster is healthy: all nodes agree, no slot is open, and each slot has one
 * owner. */
#ifndef EIR_TOOLS_CLUSTER_CHECK_H
#define EIR_TOOLS_CLUSTER_CHECK_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

struct findings {
    /* The number of errors found. As in valkey-cli, a node's migrating slots count as one error,
     * and so do its importing slots. */
    size_t error_count;
    bool disagree;
    struct slot_bitmap open;
    struct slot_bitmap uncovered;
    /* Slots with several owners, or with keys on a node that does not own them. */
    struct slot_bitmap contested;
};

/* Prints the heading, and optionally the nodes. The checks below run in this order. Each prints its
 * result, adds it to `findings`, and returns true if it found no problem. */
void check_start(struct view *view, bool lists_nodes);
bool check_agreement(struct view *view, struct findings *findings);
bool check_open_slots(struct view *view, struct findings *findings);
bool check_coverage(struct view *view, struct findings *findings);
bool check_owners(struct view *view, struct findings *findings);
/* The part of check_owners that concerns keys. Prints nothing if there is no problem. */
bool check_orphaned_keys(struct view *view, struct findings *findings);
/* Do all nodes that may hold keys pin the same databases? Prints nothing if they do. */
bool check_pinned(struct view *view);

/* Whether this problem of CLUSTER HEALTH says that the other nodes shut the node out. */
bool check_is_exclusion(const struct resp_value *problem);
/* Prints a warning with its remedy, if the node says that the other nodes shut it out. */
void check_warn_if_excluded(struct console *console, struct remote_node *server);

/* Prints the problems in the nodes' health verdict. False while slots are refused. */
bool check_service(struct view *view, struct json *json);

/* Runs check_start and the checks of agreement, open slots and coverage. */
bool cluster_is_healthy(struct view *view, bool lists_nodes, struct findings *findings);

void findings_write(const struct findings *findings, struct json *json);

#endif
