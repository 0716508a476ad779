/* FAILOVER: a primary without a cluster hands over to one of its replicas. */
#ifndef EIR_NODE_REPL_FAILOVER_H
#define EIR_NODE_REPL_FAILOVER_H

#include "base/units.h"

struct call;
struct node;

enum failover_state {
    FAILOVER_NONE,
    FAILOVER_BEGINNING, /* asked for in this turn */
    FAILOVER_WAITING,   /* writes wait until a replica has everything */
    FAILOVER_ASKING,    /* it was, or is to be, asked to lead */
};

struct failover {
    enum failover_state state;
    bool is_forced;
    char host[256]; /* empty: any replica */
    uint16_t port;
    int64_t offset; /* that the replica must have */
    time_ms until_ms;
    char refusal[128]; /* ASKING: why the replica will not lead; empty: it has not said so */
};

void failover_run(struct call *call);
/* As FAILOVER TIMEOUT does. */
void failover_begin_any(struct node *node, time_ms timeout_ms);
const char *failover_state_text(const struct node *node);

extern const struct service failover_service;

#endif
