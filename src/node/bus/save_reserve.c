/* Disk space that is reserved for saving a file when the disk is full. A save frees a piece of the
 * reserve, and the space of the replaced file refills it. Only one piece is freed at a time,
 * because whatever has filled the disk may take it first. As a last resort the reserve's own file
 * is closed, which frees an inode and a descriptor. */
#include "node/bus/save_reserve.h"

#include "base/units.h"

#define PIECE_UNIT  (64 * KIB)
#define PIECE_COUNT 8

static uint64_t piece_size(size_t content_size)
{
    return (content_size / PIECE_UNIT + 1) * PIECE_UNIT;
}

static void shrink(struct save_reserve *reserve, uint64_t size)
{
    reserve->size = size;
    if (file_truncate(reserve->file, size)) save_reserve_fini(reserve);
}

static void grow(struct save_reserve *reserve, uint64_t size)
{
    if (reserve->file == NULL || size <= reserve->size) return;
    if (file_allocate(reserve->file, size))
        /* Shrink the file to its old size, because a failed allocation may keep some space. */
        shrink(reserve, reserve->size);
    else
        reserve->size = size;
}

static void open_if_closed(struct save_reserve *reserve, struct disk *disk, const char *name)
{
    if (reserve->file != NULL) return;
    struct buffer path = { 0 };
    buffer_printf(&path, "%s.reserve.tmp", name);
    buffer_append_byte(&path, '\0');
    if (disk_open(disk, path.data, DISK_CREATE, &reserve->file) || disk_remove(disk, path.data))
        save_reserve_fini(reserve);
    buffer_fini(&path);
}

bool save_is_short_of_resources(enum err err)
{
    return err == ERR_NO_SPACE || err == ERR_NO_FILES;
}

void save_reserve_fill(struct save_reserve *reserve, struct disk *disk, const char *name,
                       size_t content_size)
{
    open_if_closed(reserve, disk, name);
    uint64_t whole = PIECE_COUNT * piece_size(content_size);
    if (reserve->size >= whole || disk_room(disk, name).free < whole - reserve->size) return;
    grow(reserve, whole);
}

enum err save_reserve_replace(struct save_reserve *reserve, file_replacer replace,
                              struct disk *disk, const char *name, struct bytes content)
{
    uint64_t size_before = reserve->size;
    enum err err = replace(disk, name, content);
    while (err == ERR_NO_SPACE && reserve->size > 0) {
        shrink(reserve, reserve->size - MIN(reserve->size, piece_size(content.size)));
        err = replace(disk, name, content);
    }
    if (save_is_short_of_resources(err) && reserve->file != NULL) {
        save_reserve_fini(reserve);
        err = replace(disk, name, content);
        open_if_closed(reserve, disk, name);
    }
    grow(reserve, size_before);
    if (!err) save_reserve_fill(reserve, disk, name, content.size);
    return err;
}

void save_reserve_fini(struct save_reserve *reserve)
{
    file_close(reserve->file);
    *reserve = (struct save_reserve){ 0 };
}
