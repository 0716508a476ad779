/* The magic numbers of archives, compressors, and Eir's own other files. */
#include "persist/other_formats.h"

#include "base/text.h"

#define RESTORE_READS ", which eir-cli --cluster restore and verify read"
#define UNPACK_IT     ". Unpack it first"

/* clang-format off */
#define MAGIC(literal) { literal, sizeof(literal) - 1 }

static const struct {
    struct bytes magic;
    size_t offset;
    const char *text;
} formats[] = {
    [OTHER_FORMAT_UNKNOWN] = { MAGIC(""), 0, "it starts with neither VALKEY nor REDIS" },
    [OTHER_FORMAT_TAR] = { MAGIC("ustar"), 257, "it is a tar archive" RESTORE_READS },
    [OTHER_FORMAT_GZIP] = { MAGIC("\x1f\x8b"), 0, "it is compressed by gzip" RESTORE_READS },
    [OTHER_FORMAT_ZSTD] = { MAGIC("\x28\xb5\x2f\xfd"), 0,
        "it is compressed by zstd" RESTORE_READS },
    [OTHER_FORMAT_LZ4] = { MAGIC("\x04\x22\x4d\x18"), 0, "it is compressed by lz4" RESTORE_READS },
    [OTHER_FORMAT_XZ] = { MAGIC("\xfd" "7zXZ"), 0, "it is compressed by xz" UNPACK_IT },
    [OTHER_FORMAT_BZIP2] = { MAGIC("BZh"), 0, "it is compressed by bzip2" UNPACK_IT },
    [OTHER_FORMAT_ZIP] = { MAGIC("PK\3\4"), 0, "it is a zip archive" UNPACK_IT },
    [OTHER_FORMAT_BACKUP_MANIFEST] = { MAGIC("eir-backup "), 0,
        "it is the manifest of a backup, whose directory eir-cli --cluster restore and verify "
        "read" },
    [OTHER_FORMAT_AOF] = { MAGIC("*"), 0,
        "it looks like an AOF, which eir-check reads, and eir-server with 'appendonly yes'" },
    [OTHER_FORMAT_AOF_MANIFEST] = { MAGIC("file "), 0,
        "it is the manifest of an AOF, which eir-check reads, and eir-server with "
        "'appendonly yes'" },
    [OTHER_FORMAT_UTF16] = { MAGIC("\xff\xfe"), 0,
        "it is encoded as UTF-16, as by the operator > of PowerShell" },
};
/* clang-format on */

enum other_format other_format_detect(struct bytes head)
{
    for (size_t i = OTHER_FORMAT_UNKNOWN + 1; i < COUNT_OF(formats); i++) {
        struct bytes from = formats[i].offset == 0 ? text_skip_bom(head) : head;
        if (from.size > formats[i].offset &&
            bytes_starts_with(bytes_from(from, formats[i].offset), formats[i].magic))
            return (enum other_format)i;
    }
    return OTHER_FORMAT_UNKNOWN;
}

const char *other_format_text(enum other_format format)
{
    return formats[format].text;
}
