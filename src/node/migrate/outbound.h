/* Connections to the servers that keys and slots move to. */
#ifndef EIR_NODE_MIGRATE_OUTBOUND_H
#define EIR_NODE_MIGRATE_OUTBOUND_H

#include "node/core/shell.h"

/* The link accepts output at once. If no link has the number any more, the connection is lost. */
connection_number target_connect(struct node *node, const char *host, uint16_t port);
void target_disconnect(struct node *node, connection_number connection);

/* Takes "+OK" or an error from the front of `rest`; `line` excludes the CRLF. Anything else is
 * invalid, so that no key is deleted because some other kind of server has answered. */
#define TARGET_LINE_MAX 1024
enum target_answer { ANSWER_LINE, ANSWER_INCOMPLETE, ANSWER_NONSENSE };
enum target_answer target_take_answer(struct bytes *rest, struct bytes *line);

#endif
