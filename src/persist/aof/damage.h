/* Damage in a file of commands: can a power cut have done it, and how it is cut off. */
#ifndef EIR_PERSIST_AOF_DAMAGE_H
#define EIR_PERSIST_AOF_DAMAGE_H

#include "persist/aof/manifest.h"
#include "persist/aof/record.h"

enum aof_fault {
    AOF_FAULT_SHORT,       /* the file ends inside a record */
    AOF_FAULT_TRANSACTION, /* it ends behind MULTI, without EXEC */
    AOF_FAULT_FORMAT,
    AOF_FAULT_CHECKSUM, /* a sync line does not agree with what stands before it */
};

enum aof_verdict {
    AOF_TORN,       /* the end of a write that was never finished */
    AOF_WAS_SYNCED, /* a sync line says that these bytes were on the disk */
    AOF_IN_MIDDLE,  /* there are no sync lines, and whole records follow */
    AOF_FOREIGN,    /* no interrupted write leaves such bytes */
};

struct aof_damage {
    enum aof_fault fault;
    uint64_t at;         /* where the bad record, or the stretch with the wrong checksum, begins */
    uint64_t end;        /* where it ends by its own account */
    uint64_t valid_size; /* a cut leaves so much: no part of a record or transaction */
    uint64_t checked_size; /* so much has passed its checksums */
    bool has_annotations;  /* the writer of this file leaves sync lines */
    enum aof_verdict verdict;
    const char *conversion; /* static; NULL: none. What was done to the file: cutting is no cure */
};

/* Looks at what follows: sets `verdict`, and may move `valid_size` to the start of a torn write. */
NODISCARD enum err aof_damage_classify(struct aof_window *window, struct aof_damage *damage);
/* What a file that begins so was turned into, as "is compressed with gzip"; or NULL. Static. */
const char *aof_conversion_of(struct bytes head);
/* What and where, into AOF_REASON_SIZE. */
void aof_damage_describe(const struct aof_damage *damage, char *text);

struct aof_cut {
    uint64_t size;        /* of what went */
    uint32_t checksum;    /* its CRC-32C */
    struct aof_path kept; /* the file that has it now; empty: there was no room for one */
};
/* Shortens a file to `size`, durably, after what goes was copied to PATH.cut-SIZE. */
NODISCARD enum err aof_cut(struct disk *disk, const char *path, uint64_t size, struct aof_cut *cut);

#endif
