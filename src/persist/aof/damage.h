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
    AOF_TORN,       /* the damage is at the AOF's end, left by a write that never finished */
    AOF_WAS_SYNCED, /* an annotation in the AOF shows that the damaged bytes had been fsynced */
    AOF_IN_MIDDLE,  /* valid records follow the damage, and no annotation says what was synced */
    AOF_FOREIGN,    /* the damaged bytes cannot be the result of an interrupted write */
};

struct aof_damage {
    enum aof_fault fault;
    uint64_t at;  /* start of the bad record, or of the range with the wrong checksum */
    uint64_t end; /* where the bad AOF record ends, according to the length fields in it */
    /* The size to which the damaged AOF file can be truncated without splitting a record or a
     * transaction. */
    uint64_t valid_size;
    uint64_t checked_size; /* the offset up to which checksums have verified the file */
    bool has_annotations;  /* the server that wrote this AOF file marks its syncs in the file */
    enum aof_verdict verdict;
    /* How another program has compressed or re-encoded the AOF file, such as "is compressed with
     * gzip" (static text), or NULL. Truncation does not repair such a file. */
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
    uint64_t size;     /* the number of bytes cut off the end of the AOF */
    uint32_t checksum; /* the CRC-32C of the bytes that were cut off the end of the AOF */
    /* The path of the file that keeps the bytes cut from the AOF; empty if the disk was full. */
    struct aof_path kept;
};
/* Durably truncates an AOF file to `size` bytes, after copying the bytes beyond that to
 * PATH.cut-SIZE. */
NODISCARD enum err aof_cut(struct disk *disk, const char *path, uint64_t size, struct aof_cut *cut);

#endif
