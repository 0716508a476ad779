/* Checking a backup without a server. */
#ifndef EIR_TOOLS_CLUSTER_VERIFY_H
#define EIR_TOOLS_CLUSTER_VERIFY_H

#include "tools/cluster/source.h"

/* Reads the whole backup. If it is damaged or incomplete, says so and returns false. Otherwise
 * fills in `counts`, which the caller then owns. */
bool backup_verify_directory(struct console *console, const char *path, struct key_counts *counts);
/* Warns of anything that is missing from a backup that has been checked. Returns false if a restore
 * would not bring back all keys of the original cluster. */
bool backup_warn_of_gaps(const struct backup_source *source);

#endif
