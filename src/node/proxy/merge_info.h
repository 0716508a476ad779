/* Adds up the keyspace sections that several primaries give for INFO. It is pure. */
#ifndef EIR_NODE_PROXY_MERGE_INFO_H
#define EIR_NODE_PROXY_MERGE_INFO_H

#include "base/buffer.h"

/* What stands before that section in a text is copied. A text that has other sections is this
 * node's, and its own keys are left out: they come again, in a text without others. */
void merge_info(const struct bytes *texts, size_t count, struct buffer *into);

#endif
