/* A backup that is being read: a directory, one RDB or tar file, or standard input. */
#ifndef EIR_TOOLS_CLUSTER_SOURCE_H
#define EIR_TOOLS_CLUSTER_SOURCE_H

#include "tools/backup/stream.h"
#include "tools/backup/survey.h"
#include "tools/cluster/console.h"
#include "tools/cluster/progress.h"

enum source_index {
    SOURCE_MANIFEST,
    SOURCE_NODES_JSON,
    SOURCE_ONE_FILE, /* which holds all slots */
};

struct source {
    struct console *console; /* borrowed */
    const char *path;        /* borrowed */
    struct disk *disk;       /* owned */
    bool is_pipe;            /* it can be read only once */
    bool is_directory;
    enum source_index index;
    /* The manifest, a stream's header, or what stands in for them. */
    const struct backup_manifest *manifest;
    struct backup_manifest own_manifest;
    struct survey *survey; /* owned; complete after source_read */
    bool is_checked;       /* source_read has succeeded */
    uint64_t *checksums;   /* owned: of each part, as it was read then */
    struct progress progress;

    struct backup_stream_reader *stream;         /* owned; NULL unless it is a tar stream */
    struct backup_stream_reader *checked_stream; /* owned: of the first reading of a tar file */
    struct file *file;                           /* owned; NULL for a directory or a pipe */
    uint64_t offset;                             /* in it */
    struct buffer input;                         /* from the pipe or the tar file */
    struct bytes unread;                         /* of `input` */
};

/* Gets the bytes of the snapshot parts, which are interleaved. False ends the reading. */
typedef bool (*source_consumer)(void *context, size_t part_index, struct bytes bytes);

/* These print what is wrong, and return false. */

/* Reads which parts there are. `path` is "-" for standard input. Call source_fini in any case. */
bool source_open(struct source *source, struct console *console, const char *path);
/* Reads and checks everything. What the consumer (or NULL) gets is valid only if this succeeds. A
 * second reading only checks that the bytes are the same. */
bool source_read(struct source *source, source_consumer consume, void *context);
void source_fini(struct source *source);

/* Of a checked source: identifies its snapshots. Not negative. */
int64_t source_digest(const struct source *source);
/* It is one snapshot, under the name that a backup of a cluster has given it. */
bool source_is_one_shard(const struct source *source);
/* How many slots no part names. */
size_t source_missing_slot_count(const struct source *source);

#endif
