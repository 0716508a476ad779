/* Snapshots that nobody will finish. */
#ifndef EIR_OS_ORPHANS_H
#define EIR_OS_ORPHANS_H

#include "base/units.h"

/* Removes temp-<process id>.rdb from the working directory where that process is gone: what killed
 * saves left, ours and Valkey's. Answers how many. Call it before the first save. */
size_t orphans_remove(void);
/* For every new file: if it has such a name, others leave it alone for as long as it is open. */
void orphans_protect(int fd, const char *name);

#endif
