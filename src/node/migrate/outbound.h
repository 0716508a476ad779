/* Connections to the servers that keys and slots move to. */
#ifndef EIR_NODE_MIGRATE_OUTBOUND_H
#define EIR_NODE_MIGRATE_OUTBOUND_H

#include "node/core/shell.h"

/* Its link takes output at once. Who finds no link under the number knows that it is lost. */
connection_number target_connect(struct node *node, const char *host, uint16_t port);
void target_disconnect(struct node *node, connection_number connection);

/* Takes "+OK" or an error from the front of `rest`; `line` is without its end. Anything else is
 * nonsense: no key is deleted on the word of something that merely answers. */
#define TARGET_LINE_MAX 1024
enum target_answer { ANSWER_LINE, ANSWER_INCOMPLETE, ANSWER_NONSENSE };
enum target_answer target_take_answer(struct bytes *rest, struct bytes *line);

#endif
