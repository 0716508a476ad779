/* The work that keeps indexes true to the keys: reading stale keys, backfills, tidying, and graphs.
 *
 * A document enters an index in one way only: its key is stale, and is read. A backfill merely
 * makes keys stale, a few at a time. */
#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/hidden.h"
#include "search/catalog_internal.h"

/* An index yields to the next one after so much work, which is about 10 microseconds. */
#define TURN_WORK 1000
/* The work of looking at one key, beside that of indexing it: a cache miss or two. */
#define KEY_WORK 10
/* A step of a backfill, or of catalog_scan_keys, visits about so many keys. */
#define STEP_KEYS 16
/* A database of so many keys is made stale at once, so that no query waits for its backfill. */
#define SMALL_DATABASE_KEYS 256
/* Fewer dead bytes are not worth a writer's wait, whatever their share. */
#define BLOAT_BYTES_MIN (4 * MIB)
/* While keys are stale, the graphs get only one in so many turns. Queries wait for those keys. */
#define GRAPH_TURN_SHARE 8
/* FT.INFO shows so much of a key that could not be indexed in full. */
#define FAILED_KEY_SIZE_MAX KIB

/* ---- Accounts ---- */

static void set_lag(struct catalog_entry *entry, struct catalog_lag lag)
{
    struct catalog_lag *sum = &entry->catalog->lag;
    sum->stale_count = sum->stale_count - entry->lag.stale_count + lag.stale_count;
    sum->backfill_count = sum->backfill_count - entry->lag.backfill_count + lag.backfill_count;
    sum->bloated_count = sum->bloated_count - entry->lag.bloated_count + lag.bloated_count;
    sum->graph_count = sum->graph_count - entry->lag.graph_count + lag.graph_count;
    entry->lag = lag;
}

static void set_busy(struct catalog_entry *entry, bool is_busy)
{
    if (!is_busy)
        list_remove(&entry->busy_link);
    else if (!list_link_is_in(&entry->busy_link))
        list_append(&entry->catalog->busy, &entry->busy_link);
}

bool upkeep_is_paused(const struct catalog_entry *entry)
{
    return entry->backfill.is_running && entry->catalog->lag.is_paused;
}

static bool may_backfill(const struct catalog_entry *entry)
{
    return entry->backfill.is_running && !upkeep_is_paused(entry);
}

static struct graph_policy policy_of(const struct catalog_entry *entry)
{
    return (struct graph_policy){ .vectors_min = entry->catalog->graph_vectors_min,
                                  .may_grow = entry->catalog->graph_mode != GRAPHS_SHRINK,
                                  .has_all_vectors = entry->derived->stale.queued_count == 0 };
}

/* A graph waits for the backfill, as queries do. One from a file needs all its vectors too. */
static bool may_build_graphs(const struct catalog_entry *entry)
{
    return entry->lag.graph_count > 0 && !entry->backfill.is_running &&
           entry->catalog->graph_mode != GRAPHS_HOLD;
}

/* No dead byte counts towards maxmemory. If those beyond a quarter did, eviction would go on taking
 * keys for memory that is already on its way back. The wait of writers is what limits them. */
void upkeep_account(struct catalog_entry *entry)
{
    struct derived *derived = entry->derived;
    struct search_index_stats stats;
    search_index_stats_read(derived->index, &stats);
    memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, stats.dead_bytes);

    bool is_untidy = search_index_is_untidy(derived->index);
    /* No writer waits for a graph's dead nodes, since new ones take their places. */
    size_t bloat_max = MAX((stats.bytes - stats.graphs.bytes) / 4, (size_t)BLOAT_BYTES_MIN);
    bool is_bloated = is_untidy && stats.dead_bytes - stats.graphs.dead_bytes > bloat_max;
    bool has_graph_work = search_index_has_graph_work(derived->index, policy_of(entry));
    set_lag(entry, (struct catalog_lag){ .stale_count = derived->stale.queued_count,
                                         .backfill_count = entry->backfill.is_running,
                                         .bloated_count = is_bloated,
                                         .graph_count = has_graph_work });
    set_busy(entry, is_untidy || may_backfill(entry) || derived->stale.queued_count > 0 ||
                        may_build_graphs(entry));
    heap_set(&entry->catalog->timers, &entry->timer, heap_due_ms(&derived->stale.timers));
}

void upkeep_withdraw(struct catalog_entry *entry)
{
    set_lag(entry, (struct catalog_lag){ 0 });
    set_busy(entry, false);
    heap_remove(&entry->catalog->timers, &entry->timer);
}

/* ---- Stale keys ---- */

bool upkeep_takes_type(const struct catalog_entry *entry, const struct entry *stored)
{
    return entry_type(stored) == (entry->definition->is_json ? VALUE_JSON : VALUE_HASH);
}

/* Every write of a document comes here, so this does only its own part of upkeep_account. */
void upkeep_mark(struct catalog_entry *entry, const struct key *key)
{
    stale_add(&entry->derived->stale, key, false);
    struct catalog_lag lag = entry->lag;
    lag.stale_count = entry->derived->stale.queued_count;
    set_lag(entry, lag);
    set_busy(entry, true);
}

void catalog_set_failure_time(struct search_catalog *catalog, time_us wall_us)
{
    catalog->failure_time_us = wall_us;
}

static void note_failure(struct catalog_entry *entry, struct bytes key,
                         const struct search_error *error)
{
    entry->failure_count++;
    entry->catalog->failure_count++;
    entry->last_failure_us = entry->catalog->failure_time_us;
    buffer_clear(&entry->last_failure);
    buffer_append(&entry->last_failure, bytes_text(error->text));
    buffer_clear(&entry->last_failed_key);
    buffer_append(&entry->last_failed_key,
                  bytes_of(key.data, MIN(key.size, (size_t)FAILED_KEY_SIZE_MAX)));
}

/* A key that has expired is indexed like any other, and scans leave it out. On a replica it may
 * yet be revived by its primary, whose clock decides. */
static void read_key(struct catalog_entry *entry, struct stale_key *stale, time_ms wall_ms,
                     int64_t *work)
{
    struct search_document *document = &entry->catalog->document;
    struct key key = { .bytes = bytes_of(stale->bytes, stale->size),
                       .hash = stale->hash,
                       .slot = stale->slot,
                       .db = entry->db };
    struct access access = { .wall_ms = wall_ms, .ignores_expiry = true };
    const struct entry *stored = keyspace_peek(entry->catalog->keyspace, &access, &key);
    struct search_error error;
    enum document_result result = DOCUMENT_OTHER_TYPE;
    if (stored != NULL)
        result = search_document_read(document, entry->definition, stored, wall_ms, &error);
    if (result == DOCUMENT_READ)
        search_index_put(entry->derived->index, key.bytes, key.slot, document, work);
    else
        search_index_remove(entry->derived->index, key.bytes);
    if (result == DOCUMENT_BAD) note_failure(entry, key.bytes, &error);
    if (result == DOCUMENT_READ && document->misfit_count > 0)
        note_failure(entry, key.bytes, &document->misfits[0].reason);
    *work -= KEY_WORK + (stored == NULL ? 0 : document->work);

    time_ms due_ms = result == DOCUMENT_OTHER_TYPE ? TIME_NEVER : document->due_ms;
    if (due_ms != TIME_NEVER) due_ms = MAX(due_ms, wall_ms) + 1; /* a field lives through its ms */
    stale_put_off(&entry->derived->stale, stale, due_ms);
    if (entry->backfill.owed_count > 0) entry->backfill.owed_count--;
}

bool upkeep_catch_up(struct catalog_entry *entry, uint64_t ticket, time_ms due_ms, time_ms wall_ms,
                     int64_t *work)
{
    struct stale_keys *keys = &entry->derived->stale;
    keys->awaited_ms = MAX(keys->awaited_ms, due_ms);
    struct stale_key *stale;
    for (bool has_read = false;; has_read = true) {
        stale = stale_peek_before(keys, ticket);
        if (stale == NULL) stale = stale_peek_due(keys, MIN(due_ms, wall_ms));
        if (stale == NULL || *work <= 0) {
            if (has_read) upkeep_account(entry);
            return stale == NULL;
        }
        read_key(entry, stale, wall_ms, work);
    }
}

void upkeep_refresh(struct catalog_entry *entry, struct bytes name, time_ms wall_ms, int64_t *work)
{
    const struct stale_keys *keys = &entry->derived->stale;
    if (keys->queued_count == 0 && stale_peek_due(keys, wall_ms) == NULL) return;
    struct key key = keyspace_key(entry->catalog->keyspace, entry->db, name);
    struct stale_key *stale = stale_find(keys, &key);
    if (stale == NULL || !stale_key_is_due(stale, wall_ms)) return;
    read_key(entry, stale, wall_ms, work);
    upkeep_account(entry);
}

/* ---- Backfills ---- */

/* The backfill's keys go to the front of the queue, and for each of them one that a client has
 * written is read too. So neither can starve the other. */
static void backfill_key(void *context, const struct entry *stored)
{
    struct catalog_entry *entry = context;
    entry->backfill.visited_count++;
    if (!upkeep_takes_type(entry, stored)) return;
    if (!search_definition_covers(entry->definition, entry_key(stored))) return;
    struct key key = keyspace_key(entry->catalog->keyspace, entry->db, entry_key(stored));
    stale_add(&entry->derived->stale, &key, true);
    entry->backfill.owed_count += 2;
}

static void backfill_step(struct catalog_entry *entry, int64_t *work)
{
    struct backfill *backfill = &entry->backfill;
    uint64_t before = backfill->visited_count;
    backfill->owed_count = 0;
    backfill->cursor = keyspace_scan_all(entry->catalog->keyspace, entry->db, backfill->cursor,
                                         STEP_KEYS, backfill_key, entry);
    backfill->is_running = backfill->cursor != 0;
    *work -= (int64_t)(backfill->visited_count - before + 1) * KEY_WORK;
}

void upkeep_begin_backfill(struct catalog_entry *entry)
{
    entry->backfill = (struct backfill){ .is_running = true };
    int64_t work = SEARCH_ANY_WORK;
    if (keyspace_count(entry->catalog->keyspace, entry->db) <= SMALL_DATABASE_KEYS)
        while (entry->backfill.is_running) backfill_step(entry, &work);
    upkeep_account(entry);
}

/* Moves the backfill on, or reads one key. False: there was nothing to do. */
static bool index_step(struct catalog_entry *entry, time_ms wall_ms, int64_t *work)
{
    const struct stale_keys *keys = &entry->derived->stale;
    struct stale_key *stale = stale_peek_before(keys, UINT64_MAX);
    if (stale == NULL) stale = stale_peek_due(keys, wall_ms);
    if (may_backfill(entry) && (stale == NULL || entry->backfill.owed_count == 0))
        backfill_step(entry, work);
    else if (stale != NULL)
        read_key(entry, stale, wall_ms, work);
    else
        return false;
    return true;
}

void catalog_pause_backfills(struct search_catalog *catalog, bool is_paused)
{
    if (catalog->lag.is_paused == is_paused) return;
    catalog->lag.is_paused = is_paused;
    for (size_t i = 0; i < catalog->count; i++) upkeep_account(catalog->entries[i]);
}

/* ---- All indexes ---- */

void catalog_set_graph_mode(struct search_catalog *catalog, enum graph_mode mode)
{
    if (catalog->graph_mode == mode) return;
    catalog->graph_mode = mode;
    for (size_t i = 0; i < catalog->count; i++) upkeep_account(catalog->entries[i]);
}

void catalog_set_graph_minimum(struct search_catalog *catalog, size_t vectors_min)
{
    ensure(vectors_min > 0);
    catalog->graph_vectors_min = vectors_min;
    for (size_t i = 0; i < catalog->count; i++) upkeep_account(catalog->entries[i]);
}

bool catalog_has_work(const struct search_catalog *catalog, time_ms wall_ms)
{
    return !list_is_empty(&catalog->busy) || heap_due_ms(&catalog->timers) <= wall_ms;
}

/* Tidying gets every other turn of an index, or else steady writes would put it off for ever. */
static void take_turn(struct catalog_entry *entry, time_ms wall_ms, int64_t *work)
{
    struct search_index *index = entry->derived->index;
    unsigned turn = ++entry->turn_count;
    if (turn % 2 == 0 && search_index_is_untidy(index))
        search_index_tidy(index, work);
    else if (turn % GRAPH_TURN_SHARE != GRAPH_TURN_SHARE - 1 || !may_build_graphs(entry))
        while (*work > 0 && index_step(entry, wall_ms, work)) {}
    if (may_build_graphs(entry)) search_index_build_graphs(index, policy_of(entry), work);
    set_busy(entry, false); /* if it has more work, it joins the end of the list */
    upkeep_account(entry);
}

void catalog_work(struct search_catalog *catalog, time_ms wall_ms, int64_t *work)
{
    while (*work > 0 && catalog_has_work(catalog, wall_ms)) {
        struct heap_node *timer;
        while ((timer = heap_take_due(&catalog->timers, wall_ms)) != NULL)
            set_busy(CONTAINER_OF(timer, struct catalog_entry, timer), true);
        struct catalog_entry *entry = LIST_FIRST(&catalog->busy, struct catalog_entry, busy_link);
        ensure(entry != NULL);
        int64_t granted = MIN(*work, TURN_WORK), left = granted;
        take_turn(entry, wall_ms, &left);
        *work -= MAX(granted - left, KEY_WORK);
    }
}

/* ---- The keys of an index ---- */

static enum key_status status_of(struct catalog_entry *entry, const struct key *key,
                                 time_ms wall_ms, struct key_explanation *explanation)
{
    struct keyspace *keyspace = entry->catalog->keyspace;
    const struct entry *stored =
        keyspace_peek(keyspace, &(struct access){ .wall_ms = wall_ms }, key);
    if (stored == NULL) {
        struct access all = { .wall_ms = wall_ms, .ignores_expiry = true };
        return keyspace_peek(keyspace, &all, key) == NULL ? KEY_ABSENT : KEY_EXPIRED;
    }
    if (!search_definition_covers(entry->definition, key->bytes)) return KEY_OTHER_PREFIX;
    explanation->type_name = entry_type_name(stored);
    switch (search_document_read(&entry->catalog->document, entry->definition, stored, wall_ms,
                                 &explanation->error)) {
    case DOCUMENT_OTHER_TYPE: return KEY_OTHER_TYPE;
    case DOCUMENT_FILTERED: return KEY_FILTERED;
    case DOCUMENT_BAD: return KEY_FILTER_FAILED;
    case DOCUMENT_READ: break;
    }
    if (search_index_has(entry->derived->index, key->bytes)) return KEY_INDEXED;
    return entry->backfill.is_running ? KEY_NOT_YET_INDEXED : KEY_SKIPPED;
}

void catalog_explain_key(struct catalog_entry *entry, const struct key *key, time_ms wall_ms,
                         struct key_explanation *explanation)
{
    int64_t work = SEARCH_ANY_WORK;
    upkeep_refresh(entry, key->bytes, wall_ms, &work);
    *explanation = (struct key_explanation){ .document = &entry->catalog->document,
                                             .is_paused = upkeep_is_paused(entry) };
    explanation->status = status_of(entry, key, wall_ms, explanation);
}

static void copy_key(void *context, struct bytes key)
{
    buffer_append(context, bytes_of(&key.size, sizeof(key.size)));
    buffer_append(context, key);
}

/* Returns the copied key at `*at`, and moves that on. */
static struct bytes next_copy(const struct buffer *copies, size_t *at)
{
    size_t size;
    memcpy(&size, copies->data + *at, sizeof(size));
    *at += sizeof(size) + size;
    return bytes_of(copies->data + *at - size, size);
}

uint64_t catalog_scan_keys(struct search_catalog *catalog, struct catalog_entry *entry,
                           uint64_t cursor, time_ms wall_ms, search_visit visit, void *context)
{
    struct buffer copies = { 0 };
    cursor = search_index_scan_keys(entry->derived->index, cursor, STEP_KEYS, copy_key, &copies);
    int64_t work = SEARCH_ANY_WORK;
    for (size_t at = 0; at < copies.size;) {
        struct bytes key = next_copy(&copies, &at);
        if (keyspace_key_is_hidden(catalog->keyspace, entry->db, key)) continue;
        upkeep_refresh(entry, key, wall_ms, &work);
        if (search_index_has(entry->derived->index, key)) visit(context, key);
    }
    buffer_fini(&copies);
    return cursor;
}

struct database_scan {
    struct catalog_entry *entry;
    time_ms wall_ms;
    int64_t work;
    struct buffer copies;
};

static void copy_document_key(void *context, const struct entry *stored)
{
    struct database_scan *scan = context;
    const struct search_definition *definition = scan->entry->definition;
    struct search_document *document = &scan->entry->catalog->document;
    scan->work += KEY_WORK;
    if (!upkeep_takes_type(scan->entry, stored)) return;
    if (!search_definition_covers(definition, entry_key(stored))) return;
    struct search_error ignored;
    if (search_document_read(document, definition, stored, scan->wall_ms, &ignored) ==
        DOCUMENT_READ)
        copy_key(&scan->copies, entry_key(stored));
    scan->work += document->work;
}

uint64_t catalog_scan_database(struct catalog_entry *entry, uint64_t cursor, time_ms wall_ms,
                               int64_t *work, search_visit visit, void *context)
{
    const struct keyspace *keyspace = entry->catalog->keyspace;
    struct database_scan scan = { .entry = entry, .wall_ms = wall_ms };
    cursor = keyspace_scan_all(keyspace, entry->db, cursor, STEP_KEYS, copy_document_key, &scan);
    *work -= scan.work;
    for (size_t at = 0; at < scan.copies.size;) {
        struct bytes key = next_copy(&scan.copies, &at);
        if (!keyspace_key_is_hidden(keyspace, entry->db, key)) visit(context, key);
    }
    buffer_fini(&scan.copies);
    return cursor;
}
