/* Removal of temporary snapshot files that killed processes left behind. */
#ifndef EIR_OS_ORPHANS_H
#define EIR_OS_ORPHANS_H

#include "base/units.h"

/* Removes each temp-<pid>.rdb in the working directory whose process is gone, whether Eir or Valkey
 * wrote it. Returns how many it removed. Call it before the first save. */
size_t orphans_remove(void);
/* Call this for every new file. If it is a temporary snapshot, this locks it, so that another
 * server does not remove it as a leftover while it is open. */
void orphans_protect(int fd, const char *name);

#endif
