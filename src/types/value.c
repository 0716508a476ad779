/* The kinds of value, each with the row that its own file exports. */
#include "types/value.h"

#include "base/ensure.h"
#include "types/bloom.h"
#include "types/json/document.h"
#include "types/stream.h"
#include "types/value_kind.h"

/* A type that is not built yet has a name only. */
static const struct value_kind *const kinds[VALUE_TYPE_COUNT] = {
    [VALUE_STRING] = &string_kind, [VALUE_LIST] = &list_kind, [VALUE_SET] = &set_kind,
    [VALUE_ZSET] = &zset_kind,     [VALUE_HASH] = &hash_kind, [VALUE_STREAM] = &stream_kind,
    [VALUE_JSON] = &json_kind,     [VALUE_BLOOM] = &bloom_value_kind,
};

#define VALKEY_BLOOM_NAME "bloomfltr"

static const struct value_kind *kind_of(enum value_type type)
{
    ensure((unsigned)type < VALUE_TYPE_COUNT);
    return kinds[type];
}

const char *value_type_name(enum value_type type)
{
    return kind_of(type)->name;
}

const char *value_name(enum value_type type, const void *value)
{
    bool is_of_valkey = value_module_type(type, value) == MODULE_VALKEY_BLOOM;
    return is_of_valkey ? VALKEY_BLOOM_NAME : value_type_name(type);
}

enum module_type value_module_type(enum value_type type, const void *value)
{
    const struct value_kind *kind = kind_of(type);
    return kind->module_type == NULL ? MODULE_NONE : kind->module_type(value);
}

struct module_totals module_totals_read(enum module_type type)
{
    ensure(type != MODULE_NONE);
    if (type != MODULE_JSON)
        return bloom_totals_read(type == MODULE_REDIS_BLOOM ? BLOOM_REDIS : BLOOM_VALKEY);
    struct json_totals totals = json_totals_read();
    return (struct module_totals){ totals.count, totals.created };
}

bool value_type_parse(struct bytes name, enum value_type *type)
{
    if (bytes_is_word(name, VALKEY_BLOOM_NAME)) name = bytes_text(value_type_name(VALUE_BLOOM));
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        if (!bytes_is_word(name, kinds[i]->name)) continue;
        *type = (enum value_type)i;
        return true;
    }
    return false;
}

void value_destroy(enum value_type type, void *value)
{
    ensure(kind_of(type)->destroy != NULL);
    kind_of(type)->destroy(value);
}

void *value_copy(enum value_type type, const void *value)
{
    ensure(kind_of(type)->copy != NULL);
    return kind_of(type)->copy(value);
}

size_t value_memory(enum value_type type, const void *value, size_t samples)
{
    ensure(kind_of(type)->memory != NULL);
    return kind_of(type)->memory(value, samples);
}

size_t value_free_effort(enum value_type type, const void *value)
{
    ensure(kind_of(type)->free_effort != NULL);
    return kind_of(type)->free_effort(value);
}

const struct table *value_table(enum value_type type, const void *value)
{
    const struct value_kind *kind = kind_of(type);
    return kind->table == NULL ? NULL : kind->table(value);
}

void *value_vacate(enum value_type type, void *value, struct vacate *vacate)
{
    return kind_of(type)->vacate(value, vacate);
}

const char *value_encoding(enum value_type type, const void *value)
{
    ensure(kind_of(type)->encoding != NULL);
    return kind_of(type)->encoding(value);
}

struct value_reader *value_reader_open(enum value_type type, void *value, size_t *kept_total)
{
    ensure(kind_of(type)->reader_open != NULL);
    struct value_reader *reader = kind_of(type)->reader_open(value);
    reader->kept_total = kept_total;
    return reader;
}

void value_reader_close(enum value_type type, struct value_reader *reader)
{
    kind_of(type)->reader_close(reader);
}

const struct value_rules value_rules_preset = {
    .hash_max_listpack_entries = 512,
    .hash_max_listpack_value = 64,
    .set_max_intset_entries = 512,
    .set_max_listpack_entries = 128,
    .set_max_listpack_value = 64,
    .zset_max_listpack_entries = 128,
    .zset_max_listpack_value = 64,
    .list_max_listpack_size = -2,
    .hll_sparse_max_bytes = 3000,
    .stream_node_max_bytes = 4096,
    .stream_node_max_entries = 100,
    .json_depth_max = 128,
    .bloom = { .kind = BLOOM_REDIS,
               .has_random_seed = true,
               .defaults = { [BLOOM_REDIS] = { 100, 0.01, BLOOM_REDIS_RATIO, 2 },
                             [BLOOM_VALKEY] = { 100, 0.01, 0.5, 2 } } },
};
