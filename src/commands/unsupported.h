/* Writes of a primary or an AOF to keys of types that Eir lacks. They fail, unless
 * skip-unsupported-keys is set. With that option such a key is always absent here, so every command
 * that puts one in the place of a key of ours must delete that key. */
#ifndef EIR_COMMANDS_UNSUPPORTED_H
#define EIR_COMMANDS_UNSUPPORTED_H

#include "engine/call.h"

/* The row that runs all commands of persist/aof/foreign.h. */
extern const struct command unsupported_command;
void unsupported_register(struct engine *engine);

/* The whole of a replayed command that gives the key a value of such a type; answers. */
void unsupported_write(struct call *call, const char *type, const struct key *key);

/* For a key that the command needs and does not find. True: it is taken for a skipped one, because
 * only commands that succeeded are replicated. */
bool unsupported_was_skipped(struct call *call);
/* A skipped value takes the place of this key. */
void unsupported_overwrite(struct call *call, const struct key *key);

#endif
