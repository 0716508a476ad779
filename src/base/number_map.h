/* A hash map with 64-bit integer keys: open addressing, linear probing, grows by doubling.
 *
 * It is meant for trusted keys. Keys that outsiders choose must first be hashed with a secret, as
 * in cluster/state/peers.c, because collisions make the map slow. The map does not own its values
 * and is unordered; types/id_map.h is an ordered map. */
#ifndef EIR_BASE_NUMBER_MAP_H
#define EIR_BASE_NUMBER_MAP_H

#include "base/units.h"

struct number_map_cell {
    uint64_t key;
    void *value; /* the value stored for `key`; NULL: this cell is free */
};

/* A hash map from 64-bit numbers to pointers. A zeroed struct is an empty map. */
struct number_map {
    struct number_map_cell *cells; /* owned; the hash table, with `capacity` cells */
    uint32_t count;
    uint32_t capacity; /* the number of allocated cells: a power of two, or 0 */
};

void number_map_fini(struct number_map *map);
/* The key must not be in the map yet; the value must not be NULL. */
void number_map_put(struct number_map *map, uint64_t key, void *value);
/* Returns the key's value, or NULL if the key is absent. */
void *number_map_find(const struct number_map *map, uint64_t key);
/* Prefetches the key's place in the hash table into the CPU cache, for a look-up shortly
 * afterwards. */
void number_map_prefetch(const struct number_map *map, uint64_t key);
/* Removes a key from the map. Does nothing if the key is absent. */
void number_map_remove(struct number_map *map, uint64_t key);

#endif
