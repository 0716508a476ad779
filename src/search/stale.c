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
    *keys = (struct stale_keys){ .rules = { .key_of = key_of, .hash_key = *hash_key } };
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

static void set_weight(struct stale_keys *keys, struct stale_key *key, size_t weight)
{
    keys->queued_weight += weight - key->weight;
    if (key->is_new) keys->new_weight += weight - key->weight;
    key->weight = weight;
}

void stale_add(struct stale_keys *keys, const struct key *key, size_t weight, bool is_new)
{
    struct stale_key *stale = stale_find(keys, key);
    if (stale == NULL) stale = insert(keys, key);
    if (!list_link_is_in(&stale->link)) {
        heap_remove(&keys->timers, &stale->timer);
        list_append(&keys->queue, &stale->link);
        keys->queued_count++;
        stale->is_new = is_new;
    }
    set_weight(keys, stale, MAX(weight, stale->weight));
}

void stale_add_timer(struct stale_keys *keys, const struct key *key, time_ms due_ms)
{
    ensure(due_ms != TIME_NEVER);
    heap_set(&keys->timers, &insert(keys, key)->timer, due_ms);
}

void stale_put_off(struct stale_keys *keys, struct stale_key *key, time_ms due_ms)
{
    if (list_link_is_in(&key->link)) {
        list_remove(&key->link);
        keys->queued_count--;
        set_weight(keys, key, 0);
    }
    heap_set(&keys->timers, &key->timer, due_ms);
    if (due_ms != TIME_NEVER) return;
    if (keys->timers.count == 0 && keys->timers.capacity > 0) heap_fini(&keys->timers);
    struct table_cell *cell = table_find(keys->table, &keys->rules, key->hash, key_of(key));
    ensure(cell != NULL);
    table_remove(&keys->table, &keys->rules, key->hash, cell);
    release(keys, key);
}

struct stale_key *stale_peek(const struct stale_keys *keys, time_ms wall_ms)
{
    if (!list_is_empty(&keys->queue)) return LIST_FIRST(&keys->queue, struct stale_key, link);
    if (heap_due_ms(&keys->timers) > wall_ms) return NULL;
    return CONTAINER_OF(heap_peek(&keys->timers), struct stale_key, timer);
}
