/* The subcommands of DEBUG. */
#ifndef EIR_ADMIN_DEBUG_H
#define EIR_ADMIN_DEBUG_H

#include "base/units.h"

struct call;

/* Subcommands of DEBUG; their number of words was checked. debug_data.c */
void debug_populate(struct call *call);
void debug_digest(struct call *call);
void debug_digest_value(struct call *call);
void debug_protocol(struct call *call);
void debug_error(struct call *call);
void debug_log(struct call *call);
/* debug_inside.c */
void debug_object(struct call *call);
void debug_htstats(struct call *call);
void debug_htstats_key(struct call *call);
void debug_listpack(struct call *call);
void debug_quicklist(struct call *call);
void debug_sdslen(struct call *call);
void debug_structsize(struct call *call);
void debug_client_eviction(struct call *call);
/* debug_switches.c */
void debug_list_threshold(struct call *call);
void debug_replybuffer(struct call *call);
void debug_packet_filter(struct call *call);
void debug_removal_timeout(struct call *call);
void debug_clusterlink(struct call *call);
void debug_slotmigration(struct call *call);
bool debug_switch(struct call *call); /* false: it names none */
/* debug_acts.c */
void debug_reload(struct call *call);
void debug_restart(struct call *call);
void debug_recover(struct call *call);
void debug_replicate(struct call *call);
void debug_config_rewrite(struct call *call);
void debug_load_log(struct call *call);
void debug_leak(struct call *call);
void debug_stringmatch(struct call *call);
void debug_mallctl(struct call *call);
void debug_mallctl_text(struct call *call);
/* debug_help.c: the list of them all, and the answer to what is not in it. */
void debug_help(struct call *call);
void debug_refuse(struct call *call);

#endif
