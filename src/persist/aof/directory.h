/* The AOF directory at server start. Functions that modify it require the lock. They may be
 * interrupted at any point; the next start completes their work. */
#ifndef EIR_PERSIST_AOF_DIRECTORY_H
#define EIR_PERSIST_AOF_DIRECTORY_H

#include "persist/aof/manifest.h"

/* Returns the path of the manifest, or of a single-file AOF from before Redis 7. Empty if there is
 * neither. */
struct aof_path aof_directory_find(const struct aof_location *location);
/* Reads the AOF's manifest, which is empty if there is no AOF. An old single-file AOF is first
 * moved into the AOF directory, where it becomes the base file. */
NODISCARD enum err aof_directory_open(const struct aof_location *location,
                                      struct aof_manifest *manifest, bool *is_upgraded, char *why);
/* Marks a new AOF as unfinished; call it before the files get their final names. If the server
 * restarts before the manifest is saved, the mark keeps it from mistaking those files for an AOF
 * that has lost its manifest. */
void aof_directory_mark_unfinished(const struct aof_location *location);
/* Finds a base or increment with data that the (possibly empty) manifest should list but does not.
 * Empty if there is none. Leftovers of a crash during a rewrite do not count. */
struct aof_path aof_directory_find_unlisted(const struct aof_location *location,
                                            const struct aof_manifest *manifest);
/* Renames the AOF files that have data but are not in the manifest to NAME.unlisted-N. Call this
 * before choosing the name of a new file. */
NODISCARD enum err aof_directory_rename_unlisted(const struct aof_location *location,
                                                 const struct aof_manifest *manifest);
/* Moves all files of the AOF to a new directory, whether or not the manifest lists them. Sets
 * `aside` to that directory's path, or to an empty path if there were no files. */
NODISCARD enum err aof_directory_set_aside(const struct aof_location *location,
                                           const struct aof_manifest *manifest, int64_t wall_s,
                                           struct aof_path *aside);
/* Is the manifest missing, or a file that it lists? */
bool aof_directory_lacks_files(const struct aof_location *location,
                               const struct aof_manifest *manifest);
/* Removes temporary files; returns how many. */
size_t aof_directory_clean(const struct aof_location *location);

/* Timestamps cannot always tell whether the AOF or the snapshot is newer: they count whole seconds,
 * and clocks differ. So while the AOF is current, the snapshot's fingerprint is stored beside it,
 * ignoring errors. A snapshot with that fingerprint is never loaded instead of the AOF. */
void aof_remember_snapshot(const struct aof_location *location, const char *snapshot);
bool aof_remembers_snapshot(const struct aof_location *location, const char *snapshot);

#endif
