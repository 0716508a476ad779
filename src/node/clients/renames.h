/* `rename-command` lines, applied at startup. */
#ifndef EIR_NODE_CLIENTS_RENAMES_H
#define EIR_NODE_CLIENTS_RENAMES_H

extern const struct service renames_service;

#endif
