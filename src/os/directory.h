/* What a tool needs, beyond `struct disk`, to keep private files in directories of its own. */
#ifndef EIR_OS_DIRECTORY_H
#define EIR_OS_DIRECTORY_H

#include "base/err.h"

/* Creates a directory and its missing parents, for their owner only. A directory that exists stays
 * as it is. */
NODISCARD enum err directory_create_private(const char *path);
/* Removes a directory only if it is empty. */
NODISCARD enum err directory_remove(const char *path);
/* Removes a directory with all that is in it. Symbolic links are removed and not followed.
 * ERR_BUSY: another file system is mounted in it, and is left alone. */
NODISCARD enum err directory_remove_tree(const char *path);
/* Returns the path of the directory that contains `path`. The caller frees it. */
char *directory_parent(const char *path);
/* Whether anything has this path, even a dangling symbolic link. */
bool directory_has_entry(const char *path);
/* Whether both paths exist and lead to different files. Symbolic links are followed. */
bool directory_is_other(const char *path, const char *other);
/* Whether the path is a directory itself, and not a symbolic link to one. */
bool directory_is_real(const char *path);
/* An advisory lock on the directory itself; ERR_LOCKED if another process has it. On a file system
 * without locks it succeeds. */
NODISCARD enum err directory_lock(const char *path, int *lock);
void directory_unlock(int lock); /* releases a directory's lock; does nothing if `lock` is -1 */
/* Atomically replaces `to` by the file `from`, which keeps its mode. Where the file system has hard
 * links, `from` remains. `spare` is an unused name beside it. Nothing is synced. */
NODISCARD enum err directory_publish(const char *from, const char *spare, const char *to);

#endif
