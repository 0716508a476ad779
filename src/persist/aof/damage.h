/* Damage in an AOF file: deciding whether a power cut can explain it, and truncating it. */
#ifndef EIR_PERSIST_AOF_DAMAGE_H
#define EIR_PERSIST_AOF_DAMAGE_H

#include "persist/aof/manifest.h"
#include "persist/aof/record.h"

enum aof_fault {
    AOF_FAULT_SHORT,       /* the file ends inside a record */
    AOF_FAULT_TRANSACTION, /* the file ends after MULTI, without EXEC */
    AOF_FAULT_FORMAT,
    AOF_FAULT_CHECKSUM, /* a sync line's checksum does not match the bytes before it */
};

enum aof_verdict {
    AOF_TORN,       /* the end of a write that was never finished */
    AOF_WAS_SYNCED, /* a sync line shows that these bytes were durable */
    AOF_IN_MIDDLE,  /* there are no sync lines, and valid records follow */
    AOF_FOREIGN,    /* an interrupted write cannot produce these bytes */
};

struct aof_damage {
    enum aof_fault fault;
    uint64_t at;           /* start of the bad record, or of the range with the wrong checksum */
    uint64_t end;          /* the bad record's end, according to its own lengths */
    uint64_t valid_size;   /* size to truncate to; splits no record or transaction */
    uint64_t checked_size; /* size verified by checksums */
    bool has_annotations;  /* this file's writer emits sync lines */
    enum aof_verdict verdict;
    /* How the file was converted, such as "is compressed with gzip" (static text), or NULL.
     * Truncation does not repair a converted file. */
    const char *conversion;
};

/* Examines the bytes after the damage and sets `verdict`. May lower `valid_size` to the start of a
 * torn write. */
NODISCARD enum err aof_damage_classify(struct aof_window *window, struct aof_damage *damage);
/* Recognizes by its first bytes an AOF that another program has compressed or re-encoded. Returns
 * static text such as "is compressed with gzip", or NULL. */
const char *aof_conversion_of(struct bytes head);
/* Describes the damage and its position, in at most AOF_REASON_SIZE bytes. */
void aof_damage_describe(const struct aof_damage *damage, char *text);

struct aof_cut {
    uint64_t size;        /* of the removed tail */
    uint32_t checksum;    /* the CRC-32C of the removed tail */
    struct aof_path kept; /* the copy of the tail; empty if the disk was full */
};
/* Copies the tail to PATH.cut-SIZE, then durably truncates the file to `size`. */
NODISCARD enum err aof_cut(struct disk *disk, const char *path, uint64_t size, struct aof_cut *cut);

#endif
