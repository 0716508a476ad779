/* Which of a cluster node's addresses a tool tries, and in which order. Pure functions. */
#ifndef EIR_TOOLS_COMMON_ROUTE_H
#define EIR_TOOLS_COMMON_ROUTE_H

#include "resp/read.h"

#define ROUTE_HOST_MAX 256
/* The timeout for connecting to one address while others are left to try. It allows for one lost
 * SYN. */
#define ROUTE_TRY_MS 2000

enum address_kind {
    ADDRESS_LISTED,   /* the IP address and port that clients are told */
    ADDRESS_HOSTNAME, /* the node's cluster-announce-hostname, with the port told to clients */
    ADDRESS_INNER,    /* the address at which the other nodes reach a node */
    ADDRESS_KIND_COUNT,
};

struct node_address {
    const char *host; /* borrowed; empty: the node has no address of this kind */
    uint16_t port;
};

struct node_addresses {
    struct node_address of[ADDRESS_KIND_COUNT];
};

/* Where the tool runs relative to the cluster's network, as far as the address of the first node
 * shows. This decides which addresses of the other nodes are tried. */
struct route {
    /* Whether the tool runs inside or outside the nodes' own network. */
    enum { SIDE_UNKNOWN, SIDE_INSIDE, SIDE_OUTSIDE } side;
    bool is_local;     /* the tool reached the first node that it contacted by a loopback address */
    bool has_password; /* the tool sends a password to every address that it tries */
    /* The kind of address to try first. The caller sets it to the kind that worked last. */
    enum address_kind first;
};

struct route_step {
    struct node_address address;
    enum address_kind kind;
    bool is_doubtful; /* from this host, the address probably does not lead to the node */
};

bool route_is_loopback(const char *host);

/* Derives how to reach the cluster's nodes from how the tool has reached the first one. That node
 * announces `addresses`, and was reached at `used`, whose host resolves to `ip`. */
struct route route_from_entry(const struct node_addresses *addresses, struct node_address used,
                              const char *ip, bool has_password);
/* Fills `steps` with the different addresses to try, and returns their number, at least 1. */
size_t route_steps(const struct route *route, const struct node_addresses *addresses,
                   struct route_step steps[ADDRESS_KIND_COUNT]);

/* Finds, in a reply to CLUSTER ADDRESSES, the address at which the other nodes reach the node `id`.
 * The reply may be NULL or an error. The host is borrowed from the reply, and empty if the reply
 * names none. The search begins at index `place`, since the reply has the order of CLUSTER
 * NODES. */
struct node_address route_find_inner(const struct resp_value *reply, const char *id, size_t place);

#endif
