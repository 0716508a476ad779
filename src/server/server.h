/* A running server: sockets, timers, files and threads around one node. */
#ifndef EIR_SERVER_SERVER_H
#define EIR_SERVER_SERVER_H

#include "config/config.h"

struct face;
struct log_file;

/* Serves until the node wants to exit; returns the exit code. Adopts the configuration. */
int server_run(struct config *config, struct log_file *log_file, struct face *face);
/* Whether a start would accept the configuration and the files that it names; logs why not. Writes,
 * locks and binds nothing. Adopts the configuration. */
bool server_check(struct config *config);

#endif
