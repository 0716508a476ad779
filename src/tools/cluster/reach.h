/* Connecting to the members of a cluster: at an address that works here, and to the right node. */
#ifndef EIR_TOOLS_CLUSTER_REACH_H
#define EIR_TOOLS_CLUSTER_REACH_H

#include "tools/cluster/server.h"

/* What a tool needs to connect to members. Everything is borrowed. */
struct reachability {
    struct route *route; /* remembers which kind of address has reached the members */
    const struct cli_options *options;
    struct console *console;
};

enum reach_failure {
    REACH_NO_ANSWER,
    REACH_REFUSED,    /* a server answers, but does not say who it is: a wrong password, say */
    REACH_OTHER_NODE, /* a different node answers at the likeliest address of the wanted member */
};

/* Decides which addresses of members to try, by how the entry node was reached. `members` is the
 * member list of the entry node, which is the node that the user has named. */
struct route reach_route(const struct remote_node *entry, const struct members *members,
                         const struct cli_options *options);
/* Connects to the member and reads its current state; `others` is as in server_refresh. If a node
 * with a different id answers, it gets no further request. On failure, prints an error and returns
 * NULL. `failure` may be NULL. */
struct remote_node *reach_member(struct reachability reach, const struct member *member,
                                 struct members *others, enum reach_failure *failure);

/* Writes the address by which to name a member that this tool is not connected to. */
void reach_print_address(const struct route *route, const struct member *member,
                         char address[ADDRESS_TEXT_MAX]);
/* Is the text one of the member's addresses, as "host:port"? */
bool reach_is_address_of(const struct member *member, struct bytes text);

#endif
