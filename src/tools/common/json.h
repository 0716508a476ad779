/* A JSON text as the output of a program. */
#ifndef EIR_TOOLS_COMMON_JSON_H
#define EIR_TOOLS_COMMON_JSON_H

#include "base/json.h"

/* With a line end, to standard output. */
void json_print(const struct json *json);

#endif
