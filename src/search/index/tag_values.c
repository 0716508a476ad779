/* A hash table of the pieces, and an array by their ordinals, whose free slots are a list. */
#include "search/index/tag_values.h"

#include "base/ensure.h"
#include "search/index/counted.h"

struct tag_value {
    uint64_t reference_count;
    uint32_t ordinal;
    uint8_t size;
    char text[];
};

union tag_value_slot {
    struct tag_value *value; /* borrowed */
    uintptr_t next_free;     /* twice the next free ordinal, and 1 */
};

static struct bytes text_of(const void *entry)
{
    const struct tag_value *value = entry;
    return bytes_of(value->text, value->size);
}

static bool is_free(union tag_value_slot slot)
{
    return slot.next_free & 1;
}

static size_t value_size(size_t text_size)
{
    return MAX(sizeof(struct tag_value), offsetof(struct tag_value, text) + text_size);
}

static void set_capacity(struct tag_values *values, uint32_t capacity, size_t *bytes)
{
    size_t size = sizeof(*values->by_ordinal);
    values->by_ordinal =
        counted_resize(bytes, values->by_ordinal, values->capacity * size, capacity * size);
    values->capacity = capacity;
}

void tag_values_init(struct tag_values *values, const struct hash_key *hash_key)
{
    *values = (struct tag_values){ .rules = { .key_of = text_of, .hash_key = *hash_key },
                                   .ordinal_end = ORDINAL_FIRST };
}

void tag_values_fini(struct tag_values *values, size_t *bytes)
{
    for (uint32_t i = ORDINAL_FIRST; table_count(values->by_text) > 0 && i < values->ordinal_end;
         i++) {
        union tag_value_slot slot = values->by_ordinal[i];
        if (!is_free(slot)) counted_free(bytes, slot.value, value_size(slot.value->size));
    }
    *bytes -= table_memory(values->by_text);
    table_destroy(values->by_text, NULL, NULL);
    values->by_text = NULL;
    set_capacity(values, 0, bytes);
    values->ordinal_end = ORDINAL_FIRST;
    values->first_free = 0;
}

static struct tag_value *add(struct tag_values *values, uint64_t hash, struct bytes text,
                             size_t *bytes)
{
    uint32_t ordinal = values->first_free;
    if (ordinal != 0) {
        values->first_free = (uint32_t)(values->by_ordinal[ordinal].next_free / 2);
    } else {
        ordinal = values->ordinal_end++;
        if (ordinal >= values->capacity) set_capacity(values, ordinal + ordinal / 2, bytes);
    }
    struct tag_value *value = counted_alloc(bytes, value_size(text.size));
    *value = (struct tag_value){ .ordinal = ordinal, .size = (uint8_t)text.size };
    ensure(text.size < TAG_VALUE_SIZE_MAX);
    if (text.size > 0) memcpy(value->text, text.data, text.size);
    values->by_ordinal[ordinal].value = value;
    *bytes -= table_memory(values->by_text);
    table_insert(&values->by_text, &values->rules, hash, value);
    *bytes += table_memory(values->by_text);
    return value;
}

static uint32_t hold_piece(struct tag_values *values, struct bytes text, size_t count_max,
                           size_t *bytes)
{
    uint64_t hash = hash_bytes(&values->rules.hash_key, text);
    struct table_cell *cell = table_find(values->by_text, &values->rules, hash, text);
    if (cell == NULL && table_count(values->by_text) >= MIN(count_max, (size_t)INT32_MAX))
        return ORDINAL_UNKNOWN;
    struct tag_value *value =
        cell != NULL ? table_cell_entry(cell) : add(values, hash, text, bytes);
    value->reference_count++;
    return value->ordinal;
}

static void release_piece(struct tag_values *values, uint32_t ordinal, size_t *bytes)
{
    struct tag_value *value = values->by_ordinal[ordinal].value;
    if (--value->reference_count > 0) return;
    uint64_t hash = hash_bytes(&values->rules.hash_key, text_of(value));
    *bytes -= table_memory(values->by_text);
    table_remove(&values->by_text, &values->rules, hash,
                 table_find(values->by_text, &values->rules, hash, text_of(value)));
    *bytes += table_memory(values->by_text);
    counted_free(bytes, value, value_size(value->size));
    values->by_ordinal[ordinal].next_free = 2 * (uintptr_t)values->first_free + 1;
    values->first_free = ordinal;
    if (table_count(values->by_text) == 0) tag_values_fini(values, bytes);
}

void tag_values_hold(struct tag_values *values, const struct tag_pieces *pieces, size_t count_max,
                     struct tag_ordinals *ordinals, size_t *bytes)
{
    size_t count = 0;
    for (; count < pieces->count; count++) {
        ordinals->items[count] = hold_piece(values, pieces->items[count], count_max, bytes);
        if (ordinals->items[count] == ORDINAL_UNKNOWN) break;
    }
    if (count == 0 || count < pieces->count) {
        while (count > 0) release_piece(values, ordinals->items[--count], bytes);
        ordinals->items[count++] = ORDINAL_UNKNOWN;
        values->unknown_count++;
    }
    ordinals->count = count;
    ordinals->is_list = pieces->is_list && count > 1;
    values->held_count++;
    *(ordinals->is_list ? &values->list_count : &values->split_count) += count > 1;
}

void tag_values_release(struct tag_values *values, const struct tag_ordinals *ordinals,
                        size_t *bytes)
{
    if (ordinals->count == 0) return;
    values->held_count--;
    *(ordinals->is_list ? &values->list_count : &values->split_count) -= ordinals->count > 1;
    if (ordinals->items[0] == ORDINAL_UNKNOWN)
        values->unknown_count--;
    else
        for (size_t i = 0; i < ordinals->count; i++)
            release_piece(values, ordinals->items[i], bytes);
}

uint64_t tag_values_reference_count(const struct tag_values *values, uint32_t ordinal)
{
    union tag_value_slot slot = values->by_ordinal[ordinal];
    return is_free(slot) ? 0 : slot.value->reference_count;
}

struct bytes tag_values_at(const struct tag_values *values, uint32_t ordinal)
{
    ensure(ordinal >= ORDINAL_FIRST && ordinal < values->ordinal_end);
    return text_of(values->by_ordinal[ordinal].value);
}

struct bytes tag_pieces_join(const struct tag_pieces *pieces, char separator,
                             char room[TAG_VALUE_SIZE_MAX])
{
    ensure(pieces->count > 0 && !pieces->is_list);
    size_t size = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        struct bytes piece = pieces->items[i];
        ensure(size + piece.size < TAG_VALUE_SIZE_MAX);
        memcpy(room + size, piece.data, piece.size);
        size += piece.size;
        room[size++] = separator;
    }
    return bytes_of(room, size - 1);
}
