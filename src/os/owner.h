/* Giving a file to another owner or group, where a system call filter may kill for trying. */
#ifndef EIR_OS_OWNER_H
#define EIR_OS_OWNER_H

#include "base/err.h"
#include "base/units.h"

#define OWNER_UNCHANGED ((unsigned)-1)

/* Does not follow a link. ERR_PERMISSION: the kernel or the filter does not allow it. Under a
 * filter this forks, which a server with much data must not do while it serves. */
NODISCARD enum err owner_change(const char *name, unsigned user, unsigned group);

#endif
