/* Files that are kept beside a saved file, so that it can still be replaced when the disk is full.
 *
 * Freeing space for a new file is not enough: whatever has filled the disk may take it first, and
 * on ext4 it goes back to the share of root, if root has used that. So a save overwrites one of
 * these files, in blocks that the node already owns, and exchanges it with the saved file. The
 * replaced file then serves a later save, and the reserve is not used up.
 *
 * A file must be cut to the size of its content, and loses its other blocks. So there are several,
 * and the smallest that suffices is used. */
#include "node/bus/save_reserve.h"

#include "base/memory.h"
#include "base/units.h"

#define PIECE_UNIT (128 * KIB)
/* The metadata file holds one version of the metadata or two. Each of these sizes may be saved
 * twice in a row, which takes two files of each. With the saved file, one more is left for
 * growth. */
#define PIECE_COUNT 4

struct reserve_piece {
    char *name; /* owned */
    uint64_t size;
};

static char *piece_name_create(const char *name, size_t index)
{
    struct buffer path = { 0 };
    buffer_printf(&path, "%s.reserve-%zu", name, index);
    buffer_append_byte(&path, '\0');
    return path.data;
}

bool save_is_short_of_resources(enum err err)
{
    return err == ERR_NO_SPACE || err == ERR_NO_FILES;
}

/* ---- filling ---- */

/* The piece is private, because it may come to hold secrets. It takes the mode of the saved file
 * together with its name. */
static enum err piece_make(struct disk *disk, const char *name, size_t index, uint64_t size)
{
    char *path = piece_name_create(name, index);
    struct file *file;
    (void)!disk_remove(disk, path);
    enum err err = disk_create_like(disk, path, NULL, &file);
    if (!err) err = file_allocate(file, size);
    file_close(file);
    memory_free(path);
    return err;
}

static void release_descriptor(struct save_reserve *reserve)
{
    file_close(reserve->file);
    reserve->file = NULL;
}

static void hold_descriptor(struct save_reserve *reserve, struct disk *disk, const char *name)
{
    for (size_t i = 0; i < PIECE_COUNT && reserve->file == NULL; i++) {
        char *path = piece_name_create(name, i);
        (void)!disk_open(disk, path, DISK_READ, &reserve->file);
        memory_free(path);
    }
}

void save_reserve_fill(struct save_reserve *reserve, struct disk *disk, const char *name,
                       size_t content_size)
{
    uint64_t size = (2 * (uint64_t)content_size / PIECE_UNIT + 1) * PIECE_UNIT;
    /* Without room, the pieces stay as they are, even those of an earlier process. */
    if (reserve->size < size && disk_room(disk, name).free >= PIECE_COUNT * size) {
        release_descriptor(reserve);
        bool is_short = false;
        for (size_t i = 0; i < PIECE_COUNT && !is_short; i++)
            is_short = save_is_short_of_resources(piece_make(disk, name, i, size));
        /* Any other error would only repeat, as where the file system cannot allocate. */
        if (!is_short) reserve->size = size;
    }
    hold_descriptor(reserve, disk, name);
}

/* ---- saving ---- */

/* Lists the pieces that exist, smallest first. Returns their number. */
static size_t pieces_list(struct disk *disk, const char *name,
                          struct reserve_piece pieces[PIECE_COUNT])
{
    size_t count = 0;
    for (size_t i = 0; i < PIECE_COUNT; i++) {
        struct reserve_piece piece = { .name = piece_name_create(name, i) };
        struct file *file;
        enum err err = disk_open(disk, piece.name, DISK_READ, &file);
        if (!err) err = file_size(file, &piece.size);
        file_close(file);
        if (err) {
            memory_free(piece.name);
            continue;
        }
        size_t at = count++;
        for (; at > 0 && pieces[at - 1].size > piece.size; at--) pieces[at] = pieces[at - 1];
        pieces[at] = piece;
    }
    return count;
}

static enum err save_in_piece(struct disk *disk, const char *piece, const char *name,
                              struct bytes content)
{
    /* If the last exchange was not synced, a power cut could give the piece its old name back, and
     * show the saved file half overwritten. */
    enum err err = disk_sync_name(disk, name);
    if (err) return err;
    struct file *file;
    err = disk_open(disk, piece, DISK_OVERWRITE, &file);
    if (!err) err = file_append(file, content);
    if (!err) err = file_truncate(file, content.size);
    if (!err) err = file_sync(file);
    file_close(file);
    return err ? err : disk_exchange(disk, piece, name);
}

static enum err save_without_room(file_replacer replace, struct disk *disk, const char *name,
                                  struct bytes content)
{
    struct reserve_piece pieces[PIECE_COUNT];
    size_t count = pieces_list(disk, name, pieces);
    enum err err = ERR_NO_SPACE;
    /* Only an attempt shows whether the blocks of a piece suffice. */
    for (size_t i = 0; i < count && err == ERR_NO_SPACE; i++) {
        err = save_in_piece(disk, pieces[i].name, name, content);
        if (err && err != ERR_IO) err = ERR_NO_SPACE; /* it may be another user's, or a link */
    }
    /* A file system that copies on write, such as btrfs, needs free space even to overwrite. */
    for (size_t left = count; left > 0 && err == ERR_NO_SPACE; left--)
        if (!disk_remove(disk, pieces[left - 1].name)) err = replace(disk, name, content);
    for (size_t i = 0; i < count; i++) memory_free(pieces[i].name);
    return err;
}

enum err save_reserve_replace(struct save_reserve *reserve, file_replacer replace,
                              struct disk *disk, const char *name, struct bytes content)
{
    enum err err = replace(disk, name, content);
    if (!err) save_reserve_fill(reserve, disk, name, content.size);
    if (!save_is_short_of_resources(err)) return err;

    release_descriptor(reserve);
    if (err == ERR_NO_FILES) err = replace(disk, name, content);
    if (err == ERR_NO_SPACE) {
        reserve->size = 0;
        err = save_without_room(replace, disk, name, content);
    }
    hold_descriptor(reserve, disk, name);
    return err;
}

void save_reserve_fini(struct save_reserve *reserve)
{
    release_descriptor(reserve);
    reserve->size = 0;
}
