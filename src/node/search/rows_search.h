/* The commands of search: FT.CREATE, FT.SEARCH and their siblings. */
#ifndef EIR_NODE_SEARCH_ROWS_SEARCH_H
#define EIR_NODE_SEARCH_ROWS_SEARCH_H

#include "engine/command.h"

extern const struct command node_search_rows[];
extern const size_t node_search_row_count;

#endif
