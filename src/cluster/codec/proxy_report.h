/* What a node tells the proxy of another node, on the bus link that it has opened to that node.
 * The cluster core never sees this message (node/publish/proxy_reports.c). */
#ifndef EIR_CLUSTER_CODEC_PROXY_REPORT_H
#define EIR_CLUSTER_CODEC_PROXY_REPORT_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/message.h"

/* A planned failover, identified by the versions of the old and the new primary's tenures (periods
 * as primary). The new primary has all writes of the old one. */
struct planned_failover {
    /* The versions that identify the shard's primary before and after a planned failover; both 0:
     * there was none. */
    uint64_t from, to;
};

/* The state of the idle leases between the sender and the receiver (node/publish/idle_lease.h). */
struct idle_report {
    /* The sender as the holder: its last request, or 0, and the last that it has released. */
    uint64_t request, released;
    /* The sender as the grantor: the last request that it has had, and from which process. */
    uint64_t holder_run, answered;
    bool is_granted;
};

struct proxy_report {
    uint64_t run; /* identifies the sender's process, to tell its restarts apart; never 0 */
    /* How many PUBLISH messages the sender has published without putting them on this link. The
     * receiver uses this to detect lost messages. */
    uint64_t elsewhere_count;
    struct planned_failover failover; /* the planned failover that promoted the report's sender */
    bool is_last; /* The sender is exiting, and will publish no more Pub/Sub messages. */
    struct idle_report idle;
};

/* Proxy reports are written and read as whole messages, including the bus header. */
void proxy_report_write(const struct proxy_report *report, struct buffer *into);
NODISCARD enum err proxy_report_read(struct bytes message, struct proxy_report *report);

/* A notice that a node has published Pub/Sub messages while it had no bus link to some nodes. Other
 * nodes forward the notice to those nodes. */
struct gap_notice {
    struct node_id publisher;
    uint64_t run;           /* identifies the process of the node that published; never 0 */
    struct bytes receivers; /* borrowed; joined ids of the nodes that the publisher cannot reach */
};

void gap_notice_write(const struct gap_notice *notice, struct buffer *into);
NODISCARD enum err gap_notice_read(struct bytes message, struct gap_notice *notice);

#endif
