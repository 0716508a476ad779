/* The indexes of a catalog as records.
 *
 * A record comes from a file or from another node, so it may be damaged, or be of a later release.
 * It may also meet a catalog that has missed earlier records. The record wins then, since it is the
 * newer. */
#include "search/stored.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "keyspace/hidden.h"
#include <stdio.h>
#include <stdlib.h>

static int compare_aliases(const void *first, const void *second)
{
    return bytes_compare(*(const struct bytes *)first, *(const struct bytes *)second);
}

void stored_write(const struct catalog_entry *entry, enum index_verb verb, struct buffer *into)
{
    const struct search_definition *definition = catalog_definition(entry);
    struct index_record record = {
        .verb = verb, .db = catalog_db(entry), .argv = &definition->name, .argc = 1
    };
    if (verb != INDEX_DROP) {
        record.argv = search_definition_arguments(definition, &record.argc);
        record.alias_count = catalog_alias_count(entry);
    }
    struct bytes *aliases = memory_alloc((record.alias_count + 1) * sizeof(*aliases));
    for (size_t i = 0; i < record.alias_count; i++) aliases[i] = catalog_alias_at(entry, i);
    qsort(aliases, record.alias_count, sizeof(*aliases), compare_aliases);
    record.aliases = aliases;
    index_record_write(&record, into);
    memory_free(aliases);
}

void stored_write_all(const struct search_catalog *catalog, struct buffer *list)
{
    struct buffer text = { 0 };
    for (size_t i = 0; i < catalog_count(catalog); i++) {
        buffer_clear(&text);
        stored_write(catalog_at(catalog, i), INDEX_LOAD, &text);
        index_records_add(list, buffer_bytes(&text));
    }
    buffer_fini(&text);
}

struct index_share stored_share(const struct catalog_entry *entry, const struct keyspace *keyspace)
{
    struct catalog_stats stats;
    catalog_stats_read(entry, &stats);
    struct buffer text = { 0 };
    stored_write(entry, INDEX_LOAD, &text);
    struct index_share share = { .name = catalog_definition(entry)->name,
                                 .db = catalog_db(entry),
                                 .is_pinned = keyspace_is_pinned(keyspace, catalog_db(entry)),
                                 .digest = crc64(0, buffer_bytes(&text)) >> 1,
                                 .document_count = stats.index.document_count,
                                 .bytes = stats.index.bytes,
                                 .failure_count = stats.failure_count };
    buffer_fini(&text);
    if (stats.is_backfilling) share.state = stats.is_paused ? INDEX_PAUSED : INDEX_BUILDING;
    const uint8_t *hidden = keyspace_hidden_slots(keyspace);
    if (hidden != NULL) share.document_count -= catalog_count_in_slots(entry, hidden);
    return share;
}

void stored_write_shares(const struct search_catalog *catalog, const struct keyspace *keyspace,
                         struct buffer *list)
{
    size_t count = catalog_count(catalog);
    if (count == 0) return;
    struct index_share *shares = memory_alloc(count * sizeof(*shares));
    for (size_t i = 0; i < count; i++) shares[i] = stored_share(catalog_at(catalog, i), keyspace);
    index_shares_write(shares, count, list);
    memory_free(shares);
}

/* ---- Comparing ---- */

enum likeness { DEFINITION_SAME, DEFINITION_ALTERED, DEFINITION_OTHER };

/* FT.ALTER appends fields, and the fields are the last arguments. */
static enum likeness compare(const struct search_definition *old,
                             const struct search_definition *definition)
{
    size_t old_count, count;
    const struct bytes *old_argv = search_definition_arguments(old, &old_count);
    const struct bytes *argv = search_definition_arguments(definition, &count);
    if (old_count > count) return DEFINITION_OTHER;
    for (size_t i = 0; i < old_count; i++)
        if (!bytes_equal(old_argv[i], argv[i])) return DEFINITION_OTHER;
    return old_count == count ? DEFINITION_SAME : DEFINITION_ALTERED;
}

/* Unlike catalog_find, this takes no alias. */
static struct catalog_entry *find_named(const struct search_catalog *catalog, uint32_t db,
                                        struct bytes name)
{
    struct catalog_entry *entry = catalog_find(catalog, db, name);
    return entry != NULL && bytes_equal(catalog_definition(entry)->name, name) ? entry : NULL;
}

bool stored_conflicts(const struct search_catalog *catalog, const struct index_record *record)
{
    const struct catalog_entry *entry = catalog_find(catalog, record->db, record->argv[0]);
    for (size_t i = 0; i < record->alias_count; i++) {
        const struct catalog_entry *holder = catalog_find(catalog, record->db, record->aliases[i]);
        if (holder != NULL && holder != entry) return true;
    }
    if (entry == NULL) return false;
    struct search_error error;
    struct search_definition *definition =
        search_definition_create(record->argv, record->argc, &error);
    bool is_same =
        definition != NULL && compare(catalog_definition(entry), definition) == DEFINITION_SAME;
    search_definition_destroy(definition);
    return !is_same;
}

/* ---- Applying ---- */

/* Returns NULL if the record's index has a place in the catalog. */
static const char *why_no_place(const struct search_catalog *catalog,
                                const struct keyspace *keyspace, const struct index_record *record)
{
    struct bytes name = record->argv[0];
    if (!keyspace_has_database(keyspace, (int32_t)record->db))
        return "this server lacks its database";
    if (catalog_count(catalog) >= SEARCH_INDEXES_MAX && !find_named(catalog, record->db, name))
        return "there are too many indexes";
    if (record->alias_count > SEARCH_ALIASES_MAX) return "it has too many aliases";
    for (size_t i = 0; i < record->alias_count; i++) {
        if (record->aliases[i].size == 0 || record->aliases[i].size > SEARCH_ALIAS_SIZE_MAX)
            return "an alias is empty or too long";
        if (bytes_equal(record->aliases[i], name)) return "an alias is its own name";
    }
    return NULL;
}

static struct search_definition *definition_create(const struct search_catalog *catalog,
                                                   const struct keyspace *keyspace,
                                                   const struct index_record *record,
                                                   struct search_error *error)
{
    if (record->verb == INDEX_UNFIT) {
        size_t size = MIN(record->argv[1].size, sizeof(error->text) - 1);
        for (size_t i = 0; i < size; i++) {
            char byte = record->argv[1].data[i];
            error->text[i] = byte >= ' ' && byte <= '~' ? byte : '?';
        }
        error->text[size] = '\0';
        return NULL;
    }
    const char *why = why_no_place(catalog, keyspace, record);
    if (why == NULL) return search_definition_create(record->argv, record->argc, error);
    (void)snprintf(error->text, sizeof(error->text), "%s", why);
    return NULL;
}

/* Adopts the definition. An index that has it already keeps its contents. */
static struct catalog_entry *define(struct search_catalog *catalog,
                                    const struct index_record *record,
                                    struct search_definition *definition)
{
    struct catalog_entry *entry = find_named(catalog, record->db, definition->name);
    enum likeness likeness =
        entry == NULL ? DEFINITION_OTHER : compare(catalog_definition(entry), definition);
    if (likeness == DEFINITION_SAME) {
        search_definition_destroy(definition);
        return entry;
    }
    if (likeness == DEFINITION_ALTERED) {
        catalog_redefine(catalog, entry, definition);
    } else {
        if (entry != NULL) catalog_drop(catalog, entry);
        if (catalog_find(catalog, record->db, definition->name) != NULL)
            catalog_set_alias(catalog, record->db, definition->name, NULL);
        entry = catalog_add(catalog, record->db, definition);
    }
    if (record->verb == INDEX_LOAD) catalog_rescan(catalog, entry);
    return entry;
}

static void remove_aliases(struct search_catalog *catalog, const struct catalog_entry *entry)
{
    for (size_t i = catalog_alias_count(entry); i-- > 0;)
        catalog_set_alias(catalog, catalog_db(entry), catalog_alias_at(entry, i), NULL);
}

static bool apply(struct search_catalog *catalog, const struct keyspace *keyspace,
                  const struct index_record *record, bool keeps_aliases, struct search_error *error)
{
    struct search_definition *definition =
        record->verb == INDEX_DROP ? NULL : definition_create(catalog, keyspace, record, error);
    if (definition == NULL) {
        /* An index that stayed as it was would answer by a definition that no longer holds. */
        struct catalog_entry *old = find_named(catalog, record->db, record->argv[0]);
        if (old != NULL) catalog_drop(catalog, old);
        return record->verb == INDEX_DROP;
    }
    /* An index whose name has become an alias was dropped by a record that never came. */
    for (size_t i = 0; i < record->alias_count; i++) {
        struct catalog_entry *old = find_named(catalog, record->db, record->aliases[i]);
        if (old != NULL) catalog_drop(catalog, old);
    }
    struct catalog_entry *entry = define(catalog, record, definition);
    if (!keeps_aliases) remove_aliases(catalog, entry);
    for (size_t i = 0; i < record->alias_count; i++)
        if (catalog_alias_count(entry) < SEARCH_ALIASES_MAX)
            catalog_set_alias(catalog, record->db, record->aliases[i], entry);
    return true;
}

bool stored_apply(struct search_catalog *catalog, const struct keyspace *keyspace,
                  const struct index_record *record, struct search_error *error)
{
    return apply(catalog, keyspace, record, false, error);
}

bool stored_merge(struct search_catalog *catalog, const struct keyspace *keyspace,
                  const struct index_record *record, struct search_error *error)
{
    ensure(record->verb != INDEX_DROP);
    return apply(catalog, keyspace, record, true, error);
}
