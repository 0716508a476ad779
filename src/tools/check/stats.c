/* Statistics per database and type, in the three formats of valkey-check-rdb.
 *
 * Its definitions are kept, even the odd ones, so that reports stay comparable over time. A hash
 * element is a field with its value. A small sorted set counts each member twice. A stream counts
 * entries, but its element sizes are those of its fields. The JSON format is Eir's own, and counts
 * members. */
#include "tools/check/stats.h"

#include "base/ensure.h"
#include "base/histogram.h"
#include "base/memory.h"
#include "base/number.h"
#include "types/bloom.h"
#include "types/hash.h"
#include "types/json/document.h"
#include "types/quicklist.h"
#include "types/set.h"
#include "types/stream.h"
#include "types/zset.h"
#include <stdio.h>

/* Statistics are kept only for database numbers below this, since each costs memory. A file may
 * name higher numbers, but no server has that many databases. */
#define DATABASES_MAX 16384

enum column { STRING, LIST, SET, ZSET, HASH, MODULE, STREAM, COLUMN_COUNT };

static const char *const column_names[COLUMN_COUNT] = { "string", "list",   "set",   "zset",
                                                        "hash",   "module", "stream" };

struct counters {
    uint64_t keys;
    uint64_t expiring;
    uint64_t expired;
    uint64_t key_bytes;
    uint64_t value_bytes;
    uint64_t elements; /* elements of collections, as valkey-check-rdb counts them */
    uint64_t members;  /* the number of elements in collections, not counting sorted-set scores */
    /* Owned; the histogram of elements per key. NULL until a key has been counted. */
    struct histogram *per_key;
    struct histogram *per_element; /* owned; the distribution of element sizes, in bytes */
};

struct database_stats {
    struct counters columns[COLUMN_COUNT];
};

struct check_stats {
    struct database_stats **databases; /* owned; statistics by database; NULL for an empty one */
    size_t count;
    size_t db;
};

struct check_stats *check_stats_create(void)
{
    return memory_alloc_zero(sizeof(struct check_stats));
}

void check_stats_destroy(struct check_stats *stats)
{
    if (stats == NULL) return;
    for (size_t i = 0; i < stats->count; i++) {
        for (size_t j = 0; stats->databases[i] != NULL && j < COLUMN_COUNT; j++) {
            histogram_destroy(stats->databases[i]->columns[j].per_key);
            histogram_destroy(stats->databases[i]->columns[j].per_element);
        }
        memory_free(stats->databases[i]);
    }
    memory_free(stats->databases);
    memory_free(stats);
}

void check_stats_select(struct check_stats *stats, uint64_t db)
{
    stats->db = (size_t)MIN(db, (uint64_t)DATABASES_MAX);
    if (stats->db < stats->count || stats->db == DATABASES_MAX) return;
    stats->databases =
        memory_realloc(stats->databases, (stats->db + 1) * sizeof(struct database_stats *));
    while (stats->count <= stats->db) stats->databases[stats->count++] = NULL;
}

/* ---- values ---- */

static void add_element(struct counters *counters, size_t size)
{
    histogram_record(counters->per_element, size);
    counters->value_bytes += size;
}

static size_t item_size(const struct listpack_item *item)
{
    struct scratch scratch;
    return listpack_text(item, &scratch).size;
}

static size_t list_read(struct counters *counters, const struct quicklist *list)
{
    struct quicklist_cursor cursor;
    struct listpack_item item;
    quicklist_cursor_init(&cursor, list, 0, false);
    while (quicklist_next(&cursor, &item)) add_element(counters, item_size(&item));
    quicklist_cursor_fini(&cursor);
    return quicklist_count(list);
}

static size_t set_read(struct counters *counters, const struct set *set)
{
    struct set_walk walk = { 0 };
    struct scratch scratch;
    struct bytes member;
    while (set_walk_next(set, &walk, &scratch, &member)) add_element(counters, member.size);
    return set_count(set);
}

static size_t zset_read(struct counters *counters, const struct zset *zset)
{
    struct zset_cursor cursor;
    struct zset_item item;
    char text[NUMBER_DOUBLE_MAX];
    zset_seek_rank(zset, 0, &cursor);
    while (zset_next(&cursor, &item))
        add_element(counters, item.member.size + number_print_double_short(item.score, text));
    return zset_count(zset);
}

/* Adds a hash's fields to the statistics. Expired fields count, since they are in the file too. */
static size_t hash_read(struct counters *counters, const struct hash *hash)
{
    struct hash_walk walk = { 0 };
    struct hash_item item;
    while (hash_walk_next(hash, &walk, INT64_MIN, &item))
        add_element(counters, item.field.size + item.value.size);
    return hash_count(hash);
}

static size_t stream_read(struct counters *counters, const struct stream *stream)
{
    struct stream_walk walk;
    struct stream_pairs pairs;
    struct listpack_item name;
    struct listpack_item value;
    const struct stream_id last = { UINT64_MAX, UINT64_MAX };
    stream_walk_init(&walk, stream, (struct stream_id){ 0, 0 }, last, false);
    while (stream_walk_next(&walk)) {
        stream_pairs_init(&pairs, &walk);
        while (stream_pairs_next(&pairs, &name, &value))
            add_element(counters, item_size(&name) + item_size(&value));
    }
    return stream_length(stream);
}

static size_t value_read(struct counters *counters, const struct snapshot_record *record)
{
    if (record->type == VALUE_STRING) {
        add_element(counters, record->text.size);
        return 1;
    }
    if (record->object == NULL) return 0;
    switch (record->type) {
    case VALUE_LIST: return list_read(counters, record->object);
    case VALUE_SET: return set_read(counters, record->object);
    case VALUE_ZSET: return zset_read(counters, record->object);
    case VALUE_HASH: return hash_read(counters, record->object);
    case VALUE_STREAM: return stream_read(counters, record->object);
    case VALUE_JSON: add_element(counters, json_document_size(record->object)); return 1;
    case VALUE_BLOOM: add_element(counters, bloom_sums(record->object)->size); return 1;
    default: ensure_unreachable();
    }
}

static enum column column_of(const struct snapshot_record *record)
{
    static const enum column columns[VALUE_TYPE_COUNT] = {
        [VALUE_STRING] = STRING, [VALUE_LIST] = LIST,    [VALUE_SET] = SET,
        [VALUE_ZSET] = ZSET,     [VALUE_HASH] = HASH,    [VALUE_STREAM] = STREAM,
        [VALUE_JSON] = MODULE,   [VALUE_BLOOM] = MODULE,
    };
    return record->unsupported_type != NULL ? MODULE : columns[record->type];
}

void check_stats_record(struct check_stats *stats, const struct snapshot_record *record,
                        bool is_expired)
{
    if (stats->db == DATABASES_MAX) return;
    /* Default to database 0, because an old RDB file may have no SELECTDB record. */
    if (stats->count == 0) check_stats_select(stats, 0);
    struct database_stats **database = &stats->databases[stats->db];
    if (*database == NULL) *database = memory_alloc_zero(sizeof(struct database_stats));
    struct counters *counters = &(*database)->columns[column_of(record)];
    if (counters->per_key == NULL) {
        counters->per_key = histogram_create_fine();
        counters->per_element = histogram_create_fine();
    }
    counters->keys++;
    counters->key_bytes += record->key.size;
    if (record->expiry_ms != EXPIRY_NONE) counters->expiring++;
    if (is_expired) counters->expired++;
    if (record->unsupported_type != NULL) return;

    size_t members = value_read(counters, record);
    bool counts_scores =
        record->type == VALUE_ZSET && record->object != NULL && zset_is_small(record->object);
    size_t elements = counts_scores ? 2 * members : members;
    counters->members += members;
    counters->elements += elements;
    histogram_record(counters->per_key, elements);
}

/* ---- printing ---- */

#define CELL_MAX 32

static void print_count(uint64_t value, char *text)
{
    (void)snprintf(text, CELL_MAX, "%llu", (unsigned long long)value);
}

static void print_ratio(uint64_t sum, uint64_t count, char *text)
{
    (void)snprintf(text, CELL_MAX, "%.2f", count == 0 ? 0 : (double)sum / (double)count);
}

static void print_max(const struct histogram *histogram, char *text)
{
    print_count(histogram == NULL ? 0 : histogram_max(histogram), text);
}

/* Prints a percentile. Its position among the sorted values is rounded to the nearest integer, as
 * in Valkey. */
static void print_percentile(const struct histogram *histogram, unsigned percent, char *text)
{
    uint64_t count = histogram == NULL ? 0 : histogram_count(histogram);
    uint64_t rank = (count * percent + 50) / 100;
    print_ratio(count == 0 ? 0 : histogram_bound_at(histogram, rank), 1, text);
}

enum row {
    KEYS,
    EXPIRING,
    EXPIRED,
    KEY_BYTES,
    VALUE_BYTES,
    ELEMENTS,
    ELEMENT_BYTES,
    NUM_MOST,
    NUM_AVG,
    NUM_P99,
    NUM_P90,
    NUM_P50,
    SIZE_MOST,
    SIZE_AVG,
    SIZE_P99,
    SIZE_P90,
    SIZE_P50,
    ROW_COUNT
};

static const char *const row_names[ROW_COUNT] = {
    "keys.total",        "expire_keys.total", "already_expired.total", "keys.size",
    "keys.value_size",   "elements.total",    "elements.size",         "elements.num.max",
    "elements.num.avg",  "elements.num.p99",  "elements.num.p90",      "elements.num.p50",
    "elements.size.max", "elements.size.avg", "elements.size.p99",     "elements.size.p90",
    "elements.size.p50",
};

static void print_cell(const struct counters *counters, enum row row, char *text)
{
    switch (row) {
    case KEYS: print_count(counters->keys, text); break;
    case EXPIRING: print_count(counters->expiring, text); break;
    case EXPIRED: print_count(counters->expired, text); break;
    case KEY_BYTES: print_count(counters->key_bytes, text); break;
    case VALUE_BYTES:
    case ELEMENT_BYTES: print_count(counters->value_bytes, text); break;
    case ELEMENTS: print_count(counters->elements, text); break;
    case NUM_MOST: print_max(counters->per_key, text); break;
    case NUM_AVG: print_ratio(counters->elements, counters->keys, text); break;
    case NUM_P99: print_percentile(counters->per_key, 99, text); break;
    case NUM_P90: print_percentile(counters->per_key, 90, text); break;
    case NUM_P50: print_percentile(counters->per_key, 50, text); break;
    case SIZE_MOST: print_max(counters->per_element, text); break;
    case SIZE_AVG: print_ratio(counters->value_bytes, counters->elements, text); break;
    case SIZE_P99: print_percentile(counters->per_element, 99, text); break;
    case SIZE_P90: print_percentile(counters->per_element, 90, text); break;
    case SIZE_P50: print_percentile(counters->per_element, 50, text); break;
    case ROW_COUNT: ensure_unreachable();
    }
}

static void append_name(size_t db, const char *name, enum check_format format, struct buffer *into)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "db.%zu.%s", db, name);
    buffer_printf(into, format == CHECK_TABLE ? "%-30s" : "%s", text);
}

static void append_cell(const char *text, enum check_format format, struct buffer *into)
{
    buffer_printf(into, format == CHECK_TABLE ? "\t%-5s" : ",%s", text);
}

static void print_database(const struct database_stats *database, size_t db,
                           enum check_format format, struct buffer *into)
{
    char text[CELL_MAX];
    if (format != CHECK_INFO) {
        append_name(db, "type.name", format, into);
        for (size_t i = 0; i < COLUMN_COUNT; i++) append_cell(column_names[i], format, into);
        buffer_append_byte(into, '\n');
    }
    for (enum row row = 0; row < ROW_COUNT; row++) {
        if (format != CHECK_INFO) append_name(db, row_names[row], format, into);
        for (size_t i = 0; i < COLUMN_COUNT; i++) {
            print_cell(&database->columns[i], row, text);
            if (format == CHECK_INFO)
                buffer_printf(into, "[info] db.%zu.type.%s.%s:%s\n", db, column_names[i],
                              row_names[row], text);
            else
                append_cell(text, format, into);
        }
        if (format != CHECK_INFO) buffer_append_byte(into, '\n');
    }
}

void check_stats_print(const struct check_stats *stats, enum check_format format,
                       struct buffer *into)
{
    static const struct database_stats nothing;
    for (size_t i = 0; i < stats->count; i++)
        print_database(stats->databases[i] == NULL ? &nothing : stats->databases[i], i, format,
                       into);
}

void check_stats_json(const struct check_stats *stats, struct json *json)
{
    json_open(json, "types", '[');
    for (size_t i = 0; i < stats->count; i++) {
        for (size_t j = 0; stats->databases[i] != NULL && j < COLUMN_COUNT; j++) {
            const struct counters *counters = &stats->databases[i]->columns[j];
            if (counters->keys == 0) continue;
            json_open(json, NULL, '{');
            json_integer(json, "db", (int64_t)i);
            json_text(json, "type", column_names[j]);
            json_integer(json, "keys", (int64_t)counters->keys);
            json_integer(json, "expiring", (int64_t)counters->expiring);
            json_integer(json, "expired", (int64_t)counters->expired);
            json_integer(json, "key_bytes", (int64_t)counters->key_bytes);
            json_integer(json, "value_bytes", (int64_t)counters->value_bytes);
            json_integer(json, "elements", (int64_t)counters->members);
            json_close(json, '}');
        }
    }
    json_close(json, ']');
}
