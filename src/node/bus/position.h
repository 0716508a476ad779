/* The epoch of this node's data, kept up to date (base/data_epoch.h). */
#ifndef EIR_NODE_BUS_POSITION_H
#define EIR_NODE_BUS_POSITION_H

extern const struct service position_service;

#endif
