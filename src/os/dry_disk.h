/* The real disk for a dry run: files are read, but nothing is written, locked or removed. A change
 * fails if the permissions would refuse it. */
#ifndef EIR_OS_DRY_DISK_H
#define EIR_OS_DRY_DISK_H

#include "base/disk.h"

struct disk *dry_disk_create(void);
void dry_disk_destroy(struct disk *disk);
/* The name of a file that was opened, and that another process has replaced or removed since; or
 * NULL. Borrowed. */
const char *dry_disk_find_replaced(struct disk *disk);

#endif
