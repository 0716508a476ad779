/* The keys that one index has to read again: at once because they have changed, or later because
 * one of their fields will expire. Nothing else tells a replica of that moment. */
#ifndef EIR_SEARCH_STALE_H
#define EIR_SEARCH_STALE_H

#include "base/heap.h"
#include "base/list.h"
#include "keyspace/keyspace.h"

struct stale_key {
    struct list_link link;  /* in the queue, if the key has changed */
    struct heap_node timer; /* in the heap, if it has not */
    uint64_t hash;
    size_t weight; /* in the queue: about the bytes that have to be indexed */
    bool is_new;   /* in the queue: the key had no document that its new one would replace */
    uint32_t slot;
    uint32_t size;
    char bytes[];
};

struct stale_keys {
    struct table *table; /* owned, with its entries; all keys of the queue and the heap */
    struct table_rules rules;
    struct list queue;
    struct heap timers;
    uint64_t queued_count;
    size_t queued_weight, new_weight; /* the second is a part of the first */
    size_t bytes;                     /* of the entries */
};

/* Keys must have been hashed with `hash_key`. */
void stale_init(struct stale_keys *keys, const struct hash_key *hash_key);
void stale_fini(struct stale_keys *keys);

/* Queues the key. One that is queued already stays where it is, and keeps the greater weight. */
void stale_add(struct stale_keys *keys, const struct key *key, size_t weight, bool is_new);
/* Adds a key that is not there, to be read at `due_ms`. */
void stale_add_timer(struct stale_keys *keys, const struct key *key, time_ms due_ms);
struct stale_key *stale_find(const struct stale_keys *keys, const struct key *key);
/* Takes the key out of the queue until `due_ms`. With TIME_NEVER it is freed. */
void stale_put_off(struct stale_keys *keys, struct stale_key *key, time_ms due_ms);
/* The first key of the queue, or else one whose time has come, or else NULL. */
struct stale_key *stale_peek(const struct stale_keys *keys, time_ms wall_ms);

static inline bool stale_key_is_due(const struct stale_key *key, time_ms wall_ms)
{
    return list_link_is_in(&key->link) || key->timer.due_ms <= wall_ms;
}

#endif
