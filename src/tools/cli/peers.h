/* With -c, a session outlives the node that it is connected to. */
#ifndef EIR_TOOLS_CLI_PEERS_H
#define EIR_TOOLS_CLI_PEERS_H

#include "tools/client/link.h"

/* Asks a connected server for the nodes of its cluster, while it still can be asked. */
void cli_peers_learn(struct cli_link *link);
/* After the link's own node could not be reached: connects to another one. False: none answers,
 * and the link stays with its address. */
bool cli_peers_switch(struct cli_link *link);
/* Does the command mean the same at every node? Redirects lead one with keys to their owner;
 * FLUSHALL or SHUTDOWN would hit a node that nobody meant. */
bool cli_peers_is_routed(struct cli_link *link, size_t argc, const struct bytes *argv);

#endif
