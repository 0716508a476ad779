/* Reading the keys that exist into new indexes. One walk of a database serves all its indexes that
 * have come before the walk began. An index whose keys lie in one slot needs only that. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

/* So many walks take turns, and a small index need not wait for a large one. Further indexes wait,
 * and then share their walk. */
#define RUNNING_MAX 4
/* While so many walks wait, a further index shares one of the whole database. */
#define WAITING_SLOTS_MAX 64
/* A database of so many keys is made stale at once, so that no query waits for its backfill. */
#define SMALL_DATABASE_KEYS 256
/* After so much work, which is about 0.1 ms, a step only makes its further keys stale. */
#define STEP_WORK_MAX 10000

/* ---- Joining and leaving ---- */

static void mark_if_covered(void *context, const struct entry *stored)
{
    struct catalog_entry *entry = context;
    if (!upkeep_takes_type(entry, entry_type(stored))) return;
    if (!search_definition_covers(entry->definition, entry_key(stored))) return;
    struct key key = keyspace_key(entry->catalog->keyspace, entry->db, entry_key(stored));
    upkeep_mark(entry, &key, stored, false);
}

/* Returns the one slot that an index's keys lie in, or -1 if the whole database must be walked. */
static int32_t slot_to_walk(const struct catalog_entry *entry)
{
    const struct keyspace *keyspace = entry->catalog->keyspace;
    if (!keyspace_is_clustered(keyspace) || keyspace_is_pinned(keyspace, entry->db)) return -1;
    return search_definition_slot(entry->definition);
}

static struct backfill *find_waiting(struct search_catalog *catalog, uint32_t db, int32_t slot)
{
    size_t count = 0;
    LIST_EACH(&catalog->waiting_backfills, struct backfill, backfill, link)
    {
        if (backfill->db == db && (backfill->slot == slot || backfill->slot < 0)) return backfill;
        count++;
    }
    struct backfill *backfill = memory_alloc(sizeof(*backfill));
    *backfill = (struct backfill){ .db = db, .slot = count < WAITING_SLOTS_MAX ? slot : -1 };
    list_init(&backfill->entries);
    list_append(&catalog->waiting_backfills, &backfill->link);
    return backfill;
}

void backfill_begin(struct catalog_entry *entry)
{
    struct search_catalog *catalog = entry->catalog;
    ensure(entry->backfill == NULL);
    if (keyspace_count(catalog->keyspace, entry->db) <= SMALL_DATABASE_KEYS) {
        uint64_t cursor = 0;
        do {
            cursor = keyspace_scan_all(catalog->keyspace, entry->db, -1, cursor,
                                       SMALL_DATABASE_KEYS, mark_if_covered, entry);
        } while (cursor != 0);
        return;
    }
    int32_t slot = slot_to_walk(entry);
    if (slot >= 0 && keyspace_slot_count(catalog->keyspace, entry->db, (uint32_t)slot) == 0) return;
    entry->backfill = find_waiting(catalog, entry->db, slot);
    list_append(&entry->backfill->entries, &entry->backfill_link);
    catalog->lag.backfill_count++;
}

void backfill_leave(struct catalog_entry *entry)
{
    struct backfill *backfill = entry->backfill;
    if (backfill == NULL) return;
    upkeep_set_owed(entry, 0);
    list_remove(&entry->backfill_link);
    entry->backfill = NULL;
    entry->catalog->lag.backfill_count--;
    if (!list_is_empty(&backfill->entries)) return;
    entry->catalog->running_backfill_count -= backfill->is_running;
    list_remove(&backfill->link);
    memory_free(backfill);
}

void backfills_swap(struct search_catalog *catalog, uint32_t first_db, uint32_t second_db)
{
    struct list *lists[] = { &catalog->running_backfills, &catalog->waiting_backfills };
    for (size_t i = 0; i < COUNT_OF(lists); i++) {
        LIST_EACH(lists[i], struct backfill, backfill, link)
        {
            if (backfill->db == first_db || backfill->db == second_db)
                backfill->db = backfill->db == first_db ? second_db : first_db;
        }
    }
}

/* ---- Progress ---- */

void catalog_pause_backfills(struct search_catalog *catalog, bool is_paused)
{
    catalog->lag.is_paused = is_paused;
}

bool backfill_is_paused(const struct catalog_entry *entry)
{
    return entry->backfill != NULL && entry->catalog->lag.is_paused;
}

/* Keys come and go during a backfill, so its share is an estimate, and only its end gives 1. */
static double share_of(const struct search_catalog *catalog, const struct backfill *backfill)
{
    size_t key_count = backfill->slot < 0 ? keyspace_count(catalog->keyspace, backfill->db)
                                          : keyspace_slot_count(catalog->keyspace, backfill->db,
                                                                (uint32_t)backfill->slot);
    return MIN((double)backfill->visited_count / (double)MAX(key_count, (size_t)1), 0.99);
}

double backfill_share(const struct catalog_entry *entry)
{
    return entry->backfill == NULL ? 1 : share_of(entry->catalog, entry->backfill);
}

double backfills_share(const struct search_catalog *catalog)
{
    double share = list_is_empty(&catalog->waiting_backfills) ? 1 : 0;
    LIST_EACH(&catalog->running_backfills, const struct backfill, backfill, link)
    {
        share = MIN(share, share_of(catalog, backfill));
    }
    return share;
}

bool backfills_have_work(const struct search_catalog *catalog)
{
    return catalog->lag.backfill_count > 0 && !catalog->lag.is_paused;
}

/* ---- Walking ---- */

struct backfill_step {
    struct search_catalog *catalog;
    struct backfill *backfill;
    time_ms wall_ms;
    int64_t work;
    struct catalog_entry *unaccounted; /* the last index that has got a document, or NULL */
};

static void index_key(struct backfill_step *step, struct catalog_entry *entry,
                      const struct key *key, const struct entry *stored)
{
    struct derived *derived = catalog_derive(entry);
    /* A stale key will be read anyway. One with a timer has been, but not for new fields. */
    const struct stale_key *stale = stale_find(&derived->stale, key);
    if (stale != NULL && (list_link_is_in(&stale->link) || entry->ready_field_count == 0)) return;
    if (stale != NULL || step->work <= 0 || search_index_is_writing(derived->index)) {
        upkeep_mark(entry, key, stored, false);
        upkeep_set_owed(entry, derived->stale.queued_count);
        step->work -= KEY_WORK;
        return;
    }
    if (step->unaccounted != NULL && step->unaccounted != entry) upkeep_account(step->unaccounted);
    step->unaccounted = entry;
    upkeep_read(entry, key, stored, step->wall_ms, &step->work);
}

static void visit_key(void *context, const struct entry *stored)
{
    struct backfill_step *step = context;
    struct backfill *backfill = step->backfill;
    backfill->visited_count++;
    step->work -= KEY_WORK;
    const struct index_prefix *prefix =
        catalog_find_prefix(step->catalog, backfill->db, entry_key(stored));
    if (prefix == NULL) return;
    struct key key = keyspace_key(step->catalog->keyspace, backfill->db, entry_key(stored));
    for (; prefix != NULL; prefix = prefix->parent)
        if (prefix->entry->backfill == backfill &&
            upkeep_takes_type(prefix->entry, entry_type(stored)))
            index_key(step, prefix->entry, &key, stored);
}

/* The backfill is freed with its last index. */
static void finish(struct backfill *backfill)
{
    for (bool is_last = false; !is_last;) {
        struct catalog_entry *entry =
            LIST_FIRST(&backfill->entries, struct catalog_entry, backfill_link);
        is_last = entry->backfill_link.next == &backfill->entries.head;
        backfill_leave(entry);
        upkeep_account(entry);
    }
}

void backfills_step(struct search_catalog *catalog, time_ms wall_ms, int64_t *work)
{
    if (!backfills_have_work(catalog)) return;
    bool may_begin = catalog->running_backfill_count < RUNNING_MAX &&
                     !list_is_empty(&catalog->waiting_backfills);
    struct list *list = may_begin ? &catalog->waiting_backfills : &catalog->running_backfills;
    struct backfill *backfill = LIST_FIRST(list, struct backfill, link);
    ensure(backfill != NULL);
    catalog->running_backfill_count += may_begin;
    backfill->is_running = true;
    list_remove(&backfill->link);
    list_append(&catalog->running_backfills, &backfill->link);
    *work -= KEY_WORK;
    if (backfill->owing_count > 0) return;

    struct backfill_step step = { catalog, backfill, wall_ms, STEP_WORK_MAX };
    backfill->cursor = keyspace_scan_all(catalog->keyspace, backfill->db, backfill->slot,
                                         backfill->cursor, STEP_KEYS, visit_key, &step);
    *work -= STEP_WORK_MAX - step.work;
    if (step.unaccounted != NULL) upkeep_account(step.unaccounted);
    if (backfill->cursor == 0) finish(backfill);
}
