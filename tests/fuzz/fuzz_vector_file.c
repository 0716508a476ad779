/* Fuzzes the reader of fvecs and ivecs files: what it accepts is the start of the file. */
#include "base/ensure.h"
#include "lib/memory_disk.h"
#include "tools/benchmark/vector_file.h"

#define COUNT_MAX 5
#define BYTES_MAX 200

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct memory_disk *memory_disk = memory_disk_create();
    struct disk *disk = memory_disk_disk(memory_disk);
    ensure(disk_write_synced(disk, "vectors", bytes_of(data, size)) == ERR_NONE);
    struct vector_file file;
    if (vector_file_read(disk, "vectors", COUNT_MAX, BYTES_MAX, &file) == ERR_NONE) {
        struct bytes records = vector_file_bytes(&file);
        ensure(file.count > 0);
        ensure(file.count <= COUNT_MAX);
        ensure(records.size <= MIN(size, BYTES_MAX));
        ensure(bytes_equal(records, bytes_of(data, records.size)));
        const float *last = vector_file_at(&file, file.count - 1);
        ensure((const char *)(last + file.dimension) == records.data + records.size);
    }
    vector_file_fini(&file);
    memory_disk_destroy(memory_disk);
    return 0;
}
