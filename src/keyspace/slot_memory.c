/* The memory of keys. Every key is visited, since a sample of keys would miss the few large
 * collections that often hold most of the memory. Only their elements are sampled. */
#include "keyspace/slot_memory.h"

#include "base/ensure.h"
#include "keyspace/internal.h"

#define ELEMENT_SAMPLES 32

struct table_measure {
    uint32_t db;
    uint64_t table_share; /* added to the size of each key */
    int64_t effort;       /* the work done in a bucket, as the number of keys and elements */
    key_memory_visit visit;
    void *context;
};

static void prefetch_entry(void *context, const struct table_cell *cell)
{
    (void)context;
    __builtin_prefetch(table_cell_entry(cell));
}

static void measure_entry(void *context, const struct table_cell *cell)
{
    struct table_measure *measure = context;
    const struct entry *entry = table_cell_entry(cell);
    struct key_memory key = { .db = measure->db,
                              .name = entry_key_inline(entry),
                              .bytes = entry_memory(entry, ELEMENT_SAMPLES) + measure->table_share,
                              .has_expiry = entry_expiry_inline(entry) != EXPIRY_NONE };
    measure->effort += 1 + measure->visit(measure->context, &key);
    if (entry_form(entry) != FORM_POINTER) return;
    size_t allocations = value_free_effort(entry_type(entry), entry_value(entry));
    measure->effort += (int64_t)MIN(allocations, ELEMENT_SAMPLES);
}

/* Returns false if the effort is used up before the table's end. */
static bool measure_table(const struct table *table, size_t *bucket, int64_t *effort,
                          struct table_measure measure)
{
    for (; *bucket < table_bucket_count(table); ++*bucket) {
        if (*effort <= 0) return false;
        if (*bucket + 1 < table_bucket_count(table))
            table_visit_bucket(table, *bucket + 1, prefetch_entry, NULL);
        measure.effort = 0;
        table_visit_bucket(table, *bucket, measure_entry, &measure);
        *effort -= MAX(measure.effort, 1);
    }
    return true;
}

static int64_t add_to_slot(void *context, const struct key_memory *key)
{
    struct slot_memory_walk *walk = context;
    walk->bytes += key->bytes;
    walk->key_count++;
    return 0;
}

bool keyspace_measure_slot(const struct keyspace *keyspace, struct slot_memory_walk *walk,
                           int64_t *effort)
{
    ensure(keyspace->is_clustered);
    ensure(walk->slot < SLOT_COUNT);
    for (; walk->db < keyspace->database_count; walk->db++, walk->bucket = 0) {
        const struct database *database = keyspace_database(keyspace, walk->db);
        const struct table *table = database_table(database, walk->slot);
        if (table == NULL) continue;
        struct table_measure measure = { .db = walk->db, .visit = add_to_slot, .context = walk };
        if (!measure_table(table, &walk->bucket, effort, measure)) return false;
        walk->bytes += table_memory(table);
    }
    return true;
}

bool keyspace_measure_keys(const struct keyspace *keyspace, struct key_memory_walk *walk,
                           int64_t *effort, key_memory_visit visit, void *context)
{
    for (; walk->db < keyspace->database_count; walk->db++, walk->slot = 0, walk->bucket = 0) {
        const struct database *database = keyspace_database(keyspace, walk->db);
        for (uint32_t slot; (slot = database_next_slot(database, walk->slot)) < SLOT_COUNT;
             walk->slot++, walk->bucket = 0) {
            if (slot != walk->slot) walk->bucket = 0; /* the slot under way has lost its keys */
            walk->slot = slot;
            const struct table *table = database_table(database, slot);
            if (table->count == 0 || slot_is_hidden(keyspace, slot)) continue;
            struct table_measure measure = { .db = walk->db,
                                             .table_share = table_memory(table) / table->count,
                                             .visit = visit,
                                             .context = context };
            if (!measure_table(table, &walk->bucket, effort, measure)) return false;
        }
    }
    return true;
}
