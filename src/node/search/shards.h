/* Whether the shape of the cluster allows search. An index holds the keys of one shard. */
#ifndef EIR_NODE_SEARCH_SHARDS_H
#define EIR_NODE_SEARCH_SHARDS_H

#include <stdbool.h>

struct node;

/* Returns NULL, or the error for a command that `creates` an index or an alias, or else reads an
 * index. Dropping and listing need not ask. A query that has waited asks again before it replies.
 */
const char *indexes_refusal(const struct node *node, bool creates);

#endif
