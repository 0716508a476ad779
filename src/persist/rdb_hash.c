/* Hashes in snapshots: field by field, with times or without, as a listpack, and in the two packed
 * forms of older versions.
 *
 * A hash that comes field by field is built as if HSET had been called, so it takes the form that
 * the rules of this process want. Packed forms become listpack bodies; a field may be in one once
 * only, which large ones are asked while their table is built. */
#include "persist/rdb_hash.h"
#include "base/ensure.h"
#include "persist/ziplist.h"
#include "types/hash.h"
#include "types/listpack.h"

static const char twice[] = "a hash with the same field twice";

static enum rdb_token begin_fields(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    enum rdb_token token = rdb_take_length(cursor, &decoder->left);
    if (token != RDB_OK) return token;
    decoder->phase = 1;
    decoder->value.type = VALUE_HASH;
    decoder->is_done = decoder->left == 0;
    return RDB_OK;
}

enum rdb_token rdb_hash_put_field(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                  struct bytes field, struct bytes value, time_ms expiry_ms)
{
    struct hash *hash = decoder->value.object;
    bool is_first = hash == NULL;
    if (is_first) {
        hash = hash_create();
        if (decoder->left > decoder->rules->hash_max_listpack_entries)
            hash_expect(&hash, decoder->rules, SIZE_MAX);
    }
    enum hash_put_result result =
        hash_put(&hash, decoder->rules, field, value, HASH_SEES_ALL, expiry_ms);
    decoder->value.object = hash;
    if (result != HASH_ADDED) return rdb_bad(cursor, ERR_MALFORMED, twice);
    if (is_first) hash_reserve(hash, MIN(decoder->left, RDB_RESERVE_MAX));
    decoder->is_done = --decoder->left == 0;
    return RDB_OK;
}

static enum rdb_token take_fields(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                  bool has_times)
{
    struct bytes field, value;
    uint64_t time = (uint64_t)HASH_EXPIRY_NONE;
    if (decoder->phase == 0) return begin_fields(decoder, cursor);
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &field);
    if (token == RDB_OK) token = rdb_take_string(cursor, &decoder->second, &value);
    if (token == RDB_OK && has_times) token = rdb_take_little(cursor, sizeof(time), &time);
    if (token != RDB_OK) return token;
    time_ms expiry_ms = (time_ms)time;
    if (expiry_ms < HASH_EXPIRY_NONE)
        return rdb_bad(cursor, ERR_MALFORMED, "a hash field with a negative expiry time");
    return rdb_hash_put_field(decoder, cursor, field, value, expiry_ms);
}

enum rdb_token rdb_hash_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    return take_fields(decoder, cursor, false);
}

enum rdb_token rdb_hash_times_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    return take_fields(decoder, cursor, true);
}

/* ---- Redis's forms with field expiry ----
 *
 *   22  | count | time, field, value ... |            the time is a length; 0: none
 *   24  | base 8 | count | delta, field, value ... |  the time is base + delta - 1; delta 0: none
 *   23  | listpack of field, value, time ... |        0: none
 *   25  | hint 8 | the same listpack |                the hint may be stale, and is not used */

#define REDIS_EXPIRY_MAX_MS ((UINT64_C(1) << 48) - 1)

static const char bad_time[] = "a hash field with an invalid expiry time";

static enum rdb_token take_redis_field(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes field, value;
    uint64_t delta;
    enum rdb_token token = rdb_take_length(cursor, &delta);
    if (token == RDB_OK) token = rdb_take_string(cursor, &decoder->room, &field);
    if (token == RDB_OK) token = rdb_take_string(cursor, &decoder->second, &value);
    if (token != RDB_OK) return token;
    if (delta == 0) return rdb_hash_put_field(decoder, cursor, field, value, HASH_EXPIRY_NONE);
    uint64_t time = decoder->base_ms + delta - 1;
    if (time > REDIS_EXPIRY_MAX_MS) return rdb_bad(cursor, ERR_MALFORMED, bad_time);
    return rdb_hash_put_field(decoder, cursor, field, value, (time_ms)time);
}

enum rdb_token rdb_hash_redis_absolute_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase != 0) return take_redis_field(decoder, cursor);
    decoder->base_ms = 1; /* makes each delta the time itself */
    return begin_fields(decoder, cursor);
}

enum rdb_token rdb_hash_redis_relative_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase != 0) return take_redis_field(decoder, cursor);
    enum rdb_token token = rdb_take_little(cursor, 8, &decoder->base_ms);
    return token == RDB_OK ? begin_fields(decoder, cursor) : token;
}

static enum rdb_token take_triple(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                  struct bytes body, size_t *at)
{
    struct listpack_item field, value, time;
    struct scratch field_scratch, value_scratch;
    *at = listpack_read(body, *at, &field);
    *at = listpack_read(body, *at, &value);
    *at = listpack_read(body, *at, &time);
    if (!time.is_integer || (uint64_t)time.integer > REDIS_EXPIRY_MAX_MS)
        return rdb_bad(cursor, ERR_MALFORMED, bad_time);
    return rdb_hash_put_field(decoder, cursor, listpack_text(&field, &field_scratch),
                              listpack_text(&value, &value_scratch),
                              time.integer == 0 ? HASH_EXPIRY_NONE : time.integer);
}

enum rdb_token rdb_hash_redis_triples_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes framed, body;
    size_t count;
    enum rdb_token token = rdb_take_listpack(decoder, cursor, &decoder->room, &framed);
    if (token != RDB_OK) return token;
    if (!listpack_open(framed, &body, &count) || count % 3 != 0)
        return rdb_bad(cursor, ERR_MALFORMED, "a hash with an invalid listpack");
    decoder->value.type = VALUE_HASH;
    decoder->left = count / 3;
    decoder->is_done = count == 0;
    for (size_t at = 0; token == RDB_OK && !decoder->is_done;)
        token = take_triple(decoder, cursor, body, &at);
    return token;
}

enum rdb_token rdb_hash_redis_hinted_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    uint64_t hint;
    enum rdb_token token = rdb_take_little(cursor, 8, &hint);
    return token == RDB_OK ? rdb_hash_redis_triples_step(decoder, cursor) : token;
}

/* ---- packed ---- */

static enum rdb_token finish_packed(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                    struct bytes body, size_t count)
{
    if (count % 2 != 0) return rdb_bad(cursor, ERR_MALFORMED, "a hash field without a value");
    decoder->value.type = VALUE_HASH;
    decoder->is_done = true;
    if (count == 0) return RDB_OK;
    decoder->value.object = hash_create_from(body, count, decoder->rules);
    if (decoder->value.object == NULL) return rdb_bad(cursor, ERR_MALFORMED, twice);
    return RDB_OK;
}

enum rdb_token rdb_hash_listpack_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes framed, body;
    size_t count;
    enum rdb_token token = rdb_take_listpack(decoder, cursor, &decoder->room, &framed);
    if (token != RDB_OK) return token;
    if (!listpack_open(framed, &body, &count))
        return rdb_bad(cursor, ERR_MALFORMED, "a hash with an invalid listpack");
    return finish_packed(decoder, cursor, body, count);
}

enum rdb_token rdb_hash_ziplist_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes ziplist;
    size_t count;
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &ziplist);
    if (token != RDB_OK) return token;
    buffer_clear(&decoder->second);
    if (!ziplist_open(ziplist, &decoder->second, &count))
        return rdb_bad(cursor, ERR_MALFORMED, "a hash with an invalid ziplist");
    return finish_packed(decoder, cursor, buffer_bytes(&decoder->second), count);
}

/* ---- zipmaps ----
 *
 *   | count 1 | size, field, size, free 1, value, free bytes ... | ff |
 *
 * A size is one byte below 254, or 254 and four bytes. The count is exact below 254. */

#define ZIPMAP_WIDE  254
#define ZIPMAP_END   255
#define ZIPMAP_COUNT 254 /* from here on unknown */

static bool zipmap_size(struct bytes map, size_t *at, size_t *size)
{
    const uint8_t *bytes = (const uint8_t *)map.data;
    if (*at >= map.size || bytes[*at] == ZIPMAP_END) return false;
    *size = bytes[(*at)++];
    if (*size < ZIPMAP_WIDE) return true;
    if (map.size - *at < 4) return false;
    *size = 0;
    for (unsigned i = 4; i-- > 0;) *size = *size << 8 | bytes[*at + i];
    *at += 4;
    return true;
}

static bool zipmap_text(struct bytes map, size_t *at, size_t size, struct bytes *text)
{
    if (map.size - *at < size) return false;
    *text = bytes_of(map.data + *at, size);
    *at += size;
    return true;
}

static bool zipmap_pair(struct bytes map, size_t *at, struct buffer *body)
{
    struct bytes field, value;
    size_t size;
    if (!zipmap_size(map, at, &size) || !zipmap_text(map, at, size, &field)) return false;
    if (!zipmap_size(map, at, &size) || *at == map.size) return false;
    size_t free = (uint8_t)map.data[(*at)++];
    if (!zipmap_text(map, at, size, &value) || map.size - *at < free) return false;
    *at += free;
    listpack_append(body, field);
    listpack_append(body, value);
    return true;
}

static bool zipmap_open(struct bytes map, struct buffer *body, size_t *count)
{
    size_t at = 1;
    *count = 0;
    if (map.size < 2) return false;
    while (at < map.size && (uint8_t)map.data[at] != ZIPMAP_END) {
        if (!zipmap_pair(map, &at, body)) return false;
        *count += 2;
    }
    uint8_t told = (uint8_t)map.data[0];
    return at + 1 == map.size && (told >= ZIPMAP_COUNT || told == *count / 2);
}

enum rdb_token rdb_hash_zipmap_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bytes map;
    size_t count;
    enum rdb_token token = rdb_take_string(cursor, &decoder->room, &map);
    if (token != RDB_OK) return token;
    buffer_clear(&decoder->second);
    if (!zipmap_open(map, &decoder->second, &count))
        return rdb_bad(cursor, ERR_MALFORMED, "a hash with an invalid zipmap");
    return finish_packed(decoder, cursor, buffer_bytes(&decoder->second), count);
}

/* ---- writing ---- */

enum { NUMBER_TABLE = 4, NUMBER_LISTPACK = 16, NUMBER_TIMES = 22 };

static bool has_expiry_times(const struct hash *hash, const struct value_reader *reader)
{
    return (reader != NULL ? reader->volatile_count : hash_volatile_count(hash)) > 0;
}

static bool next_field(const struct hash *hash, struct rdb_walk *walk, struct hash_item *item)
{
    if (walk->reader == NULL) return hash_walk_next(hash, &walk->hash, HASH_SEES_ALL, item);
    if (!hash_reader_peek(walk->reader, item)) return false;
    hash_reader_pass(walk->reader);
    return true;
}

/* Every program reads a text with two forms (listpack.h) if it comes outside a listpack. */
static bool is_written_packed(const struct hash *hash)
{
    return hash_is_small(hash) && !listpack_has_two_forms(hash_body(hash));
}

uint8_t rdb_hash_number(const struct entry *entry, const struct value_reader *reader)
{
    const struct hash *hash = entry_value(entry);
    if (is_written_packed(hash)) return NUMBER_LISTPACK;
    return has_expiry_times(hash, reader) ? NUMBER_TIMES : NUMBER_TABLE;
}

bool rdb_hash_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    const struct hash *hash = entry_value(entry);
    if (is_written_packed(hash)) {
        rdb_put_listpack(writer, hash_body(hash), 2 * hash_count(hash));
        return true;
    }
    bool has_times = has_expiry_times(hash, walk->reader);
    struct hash_item item;
    if (!walk->is_begun)
        rdb_put_length(writer, walk->reader != NULL ? walk->reader->count : hash_count(hash));
    while (next_field(hash, walk, &item)) {
        rdb_put_string(writer, item.field);
        rdb_put_shared(writer, item.value, item.shared);
        if (has_times) rdb_put_little(writer, (uint64_t)item.expiry_ms, sizeof(item.expiry_ms));
        if (rdb_piece_is_full(writer, walk)) return false;
    }
    return true;
}
