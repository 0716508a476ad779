/* Harms: the things that can happen to one node in one moment. Kinds of fault (faults.h) choose the
 * node and the moment. */
#ifndef EIR_TESTS_DEEP_HARM_H
#define EIR_TESTS_DEEP_HARM_H

#include "internal.h"

enum harm {
    HARM_KILL,
    HARM_CRASH,   /* killed between a save and the packets that show it */
    HARM_RESTART, /* killed, and started before anybody has noticed */
    HARM_POWER_OFF,
    HARM_PAUSE,
    HARM_CUT,
    HARM_CUT_BUS,     /* replication and migration go on */
    HARM_CUT_ONE_WAY, /* it hears and is not heard, or the reverse */
    HARM_NO_DIAL,     /* its bus links open in one direction only */
    HARM_SHUTDOWN,    /* SIGTERM */
    HARM_FAILOVER,    /* CLUSTER FAILOVER at it, or at a replica of it */
    HARM_COUNT,
};

const char *harm_name(enum harm harm);
/* Does not run the world. Tells the ledger what may be lost by it. All but a pause and a restart
 * last until the operator heals. */
void harm_apply(struct deep *deep, enum harm harm, unsigned who);
enum harm harm_draw(struct deep *deep);
/* From a moment to well beyond the node timeout. */
time_ms harm_draw_duration(struct deep *deep);
/* One of the set, or DEEP_NOBODY. */
unsigned harm_draw_node(struct deep *deep, node_set set);

#endif
