/* The stage of loading and the state of a shutdown, as plain values that every part may read.
 * node/load.c and node/stop.c advance them. */
#ifndef EIR_NODE_CORE_LIFECYCLE_H
#define EIR_NODE_CORE_LIFECYCLE_H

#include "base/number_list.h"
#include "base/units.h"

enum load_stage {
    LOAD_OVER,
    LOAD_AOF,
    LOAD_SNAPSHOT,
    LOAD_NOTHING, /* there are no data to load at startup, but an AOF must be created */
    LOAD_REFUSED, /* loading failed: the process exits without serving partial data */
    /* These come after the start, and node/repl/offload.c advances them. */
    LOAD_FULL_SYNC, /* a replica has freed its data, and loads a full sync in their place */
    LOAD_OLD_DATA,  /* that sync has failed, and the replica loads its data again */
};

enum stop_kind { STOP_DEFAULT, STOP_SAVE, STOP_NOSAVE };

/* The state of a shutdown. It is all zero unless node->is_stopping. */
struct stop {
    enum stop_kind kind;
    bool is_forced;
    bool is_by_signal; /* a signal began the shutdown; its sender may follow up with SIGKILL */
    /* The ids of the clients that sent SHUTDOWN. They get a reply if the shutdown fails. */
    struct number_list sessions;
    bool has_had_turn;   /* a turn has run since shutdown began, so the cluster core knows of it */
    bool is_finished;    /* nodes.conf is final, and the process exits after this turn */
    bool hand_over_done; /* the planned failover before the shutdown is over, or is not needed */
    time_ms hand_over_by_ms;
    time_ms script_by_ms; /* until when the shutdown lets a long script run */
    int64_t offset;       /* the replication offset of the last write, which replicas must reach */
    time_ms by_ms;        /* the deadline of the wait for replicas */
    bool is_waiting;      /* the wait for replicas has been logged */
    bool has_logged_replicas; /* the shutdown has logged how many replicas are in sync */
    bool holds_stream;        /* a replica applies nothing more, so that its AOF can be synced */
    bool is_unsaved;          /* the save before shutdown has failed, and writes are refused */
    time_ms save_again_ms;    /* when the final save is retried */
};

#endif
