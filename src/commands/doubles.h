/* Floating-point arguments: scores, weights, coordinates. */
#ifndef EIR_COMMANDS_DOUBLES_H
#define EIR_COMMANDS_DOUBLES_H

#include "engine/call.h"

/* Parses a double as Valkey does. Redis also takes hex, leading spaces and in places the empty
 * text, and replicates them as they were sent, so a replayed command may use those spellings. */
bool call_parse_double(struct call *call, struct bytes text, double *value);

#endif
