/* Reading nodes.json, the only index of a backup by valkey-cli or by an earlier release. */
#ifndef EIR_TOOLS_BACKUP_NODES_JSON_H
#define EIR_TOOLS_BACKUP_NODES_JSON_H

#include "tools/backup/manifest.h"

#define NODES_JSON_SIZE_MAX (8 * MIB)

/* Adds a snapshot part, with `node_id` and `slots` and without a name, for each primary that has
 * slots. ERR_MALFORMED, or ERR_EXISTS if two have the same slot. After an error the manifest is
 * empty. */
NODISCARD enum err nodes_json_parse(struct bytes text, struct backup_manifest *manifest);

#endif
