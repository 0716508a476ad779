/* Keeping, finding and freeing old values.
 *
 * An old value has the number of the newest moment that was open when its key changed. It serves
 * the moments up to that one which no older value of the key serves. */
#include "search/moment.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/observer.h"

/* A value is large if it has more parts or bytes, since its copy would hold up all clients. */
#define COPIED_PARTS_MAX 1024
#define COPIED_SIZE_MAX  MIB
/* An index may keep so much, whatever the queries of others have taken. */
#define OWN_SIZE_MIN  (4 * MIB)
#define FREE_WORK     30
#define EXPECTED_BITS 16384

struct old_value {
    struct list_link in_all, in_copies;
    struct old_value *older, *newer; /* of the same key */
    uint64_t number, hash;
    struct entry *copy; /* owned; NULL: it has not been kept */
    size_t copy_bytes;
    size_t size;
    char key[];
};

static struct bytes key_of(const void *entry)
{
    const struct old_value *value = entry;
    return bytes_of(value->key, value->size);
}

void old_values_init(struct old_values *values, struct keyspace *keyspace,
                     struct memory_quota *quota)
{
    *values = (struct old_values){
        .keyspace = keyspace,
        .quota = quota,
        .rules = { .key_of = key_of, .hash_key = keyspace_value_rules(keyspace)->hash_key },
    };
    list_init(&values->moments);
    list_init(&values->all);
    for (size_t i = 0; i < COUNT_OF(values->copies); i++) list_init(&values->copies[i]);
}

void old_values_detach(struct old_values *values)
{
    ensure(list_is_empty(&values->moments));
    values->quota->bytes -= values->bytes;
    values->quota = NULL;
}

void old_values_fini(struct old_values *values)
{
    ensure(values->quota == NULL);
    table_destroy(values->table, NULL, NULL);
    LIST_EACH(&values->all, struct old_value, value, in_all)
    {
        if (value->copy != NULL) keyspace_free_copy(NULL, value->copy);
        memory_free(value);
    }
}

/* ---- Freeing ---- */

static void count_bytes(struct old_values *values, int64_t change)
{
    values->bytes += (size_t)change;
    values->quota->bytes += (size_t)change;
}

static void free_copy(struct old_values *values, struct old_value *value)
{
    ensure(value != NULL);
    if (value->copy == NULL) return;
    keyspace_free_copy(values->keyspace, value->copy);
    value->copy = NULL;
    list_remove(&value->in_copies);
    count_bytes(values, -(int64_t)value->copy_bytes);
}

static void free_value(struct old_values *values, struct old_value *value)
{
    ensure(value != NULL);
    if (value->older != NULL) value->older->newer = value->newer;
    if (value->newer != NULL) {
        value->newer->older = value->older;
    } else {
        ensure(value->older == NULL);
        struct table_cell *cell =
            table_find(values->table, &values->rules, value->hash, key_of(value));
        ensure(cell != NULL && table_cell_entry(cell) == value);
        table_remove(&values->table, &values->rules, value->hash, cell);
    }
    free_copy(values, value);
    list_remove(&value->in_all);
    count_bytes(values, -(int64_t)memory_class(sizeof(*value) + value->size));
    memory_free(value);
}

bool old_values_are_untidy(const struct old_values *values)
{
    const struct old_value *value = LIST_FIRST(&values->all, struct old_value, in_all);
    const struct moment *oldest = LIST_FIRST(&values->moments, struct moment, link);
    return value != NULL && (oldest == NULL || value->number < oldest->number);
}

void old_values_tidy(struct old_values *values, int64_t *work)
{
    for (; *work > 0 && old_values_are_untidy(values); *work -= FREE_WORK)
        free_value(values, LIST_FIRST(&values->all, struct old_value, in_all));
}

/* Beside one long query, a key that is written all the time would otherwise get a value for each
 * short one. */
static void free_unneeded(struct old_values *values, const struct old_value *newest)
{
    const struct list_link *place = values->moments.head.previous, *end = &values->moments.head;
    for (struct old_value *value = newest->older, *older; value != NULL; value = older) {
        older = value->older;
        while (place != end && CONTAINER_OF(place, struct moment, link)->number > value->number)
            place = place->previous;
        if (place == end ||
            (older != NULL && CONTAINER_OF(place, struct moment, link)->number <= older->number))
            free_value(values, value);
    }
}

/* ---- Keeping ---- */

static bool has_room(const struct old_values *values, size_t size)
{
    return values->bytes + size <= OWN_SIZE_MIN ||
           values->quota->bytes + size <= values->quota->bytes_max;
}

static bool is_expected(const struct old_values *values, uint64_t hash)
{
    if (values->large_count == 0) return false;
    uint64_t bit = hash % EXPECTED_BITS;
    LIST_EACH(&values->moments, const struct moment, moment, link)
    {
        if (moment->expected != NULL && moment->expected[bit / 8] >> bit % 8 & 1) return true;
    }
    return false;
}

static void copy_value(struct old_values *values, struct old_value *value,
                       const struct entry *entry)
{
    bool has_many_parts =
        value_free_effort(entry_type(entry), entry_value(entry)) > COPIED_PARTS_MAX;
    if (has_many_parts && values->large_count == 0) return;
    size_t size = entry_memory(entry, 0);
    if ((size > COPIED_SIZE_MAX && values->large_count == 0) ||
        size > MAX(values->quota->bytes_max, OWN_SIZE_MIN))
        return;
    size_t rank = is_expected(values, value->hash);
    for (size_t i = 0; i <= rank; i++)
        while (!has_room(values, size) && !list_is_empty(&values->copies[i]))
            free_copy(values, LIST_FIRST(&values->copies[i], struct old_value, in_copies));
    if (!has_room(values, size)) return;
    value->copy = keyspace_copy_entry(entry);
    value->copy_bytes = size;
    list_append(&values->copies[rank], &value->in_copies);
    count_bytes(values, (int64_t)size);
}

void old_values_keep(struct old_values *values, const struct key *key, const struct entry *entry)
{
    ensure(!list_is_empty(&values->moments));
    uint64_t number = CONTAINER_OF(values->moments.head.previous, struct moment, link)->number;
    /* Writers free as much as they keep, however little time tidying gets. */
    old_values_tidy(values, &(int64_t){ FREE_WORK });
    struct table_cell *cell = table_find(values->table, &values->rules, key->hash, key->bytes);
    struct old_value *older = cell == NULL ? NULL : table_cell_entry(cell);
    if (older != NULL && older->number >= number) return;

    struct old_value *value = memory_alloc(sizeof(*value) + key->bytes.size);
    *value = (struct old_value){
        .older = older, .number = number, .hash = key->hash, .size = key->bytes.size
    };
    if (value->size > 0) memcpy(value->key, key->bytes.data, value->size);
    list_append(&values->all, &value->in_all);
    count_bytes(values, (int64_t)memory_class(sizeof(*value) + value->size));
    if (older == NULL) {
        table_insert(&values->table, &values->rules, key->hash, value);
    } else {
        older->newer = value;
        table_cell_set_entry(cell, value);
        free_unneeded(values, value);
    }
    copy_value(values, value, entry);
}

/* ---- Moments ---- */

void moment_open(struct moment *moment, struct old_values *values)
{
    ensure(!moment_is_open(moment));
    moment->values = values;
    moment->number = ++values->last_number;
    moment->has_missed = false;
    list_append(&values->moments, &moment->link);
    values->large_count += moment->needs_large;
}

void moment_close(struct moment *moment)
{
    ensure(moment_is_open(moment));
    list_remove(&moment->link);
    moment->values->large_count -= moment->needs_large;
    moment->values = NULL;
}

void moment_fini(struct moment *moment)
{
    ensure(!moment_is_open(moment));
    memory_free(moment->expected);
}

void moment_expect(struct moment *moment, const struct key *key)
{
    if (moment->expected == NULL) moment->expected = memory_alloc_zero(EXPECTED_BITS / 8);
    uint64_t bit = key->hash % EXPECTED_BITS;
    moment->expected[bit / 8] |= (uint8_t)(1u << bit % 8);
}

bool moment_find(struct moment *moment, const struct key *key, const struct entry **entry)
{
    ensure(moment_is_open(moment));
    const struct old_values *values = moment->values;
    const struct table_cell *cell =
        table_find(values->table, &values->rules, key->hash, key->bytes);
    const struct old_value *value = cell == NULL ? NULL : table_cell_entry(cell);
    if (value == NULL || value->number < moment->number) return false;
    while (value->older != NULL && value->older->number >= moment->number) value = value->older;
    *entry = value->copy;
    moment->has_missed |= value->copy == NULL;
    return true;
}
