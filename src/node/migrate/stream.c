/* The stream of a slot export: encodes the snapshot as commands, and queues the changes.
 *
 * Both wait in spill queues, so a slow target costs disk space and some megabytes of memory, and no
 * key is evicted because of it. */
#include "node/migrate/stream.h"

#include "base/compress.h"
#include "base/ensure.h"
#include "base/test_hooks.h"
#include "node/migrate/jobs.h"
#include "persist/dump.h"
#include "persist/entry_commands.h"
#include "resp/reply.h"
#include "types/stream_groups.h"

#define SCRATCH_KEPT (64 * KIB)

static void select_db(struct slot_stream *stream, int64_t *selected, uint32_t db)
{
    if (*selected != db) entry_commands_write_select(db, &stream->scratch);
    *selected = db;
}

static size_t scratch_to(struct slot_stream *stream, struct output *queue)
{
    size_t size = stream->scratch.size;
    if (size > 0) output_append(queue, buffer_bytes(&stream->scratch));
    buffer_trim(&stream->scratch, SCRATCH_KEPT);
    return size;
}

static bool has_groups(const struct entry *entry)
{
    return entry_type(entry) == VALUE_STREAM && stream_group_count(entry_value(entry)) > 0;
}

/* Starts encoding a key as commands for the migration's target. Ordinary commands cannot recreate a
 * stream's consumer groups exactly: none sets a consumer's idle time, or makes a deleted entry
 * pending. So the groups are sent first, by RESTORE. */
static struct entry_commands *begin_key(struct slot_stream *stream,
                                        const struct snapshot_iterator_key *key)
{
    const struct entry *entry = key->entry;
    struct entry_commands *cursor =
        entry_commands_create_with(entry, key->reader, ITEMS_PER_COMMAND);
    if (!has_groups(entry)) return cursor;
    entry_commands_omit_groups(cursor);
    struct buffer payload = { 0 };
    dump_write_stream_groups(entry, &payload);
    struct bytes argv[] = { BYTES("RESTORE"), entry_key(entry), BYTES("0"),
                            buffer_bytes(&payload) };
    resp_write_command(&stream->scratch, COUNT_OF(argv), argv);
    buffer_fini(&payload);
    return cursor;
}

/* Queues a string that is too short for pieces by reference, without copying it. If the key is
 * written to before the string is sent, that write makes a copy. */
static size_t encode_shared(struct slot_stream *stream, const struct entry *entry,
                            struct shared *shared)
{
    struct scratch scratch;
    struct bytes text = entry_string(entry, &scratch);
    entry_commands_write_before_value(entry, &stream->scratch);
    size_t size = scratch_to(stream, &stream->front->back) + text.size;
    output_append_shared(&stream->front->back, shared, text);
    entry_commands_write_after_value(entry, &stream->scratch);
    return size + scratch_to(stream, &stream->front->back);
}

static size_t encode_key(struct snapshot_iterator_encoder *encoder,
                         const struct snapshot_iterator_key *key)
{
    struct slot_stream *stream = CONTAINER_OF(encoder, struct slot_stream, encoder);
    select_db(stream, &stream->front_db, key->db);
    struct shared *shared = entry_string_shared(key->entry);
    if (shared != NULL) return encode_shared(stream, key->entry, shared);
    if (has_groups(key->entry)) {
        struct entry_commands *cursor = begin_key(stream, key);
        while (entry_commands_next(cursor, &stream->scratch)) continue;
        entry_commands_destroy(cursor);
    } else {
        entry_commands_write(key->entry, &stream->scratch);
    }
    return scratch_to(stream, &stream->front->back);
}

static bool encode_piece(struct snapshot_iterator_encoder *encoder,
                         const struct snapshot_iterator_key *key, bool is_first)
{
    struct slot_stream *stream = CONTAINER_OF(encoder, struct slot_stream, encoder);
    select_db(stream, &stream->front_db, key->db);
    if (is_first) stream->cursor = begin_key(stream, key);
    bool has_more = true;
    while (has_more && stream->scratch.size < ITERATOR_PIECE_BYTES)
        has_more = entry_commands_next(stream->cursor, &stream->scratch);
    scratch_to(stream, &stream->front->back);
    if (has_more) return false;
    entry_commands_destroy(stream->cursor);
    stream->cursor = NULL;
    return true;
}

static enum err write_out(struct sink *sink, struct bytes bytes)
{
    output_append(CONTAINER_OF(sink, struct slot_stream, sink)->to, bytes);
    return ERR_NONE;
}

void slot_stream_init(struct slot_stream *stream, struct spill_queues *queues, bool is_packed)
{
    *stream = (struct slot_stream){ .encoder = { .key = encode_key, .piece = encode_piece },
                                    .sink.write = write_out,
                                    .front_db = -1,
                                    .changes_db = -1 };
    stream->front = spill_queue_open(queues);
    stream->changes = spill_queue_open(queues);
    if (is_packed) stream->packer = packer_create(PACKED_STREAM, CODEC_LZ4, &stream->sink);
}

void slot_stream_fini(struct slot_stream *stream)
{
    if (stream->cursor != NULL) entry_commands_destroy(stream->cursor);
    snapshot_iterator_drop(stream->iterator);
    packer_destroy(stream->packer);
    buffer_fini(&stream->scratch);
    spill_queue_close(stream->front);
    spill_queue_close(stream->changes);
}

void slot_stream_open(struct slot_stream *stream, struct keyspace *keyspace,
                      struct snapshot_iterator_options options)
{
    ensure(stream->iterator == NULL && stream->changes_size == 0);
    options.encoder = &stream->encoder;
    stream->iterator = snapshot_iterator_open(keyspace, &options);
}

uint64_t slot_stream_read(struct slot_stream *stream, size_t bytes)
{
    uint64_t before = snapshot_iterator_progress(stream->iterator).keys_done;
    bool is_complete = snapshot_iterator_read(stream->iterator, bytes);
    uint64_t keys = snapshot_iterator_progress(stream->iterator).keys_done - before;
    if (!is_complete) return keys;
    snapshot_iterator_drop(stream->iterator);
    stream->iterator = NULL;
    slot_job_write_syncslots(&stream->scratch, "SNAPSHOT-EOF", -1);
    scratch_to(stream, &stream->front->back);
    return keys;
}

void slot_stream_change(struct slot_stream *stream, int32_t db, struct bytes command)
{
    if (db >= 0) select_db(stream, &stream->changes_db, (uint32_t)db);
    stream->changes_size += scratch_to(stream, &stream->changes->back) + command.size;
    output_append(&stream->changes->back, command);
}

void slot_stream_add_message(struct slot_stream *stream, struct bytes command)
{
    bool is_behind = stream->iterator == NULL && spill_queue_size(stream->changes) > 0;
    output_append(is_behind ? &stream->changes->back : &stream->front->back, command);
}

static struct spill_queue *next_queue(const struct slot_stream *stream)
{
    bool is_front = spill_queue_size(stream->front) > 0 || stream->iterator != NULL;
    return is_front ? stream->front : stream->changes;
}

bool slot_stream_can_send(const struct slot_stream *stream)
{
    return spill_queue_is_readable(next_queue(stream));
}

void slot_stream_send(struct slot_stream *stream, struct output *to, size_t bytes)
{
    struct sink *sink = stream->packer != NULL ? stream->packer : &stream->sink;
    stream->to = to;
    while (bytes > 0 && slot_stream_can_send(stream)) {
        struct spill_queue *queue = next_queue(stream);
        struct bytes next = spill_queue_peek(queue);
        next.size = MIN(next.size, bytes);
        COVERAGE_MARK("target-gets-spilled-changes",
                      queue == stream->changes && queue->front.size > 0);
        enum err err = sink->write(sink, next);
        ensure(!err);
        spill_queue_consume(queue, next.size);
        stream->sent_size += next.size;
        bytes -= next.size;
    }
}

uint64_t slot_stream_waiting(const struct slot_stream *stream)
{
    return spill_queue_size(stream->front) + spill_queue_size(stream->changes);
}

uint64_t slot_stream_spilled(const struct slot_stream *stream)
{
    return stream->front->middle_size - stream->front->unwritten_size +
           stream->changes->middle_size - stream->changes->unwritten_size;
}
