/* Changing a file's owner or group, safely even if a system call filter kills callers of chown. */
#ifndef EIR_OS_OWNER_H
#define EIR_OS_OWNER_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/units.h"

#define OWNER_UNCHANGED ((unsigned)-1)

/* Changes a file's owner and group, without following symbolic links. ERR_PERMISSION: the kernel or
 * a system call filter forbids the change. Under a filter this function forks, which a server with
 * a large dataset must avoid while it serves clients. */
NODISCARD enum err owner_change(const char *name, unsigned user, unsigned group);
/* Checks whether a new file with this name could be given to the Unix group `group`. The check
 * changes nothing. */
NODISCARD enum err owner_check_group(const char *name, unsigned group);
/* Reads a regular file, and makes sure that the process runs as the file's owner: root becomes that
 * user for good, and anybody else gets ERR_PERMISSION. This is for a file that says what to run.
 * ERR_INVALID: it is a symbolic link, or no regular file. */
NODISCARD enum err owner_read_as(const char *name, size_t size_max, struct buffer *into);

#endif
