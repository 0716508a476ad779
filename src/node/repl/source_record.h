/* The record of a cluster's source. The metadata store it as "PORT MARK HOST", where MARK is a
 * number that identifies the data replicated from that source. */
#ifndef EIR_NODE_REPL_SOURCE_RECORD_H
#define EIR_NODE_REPL_SOURCE_RECORD_H

#include "base/buffer.h"

struct source {
    char host[256];
    uint16_t port; /* 0: there is no source */
    /* Marks the data that were replicated from the source: they, and no other data, have this value
     * as `restart_ms` of their data epoch. */
    uint64_t mark_ms;
};

#define SOURCE_OWN_DATA "this node has data that did not come from the source"

/* The parsers return false, and leave no source, if the input is invalid or empty. */
bool source_parse_address(struct bytes host, struct bytes port, struct source *source);
bool source_parse(struct bytes text, struct source *source);
void source_print(const struct source *source, struct buffer *into);
bool source_equal(const struct source *a, const struct source *b);

#endif
