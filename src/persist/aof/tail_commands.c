/* The writes after an offset, as plain commands. The replication stream is an AOF without
 * annotations, so the AOF's reader serves for both sources. */
#include "persist/aof/tail_commands.h"

#include "base/data_ping.h"
#include "base/memory.h"
#include "persist/entry_commands.h"
#include "resp/reply.h"

#define SLICE_BYTES (256 * KIB)

/* ---- bytes in memory, as a file that can only be read ---- */

struct stream_file {
    struct file file;
    struct buffer bytes;
};

static enum err stream_read(struct file *file, uint64_t offset, char *into, size_t capacity,
                            size_t *got)
{
    const struct buffer *bytes = &CONTAINER_OF(file, struct stream_file, file)->bytes;
    *got = offset < bytes->size ? MIN(capacity, bytes->size - (size_t)offset) : 0;
    if (*got > 0) memcpy(into, bytes->data + offset, *got);
    return ERR_NONE;
}

static void stream_close(struct file *file)
{
    struct stream_file *stream = CONTAINER_OF(file, struct stream_file, file);
    buffer_fini(&stream->bytes);
    memory_free(stream);
}

static const struct file_ops stream_ops = { .read = stream_read, .close = stream_close };

/* ---- the copy ---- */

struct tail_commands *tail_commands_of_increment(struct tail_range range, struct file *file,
                                                 uint64_t size)
{
    struct tail_commands *tail = memory_alloc(sizeof(*tail));
    *tail = (struct tail_commands){ .range = range, .file = file, .selected_db = -1 };
    tail->reader = aof_reader_create(file, 0, size, &tail->summary);
    return tail;
}

struct tail_commands *tail_commands_of_stream(struct tail_range range, struct buffer *stream,
                                              int db)
{
    struct stream_file *file = memory_alloc(sizeof(*file));
    *file = (struct stream_file){ .file.ops = &stream_ops, .bytes = *stream };
    *stream = (struct buffer){ 0 };
    struct tail_commands *tail = tail_commands_of_increment(range, &file->file, file->bytes.size);
    tail->summary.lineage.offset = range.from;
    tail->reader->run.db = db;
    tail->has_start = true;
    return tail;
}

void tail_commands_destroy(struct tail_commands *tail)
{
    if (tail == NULL) return;
    aof_reader_destroy(tail->reader);
    file_close(tail->file);
    buffer_fini(&tail->text);
    memory_free(tail);
}

/* The stream also carries messages, and what nodes tell their replicas. */
static bool is_write(size_t argc, const struct bytes *argv)
{
    static const char *const others[] = { "ping", "replconf", "cluster", "publish", "spublish" };
    for (size_t i = 0; i < COUNT_OF(others); i++)
        if (bytes_is_word(argv[0], others[i])) return ping_carries_index(argv, argc);
    return true;
}

static void close_transaction(struct tail_commands *tail)
{
    if (tail->transaction_end != 0) resp_write_words(&tail->text, "EXEC", NULL);
    tail->transaction_end = 0;
}

static void write_not_replayed(struct buffer *into, size_t argc, const struct bytes *argv)
{
    struct bytes *words = memory_alloc((argc + 1) * sizeof(*words));
    words[0] = BYTES("NOT-REPLAYED");
    memcpy(words + 1, argv, argc * sizeof(*words));
    resp_write_command(into, argc + 1, words);
    memory_free(words);
}

static void append(struct tail_commands *tail, uint64_t transaction_end, size_t argc,
                   const struct bytes *argv)
{
    int db = tail->reader->run.db;
    int32_t slot = tail->range.slot_of(tail->range.context, (uint32_t)db, argc, argv);
    if (slot < 0) transaction_end = 0; /* the error would abort the rest */
    if (transaction_end != tail->transaction_end || slot != tail->slot) close_transaction(tail);
    if (db != tail->selected_db) entry_commands_write_select((uint32_t)db, &tail->text);
    if (transaction_end != tail->transaction_end) resp_write_words(&tail->text, "MULTI", NULL);
    tail->selected_db = db;
    tail->transaction_end = transaction_end;
    tail->slot = slot;
    (slot < 0 ? write_not_replayed : resp_write_command)(&tail->text, argc, argv);
    tail->count++;
}

/* `end` is the offset behind the command. Returns false if the command is wanted, and cannot be
 * copied. */
static bool copy(struct tail_commands *tail, int64_t end, size_t argc, const struct bytes *argv)
{
    const struct aof_reader *reader = tail->reader;
    if (end <= tail->range.from || argc == 0 || !is_write(argc, argv)) return true;
    uint64_t transaction_end = reader->at < reader->transaction_end ? reader->transaction_end : 0;
    if (end > tail->range.to && (transaction_end == 0 || transaction_end != tail->wanted_end))
        return true;
    uint64_t size = tail->text.size;
    for (size_t i = 0; i < argc; i++) size += argv[i].size;
    if (!tail->has_start || reader->run.db < 0 || size > tail->range.size_max) return false;
    tail->wanted_end = transaction_end;
    append(tail, transaction_end, argc, argv);
    return true;
}

static bool copy_run(struct tail_commands *tail)
{
    const struct request_run *run = &tail->reader->run;
    int64_t start = tail->summary.lineage.offset - (int64_t)run->end[run->count - 1];
    const struct bytes *argv = run->argv;
    for (uint32_t i = 0; i < run->count; argv += run->argc[i++])
        if (!copy(tail, start + (int64_t)run->end[i], run->argc[i], argv)) return false;
    return true;
}

static enum tail_progress step(struct tail_commands *tail)
{
    struct aof_reader *reader = tail->reader;
    const struct snapshot_lineage *lineage = &tail->summary.lineage;
    bool is_copied = true;
    switch (aof_reader_next(reader)) {
    case AOF_READ_RUN: is_copied = copy_run(tail); break;
    case AOF_READ_COMMAND:
        is_copied = copy(tail, lineage->offset, reader->record.argc, reader->record.argv);
        break;
    case AOF_READ_ANNOTATION:
        tail->has_start |= lineage->is_known && lineage->offset <= tail->range.from;
        break;
    case AOF_READ_OTHER: break;
    case AOF_READ_END:
        close_transaction(tail);
        return tail->has_start && lineage->offset >= tail->range.to &&
                       tail->text.size <= tail->range.size_max
                   ? TAIL_COMPLETE
                   : TAIL_UNAVAILABLE;
    case AOF_READ_DAMAGE:
    case AOF_READ_ERROR: return TAIL_UNAVAILABLE;
    }
    return is_copied ? TAIL_GOES_ON : TAIL_UNAVAILABLE;
}

enum tail_progress tail_commands_read(struct tail_commands *tail)
{
    enum tail_progress progress = TAIL_GOES_ON;
    uint64_t until = tail->reader->at + SLICE_BYTES;
    while (progress == TAIL_GOES_ON && tail->reader->at < until) progress = step(tail);
    return progress;
}
