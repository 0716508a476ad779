/* A backup that is being read: a directory, an archive, RDB files, or standard input. */
#ifndef EIR_TOOLS_CLUSTER_SOURCE_H
#define EIR_TOOLS_CLUSTER_SOURCE_H

#include "tools/backup/reader.h"
#include "tools/backup/survey.h"
#include "tools/cluster/console.h"
#include "tools/cluster/progress.h"

struct backup_source {
    struct console *console; /* borrowed; where messages for the user are printed */
    const char *path;        /* the backup's path; borrowed; empty if several files were given */
    struct disk *disk;       /* owned; gives access to the backup's files */
    bool is_pipe;            /* the backup comes from a pipe, so it can be read only once */
    enum source_index index;
    /* The list of the backup's parts: its manifest, a stream's header, or else a list built from
     * the files. Of several bare RDB files, each is listed with all slots before source_read, and
     * afterwards with the slots of its keys. */
    const struct backup_manifest *manifest;
    /* Owned. The counts of what the backup's snapshots hold; complete after source_read. */
    struct snapshot_survey *survey;
    bool is_checked; /* source_read has succeeded */
    struct progress_meter progress;
    struct backup_reader reader;
};

/* A callback that receives the bytes of a backup's snapshots; bytes of different parts are
 * interleaved. It returns false to stop the reading. */
typedef bool (*source_consumer)(void *context, size_t part_index, struct bytes bytes);

/* The functions that open and read a backup print what is wrong, and return false. */

/* Opens a backup and reads the list of its parts. `path` is "-" for standard input. Call
 * source_fini even after a failure. */
bool source_open(struct backup_source *source, struct console *console, const char *path);
/* Like source_open, but also takes the paths of several RDB files. */
bool source_open_all(struct backup_source *source, struct console *console, char *const *paths,
                     size_t count);
/* Reads and checks the whole backup, including that no key occurs twice. `consume` may be NULL; the
 * data that it gets are valid only if this call succeeds. A second call only checks that the
 * backup's bytes are unchanged. */
bool source_read(struct backup_source *source, source_consumer consume, void *context);
void source_fini(struct backup_source *source);

/* Returns a non-negative digest that identifies the snapshots of a backup. The backup must have
 * been checked first. */
int64_t source_digest(const struct backup_source *source);
/* Is the source a single snapshot, under the name that a backup of a cluster has given it? */
bool source_is_one_shard(const struct backup_source *source);
/* Whether the source is a single removed-TIME.rdb, which has the data of one shard. */
bool source_is_set_aside(const struct backup_source *source);
/* Returns the number of slots that no part of the backup has. */
size_t source_missing_slot_count(const struct backup_source *source);

#endif
