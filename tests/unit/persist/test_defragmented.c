/* Defragmentation changes no value. Two keyspaces get the same random edits, one of them also steps
 * of defragmentation. The other is the model: each key must have the same DUMP in both.
 *
 * The test is here, and not with the keyspace, because a DUMP shows all of every type. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/slabs.h"
#include "keyspace/defrag.h"
#include "keyspace/snapshot_iterator.h"
#include "persist/dump.h"
#include "types/bloom.h"
#include "types/hash.h"
#include "types/json/document.h"
#include "types/quicklist.h"
#include "types/set.h"
#include "types/stream_groups.h"
#include "types/zset.h"
#include <stdio.h>

#define KEYS       48
#define TYPES      (VALUE_TYPE_COUNT - 1) /* all but strings */
#define MEMBERS    3000
#define FILLER_MAX 200000

static struct keyspace *tested, *model;
static struct access access;
static struct value_rules rules;

/* Allocations between those of the keys. Freeing them leaves the keys on sparse memory. */
static struct filler {
    void *object, *block;
    size_t size;
} fillers[FILLER_MAX];
static size_t filler_count;

static void fill(struct prng *prng, size_t count)
{
    for (; count > 0 && filler_count < FILLER_MAX; count--) {
        size_t size = 1 + prng_below(prng, prng_below(prng, 4) == 0 ? 1100 : 130);
        fillers[filler_count++] = (struct filler){ slabs_alloc(size), memory_alloc(size), size };
        /* Spoils what a move has left behind. */
        memset(fillers[filler_count - 1].object, 0xee, size);
        memset(fillers[filler_count - 1].block, 0xee, size);
    }
}

static void unfill(void)
{
    while (filler_count > 0) {
        struct filler *filler = &fillers[--filler_count];
        slabs_free(filler->object, filler->size);
        memory_free(filler->block);
    }
}

static void begin(bool is_clustered)
{
    struct keyspace_options options = {
        .database_count = 2, .is_clustered = is_clustered, .hash_key = { { 3, 4 } }, .seed = 5
    };
    tested = keyspace_create(&options);
    model = keyspace_create(&options);
    access = (struct access){ .wall_ms = 1000000, .may_expire = true };
    rules = *keyspace_value_rules(tested);
    rules.list_max_listpack_size = 4;
    rules.list_compress_depth = is_clustered;
    rules.stream_node_max_entries = 3;
}

static void tear_down(void)
{
    unfill();
    keyspace_destroy(tested);
    keyspace_destroy(model);
}

TEST_FIXTURE(NULL, tear_down);

/* The same number gives the same text. Short ones are integers; a few exceed slabs. */
static struct bytes text_of(size_t number, bool is_short, char *text)
{
    size_t size = (size_t)sprintf(text, "%zu", number);
    size_t padding = is_short ? 0 : number % 97 == 0 ? 2100 + number : number % 70;
    memset(text + size, 'x', padding);
    return bytes_of(text, size + padding);
}

static void edit_stream(struct stream *stream, struct prng *prng, struct bytes text, bool adds)
{
    char name[32];
    struct stream_id last = stream_figures(stream)->last_id;
    struct stream_id any = { 1 + prng_below(prng, last.ms + 1), 0 };
    struct bytes group_name = text_of(prng_below(prng, 3), true, name);
    (void)stream_group_create(stream, group_name, STREAM_ID_MIN, 0);
    struct stream_group *group = stream_group_find(stream, group_name);
    struct bytes consumer_name = text_of(prng_below(prng, 1 + prng_below(prng, 9)), true, name);
    (void)stream_consumer_create(group, consumer_name, 1);
    struct stream_consumer *consumer = stream_consumer_find(group, consumer_name);
    struct stream_pending *pending = stream_pending_edit(group, any);
    if (adds) {
        struct stream_id id = { last.ms + 1, 0 };
        ensure(stream_append(stream, &rules, id, (struct bytes[]){ BYTES("f"), text }, 1));
        if (pending != NULL) stream_pending_move(pending, consumer);
        stream_pending_put(group, consumer, id);
    } else if (prng_below(prng, 100) == 0) {
        stream_consumer_destroy(group, consumer);
    } else {
        (void)stream_delete(stream, any);
        (void)stream_pending_remove(group, any);
    }
}

static struct json_document *document_create(struct prng *prng, size_t members)
{
    struct buffer text = { 0 };
    char piece[64];
    buffer_append(&text, BYTES("{"));
    for (size_t i = 0; i < members; i++) {
        buffer_append(&text, bytes_of(piece, (size_t)sprintf(piece, "\"m%zu\":[0", i)));
        for (size_t more = prng_below(prng, i % 200 == 7 ? 2000 : 8); more > 0; more--)
            buffer_append(&text, BYTES(",12345"));
        buffer_append(&text, i + 1 < members ? BYTES("],") : BYTES("]}"));
    }
    struct json_document *document = json_document_create(buffer_bytes(&text), &rules.hash_key);
    buffer_fini(&text);
    return document;
}

/* Adds or removes one of `range` members. Returns the value, which may have moved. */
static void *edit_value(enum value_type type, void *value, struct prng *prng, size_t range,
                        bool adds)
{
    static char buffer[2 * MEMBERS];
    size_t number = prng_below(prng, range);
    struct bytes text = text_of(number, range < 20, buffer);
    if (type == VALUE_LIST) {
        struct quicklist *list = value;
        size_t count = quicklist_count(list);
        if (adds && count < range) quicklist_push(&list, &rules, number % 2, &text, 1);
        if (!adds && count > 1) quicklist_remove(&list, &rules, number % count, 1);
        return list;
    }
    if (type == VALUE_SET) {
        struct set *set = value;
        if (adds) (void)set_add(&set, &rules, number == 18 ? BYTES("text") : text);
        if (!adds && set_count(set) > 1) (void)set_remove(&set, text);
        return set;
    }
    if (type == VALUE_ZSET) {
        struct zset *zset = value;
        struct zset_place place;
        if (zset_find(zset, text, &place) && (adds || zset_count(zset) > 1))
            zset_remove(&zset, &place);
        if (adds && !zset_find(zset, text, &place))
            zset_insert(&zset, &rules, &place, text, (double)prng_below(prng, 20));
        return zset;
    }
    if (type == VALUE_HASH) {
        struct hash *hash = value;
        bool ends = range >= 20 && number % 3 == 1;
        time_ms expiry_ms = ends ? access.wall_ms + 1 + (time_ms)number : HASH_EXPIRY_NONE;
        if (adds) (void)hash_put(&hash, &rules, text, text, access.wall_ms, expiry_ms);
        if (!adds) (void)hash_remove(&hash, text, access.wall_ms);
        return hash;
    }
    if (type == VALUE_BLOOM && bloom_add(value, text) == BLOOM_MUST_GROW)
        ensure(bloom_grow(value, &BLOOM_LIMITS_WIDEST) == BLOOM_OK);
    if (type == VALUE_STREAM) edit_stream(value, prng, text, adds);
    return value;
}

static void *value_create(enum value_type type, struct prng *prng, size_t range)
{
    if (type == VALUE_JSON) return document_create(prng, 1 + prng_below(prng, range));
    if (type == VALUE_BLOOM) {
        struct bloom_shape shape = {
            .kind = prng_below(prng, BLOOM_KIND_COUNT), .expansion = 2, .rate = 0.01, .ratio = 0.5
        };
        struct bloom *bloom;
        ensure(bloom_create(&shape, 5, &BLOOM_LIMITS_WIDEST, &bloom) == BLOOM_OK);
        return bloom;
    }
    if (type == VALUE_HASH) { /* with a field that stays, so that the key does */
        struct hash *hash = hash_create();
        (void)hash_put(&hash, &rules, BYTES("stays"), BYTES(""), 0, HASH_EXPIRY_NONE);
        return hash;
    }
    void *value = type == VALUE_LIST   ? (void *)quicklist_create()
                  : type == VALUE_SET  ? (void *)set_create_empty()
                  : type == VALUE_ZSET ? (void *)zset_create()
                                       : (void *)stream_create();
    return edit_value(type, value, prng, range, true);
}

static struct key key_of(const struct keyspace *keyspace, size_t index, char *name)
{
    return keyspace_key(keyspace, index % 5 == 0, text_of(index, true, name));
}

/* Some edits of one key, all determined by the seed. Now and then it changes its type. */
static void edit(struct keyspace *keyspace, uint64_t seed, bool grows)
{
    static const size_t ranges[] = { 10, 19, 200, MEMBERS };
    struct prng prng;
    prng_init(&prng, seed);
    char name[32];
    size_t index = prng_below(&prng, KEYS), range = ranges[index / TYPES % COUNT_OF(ranges)];
    struct key key = key_of(keyspace, index, name);
    struct entry *entry = keyspace_find_for_write(keyspace, &access, &key);
    if (entry == NULL || prng_below(&prng, 300) == 0) {
        enum value_type type = 1 + (entry == NULL ? index : prng_below(&prng, TYPES)) % TYPES;
        entry = keyspace_put_value(keyspace, &access, &key, type, value_create(type, &prng, range),
                                   PUT_PLAIN);
    }
    enum value_type type = entry_type(entry);
    for (size_t i = 0; i <= range / 100; i++) {
        bool adds = prng_below(&prng, 4) < (grows ? 3u : 1u);
        entry_value_set(entry, edit_value(type, entry_value(entry), &prng, range, adds));
    }
    if (type == VALUE_HASH) keyspace_items_changed(keyspace, &key, entry);
}

static void edit_both(struct prng *prng, bool grows)
{
    uint64_t seed = prng_below(prng, UINT32_MAX);
    edit(tested, seed, grows);
    edit(model, seed, grows);
    fill(prng, 20);
}

static void expire_and_compare(void)
{
    access.wall_ms += 100;
    struct keyspace *both[] = { tested, model };
    for (size_t side = 0; side < 2; side++)
        while (keyspace_next_expiry_ms(both[side]) <= access.wall_ms &&
               keyspace_expire_due(both[side], &access, 1000) > 0) {}
    for (size_t index = 0; index < KEYS; index++) {
        struct buffer dumps[2] = { 0 };
        for (size_t side = 0; side < 2; side++) {
            char name[32];
            struct key key = key_of(both[side], index, name);
            struct entry *entry = keyspace_find_for_read(both[side], &access, &key);
            if (entry != NULL) ck_assert_int_eq(dump_write(entry, false, &dumps[side]), ERR_NONE);
        }
        ck_assert_msg(bytes_equal(buffer_bytes(&dumps[0]), buffer_bytes(&dumps[1])), "key %zu",
                      index);
        buffer_fini(&dumps[0]);
        buffer_fini(&dumps[1]);
    }
}

TEST_LOOP(edits_between_the_steps_of_a_pass_end_as_without_it, 0, 4)
{
    begin(_i % 2);
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    struct defrag_counts counts = { 0 };
    for (int pass = 0; pass < 4; pass++) {
        for (int i = 0; i < 2500; i++) edit_both(&prng, pass % 3 != 2);
        unfill();
        slabs_vacate_begin();
        while (slabs_vacate_plan() == SLABS_PLANNING) {}
        struct defrag_walk walk = { 0 };
        for (bool goes_on = true; goes_on;) {
            uint64_t before = counts.moved + counts.left;
            goes_on = keyspace_defrag_step(tested, &walk, 1 + prng_below(&prng, 60), &counts);
            /* Each key of a bucket may take one chunk, and a chunk has up to 128 nodes. */
            ck_assert_uint_lt(counts.moved + counts.left - before, 1000);
            edit_both(&prng, prng_below(&prng, 2));
        }
        while (!slabs_vacate_end()) {}
        expire_and_compare();
    }
    ck_assert_uint_gt(counts.moved, 5000);
}

static void whole_pass(void)
{
    struct defrag_walk walk = { 0 };
    struct defrag_counts counts = { 0 };
    slabs_vacate_begin();
    while (slabs_vacate_plan() == SLABS_PLANNING) {}
    while (keyspace_defrag_step(tested, &walk, 64, &counts)) {}
    while (!slabs_vacate_end()) {}
}

/* Changes when the set or one of its members moves. */
static uintptr_t sum_addresses(const struct key *key)
{
    const struct set *set = entry_value(keyspace_find_for_read(tested, &access, key));
    const struct table *table = value_table(VALUE_SET, set);
    uintptr_t sum = (uintptr_t)set;
    struct table_walk walk = { 0 };
    for (const struct table_cell *cell; (cell = table_walk_next(table, &walk)) != NULL;)
        sum += (uintptr_t)table_cell_entry(cell);
    return sum;
}

static bool encode_endlessly(struct snapshot_iterator_encoder *encoder,
                             const struct snapshot_iterator_key *key, bool is_first)
{
    (void)encoder, (void)key, (void)is_first;
    return false;
}

TEST(a_collection_stays_while_a_snapshot_reads_it)
{
    begin(false);
    struct prng prng;
    prng_init(&prng, 1);
    struct set *set = set_create_empty();
    for (int i = 0; i < MEMBERS; i++) {
        set = edit_value(VALUE_SET, set, &prng, MEMBERS, true);
        fill(&prng, 40);
    }
    unfill();
    struct key key = keyspace_key(tested, 0, BYTES("set"));
    keyspace_put_value(tested, &access, &key, VALUE_SET, set, PUT_PLAIN);
    uintptr_t before = sum_addresses(&key);

    struct snapshot_iterator_encoder encoder = { .piece = encode_endlessly };
    struct snapshot_iterator *iterator =
        snapshot_iterator_open(tested, &(struct snapshot_iterator_options){ .encoder = &encoder });
    ck_assert(!snapshot_iterator_read(iterator, ITERATOR_PIECE_BYTES));
    whole_pass();
    ck_assert_uint_eq(sum_addresses(&key), before);

    snapshot_iterator_drop(iterator);
    whole_pass();
    ck_assert_uint_ne(sum_addresses(&key), before);
}
