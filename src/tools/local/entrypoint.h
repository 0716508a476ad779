/* eir-cli --entrypoint: what a container runs. It needs no shell. */
#ifndef EIR_TOOLS_LOCAL_ENTRYPOINT_H
#define EIR_TOOLS_LOCAL_ENTRYPOINT_H

/* Becomes the server, the test cluster or another command, as the container's arguments and
 * variables say. NULL follows the last word. Returns only on failure, with the exit status. */
int entrypoint_run(const char *program, char **words);

#endif
