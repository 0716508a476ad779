/* The stale keys of one index: a table by name, over a queue and a heap of times. */
#include "search/stale.h"

#include "base/ensure.h"
#include "base/memory.h"

static struct bytes key_of(const void *entry)
{
    const struct stale_key *key = entry;
    return bytes_of(key->bytes, key->size);
}

void stale_init(struct stale_keys *keys, const struct hash_key *hash_key)
{
    *keys = (struct stale_keys){ .rules = { .key_of = key_of, .hash_key = *hash_key },
                                 .next_ticket = TICKET_FIRST + 1 };
    list_init(&keys->queue);
    heap_init(&keys->timers);
}

static void release(void *context, void *entry)
{
    struct stale_keys *keys = context;
    struct stale_key *key = entry;
    keys->bytes -= sizeof(*key) + key->size;
    memory_free_sized(key, sizeof(*key) + key->size);
}

void stale_fini(struct stale_keys *keys)
{
    heap_forget(&keys->timers);
    table_destroy(keys->table, release, keys);
    ensure(keys->bytes == 0);
}

struct stale_key *stale_find(const struct stale_keys *keys, const struct key *key)
{
    if (keys->table == NULL) return NULL;
    struct table_cell *cell = table_find(keys->table, &keys->rules, key->hash, key->bytes);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

static struct stale_key *insert(struct stale_keys *keys, const struct key *key)
{
    ensure(key->bytes.size <= UINT32_MAX);
    struct stale_key *stale = memory_alloc(sizeof(*stale) + key->bytes.size);
    *stale = (struct stale_key){ .hash = key->hash,
                                 .slot = key->slot,
                                 .size = (uint32_t)key->bytes.size };
    heap_node_init(&stale->timer);
    if (key->bytes.size > 0) memcpy(stale->bytes, key->bytes.data, key->bytes.size);
    table_insert(&keys->table, &keys->rules, key->hash, stale);
    keys->bytes += sizeof(*stale) + stale->size;
    return stale;
}

void stale_add(struct stale_keys *keys, const struct key *key, bool is_first)
{
    struct stale_key *stale = stale_find(keys, key);
    if (stale == NULL) {
        stale = insert(keys, key);
    } else {
        if (list_link_is_in(&stale->link)) return;
        is_first |= stale->timer.due_ms <= keys->awaited_ms;
        heap_remove(&keys->timers, &stale->timer);
    }
    stale->ticket = is_first ? TICKET_FIRST : keys->next_ticket++;
    (is_first ? list_prepend : list_append)(&keys->queue, &stale->link);
    keys->queued_count++;
}

void stale_put_off(struct stale_keys *keys, struct stale_key *key, time_ms due_ms)
{
    if (list_link_is_in(&key->link)) {
        list_remove(&key->link);
        keys->queued_count--;
    }
    heap_set(&keys->timers, &key->timer, due_ms);
    if (due_ms != TIME_NEVER) return;
    if (keys->timers.count == 0 && keys->timers.capacity > 0) heap_fini(&keys->timers);
    struct table_cell *cell = table_find(keys->table, &keys->rules, key->hash, key_of(key));
    ensure(cell != NULL);
    table_remove(&keys->table, &keys->rules, key->hash, cell);
    release(keys, key);
}

struct stale_key *stale_peek_before(const struct stale_keys *keys, uint64_t ticket)
{
    struct stale_key *key = LIST_FIRST(&keys->queue, struct stale_key, link);
    return key != NULL && key->ticket < ticket ? key : NULL;
}

struct stale_key *stale_peek_due(const struct stale_keys *keys, time_ms wall_ms)
{
    if (heap_due_ms(&keys->timers) > wall_ms) return NULL;
    return CONTAINER_OF(heap_peek(&keys->timers), struct stale_key, timer);
}
