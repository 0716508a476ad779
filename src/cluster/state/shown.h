/* The state that this node shows in every bus header. The core's upper layers write it, and the
 * code that builds messages, which lies below them, reads it. */
#ifndef EIR_CLUSTER_STATE_SHOWN_H
#define EIR_CLUSTER_STATE_SHOWN_H

#include <stdbool.h>

struct shown {
    bool is_candidate; /* election.c: votes were asked for, and still count */
    bool is_paused;    /* manual.c: writes are paused for a planned failover */

    /* The restart check (lineage.c) sets the following fields. */
    bool is_data_checked; /* the loaded data were compared with the record in nodes.conf */
    bool is_data_lost;    /* the data may lack writes: this primary does not serve */
    bool is_mute;         /* this primary answers no PING, so that a Valkey replica takes over */

    /* The formation (formation.c) sets the following fields. */
    bool is_formation_wanted; /* this node is to form a cluster, and serves nothing until then */
    bool is_formation_done; /* the cluster has formed, now or earlier, or no formation was wanted */
};

#endif
