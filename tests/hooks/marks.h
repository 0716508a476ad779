/* Coverage marks, as in TigerBeetle: a test proves that it has reached a rare situation.
 *
 * COVERAGE_MARK (base/test_hooks.h) names the situation where it arises, in the product or in a
 * simulator. A pinned seed or a scenario then requires that name. Without it, a change that draws
 * one more random number turns a pinned seed into an ordinary history, and nobody notices. */
#ifndef EIR_TESTS_HOOKS_MARKS_H
#define EIR_TESTS_HOOKS_MARKS_H

#include "base/test_hooks.h"

/* Forgets which coverage marks the code has reached so far. */
void marks_reset(void);
bool marks_was_reached(const char *name);

#endif
