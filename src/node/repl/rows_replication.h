/* The commands of replication. */
#ifndef EIR_NODE_REPL_ROWS_REPLICATION_H
#define EIR_NODE_REPL_ROWS_REPLICATION_H

#include "engine/command.h"

extern const struct command node_replication_rows[];
extern const size_t node_replication_row_count;

#endif
