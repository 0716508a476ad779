/* The command tables that admin.c lists. Each ends with a row without a name. */
#ifndef EIR_ADMIN_ROWS_H
#define EIR_ADMIN_ROWS_H

#include "engine/command.h"

extern const struct command acl_rows[];
extern const struct command cluster_rows[];
extern const struct command config_rows[];
extern const struct command debug_rows[];
extern const struct command info_rows[];
extern const struct command memory_rows[];
extern const struct command trim_slots_rows[];
extern const struct command usage_rows[];

/* The CLUSTER table for standalone mode, owned by the caller. It refuses all but CLUSTER
 * KEYSLOT. */
struct command *cluster_rows_create_alone(void);

#endif
