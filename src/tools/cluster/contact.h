/* A connection to a cluster as a whole: to one member at a time, and to the next if that fails. */
#ifndef EIR_TOOLS_CLUSTER_CONTACT_H
#define EIR_TOOLS_CLUSTER_CONTACT_H

#include "tools/cluster/view.h"

struct contact {
    const struct view *view; /* supplies the tool's options and console; borrowed */
    /* A console that prints nothing, for connections to members. Losing such a connection is not an
     * error, since the tool then tries the next member. */
    struct console muted;
    struct remote_node *server; /* owned; the node that the tool is connected to, or NULL */
    struct members members; /* owned; the cluster's members, as listed by the last node to answer */
    struct route route;
    size_t next; /* selects the cluster member that the tool tries to connect to next */
};

/* Connects to the entry node. On failure, prints an error, and nothing needs to be freed. */
bool contact_init(struct contact *contact, const struct view *view, const char *host,
                  uint16_t port);
void contact_fini(struct contact *contact);

/* Sends one request, first connecting to the next member if there is no connection. Returns the
 * reply, which may be an error, or NULL if that one member did not answer. Prints nothing. */
struct resp_value *contact_try(struct contact *contact, size_t argc, const struct bytes *argv);
/* Closes the connection, so that the next request goes to another member. */
void contact_leave(struct contact *contact);

#endif
