/* The stage of loading and the state of a shutdown, as plain values that every part may read.
 * node/load.c and node/stop.c advance them. */
#ifndef EIR_NODE_CORE_LIFECYCLE_H
#define EIR_NODE_CORE_LIFECYCLE_H

#include "base/number_list.h"
#include "base/units.h"

enum load_stage {
    LOAD_OVER,
    LOAD_LOG,
    LOAD_SNAPSHOT,
    LOAD_NOTHING, /* but a log is to begin */
    LOAD_REFUSED, /* the process ends; half of the data are not served until then */
};

enum stop_kind { STOP_DEFAULT, STOP_SAVE, STOP_NOSAVE };

/* All zero unless node->is_stopping. */
struct stop {
    enum stop_kind kind;
    bool is_forced;
    bool is_by_signal;           /* SIGKILL will follow */
    struct number_list sessions; /* ids of those that are answered if it does not happen */
    bool hand_over_done;         /* of slots; or there are none */
    time_ms hand_over_by_ms;
    time_ms script_by_ms; /* a long script has until then to end by itself */
    bool holds_writes;
    int64_t offset;         /* of the last write before that: the replicas must have it */
    time_ms by_ms;          /* they are not waited for any longer */
    bool is_waiting;        /* for replicas, and the log says so */
    bool has_told_replicas; /* in the log, how many have everything */
    bool is_unsaved;        /* the last save failed: writes are refused, */
    time_ms save_again_ms;  /* and it is repeated then */
};

#endif
