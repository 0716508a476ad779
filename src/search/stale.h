/* The keys that one index has to read again: at once because they have changed, or later because
 * one of their fields will expire. Nothing else tells a replica of that moment. */
#ifndef EIR_SEARCH_STALE_H
#define EIR_SEARCH_STALE_H

#include "base/heap.h"
#include "base/list.h"
#include "keyspace/keyspace.h"

/* The ticket of a key that is read before all others. */
#define TICKET_FIRST 0

struct stale_key {
    struct list_link link;  /* in the queue, if the key has changed */
    struct heap_node timer; /* in the heap, if it has not */
    /* Tickets rise along the queue. A key that changes again keeps its ticket, so that a query can
     * wait for the keys before it, however many writes follow. */
    uint64_t ticket;
    uint64_t hash;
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
    uint64_t next_ticket;
    /* A query may be waiting for the keys that were due by then. If one of those changes, it goes
     * to the front of the queue, since that query does not wait for new tickets. */
    time_ms awaited_ms;
    size_t bytes; /* of the entries */
};

/* Keys must have been hashed with `hash_key`. */
void stale_init(struct stale_keys *keys, const struct hash_key *hash_key);
void stale_fini(struct stale_keys *keys);

/* Queues the key, at the front if `is_first`. A key that is queued already stays where it is. */
void stale_add(struct stale_keys *keys, const struct key *key, bool is_first);
struct stale_key *stale_find(const struct stale_keys *keys, const struct key *key);
/* Takes the key out of the queue until `due_ms`. With TIME_NEVER it is freed. */
void stale_put_off(struct stale_keys *keys, struct stale_key *key, time_ms due_ms);

/* The first key of the queue if its ticket is below `ticket`, or else NULL. */
struct stale_key *stale_peek_before(const struct stale_keys *keys, uint64_t ticket);
/* A key whose time has come, or NULL. */
struct stale_key *stale_peek_due(const struct stale_keys *keys, time_ms wall_ms);

static inline bool stale_key_is_due(const struct stale_key *key, time_ms wall_ms)
{
    return list_link_is_in(&key->link) || key->timer.due_ms <= wall_ms;
}

#endif
