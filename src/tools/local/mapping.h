/* Where clients reach a local cluster whose ports are published at another address. */
#ifndef EIR_TOOLS_LOCAL_MAPPING_H
#define EIR_TOOLS_LOCAL_MAPPING_H

#include "base/buffer.h"

#define LOCAL_HOST "127.0.0.1"

enum host_kind { HOST_INVALID, HOST_IPV4, HOST_IPV6, HOST_NAME };

/* The host and ports at which clients reach the nodes, for example from outside a container. If the
 * struct is all zero, clients use the nodes' own addresses. */
struct mapping {
    char *host; /* owned; the host that clients connect to; an IPv6 address has no brackets */
    /* Owned: maps each node's own port to the port published for clients. NULL: clients use the
     * nodes' own ports. */
    uint16_t *ports;
    bool is_for_proxy; /* cluster clients use the proxy, so node ports need not be published */
};

void mapping_fini(struct mapping *mapping);
enum host_kind mapping_host_kind(const char *host);
/* The mapping_read functions return NULL, or an error message that the caller owns. */
char *mapping_read_host(struct mapping *mapping, const char *host);
/* Reads an inner port and its published port, such as "7000=32771". */
char *mapping_read_pair(struct mapping *mapping, struct bytes pair);
/* Reads the output of `docker port`, with lines like "7000/tcp -> 0.0.0.0:32771". The mapping's
 * host must be set first. */
char *mapping_read_listing(struct mapping *mapping, struct bytes text);
/* Returns an error message if two inner ports are mapped to the same published port; otherwise
 * NULL. */
char *mapping_check(const struct mapping *mapping);
/* Returns the port at which clients reach a node's `inner` port, or 0 if it is not published. */
int mapping_port(const struct mapping *mapping, int64_t inner);
/* "host:port" of a published port; the caller owns it. */
char *mapping_address(const struct mapping *mapping, int64_t inner);

#endif
