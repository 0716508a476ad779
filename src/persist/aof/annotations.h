/* Marks: the comment lines of an append log. They stand between records, outside of transactions,
 * and Valkey's loader and checker skip them.
 *
 *   #TS:seconds          Valkey's own: what follows was written in that second
 *   #ID:id offset db     the data so far are those of this replication stream at this offset. It
 *                        stands before the first record, and again only where the id changes
 *   #E:epoch shard       the data so far are of this epoch (base/data_epoch.h). In a cluster only
 *   #O:offset            the data so far are those at this offset
 *   #O:offset checksum   the same at the end of a write that no sync line ends
 *   #S:...               a sync line, 39 bytes: place, checksum, offset and time
 *
 * PLACE. A sync line goes to the disk with the records before it, so a power cut may keep the line
 * and tear them. It therefore tells what was known when it was written: the first `synced` bytes of
 * the file are on the disk. Damage before the greatest such place is no power cut's, and is
 * refused. A writer that falls idle, or closes the file, adds a line that names the last sync.
 *
 * CHECKSUM. CRC-32C of all bytes between the previous sync line (or the start of the file) and this
 * one, whoever wrote them.
 *
 * OFFSET. Behind a mark that names an offset, each byte of a record is one byte of the stream.
 * Where that is not so (a PING was left out, a SELECT put in), such a mark follows before the next
 * write command. Valkey, when it continues our file, begins with SELECT and counts in a stream of
 * its own: so a SELECT that no such mark follows leaves the offset unknown. */
#ifndef EIR_PERSIST_AOF_ANNOTATIONS_H
#define EIR_PERSIST_AOF_ANNOTATIONS_H

#include "base/bytes.h"
#include "base/data_epoch.h"

#define AOF_ID_SIZE        40
#define AOF_SYNC_LINE_SIZE 39
#define AOF_ANNOTATION_MAX 96 /* room for any of them */

/* The end of a file that is being written. All zero: an empty one. */
struct aof_tail {
    uint64_t size;
    uint64_t synced;   /* the writer sets it to `size` when a sync has succeeded */
    uint32_t checksum; /* of what came since the last sync line */
};

/* For all that goes into the file, in its order: records, and marks other than sync lines. */
void aof_tail_add(struct aof_tail *tail, struct bytes bytes);

/* Each prints a line with its CRLF into AOF_ANNOTATION_MAX bytes, and returns it. A sync line is
 * counted in `tail` hereby. `db` is the one selected in the stream, or -1. */
struct bytes aof_annotation_sync(char *line, struct aof_tail *tail, int64_t offset, int64_t wall_s);
struct bytes aof_annotation_id(char *line, const char *id, int64_t offset, int db);
struct bytes aof_annotation_epoch(char *line, const struct data_epoch *epoch);
struct bytes aof_annotation_offset(char *line, int64_t offset);
struct bytes aof_annotation_write_end(char *line, const struct aof_tail *tail, int64_t offset);
struct bytes aof_annotation_time(char *line, int64_t wall_s);

enum aof_annotation_kind {
    AOF_ANNOTATION_COMMENT,   /* somebody else's */
    AOF_ANNOTATION_BROKEN,    /* begins like one of ours, and is none */
    AOF_ANNOTATION_TIME,      /* wall_s */
    AOF_ANNOTATION_ID,        /* id, offset, db */
    AOF_ANNOTATION_EPOCH,     /* epoch */
    AOF_ANNOTATION_OFFSET,    /* offset */
    AOF_ANNOTATION_WRITE_END, /* offset, checksum */
    AOF_ANNOTATION_SYNC,      /* synced, checksum, offset, wall_s, is_in_place */
};

struct aof_annotation {
    enum aof_annotation_kind kind;
    int64_t wall_s;
    int64_t offset;
    uint64_t synced;
    uint32_t checksum;
    bool is_in_place; /* it stands where it was written: not shifted, nor a copy inside a value */
    int db;
    char id[AOF_ID_SIZE];
    struct data_epoch epoch;
};

/* `line` runs from '#' to LF, and begins at byte `at` of its file. */
struct aof_annotation aof_annotation_parse(struct bytes line, uint64_t at);

#endif
