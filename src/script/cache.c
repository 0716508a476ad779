/* The script cache: compiled scripts by the SHA-1 digest of their source.
 *
 * Some clients generate a new script for every EVAL, so scripts that came by EVAL are evicted in
 * LRU order. Scripts that came by SCRIPT LOAD are never evicted. */
#include "script/internal.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"

#define RECENT_MAX 500 /* the limit on cached scripts that came by EVAL, as in Valkey */
/* Sources of evictable scripts may use this fraction of script-memory-limit. Their compiled form
 * takes a few times as much again. */
#define RECENT_PART 16

void script_digest(struct bytes text, char digest[DIGEST_SIZE + 1])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[SHA1_SIZE];
    sha1(text, bytes);
    for (size_t i = 0; i < SHA1_SIZE; i++) {
        digest[2 * i] = digits[bytes[i] >> 4];
        digest[2 * i + 1] = digits[bytes[i] & 15];
    }
    digest[DIGEST_SIZE] = '\0';
}

static struct bytes key_of(const void *entry)
{
    const struct script *script = entry;
    return bytes_of(script->digest, DIGEST_SIZE);
}

static size_t memory_of(const struct script *script)
{
    return sizeof(*script) + script->size;
}

void cache_init(struct cache *cache, struct hash_key hash_key)
{
    cache->rules = (struct table_rules){ key_of, hash_key };
    list_init(&cache->recent);
    cache->recent_memory_max = SIZE_MAX;
}

static struct table_cell *find_cell(const struct cache *cache, struct bytes digest)
{
    return table_find(cache->scripts, &cache->rules, hash_bytes(&cache->rules.hash_key, digest),
                      digest);
}

struct script *cache_find(struct cache *cache, struct bytes digest)
{
    char lower[DIGEST_SIZE];
    if (digest.size != DIGEST_SIZE) return NULL;
    if (cache->found_last != NULL &&
        memcmp(cache->found_last->digest, digest.data, DIGEST_SIZE) == 0)
        return cache->found_last;
    struct table_cell *cell = find_cell(cache, digest);
    if (cell != NULL) return cache->found_last = table_cell_entry(cell);
    for (size_t i = 0; i < DIGEST_SIZE; i++) {
        char byte = digest.data[i];
        lower[i] = (char)(byte >= 'A' && byte <= 'Z' ? byte + 32 : byte);
    }
    cell = find_cell(cache, bytes_of(lower, DIGEST_SIZE));
    return cell == NULL ? NULL : table_cell_entry(cell);
}

static void release(void *context, void *entry)
{
    struct script *script = entry;
    (void)context;
    list_remove(&script->recent);
    memory_free(script->text);
    memory_free(script);
}

static void evict(struct cache *cache, struct interpreter *interpreter)
{
    struct script *last = CONTAINER_OF(cache->recent.head.previous, struct script, recent);
    struct bytes digest = key_of(last);
    interpreter_forget(interpreter, last->function);
    table_remove(&cache->scripts, &cache->rules, hash_bytes(&cache->rules.hash_key, digest),
                 find_cell(cache, digest));
    cache->memory -= memory_of(last);
    cache->recent_memory -= memory_of(last);
    cache->recent_count--;
    cache->evicted++;
    cache->found_last = NULL;
    release(NULL, last);
}

void cache_add(struct cache *cache, struct interpreter *interpreter, struct script *script)
{
    table_insert(&cache->scripts, &cache->rules, hash_bytes(&cache->rules.hash_key, key_of(script)),
                 script);
    cache->memory += memory_of(script);
    list_link_init(&script->recent);
    if (script->is_kept) return;
    size_t memory_max =
        MIN(cache->recent_memory_max, interpreter->scripts->memory_max / RECENT_PART);
    cache->recent_memory += memory_of(script);
    while (cache->recent_count == RECENT_MAX ||
           (cache->recent_count > 0 && cache->recent_memory > memory_max))
        evict(cache, interpreter);
    list_prepend(&cache->recent, &script->recent);
    cache->recent_count++;
}

void cache_limit(struct cache *cache, struct interpreter *interpreter, size_t bytes)
{
    bool is_lowered = bytes < cache->recent_memory_max;
    cache->recent_memory_max = bytes;
    /* Evict nothing while a script is suspended; the next cache_add will enforce the limit. The
     * limit can fall at such a time, because cluster-share applies options from other nodes. */
    if (!is_lowered || interpreter->scripts->run != NULL) return;
    while (cache->recent_memory > bytes) evict(cache, interpreter);
}

void cache_use(struct cache *cache, struct script *script)
{
    if (script->is_kept) return;
    list_remove(&script->recent);
    list_prepend(&cache->recent, &script->recent);
}

void cache_keep(struct cache *cache, struct script *script)
{
    if (script->is_kept) return;
    script->is_kept = true;
    cache->recent_memory -= memory_of(script);
    list_remove(&script->recent);
    cache->recent_count--;
}

void cache_clear(struct cache *cache)
{
    table_destroy(cache->scripts, release, NULL);
    cache->scripts = NULL;
    cache->found_last = NULL;
    cache->recent_count = 0;
    cache->memory = cache->recent_memory = 0;
}
