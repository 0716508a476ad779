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
    const struct listed_file *file; /* borrowed; NULL if the part comes in chunks, or is absent */
    uint64_t chunk_count, size, checksum;
    struct buffer text; /* the content of a part that is no snapshot */
    bool has_ended;
    bool was_read;           /* the part has been read to its end at least once */
    uint64_t first_checksum; /* the part's checksum when it was first read to its end */
};

/* All zero is a closed reader. It must not move while it is open. */
struct backup_reader {
    enum source_index index;
    /* The list of the backup's parts: its manifest, a stream's header, or else a list built from
     * the files that were found. */
    struct backup_manifest manifest;
    struct part_reading *parts; /* owned; one for each part of the manifest */
    bool is_pipe;               /* the backup can be read only once */
    bool may_lack_shards;       /* the files are snapshots of shards, without a manifest */
    bool lacks_extras;          /* nodes.json or users.acl, say, is absent or has changed */
    uint64_t done, total;       /* bytes of input in this reading; a total of 0 is unknown */
    struct buffer warnings;     /* lines; the caller prints and clears them */
    enum err err; /* why the reading has failed; ERR_NONE if the consumer stopped it */
    struct buffer culprit, why; /* after a failure: a file's name, if any, and the cause */

    struct disk *disk;             /* borrowed */
    char *directory;               /* owned */
    struct backup_listing listing; /* the files found; files named one by one keep their order */
    /* Reads a backup that is a single file or a pipe; closed for any other backup. */
    struct input input;
    struct buffer root; /* where in the listing the backup is: empty, or ending in '/' */
    /* The total bytes kept in memory of the backup's parts that are not snapshots. */
    size_t text_size;
    bool is_chunked;
    bool awaits_manifest; /* only the backup stream's header has been read into `manifest` */
};

struct backup_consumer {
    /* `take` gets the bytes of the snapshot parts, interleaved, and `end` the end of each part.
     * Either stops the reading by returning false. */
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
/* Passes the snapshots to the consumer. Their bytes are valid only if the whole reading succeeds. A
 * later reading also fails if a part has changed since the first. */
bool backup_reader_read(struct backup_reader *reader, const struct backup_consumer *consumer);

#endif
