/* A primary copies the definition of an index from another node. */
#ifndef EIR_NODE_CORE_INDEX_COPY_H
#define EIR_NODE_CORE_INDEX_COPY_H

#include "index_format/record.h"

struct call;
struct node;
struct search_error;

enum index_taken { INDEX_WAS_SO, INDEX_TAKEN, INDEX_NOT_TAKEN };

/* Makes the catalog agree with the record, and propagates what that changes. After INDEX_NOT_TAKEN
 * `error` says why, and no index has that name. `call` is NULL outside a command. */
enum index_taken indexes_take(struct node *node, struct call *call,
                              const struct index_record *record, struct search_error *error);
/* The same where nobody can be told of an error, which is logged. True: it was INDEX_TAKEN. */
bool indexes_take_logged(struct node *node, struct call *call, const struct index_record *record);

#endif
