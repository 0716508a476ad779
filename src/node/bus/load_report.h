/* The load report: how full and how busy this node is, measured when the planner asks. */
#ifndef EIR_NODE_BUS_LOAD_REPORT_H
#define EIR_NODE_BUS_LOAD_REPORT_H

#include "base/units.h"

struct node;

/* The memory that counts against the limit, and the limit up to which the planner fills a node. */
uint64_t load_used_bytes(const struct node *node);
uint64_t load_limit_bytes(const struct node *node);
/* That limit for a node without maxmemory. There is none if the machine's size is unknown. */
uint64_t load_machine_limit_bytes(const struct node *node);

extern const struct service load_report_service;

#endif
