/* The cursors of FT.AGGREGATE, and the limit that a node's aggregations and cursors share.
 *
 * A cursor holds a finished result at the node that the client has reached. So it needs no index or
 * shard, holds up no tidying, and shows none of the writes that follow its aggregation. */
#ifndef EIR_NODE_SEARCH_CURSORS_H
#define EIR_NODE_SEARCH_CURSORS_H

#include "engine/call.h"
#include "node/core/service.h"
#include "search/aggregate/aggregation.h"

struct query_style;

/* Reads the call's FT.AGGREGATE. The caller owns `*request`. NULL: the call is answered. */
struct aggregation *cursors_create_aggregation(struct call *call,
                                               const struct search_definition *definition,
                                               const struct query_style *style,
                                               struct search_request **request);
/* Adopts a finished aggregation, and replies with its rows, or with the first ones and a cursor. */
void cursors_reply(struct call *call, struct aggregation *aggregation,
                   const struct search_definition *definition, bool is_flat);

struct cursors_stats {
    size_t count;
    size_t bytes; /* with those of the aggregations that are running */
};

struct cursors_stats cursors_stats(const struct node *node);

void ft_cursor_read(struct call *call);
void ft_cursor_del(struct call *call);
void ft_cursor_help(struct call *call);

extern const struct service search_cursors_service;

#endif
