/* Finds differences between the sites of a pair that no node reports, but that would break the
 * application after a switch. */
#ifndef EIR_TOOLS_CLUSTER_STANDBY_COMPARE_H
#define EIR_TOOLS_CLUSTER_STANDBY_COMPARE_H

#include "tools/cluster/standby_site.h"

struct site_differences {
    bool lacks_users; /* the standby lacks a user that the active cluster has */
    bool clocks_differ;
};

/* Compares each node of the view with these nodes of the other site, and prints a warning for each
 * finding, and for what a node does not tell. */
struct site_differences sites_compare(struct view *view, bool is_view_standby,
                                      struct remote_node *const *others, size_t other_count);
/* Returns a clause about the standby if the differences stop a switch, or NULL. */
const char *site_differences_text(struct site_differences differences);

/* Whether the standby has too few nodes for the active cluster's shards. If so, prints a
 * warning. */
bool site_lacks_nodes(const struct remote_site *standby, const struct remote_site *active);

#endif
