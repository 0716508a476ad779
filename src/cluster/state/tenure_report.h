/* What a node last knew about the process of a shard's primary. This distinguishes a primary that
 * has failed from one that was stopped on purpose. group/tenure_watch.c keeps this report, and
 * election/recovery_rules.c evaluates it. */
#ifndef EIR_CLUSTER_STATE_TENURE_REPORT_H
#define EIR_CLUSTER_STATE_TENURE_REPORT_H

#include "base/units.h"

/* What a node saw of a primary's process. Do not renumber: the bus and nodes.conf use these. */
enum tenure_state {
    TENURE_UNKNOWN,         /* no word from the primary's process */
    TENURE_RUNS,            /* the reporting node still hears from the primary's process */
    TENURE_RAN_UNTIL_STOP,  /* the reporting node heard the primary until its own shutdown */
    TENURE_RAN_UNTIL_CRASH, /* the reporter heard the primary until its own crash or power loss */
    TENURE_STOPPED,         /* the primary has announced that it is shutting down */
    TENURE_FAILED,          /* the node saw the primary's process crash or fall silent */
    TENURE_STATE_COUNT
};

struct tenure_report {
    enum tenure_state state;
    /* When the primary's process last asked this node for a lease. The time is from the primary's
     * clock, so that the reports of different voters can be compared. 0: never, or forgotten in a
     * crash. */
    time_ms asked_ms;
};

#endif
