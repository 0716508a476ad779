/* The reader of an AOF file in command format. Ordinary commands are parsed many at a time,
 * directly from the read buffer; any other record is returned singly. The checksum is updated only
 * at a sync line or before the buffer is refilled, so that it is computed over long ranges. */
#include "persist/aof/reader.h"

#include "base/buffer_split.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "persist/entry_commands.h"

#define SECTOR_SIZE 512

struct aof_reader *aof_reader_create(struct file *file, uint64_t start, uint64_t end,
                                     struct aof_summary *summary)
{
    ensure(start <= end);
    struct aof_reader *reader = memory_alloc_zero(sizeof(*reader));
    reader->window = (struct aof_window){ .file = file, .end = end };
    reader->at = reader->checked_size = reader->tail.size = start;
    reader->run_max = RUN_REQUESTS;
    reader->summary = summary;
    return reader;
}

void aof_reader_destroy(struct aof_reader *reader)
{
    if (reader == NULL) return;
    buffer_fini(&reader->window.held);
    aof_record_fini(&reader->record);
    memory_free(reader);
}

enum err aof_has_preamble(struct file *file, const char *name, bool *has_preamble)
{
    char head[8];
    size_t got = 0;
    enum err err = file_read(file, 0, head, sizeof(head), &got);
    /* Recognize an RDB file by its name as well as its first bytes. A snapshot that has lost its
     * first bytes must not be taken for partly written commands. */
    const char *ending = strrchr(name, '.');
    *has_preamble = bytes_starts_with(bytes_of(head, got), BYTES("REDIS")) ||
                    bytes_starts_with(bytes_of(head, got), BYTES("VALKEY")) ||
                    (ending != NULL && strcmp(ending, ".rdb") == 0 && (got == 0 || head[0] != '*'));
    return err;
}

static void update_checksum(struct aof_reader *reader)
{
    struct bytes held = aof_window_at(&reader->window, reader->tail.size);
    ensure(reader->at - reader->tail.size <= held.size);
    aof_tail_add(&reader->tail, bytes_of(held.data, (size_t)(reader->at - reader->tail.size)));
}

/* ---- damage ------------------------------------------------------------------------------- */

/* If no checksum follows records that Eir wrote, their write was interrupted. A sector of zeros
 * among them may be data, or a sector that never reached the disk. */
static bool may_have_hole(struct aof_reader *reader)
{
    const struct aof_summary *summary = reader->summary;
    if ((!summary->lineage.is_known && summary->offset_min == 0) || !reader->has_id) return false;
    static const char zeros[SECTOR_SIZE] = { 0 };
    uint64_t first = (reader->unchecked_at + SECTOR_SIZE - 1) / SECTOR_SIZE * SECTOR_SIZE;
    for (uint64_t at = first; at + SECTOR_SIZE <= reader->at; at += SECTOR_SIZE) {
        reader->err = aof_window_hold(&reader->window, at, SECTOR_SIZE);
        if (reader->err) break;
        if (memcmp(aof_window_at(&reader->window, at).data, zeros, SECTOR_SIZE) == 0) return true;
    }
    return false;
}

static enum aof_step ended(struct aof_reader *reader)
{
    /* A run of zeros in the AOF may be real data, or a sector that a power cut left unwritten.
     * Since damage is not proven, keep the data. But forget their replication id and offset, so
     * that no partial resync builds on them. */
    if (may_have_hole(reader)) {
        reader->summary->lineage.is_known = false;
        reader->summary->offset_min = 0;
    }
    return reader->err ? AOF_READ_ERROR : AOF_READ_END;
}

static enum aof_step damaged(struct aof_reader *reader, struct aof_damage damage)
{
    damage.checked_size = reader->checked_size;
    damage.has_annotations = reader->has_annotations;
    reader->damage = damage;
    reader->err = aof_damage_classify(&reader->window, &reader->damage);
    bool keeps_all = reader->damage.verdict == AOF_TORN && reader->damage.valid_size == reader->at;
    if (!reader->err && keeps_all && may_have_hole(reader)) {
        /* Also truncate the AOF records that no checksum covers, unless they follow a SELECT:
         * another server may have written those. */
        if (reader->summary->lineage.is_known) reader->damage.valid_size = reader->unchecked_at;
        reader->summary->offset_min = 0;
    }
    return reader->err ? AOF_READ_ERROR : AOF_READ_DAMAGE;
}

/* Reports the record that was read last, at offset `at`, as damaged. */
static enum aof_step bad_record(struct aof_reader *reader, uint64_t at, enum aof_shape shape)
{
    enum aof_fault fault = shape == AOF_SHORT ? AOF_FAULT_SHORT : AOF_FAULT_FORMAT;
    if (at == reader->window.end) fault = AOF_FAULT_TRANSACTION;
    return damaged(reader, (struct aof_damage){ .fault = fault,
                                                .at = at,
                                                .end = at + reader->record.size,
                                                .valid_size = reader->at });
}

/* Handles a checksum mismatch in the AOF. Any of the bytes that the checksum covers may be the
 * damaged ones. The mismatch may come from a power cut only if some of those bytes were not
 * fsynced, and the checksum's line is still at the file offset where it was written. */
static enum aof_step bad_checksum(struct aof_reader *reader)
{
    const struct aof_annotation *annotation = &reader->annotation;
    bool may_be_torn = annotation->is_in_place && annotation->synced < reader->at;
    struct aof_damage damage = { .fault = AOF_FAULT_CHECKSUM,
                                 .at = reader->checked_size,
                                 .end = reader->at,
                                 .valid_size = reader->checked_size };
    if (may_be_torn) damage.valid_size = MAX(damage.valid_size, annotation->synced);
    enum aof_step step = damaged(reader, damage);
    if (annotation->kind == AOF_ANNOTATION_SYNC && !annotation->is_in_place &&
        reader->damage.verdict == AOF_TORN)
        reader->damage.verdict = AOF_IN_MIDDLE;
    return step;
}

/* ---- annotations ----------------------------------------------------------------------------- */

static void take_offset(struct aof_reader *reader)
{
    reader->has_annotations = true;
    reader->summary->lineage.offset = reader->annotation.offset;
    reader->summary->lineage.is_known = reader->has_id;
    reader->summary->offset_min = 0;
}

static void end_batch(struct aof_summary *summary)
{
    summary->acknowledged_offset = summary->checked_offset;
    summary->checked_offset = summary->lineage.written_offset;
}

static enum aof_step take_comment(struct aof_reader *reader)
{
    size_t size = (size_t)reader->record.size;
    /* Skip annotations inside a transaction, where Valkey may write a timestamp (#TS). */
    if (reader->at < reader->transaction_end) {
        reader->at += size;
        return AOF_READ_OTHER;
    }
    struct aof_annotation *annotation = &reader->annotation;
    *annotation = aof_annotation_parse(
        bytes_of(aof_window_at(&reader->window, reader->at).data, size), reader->at);
    switch (annotation->kind) {
    case AOF_ANNOTATION_COMMENT: break;
    case AOF_ANNOTATION_BROKEN: return bad_record(reader, reader->at, AOF_BAD);
    case AOF_ANNOTATION_TIME:
        aof_summary_set_time(reader->summary, annotation->wall_s);
        reader->is_stamped = true;
        break;
    case AOF_ANNOTATION_ID:
        aof_summary_set_id(reader->summary, annotation->id);
        reader->summary->lineage.db = annotation->db;
        reader->has_id = true;
        reader->unchecked_at = reader->at + size;
        take_offset(reader);
        break;
    case AOF_ANNOTATION_EPOCH: reader->summary->lineage.epoch = annotation->epoch; break;
    case AOF_ANNOTATION_REDIS:
        reader->summary->lineage.is_of_redis = annotation->is_of_redis;
        break;
    case AOF_ANNOTATION_HEARTBEAT:
        (void)bytes_to_text(annotation->heartbeat, reader->summary->heartbeat, AOF_HEARTBEAT_MAX);
        break;
    case AOF_ANNOTATION_OFFSET: take_offset(reader); break;
    case AOF_ANNOTATION_WRITE_END:
        if (annotation->checksum != reader->tail.checksum) return bad_checksum(reader);
        reader->checked_size = reader->unchecked_at = reader->at + size;
        end_batch(reader->summary);
        take_offset(reader);
        break;
    case AOF_ANNOTATION_SYNC:
        if (annotation->checksum != reader->tail.checksum || !annotation->is_in_place)
            return bad_checksum(reader);
        reader->checked_size = reader->unchecked_at = reader->at + size;
        end_batch(reader->summary);
        reader->tail =
            (struct aof_tail){ .size = reader->checked_size, .synced = annotation->synced };
        aof_summary_set_time(reader->summary, annotation->wall_s);
        /* Expect no timestamps after the annotation that marks an fsync: the next server to append
         * to the AOF may not write any. */
        reader->is_stamped = false;
        take_offset(reader);
        break;
    }
    reader->at += size;
    return AOF_READ_ANNOTATION;
}

/* ---- records ------------------------------------------------------------------------------ */

static void pass_records(struct aof_reader *reader, uint64_t size, uint32_t commands)
{
    struct aof_summary *summary = reader->summary;
    reader->at += size;
    summary->lineage.offset += (int64_t)size;
    summary->lineage.is_known = summary->lineage.is_known && reader->has_id;
    summary->lineage.written_offset = reader->has_id ? summary->lineage.offset : 0;
    summary->is_dated = reader->is_stamped;
    summary->commands += commands;
}

static bool record_is(const struct aof_record *record, const char *name)
{
    return record->argc > 0 && bytes_is_word(record->argv[0], name);
}

/* Reads the AOF record at offset `at` into reader->record. Checks its syntax, and that a SELECT has
 * a valid database number. */
static enum aof_shape read_record(struct aof_reader *reader, uint64_t at, int64_t *db)
{
    const struct aof_record *record = &reader->record;
    enum aof_shape shape;
    reader->err = aof_record_read(&reader->window, reader->at, at, &reader->record, &shape);
    if (reader->err || shape != AOF_COMMAND) return shape;
    if (!record_is(record, "select")) return AOF_COMMAND;
    bool is_valid =
        record->argc == 2 && number_parse(record->argv[1], db) && *db >= 0 && *db <= INT32_MAX;
    return is_valid ? AOF_COMMAND : AOF_BAD;
}

static enum aof_step take_multi(struct aof_reader *reader)
{
    uint64_t multi_size = reader->record.size;
    uint64_t at = reader->at + multi_size;
    do {
        int64_t db;
        enum aof_shape shape = read_record(reader, at, &db);
        if (reader->err) return AOF_READ_ERROR;
        if (shape == AOF_SHORT || shape == AOF_BAD || record_is(&reader->record, "multi"))
            return bad_record(reader, at, shape);
        at += reader->record.size;
    } while (!record_is(&reader->record, "exec"));
    reader->transaction_end = at;
    pass_records(reader, multi_size, 0);
    return AOF_READ_OTHER;
}

/* Reads the AOF record that lists the pinned databases. It does not advance the replication offset,
 * because this record is not part of the replication stream. */
static enum aof_step take_pinned(struct aof_reader *reader)
{
    struct bytes text = bytes_from(reader->record.argv[0], strlen(PINNED_RECORD));
    if (!database_set_parse(text, &reader->summary->pinned))
        return bad_record(reader, reader->at, AOF_BAD);
    reader->at += reader->record.size;
    return AOF_READ_OTHER;
}

static enum aof_step take_one(struct aof_reader *reader)
{
    const struct aof_record *record = &reader->record;
    int64_t db = -1;
    enum aof_shape shape = read_record(reader, reader->at, &db);
    if (reader->err) return AOF_READ_ERROR;
    if (shape == AOF_COMMENT) return take_comment(reader);
    if (shape != AOF_COMMAND) return bad_record(reader, reader->at, shape);
    if (record_is(record, "multi")) return take_multi(reader);
    if (record->argc == 1 && bytes_starts_with(record->argv[0], BYTES(PINNED_RECORD)))
        return take_pinned(reader);

    bool is_own = db >= 0 || record_is(record, "exec");
    pass_records(reader, record->size, is_own ? 0 : 1);
    if (db >= 0) {
        reader->summary->lineage.db = reader->run.db = (int)db;
        /* A SELECT may be the start of commands that another server has appended to this AOF. So
         * the replication offset counts as unknown until the next annotation states it
         * (annotations.h). */
        if (reader->summary->lineage.is_known)
            reader->summary->offset_min = reader->summary->lineage.offset - (int64_t)record->size;
        reader->summary->lineage.is_known = false;
    }
    if (is_own) return AOF_READ_OTHER;
    if (record->argc > RUN_ARGV || record->size >= BUFFER_SPLIT_MIN) return AOF_READ_COMMAND;
    memcpy(reader->run.argv, record->argv, record->argc * sizeof(*record->argv));
    reader->run.argc[0] = record->argc;
    reader->run.end[0] = (size_t)record->size;
    reader->run.count = 1;
    return AOF_READ_RUN;
}

/* Whether the AOF reader may have to handle a command itself. MULTI, EXEC and PINNED_RECORD have no
 * arguments, and SELECT is known by its name. */
static inline bool may_be_own(const struct bytes *argv, uint32_t argc)
{
    return argc == 1 || (argv[0].size == 6 && bytes_is_word(argv[0], "select"));
}

static bool take_run(struct aof_reader *reader)
{
    struct request_run *run = &reader->run;
    struct bytes held = aof_window_at(&reader->window, reader->at);
    size_t taken = 0;
    uint32_t words = 0;
    uint32_t count = 0;
    for (; count < reader->run_max && words + REQUEST_PLAIN_ARGC <= RUN_ARGV; count++) {
        uint32_t argc;
        size_t size = request_parse_plain(bytes_from(held, taken), run->argv + words, &argc);
        if (size == 0 || may_be_own(run->argv + words, argc)) break;
        taken += size;
        words += argc;
        run->argc[count] = argc;
        run->end[count] = taken;
    }
    run->count = count;
    if (count > 0) pass_records(reader, taken, count);
    return count > 0;
}

enum aof_step aof_reader_next(struct aof_reader *reader)
{
    reader->step_at = reader->at;
    if (take_run(reader)) return AOF_READ_RUN;
    update_checksum(reader);
    return reader->at == reader->window.end ? ended(reader) : take_one(reader);
}

bool aof_reader_split_off(struct aof_reader *reader, struct buffer *into)
{
    struct aof_window *window = &reader->window;
    size_t size = (size_t)reader->record.size;
    ensure(size == reader->at - reader->step_at);
    if (size < BUFFER_SPLIT_MIN || window->start != reader->step_at) return false;
    update_checksum(reader);
    buffer_split(&window->held, size, into);
    window->start = reader->at;
    enum aof_shape shape = aof_record_parse(buffer_bytes(into), &reader->record);
    ensure(shape == AOF_COMMAND);
    return true;
}
