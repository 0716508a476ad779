/* The script of --eval as an EVAL command. */
#ifndef EIR_TOOLS_CLI_SCRIPT_H
#define EIR_TOOLS_CLI_SCRIPT_H

#include "tools/client/options.h"

/* The request that runs a script: EVAL script numkeys key ... argument ... */
struct cli_script {
    struct buffer text;
    struct buffer key_count;
    struct bytes *argv; /* owned; the words of the EVAL command */
    size_t argc;
};

/* Reads the script file of --eval, anew on every call. On failure, prints an error and returns
 * false. */
bool cli_script_read(struct cli_script *script, const struct cli_options *options);
void cli_script_fini(struct cli_script *script);

#endif
