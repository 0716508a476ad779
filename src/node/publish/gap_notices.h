/* Tells a node, by way of other nodes, that it has missed a PUBLISH. The publishing node has no
 * link on which to say so directly, and may exit before it gets one. */
#ifndef EIR_NODE_PUBLISH_GAP_NOTICES_H
#define EIR_NODE_PUBLISH_GAP_NOTICES_H

#include "cluster/codec/proxy_report.h"
#include "node/core/service.h"

/* A gap notice tells a node that it has missed a PUBLISH. The notice also covers the messages that
 * the same process publishes within this time afterwards. */
#define GAP_NOTICE_MS 1000

struct gap_notices {
    /* How many of this node's PUBLISH messages need no further gap notice, the warning to nodes
     * that may have missed them. */
    uint64_t publication_count;
    time_ms next_ms; /* the earliest time to send the next notice of a missed PUBLISH */
    uint32_t place;  /* the index of the bus link that last got a notice of a missed PUBLISH */
};

/* Whether a link may carry messages for the proxy: this node has opened it, to an admitted peer
 * that runs Eir. */
bool gap_notices_may_use(const struct node *node, const struct link *link);
/* Call this in each turn, with the number of PUBLISH messages that this process has sent. */
void gap_notices_send(struct node *node, struct gap_notices *notices, uint64_t publication_count);
/* Forwards a notice of missed PUBLISH messages to each of its addressees that this node has a link
 * to. */
void gap_notices_forward(struct node *node, const struct gap_notice *notice);

#endif
