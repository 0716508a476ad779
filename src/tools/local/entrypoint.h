/* eir-cli --entrypoint: what a container runs. It needs no shell. */
#ifndef EIR_TOOLS_LOCAL_ENTRYPOINT_H
#define EIR_TOOLS_LOCAL_ENTRYPOINT_H

/* Runs the server, the test cluster or another command in this process, as the container's
 * arguments and environment variables say. `words` holds the arguments, and ends with NULL.
 * `run_cli` runs a command line of eir-cli, here that of the test cluster. Returns the exit status,
 * unless the process has become another program. */
int entrypoint_run(const char *program, char **words, int (*run_cli)(int argc, char **argv));

#endif
