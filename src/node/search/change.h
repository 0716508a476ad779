/* The rows that change and list indexes, on one shard and across shards. */
#ifndef EIR_NODE_SEARCH_CHANGE_H
#define EIR_NODE_SEARCH_CHANGE_H

#include "engine/call.h"

/* change.c: FT.CREATE, FT.ALTER, FT.DROPINDEX, FT.DROP and the commands for aliases. */
void ft_change(struct call *call);
/* list.c */
void ft_list(struct call *call);
/* change_parts.c: the internal commands that those two send to primaries. */
void ft_indexes_part(struct call *call);
void ft_change_part(struct call *call);

#endif
