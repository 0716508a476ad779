/* Splits commands with keys of several slots into one part for each slot.
 *
 * The parts are by slot and not by member, so each can be sent again by itself, and a value and its
 * expiry stay in one transaction. The split request also gets a *plan*, which tells merge.c which
 * part has each reply. For each command the plan holds its enum merge, the number of its keys, and
 * for each key the index of the part. A command that is not split counts as one key. */
#ifndef EIR_NODE_PROXY_SPLIT_H
#define EIR_NODE_PROXY_SPLIT_H

#include "node/proxy/route.h"

struct split_command {
    const struct command_route *route;
    const struct bytes *argv;
    uint32_t argc;
    int32_t slot; /* the command's slot; unused if it is split by key (route->key_step) */
};

/* Whether every key has the arguments that go with it, such as its value in MSET. */
bool split_is_well_formed(const struct split_command *command);
/* Whether a well-formed command has a condition on all its keys, which no part could check. */
bool split_has_condition(const struct split_command *command);

/* Splits the commands into one part per slot, and adds the parts to `draft`, which must be empty.
 * Each part's text is `before`, the pieces of the commands for its slot, and `after`. Each command
 * must be well-formed. */
void split_commands(struct request_draft *draft, const struct split_command *commands, size_t count,
                    struct bytes before, struct bytes after);

#endif
