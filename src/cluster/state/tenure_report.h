/* What a node last knew about the process of a shard's primary. This distinguishes a primary that
 * has failed from one that was stopped on purpose. group/tenure_watch.c keeps this report, and
 * election/recovery_rules.c evaluates it. */
#ifndef EIR_CLUSTER_STATE_TENURE_REPORT_H
#define EIR_CLUSTER_STATE_TENURE_REPORT_H

#include "base/units.h"

/* The numbers of these states are on the wire and in nodes.conf. */
enum tenure_state {
    TENURE_UNKNOWN,         /* the primary's process was not heard, or is of an earlier release */
    TENURE_RUNS,            /* the reporting node still hears from the primary's process */
    TENURE_RAN_UNTIL_STOP,  /* the reporting node heard the primary until its own shutdown */
    TENURE_RAN_UNTIL_CRASH, /* the node heard the primary until the node crashed or lost power */
    TENURE_STOPPED,         /* the primary has announced that it is shutting down */
    TENURE_FAILED,          /* the node saw the primary's process crash or fall silent */
    TENURE_STATE_COUNT
};

struct tenure_report {
    enum tenure_state state;
    /* When the primary's process last asked this node for a lease, by the primary's clock. So the
     * reports of all voters can be compared, whatever their own clocks say. 0: never, or forgotten
     * in a crash. */
    time_ms asked_ms;
};

#endif
