/* A backup as one stream: a ustar archive that is written and read without seeking.
 *
 *     backup.header         the manifest, with 0 for each size and checksum
 *     part-0000.00000000    chunk 0 of the header's first part
 *     part-0001.00000000    the chunks of different parts are mixed; those of one are in order
 *     part-0000.00000001
 *     backup.manifest       lists the same parts in the same order
 *     two blocks of zeros
 *
 * A tar header needs the size of its file, and a snapshot's is known only at its end; hence the
 * chunks. After `tar x`, `cat part-0000.*` gives the part. */
#ifndef EIR_TOOLS_BACKUP_STREAM_H
#define EIR_TOOLS_BACKUP_STREAM_H

#include "tools/backup/manifest.h"

#define BACKUP_HEADER_NAME    "backup.header"
#define BACKUP_CHUNK_SIZE_MAX (4 * MIB)
#define TAR_BLOCK_SIZE        512

/* ---- writing: each function appends whole files of the archive ---- */

void backup_stream_write_header(const struct backup_manifest *header, struct buffer *into);
/* `number` counts the part's chunks from 0. The content is not empty. */
void backup_stream_write_chunk(const struct backup_manifest *header, size_t part_index,
                               uint64_t number, struct bytes content, struct buffer *into);
/* The manifest, and the end of the archive. */
void backup_stream_write_end(const struct backup_manifest *manifest, struct buffer *into);

/* ---- reading ---- */

enum backup_stream_item_type {
    BACKUP_STREAM_NEEDS_BYTES, /* the input is used up */
    BACKUP_STREAM_HEADER,
    BACKUP_STREAM_DATA,     /* the next bytes of a part; not verified before the manifest */
    BACKUP_STREAM_MANIFEST, /* it agrees with the header, and with size and checksum of all parts */
};

struct backup_stream_item {
    enum backup_stream_item_type type;
    const struct backup_manifest *manifest; /* the header or the manifest; owned by the reader */
    size_t part_index;
    struct bytes data; /* a slice of the input */
};

struct backup_stream_reader;

struct backup_stream_reader *backup_stream_reader_create(void);
void backup_stream_reader_destroy(struct backup_stream_reader *reader); /* NULL is allowed */
/* Takes bytes off `input` up to the next item. Links, other names, and chunks out of order are
 * errors. Only zeros may follow the manifest. An error is final. */
NODISCARD enum err backup_stream_read(struct backup_stream_reader *reader, struct bytes *input,
                                      struct backup_stream_item *item);
/* No more bytes come: ERR_TRUNCATED unless the manifest was read. */
NODISCARD enum err backup_stream_reader_end(struct backup_stream_reader *reader);
/* After an error: a clause for the user. Borrowed. */
const char *backup_stream_reader_why(const struct backup_stream_reader *reader);

#endif
