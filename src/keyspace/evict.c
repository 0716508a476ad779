/* The choice of keys to evict: samples, and the pool of candidates.
 *
 * Keys lie in buckets by their hash, which says nothing of their use: the keys of one random
 * bucket are as good a sample as keys drawn one by one, and cost one line instead of five. */
#include "keyspace/evict.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/table_inline.h"
#include "keyspace/evict_pool.h"
#include "keyspace/internal.h"

#define FOUND_MAX 64 /* the policy's greatest number of samples */
/* Random buckets are looked at this often before it is taken that keys with an expiry are too
 * rare to be met by chance; then the index of expiry leads to some. */
#define TRIES_MAX 32
/* Of so many keys one ends: met by chance soon enough. */
#define VOLATILE_RARITY_MAX 16
/* So many samples of hidden keys say that there are hardly any others: nothing may go. */
#define HIDDEN_SAMPLES_MAX 1024

/* How gladly this entry goes. */
static uint64_t score_of(const struct keyspace *keyspace, const struct access *access,
                         const struct evict_policy *policy, const struct entry *entry)
{
    /* The expiry index knows which key expires first, but evicting exactly that key is worse than
     * sampling: among keys with long TTLs, each new key with a short TTL would go at once. */
    if (policy->order == EVICT_SOON)
        return (uint64_t)TIME_NEVER - (uint64_t)entry_expiry_inline(entry);
    if (policy->order == EVICT_RARE)
        return UINT8_MAX - keyspace_frequency(keyspace, entry, access->wall_ms);
    return keyspace_idle_seconds(keyspace, entry, access->wall_ms);
}

/* ---- Protected databases ---------------------------------------------------------------- */

void keyspace_set_protected(struct keyspace *keyspace, const struct database_set *databases)
{
    if (database_set_equal(&keyspace->protected, databases)) return;
    keyspace->protected = *databases;
    evict_pool_clear(keyspace->evict_pool); /* some candidates may be protected now */
}

bool keyspace_is_protected(const struct keyspace *keyspace, uint32_t db)
{
    return database_set_contains(&keyspace->protected, db);
}

/* ---- Sampling --------------------------------------------------------------------------- */

struct sample {
    bool is_volatile_only;
    size_t wanted;
    size_t count;
    struct entry *found[FOUND_MAX];
};

static void sample_cell(void *context, const struct table_cell *cell)
{
    struct sample *sample = context;
    if (sample->count == FOUND_MAX) return;
    if (sample->is_volatile_only && !table_cell_is_marked(cell)) return;
    sample->found[sample->count++] = table_cell_entry(cell);
}

/* Where more were found than are wanted, any of them: the first places of a bucket hold older
 * keys than the last. */
static void sample_cut(struct sample *sample, struct prng *prng)
{
    for (size_t i = 0; i < sample->count && i < sample->wanted; i++) {
        size_t chosen = i + prng_below(prng, sample->count - i);
        struct entry *entry = sample->found[chosen];
        sample->found[chosen] = sample->found[i];
        sample->found[i] = entry;
        __builtin_prefetch(entry);
    }
    sample->count = MIN(sample->count, sample->wanted);
}

/* A protected database counts as empty, so it costs no sample however many keys it has. */
static size_t eligible_count(const struct keyspace *keyspace, uint32_t db, bool is_volatile_only)
{
    const struct database *database = keyspace_database(keyspace, db);
    size_t count = is_volatile_only ? database->volatile_count : database->count;
    return count == 0 || keyspace_is_protected(keyspace, db) ? 0 : count;
}

static size_t eligible_total(const struct keyspace *keyspace, bool is_volatile_only)
{
    size_t total = 0;
    for (uint32_t db = 0; db < keyspace->database_count; db++)
        total += eligible_count(keyspace, db, is_volatile_only);
    return total;
}

/* A database that holds keys which may go, each with the chance of its share; NULL: none does. */
static struct database *random_database(struct keyspace *keyspace, bool is_volatile_only,
                                        uint32_t *db)
{
    size_t total = eligible_total(keyspace, is_volatile_only);
    if (total == 0 || keyspace->hidden_samples >= HIDDEN_SAMPLES_MAX) return NULL;
    uint64_t rank = prng_below(&keyspace->prng, total);
    for (*db = 0;; (*db)++) {
        size_t count = eligible_count(keyspace, *db, is_volatile_only);
        if (rank < count) return keyspace_database(keyspace, *db);
        rank -= count;
    }
}

/* Looks at one group of buckets that the index knows. Where nothing ends any more, the index is
 * told so: the next try finds another place. */
static uint32_t sample_by_index(struct keyspace *keyspace, struct database *database,
                                struct sample *sample)
{
    struct due_place place = database_random_due(database, &keyspace->prng);
    database_visit_due(database, place, sample_cell, sample);
    if (sample->count == 0) database_set_due(database, place, TIME_NEVER);
    return place.slot;
}

/* Keys of one slot; none when chance found none. */
static uint32_t sample_slot(struct keyspace *keyspace, struct database *database,
                            struct sample *sample)
{
    size_t rarity = database->count / MAX(database->volatile_count, (size_t)1);
    bool by_chance = !sample->is_volatile_only || rarity <= VOLATILE_RARITY_MAX;
    if (!by_chance) return sample_by_index(keyspace, database, sample);

    uint32_t slot = database_random_slot(database, &keyspace->prng);
    const struct table *table = database_table(database, slot);
    for (int i = 0; i < TRIES_MAX && sample->count < sample->wanted; i++) {
        uint64_t bucket = prng_below(&keyspace->prng, table_bucket_count(table));
        table_visit_bucket(table, bucket, sample_cell, sample);
        /* A small table of a slot holds no more than a few buckets: no use in asking again. */
        if (database->slots != NULL && sample->count > 0) break;
    }
    if (sample->count == 0 && sample->is_volatile_only)
        return sample_by_index(keyspace, database, sample);
    return slot;
}

static uint32_t sample_take(struct keyspace *keyspace, struct database *database,
                            struct sample *sample)
{
    uint32_t slot = sample_slot(keyspace, database, sample);
    if (slot_is_hidden(keyspace, slot)) {
        sample->count = 0;
        keyspace->hidden_samples++;
    }
    return slot;
}

/* ---- The pool --------------------------------------------------------------------------- */

static bool pool_fill(struct keyspace *keyspace, const struct access *access,
                      const struct evict_policy *policy)
{
    size_t left = MIN(MAX(policy->samples, 1u), (unsigned)FOUND_MAX);
    while (left > 0) {
        uint32_t db;
        struct database *database = random_database(keyspace, policy->is_volatile_only, &db);
        if (database == NULL) return false;
        struct sample sample = { .is_volatile_only = policy->is_volatile_only, .wanted = left };
        uint32_t slot = sample_take(keyspace, database, &sample);
        sample_cut(&sample, &keyspace->prng);
        for (size_t i = 0; i < sample.count; i++) {
            uint64_t score = score_of(keyspace, access, policy, sample.found[i]);
            evict_pool_offer(keyspace->evict_pool, score, db, slot,
                             entry_key_inline(sample.found[i]));
        }
        left -= MIN(left, MAX(sample.count, (size_t)1));
    }
    return true;
}

/* ---- Evicting --------------------------------------------------------------------------- */

static void evict_entry(struct keyspace *keyspace, const struct access *access, uint32_t db,
                        uint32_t slot, const struct entry *entry)
{
    struct key key = gate_key_of_entry(keyspace, db, slot, entry);
    bool existed = keyspace_delete_as(keyspace, access, &key, CHANGE_EVICTED);
    ensure(existed);
}

/* The best candidate that is still there and was not used since. */
static bool evict_candidate(struct keyspace *keyspace, const struct access *access,
                            const struct evict_policy *policy)
{
    struct evict_pool *pool = keyspace->evict_pool;
    const struct evict_candidate *best;
    while ((best = evict_pool_take(pool)) != NULL) {
        ensure(!keyspace_is_protected(keyspace, best->db));
        struct key key =
            keyspace_key_in_slot(keyspace, best->db, best->slot, buffer_bytes(&best->key));
        struct table_cell *cell = gate_cell(keyspace, &key);
        if (cell == NULL || slot_is_hidden(keyspace, best->slot)) continue;
        struct entry *entry = table_cell_entry(cell);
        if (policy->is_volatile_only && entry_expiry_inline(entry) == EXPIRY_NONE) continue;
        if (score_of(keyspace, access, policy, entry) < best->score) continue;
        return keyspace_delete_as(keyspace, access, &key, CHANGE_EVICTED);
    }
    return false;
}

static bool evict_by_pool(struct keyspace *keyspace, const struct access *access,
                          const struct evict_policy *policy)
{
    if (keyspace->evict_pool == NULL) keyspace->evict_pool = evict_pool_create();
    do {
        if (!pool_fill(keyspace, access, policy)) return false;
    } while (!evict_candidate(keyspace, access, policy));
    return true;
}

static bool evict_any(struct keyspace *keyspace, const struct access *access,
                      const struct evict_policy *policy)
{
    for (;;) {
        uint32_t db;
        struct database *database = random_database(keyspace, policy->is_volatile_only, &db);
        if (database == NULL) return false;
        struct sample sample = { .is_volatile_only = policy->is_volatile_only, .wanted = 1 };
        uint32_t slot = sample_take(keyspace, database, &sample);
        if (sample.count == 0) continue;
        sample_cut(&sample, &keyspace->prng);
        evict_entry(keyspace, access, db, slot, sample.found[0]);
        return true;
    }
}

size_t keyspace_evictable_count(const struct keyspace *keyspace, const struct evict_policy *policy)
{
    return eligible_total(keyspace, policy->is_volatile_only);
}

bool keyspace_evict(struct keyspace *keyspace, const struct access *access,
                    const struct evict_policy *policy)
{
    ensure(policy->order != EVICT_SOON || policy->is_volatile_only);
    struct access all = *access;
    all.ignores_expiry = true; /* what has expired makes room as well */
    keyspace->hidden_samples = 0;
    switch (policy->order) {
    case EVICT_IDLE:
    case EVICT_RARE:
    case EVICT_SOON: return evict_by_pool(keyspace, &all, policy);
    case EVICT_ANY: return evict_any(keyspace, &all, policy);
    }
    ensure_unreachable();
}
