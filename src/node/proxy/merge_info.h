/* Adds up the keyspace sections that several primaries give for INFO. It is pure. */
#ifndef EIR_NODE_PROXY_MERGE_INFO_H
#define EIR_NODE_PROXY_MERGE_INFO_H

#include "base/buffer.h"

/* Adds up the INFO keyspace sections in `texts`. Appends one line for each database, without the
 * section's title. */
void merge_info(const struct bytes *texts, size_t count, struct buffer *into);

#endif
