/* Failover of an eir-cli -c session to another node when its own node fails. */
#ifndef EIR_TOOLS_CLI_PEERS_H
#define EIR_TOOLS_CLI_PEERS_H

#include "tools/client/link.h"

/* Fetches the cluster's node list while the current node is still reachable. */
void cli_peers_learn(struct cli_link *link);
/* Connects to another node after the current one became unreachable. If none answers, returns false
 * and keeps the link's address. */
bool cli_peers_switch(struct cli_link *link);
/* Is the command safe to send to any node? One with keys is redirected to their owner, but FLUSHALL
 * or SHUTDOWN would hit a node that the user did not choose. */
bool cli_peers_is_routed(struct cli_link *link, size_t argc, const struct bytes *argv);
/* For a cluster in standalone client mode, returns its primary, unless `link` already leads to it.
 * Otherwise returns NULL. The result is borrowed until `link->peers` is refreshed. */
const struct member *cli_peers_find_primary(struct cli_link *link);

#endif
