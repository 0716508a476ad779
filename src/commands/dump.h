/* What RESTORE shares with the restore of a backup. */
#ifndef EIR_COMMANDS_DUMP_H
#define EIR_COMMANDS_DUMP_H

#include "engine/call.h"

/* Propagates commands that replace the key by this stream, with its groups and its expiry. They are
 * for a stream that has no payload which all replicas read (dump_has_two_forms). */
void dump_propagate_stream(struct call *call, int32_t db, const struct entry *entry);

#endif
