/* JSON output of slot sets. */
#ifndef EIR_TOOLS_CLUSTER_JSON_H
#define EIR_TOOLS_CLUSTER_JSON_H

#include "tools/client/slots.h"
#include "tools/common/json.h"

/* Writes the slots as [[first, last], ...]. */
void json_slots(struct json *json, const char *name, const struct slot_bitmap *slots);

#endif
