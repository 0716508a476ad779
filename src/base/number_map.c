/* A hash map with 64-bit integer keys. Linear probing keeps a look-up within one or two cache
 * lines. Removal shifts later cells back instead of leaving tombstones. */
#include "base/number_map.h"

#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"

#define CAPACITY_MIN 16u

static uint32_t home_of(const struct number_map *map, uint64_t key)
{
    ensure(map->capacity > 0);
    return (uint32_t)hash_integer(key) & (map->capacity - 1);
}

static void insert(struct number_map *map, uint64_t key, void *value)
{
    uint32_t at = home_of(map, key);
    while (map->cells[at].value != NULL) {
        ensure(map->cells[at].key != key);
        at = (at + 1) & (map->capacity - 1);
    }
    map->cells[at] = (struct number_map_cell){ .key = key, .value = value };
}

static void grow(struct number_map *map)
{
    struct number_map old = *map;
    map->capacity = old.capacity == 0 ? CAPACITY_MIN : old.capacity * 2;
    ensure(map->capacity > old.capacity);
    map->cells = memory_alloc_zero(map->capacity * sizeof(*map->cells));
    for (uint32_t i = 0; i < old.capacity; i++)
        if (old.cells[i].value != NULL) insert(map, old.cells[i].key, old.cells[i].value);
    memory_free(old.cells);
}

void number_map_fini(struct number_map *map)
{
    memory_free(map->cells);
    *map = (struct number_map){ 0 };
}

void number_map_put(struct number_map *map, uint64_t key, void *value)
{
    ensure(value != NULL);
    /* A load factor of at most two thirds keeps probe sequences short. */
    if ((map->count + 1) * 3 > map->capacity * 2) grow(map);
    insert(map, key, value);
    map->count++;
}

static struct number_map_cell *cell_of(const struct number_map *map, uint64_t key)
{
    if (map->count == 0) return NULL;
    for (uint32_t at = home_of(map, key);; at = (at + 1) & (map->capacity - 1)) {
        struct number_map_cell *cell = &map->cells[at];
        if (cell->value == NULL) return NULL;
        if (cell->key == key) return cell;
    }
}

void *number_map_find(const struct number_map *map, uint64_t key)
{
    const struct number_map_cell *cell = cell_of(map, key);
    return cell == NULL ? NULL : cell->value;
}

void number_map_prefetch(const struct number_map *map, uint64_t key)
{
    if (map->capacity == 0) return;
    ensure(map->cells != NULL);
    __builtin_prefetch(&map->cells[home_of(map, key)]);
}

void number_map_remove(struct number_map *map, uint64_t key)
{
    struct number_map_cell *cell = cell_of(map, key);
    if (cell == NULL) return;
    ensure(map->count > 0);
    uint32_t mask = map->capacity - 1;
    uint32_t hole = (uint32_t)(cell - map->cells);
    for (uint32_t at = (hole + 1) & mask; map->cells[at].value != NULL; at = (at + 1) & mask) {
        uint32_t home = home_of(map, map->cells[at].key);
        /* An entry may move back into the freed cell, unless the cell that its key hashes to lies
         * between the freed cell and the entry. */
        if (((at - home) & mask) < ((at - hole) & mask)) continue;
        map->cells[hole] = map->cells[at];
        hole = at;
    }
    map->cells[hole] = (struct number_map_cell){ 0 };
    map->count--;
}
