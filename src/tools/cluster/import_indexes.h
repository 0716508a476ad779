/* The search indexes in `--cluster import`, and in the restore of one database. */
#ifndef EIR_TOOLS_CLUSTER_IMPORT_INDEXES_H
#define EIR_TOOLS_CLUSTER_IMPORT_INDEXES_H

#include "index_format/record.h"
#include "tools/cluster/view.h"

/* Creates the indexes that the source has in the view's database, which is selected at the source
 * and at the primaries. The source keeps them. Warns of each that is left out. Call it
 * before the keys move, or an index with SKIPINITIALSCAN would lack them. */
void import_indexes(struct view *view, struct remote_node *source);
/* Creates one index with its aliases, at a primary that has selected its database. One that exists
 * stays. `text` is the record's, and `verb`, such as "imported", is for the message or warning. */
bool import_index(struct remote_node *primary, const struct index_record *record, struct bytes text,
                  const char *verb);

#endif
