/* Fuzzes the AOF's redo file, from which a start finishes an interrupted repair of the last
 * incremental file. Whatever the redo file holds, the incremental file must keep all its bytes, and
 * a second start must append nothing more. */
#include "base/ensure.h"
#include "lib/memory_disk.h"
#include "persist/aof/redo.h"

#define RECORDS "*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPI"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct memory_disk *disk = memory_disk_create();
    struct aof_location location = { memory_disk_disk(disk), "directory", "stem" };
    struct aof_manifest manifest = { 0 };
    struct aof_path path = aof_path(&location, aof_manifest_add_increment(&manifest, "stem")->name);
    memory_disk_put(disk, path.text, BYTES(RECORDS));
    memory_disk_put(disk, aof_redo_path(&location).text, bytes_of(data, size));
    ensure(aof_manifest_save(&manifest, &location) == ERR_NONE);

    ensure(aof_redo_apply(&location, &manifest) == ERR_NONE);
    struct bytes content = memory_disk_content(disk, path.text);
    ensure(bytes_starts_with(content, BYTES(RECORDS)));
    ensure(aof_redo_apply(&location, &manifest) == ERR_NONE);
    ensure(memory_disk_content(disk, path.text).size == content.size);
    aof_manifest_fini(&manifest);
    memory_disk_destroy(disk);
    return 0;
}
