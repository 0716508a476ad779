/* Reading a file or standard input in slices. */
#include "tools/backup/input.h"

#include "base/ensure.h"
#include "os/disk.h"
#include "os/terminal.h"

#define KEPT_MAX (16 * MIB) /* room for a stream's header, and for a block of any compressor */

static enum err read_pipe(struct input *input)
{
    enum err err = terminal_read(&input->slice);
    if (err) return err == ERR_CLOSED ? ERR_NONE : err;
    if (input->kept.size > KEPT_MAX) input_forget(input);
    if (input->keeps) buffer_append(&input->kept, buffer_bytes(&input->slice));
    return ERR_NONE;
}

static enum err read_slice(struct byte_source *source, struct bytes *bytes)
{
    struct input *input = CONTAINER_OF(source, struct input, source);
    buffer_clear(&input->slice);
    char *room = buffer_reserve(&input->slice, BYTE_SOURCE_SLICE_SIZE);
    enum err err = input->file == NULL ? read_pipe(input)
                                       : file_read(input->file, input->offset, room,
                                                   BYTE_SOURCE_SLICE_SIZE, &input->slice.size);
    *bytes = buffer_bytes(&input->slice);
    input->offset += bytes->size;
    *input->done += bytes->size;
    return err;
}

static uint64_t skip(struct byte_source *source, uint64_t count)
{
    struct input *input = CONTAINER_OF(source, struct input, source);
    uint64_t size;
    if (input->file == NULL || file_size(input->file, &size) || size < input->offset) return 0;
    count = MIN(count, size - input->offset);
    input->offset += count;
    *input->done += count;
    return count;
}

void input_init(struct input *input, struct file *file, uint64_t *done)
{
    *input = (struct input){ .source = { .read = read_slice, .skip = skip },
                             .file = file,
                             .keeps = file == NULL };
    input->done = done;
}

void input_fini(struct input *input)
{
    archive_reader_destroy(input->archive);
    file_close(input->file);
    buffer_fini(&input->slice);
    buffer_fini(&input->kept);
    *input = (struct input){ 0 };
}

void input_rewind(struct input *input, bool reads_tar)
{
    ensure(input->file != NULL || input->archive == NULL);
    archive_reader_destroy(input->archive);
    input->offset = 0;
    input->archive = archive_reader_create(&input->source, reads_tar);
}

void input_forget(struct input *input)
{
    input->keeps = false;
    buffer_fini(&input->kept);
}

enum err input_spool(struct input *input)
{
    ensure(input->file == NULL);
    if (!input->keeps) return ERR_TOO_LARGE;
    struct file *file = NULL;
    enum err err = os_disk_open_temporary(&file);
    if (!err) err = file_append(file, buffer_bytes(&input->kept));
    input_forget(input);
    for (struct bytes bytes; !err;) {
        err = read_slice(&input->source, &bytes);
        if (err || bytes.size == 0) break;
        err = file_append(file, bytes);
    }
    input->file = file;
    return err;
}
