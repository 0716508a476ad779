/* The commands of node/ itself: those that save and stop. */
#ifndef EIR_NODE_ROWS_H
#define EIR_NODE_ROWS_H

#include "engine/command.h"

extern const struct command node_server_rows[];
extern const size_t node_server_row_count;

#endif
