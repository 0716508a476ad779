/* The record that names the outside server which a cluster replicates (its source). The metadata
 * store it as "PORT MARK HOST", where MARK is a number that identifies the data replicated from
 * that server. */
#ifndef EIR_NODE_REPL_SOURCE_RECORD_H
#define EIR_NODE_REPL_SOURCE_RECORD_H

#include "base/buffer.h"

struct source {
    char host[256];
    uint16_t port; /* the port of the server that the cluster replicates; 0: there is none */
    /* Identifies the data that were replicated from the source, a server outside the cluster. Only
     * those data have this value as `restart_ms` of their data epoch. */
    uint64_t mark_ms;
};

#define SOURCE_OWN_DATA "this node has data that did not come from the source"

/* The next two functions parse the description of the outside server that the cluster replicates.
 * If the input is invalid or empty, they return false and leave `source` unset. */
bool source_parse_address(struct bytes host, struct bytes port, struct source *source);
bool source_parse(struct bytes text, struct source *source);
void source_print(const struct source *source, struct buffer *into);
bool source_equal(const struct source *a, const struct source *b);

#endif
