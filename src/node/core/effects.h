/* What a turn hands out: effects for the shell, and lines for the event ring and the log. */
#ifndef EIR_NODE_CORE_EFFECTS_H
#define EIR_NODE_CORE_EFFECTS_H

#include "node/core/shell.h"

/* A line of the node's history. */
struct trace_event {
    time_ms wall_ms;
    char *text; /* owned */
};

#define TRACE_EVENTS 256

/* The newest ones: number n stands at n % TRACE_EVENTS. */
struct trace {
    struct trace_event events[TRACE_EVENTS];
    uint64_t count; /* of all there were */
};

struct node_effect *node_add_effect(struct node *node, enum node_effect_type type);
/* A job of node_submit_job is back. */
void node_job_ran(struct node *node, struct node_job *job);
/* A line for the event ring and the log. */
void node_trace(struct node *node, int level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void node_free_later(struct node *node, void *garbage, void (*garbage_free)(void *garbage));

#endif
