/* The effects of a turn: what the node asks the shell to do. */
#ifndef EIR_NODE_CORE_EFFECTS_H
#define EIR_NODE_CORE_EFFECTS_H

#include "node/core/shell.h"

struct node_effect *node_add_effect(struct node *node, enum node_effect_type type);
/* A job of node_submit_job has returned: calls its `done` and destroys it. */
void node_job_ran(struct node *node, struct node_job *job);
void node_free_later(struct node *node, void *garbage, void (*garbage_free)(void *garbage));

#endif
