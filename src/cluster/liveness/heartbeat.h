/* Light heartbeats between voters, on links of their own (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_HEARTBEAT_H
#define EIR_CLUSTER_LIVENESS_HEARTBEAT_H

#include "cluster/codec/message.h"

struct cluster;
struct link;
struct peer;

struct heartbeats {
    time_ms due_ms;   /* of the next look; a loop that comes later was held up */
    time_ms round_ms; /* of the next questions */
    time_ms awake_ms; /* when my own loop last came back from being held up */
    time_ms deaf_ms;  /* when I last heard no majority */
    time_ms longest_wait_ms;
    time_ms warned_ms;
};

/* Options, roles or health have changed. */
void heartbeats_review_soon(struct cluster *cluster);
void heartbeats_on_deadline(struct cluster *cluster);
void heartbeats_on_link_up(struct cluster *cluster, struct link *link);
/* Whatever arrives on a link that was made for heartbeats. */
void heartbeats_on_message(struct cluster *cluster, struct link *link,
                           const struct cluster_message *message);
/* EIR_HEARTBEATS: the link goes to the desk, or is closed. `sender` is NULL when it is unknown. */
void heartbeats_on_hello(struct cluster *cluster, struct link *link, struct peer *sender,
                         const struct cluster_message *message);
/* It is asked no more, or from the beginning. */
void heartbeats_forget(struct cluster *cluster, struct peer *peer);

#endif
