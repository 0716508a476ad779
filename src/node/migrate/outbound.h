/* Connections to the servers that keys and slots move to. */
#ifndef EIR_NODE_MIGRATE_OUTBOUND_H
#define EIR_NODE_MIGRATE_OUTBOUND_H

#include "node/core/shell.h"

/* Connects to a server, and returns the number of a link that accepts output at once. When no link
 * has that number any more, the connection is lost. */
connection_number outbound_connect(struct node *node, const char *host, uint16_t port);
void outbound_disconnect(struct node *node, connection_number connection);

/* Takes "+OK" or an error from the front of `rest`; `line` excludes the CRLF. Anything else is
 * invalid, so that no key is deleted because some other kind of server has answered. */
#define TARGET_LINE_MAX 1024
enum outbound_answer { ANSWER_LINE, ANSWER_INCOMPLETE, ANSWER_INVALID };
enum outbound_answer outbound_take_answer(struct bytes *rest, struct bytes *line);

#endif
