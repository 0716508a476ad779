/* Unpacking gzip, with its checksums. */
#ifndef EIR_TOOLS_BACKUP_GZIP_H
#define EIR_TOOLS_BACKUP_GZIP_H

#include "tools/backup/byte_source.h"

bool gzip_head_matches(struct bytes head);

/* Creates a gzip decompressor that borrows `from`. Its last read fails if a checksum is wrong. */
struct byte_source *gzip_source_create(struct byte_source *from);
void gzip_source_destroy(struct byte_source *source); /* `source` may be NULL */

#endif
