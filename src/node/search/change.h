/* The rows that change and list indexes, on one shard and across shards. */
#ifndef EIR_NODE_SEARCH_CHANGE_H
#define EIR_NODE_SEARCH_CHANGE_H

#include "engine/call.h"

/* change.c: FT.CREATE, FT.ALTER, FT.DROPINDEX, FT.DROP and the commands for aliases. */
void ft_change(struct call *call);
/* list.c: FT._LIST and FT._ALIASLIST, and the items that such a call finds on this node, as a list
 * of index_format/record.h. */
void ft_list(struct call *call);
void index_list_names(const struct call *call, struct buffer *list);
/* change_parts.c: the internal commands that those two send to primaries. */
void ft_indexes_part(struct call *call);
void ft_change_part(struct call *call);

#endif
