/* Fibers: functions that run on their own stack, and can yield and be resumed later.
 *
 * They exist for the script interpreter. A script may be inside a C function of its libraries
 * (pcall, sort) when other clients must be served, and those C frames cannot be suspended in any
 * other way. There is no scheduler and no extra thread: control returns to the caller of fiber_run
 * or fiber_resume when the fiber yields or finishes. */
#ifndef EIR_BASE_FIBER_H
#define EIR_BASE_FIBER_H

#include <stddef.h>

struct fiber;

/* Only the used part of the stack takes physical memory. */
struct fiber *fiber_create(size_t stack_size);
/* Destroys a fiber. It must have finished, because only its own code can release what its stack
 * refers to. */
void fiber_destroy(struct fiber *fiber);

/* Starts `work` in the fiber, whose previous work must have finished. Returns true if `work` has
 * finished, and false if it has yielded. */
bool fiber_run(struct fiber *fiber, void (*work)(void *context), void *context);
/* Continues a fiber that has yielded. Returns true if it has finished. */
bool fiber_resume(struct fiber *fiber);
/* Yields: called inside the fiber, returns control to the code that resumed it. */
void fiber_yield(struct fiber *fiber);

#endif
