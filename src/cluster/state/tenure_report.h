/* What a node last knew of the process of a tenure. It tells a primary that has failed from one
 * that was stopped: group/tenure_watch.c keeps it, and election/recovery_rules.c judges it. */
#ifndef EIR_CLUSTER_STATE_TENURE_REPORT_H
#define EIR_CLUSTER_STATE_TENURE_REPORT_H

#include "base/units.h"

/* The numbers of these states are on the wire and in nodes.conf. */
enum tenure_state {
    TENURE_UNKNOWN,         /* the primary's process was not heard, or is of an earlier release */
    TENURE_RUNS,            /* the node hears the primary's process */
    TENURE_RAN_UNTIL_STOP,  /* the node heard the primary until the node itself was stopped */
    TENURE_RAN_UNTIL_CRASH, /* the node heard the primary until the node crashed or lost power */
    TENURE_STOPPED,         /* the primary has said that it stops */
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
