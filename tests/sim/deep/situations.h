/* Coverage marks (tests/hooks/marks.h) for rare situations that no single node can recognize,
 * because they span several nodes or the end of a process. These functions only look. */
#ifndef EIR_TESTS_DEEP_SITUATIONS_H
#define EIR_TESTS_DEEP_SITUATIONS_H

#include "internal.h"

/* Call this when a node has loaded its data files. It resets what is tracked about the node to
 * detect rare situations (coverage marks). */
void situations_note_load(struct deep *deep, unsigned who);
/* Call this after each turn of a simulated node, to record the rare situations (coverage marks)
 * that it has reached. */
void situations_observe(struct deep *deep, unsigned who);
/* Call this after each new commit of the metadata, to record which rare situations (coverage marks)
 * the simulation has reached. */
void situations_note_commit(struct deep *deep);
/* Called before a running node loses power. */
void situations_note_power_cut(struct deep *deep, unsigned who);
/* Call this before a node's process ends. It records the rare situations (coverage marks) that
 * arise if the process ends now. */
void situations_note_end(struct deep *deep, unsigned who);

#endif
