/* Reading a backup in any form in which people keep it:
 *
 *   RDB files, with a manifest, with nodes.json, or with neither; or the chunks of a stream
 *   in a directory, in a tar archive, or named one by one
 *   each file, and the archive, possibly compressed
 *
 * It finds the parts, and checks them against the manifest. It does not look into them. */
#ifndef EIR_TOOLS_BACKUP_READER_H
#define EIR_TOOLS_BACKUP_READER_H

#include "tools/backup/input.h"
#include "tools/backup/listing.h"
#include "tools/backup/manifest.h"

/* The kind of file that lists the parts of a backup. */
enum source_index {
    SOURCE_MANIFEST,
    SOURCE_NODES_JSON,
    SOURCE_ONE_FILE, /* the backup is a single RDB file, which holds all slots */
    SOURCE_FILES,    /* the backup is only RDB files, each of which may hold any slot */
};

/* What has been read so far of one part of a backup, such as a shard's snapshot. */
struct part_reading {
    /* The file that holds this part of the backup; borrowed. NULL if the part is split into chunks,
     * or is absent. */
    const struct listed_file *file;
    uint64_t chunk_count, size, checksum;
    struct buffer text; /* the content of this file of the backup, unless it is a snapshot */
    bool has_ended;
    bool was_read;           /* the part has been read to its end at least once */
    uint64_t first_checksum; /* the part's checksum when it was first read to its end */
};

/* The reader of a backup. A zeroed struct is a closed reader. The struct must not move in memory
 * while the reader is open. */
struct backup_reader {
    enum source_index index;
    /* The list of the backup's parts: its manifest, a stream's header, or else a list built from
     * the files that were found. */
    struct backup_manifest manifest;
    struct part_reading *parts; /* owned; the reading state of each part in the manifest */
    bool is_pipe;               /* the backup comes from a pipe, so it can be read only once */
    bool may_lack_shards;       /* the files are snapshots of shards, without a manifest */
    bool lacks_extras;    /* an extra file, such as nodes.json or users.acl, is absent or changed */
    uint64_t done, total; /* input bytes read so far, and in all; `total` is 0 if unknown */
    struct buffer warnings; /* warnings, one on each line; the caller prints and clears them */
    enum err err;           /* why the reading has failed; ERR_NONE if the consumer stopped it */
    struct buffer culprit, why; /* after a failure: the faulty file, if any, and the error text */

    struct disk *disk; /* borrowed; the disk from which the backup is read */
    char *directory;   /* owned; the path of the directory that the backup is read from */
    struct backup_listing listing; /* the files found; files named one by one keep their order */
    /* The input of a backup that is a single file or a pipe. It stays closed for any other
     * backup. */
    struct input input;
    struct buffer root; /* the backup's path prefix within `listing`: empty, or ending in '/' */
    /* The total size of the backup's non-snapshot files that the reader holds in memory. */
    size_t text_size;
    bool is_chunked;
    bool awaits_manifest; /* only the backup stream's header has been read into `manifest` */
};

struct backup_consumer {
    /* `take` receives the bytes of the backup's snapshots, interleaved, and `end` is called at the
     * end of each snapshot. Either callback can stop the reading by returning false. */
    bool (*take)(void *context, size_t part_index, struct bytes bytes);
    bool (*end)(void *context, size_t part_index);
    void *context;
    /* Whether to read each part of the backup; NULL means all. The first pass reads all parts. */
    const bool *wanted;
};

/* Opens a backup: a directory, a file, "-" for standard input, or several RDB files. Call
 * backup_reader_fini also after a failure. */
bool backup_reader_open(struct backup_reader *reader, struct disk *disk, const char *const *paths,
                        size_t count);
/* Opens the backup in an open file, which the reader adopts. NULL is standard input. */
bool backup_reader_open_file(struct backup_reader *reader, struct file *file);
void backup_reader_fini(struct backup_reader *reader);
/* Streams the backup's snapshots to `consumer`, which may trust them only if this returns true. A
 * repeated call also fails if a file of the backup has changed since the first call. */
bool backup_reader_read(struct backup_reader *reader, const struct backup_consumer *consumer);

#endif
