/* The search indexes in `--cluster import`. */
#ifndef EIR_TOOLS_CLUSTER_IMPORT_INDEXES_H
#define EIR_TOOLS_CLUSTER_IMPORT_INDEXES_H

#include "tools/cluster/view.h"

/* Creates the indexes that the source has in the view's database, which is selected at the source
 * and at the primaries. The source keeps them. Warns of each that is left out. Call it
 * before the keys move, or an index with SKIPINITIALSCAN would lack them. */
void import_indexes(struct view *view, struct remote_node *source);

#endif
