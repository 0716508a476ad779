/* The commands of rows_server.c, which save the data and stop the server. */
#ifndef EIR_NODE_ROWS_H
#define EIR_NODE_ROWS_H

#include "engine/command.h"

extern const struct command node_server_rows[];
extern const size_t node_server_row_count;

#endif
