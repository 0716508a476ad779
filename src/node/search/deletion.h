/* Deleting this node's keys of an index, for DROPINDEX DD. */
#ifndef EIR_NODE_SEARCH_DELETION_H
#define EIR_NODE_SEARCH_DELETION_H

#include "engine/call.h"
#include "search/catalog.h"

struct index_deletion;

enum deletion_state {
    DELETION_MORE,
    DELETION_DONE,
    DELETION_FAILED, /* the call has the error */
};

struct index_deletion *deletion_create(const struct call *call, struct catalog_entry *entry);
void deletion_destroy(void *deletion); /* NULL is allowed */
/* Runs one slice. */
enum deletion_state deletion_step(struct call *call, struct index_deletion *deletion);
/* The index, after DELETION_DONE in the same slice. */
struct catalog_entry *deletion_entry(const struct index_deletion *deletion);

#endif
