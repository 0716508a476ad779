/* Administrative commands and reports: ACL, CONFIG, INFO, MEMORY, DEBUG and CLUSTER.
 *
 * node/ does not depend on them. The creator of a node passes them in (`rows` in struct
 * node_options). */
#ifndef EIR_ADMIN_ADMIN_H
#define EIR_ADMIN_ADMIN_H

#include "node/node.h"

extern const struct node_rows admin_rows[];

/* Appends section `part` of the node's crash report. Returns false if there is no such section. */
bool admin_report(struct node *node, unsigned part, struct buffer *into);

#endif
