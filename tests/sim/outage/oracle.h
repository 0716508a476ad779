/* The table of recovery (docs/internals/elections.md), written a second time for the simulators. It
 * shares no code with the product's decision, so that a mistake there cannot excuse itself. */
#ifndef EIR_TESTS_SIM_OUTAGE_ORACLE_H
#define EIR_TESTS_SIM_OUTAGE_ORACLE_H

#include "sim/outage/outage.h"

#define ORACLE_MINUTE_MS 60000

enum oracle_presence { ORACLE_UNHEARD, ORACLE_HEARD, ORACLE_GONE };

/* The facts that decide the recovery of a shard that no node serves. All fields but `primary`,
 * `has_unheard` and `has_loading` describe only the shard's reachable nodes. */
struct oracle_shard {
    enum oracle_presence primary;
    /* Whether some node of the shard does not answer, and whether some node is loading its data. A
     * loading node sets both flags. If it has crashed during an earlier load, it sets only
     * `has_unheard`. */
    bool has_unheard, has_loading;
    bool has_heard, has_copy;
    bool has_same_primary; /* the shard's primary is the same process that last served the shard */
    bool is_primary_complete;
    bool has_eligible, has_up_to_date;
    /* Whether a replica that is eligible for a failover has more data than every restarted node of
     * the shard. */
    bool is_best_eligible;
    bool has_failed; /* the voters know that the absent primary failed and was not stopped */
    bool is_recent;  /* the voters consider the shard's newest available data to be recent */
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
