/* A bare Lua interpreter with the libraries of src/script, and limits on memory and steps. */
#ifndef EIR_TESTS_LIB_C_INTERPRETER_H
#define EIR_TESTS_LIB_C_INTERPRETER_H

#include "base/buffer.h"
#include "script/libs.h"
#include <lua.h>

struct interpreter {
    lua_State *lua;
    size_t used, used_max; /* the bytes that Lua has allocated, and their limit (0: none) */
    size_t failures;       /* allocations that were refused */
    uint64_t steps;     /* the steps of work that scripts have done, as counted by script_steps */
    uint64_t steps_max; /* the step count above which a script fails ("too many steps"); 0: none */
    struct script_random random;
};

/* Creates an interpreter that has Lua's stock libraries as well as Eir's. The originals of the
 * `string` functions that Eir replaces are in the table `stock`. */
struct interpreter *interpreter_create(void);
/* Destroys the interpreter, and fails the test unless all of Lua's memory was freed. */
void interpreter_destroy(struct interpreter *interpreter);
/* Runs a script and appends the RESP2 reply that a client would get for its result or error. */
void interpreter_run(struct interpreter *interpreter, struct bytes script, struct buffer *reply);
/* Calls a chunk of checking code with arguments, and fails if it raises an error. Returns false if
 * memory ran out. */
bool interpreter_check(struct interpreter *interpreter, const char *code,
                       const struct bytes *arguments, size_t count);
/* Runs interpreter_check on one input, and again with so little memory that it may run out. */
void interpreter_fuzz(const char *code, struct bytes input);

#endif
