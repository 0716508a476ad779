/* Which keys are in an index: for FT.EXPLAINKEY, and for dropping an index with its keys. */
#include "keyspace/hidden.h"
#include "search/catalog_internal.h"

/* Whether the key is about to be read, or is being read. */
static bool is_stale(const struct catalog_entry *entry, const struct key *key, time_ms wall_ms)
{
    if (entry->derived == NULL) return false;
    const struct stale_key *stale = stale_find(&entry->derived->stale, key);
    return (stale != NULL && stale_key_is_due(stale, wall_ms)) ||
           search_index_is_writing_key(entry->derived->index, key->bytes);
}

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
    if (is_stale(entry, key, wall_ms) ||
        (entry->derived != NULL && search_index_has(entry->derived->index, key->bytes)))
        return KEY_INDEXED;
    return entry->backfill != NULL ? KEY_NOT_YET_INDEXED : KEY_SKIPPED;
}

void catalog_explain_key(struct catalog_entry *entry, const struct key *key, time_ms wall_ms,
                         struct key_explanation *explanation)
{
    *explanation = (struct key_explanation){ .document = &entry->catalog->document,
                                             .is_paused = backfill_is_paused(entry) };
    bool is_altering = entry->backfill != NULL && entry->ready_field_count > 0;
    explanation->ready_field_count =
        is_altering ? entry->ready_field_count : entry->definition->field_count;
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

static bool is_document(const struct catalog_entry *entry, const struct entry *stored,
                        time_ms wall_ms)
{
    struct search_error ignored;
    return search_document_read(&entry->catalog->document, entry->definition, stored, wall_ms,
                                &ignored) == DOCUMENT_READ;
}

/* A write may have put a key of the index behind its FILTER. */
static bool stays_in_index(const struct catalog_entry *entry, struct bytes name, time_ms wall_ms)
{
    struct keyspace *keyspace = entry->catalog->keyspace;
    struct key key = keyspace_key(keyspace, entry->db, name);
    if (!is_stale(entry, &key, wall_ms)) return search_index_has(entry->derived->index, name);
    const struct entry *stored =
        keyspace_peek(keyspace, &(struct access){ .ignores_expiry = true }, &key);
    return stored != NULL && is_document(entry, stored, wall_ms);
}

uint64_t catalog_scan_keys(struct search_catalog *catalog, struct catalog_entry *entry,
                           uint64_t cursor, time_ms wall_ms, search_visit visit, void *context)
{
    struct buffer copies = { 0 };
    cursor = search_index_scan_keys(entry->derived->index, cursor, STEP_KEYS, copy_key, &copies);
    for (size_t at = 0; at < copies.size;) {
        struct bytes key = next_copy(&copies, &at);
        if (keyspace_key_is_hidden(catalog->keyspace, entry->db, key)) continue;
        if (stays_in_index(entry, key, wall_ms)) visit(context, key);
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
    scan->work += KEY_WORK;
    if (!upkeep_takes_type(scan->entry, entry_type(stored))) return;
    if (!search_definition_covers(scan->entry->definition, entry_key(stored))) return;
    if (is_document(scan->entry, stored, scan->wall_ms)) copy_key(&scan->copies, entry_key(stored));
    scan->work += scan->entry->catalog->document.work;
}

uint64_t catalog_scan_database(struct catalog_entry *entry, uint64_t cursor, time_ms wall_ms,
                               int64_t *work, search_visit visit, void *context)
{
    const struct keyspace *keyspace = entry->catalog->keyspace;
    struct database_scan scan = { .entry = entry, .wall_ms = wall_ms };
    cursor =
        keyspace_scan_all(keyspace, entry->db, -1, cursor, STEP_KEYS, copy_document_key, &scan);
    *work -= scan.work;
    for (size_t at = 0; at < scan.copies.size;) {
        struct bytes key = next_copy(&scan.copies, &at);
        if (!keyspace_key_is_hidden(keyspace, entry->db, key)) visit(context, key);
    }
    buffer_fini(&scan.copies);
    return cursor;
}
