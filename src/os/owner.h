/* Changing a file's owner or group, safely even if a system call filter kills callers of chown. */
#ifndef EIR_OS_OWNER_H
#define EIR_OS_OWNER_H

#include "base/err.h"
#include "base/units.h"

#define OWNER_UNCHANGED ((unsigned)-1)

/* Does not follow symbolic links. ERR_PERMISSION: the kernel or the filter forbids it. Under a
 * filter this forks, which a server with a large dataset must avoid while it serves clients. */
NODISCARD enum err owner_change(const char *name, unsigned user, unsigned group);

#endif
