/* Keys of types that Eir lacks, in an import or a restore: whether they may be left out, and what
 * the user is told. The nodes decide, by their option skip-unsupported-keys. */
#ifndef EIR_TOOLS_CLUSTER_LEFT_OUT_H
#define EIR_TOOLS_CLUSTER_LEFT_OUT_H

#include "persist/unsupported.h"
#include "tools/cluster/server.h"

enum skipping {
    SKIPPING_UNKNOWN, /* the node lacks skip-unsupported-keys, or does not tell its value */
    SKIPPING_OFF,
    SKIPPING_ON,
};

enum skipping left_out_ask(struct remote_node *server);
/* Whether the node will load an RDB file of `version`, which is newer than the supported versions.
 * Prints an error if not. */
bool left_out_accepts_version(struct console *console, struct remote_node *server, int version);
/* These report unsupported keys, as an error or a warning. `place` names their server or file. */
void left_out_refuse(struct console *console, const char *place,
                     const struct unsupported_keys *keys);
void left_out_warn(struct console *console, const char *place, const struct unsupported_keys *keys);

#endif
