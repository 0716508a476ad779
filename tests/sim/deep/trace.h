/* The trace of a history: one line per event, with the virtual time and the node. Node ids are
 * printed as n0, n1 and so on; n7 starts at 10.0.0.107. Tracing does not change the run. */
#ifndef EIR_TESTS_DEEP_TRACE_H
#define EIR_TESTS_DEEP_TRACE_H

#include "deep.h"

/* Between these two calls, the process's log goes to this simulation's trace. */
void trace_begin(struct deep *deep);
void trace_end(void);
void trace_note(struct deep *deep, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints each node's role, offset and view of the cluster. */
void trace_nodes(struct deep *deep);

#endif
