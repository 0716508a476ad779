/* The write throttle of a slot export: decides when writes to its slots must wait, so that the
 * target catches up. Pure. */
#ifndef EIR_NODE_MIGRATE_THROTTLE_H
#define EIR_NODE_MIGRATE_THROTTLE_H

#include "base/units.h"

/* Byte counts of one outgoing slot migration. `written` and `taken` are totals since its start. */
struct throttle_facts {
    uint64_t written; /* bytes that clients have written to the exported slots */
    uint64_t taken;   /* bytes that the target has got, including the snapshot */
    uint64_t behind;  /* bytes that the slot migration's target has not received yet */
    bool is_ending;   /* the migration's target is ready to take ownership of the slots */
};

/* The throttle's state is all zero at the start of an export. */
struct slot_throttle {
    struct throttle_facts seen;
    uint64_t debt;       /* bytes that clients have written beyond the allowed rate */
    time_ms progress_ms; /* when the migration's target last took bytes, or had caught up */
    time_ms until_ms;    /* the time until which writing clients are delayed; 0: no delay */
    unsigned doublings;  /* how many times the maximum delay of writing clients has been doubled */
    time_ms judged_ms; /* when the throttle last reviewed how long it makes writing clients wait */
    /* The bytes written beyond the allowed rate, as of the last review of the writers' waits. */
    uint64_t judged_debt;
};

/* Call this once a turn. Returns true if writers must wait in the next turn, until `until_ms` at
 * the latest. */
bool slot_throttle_step(struct slot_throttle *throttle, const struct throttle_facts *facts,
                        time_ms now_ms);

#endif
