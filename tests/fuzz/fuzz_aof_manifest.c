/* Fuzzes the AOF manifest parser: an accepted manifest contains no path, and survives a round
 * trip. */
#include "base/ensure.h"
#include "persist/aof/manifest.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct aof_manifest first;
    struct aof_manifest second;
    char why[AOF_REASON_SIZE];
    if (aof_manifest_parse(bytes_of(data, size), &first, why) || first.count == 0) return 0;
    struct buffer text = { 0 };
    aof_manifest_print(&first, &text);
    enum err err = aof_manifest_parse(buffer_bytes(&text), &second, why);
    /* The printed manifest may fail to parse only because escapes have made it too long. */
    ensure(err ? strstr(why, "too long") != NULL : second.count == first.count);
    const struct aof_part *again = NULL;
    for (const struct aof_part *part = NULL; !err && (part = aof_manifest_next(&first, part));) {
        again = aof_manifest_next(&second, again);
        ensure(strchr(part->name, '/') == NULL);
        ensure(strcmp(part->name, again->name) == 0 && part->sequence == again->sequence);
    }
    buffer_fini(&text);
    aof_manifest_fini(&first);
    aof_manifest_fini(&second);
    return 0;
}
