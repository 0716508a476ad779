/* The folder of a log at the start of a server. What changes it is for the holder of the lock, and
 * may be cut off at any point: the next start finishes it. */
#ifndef EIR_PERSIST_AOF_DIRECTORY_H
#define EIR_PERSIST_AOF_DIRECTORY_H

#include "persist/aof/manifest.h"

/* The manifest, or the single file that a log was before Redis 7; empty: there is neither. */
struct aof_path aof_directory_find(const struct aof_location *location);
/* Reads the manifest, which is empty if there is no log. A single file becomes the base first. */
NODISCARD enum err aof_directory_open(const struct aof_location *location,
                                      struct aof_manifest *manifest, bool *is_upgraded, char *why);
/* Before the files of a first base get their names: until the manifest is saved, a start shall take
 * them for unfinished work, not for an AOF that has lost its manifest. */
void aof_directory_mark_unfinished(const struct aof_location *location);
/* A base or an increment with data that the manifest, which may be empty, ought to list; empty:
 * none. What a crash in a rewrite leaves does not count. */
struct aof_path aof_directory_find_unlisted(const struct aof_location *location,
                                            const struct aof_manifest *manifest);
/* Before a new file takes a name: unlisted files with data become NAME.unlisted-N. */
NODISCARD enum err aof_directory_rename_unlisted(const struct aof_location *location,
                                                 const struct aof_manifest *manifest);
/* The files of the log, listed or not, go to a new folder. `aside` is empty if there were none. */
NODISCARD enum err aof_directory_set_aside(const struct aof_location *location,
                                           const struct aof_manifest *manifest, int64_t wall_s,
                                           struct aof_path *aside);
/* The manifest, or a file that it names, is gone. */
bool aof_directory_lacks_files(const struct aof_location *location,
                               const struct aof_manifest *manifest);
/* Removes temporary files; returns how many. */
size_t aof_directory_clean(const struct aof_location *location);

/* Times are whole seconds, and clocks differ. So a log remembers the snapshot that lay beside it
 * when it was last known to have the data: that one never takes its place. A note that cannot be
 * written is done without. */
void aof_remember_snapshot(const struct aof_location *location, const char *snapshot);
bool aof_remembers_snapshot(const struct aof_location *location, const char *snapshot);

#endif
