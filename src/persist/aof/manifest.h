/* The AOF manifest, which lists the files that hold the data in load order, and the paths of those
 * files.
 *
 * Replacing the manifest is the single atomic step by which an AOF changes its set of files. */
#ifndef EIR_PERSIST_AOF_MANIFEST_H
#define EIR_PERSIST_AOF_MANIFEST_H

#include "base/disk.h"

/* The size of a path buffer. It exceeds the system's limit on paths, so a truncated path matches no
 * file. */
#define AOF_PATH_SIZE   4352
#define AOF_REASON_SIZE 256

/* The location of an AOF. All fields are borrowed. */
struct aof_location {
    struct disk *disk;
    const char *directory; /* the directory of the AOF's files (the option appenddirname) */
    const char *stem;      /* appendfilename, on which the names of the AOF's files are based */
};

/* A path is returned by value, so that `aof_path(location, name).text` can be an argument. */
struct aof_path {
    char text[AOF_PATH_SIZE];
};
struct aof_path aof_path(const struct aof_location *location, const char *name);
struct aof_path aof_manifest_path(const struct aof_location *location);
/* Returns "DIRECTORY/temp-STEM.SUFFIX". Files with such names are removed at the next start. */
struct aof_path aof_temporary_path(const struct aof_location *location, const char *suffix);
/* Returns the path "DIRECTORY/.STEM.SUFFIX" of a hidden file in the AOF directory. Such files hold
 * no data, and Valkey does not have them. */
struct aof_path aof_hidden_path(const struct aof_location *location, const char *suffix);

enum aof_part_kind { AOF_BASE = 'b', AOF_HISTORY = 'h', AOF_INCREMENT = 'i' };

struct aof_part {
    char *name; /* owned; the file's name, without its directory */
    int64_t sequence;
    enum aof_part_kind kind;
};

/* All zero is an empty manifest. Increments are in order; the base may be at any index. */
struct aof_manifest {
    struct aof_part *parts; /* owned; the AOF files that the manifest lists */
    size_t count;
    /* The last sequence numbers that were given to a base file and to an incremental file. */
    int64_t base_sequence;
    int64_t increment_sequence;
};

void aof_manifest_fini(struct aof_manifest *manifest);
/* To change a manifest: copy it, change the copy, save that, and keep it if the save succeeded. */
struct aof_manifest aof_manifest_copy(const struct aof_manifest *manifest);

/* A returned file entry is borrowed until the manifest changes, and NULL if there is none. */
const struct aof_part *aof_manifest_base(const struct aof_manifest *manifest);
const struct aof_part *aof_manifest_last_increment(const struct aof_manifest *manifest);
/* Iterates in load order: the base, then the increments. Start with NULL. */
const struct aof_part *aof_manifest_next(const struct aof_manifest *manifest,
                                         const struct aof_part *previous);

const struct aof_part *aof_manifest_add(struct aof_manifest *manifest, const char *name,
                                        int64_t sequence, enum aof_part_kind kind);
const struct aof_part *aof_manifest_add_increment(struct aof_manifest *manifest, const char *stem);
/* Turns the current base, and the increments before sequence `first_kept`, into history: files that
 * are no longer loaded. */
const struct aof_part *aof_manifest_add_base(struct aof_manifest *manifest, const char *stem,
                                             bool is_snapshot, int64_t first_kept);
/* Deletes the files that a rewrite has replaced, and drops their entries. Does not save the
 * manifest. */
void aof_manifest_remove_history(struct aof_manifest *manifest,
                                 const struct aof_location *location);

void aof_manifest_print(const struct aof_manifest *manifest, struct buffer *text);
/* Parses a manifest's text. On an error the manifest is empty, and `why` (AOF_REASON_SIZE) says
 * what and where. */
NODISCARD enum err aof_manifest_parse(struct bytes text, struct aof_manifest *manifest, char *why);
/* Reads and parses a manifest file. Returns ERR_NOT_FOUND if the file does not exist. */
NODISCARD enum err aof_manifest_read(struct disk *disk, const char *path,
                                     struct aof_manifest *manifest, char *why);
/* Saves atomically and syncs the directory, which also makes files created in it earlier durable.
 * After an error the disk may hold either manifest, but no temporary file. */
NODISCARD enum err aof_manifest_save(const struct aof_manifest *manifest,
                                     const struct aof_location *location);

#endif
