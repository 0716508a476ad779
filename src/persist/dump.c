/* DUMP and RESTORE: one value between a type byte and a footer. */
#include "persist/dump.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "persist/internal.h"
#include "persist/rdb_skip.h"
#include "types/json/document.h"
#include "types/stream.h"
#include "types/stream_node.h"

#define FOOTER_SIZE (2 + RDB_CHECKSUM_SIZE)

struct buffer_sink {
    struct sink sink; /* first: what we are given is a pointer to it */
    struct buffer *buffer;
};

static enum err buffer_sink_write(struct sink *sink, struct bytes bytes)
{
    buffer_append(CONTAINER_OF(sink, struct buffer_sink, sink)->buffer, bytes);
    return ERR_NONE;
}

static void put_footer(struct rdb_writer *writer, int version)
{
    rdb_put_little(writer, (uint64_t)version, 2);
    rdb_flush(writer); /* what is summed ends here */
    rdb_put_little(writer, writer->crc, RDB_CHECKSUM_SIZE);
    rdb_flush(writer);
}

static enum err write_in(int version, enum back_length back_length, const struct entry *entry,
                         bool is_compressed, struct buffer *into)
{
    struct buffer_sink sink = { .sink = { .write = buffer_sink_write }, .buffer = into };
    struct rdb_writer writer;
    uint8_t number;
    enum err err = rdb_entry_number(entry, NULL, version, &number);
    if (err) return err;
    rdb_writer_init(&writer, &sink.sink, is_compressed, true);
    writer.back_length = back_length;
    rdb_put_byte(&writer, number);
    rdb_put_value(&writer, entry);
    put_footer(&writer, version);
    err = writer.err;
    rdb_writer_fini(&writer);
    return err;
}

enum err dump_write(const struct entry *entry, bool is_compressed, struct buffer *into)
{
    return write_in(SNAPSHOT_VERSION, BACK_LENGTH_NEWER, entry, is_compressed, into);
}

enum err dump_write_older(const struct entry *entry, bool is_compressed, struct buffer *into)
{
    return write_in(SNAPSHOT_VERSION, BACK_LENGTH_OLDER, entry, is_compressed, into);
}

bool dump_has_two_forms(const struct entry *entry)
{
    if (entry_type(entry) != VALUE_STREAM) return false;
    const struct stream *stream = entry_value(entry);
    struct id_place place = { 0 };
    struct stream_id id;
    const struct stream_node *node = stream_node_next(stream, true, &place, &id);
    while (node != NULL && !listpack_has_two_forms(stream_node_body(node)))
        node = stream_node_next(stream, false, &place, &id);
    return node != NULL;
}

enum err dump_write_portable(const struct entry *entry, struct buffer *into)
{
    enum err err = write_in(SNAPSHOT_VERSION_OLD, BACK_LENGTH_NEWER, entry, false, into);
    return err == ERR_UNSUPPORTED ? dump_write(entry, false, into) : err;
}

void dump_write_stream_groups(const struct entry *entry, struct buffer *into)
{
    struct buffer_sink sink = { .sink = { .write = buffer_sink_write }, .buffer = into };
    struct rdb_writer writer;
    rdb_writer_init(&writer, &sink.sink, false, true);
    rdb_put_byte(&writer, rdb_stream_number(entry, NULL));
    rdb_stream_put_groups(&writer, entry);
    put_footer(&writer, SNAPSHOT_VERSION_OLD);
    ensure(writer.err == ERR_NONE);
    rdb_writer_fini(&writer);
}

static uint64_t little(struct bytes bytes)
{
    uint64_t value = 0;
    for (size_t i = bytes.size; i-- > 0;) value = value << 8 | (uint8_t)bytes.data[i];
    return value;
}

int dump_version(struct bytes payload)
{
    return (int)little(bytes_of(payload.data + payload.size - FOOTER_SIZE, 2));
}

enum err dump_verify(struct bytes payload, bool is_relaxed, enum dump_checksum checksum)
{
    if (payload.size < FOOTER_SIZE) return ERR_CHECKSUM;
    if (!rdb_version_is_readable(dump_version(payload), is_relaxed)) return ERR_CHECKSUM;
    if (checksum == DUMP_CHECKSUM_IGNORED) return ERR_NONE;
    size_t summed = payload.size - RDB_CHECKSUM_SIZE;
    uint64_t stored = little(bytes_from(payload, summed));
    if (stored == 0 && checksum == DUMP_CHECKSUM_OPTIONAL_IN_REDIS &&
        snapshot_version_is_redis(dump_version(payload)))
        return ERR_NONE;
    return stored == crc64(0, bytes_of(payload.data, summed)) ? ERR_NONE : ERR_CHECKSUM;
}

bool dump_is_common(struct bytes payload)
{
    ensure(payload.size >= FOOTER_SIZE);
    int version = dump_version(payload);
    return version <= SNAPSHOT_VERSION_OLD || version == SNAPSHOT_VERSION;
}

bool dump_is_portable(struct bytes payload)
{
    if (dump_version(payload) <= SNAPSHOT_VERSION_OLD) return true;
    return dump_is_common(payload) && (uint8_t)payload.data[0] > RDB_TYPE_SHARED_LAST;
}

void dump_copy_portable(struct bytes payload, struct buffer *into)
{
    ensure(dump_version(payload) == SNAPSHOT_VERSION);
    ensure(!dump_is_portable(payload));
    struct buffer_sink sink = { .sink = { .write = buffer_sink_write }, .buffer = into };
    struct rdb_writer writer;
    rdb_writer_init(&writer, &sink.sink, false, true);
    rdb_put_bytes(&writer, bytes_of(payload.data, payload.size - FOOTER_SIZE));
    put_footer(&writer, SNAPSHOT_VERSION_OLD);
    ensure(writer.err == ERR_NONE);
    rdb_writer_fini(&writer);
}

static bool skip_whole(struct rdb_cursor *cursor, const char *layout)
{
    struct rdb_skip skip;
    enum rdb_token token = RDB_OK;
    rdb_skip_begin(&skip, layout);
    while (token == RDB_OK && !rdb_skip_is_done(&skip)) token = rdb_skip_step(&skip, cursor);
    return token == RDB_OK;
}

/* NULL if the payload names no type. Redis may put the key's metadata before it. */
static const struct rdb_codec *take_type(struct rdb_cursor *cursor, int version, bool *has_metadata)
{
    uint8_t number;
    if (rdb_take_byte(cursor, &number) != RDB_OK) return NULL;
    *has_metadata = rdb_is_key_metadata(version, number);
    if (*has_metadata &&
        (!skip_whole(cursor, RDB_LAYOUT_KEY_METADATA) || rdb_take_byte(cursor, &number) != RDB_OK))
        return NULL;
    return rdb_codec_at(version, number);
}

enum module_type dump_module_type(struct bytes payload)
{
    struct rdb_cursor cursor = { .input = bytes_of(payload.data, payload.size - FOOTER_SIZE) };
    bool has_metadata;
    const struct rdb_codec *codec = take_type(&cursor, dump_version(payload), &has_metadata);
    if (codec == NULL || rdb_take_module_codec(&cursor, &codec) != RDB_OK) return MODULE_NONE;
    return codec->module_type;
}

static enum err check_limits(const struct rdb_decoder *decoder, struct dump_outcome *outcome)
{
    if (decoder->codec->module_type != MODULE_JSON) return ERR_NONE;
    size_t size_max = decoder->rules->json_size_max;
    bool is_too_large = size_max != 0 && json_document_size(decoder->value.object) > size_max;
    outcome->is_too_deep = decoder->json_depth > decoder->rules->json_depth_max;
    return outcome->is_too_deep || is_too_large ? ERR_TOO_LARGE : ERR_NONE;
}

static enum err restore(struct keyspace *keyspace, const struct access *access,
                        const struct key *key, struct bytes payload, const struct put *put,
                        bool is_limited, struct dump_outcome *outcome)
{
    ensure(payload.size >= FOOTER_SIZE); /* dump_verify said so */
    struct rdb_decoder decoder = { .is_limited = is_limited };
    struct rdb_cursor cursor = { .input = bytes_of(payload.data, payload.size - FOOTER_SIZE) };
    struct dump_outcome unwanted;
    bool has_metadata = false;
    if (outcome == NULL) outcome = &unwanted;
    *outcome = (struct dump_outcome){ 0 };
    const struct rdb_codec *codec = take_type(&cursor, dump_version(payload), &has_metadata);
    if (codec == NULL || rdb_take_module_codec(&cursor, &codec) != RDB_OK) return ERR_MALFORMED;
    if (codec->step == NULL) {
        enum rdb_token named = rdb_take_unsupported_type(&cursor, codec, outcome->unsupported_type);
        return named == RDB_OK ? ERR_UNSUPPORTED : ERR_MALFORMED;
    }

    enum rdb_token token = RDB_OK;
    rdb_decoder_begin(&decoder, codec, keyspace_value_rules(keyspace));
    while (token == RDB_OK && !decoder.is_done) token = codec->step(&decoder, &cursor);
    if (token == RDB_OK && rdb_value_is_empty(&decoder.value)) token = RDB_BAD;
    enum err err = token == RDB_OK ? ERR_NONE : ERR_MALFORMED;
    if (!err && is_limited) err = check_limits(&decoder, outcome);
    /* The steps of a Bloom filter check its limits themselves, before they take its memory. */
    if (cursor.err == ERR_TOO_LARGE && MODULE_BIT(codec->module_type) & MODULES_BLOOM)
        err = ERR_TOO_LARGE;
    /* Bytes between the value and the footer are tolerated, as Valkey does. */
    if (!err) (void)rdb_value_put(&decoder.value, keyspace, access, key, put);
    outcome->losses = (struct snapshot_losses){ .key_metadata = has_metadata,
                                                .idempotency_records = decoder.idempotency_records,
                                                .released_entries = decoder.released_entries };
    outcome->has_two_forms = decoder.has_two_forms;
    rdb_decoder_fini(&decoder);
    return err;
}

enum err dump_restore(struct keyspace *keyspace, const struct access *access, const struct key *key,
                      struct bytes payload, const struct put *put, struct dump_outcome *outcome)
{
    return restore(keyspace, access, key, payload, put, false, outcome);
}

enum err dump_restore_limited(struct keyspace *keyspace, const struct access *access,
                              const struct key *key, struct bytes payload, const struct put *put,
                              struct dump_outcome *outcome)
{
    return restore(keyspace, access, key, payload, put, true, outcome);
}

static void write_libraries_in(int version, const struct bytes *codes, size_t count,
                               bool is_compressed, struct buffer *into)
{
    struct buffer_sink sink = { .sink = { .write = buffer_sink_write }, .buffer = into };
    struct rdb_writer writer;
    rdb_writer_init(&writer, &sink.sink, is_compressed, true);
    for (size_t i = 0; i < count; i++) {
        rdb_put_byte(&writer, RDB_FUNCTION);
        rdb_put_string(&writer, codes[i]);
    }
    put_footer(&writer, version);
    ensure(writer.err == ERR_NONE);
    rdb_writer_fini(&writer);
}

void dump_write_libraries(const struct bytes *codes, size_t count, bool is_compressed,
                          struct buffer *into)
{
    write_libraries_in(SNAPSHOT_VERSION, codes, count, is_compressed, into);
}

void dump_write_libraries_portable(const struct bytes *codes, size_t count, struct buffer *into)
{
    write_libraries_in(SNAPSHOT_VERSION_OLD, codes, count, false, into);
}

static const char *take_library(struct rdb_cursor *cursor, struct buffer *room, struct bytes *code)
{
    uint8_t opcode = 0;
    (void)rdb_take_byte(cursor, &opcode);
    if (opcode == RDB_FUNCTION_OLD) return "Pre-GA function format not supported";
    if (opcode != RDB_FUNCTION) return "given type is not a function";
    return rdb_take_string(cursor, room, code) == RDB_OK ? NULL : "Failed loading library payload";
}

const char *dump_read_libraries(struct bytes payload, size_t size_max, struct dump_libraries *into)
{
    ensure(payload.size >= FOOTER_SIZE);
    struct rdb_cursor cursor = { .input = bytes_of(payload.data, payload.size - FOOTER_SIZE) };
    struct buffer room = { 0 };
    const char *error = NULL;
    size_t capacity = 0;
    *into = (struct dump_libraries){ 0 };
    while (cursor.at < cursor.input.size) {
        struct bytes code;
        error = take_library(&cursor, &room, &code);
        if (error == NULL && into->texts.size + code.size + capacity * sizeof(code) > size_max)
            error = "libraries are larger than script-memory-limit";
        if (error != NULL) break;
        if (into->count == capacity) {
            capacity = MAX(8, 2 * capacity);
            into->codes = memory_realloc(into->codes, capacity * sizeof(code));
        }
        into->codes[into->count++].size = code.size;
        buffer_append(&into->texts, code);
    }
    buffer_fini(&room);
    buffer_append_byte(&into->texts, '\0'); /* so that empty ones have a place too */
    for (size_t i = 0, at = 0; i < into->count; at += into->codes[i++].size)
        into->codes[i].data = into->texts.data + at;
    return error;
}

void dump_libraries_fini(struct dump_libraries *libraries)
{
    memory_free(libraries->codes);
    buffer_fini(&libraries->texts);
}
