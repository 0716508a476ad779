/* Recognizing what people take for an RDB file, so that its refusal can name the program for it. */
#ifndef EIR_PERSIST_OTHER_FORMATS_H
#define EIR_PERSIST_OTHER_FORMATS_H

#include "base/bytes.h"

enum other_format {
    OTHER_FORMAT_UNKNOWN,
    OTHER_FORMAT_TAR,
    OTHER_FORMAT_GZIP,
    OTHER_FORMAT_ZSTD,
    OTHER_FORMAT_LZ4,
    OTHER_FORMAT_XZ,
    OTHER_FORMAT_BZIP2,
    OTHER_FORMAT_ZIP,
    OTHER_FORMAT_BACKUP_MANIFEST,
    OTHER_FORMAT_AOF,
    OTHER_FORMAT_AOF_MANIFEST,
    OTHER_FORMAT_UTF16,
};

/* A tar archive shows only after this many bytes. */
#define OTHER_FORMAT_HEAD_SIZE 262

/* From the first bytes of a file, as many as there are. */
enum other_format other_format_detect(struct bytes head);
/* A clause that says what the file is, and what reads it. Static storage. */
const char *other_format_text(enum other_format format);

#endif
