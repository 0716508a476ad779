/* eir-cli --ready: the health check of a container. It needs no shell. */
#ifndef EIR_TOOLS_LOCAL_READY_H
#define EIR_TOOLS_LOCAL_READY_H

/* Prints what /ready of this container's server says, or checks the container's test cluster by
 * `run_cli`. Returns the exit status: 0 if it is ready, and otherwise 1. */
int ready_run(const char *program, int (*run_cli)(int argc, char **argv));

#endif
