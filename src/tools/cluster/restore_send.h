/* Sending the snapshots of a backup to the primaries that own their slots. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_SEND_H
#define EIR_TOOLS_CLUSTER_RESTORE_SEND_H

#include "tools/cluster/source.h"
#include "tools/cluster/targets.h"

struct sent_keys {
    uint64_t loaded_count, expired_count;
};

/* Reads the backup once, and sends it to the primaries in `targets`. In a dry run it is sent only
 * to those that need a dry run. On failure, prints an error. */
bool restore_send(struct restore_targets *targets, struct backup_source *source, bool is_dry_run,
                  struct sent_keys *keys);

#endif
