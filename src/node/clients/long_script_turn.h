/* The service that supervises a long script (core/long_script.h) in each turn. */
#ifndef EIR_NODE_CLIENTS_LONG_SCRIPT_TURN_H
#define EIR_NODE_CLIENTS_LONG_SCRIPT_TURN_H

extern const struct service long_script_service;

#endif
