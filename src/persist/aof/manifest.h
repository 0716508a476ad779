/* The manifest of an append log: which files hold the data, in which order; and their names.
 *
 * It is replaced as a whole, and that is the one step by which a log changes its files. */
#ifndef EIR_PERSIST_AOF_MANIFEST_H
#define EIR_PERSIST_AOF_MANIFEST_H

#include "base/disk.h"

#define AOF_PATH_SIZE   4352 /* more than the system takes: one that was cut names no file */
#define AOF_REASON_SIZE 256

/* Where a log lies. All of it is borrowed. */
struct aof_location {
    struct disk *disk;
    const char *directory; /* appenddirname */
    const char *stem;      /* appendfilename */
};

/* By value, so that `aof_path(home, name).text` can be an argument. */
struct aof_path {
    char text[AOF_PATH_SIZE];
};
struct aof_path aof_path(const struct aof_location *location, const char *name);
struct aof_path aof_manifest_path(const struct aof_location *location);
/* "FOLDER/temp-STEM.SUFFIX": what is named so is removed at the next start. */
struct aof_path aof_temporary_path(const struct aof_location *location, const char *suffix);
/* "FOLDER/.STEM.SUFFIX": files of ours that Valkey does not have, and that hold no data. */
struct aof_path aof_hidden_path(const struct aof_location *location, const char *suffix);

enum aof_part_kind { AOF_BASE = 'b', AOF_HISTORY = 'h', AOF_INCREMENT = 'i' };

struct aof_part {
    char *name; /* owned; without the folder */
    int64_t sequence;
    enum aof_part_kind kind;
};

/* All zero is valid and names no file. Increments stand in their order, the base anywhere. */
struct aof_manifest {
    struct aof_part *parts; /* owned */
    size_t count;
    int64_t base_sequence; /* the last ones given out */
    int64_t increment_sequence;
};

void aof_manifest_fini(struct aof_manifest *manifest);
/* To change a manifest: copy it, change the copy, save that, and keep it if the save succeeded. */
struct aof_manifest aof_manifest_copy(const struct aof_manifest *manifest);

/* Parts are borrowed until the next change. NULL: there is none. */
const struct aof_part *aof_manifest_base(const struct aof_manifest *manifest);
const struct aof_part *aof_manifest_last_increment(const struct aof_manifest *manifest);
/* In the order of loading: the base, then the increments. Begin with NULL. */
const struct aof_part *aof_manifest_next(const struct aof_manifest *manifest,
                                         const struct aof_part *previous);

const struct aof_part *aof_manifest_add(struct aof_manifest *manifest, const char *name,
                                        int64_t sequence, enum aof_part_kind kind);
const struct aof_part *aof_manifest_add_increment(struct aof_manifest *manifest, const char *stem);
/* The base so far, and the increments before the sequence `first_kept`, become history. */
const struct aof_part *aof_manifest_add_base(struct aof_manifest *manifest, const char *stem,
                                             bool is_snapshot, int64_t first_kept);
/* Removes the files of history, and those that are gone from the manifest, which is not saved. */
void aof_manifest_remove_history(struct aof_manifest *manifest,
                                 const struct aof_location *location);

void aof_manifest_print(const struct aof_manifest *manifest, struct buffer *text);
/* On an error the manifest is empty, and `why` (AOF_REASON_SIZE) says what and where. */
NODISCARD enum err aof_manifest_parse(struct bytes text, struct aof_manifest *manifest, char *why);
/* ERR_NOT_FOUND: there is no such file. */
NODISCARD enum err aof_manifest_read(struct disk *disk, const char *path,
                                     struct aof_manifest *manifest, char *why);
/* Crash-safe, and the folder is synced: files that were created in it before are there to stay.
 * After an error either manifest may be the one on the disk; nothing temporary is left. */
NODISCARD enum err aof_manifest_save(const struct aof_manifest *manifest,
                                     const struct aof_location *location);

#endif
