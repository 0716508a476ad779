/* Commands that a script calls: they run within the command that runs the script.
 *
 * What stands against them is decided here, call by call, since a script's first words do not say
 * what it will do. The reply is a value on a tape (resp/tape.h), an error like any other. */
#ifndef EIR_ENGINE_INNER_H
#define EIR_ENGINE_INNER_H

#include "engine/call.h"

enum inner_flag {
    INNER_ONLY_READS = 1 << 0,
    INNER_PASSES_MEMORY = 1 << 1, /* may write over maxmemory */
    INNER_ONE_SLOT = 1 << 2,      /* all keys of all its commands share a slot */
};

/* One run of a script. */
struct inner {
    struct session *session; /* borrowed; of kind SESSION_SCRIPT: its database and protocol */
    uint32_t flags;          /* enum inner_flag */
    int32_t slot;            /* of the keys so far, those that were declared included; -1: none */
    uint32_t readers;        /* enum inner_reader: who is told what it writes */
    bool has_written;        /* a command that writes has run: what follows belongs to it */
    bool has_crossed;        /* it has used keys of more than one slot */
    bool has_failed;         /* the last one answered an error */
    struct output *replies;  /* borrowed */
};

enum inner_reader {
    INNER_LOG = 1 << 0,
    INNER_REPLICAS = 1 << 1,
    INNER_ALL_READERS = INNER_LOG | INNER_REPLICAS,
};

/* Runs the command, or answers why not. */
void inner_run(struct call *outer, struct inner *inner, const struct bytes *argv, uint32_t argc);
/* Is there a command, or subcommand, of this name? */
bool inner_knows(const struct engine *engine, const struct bytes *argv, uint32_t argc);
/* May the script's caller run this command, which is known? Nothing is logged. */
bool inner_has_permission(struct engine *engine, const struct inner *inner,
                          const struct bytes *argv, uint32_t argc);

#endif
