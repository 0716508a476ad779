/* Commands called by a script. They run inside the command that runs the script.
 *
 * Each call is checked separately, because what a script will do is not known when it starts. The
 * reply, even an error, is a value on a tape (resp/tape.h). */
#ifndef EIR_ENGINE_INNER_H
#define EIR_ENGINE_INNER_H

#include "engine/call.h"

enum inner_flag {
    INNER_ONLY_READS = 1 << 0,
    INNER_PASSES_MEMORY = 1 << 1, /* the script may write even if memory use exceeds maxmemory */
    INNER_ONE_SLOT = 1 << 2,      /* all keys of all the script's commands share a slot */
};

/* The state of one execution of a script. */
struct inner_call {
    struct session *session; /* borrowed; the internal session that runs the script's commands */
    uint32_t flags;          /* the flags of this script execution: bits of enum inner_flag */
    int32_t slot;            /* the slot of the keys declared or used so far; -1: none */
    uint32_t readers;        /* enum inner_reader: where the script's writes are propagated */
    bool has_written; /* the script has written, so refusing a write would leave it half done */
    bool has_crossed; /* the script has used keys of more than one slot */
    bool has_failed;  /* the last command that the script called has replied with an error */
    struct output *replies; /* borrowed; receives the replies to the script's commands */
};

enum inner_reader {
    INNER_AOF = 1 << 0,
    INNER_REPLICAS = 1 << 1,
    INNER_ALL_READERS = INNER_AOF | INNER_REPLICAS,
};

/* Runs the command, or replies with the error that refuses it. */
void inner_run(struct call *outer, struct inner_call *inner, const struct bytes *argv,
               uint32_t argc);
/* True if a command or subcommand of this name exists. */
bool inner_knows(const struct engine *engine, const struct bytes *argv, uint32_t argc);
/* True if the script's caller may run this command, which must exist. Nothing is logged. */
bool inner_has_permission(struct engine *engine, const struct inner_call *inner,
                          const struct bytes *argv, uint32_t argc);

#endif
