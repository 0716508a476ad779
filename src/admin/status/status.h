/* The data of the status page, /status.json.
 *
 * The event loop only copies plain values. Any thread may then judge and print them, which is most
 * of the work. */
#ifndef EIR_ADMIN_STATUS_STATUS_H
#define EIR_ADMIN_STATUS_STATUS_H

#include "base/buffer.h"
#include "base/units.h"

struct node;
struct visitor;

/* Whether the node's status can be captured now. False for a moment if the other nodes must first
 * be asked for their statistics; call it again in each turn. */
bool status_is_ready(struct node *node);
/* Copies the node's status. It also asks the other nodes for their statistics, which a later call
 * shows. */
struct status *status_capture(struct node *node, const struct visitor *visitor);
void status_destroy(struct status *status); /* `status` may be NULL */
void status_print(struct status *status, struct buffer *into);
/* Prints /status.json for a node whose event loop has been unresponsive for `silent_ms`. */
void status_print_blocked(time_ms silent_ms, struct buffer *into);

#endif
