/* Fuzzes the AOF reader: it terminates, and truncating at the reported size leads to a valid
 * file. */
#include "base/ensure.h"
#include "lib/memory_disk.h"
#include "persist/aof/reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t valid_size(struct file *file, uint64_t size)
{
    struct aof_summary summary = { 0 };
    struct aof_reader *reader = aof_reader_create(file, 0, size, &summary);
    enum aof_step step;
    while ((step = aof_reader_next(reader)) < AOF_READ_END) ensure(reader->at > reader->step_at);
    ensure(step != AOF_READ_ERROR);
    ensure(reader->tail.size == reader->at);
    uint64_t valid = step == AOF_READ_END ? reader->at : reader->damage.valid_size;
    ensure(valid <= reader->at);
    ensure((step == AOF_READ_END) == (valid == size));
    aof_reader_destroy(reader);
    return valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct memory_disk *disk = memory_disk_create();
    struct file *file;
    memory_disk_put(disk, "log", bytes_of(data, size));
    ensure(!disk_open(memory_disk_disk(disk), "log", DISK_READ, &file));
    /* Truncate the input until all of it is a valid AOF. That may take several steps, because an
     * fsync annotation taken from another file may name any offset. */
    for (uint64_t valid; (valid = valid_size(file, size)) < size;) size = valid;
    file_close(file);
    memory_disk_destroy(disk);
    return 0;
}
