/* Harms: single failures of one node, such as a kill or a network cut. The kinds of fault
 * (faults.h) choose the node and the time. */
#ifndef EIR_TESTS_DEEP_HARM_H
#define EIR_TESTS_DEEP_HARM_H

#include "internal.h"

enum harm {
    HARM_KILL,
    /* The node is killed after it has saved a change, but before it has told other nodes. */
    HARM_CRASH,
    HARM_RESTART, /* the node is killed, and restarted before any other node notices */
    HARM_POWER_OFF,
    HARM_PAUSE,
    HARM_CUT,
    HARM_CUT_BUS,     /* only bus links are cut; replication and migration continue */
    HARM_CUT_ONE_WAY, /* the node can receive but not send, or the reverse */
    HARM_NO_DIAL,     /* the node's bus links can be opened in one direction only */
    HARM_SHUTDOWN,    /* the node gets SIGTERM, and shuts down */
    HARM_FAILOVER,    /* CLUSTER FAILOVER at the node, or at one of its replicas */
    HARM_COUNT,
};

const char *harm_name(enum harm harm);
/* Injects a failure into node `who` without advancing time, and tells the ledger of client writes
 * which of them may be lost. Every failure except a pause and a restart lasts until
 * operator_heal. */
void harm_apply(struct deep *deep, enum harm harm, unsigned who);
enum harm harm_draw(struct deep *deep);
/* A random duration, from 10 ms to well beyond the node timeout. */
time_ms harm_draw_duration(struct deep *deep);
/* A random node of the set, or DEEP_NOBODY. */
unsigned harm_draw_node(struct deep *deep, node_set set);

#endif
