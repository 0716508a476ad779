/* Checking a backup without a server. */
#ifndef EIR_TOOLS_CLUSTER_VERIFY_H
#define EIR_TOOLS_CLUSTER_VERIFY_H

#include "tools/cluster/source.h"

/* Reads the whole backup. If it is damaged or incomplete, says so and returns false. */
bool backup_verify_directory(struct console *console, const char *path, uint64_t *key_count);
/* Warns of what a checked source lacks. Returns false if keys of its cluster would not come
 * back. */
bool backup_warn_of_gaps(const struct backup_source *source);

#endif
