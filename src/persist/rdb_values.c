/* Values: the decoder that runs a row of rdb_types.c, and a writer for each type that we store. */
#include "base/ensure.h"
#include "persist/internal.h"
#include "persist/rdb_bloom.h"
#include "persist/rdb_hash.h"
#include "persist/rdb_json.h"
#include "persist/rdb_list.h"
#include "persist/rdb_set.h"
#include "persist/rdb_zset.h"
#include "types/hash.h"
#include "types/string_reader.h"

enum rdb_token rdb_string_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &decoder->value.text);
    if (token != RDB_OK) return token;
    decoder->value.type = VALUE_STRING;
    decoder->is_done = true;
    return RDB_OK;
}

enum rdb_token rdb_take_listpack(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                 struct buffer *room, struct bytes *framed)
{
    struct buffer converted = { 0 };
    enum rdb_token token = rdb_take_string(cursor, room, framed);
    if (token != RDB_OK || !listpack_convert(*framed, BACK_LENGTH_NEWER, &converted)) return token;
    buffer_fini(room);
    *room = converted;
    *framed = buffer_bytes(room);
    decoder->has_two_forms = true;
    return RDB_OK;
}

void rdb_decoder_fini(struct rdb_decoder *decoder)
{
    rdb_decoder_drop(decoder);
    buffer_fini(&decoder->room);
    buffer_fini(&decoder->second);
    buffer_fini(&decoder->stack);
}

void rdb_decoder_begin(struct rdb_decoder *decoder, const struct rdb_codec *codec,
                       const struct value_rules *rules)
{
    ensure(codec->step != NULL);
    ensure(decoder->value.object == NULL);
    decoder->codec = codec;
    decoder->rules = rules;
    decoder->left = 0;
    decoder->phase = 0;
    decoder->inner_left = 0;
    decoder->outer_left = 0;
    decoder->parts[0] = decoder->parts[1] = NULL;
    decoder->base_ms = 0;
    decoder->is_skipping = false;
    decoder->skipped_size = 0;
    decoder->idempotency_records = decoder->released_entries = 0;
    decoder->is_done = decoder->has_two_forms = false;
    decoder->value = (struct rdb_value){ 0 };
}

void rdb_decoder_drop(struct rdb_decoder *decoder)
{
    if (decoder->value.object != NULL) value_destroy(decoder->value.type, decoder->value.object);
    decoder->value = (struct rdb_value){ 0 };
    decoder->codec = NULL;
}

bool rdb_value_is_empty(const struct rdb_value *value)
{
    return value->type != VALUE_STRING && value->object == NULL;
}

bool rdb_value_expire(struct rdb_value *value, time_ms wall_ms)
{
    struct hash *hash = value->object;
    if (value->type != VALUE_HASH || hash == NULL) return false;
    if (hash_expire(hash, wall_ms, SIZE_MAX, NULL, NULL) == 0 || hash_count(hash) > 0) return false;
    hash_destroy(hash);
    value->object = NULL;
    return true;
}

struct entry *rdb_value_put(struct rdb_value *value, struct keyspace *keyspace,
                            const struct access *access, const struct key *key,
                            const struct put *put)
{
    if (value->type == VALUE_STRING)
        return keyspace_put_string(keyspace, access, key, value->text, put);
    void *object = value->object;
    ensure(object != NULL);
    value->object = NULL;
    return keyspace_put_value(keyspace, access, key, value->type, object, put);
}

/* ---- writing ---- */

static uint8_t string_number(const struct entry *entry, const struct value_reader *reader)
{
    return RDB_TYPE_STRING;
}

/* If the string is to be compressed, the snapshot's writer does that (long_string.h). */
static bool string_put_piece(struct rdb_writer *writer, struct rdb_walk *walk)
{
    struct value_reader *reader = walk->reader;
    ensure(writer->chunks != NULL);
    if (!walk->is_begun && writer->is_compressed)
        chunks_append_marked(writer->chunks, CHUNK_STRING_SIZE,
                             bytes_of(&reader->count, sizeof(reader->count)));
    else if (!walk->is_begun)
        rdb_put_length(writer, reader->count);
    chunks_append_marked(writer->chunks, writer->is_compressed ? CHUNK_STRING_PIECE : CHUNK_BYTES,
                         string_reader_next(reader));
    return reader->left == 0;
}

static bool string_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    if (walk != NULL && walk->reader != NULL) return string_put_piece(writer, walk);
    struct scratch scratch;
    rdb_put_shared(writer, entry_string(entry, &scratch), entry_string_shared(entry));
    return true;
}

static const struct {
    uint8_t (*number)(const struct entry *entry, const struct value_reader *reader);
    bool (*put)(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);
} encoders[VALUE_TYPE_COUNT] = {
    [VALUE_STRING] = { string_number, string_put },
    [VALUE_HASH] = { rdb_hash_number, rdb_hash_put },
    [VALUE_LIST] = { rdb_list_number, rdb_list_put },
    [VALUE_SET] = { rdb_set_number, rdb_set_put },
    [VALUE_ZSET] = { rdb_zset_number, rdb_zset_put },
    [VALUE_STREAM] = { rdb_stream_number, rdb_stream_put },
    [VALUE_JSON] = { rdb_module_number, rdb_json_put },
    [VALUE_BLOOM] = { rdb_module_number, rdb_bloom_put },
};

enum err rdb_entry_number(const struct entry *entry, const struct value_reader *reader, int version,
                          uint8_t *number)
{
    enum value_type type = entry_type(entry);
    ensure(type < VALUE_TYPE_COUNT);
    if (encoders[type].number == NULL) return ERR_UNSUPPORTED;
    *number = encoders[type].number(entry, reader);
    /* The old version ends with the third form of streams. */
    if (version == SNAPSHOT_VERSION_OLD && *number > RDB_TYPE_SHARED_LAST) return ERR_UNSUPPORTED;
    return ERR_NONE;
}

bool rdb_put_piece(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    enum value_type type = entry_type(entry);
    ensure(encoders[type].put != NULL);
    bool is_last = encoders[type].put(writer, entry, walk);
    walk->is_begun = true;
    return is_last;
}

void rdb_put_value(struct rdb_writer *writer, const struct entry *entry)
{
    if (entry_type(entry) == VALUE_STRING) /* most keys, and clearing a walk costs as much again */
        string_put(writer, entry, NULL);
    else
        rdb_put_piece(writer, entry, &(struct rdb_walk){ 0 });
}

void rdb_walk_fini(struct rdb_walk *walk)
{
    memory_free(walk->list.unpacked);
}
