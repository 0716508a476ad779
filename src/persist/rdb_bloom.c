/* Reading and writing Bloom filters. Items are unsigned, unless their type is given.
 *
 * RedisBloom, encoding 4. Those below lack the expansion, and encoding 1 also the flags:
 *
 *   | count | filters | flags | expansion |                                and for each filter:
 *   | capacity | double: rate | hashes | double: bits per item | bits | log2 | string | count |
 *
 * Its encoding 0 does not say how many of a filter's bits are in use, and is not read.
 *
 * valkey-bloom, encoding 1:
 *
 *   | filters | expansion | double: rate | double: ratio | random seed |   and for each filter:
 *   | capacity | only in the last: count | string: the bitmap (types/bloom_codec.c) |
 *
 * A step takes the head, one filter, or the end. `stack` keeps the head between the steps. */
#include "persist/rdb_bloom.h"

#include "base/ensure.h"
#include "types/bloom_codec.h"
#include "types/bloom_reader.h"

#define REDIS_ENCODING  4
#define VALKEY_ENCODING 1
#define EXPANSION_OLD   2

enum phase { PHASE_HEAD, PHASE_FILTERS };

static enum rdb_token refuse(struct rdb_cursor *cursor, enum bloom_fault fault)
{
    if (fault == BLOOM_TOO_LARGE || fault == BLOOM_NOT_STORABLE || fault == BLOOM_TOO_MANY_HASHES)
        return rdb_bad(cursor, ERR_TOO_LARGE, "a Bloom filter that is too large");
    return rdb_bad(cursor, ERR_MALFORMED, "a malformed Bloom filter");
}

static enum rdb_token take_small(struct rdb_cursor *cursor, uint32_t max, uint32_t *small)
{
    uint64_t number = 0;
    enum rdb_token token = rdb_take_unsigned(cursor, &number);
    *small = (uint32_t)number;
    return token == RDB_OK && number > max ? refuse(cursor, BLOOM_MALFORMED) : token;
}

static struct bloom_limits limits_of(const struct rdb_decoder *decoder, enum bloom_kind kind)
{
    return decoder->is_limited ? bloom_client_limits(&decoder->rules->bloom, kind)
                               : BLOOM_LIMITS_WIDEST;
}

/* A compressed string may unpack to 88 times its size, so the limit is checked before that. */
static enum rdb_token take_bits(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                enum bloom_kind kind, struct bytes *bits)
{
    struct rdb_string_head head;
    enum rdb_token token = rdb_take_tag(cursor, RDB_ITEM_STRING);
    if (token != RDB_OK) return token;
    struct rdb_cursor ahead = *cursor;
    if (rdb_take_string_head(&ahead, &head) == RDB_OK &&
        head.size > limits_of(decoder, kind).size_max)
        return refuse(cursor, BLOOM_TOO_LARGE);
    return rdb_take_string(cursor, &decoder->room, bits);
}

static enum rdb_token keep_head(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                const struct bloom_stored *head)
{
    if (head->filter_count == 0) return refuse(cursor, BLOOM_MALFORMED);
    buffer_clear(&decoder->stack);
    buffer_append(&decoder->stack, bytes_of(head, sizeof(*head)));
    decoder->left = head->filter_count;
    decoder->phase = PHASE_FILTERS;
    decoder->value.type = VALUE_BLOOM;
    return RDB_OK;
}

static struct bloom_stored kept_head(const struct rdb_decoder *decoder)
{
    struct bloom_stored head;
    ensure(decoder->stack.size == sizeof(head));
    memcpy(&head, decoder->stack.data, sizeof(head));
    return head;
}

static enum rdb_token end_filter(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                 struct bloom *bloom, enum bloom_fault fault)
{
    decoder->value.object = bloom;
    decoder->left--;
    return fault ? refuse(cursor, fault) : RDB_OK;
}

/* ---- RedisBloom ---- */

static enum rdb_token take_redis_head(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                      unsigned encoding)
{
    struct bloom_stored head = { .shape.expansion = EXPANSION_OLD };
    uint64_t count; /* the sum of the counts of the filters */
    enum rdb_token token = rdb_take_unsigned(cursor, &count);
    if (token == RDB_OK) token = rdb_take_unsigned(cursor, &head.filter_count);
    if (token == RDB_OK && encoding >= 2) token = take_small(cursor, UINT32_MAX, &head.shape.flags);
    if (token == RDB_OK && encoding >= 4)
        token = take_small(cursor, UINT32_MAX, &head.shape.expansion);
    return token == RDB_OK ? keep_head(decoder, cursor, &head) : token;
}

static enum rdb_token take_redis_filter(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bloom_filter filter = { 0 };
    struct bytes bits = BYTES_EMPTY;
    uint32_t log2 = 0;
    enum rdb_token token = rdb_take_unsigned(cursor, &filter.capacity);
    if (token == RDB_OK) token = rdb_take_double(cursor, &filter.rate);
    if (token == RDB_OK) token = take_small(cursor, UINT32_MAX, &filter.hash_count);
    if (token == RDB_OK) token = rdb_take_double(cursor, &filter.bits_per_item);
    if (token == RDB_OK) token = rdb_take_unsigned(cursor, &filter.bit_count);
    if (token == RDB_OK) token = take_small(cursor, UINT8_MAX, &log2);
    if (token == RDB_OK) token = take_bits(decoder, cursor, BLOOM_REDIS, &bits);
    if (token == RDB_OK) token = rdb_take_unsigned(cursor, &filter.count);
    if (token != RDB_OK) return token;
    filter.size = bits.size;
    filter.modulus_log2 = (uint8_t)log2;
    struct bloom *bloom = decoder->value.object;
    struct bloom_stored head = kept_head(decoder);
    struct bloom_limits limits = limits_of(decoder, BLOOM_REDIS);
    enum bloom_fault fault = bloom_append_redis(&bloom, &head.shape, &filter, bits.data, &limits);
    return end_filter(decoder, cursor, bloom, fault);
}

static enum rdb_token step_redis(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                 unsigned encoding)
{
    if (decoder->phase == PHASE_HEAD) return take_redis_head(decoder, cursor, encoding);
    if (decoder->left == 0) return rdb_take_module_end(decoder, cursor);
    return take_redis_filter(decoder, cursor);
}

static enum rdb_token step_redis_1(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    return step_redis(decoder, cursor, 1);
}

static enum rdb_token step_redis_2(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    return step_redis(decoder, cursor, 2);
}

static enum rdb_token step_redis_4(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    return step_redis(decoder, cursor, 4);
}

/* ---- valkey-bloom ---- */

static enum rdb_token take_valkey_head(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    struct bloom_stored head = { 0 };
    uint32_t is_random = 0;
    enum rdb_token token = rdb_take_unsigned(cursor, &head.filter_count);
    if (token == RDB_OK) token = take_small(cursor, UINT32_MAX, &head.shape.expansion);
    if (token == RDB_OK) token = rdb_take_double(cursor, &head.shape.rate);
    if (token == RDB_OK) token = rdb_take_double(cursor, &head.shape.ratio);
    if (token == RDB_OK) token = take_small(cursor, 1, &is_random);
    head.has_random_seed = is_random;
    return token == RDB_OK ? keep_head(decoder, cursor, &head) : token;
}

static enum rdb_token step_valkey(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == PHASE_HEAD) return take_valkey_head(decoder, cursor);
    if (decoder->left == 0) return rdb_take_module_end(decoder, cursor);
    struct bloom_filter filter = { 0 };
    struct bytes bitmap = BYTES_EMPTY;
    enum rdb_token token = rdb_take_unsigned(cursor, &filter.capacity);
    filter.count = filter.capacity;
    if (token == RDB_OK && decoder->left == 1) token = rdb_take_unsigned(cursor, &filter.count);
    if (token == RDB_OK) token = take_bits(decoder, cursor, BLOOM_VALKEY, &bitmap);
    if (token != RDB_OK) return token;
    struct bloom *bloom = decoder->value.object;
    struct bloom_stored head = kept_head(decoder);
    struct bloom_limits limits = limits_of(decoder, BLOOM_VALKEY);
    enum bloom_fault fault = bloom_append_valkey(&bloom, &head, filter, bitmap, &limits);
    return end_filter(decoder, cursor, bloom, fault);
}

const struct rdb_codec *rdb_bloom_codec(uint64_t id)
{
    static const struct {
        uint64_t id;
        struct rdb_codec codec;
    } rows[] = {
    /* clang-format off */
#define REDIS_ROW(encoding, step) { RDB_REDIS_BLOOM_ID | (encoding), \
        { "Bloom filter of RedisBloom", "m", step, .module_type = MODULE_REDIS_BLOOM } }
        REDIS_ROW(1, step_redis_1),
        REDIS_ROW(2, step_redis_2),
        REDIS_ROW(3, step_redis_2),
        REDIS_ROW(REDIS_ENCODING, step_redis_4),
        { RDB_VALKEY_BLOOM_ID | VALKEY_ENCODING,
          { "Bloom filter of valkey-bloom", "m", step_valkey,
            .module_type = MODULE_VALKEY_BLOOM } },
        /* clang-format on */
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].id == id) return &rows[i].codec;
    return NULL;
}

/* ---- Writing ---- */

static void put_head(struct rdb_writer *writer, const struct bloom *bloom)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    if (shape->kind == BLOOM_REDIS) {
        rdb_put_length(writer, RDB_REDIS_BLOOM_ID | REDIS_ENCODING);
        rdb_put_unsigned(writer, bloom_sums(bloom)->count);
        rdb_put_unsigned(writer, bloom_sums(bloom)->filter_count);
        rdb_put_unsigned(writer, shape->flags);
        rdb_put_unsigned(writer, shape->expansion);
        return;
    }
    rdb_put_length(writer, RDB_VALKEY_BLOOM_ID | VALKEY_ENCODING);
    rdb_put_unsigned(writer, bloom_sums(bloom)->filter_count);
    rdb_put_unsigned(writer, shape->expansion);
    rdb_put_double(writer, shape->rate);
    rdb_put_double(writer, shape->ratio);
    rdb_put_unsigned(writer, bloom_has_random_seed(bloom));
}

/* Writes a filter up to the end of its first page. A filter of several pages is not compressed: LZF
 * would need all of it at once, and a filter that is in use does not compress. */
static void begin_filter(struct rdb_writer *writer, const struct bloom *bloom, size_t index,
                         struct bytes page)
{
    const struct bloom_filter *filter = bloom_filter_at(bloom, index);
    struct buffer *text = &writer->framed;
    buffer_clear(text);
    rdb_put_unsigned(writer, filter->capacity);
    if (bloom_shape(bloom)->kind == BLOOM_REDIS) {
        rdb_put_double(writer, filter->rate);
        rdb_put_unsigned(writer, filter->hash_count);
        rdb_put_double(writer, filter->bits_per_item);
        rdb_put_unsigned(writer, filter->bit_count);
        rdb_put_unsigned(writer, filter->modulus_log2);
    } else {
        if (index + 1 == bloom_sums(bloom)->filter_count) rdb_put_unsigned(writer, filter->count);
        bloom_bitmap_head_write(bloom, index, text);
    }
    uint64_t size = text->size + filter->size;
    buffer_append(text, page);
    rdb_put_length(writer, RDB_ITEM_STRING);
    if (text->size == size) {
        rdb_put_string(writer, buffer_bytes(text));
    } else {
        rdb_put_length(writer, size);
        rdb_put_bytes(writer, buffer_bytes(text));
    }
}

bool rdb_bloom_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    const struct bloom *bloom = entry_value(entry);
    if (!walk->is_begun) {
        put_head(writer, bloom);
        walk->bloom = (struct bloom_walk){ 0 };
    }
    while (walk->bloom.index < bloom_sums(bloom)->filter_count) {
        if (rdb_piece_is_full(writer, walk)) return false;
        struct bloom_walk at = walk->bloom;
        struct bytes page = bloom_walk_next(bloom, walk->reader, &walk->bloom);
        if (at.start == 0)
            begin_filter(writer, bloom, at.index, page);
        else
            rdb_put_bytes(writer, page);
        if (walk->bloom.index > at.index && bloom_shape(bloom)->kind == BLOOM_REDIS)
            rdb_put_unsigned(writer, bloom_filter_at(bloom, at.index)->count);
    }
    rdb_put_length(writer, RDB_ITEM_END);
    return true;
}
