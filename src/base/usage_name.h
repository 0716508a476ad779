/* The names under which memory and CPU time are summed: their kinds, their shortened forms, and the
 * prefixes of a key. */
#ifndef EIR_BASE_USAGE_NAME_H
#define EIR_BASE_USAGE_NAME_H

#include "base/bytes.h"

#define USAGE_NAME_MAX     84
#define USAGE_PREFIXES_MAX 3 /* of one key */

/* What a row sums up. The numbers are sent on the cluster bus. */
enum usage_kind {
    USAGE_DATABASE, /* with its search indexes */
    USAGE_TAG,
    USAGE_PREFIX,
    USAGE_KEY,
    USAGE_INDEX,
    USAGE_COMMAND,
    USAGE_KIND_COUNT
};

/* Returns `name`, or if that is too long, a form in `scratch` that ends in an ellipsis and a
 * checksum of the whole. It is the same on every node, and shortening it again changes nothing. The
 * hash tag of a shortened key has the same shortened form as that of the whole key. */
struct bytes usage_shorten(enum usage_kind kind, struct bytes name, char scratch[USAGE_NAME_MAX]);
/* Finds the prefixes under which a key is counted, the shortest first. Returns their number. `key`
 * has been through usage_shorten. */
size_t usage_find_prefixes(struct bytes key, struct bytes prefixes[USAGE_PREFIXES_MAX]);

#endif
