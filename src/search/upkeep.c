/* The work that keeps indexes true to the keys, and the account of how far each is behind. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"
#include "types/hash.h"
#include "types/json/document.h"

/* A key takes as long to index as so many bytes of its text. */
#define KEY_WEIGHT 128
/* What waiting queries get for each byte that is added to the backlog. */
#define WORK_PER_BYTE 4
/* The backlogs of all indexes together may be so many times as large as that of one. */
#define BACKLOGS_MAX 4
/* Fewer dead bytes are not worth a writer's wait, whatever their share. */
#define BLOAT_BYTES_MIN (4 * MIB)
/* While keys are stale, the graphs get only one in so many turns. Queries wait for those keys. */
#define GRAPH_TURN_SHARE 8
/* FT.INFO shows so much of a key that could not be indexed in full. */
#define FAILED_KEY_SIZE_MAX KIB

/* ---- Accounts ---- */

const struct catalog_lag *catalog_lag(const struct search_catalog *catalog)
{
    return &catalog->lag;
}

void catalog_listen(struct search_catalog *catalog, catalog_listener listener, void *context)
{
    catalog->listener = listener;
    catalog->listener_context = context;
}

static void set_lag(struct catalog_entry *entry, struct entry_lag lag, bool is_written)
{
    struct search_catalog *catalog = entry->catalog;
    struct catalog_lag *sum = &catalog->lag;
    sum->stale_count = sum->stale_count - entry->lag.stale_count + lag.stale_count;
    sum->new_bytes = sum->new_bytes - entry->lag.new_bytes + lag.new_bytes;
    catalog->backlog_bytes = catalog->backlog_bytes - entry->lag.backlog_bytes + lag.backlog_bytes;
    sum->behind_count = sum->behind_count - entry->lag.is_behind + lag.is_behind;
    sum->graph_count = sum->graph_count - entry->lag.has_graph_work + lag.has_graph_work;
    if (lag.is_behind && !entry->lag.is_behind) list_append(&catalog->behind, &entry->behind_link);
    if (!lag.is_behind && entry->lag.is_behind) {
        list_remove(&entry->behind_link);
        entry->released_at = ++sum->release_count;
    }
    entry->lag = lag;
    if (catalog->listener != NULL)
        catalog->listener(catalog->listener_context, is_written ? entry->id : 0);
}

static void set_totals(struct catalog_entry *entry, const struct search_index_stats *now)
{
    struct search_index_stats *sum = &entry->catalog->totals, *before = &entry->derived->accounted;
    sum->document_count += now->document_count - before->document_count;
    sum->term_count += now->term_count - before->term_count;
    sum->record_count += now->record_count - before->record_count;
    sum->bytes += now->bytes - before->bytes;
    sum->dead_bytes += now->dead_bytes - before->dead_bytes;
    sum->vector_bytes += now->vector_bytes - before->vector_bytes;
    sum->graphs.unlinked_count += now->graphs.unlinked_count - before->graphs.unlinked_count;
    sum->graphs.node_count += now->graphs.node_count - before->graphs.node_count;
    sum->graphs.change_count += now->graphs.change_count - before->graphs.change_count;
    sum->graphs.search_count += now->graphs.search_count - before->graphs.search_count;
    sum->graphs.cached_count += now->graphs.cached_count - before->graphs.cached_count;
    sum->graphs.bytes += now->graphs.bytes - before->graphs.bytes;
    *before = *now;
}

static void set_busy(struct catalog_entry *entry, bool is_busy)
{
    if (!is_busy)
        list_remove(&entry->busy_link);
    else if (!list_link_is_in(&entry->busy_link))
        list_append(&entry->catalog->busy, &entry->busy_link);
}

void upkeep_set_owed(struct catalog_entry *entry, uint64_t count)
{
    if (entry->backfill == NULL) return;
    entry->backfill->owing_count -= entry->owed_count > 0;
    entry->backfill->owing_count += count > 0;
    entry->owed_count = count;
}

static uint64_t stale_count_of(const struct derived *derived)
{
    return derived->stale.queued_count + search_index_is_writing(derived->index);
}

static size_t backlog_of(const struct derived *derived)
{
    return derived->stale.queued_weight + search_index_writing_size(derived->index);
}

static bool has_too_many_backlogs(const struct search_catalog *catalog)
{
    return catalog->backlog_bytes > BACKLOGS_MAX * catalog->backlog_bytes_max;
}

static struct graph_policy policy_of(const struct catalog_entry *entry)
{
    return (struct graph_policy){ .vectors_min = entry->catalog->graph_vectors_min,
                                  .may_grow = entry->catalog->graph_mode != GRAPHS_SHRINK,
                                  .has_all_vectors = stale_count_of(entry->derived) == 0 };
}

/* A graph waits for the backfill, as queries do. One from a file needs all its vectors too. */
static bool may_build_graphs(const struct catalog_entry *entry)
{
    return entry->lag.has_graph_work && entry->backfill == NULL &&
           entry->catalog->graph_mode != GRAPHS_HOLD;
}

/* Once a quarter of an index is dead, it may grow no further, so writers go at the pace of tidying.
 * No writer waits for a graph's dead nodes, since new ones take their places. */
static bool outgrows_tidying(struct derived *derived, const struct search_index_stats *stats,
                             bool is_untidy)
{
    size_t bytes = stats->bytes - stats->graphs.bytes;
    size_t dead_bytes = stats->dead_bytes - stats->graphs.dead_bytes;
    if (!is_untidy || dead_bytes <= MAX(bytes / 4, (size_t)BLOAT_BYTES_MIN))
        derived->bloated_bytes = 0;
    else if (derived->bloated_bytes == 0)
        derived->bloated_bytes = bytes;
    return derived->bloated_bytes > 0 && bytes > derived->bloated_bytes + SEARCH_BACKLOG_SIZE_MAX;
}

/* Whether the entry's `derived` holds nothing. A graph from a file comes before its documents. */
static bool is_unused(const struct catalog_entry *entry)
{
    const struct derived *derived = entry->derived;
    return search_index_is_empty(derived->index) && list_is_empty(&entry->runs) &&
           entry->backfill == NULL && derived->stale.bytes + derived->old_values.bytes == 0;
}

/* No dead byte counts towards maxmemory. If those beyond a quarter did, eviction would go on taking
 * keys for memory that is already on its way back. The wait of writers is what limits them. */
void upkeep_account(struct catalog_entry *entry)
{
    struct derived *derived = entry->derived;
    if (derived == NULL) {
        set_lag(entry, (struct entry_lag){ 0 }, false);
        set_busy(entry, false);
        heap_remove(&entry->catalog->timers, &entry->timer);
        return;
    }
    struct search_index_stats stats;
    search_index_stats_read(derived->index, &stats);
    memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, stats.dead_bytes);
    memory_waits_now(MEMORY_INDEXES, &derived->old_value_bytes, derived->old_values.bytes);
    if (entry->owed_count > derived->stale.queued_count)
        upkeep_set_owed(entry, derived->stale.queued_count);

    bool is_untidy = search_index_is_untidy(derived->index);
    bool is_awaited = !list_is_empty(&entry->waiting_runs);
    size_t backlog_max = entry->catalog->backlog_bytes_max;
    if (entry->lag.is_behind)
        backlog_max = has_too_many_backlogs(entry->catalog) ? 0 : backlog_max / 2;
    struct entry_lag lag = {
        .stale_count = stale_count_of(derived),
        .new_bytes = derived->stale.new_weight,
        .backlog_bytes = MIN(backlog_of(derived), entry->catalog->backlog_bytes_max),
        .is_behind = outgrows_tidying(derived, &stats, is_untidy) || is_awaited ||
                     backlog_of(derived) > backlog_max,
        .has_graph_work = search_index_has_graph_work(derived->index, policy_of(entry)),
    };
    stats.bytes += derived->stale.bytes;
    set_totals(entry, &stats);
    set_lag(entry, lag, false);
    set_busy(entry, is_untidy || is_awaited || lag.stale_count > 0 || may_build_graphs(entry) ||
                        old_values_are_untidy(&derived->old_values) || is_unused(entry));
    heap_set(&entry->catalog->timers, &entry->timer, heap_due_ms(&derived->stale.timers));
}

static enum value_type type_of(const struct catalog_entry *entry)
{
    return entry->definition->is_json ? VALUE_JSON : VALUE_HASH;
}

static bool holds_writer(const struct catalog_entry *entry, struct index_writer writer)
{
    return entry->lag.is_behind && (entry->released_at <= writer.since || writer.lacks_room);
}

bool catalog_holds_index(const struct search_catalog *catalog, struct index_writer writer)
{
    LIST_EACH(&catalog->behind, const struct catalog_entry, entry, behind_link)
    {
        if (entry->id == writer.written_id) return holds_writer(entry, writer);
    }
    return false;
}

/* A writer that goes from one index to the next would never meet one that it has put behind. */
bool catalog_holds_key(const struct search_catalog *catalog, uint32_t db, struct bytes key,
                       unsigned types, struct index_writer writer)
{
    bool is_indexed = false;
    const struct index_prefix *prefix = catalog_find_prefix(catalog, db, key);
    for (; prefix != NULL; prefix = prefix->parent) {
        if (!(types >> type_of(prefix->entry) & 1)) continue;
        if (holds_writer(prefix->entry, writer)) return true;
        is_indexed = true;
    }
    return is_indexed && has_too_many_backlogs(catalog) &&
           (writer.lacks_room || catalog_holds_index(catalog, writer));
}

bool catalog_admit_overdue(struct search_catalog *catalog)
{
    /* All writers wait then, and one for each release would keep the backlogs from falling. */
    if (has_too_many_backlogs(catalog)) return false;
    bool is_first = catalog->admitted_at != catalog->lag.release_count;
    catalog->admitted_at = catalog->lag.release_count;
    return is_first;
}

/* ---- What is derived from the keys ---- */

struct derived *catalog_derive(struct catalog_entry *entry)
{
    if (entry->derived != NULL) return entry->derived;
    struct search_catalog *catalog = entry->catalog;
    const struct hash_key *hash_key = &keyspace_value_rules(catalog->keyspace)->hash_key;
    entry->derived = memory_alloc_zero(sizeof(*entry->derived));
    entry->derived->index = search_index_create(entry->definition, hash_key);
    stale_init(&entry->derived->stale, hash_key);
    old_values_init(&entry->derived->old_values, catalog->keyspace, &catalog->old_values);
    return entry->derived;
}

void catalog_discard_derived(struct catalog_entry *entry)
{
    ensure(list_is_empty(&entry->runs));
    struct derived *derived = entry->derived;
    if (derived == NULL) return;
    struct search_catalog *catalog = entry->catalog;
    struct search_index_stats stats;
    search_index_stats_read(derived->index, &stats);
    /* Only the counters stay in the totals, and each node that goes counts as a change. */
    struct graph_totals counters = { .search_count = stats.graphs.search_count,
                                     .cached_count = stats.graphs.cached_count,
                                     .change_count =
                                         stats.graphs.change_count + stats.graphs.node_count };
    set_totals(entry, &(struct search_index_stats){ .graphs = counters });
    old_values_detach(&derived->old_values);
    entry->derived = NULL;
    upkeep_account(entry);
    /* Each query makes one for an index without documents, which is not worth another thread. */
    if (stats.max_id == 0 && stats.graphs.bytes + derived->stale.bytes == 0 &&
        !search_index_is_writing(derived->index) && derived->old_values.bytes == 0) {
        catalog_garbage_destroy(derived);
        return;
    }
    memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, stats.bytes + derived->stale.bytes);
    derived->next_garbage = catalog->garbage;
    catalog->garbage = derived;
}

void *catalog_garbage_take(struct search_catalog *catalog)
{
    struct derived *garbage = catalog->garbage;
    catalog->garbage = NULL;
    return garbage;
}

void catalog_garbage_destroy(void *garbage)
{
    for (struct derived *derived = garbage, *next; derived != NULL; derived = next) {
        next = derived->next_garbage;
        search_index_destroy(derived->index);
        stale_fini(&derived->stale);
        old_values_fini(&derived->old_values);
        memory_waits_now(MEMORY_INDEXES, &derived->uncounted_bytes, 0);
        memory_waits_now(MEMORY_INDEXES, &derived->old_value_bytes, 0);
        memory_free(derived);
    }
}

/* ---- Stale keys ---- */

bool upkeep_takes_type(const struct catalog_entry *entry, enum value_type type)
{
    return type == type_of(entry);
}

/* Of a large hash only the indexed fields count, or a huge one would always be a backlog. */
static size_t indexed_size(const struct search_definition *definition, const struct entry *stored)
{
    if (definition->is_json) return json_document_size(entry_value(stored));
    const struct hash *hash = entry_value(stored);
    if (hash_is_small(hash)) return hash_body(hash).size;
    size_t size = 0;
    for (size_t i = 0; i < definition->field_count; i++) {
        struct hash_item item;
        if (hash_find(hash, definition->fields[i].identifier, HASH_SEES_ALL, &item))
            size += item.value.size;
    }
    return size;
}

/* Every write of a document comes here, so this does only its own part of upkeep_account. */
void upkeep_mark(struct catalog_entry *entry, const struct key *key, const struct entry *stored,
                 bool is_new)
{
    struct derived *derived = catalog_derive(entry);
    size_t size = stored == NULL ? 0 : indexed_size(entry->definition, stored);
    size_t before = backlog_of(derived);
    stale_add(&derived->stale, key, KEY_WEIGHT + key->bytes.size + size, is_new);
    if (!list_is_empty(&entry->waiting_runs))
        entry->extra_work += WORK_PER_BYTE * (int64_t)(backlog_of(derived) - before);
    struct entry_lag lag = entry->lag;
    lag.stale_count = stale_count_of(derived);
    lag.new_bytes = derived->stale.new_weight;
    lag.backlog_bytes = MIN(backlog_of(derived), entry->catalog->backlog_bytes_max);
    lag.is_behind |=
        backlog_of(derived) > lag.backlog_bytes || has_too_many_backlogs(entry->catalog);
    set_lag(entry, lag, true);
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

/* Returns when the key has to be read again, or TIME_NEVER. `stored` is NULL if it is absent.
 *
 * A key that has expired is indexed like any other, and scans leave it out. On a replica it may
 * yet be revived by its primary, whose clock decides. */
static time_ms read_key(struct catalog_entry *entry, const struct key *key,
                        const struct entry *stored, time_ms wall_ms, int64_t *work)
{
    struct search_document *document = &entry->catalog->document;
    struct search_error error;
    enum document_result result = DOCUMENT_OTHER_TYPE;
    if (stored != NULL)
        result = search_document_read(document, entry->definition, stored, wall_ms, &error);
    *work -= KEY_WORK + (stored == NULL ? 0 : document->work);
    if (result == DOCUMENT_READ)
        search_index_put(entry->derived->index, key->bytes, key->slot, document, work);
    else
        search_index_remove(entry->derived->index, key->bytes);
    if (result == DOCUMENT_BAD) note_failure(entry, key->bytes, &error);
    if (result == DOCUMENT_READ && document->misfit_count > 0)
        note_failure(entry, key->bytes, &document->misfits[0].reason);
    if (result == DOCUMENT_OTHER_TYPE || document->due_ms == TIME_NEVER) return TIME_NEVER;
    return MAX(document->due_ms, wall_ms) + 1; /* a field lives through its last millisecond */
}

void upkeep_read(struct catalog_entry *entry, const struct key *key, const struct entry *stored,
                 time_ms wall_ms, int64_t *work)
{
    time_ms due_ms = read_key(entry, key, stored, wall_ms, work);
    if (due_ms != TIME_NEVER) stale_add_timer(&entry->derived->stale, key, due_ms);
}

static void read_stale(struct catalog_entry *entry, struct stale_key *stale, time_ms wall_ms,
                       int64_t *work)
{
    struct key key = { .bytes = bytes_of(stale->bytes, stale->size),
                       .hash = stale->hash,
                       .slot = stale->slot,
                       .db = entry->db };
    struct access access = { .wall_ms = wall_ms, .ignores_expiry = true };
    const struct entry *stored = keyspace_peek(entry->catalog->keyspace, &access, &key);
    stale_put_off(&entry->derived->stale, stale, read_key(entry, &key, stored, wall_ms, work));
    if (entry->owed_count > 0) upkeep_set_owed(entry, entry->owed_count - 1);
}

/* True when no key is stale. The caller accounts. */
static bool read_some(struct catalog_entry *entry, time_ms wall_ms, int64_t *work)
{
    struct derived *derived = entry->derived;
    for (;;) {
        bool is_writing = search_index_is_writing(derived->index);
        struct stale_key *stale = stale_peek(&derived->stale, wall_ms);
        if (!is_writing && stale == NULL) return true;
        if (*work <= 0) return false;
        if (is_writing)
            search_index_write_on(derived->index, work);
        else
            read_stale(entry, stale, wall_ms, work);
    }
}

bool upkeep_catch_up(struct catalog_entry *entry, time_ms wall_ms, int64_t *work)
{
    int64_t before = *work;
    bool is_done = read_some(entry, wall_ms, work);
    if (*work != before) upkeep_account(entry);
    return is_done;
}

/* ---- All indexes ---- */

void catalog_set_graph_mode(struct search_catalog *catalog, enum graph_mode mode)
{
    if (catalog->graph_mode == mode) return;
    catalog->graph_mode = mode;
    for (size_t i = 0; catalog->totals.vector_bytes > 0 && i < catalog->count; i++)
        upkeep_account(catalog->entries[i]);
}

void catalog_set_graph_minimum(struct search_catalog *catalog, size_t vectors_min)
{
    ensure(vectors_min > 0);
    catalog->graph_vectors_min = vectors_min;
    for (size_t i = 0; i < catalog->count; i++) upkeep_account(catalog->entries[i]);
}

/* Tidying gets every other turn of an index, or else steady writes would put it off for ever. */
bool upkeep_take_turn(struct catalog_entry *entry, time_ms wall_ms, int64_t *work)
{
    struct derived *derived = entry->derived;
    struct search_index *index = derived->index;
    unsigned turn = ++entry->turn_count;
    bool is_level = false;
    if (turn % 2 == 0 &&
        (old_values_are_untidy(&derived->old_values) || search_index_is_untidy(index))) {
        old_values_tidy(&derived->old_values, work);
        search_index_tidy(index, work);
    } else if (turn % GRAPH_TURN_SHARE != GRAPH_TURN_SHARE - 1 || !may_build_graphs(entry)) {
        is_level = read_some(entry, wall_ms, work);
    }
    if (may_build_graphs(entry)) search_index_build_graphs(index, policy_of(entry), work);
    set_busy(entry, false); /* if it has more work, it joins the end of the list */
    if (is_unused(entry))
        catalog_discard_derived(entry);
    else
        upkeep_account(entry);
    return is_level;
}

struct catalog_entry *upkeep_next(struct search_catalog *catalog, time_ms wall_ms)
{
    struct heap_node *timer;
    while ((timer = heap_take_due(&catalog->timers, wall_ms)) != NULL)
        set_busy(CONTAINER_OF(timer, struct catalog_entry, timer), true);
    return LIST_FIRST(&catalog->busy, struct catalog_entry, busy_link);
}
