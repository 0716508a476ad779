/* One run of a script or a function, from its command to its reply. */
#ifndef EIR_SCRIPT_RUN_H
#define EIR_SCRIPT_RUN_H

#include "engine/coroutine.h"

struct interpreter;
struct lua_State;

struct script_run {
    struct call *call;
    struct inner_call inner;
    const char *name; /* borrowed; the digest of the running script, or the name of the function */
    bool is_function;
    int function;    /* the Lua function to run, as a reference into Lua's registry */
    uint32_t key_at; /* index of the first key; other arguments follow the keys */
    uint32_t key_count;
    int ended_line; /* the line at which the script was killed; 0: unknown */
};

/* Runs the script that `run` describes, and replies to its call. */
void script_run(struct interpreter *interpreter, struct script_run *run);

/* steps.c: installs the hook that counts instructions. */
void steps_watch(struct lua_State *lua);

/* kill.c: SCRIPT KILL and FUNCTION KILL. */
void script_kill(struct call *call);
void function_kill(struct call *call);
/* The value of running_script in FUNCTION STATS. */
void function_reply_running(struct call *call);

#endif
