/* The table of recovery (docs/internals/elections.md), written a second time for the simulators. It
 * shares no code with the product's decision, so that a mistake there cannot excuse itself. */
#ifndef EIR_TESTS_SIM_OUTAGE_ORACLE_H
#define EIR_TESTS_SIM_OUTAGE_ORACLE_H

#include "sim/outage/outage.h"

#define ORACLE_MINUTE_MS 60000

enum oracle_presence {
    ORACLE_UNHEARD,
    ORACLE_REFUSES, /* not heard, and its host refuses connections: the process has ended */
    ORACLE_HEARD,
    ORACLE_GONE
};

/* The facts about a shard that no node serves. All fields but `primary`, `has_unheard` and
 * `has_loading` describe only nodes that are heard. */
struct oracle_shard {
    enum oracle_presence primary;
    /* Whether some node is not heard, and whether some node is loading. A loading node sets both,
     * but only `has_unheard` if its loading has crashed before. */
    bool has_unheard, has_loading;
    bool has_heard, has_copy;
    bool has_same_primary; /* the primary is still the process that served last */
    bool is_primary_complete;
    bool has_primary_aof;
    bool has_eligible, has_up_to_date;
    bool is_best_eligible; /* an eligible replica has more data than every restarted node */
    bool has_failed;       /* the voters know that the absent primary failed and was not stopped */
    bool is_recent;        /* the best copy is recent, by the age that the voters have counted */
    struct {
        bool exists, has_process, has_unheard, has_complete;
    } in_sync;
};

struct oracle_answer {
    enum outage_row row;
    /* How long the shard waits before it serves again, given a quorum. TIME_NEVER: it needs an
     * operator. */
    time_ms wait_ms;
};

struct oracle_answer oracle_ask(const struct outage_settings *settings,
                                const struct oracle_shard *shard);

#endif
