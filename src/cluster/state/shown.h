/* The state that this node shows in every bus header. The core's upper layers write it, and the
 * code that builds messages, which lies below them, reads it. */
#ifndef EIR_CLUSTER_STATE_SHOWN_H
#define EIR_CLUSTER_STATE_SHOWN_H

struct shown {
    bool is_candidate; /* this node has asked for votes, and its election is open */
    bool is_paused;    /* writes are paused for a planned failover; set by manual.c */

    /* The restart check (lineage.c) sets the following fields. */
    bool is_data_checked; /* the loaded data were compared with what nodes.conf says about them */
    bool is_data_lost; /* this restarted primary may have lost writes, so it serves no requests */
    bool is_mute;      /* this primary answers no PING, so that a Valkey replica takes over */

    /* The following fields are set by formation.c, which forms a new cluster automatically. */
    bool is_formation_wanted; /* this node is to form a cluster, and serves nothing until then */
    bool is_formation_done; /* the cluster has formed, now or earlier, or no formation was wanted */
};

#endif
