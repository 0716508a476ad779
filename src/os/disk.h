/* The real disk behind `struct disk`: names are relative to the working directory. */
#ifndef EIR_OS_DISK_H
#define EIR_OS_DISK_H

#include "base/disk.h"

struct disk *os_disk_create(void);
void os_disk_destroy(struct disk *disk);
/* Such a file is replaced when it is to be created, and another user has left one. */
bool os_disk_is_temporary(const char *name);
/* Opens for reading. ERR_INVALID: it is a symbolic link, or no regular file. */
NODISCARD enum err os_disk_open_regular(const char *name, struct file **file);
/* An empty, private file without a name, to append to and to read. */
NODISCARD enum err os_disk_open_temporary(struct file **file);
/* Where it is: TMPDIR, or else /var/tmp, which unlike /tmp is rarely in memory. */
const char *os_disk_temporary_directory(void);
/* The name that a new file takes to replace this one: the name itself, or where its links lead;
 * owned by the caller. NULL for a device, a pipe and the like, which are written to instead. */
char *os_disk_name_to_replace(const char *name);
/* Whether both names exist, and lead to one file. */
bool os_disk_is_same_file(const char *first, const char *second);
/* Lets the same people read and write `name` as `model`, if there is one. `has_owner` is false
 * where the model's owner or group is not ours to give. */
NODISCARD enum err os_disk_copy_permissions(const char *name, const char *model, bool *has_owner);

#endif
