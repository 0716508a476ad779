/* One part of a backup, an RDB file, on its way into the keyspace. Its keys are replicated as
 * ordinary writes. */
#ifndef EIR_NODE_RESTORE_PART_H
#define EIR_NODE_RESTORE_PART_H

#include "cluster/codec/types.h"

struct call;
struct node;
struct restore_part;

/* Only keys of `slots` and `open` are loaded; functions and auxiliary fields are not. An open slot
 * was moving, and has keys in two parts. If both have a key, the one with it in `slots` wins. */
struct restore_part *restore_part_create(struct node *node, const struct slot_set *slots,
                                         const struct slot_set *open);
void restore_part_destroy(struct restore_part *part); /* NULL is allowed */
/* These answer the call, and return false if that was an error. */
bool restore_part_feed(struct restore_part *part, struct call *call, struct bytes bytes);
/* The reply is the number of keys that were loaded, and of those that had expired. */
bool restore_part_end(struct restore_part *part, struct call *call);

#endif
