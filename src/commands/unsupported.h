/* Commands from a primary or an AOF that write keys of types which Eir lacks. They fail, unless
 * skip-unsupported-keys is set. With that option such keys never exist on this node, so a command
 * that would overwrite an existing key with one must delete the existing key. */
#ifndef EIR_COMMANDS_UNSUPPORTED_H
#define EIR_COMMANDS_UNSUPPORTED_H

#include "engine/call.h"

/* The one row of the command table that handles all replayed writes to types that Eir lacks.
 * persist/aof/foreign.h recognizes those writes. */
extern const struct command unsupported_command;
void unsupported_register(struct engine *engine);

/* Handles a replayed command that gives the key a value of an unsupported type, and replies. */
void unsupported_write(struct call *call, const char *type, const struct key *key);

/* A replayed command has succeeded where it first ran, so the keys that it needs existed there.
 * Returns whether a key missing here is assumed to have been skipped for its unsupported type. */
bool unsupported_was_skipped(struct call *call);
/* Deletes a key that is overwritten by a skipped value of an unsupported type. */
void unsupported_overwrite(struct call *call, const struct key *key);

#endif
