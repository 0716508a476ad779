/* Tells a node through third nodes that it has missed a PUBLISH. A publisher without a link to that
 * node cannot report this itself, and its process may end before it has one. */
#ifndef EIR_NODE_BUS_GAP_NOTICES_H
#define EIR_NODE_BUS_GAP_NOTICES_H

#include "cluster/codec/proxy_report.h"
#include "node/core/service.h"

/* A gap notice also covers what its process publishes for this long afterwards. */
#define GAP_NOTICE_MS 1000

struct gap_notices {
    uint64_t publication_count; /* how many of this node's PUBLISH messages are dealt with */
    time_ms next_ms;            /* no notice is sent before this time */
    uint32_t place;             /* the last link that has carried a notice, in the table of links */
};

/* Whether a link may carry messages for the proxy: this node has opened it, to an admitted peer of
 * release 0.5 or later. */
bool gap_notices_may_use(const struct node *node, const struct link *link);
/* Call this in each turn, with the number of PUBLISH messages that this process has sent. */
void gap_notices_send(struct node *node, struct gap_notices *notices, uint64_t publication_count);
/* Forwards a notice to those of its receivers that this node has a link to. */
void gap_notices_forward(struct node *node, const struct gap_notice *notice);

#endif
