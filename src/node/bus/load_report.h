/* The load report: how full and how busy this node is, measured when the planner asks. */
#ifndef EIR_NODE_BUS_LOAD_REPORT_H
#define EIR_NODE_BUS_LOAD_REPORT_H

#include "node/core/load_limit.h"

extern const struct service load_report_service;

#endif
