/* Reading the parts of a backup. Separate files are read several at a time; an archive is read
 * sequentially. */
#include "tools/backup/internal.h"

#include "base/ensure.h"
#include "base/text.h"
#include "tools/backup/stream.h"

/* The most bytes of a backup's text files that are kept in memory. Changes that an editor has made,
 * such as other line endings, can be undone only for files within this limit. */
#define TEXTS_SIZE_MAX (8 * MIB)
/* The most snapshot files that are read side by side, so that many primaries can load at once. */
#define FILES_MAX 32

struct pass {
    struct backup_reader *reader;
    const struct backup_consumer *consumer;
};

static bool is_snapshot(const struct pass *pass, size_t index)
{
    return pass->reader->manifest.parts[index].kind == BACKUP_PART_SNAPSHOT;
}

/* A backup's files other than snapshots are only checked, and only in the first pass over it. */
static bool is_wanted(const struct pass *pass, size_t index)
{
    const struct part_reading *part = &pass->reader->parts[index];
    if (part->has_ended) return false;
    if (!is_snapshot(pass, index)) return !part->was_read;
    return pass->consumer->wanted == NULL || pass->consumer->wanted[index];
}

/* Damage to a backup's file that a restore does not need is only a warning, and the rest of that
 * file is skipped. */
static bool fail_part(struct pass *pass, size_t index, enum err err, const char *why)
{
    struct backup_reader *reader = pass->reader;
    const char *name = reader->manifest.parts[index].name;
    if (why == NULL) why = err == ERR_INVALID ? "it is a link, or no regular file" : err_text(err);
    if (is_snapshot(pass, index)) return backup_reader_fail(reader, err, name, "%s", why);
    backup_reader_warn(reader, "%s: %s. A restore does not need this file.", name, why);
    reader->lacks_extras = reader->parts[index].has_ended = reader->parts[index].was_read = true;
    return true;
}

static const char *size_fault(const struct pass *pass, size_t index)
{
    const struct part_reading *part = &pass->reader->parts[index];
    if (text_is_utf16(buffer_bytes(&part->text))) return "it " TEXT_IS_UTF16;
    if (part->file != NULL) return "its size differs from that in the manifest";
    return part->size == 0 ? "it is missing"
                           : "its chunks do not add up to the size in the manifest";
}

/* Gives a text file the size and checksum that the manifest lists, if the file differs only by the
 * conversions of an editor or of a copy in text mode. */
static void undo_conversions(struct part_reading *part, const struct backup_part *entry)
{
    struct buffer clean = { 0 };
    if (part->text.size != part->size) return;
    backup_text_clean(buffer_bytes(&part->text), &clean);
    /* Drop the final newline of the cleaned text if the original file had none. */
    if (clean.size == entry->size + 1) clean.size--;
    if (clean.size == entry->size && backup_checksum(0, buffer_bytes(&clean)) == entry->checksum) {
        part->size = entry->size;
        part->checksum = entry->checksum;
    }
    buffer_fini(&clean);
}

static bool end_part(struct pass *pass, size_t index)
{
    struct backup_reader *reader = pass->reader;
    struct part_reading *part = &reader->parts[index];
    const struct backup_part *entry = &reader->manifest.parts[index];
    if (!is_snapshot(pass, index)) undo_conversions(part, entry);
    if (part->was_read && part->checksum != part->first_checksum)
        return fail_part(pass, index, ERR_CHECKSUM, "it has changed since it was checked");
    if (reader->index == SOURCE_MANIFEST && part->size != entry->size)
        return fail_part(pass, index, ERR_TRUNCATED, size_fault(pass, index));
    if (reader->index == SOURCE_MANIFEST && part->checksum != entry->checksum)
        return fail_part(pass, index, ERR_CHECKSUM,
                         "its checksum differs from that in the manifest");
    part->has_ended = part->was_read = true;
    part->first_checksum = part->checksum;
    return !is_snapshot(pass, index) || pass->consumer->end(pass->consumer->context, index);
}

/* Reads the next bytes of the backup's part `index` from `from`, which is a file or a chunk of one.
 * Sets `is_over` at the end of `from`, or if reading the part has failed. */
static bool read_piece(struct pass *pass, size_t index, struct byte_source *from, bool *is_over)
{
    struct backup_reader *reader = pass->reader;
    struct part_reading *part = &reader->parts[index];
    struct bytes bytes;
    enum err err = from->read(from, &bytes);
    *is_over = true;
    if (err) return fail_part(pass, index, err, from->why);
    if (bytes.size == 0) return true;
    part->size += bytes.size;
    bool is_kept = !is_snapshot(pass, index) && reader->text_size + bytes.size <= TEXTS_SIZE_MAX;
    if (is_kept) {
        buffer_append(&part->text, bytes);
        reader->text_size += bytes.size;
    }
    if (!is_kept && reader->index == SOURCE_MANIFEST && !reader->awaits_manifest &&
        part->size > reader->manifest.parts[index].size)
        return fail_part(pass, index, ERR_TRUNCATED, size_fault(pass, index));
    part->checksum = backup_checksum(part->checksum, bytes);
    *is_over = false;
    return !is_snapshot(pass, index) || pass->consumer->take(pass->consumer->context, index, bytes);
}

/* ---- files ---- */

static enum err open_listed(const struct backup_reader *reader, const struct listed_file *listed,
                            struct file **file)
{
    return reader->listing.directory != NULL
               ? listing_open(&reader->listing, listed->path, file)
               : disk_open(reader->disk, listed->path, DISK_READ, file);
}

/* Opens the next chunk file of a backup's part. A chunk may begin with any bytes, so only its file
 * name tells whether it is compressed. */
static enum err open_chunk(struct backup_reader *reader, size_t index, struct file **file,
                           bool *is_compressed)
{
    char name[BACKUP_CHUNK_NAME_MAX];
    backup_chunk_print_name((struct backup_chunk){ index, reader->parts[index].chunk_count++ },
                            name);
    enum err err = ERR_NOT_FOUND;
    for (size_t i = 0; err == ERR_NOT_FOUND && i < COUNT_OF(listing_suffixes); i++) {
        struct buffer path = { 0 };
        buffer_append(&path, buffer_bytes(&reader->root));
        buffer_printf(&path, "%s%s%c", name, listing_suffixes[i], '\0');
        err = listing_open(&reader->listing, path.data, file);
        buffer_fini(&path);
        *is_compressed = i > 0;
    }
    return err;
}

/* Opens the file of a backup part, or the next chunk of a part that is stored in several files.
 * Ends the part if no chunk is left. */
static bool open_next(struct pass *pass, size_t index, struct input *input)
{
    struct backup_reader *reader = pass->reader;
    const struct listed_file *listed = reader->parts[index].file;
    struct file *file = NULL;
    bool decompresses = true;
    enum err err = listed != NULL ? open_listed(reader, listed, &file)
                                  : open_chunk(reader, index, &file, &decompresses);
    if (err == ERR_NOT_FOUND && listed == NULL) return end_part(pass, index);
    if (err) return fail_part(pass, index, err, NULL);
    input_init(input, file, &reader->done);
    if (!decompresses) return true;
    struct archive_member member;
    input_rewind(input, false);
    err = archive_reader_next(input->archive, &member);
    return !err || fail_part(pass, index, err, archive_reader_content(input->archive)->why);
}

static bool step_file(struct pass *pass, size_t index, struct input *input)
{
    if (input->file == NULL) return open_next(pass, index, input);
    struct byte_source *from =
        input->archive != NULL ? archive_reader_content(input->archive) : &input->source;
    bool is_over;
    if (!read_piece(pass, index, from, &is_over)) return false;
    if (!is_over) return true;
    input_fini(input);
    return pass->reader->parts[index].file == NULL || !is_wanted(pass, index) ||
           end_part(pass, index);
}

static bool read_side_by_side(struct pass *pass, size_t first, size_t count)
{
    struct input inputs[FILES_MAX] = { 0 };
    bool is_good = true;
    for (bool has_more = true; is_good && has_more;) {
        has_more = false;
        for (size_t i = 0; is_good && i < count; i++) {
            if (!is_wanted(pass, first + i)) continue;
            has_more = true;
            is_good = step_file(pass, first + i, &inputs[i]);
        }
    }
    for (size_t i = 0; i < count; i++) input_fini(&inputs[i]);
    return is_good;
}

/* Sums the sizes of the backup's parts that are to be read. This opens their files, so a file that
 * cannot be opened is reported before any part is read. */
static bool measure_files(struct pass *pass)
{
    struct backup_reader *reader = pass->reader;
    for (size_t i = 0; i < reader->manifest.part_count; i++) {
        if (!is_wanted(pass, i)) continue;
        struct file *file = NULL;
        uint64_t size = reader->manifest.parts[i].size;
        const struct listed_file *listed = reader->parts[i].file;
        enum err err = listed != NULL ? open_listed(reader, listed, &file) : ERR_NONE;
        if (!err && file != NULL) err = file_size(file, &size);
        file_close(file);
        if (err && !fail_part(pass, i, err, NULL)) return false;
        reader->total += size;
    }
    return true;
}

static bool read_files(struct pass *pass)
{
    size_t count = pass->reader->manifest.part_count;
    if (!measure_files(pass)) return false;
    for (size_t first = 0; first < count; first += FILES_MAX)
        if (!read_side_by_side(pass, first, MIN(count - first, FILES_MAX))) return false;
    return true;
}

/* ---- an archive ---- */

static bool read_member(struct pass *pass, size_t index, bool decompresses)
{
    struct byte_source *from = archive_reader_content(pass->reader->input.archive);
    struct archive_reader *inner = decompresses ? archive_reader_create(from, false) : NULL;
    bool is_good = true, is_over = false;
    if (inner != NULL) {
        struct archive_member member;
        enum err err = archive_reader_next(inner, &member);
        from = archive_reader_content(inner);
        is_over = err != ERR_NONE;
        if (err) is_good = fail_part(pass, index, err, from->why);
    }
    while (is_good && !is_over) is_good = read_piece(pass, index, from, &is_over);
    archive_reader_destroy(inner);
    return is_good;
}

static bool read_whole_part(struct pass *pass, size_t index, bool decompresses)
{
    if (!pass->reader->parts[index].file->is_regular)
        return fail_part(pass, index, ERR_INVALID, NULL);
    return read_member(pass, index, decompresses) &&
           (!is_wanted(pass, index) || end_part(pass, index));
}

static bool read_chunk(struct pass *pass, struct backup_chunk chunk, bool decompresses)
{
    struct backup_reader *reader = pass->reader;
    if (chunk.part_index >= reader->manifest.part_count)
        return backup_reader_fail(reader, ERR_MALFORMED, "",
                                  "it has a chunk of a part that it does not list");
    struct part_reading *part = &reader->parts[chunk.part_index];
    if (part->file != NULL || !is_wanted(pass, chunk.part_index)) return true;
    if (chunk.number != part->chunk_count++)
        return fail_part(pass, chunk.part_index, ERR_MALFORMED,
                         "a chunk is missing or out of order. If the stream was packed again, "
                         "unpack it and name the directory");
    return read_member(pass, chunk.part_index, decompresses);
}

static bool read_manifest(struct backup_reader *reader)
{
    struct backup_manifest manifest = { 0 };
    bool is_good = backup_reader_parse_member(reader, BACKUP_MANIFEST_NAME, &manifest);
    if (is_good && !backup_stream_complete_header(&reader->manifest, &manifest))
        is_good = backup_reader_fail(reader, ERR_MALFORMED, "",
                                     "its header and its manifest list different parts");
    backup_manifest_fini(&manifest);
    reader->awaits_manifest = false;
    return is_good;
}

/* Reads a member of a backup stream. `is_first`: the archive was neither listed nor read before. */
static bool read_of_stream(struct pass *pass, struct bytes path, bool is_first)
{
    struct backup_reader *reader = pass->reader;
    struct bytes plain = member_path_plain(path), name = member_path_name(plain);
    struct backup_chunk chunk;
    if (member_path_is_ignored(path)) return true;
    bool is_in_root = bytes_equal(member_path_directory(path), buffer_bytes(&reader->root));
    if (is_in_root && backup_chunk_parse_name(name, &chunk))
        return read_chunk(pass, chunk, plain.size < path.size);
    if (!is_first || !bytes_equal(name, BYTES(BACKUP_MANIFEST_NAME))) return true;
    if (is_in_root && reader->awaits_manifest) return read_manifest(reader);
    return backup_reader_fail(reader, ERR_MALFORMED, "", "it holds several backups");
}

/* Returns the index of the part that an archive's member is, or part_count if it is none. */
static size_t part_of_member(const struct backup_reader *reader, size_t ordinal)
{
    size_t index = 0;
    for (; index < reader->manifest.part_count; index++)
        if (reader->parts[index].file != NULL && reader->parts[index].file->ordinal == ordinal)
            break;
    return index;
}

static bool read_members(struct pass *pass)
{
    struct backup_reader *reader = pass->reader;
    struct archive_reader *archive = reader->input.archive;
    bool is_first = reader->awaits_manifest;
    for (size_t ordinal = 0;; ordinal++) {
        struct archive_member member;
        enum err err = archive_reader_next(archive, &member);
        if (err == ERR_CLOSED) return true;
        if (err)
            return backup_reader_fail(reader, err, "", "%s",
                                      byte_source_why(archive_reader_content(archive), err));
        size_t index = part_of_member(reader, ordinal);
        if (index < reader->manifest.part_count) {
            if (is_wanted(pass, index) && !read_whole_part(pass, index, member.path != NULL))
                return false;
        } else if (reader->is_chunked && member.path != NULL && member.is_regular) {
            if (!read_of_stream(pass, member_path_trim(member.path), is_first)) return false;
        }
    }
}

static bool read_archive(struct pass *pass)
{
    struct backup_reader *reader = pass->reader;
    if (!reader->is_pipe) {
        input_rewind(&reader->input, true);
        if (file_size(reader->input.file, &reader->total)) reader->total = 0;
    }
    /* Opening a pipe has already read up to the start of its only file, or past the header of a
     * backup stream, so reading goes on from there. */
    if (reader->is_pipe && !reader->is_chunked) return read_whole_part(pass, 0, false);
    if (!read_members(pass)) return false;
    if (reader->awaits_manifest)
        return backup_reader_fail(reader, ERR_TRUNCATED, "", "it ends before its manifest");
    for (size_t i = 0; i < reader->manifest.part_count; i++)
        if (is_wanted(pass, i) && !end_part(pass, i)) return false;
    return true;
}

bool backup_reader_read(struct backup_reader *reader, const struct backup_consumer *consumer)
{
    struct pass pass = { .reader = reader, .consumer = consumer };
    reader->done = reader->total = 0;
    for (size_t i = 0; i < reader->manifest.part_count; i++) {
        struct part_reading *part = &reader->parts[i];
        ensure(!(reader->is_pipe && part->was_read));
        part->chunk_count = part->size = part->checksum = 0;
        part->has_ended = false;
    }
    return reader->input.archive != NULL ? read_archive(&pass) : read_files(&pass);
}
