/* `rename-command` lines, carried out at start. */
#ifndef EIR_NODE_CLIENTS_RENAMES_H
#define EIR_NODE_CLIENTS_RENAMES_H

#include "node/core/shell.h"

/* Once, when all commands are registered. False: `why` (256 bytes) names the line. */
bool renames_apply(struct node *node, char *why);

#endif
