/* Removal of temporary snapshot files that killed processes left behind. */
#ifndef EIR_OS_ORPHANS_H
#define EIR_OS_ORPHANS_H

#include "base/units.h"

/* Removes each temp-<pid>.rdb in the working directory whose process is gone, whether Eir or Valkey
 * wrote it. Returns how many it removed. Call it before the first save. */
size_t orphans_remove(void);
/* Call orphans_protect for every new file. A temporary snapshot is locked, so that other servers do
 * not remove it while it is open. */
void orphans_protect(int fd, const char *name);

#endif
