/* How full this node is. */
#ifndef EIR_NODE_CORE_LOAD_LIMIT_H
#define EIR_NODE_CORE_LOAD_LIMIT_H

#include "base/units.h"

struct node;

/* The memory that counts against the limit, and the limit up to which the planner fills a node. */
uint64_t load_used_bytes(const struct node *node);
uint64_t load_limit_bytes(const struct node *node);
/* The memory in use once the backlog is full, as it will be after slots have arrived. The backlog
 * counts for at most a third of the limit. */
uint64_t load_planned_bytes(const struct node *node);
/* The limit of a node without maxmemory. There is none if the machine's size is unknown. */
uint64_t load_machine_limit_bytes(const struct node *node);

#endif
