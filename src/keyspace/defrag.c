/* Moving keys: bucket by bucket, entries, their values and the lines they are found by.
 *
 * A bucket is fetched as a whole before the first of its entries is read: where an entry stands
 * says nothing of its neighbours in the bucket, so each costs a miss. A value that does not fit
 * into the step is put aside, and is finished in slices before the walk goes on. */
#include "keyspace/defrag.h"

#include "keyspace/internal.h"
#include "keyspace/snapshot_iterator_internal.h"

struct step {
    struct keyspace *keyspace;
    struct defrag_walk *walk;
    struct defrag_counts *counts;
    size_t budget; /* allocations that may still be looked at */
};

static void prefetch_entry(void *context, const struct table_cell *cell)
{
    (void)context;
    __builtin_prefetch(table_cell_entry(cell));
}

/* One slice of the entry's value, if that is an object which may move. */
static void settle_value(const struct step *step, struct entry *entry, struct vacate *vacate)
{
    if (entry_form(entry) != FORM_POINTER) return;
    void *value = entry_value(entry);
    if (snapshot_iterators_hold_value(step->keyspace, value)) return;
    void *moved = value_vacate(entry_type(entry), value, vacate);
    if (moved == value) return;
    entry_value_set(entry, moved);
    if (entry_has_items(entry))
        items_moved(keyspace_database(step->keyspace, step->walk->db)->items, step->walk->slot,
                    moved);
}

static void count_slice(struct step *step, const struct vacate *vacate)
{
    step->counts->moved += vacate->moved;
    step->counts->left += vacate->stayed;
    /* A slice that has been cut short has used up the step, whatever it has counted. */
    size_t spent = vacate->has_more ? step->budget : MAX(vacate->moved + vacate->stayed, (size_t)1);
    step->budget -= MIN(spent, step->budget);
}

static void count_key(struct defrag_counts *counts, bool is_moved)
{
    counts->keys_moved += is_moved;
    counts->keys_left += !is_moved;
}

static uint64_t hash_of(const struct keyspace *keyspace, const struct entry *entry)
{
    return hash_bytes(&keyspace->rules.hash_key, entry_key(entry));
}

/* The cell is only borrowed as constant by the visit. */
static void settle(void *context, const struct table_cell *cell)
{
    struct step *step = context;
    struct defrag_walk *walk = step->walk;
    struct entry *entry = table_cell_entry(cell);
    struct vacate vacate = { .limit = step->budget };
    settle_value(step, entry, &vacate);
    struct entry *here = vacate_object(&vacate, entry, entry_size(entry));
    if (here != entry) table_cell_set_entry((struct table_cell *)(uintptr_t)cell, here);
    count_slice(step, &vacate);
    if (vacate.has_more && walk->large_count < DEFRAG_LARGE_MAX)
        walk->large[walk->large_count++] =
            (struct defrag_large){ hash_of(step->keyspace, here), vacate.moved > 0 };
    else
        count_key(step->counts, vacate.moved > 0);
}

struct search {
    const struct keyspace *keyspace;
    uint64_t hash;
    struct entry *found;
};

static void match_hash(void *context, const struct table_cell *cell)
{
    struct search *search = context;
    struct entry *entry = table_cell_entry(cell);
    if (search->found == NULL && hash_of(search->keyspace, entry) == search->hash)
        search->found = entry;
}

/* One slice of the last key that was put aside. */
static void settle_large(struct step *step)
{
    struct defrag_walk *walk = step->walk;
    struct defrag_large *large = &walk->large[walk->large_count - 1];
    const struct table *table =
        database_table(keyspace_database(step->keyspace, walk->db), walk->slot);
    struct search search = { .keyspace = step->keyspace, .hash = large->hash };
    if (table != NULL)
        table_visit_bucket(table, table_bucket_of(table, large->hash), match_hash, &search);
    struct vacate vacate = { .cursor = walk->cursor, .limit = step->budget };
    if (search.found != NULL) settle_value(step, search.found, &vacate);
    count_slice(step, &vacate);
    large->is_moved |= vacate.moved > 0;
    walk->cursor = vacate.has_more ? vacate.cursor : (struct vacate_cursor){ 0 };
    if (vacate.has_more) return;
    count_key(step->counts, large->is_moved);
    walk->large_count--;
}

/* Returns the table with the next bucket, or NULL behind the last one. */
static struct table *walk_find_table(const struct keyspace *keyspace, struct defrag_walk *walk)
{
    while (walk->db < keyspace->database_count) {
        const struct database *database = keyspace_database(keyspace, walk->db);
        uint32_t slot = database_next_slot(database, walk->slot);
        if (slot == SLOT_COUNT) {
            walk->db++;
            walk->slot = 0;
        } else {
            if (slot != walk->slot) walk->bucket = 0;
            walk->slot = slot;
            struct table *table = database_table(database, slot);
            if (walk->bucket < table_bucket_count(table)) return table;
            walk->slot++;
        }
        walk->bucket = 0;
    }
    return NULL;
}

bool keyspace_defrag_step(struct keyspace *keyspace, struct defrag_walk *walk, size_t count,
                          struct defrag_counts *counts)
{
    struct step step = { keyspace, walk, counts, count };
    keyspace->moves++; /* lines may move, and with them what was proposed to look-ups */
    while (step.budget > 0) {
        if (walk->large_count > 0) {
            settle_large(&step);
            continue;
        }
        struct table *table = walk_find_table(keyspace, walk);
        if (table == NULL) return false;
        counts->moved += table_vacate_bucket(table, walk->bucket);
        table_visit_bucket(table, walk->bucket, prefetch_entry, NULL);
        table_visit_bucket(table, walk->bucket++, settle, &step);
    }
    return true;
}
