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
 * chunks. */
#ifndef EIR_TOOLS_BACKUP_STREAM_H
#define EIR_TOOLS_BACKUP_STREAM_H

#include "tools/backup/manifest.h"

#define BACKUP_HEADER_NAME    "backup.header"
#define BACKUP_CHUNK_SIZE_MAX (4 * MIB)
#define BACKUP_CHUNK_NAME_MAX 64
#define TAR_BLOCK_SIZE        512

struct backup_chunk {
    size_t part_index;
    uint64_t number;
};

void backup_chunk_print_name(struct backup_chunk chunk, char name[BACKUP_CHUNK_NAME_MAX]);
bool backup_chunk_parse_name(struct bytes name, struct backup_chunk *chunk);
/* Copies into a backup stream's header what only its final manifest knows: sizes, checksums, and
 * why the snapshots are not from one moment, if so. Fails if the manifest lists other parts or
 * slots than the header, because a restore acts on the header. */
bool backup_stream_complete_header(struct backup_manifest *header,
                                   const struct backup_manifest *manifest);

/* ---- writing: each function appends whole files of the archive ---- */

void backup_stream_write_header(const struct backup_manifest *header, struct buffer *into);
/* Appends one chunk of a backup part. `number` counts the part's chunks from 0. `content` must not
 * be empty. */
void backup_stream_write_chunk(const struct backup_manifest *header, size_t part_index,
                               uint64_t number, struct bytes content, struct buffer *into);
/* Appends the manifest, and the end of the archive. */
void backup_stream_write_end(const struct backup_manifest *manifest, struct buffer *into);

#endif
