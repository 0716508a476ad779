/* Disk space that is set aside so that the AOF can still be written when the disk is full. It is
 * released piece by piece, because whatever filled the disk would otherwise consume all of it at
 * once. */
#include "persist/aof/reserve.h"

#include "base/ensure.h"

#define RESERVE_SIZE (16 * MIB)
#define DISK_SHARE   4 /* the space reserved for the AOF is at most a quarter of a tiny disk */
/* A safety margin for the disk space that the AOF reserves. This much extra is released with each
 * piece of that space, and must be free before space is reserved again. */
#define SLACK (128 * KIB)

static enum err create_unlinked(struct aof_reserve *reserve, const struct aof_location *location)
{
    ensure(reserve->size == 0);
    struct aof_path path = aof_temporary_path(location, "reserve");
    enum err err = disk_open(location->disk, path.text, DISK_CREATE, &reserve->file);
    if (!err) err = disk_remove(location->disk, path.text);
    if (err) aof_reserve_fini(reserve);
    return err;
}

void aof_reserve_fill(struct aof_reserve *reserve, const struct aof_location *location)
{
    struct disk_room room = disk_room(location->disk, location->directory);
    uint64_t whole = MIN(RESERVE_SIZE, room.total / DISK_SHARE);
    reserve->is_short = reserve->size < whole && room.free < whole - reserve->size + SLACK;
    if (reserve->size >= whole || reserve->is_short) return;

    enum err err = reserve->file == NULL ? create_unlinked(reserve, location) : ERR_NONE;
    if (!err) err = file_allocate(reserve->file, whole);
    if (!err) reserve->size = whole;
    /* Truncate after a failed allocation, which may keep part of the space. An allocation can fail
     * despite enough free space, because that figure does not reflect quotas. */
    if (err && reserve->file != NULL && file_truncate(reserve->file, reserve->size))
        aof_reserve_fini(reserve);
    reserve->is_short = err == ERR_NO_SPACE;
}

bool aof_reserve_spend(struct aof_reserve *reserve, uint64_t size)
{
    if (reserve->size == 0) return false;
    ensure(reserve->file != NULL);
    reserve->size -= MIN(reserve->size, size + SLACK);
    if (file_truncate(reserve->file, reserve->size)) aof_reserve_fini(reserve);
    reserve->is_short = true;
    return true;
}

void aof_reserve_fini(struct aof_reserve *reserve)
{
    file_close(reserve->file);
    *reserve = (struct aof_reserve){ .file = NULL };
}
