/* Reading input that may be compressed (gzip, zstd, lz4) and may be a tar archive. Nothing is ever
 * extracted. No other module uses libarchive. */
#ifndef EIR_TOOLS_BACKUP_ARCHIVE_H
#define EIR_TOOLS_BACKUP_ARCHIVE_H

#include "tools/backup/byte_source.h"

struct archive_member {
    const char *path; /* borrowed until the next member; NULL if the input is no archive */
    bool is_regular, is_directory;
};

/* Are these the first bytes of an RDB file? */
bool archive_head_is_snapshot(struct bytes head);

struct archive_reader;

/* Creates a reader that decompresses the input `from`, which it borrows. With `reads_tar`, it also
 * unpacks a tar archive. */
struct archive_reader *archive_reader_create(struct byte_source *from, bool reads_tar);
void archive_reader_destroy(struct archive_reader *reader); /* NULL is allowed */
/* Goes to the next member; ERR_CLOSED after the last. An input that is no archive has one
 * member. */
NODISCARD enum err archive_reader_next(struct archive_reader *reader,
                                       struct archive_member *member);
/* After the last member, tells whether the zeros that end a tar archive were missing. */
bool archive_reader_lacks_end(const struct archive_reader *reader);
/* Returns a borrowed source of the bytes of the archive's current file. The source's `why` field
 * also explains an error of archive_reader_next. */
struct byte_source *archive_reader_content(struct archive_reader *reader);

#endif
