/* Reading input that may be compressed (gzip, zstd, lz4) and may be a tar archive. Nothing is ever
 * extracted. No other module uses libarchive. */
#ifndef EIR_TOOLS_BACKUP_ARCHIVE_H
#define EIR_TOOLS_BACKUP_ARCHIVE_H

#include "tools/backup/byte_source.h"

struct archive_member {
    /* The path of this entry in the archive; borrowed until the next entry is read. NULL if the
     * input is not an archive. */
    const char *path;
    bool is_regular, is_directory;
};

/* Are these the first bytes of an RDB file? */
bool archive_head_is_snapshot(struct bytes head);

struct archive_reader;

/* Creates a reader that decompresses the input `from`, which it borrows. With `reads_tar`, it also
 * unpacks a tar archive. */
struct archive_reader *archive_reader_create(struct byte_source *from, bool reads_tar);
void archive_reader_destroy(struct archive_reader *reader); /* does nothing if `reader` is NULL */
/* Advances to the archive's next file, or returns ERR_CLOSED after the last. An input that is not
 * an archive counts as a single file. */
NODISCARD enum err archive_reader_next(struct archive_reader *reader,
                                       struct archive_member *member);
/* After the last member, tells whether the zeros that end a tar archive were missing. */
bool archive_reader_lacks_end(const struct archive_reader *reader);
/* Returns a borrowed source of the bytes of the archive's current file. The source's `why` field
 * also explains an error of archive_reader_next. */
struct byte_source *archive_reader_content(struct archive_reader *reader);

#endif
