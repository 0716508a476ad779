/* Opening a backup: finds out what kind of input the user's paths name, and which parts it has. */
#include "tools/backup/internal.h"

#include "base/memory.h"
#include "os/disk.h"
#include "os/pipe_file.h"
#include "tools/backup/stream.h"

void backup_reader_fini(struct backup_reader *reader)
{
    for (size_t i = 0; reader->parts != NULL && i < reader->manifest.part_count; i++)
        buffer_fini(&reader->parts[i].text);
    backup_manifest_fini(&reader->manifest);
    memory_free(reader->parts);
    buffer_fini(&reader->warnings);
    buffer_fini(&reader->culprit);
    buffer_fini(&reader->why);
    memory_free(reader->directory);
    listing_fini(&reader->listing);
    input_fini(&reader->input);
    buffer_fini(&reader->root);
}

static bool locate(struct backup_reader *reader)
{
    if (reader->listing.is_full)
        return backup_reader_fail(reader, ERR_TOO_LARGE, "",
                                  "it has too many files. Name the directory of one backup");
    listing_sort(&reader->listing);
    return backup_locate(reader) && backup_check_skipped(reader);
}

/* ---- one file, or standard input ---- */

static bool fail_archive(struct backup_reader *reader, enum err err, const char *culprit)
{
    return backup_reader_fail(reader, err, culprit, "%s",
                              byte_source_why(archive_reader_content(reader->input.archive), err));
}

bool backup_reader_parse_member(struct backup_reader *reader, const char *name,
                                struct backup_manifest *manifest)
{
    struct buffer text = { 0 };
    enum err err = listing_read_content(archive_reader_content(reader->input.archive), &text);
    bool is_good = err ? fail_archive(reader, err, name)
                       : backup_locate_parse(reader, name, buffer_bytes(&text), manifest);
    buffer_fini(&text);
    return is_good;
}

static bool open_stream(struct backup_reader *reader, struct bytes header_path)
{
    buffer_append(&reader->root, member_path_directory(header_path));
    if (!backup_reader_parse_member(reader, BACKUP_HEADER_NAME, &reader->manifest)) return false;
    reader->index = SOURCE_MANIFEST;
    reader->is_chunked = reader->awaits_manifest = true;
    reader->parts = memory_alloc_zero(reader->manifest.part_count * sizeof(*reader->parts));
    return true;
}

/* Lists the files of a tar archive. This takes a separate pass, because the manifest or nodes.json
 * may be anywhere in the archive. */
static bool list_archive(struct backup_reader *reader)
{
    struct input *input = &reader->input;
    enum err err = reader->is_pipe ? input_spool(input) : ERR_NONE;
    if (err)
        return backup_reader_fail(reader, err, "",
                                  "this tar archive must be read twice, and cannot be copied to %s "
                                  "(%s). Set TMPDIR, or name a file",
                                  os_disk_temporary_directory(), err_text(err));
    reader->is_pipe = false;
    input_rewind(input, true);
    for (size_t ordinal = 0; !reader->listing.is_full; ordinal++) {
        struct archive_member member;
        err = archive_reader_next(input->archive, &member);
        if (err == ERR_CLOSED) break;
        if (err) return fail_archive(reader, err, "");
        if (member.path != NULL)
            listing_add_member(&reader->listing, &member, ordinal,
                               archive_reader_content(input->archive));
    }
    if (!locate(reader)) return false;
    /* A tar archive without its end marker may have lost its last files. Accept it only if it has a
     * manifest or nodes.json, from which any missing file would be noticed. */
    bool has_index = reader->index == SOURCE_MANIFEST || reader->index == SOURCE_NODES_JSON;
    if (has_index || !archive_reader_lacks_end(input->archive)) return true;
    return backup_reader_fail(reader, ERR_TRUNCATED, "", "the archive is cut short after a file");
}

static bool open_input(struct backup_reader *reader)
{
    struct archive_member member;
    enum err err;
    input_rewind(&reader->input, true);
    while ((err = archive_reader_next(reader->input.archive, &member)) == ERR_NONE) {
        if (member.path == NULL) {
            reader->index = SOURCE_ONE_FILE;
            return backup_locate_add_file(reader, listing_add(&reader->listing, BYTES_EMPTY));
        }
        struct bytes path = member_path_trim(member.path);
        if (!member.is_regular || member_path_is_ignored(path)) continue;
        if (bytes_equal(member_path_name(path), BYTES(BACKUP_HEADER_NAME)))
            return open_stream(reader, path);
        break;
    }
    return err && err != ERR_CLOSED ? fail_archive(reader, err, "") : list_archive(reader);
}

bool backup_reader_open_file(struct backup_reader *reader, struct file *file)
{
    *reader = (struct backup_reader){ .is_pipe = file == NULL };
    input_init(&reader->input, file, &reader->done);
    bool is_good = open_input(reader);
    input_forget(&reader->input);
    return is_good;
}

/* ---- paths ---- */

static bool open_named_files(struct backup_reader *reader, const char *const *paths, size_t count)
{
    reader->index = SOURCE_FILES;
    for (size_t i = 0; i < count; i++)
        if (listing_add(&reader->listing, bytes_text(paths[i])) == NULL)
            return backup_reader_fail(reader, ERR_TOO_LARGE, "", "too many files");
    for (size_t i = 0; i < count; i++)
        if (!backup_locate_add_file(reader, &reader->listing.files[i])) return false;
    return true;
}

static void warn_of_interrupted_move(struct backup_reader *reader)
{
    struct file *file;
    if (listing_open(&reader->listing, BACKUP_STAGING_NAME "/" BACKUP_MANIFEST_NAME, &file)) return;
    file_close(file);
    backup_reader_warn(reader, "A newer backup was being moved into place. It is whole in %s/%s",
                       reader->directory, BACKUP_STAGING_NAME);
}

/* Returns a copy of `path`, or its directory if it names an index file such as a manifest. An index
 * file stands for its directory, without the sub-directories. */
static char *directory_of(const char *path)
{
    if (!member_path_is_index(bytes_text(path))) return memory_copy_text(path);
    struct bytes directory = member_path_directory(bytes_text(path));
    return bytes_copy_text(directory.size > 0 ? directory : BYTES("."));
}

bool backup_reader_open(struct backup_reader *reader, struct disk *disk, const char *const *paths,
                        size_t count)
{
    *reader = (struct backup_reader){ .disk = disk };
    if (count > 1) return open_named_files(reader, paths, count);
    if (strcmp(paths[0], "-") == 0) return backup_reader_open_file(reader, NULL);
    reader->directory = directory_of(paths[0]);
    enum err err = listing_read_directory(&reader->listing, disk, reader->directory,
                                          member_path_is_index(bytes_text(paths[0])));
    if (reader->listing.directory != NULL) {
        warn_of_interrupted_move(reader);
        if (!err) return locate(reader);
        return backup_reader_fail(reader, err, "", "a sub-directory cannot be read: %s",
                                  err_text(err));
    }
    backup_reader_fini(reader);
    *reader = (struct backup_reader){ 0 };
    struct file *file;
    if (pipe_file_is_pipe(paths[0]))
        return backup_reader_fail(reader, ERR_INVALID, "",
                                  "it cannot be read. For a pipe, use - and standard input");
    err = disk_open(disk, paths[0], DISK_READ, &file);
    return err ? backup_reader_fail_err(reader, err, "") : backup_reader_open_file(reader, file);
}
