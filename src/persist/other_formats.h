/* Recognizing files that are mistaken for RDB files, so that the error can say what reads them. */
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

/* This many bytes from the start of a file are needed to recognize a tar archive. */
#define OTHER_FORMAT_HEAD_SIZE 262

/* Detects a file's format from its first bytes, which may be fewer than OTHER_FORMAT_HEAD_SIZE. */
enum other_format other_format_detect(struct bytes head);
/* Returns static text for an error message: what the format is, and which program reads it. */
const char *other_format_text(enum other_format format);

#endif
