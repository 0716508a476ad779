/* eir-cli --entrypoint: what a container runs. It needs no shell. */
#ifndef EIR_TOOLS_LOCAL_ENTRYPOINT_H
#define EIR_TOOLS_LOCAL_ENTRYPOINT_H

/* Runs the server, the test cluster or another command in this process, as the container's
 * arguments and environment variables say. `words` holds the arguments, and ends with NULL. Returns
 * only on failure, with the exit status. */
int entrypoint_run(const char *program, char **words);

#endif
