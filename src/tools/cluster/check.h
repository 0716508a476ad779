/* Whether a cluster is whole: all agree, no slot is on its way, each has one owner. */
#ifndef EIR_TOOLS_CLUSTER_CHECK_H
#define EIR_TOOLS_CLUSTER_CHECK_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

struct findings {
    size_t error_count; /* as valkey-cli counts them: a node and direction of open slots is one */
    bool disagree;
    struct slot_set open;
    struct slot_set uncovered;
    struct slot_set contested; /* of several owners, or with keys beside the owner's */
};

/* Says what it looks at, with or without a list of the nodes. The steps below follow in this order;
 * each says what it finds, adds it to the findings, and is true when all is well. */
void check_start(struct view *view, bool lists_nodes);
bool check_agreement(struct view *view, struct findings *findings);
bool check_open_slots(struct view *view, struct findings *findings);
bool check_coverage(struct view *view, struct findings *findings);
bool check_owners(struct view *view, struct findings *findings);
/* The part of check_owners that is about keys; it says nothing when all is well. */
bool check_orphaned_keys(struct view *view, struct findings *findings);

/* The first three in a row. */
bool cluster_is_whole(struct view *view, bool lists_nodes, struct findings *findings);

void findings_write(const struct findings *findings, struct json *json);

#endif
