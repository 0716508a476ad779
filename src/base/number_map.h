/* Finds things by a 64-bit number: open addressing, linear probing, grows by doubling.
 *
 * For numbers that are our own. Whoever looks up what outsiders chose hashes it with a secret first
 * (cluster/state/peers.c does), for a map that is full of collisions is slow. It owns nothing that
 * it points to, and knows no order: types/id_map.h keeps one. */
#ifndef EIR_BASE_NUMBER_MAP_H
#define EIR_BASE_NUMBER_MAP_H

#include "base/units.h"

struct number_map_cell {
    uint64_t key;
    void *value; /* NULL: free */
};

/* All zero is an empty map. */
struct number_map {
    struct number_map_cell *cells; /* owned */
    uint32_t count;
    uint32_t capacity; /* a power of two, or 0 */
};

void number_map_fini(struct number_map *map);
/* The key must not be there yet; the value must not be NULL. */
void number_map_put(struct number_map *map, uint64_t key, void *value);
/* NULL when absent. */
void *number_map_find(const struct number_map *map, uint64_t key);
/* Brings the place of the key near, for a look-up a little later. */
void number_map_prefetch(const struct number_map *map, uint64_t key);
/* Harmless when absent. */
void number_map_remove(struct number_map *map, uint64_t key);

#endif
