/* The memory of a slot. Every key is visited, since a sample of keys would miss the few large
 * collections that often hold most of the memory. Only their elements are sampled. */
#include "keyspace/slot_memory.h"

#include "base/ensure.h"
#include "keyspace/internal.h"

#define ELEMENT_SAMPLES 32

struct slot_visit {
    struct slot_memory_walk *walk;
    int64_t effort; /* the work done so far, as the number of keys and elements measured */
};

static void prefetch_entry(void *context, const struct table_cell *cell)
{
    (void)context;
    __builtin_prefetch(table_cell_entry(cell));
}

static void measure_entry(void *context, const struct table_cell *cell)
{
    struct slot_visit *visit = context;
    const struct entry *entry = table_cell_entry(cell);
    visit->walk->bytes += entry_memory(entry, ELEMENT_SAMPLES);
    visit->walk->key_count++;
    visit->effort++;
    if (entry_form(entry) != FORM_POINTER) return;
    size_t allocations = value_free_effort(entry_type(entry), entry_value(entry));
    visit->effort += (int64_t)MIN(allocations, ELEMENT_SAMPLES);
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
        for (; walk->bucket < table_bucket_count(table); walk->bucket++) {
            if (*effort <= 0) return false;
            if (walk->bucket + 1 < table_bucket_count(table))
                table_visit_bucket(table, walk->bucket + 1, prefetch_entry, NULL);
            struct slot_visit visit = { .walk = walk };
            table_visit_bucket(table, walk->bucket, measure_entry, &visit);
            *effort -= MAX(visit.effort, 1);
        }
        walk->bytes += table_memory(table);
    }
    return true;
}
