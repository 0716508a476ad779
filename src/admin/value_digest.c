/* Digests of values: each element has one of its own. Those of a collection without an order are
 * put together by exclusive or, those of a list or a stream are chained. */
#include "admin/value_digest.h"

#include "base/buffer.h"
#include "base/ensure.h"
#include "types/bloom_codec.h"
#include "types/bloom_reader.h"
#include "types/hash.h"
#include "types/json/document.h"
#include "types/quicklist.h"
#include "types/set.h"
#include "types/stream.h"
#include "types/zset.h"

struct digester {
    uint8_t all[SHA1_SIZE];
    struct buffer element; /* what is being put together */
};

/* With its size, so that "a" and "bc" are not "ab" and "c". */
static void put(struct digester *digester, struct bytes text)
{
    uint64_t size = text.size;
    buffer_append(&digester->element, bytes_of(&size, sizeof(size)));
    buffer_append(&digester->element, text);
}

static void mix(struct digester *digester)
{
    uint8_t digest[SHA1_SIZE];
    sha1(buffer_bytes(&digester->element), digest);
    for (size_t i = 0; i < SHA1_SIZE; i++) digester->all[i] ^= digest[i];
    buffer_clear(&digester->element);
}

static void chain(struct digester *digester)
{
    buffer_append(&digester->element, bytes_of(digester->all, SHA1_SIZE));
    sha1(buffer_bytes(&digester->element), digester->all);
    buffer_clear(&digester->element);
}

static void digest_list(struct digester *digester, const struct quicklist *list)
{
    struct quicklist_cursor cursor;
    struct listpack_item item;
    struct scratch scratch;
    quicklist_cursor_init(&cursor, list, 0, false);
    while (quicklist_next(&cursor, &item)) {
        put(digester, listpack_text(&item, &scratch));
        chain(digester);
    }
    quicklist_cursor_fini(&cursor);
}

static void digest_set(struct digester *digester, const struct set *set)
{
    struct set_walk walk = { 0 };
    struct scratch scratch;
    struct bytes member;
    while (set_walk_next(set, &walk, &scratch, &member)) {
        put(digester, member);
        mix(digester);
    }
}

static void digest_zset(struct digester *digester, const struct zset *zset)
{
    struct zset_cursor cursor;
    struct zset_item item;
    zset_seek_rank(zset, 0, &cursor);
    while (zset_next(&cursor, &item)) {
        double score = item.score + 0.0; /* no negative zero */
        put(digester, item.member);
        put(digester, bytes_of(&score, sizeof(score)));
        mix(digester);
    }
}

static void digest_hash(struct digester *digester, const struct hash *hash, time_ms wall_ms)
{
    struct hash_walk walk = { 0 };
    struct hash_item item;
    while (hash_walk_next(hash, &walk, wall_ms, &item)) {
        put(digester, item.field);
        put(digester, item.value);
        if (item.expiry_ms != HASH_EXPIRY_NONE) put(digester, BYTES("!!expire!!"));
        mix(digester);
    }
}

/* The entries alone: a replica has other nodes, and groups count there what is done there. */
static void digest_stream(struct digester *digester, const struct stream *stream)
{
    struct stream_walk walk;
    stream_walk_init(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    while (stream_walk_next(&walk)) {
        struct stream_pairs pairs;
        struct listpack_item name, value;
        struct scratch scratch;
        put(digester, bytes_of(&walk.id, sizeof(walk.id)));
        stream_pairs_init(&pairs, &walk);
        while (stream_pairs_next(&pairs, &name, &value)) {
            put(digester, listpack_text(&name, &scratch));
            put(digester, listpack_text(&value, &scratch));
        }
        chain(digester);
    }
}

static void digest_document(struct digester *digester, const struct json_document *document)
{
    struct json_value root = json_root(document);
    json_value_print(&root, &digester->element);
    chain(digester);
}

static void digest_bloom(struct digester *digester, const struct bloom *bloom)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    struct bloom_walk walk = { 0 };
    bloom_header_write(bloom, &digester->element);
    put(digester, bytes_of(&shape->ratio, sizeof(shape->ratio)));
    put(digester, bytes_of(shape->seed, sizeof(shape->seed)));
    for (struct bytes page; (page = bloom_walk_next(bloom, NULL, &walk)).size > 0;) {
        put(digester, page);
        chain(digester);
    }
}

void value_digest(const struct entry *entry, time_ms wall_ms, uint8_t digest[SHA1_SIZE])
{
    struct digester digester = { .element = { 0 } };
    struct scratch scratch;
    switch (entry_type(entry)) {
    case VALUE_STRING:
        put(&digester, entry_string(entry, &scratch));
        chain(&digester);
        break;
    case VALUE_LIST: digest_list(&digester, entry_value(entry)); break;
    case VALUE_SET: digest_set(&digester, entry_value(entry)); break;
    case VALUE_ZSET: digest_zset(&digester, entry_value(entry)); break;
    case VALUE_HASH: digest_hash(&digester, entry_value(entry), wall_ms); break;
    case VALUE_STREAM: digest_stream(&digester, entry_value(entry)); break;
    case VALUE_JSON: digest_document(&digester, entry_value(entry)); break;
    case VALUE_BLOOM: digest_bloom(&digester, entry_value(entry)); break;
    default: ensure_unreachable();
    }
    put(&digester, bytes_text(entry_type_name(entry)));
    chain(&digester);
    memcpy(digest, digester.all, SHA1_SIZE);
    buffer_fini(&digester.element);
}
