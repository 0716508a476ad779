/* The redo file. See redo.h.
 *
 *   | sequence of the increment 20 | offset in it 20 | records and annotations |
 *
 * Both numbers are decimal, with spaces before them. */
#include "persist/aof/redo.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/number.h"
#include "persist/aof/directory.h"
#include "persist/aof/record.h"
#include <stdio.h>

#define NUMBER_SIZE 20
#define HEAD_SIZE   ((size_t)2 * NUMBER_SIZE)

struct aof_path aof_redo_path(const struct aof_location *location)
{
    return aof_temporary_path(location, "redo");
}

enum err aof_redo_create(const struct aof_location *location, const struct aof_manifest *manifest,
                         uint64_t offset, struct file **redo)
{
    const struct aof_part *last = aof_manifest_last_increment(manifest);
    ensure(last != NULL);
    char head[HEAD_SIZE + 1];
    snprintf(head, sizeof(head), "%20lld%20llu", (long long)last->sequence,
             (unsigned long long)offset);
    enum err err = disk_open(location->disk, aof_redo_path(location).text, DISK_CREATE, redo);
    return err ? err : file_append(*redo, bytes_of(head, HEAD_SIZE));
}

static bool parse_number(const char *field, uint64_t *number)
{
    size_t spaces = 0;
    while (spaces < NUMBER_SIZE && field[spaces] == ' ') spaces++;
    return number_parse_unsigned(bytes_of(field + spaces, NUMBER_SIZE - spaces), number);
}

static bool parse_head(struct bytes head, const struct aof_part *last, uint64_t *offset)
{
    uint64_t sequence;
    return head.size >= HEAD_SIZE && parse_number(head.data, &sequence) &&
           sequence == (uint64_t)last->sequence && parse_number(head.data + NUMBER_SIZE, offset);
}

static enum err open_window(struct disk *disk, const char *path, enum disk_mode mode,
                            struct aof_window *window)
{
    enum err err = disk_open(disk, path, mode, &window->file);
    return err ? err : file_size(window->file, &window->end);
}

static void close_window(struct aof_window *window)
{
    file_close(window->file);
    buffer_fini(&window->held);
}

/* Finishes an interrupted copy of records from the redo file, which holds them while they are
 * rewritten, to the AOF increment. Bytes that the increment already has are compared, and the rest
 * are appended. */
static enum err copy_rest(struct aof_window *redo, struct aof_window *increment, uint64_t offset)
{
    ensure(offset <= increment->end);
    for (uint64_t at = HEAD_SIZE; at < redo->end;) {
        enum err err = aof_window_hold(redo, at, 1);
        if (err) return err;
        struct bytes piece = aof_window_at(redo, at);
        if (offset < increment->end) {
            err = aof_window_hold(increment, offset, 1);
            struct bytes present = aof_window_at(increment, offset);
            piece.size = present.size = MIN(piece.size, present.size);
            if (!err && !bytes_equal(piece, present)) return ERR_NONE;
        } else {
            err = file_append(increment->file, piece);
        }
        if (err) return err;
        at += piece.size;
        offset += piece.size;
    }
    if (offset > increment->end)
        log_notice("Appended %llu bytes from the redo file to the AOF",
                   (unsigned long long)(offset - increment->end));
    return ERR_NONE;
}

enum err aof_redo_apply(const struct aof_location *location, const struct aof_manifest *manifest)
{
    const struct aof_part *last = aof_manifest_last_increment(manifest);
    if (last == NULL) return ERR_NONE;
    struct aof_window redo = { 0 }, increment = { 0 };
    enum err err = open_window(location->disk, aof_redo_path(location).text, DISK_READ, &redo);
    if (err == ERR_NOT_FOUND) return ERR_NONE;
    if (!err) err = aof_window_hold(&redo, 0, HEAD_SIZE);
    uint64_t offset;
    /* Redo no writes if AOF files are missing: opening a missing increment would create it, and
     * hide its loss from the loader. */
    if (!err && parse_head(aof_window_at(&redo, 0), last, &offset) &&
        !aof_directory_lacks_files(location, manifest)) {
        err = open_window(location->disk, aof_path(location, last->name).text, DISK_APPEND,
                          &increment);
        if (!err && offset <= increment.end) err = copy_rest(&redo, &increment, offset);
    }
    close_window(&increment);
    close_window(&redo);
    return err;
}
