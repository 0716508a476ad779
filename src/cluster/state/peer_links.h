/* The heartbeat links of a peer, and the link of a second process with its id. They are closed and
 * freed with the peer, so they are defined below the rules that use them. */
#ifndef EIR_CLUSTER_STATE_PEER_LINKS_H
#define EIR_CLUSTER_STATE_PEER_LINKS_H

#include "cluster/codec/message.h"

struct link;

struct heartbeat_peer {
    struct link *link;  /* owned by cluster->links; to its responder; NULL: none */
    struct link *trial; /* owned by cluster->links; still connecting; will replace `link` */
    time_ms dialed_ms;
    time_ms waiting_ms;   /* since when an answer is pending; 0: none is */
    bool is_busy;         /* its last answer reported a blocked event loop */
    bool is_wait_emitted; /* EVENT_FAILURE_DELAYED, since its last answer */
};

/* A second process uses a peer's id while the first one may still be alive. */
struct contest {
    uint64_t incarnation; /* of the second process */
    uint64_t link;       /* of the second process: its first link, or the last that it has opened */
    struct address from; /* of the second process, whose link may close before the decision */
    uint32_t sequence;   /* of the PING that the first process has to answer */
    bool is_decided;     /* the first process has answered, so the second is refused */
};

#endif
