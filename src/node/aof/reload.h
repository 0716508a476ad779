/* DEBUG LOADAOF: discards the data and loads the AOF again. */
#ifndef EIR_NODE_AOF_RELOAD_H
#define EIR_NODE_AOF_RELOAD_H

struct call;

void aof_reload_command(struct call *call);

extern const struct service aof_reload_service;

#endif
