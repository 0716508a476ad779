/* AOF annotations: comment lines that carry replication offsets, times and checksums. They appear
 * between records, outside transactions. Valkey's loader and checker skip them.
 *
 *   #TS:seconds          Valkey's own: the following records were written in that second
 *   #ID:id offset db     the data so far match this replication stream at this offset. Written
 *                        before the first record, and again only when the id changes
 *   #E:epoch shard       the data so far belong to this epoch (base/data_epoch.h). Cluster only
 *   #R:1, #R:0           Redis writes that stream (repl/backlog.h), or no longer does
 *   #H:heartbeat         at a standby: what the data so far are a copy of (repl/pair_heartbeat.h)
 *   #O:offset            the data so far match this offset
 *   #O:offset checksum   the same, at the end of a write that does not end with a sync line
 *   #S:...               a sync line, 39 bytes: synced size, checksum, offset and time
 *
 * SYNCED SIZE. A sync line is written together with the records before it, so a power cut may keep
 * the line and tear the records. The line therefore states only what was known when it was written:
 * the first `synced` bytes of the file are durable. A power cut cannot explain damage below the
 * largest such size, so the loader refuses it. A writer that becomes idle or closes the file
 * appends a line that records its last sync.
 *
 * CHECKSUM. The CRC-32C of all bytes between the previous sync line (or the start of the file) and
 * this one, including bytes that another program wrote.
 *
 * OFFSET. After an annotation with an offset, each byte of a record counts as one byte of the
 * replication stream. Where file and stream differ (a PING was omitted, a SELECT inserted), a new
 * offset is annotated before the next write command. When Valkey appends to our file, it starts
 * with a SELECT and uses its own stream. So after a SELECT without such an annotation, the offset
 * is unknown. */
#ifndef EIR_PERSIST_AOF_ANNOTATIONS_H
#define EIR_PERSIST_AOF_ANNOTATIONS_H

#include "base/bytes.h"
#include "base/data_epoch.h"

#define AOF_ID_SIZE        40
#define AOF_SYNC_LINE_SIZE 39
#define AOF_HEARTBEAT_MAX  192 /* buffer size for the text of a heartbeat */
#define AOF_ANNOTATION_MAX 200 /* buffer size for any annotation */

/* What the writer tracks about the end of the AOF file that it appends to. All zero is an empty
 * file. */
struct aof_tail {
    uint64_t size;
    uint64_t synced;   /* the file's size at the last successful sync */
    uint32_t checksum; /* the checksum of the bytes since the AOF's last sync annotation */
};

/* Adds bytes to the file's size and checksum. Call it, in order, for everything written except sync
 * lines. */
void aof_tail_add(struct aof_tail *tail, struct bytes bytes);

/* These functions print an AOF annotation with its CRLF into `line` (AOF_ANNOTATION_MAX bytes), and
 * return it. aof_annotation_sync also adds its line to `tail`. `db` is the database selected in the
 * replication stream, or -1. */
struct bytes aof_annotation_sync(char *line, struct aof_tail *tail, int64_t offset, int64_t wall_s);
struct bytes aof_annotation_id(char *line, const char *id, int64_t offset, int db);
struct bytes aof_annotation_epoch(char *line, const struct data_epoch *epoch);
struct bytes aof_annotation_redis(char *line, bool is_of_redis);
struct bytes aof_annotation_heartbeat(char *line, const char *heartbeat);
struct bytes aof_annotation_offset(char *line, int64_t offset);
struct bytes aof_annotation_write_end(char *line, const struct aof_tail *tail, int64_t offset);
struct bytes aof_annotation_time(char *line, int64_t wall_s);

enum aof_annotation_kind {
    AOF_ANNOTATION_COMMENT, /* an AOF comment line that is not an annotation known to Eir */
    AOF_ANNOTATION_BROKEN,  /* the line begins like a known AOF annotation, but is malformed */
    AOF_ANNOTATION_TIME,    /* a #TS timestamp; parsing it sets wall_s */
    AOF_ANNOTATION_ID, /* the replication id and position; parsing sets `id`, `offset` and `db` */
    AOF_ANNOTATION_EPOCH, /* the config epoch under which the data were written; sets `epoch` */
    AOF_ANNOTATION_REDIS, /* whether the replication stream comes from Redis; sets is_of_redis */
    AOF_ANNOTATION_HEARTBEAT, /* the heartbeat of a standby's data; sets `heartbeat` */
    AOF_ANNOTATION_OFFSET, /* an annotation with the replication offset; sets the field `offset` */
    AOF_ANNOTATION_WRITE_END, /* marks the end of a write to the AOF; has `offset`, `checksum` */
    /* A sync line, which says how much of the AOF file is durable. It sets the fields synced,
     * checksum, offset, wall_s and is_in_place. */
    AOF_ANNOTATION_SYNC,
};

struct aof_annotation {
    enum aof_annotation_kind kind;
    int64_t wall_s;
    int64_t offset;
    uint64_t synced;
    uint32_t checksum;
    /* The annotation was found at the file offset that it records for itself. So it was not shifted
     * within the AOF, and is not just matching text inside a key's value. */
    bool is_in_place;
    bool is_of_redis;
    int db;
    char id[AOF_ID_SIZE];
    struct data_epoch epoch;
    struct bytes heartbeat; /* borrowed from the line; shorter than AOF_HEARTBEAT_MAX */
};

/* Parses an annotation. `line` runs from '#' to LF, and begins at byte `at` of its file. */
struct aof_annotation aof_annotation_parse(struct bytes line, uint64_t at);

#endif
