/* The heartbeat links of a peer, and the link of a second process with its id. They are closed and
 * freed with the peer, so they are defined below the rules that use them. */
#ifndef EIR_CLUSTER_STATE_PEER_LINKS_H
#define EIR_CLUSTER_STATE_PEER_LINKS_H

#include "cluster/codec/message.h"

struct link;

struct heartbeat_peer {
    struct link *link;  /* owned by cluster->links: its desk answers there; NULL: none */
    struct link *trial; /* the same: is being made, to take the place of that one */
    time_ms dialed_ms;
    time_ms waiting_ms; /* asked, and without an answer since; 0: it has answered */
    bool is_busy;       /* says its last answer */
};

/* A process says that it is a node which I know as another, and that one may live. */
struct contest {
    uint64_t incarnation; /* of the newcomer */
    uint64_t link;        /* on which it spoke last */
    uint32_t sequence;    /* of the PING that the first one has to answer */
    bool is_decided;      /* it did: the newcomer is refused */
};

#endif
