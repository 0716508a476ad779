/* The heartbeat links of a peer, and the link of a second process that uses the peer's id. They are
 * closed and freed with the peer, so they are defined here, in a lower layer than the code that
 * uses them. */
#ifndef EIR_CLUSTER_STATE_PEER_LINKS_H
#define EIR_CLUSTER_STATE_PEER_LINKS_H

#include "cluster/codec/message.h"

struct link;

struct heartbeat_peer {
    struct link *link;  /* the heartbeat link to the peer, or NULL; owned by cluster->links */
    struct link *trial; /* a link that is connecting to replace `link`; owned by cluster->links */
    time_ms dialed_ms;
    time_ms waiting_ms; /* when the wait for the peer's heartbeat answer began; 0: not waiting */
    time_ms usual_ms;   /* how long the peer usually takes to answer a heartbeat */
    /* The successor's offset in the last heartbeat to the peer, and in the last one that it has
     * answered; 0: none. */
    uint64_t asked_offset, answered_offset;
    bool is_busy;         /* the peer's last heartbeat answer reported a blocked event loop */
    bool is_wait_emitted; /* EVENT_FAILURE_DELAYED was emitted since the peer last answered */
};

/* A second process uses a peer's id while the first one may still be alive. */
struct contest {
    uint64_t incarnation; /* identifies the second process that uses the peer's id */
    /* The bus link to the second process that uses the peer's id: the latest link that this process
     * has opened, or else the first link on which it was heard. */
    uint64_t link;
    /* The address of a second process that uses the peer's node id. It is kept here in case the
     * link to that process closes. */
    struct address from;
    /* When two processes use one node id, a PING tests whether the first is still alive. This is
     * that PING's sequence number. */
    uint32_t sequence;
    /* Two processes use this node id, and the first has proved to be alive, so the second is
     * refused. */
    bool is_decided;
};

#endif
