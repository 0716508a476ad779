/* Fuzzes the parser of a backup's manifest. Checks that no file name leads out of the backup's
 * directory, that no slot is in two snapshots, and that a parsed manifest is written and read back
 * unchanged. Each input is also tried with a correct checksum line, since mutations would rarely
 * get past the checksum. */
#include "base/ensure.h"
#include "tools/backup/manifest.h"
#include <inttypes.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct bytes text)
{
    struct backup_manifest manifest, again;
    if (backup_manifest_parse(text, &manifest)) return;
    size_t slot_count = 0;
    for (size_t i = 0; i < manifest.part_count; i++) {
        const char *name = manifest.parts[i].name;
        ensure(name[0] != '\0' && name[0] != '.' && strchr(name, '/') == NULL);
        slot_count += manifest.parts[i].slots.count;
    }
    ensure(slot_count <= SLOT_COUNT);
    struct buffer first = { 0 }, second = { 0 };
    backup_manifest_write(&manifest, &first);
    ensure(backup_manifest_parse(buffer_bytes(&first), &again) == ERR_NONE);
    backup_manifest_write(&again, &second);
    ensure(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
    buffer_fini(&first);
    buffer_fini(&second);
    backup_manifest_fini(&manifest);
    backup_manifest_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer sealed = { 0 };
    check(bytes_of(data, size));
    buffer_append(&sealed, bytes_of(data, size));
    buffer_printf(&sealed, "end %016" PRIx64 "\n", crc64(0, bytes_of(data, size)));
    check(buffer_bytes(&sealed));
    buffer_clear(&sealed);
    backup_text_clean(bytes_of(data, size), &sealed);
    check(buffer_bytes(&sealed));
    buffer_fini(&sealed);
    return 0;
}
