/* A bare interpreter with the libraries of src/script, whose memory and steps have limits. */
#ifndef EIR_TESTS_LIB_INTERPRETER_H
#define EIR_TESTS_LIB_INTERPRETER_H

#include "base/buffer.h"
#include "script/libs.h"
#include <lua.h>

struct interpreter {
    lua_State *lua;
    size_t used, used_max; /* bytes; 0: no limit */
    size_t failures;       /* allocations that were refused */
    uint64_t steps;        /* counted by script_steps */
    uint64_t steps_max;    /* then it raises "too many steps"; 0: never */
    struct script_random random;
};

/* With Lua's own functions too; those of `string` that ours replace are in a table `stock`. */
struct interpreter *interpreter_create(void);
/* Fails unless every byte was given back. */
void interpreter_destroy(struct interpreter *interpreter);
/* Runs a script and appends what a client would get for its result, in RESP2: errors too. */
void interpreter_run(struct interpreter *interpreter, struct bytes script, struct buffer *reply);
/* Calls a chunk of code that checks something, with arguments; fails if it raises an error. False:
 * memory ran out. */
bool interpreter_check(struct interpreter *interpreter, const char *code,
                       const struct bytes *arguments, size_t count);
/* interpreter_check of one input, and once more with so little memory that it may run out. */
void interpreter_fuzz(const char *code, struct bytes input);

#endif
