/* Commands of the primary's stream, or of the AOF, that fail here. */
#ifndef EIR_NODE_REPL_STREAM_ERRORS_H
#define EIR_NODE_REPL_STREAM_ERRORS_H

#include "base/bytes.h"

struct call;

/* For the engine: such a call has been answered with this error, which no client will read. */
void stream_errors_note(const struct call *call, struct bytes error);

#endif
