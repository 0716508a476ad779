/* The trace of a history: one line an event, with the virtual time and who speaks. Node ids
 * are printed as n0, n1 and so on; n7 starts at 10.0.0.107. Tracing changes nothing in the run. */
#ifndef EIR_TESTS_DEEP_TRACE_H
#define EIR_TESTS_DEEP_TRACE_H

#include "deep.h"

/* The log of the process goes to this world's trace from the one call to the other. */
void trace_begin(struct deep *deep);
void trace_end(void);
void trace_note(struct deep *deep, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Each node's role, offset and view of the cluster. */
void trace_nodes(struct deep *deep);

#endif
