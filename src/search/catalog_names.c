/* Finding the indexes of a database: by their names and aliases, which share one table, and by the
 * prefixes of a key. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"

struct catalog_database *catalog_database_of(struct search_catalog *catalog, uint32_t db)
{
    if (db < catalog->database_count) return &catalog->databases[db];
    catalog->databases =
        memory_realloc(catalog->databases, ((size_t)db + 1) * sizeof(*catalog->databases));
    while (catalog->database_count <= db)
        catalog->databases[catalog->database_count++] = (struct catalog_database){ 0 };
    return &catalog->databases[db];
}

const struct index_prefix *catalog_find_prefix(const struct search_catalog *catalog, uint32_t db,
                                               struct bytes key)
{
    if (db >= catalog->database_count) return NULL;
    return prefixes_find(&catalog->databases[db].prefixes, key);
}

static struct bytes text_of(const void *name)
{
    return ((const struct catalog_name *)name)->text;
}

void names_init(struct search_catalog *catalog)
{
    catalog->name_rules =
        (struct table_rules){ .key_of = text_of,
                              .hash_key = keyspace_value_rules(catalog->keyspace)->hash_key };
}

static uint64_t hash_of(const struct search_catalog *catalog, struct bytes text)
{
    return hash_bytes(&catalog->name_rules.hash_key, text);
}

static struct table_cell *find_cell(const struct search_catalog *catalog, uint32_t db,
                                    struct bytes text)
{
    if (db >= catalog->database_count) return NULL;
    return table_find(catalog->databases[db].names, &catalog->name_rules, hash_of(catalog, text),
                      text);
}

static struct catalog_name *find_name(const struct search_catalog *catalog, uint32_t db,
                                      struct bytes text)
{
    const struct table_cell *cell = find_cell(catalog, db, text);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

struct catalog_entry *catalog_find(const struct search_catalog *catalog, uint32_t db,
                                   struct bytes name)
{
    const struct catalog_name *found = find_name(catalog, db, name);
    return found == NULL ? NULL : found->entry;
}

static void insert(struct catalog_name *name)
{
    struct search_catalog *catalog = name->entry->catalog;
    ensure(find_cell(catalog, name->entry->db, name->text) == NULL);
    table_insert(&catalog_database_of(catalog, name->entry->db)->names, &catalog->name_rules,
                 hash_of(catalog, name->text), name);
}

static void take_out(const struct catalog_name *name)
{
    struct search_catalog *catalog = name->entry->catalog;
    struct table_cell *cell = find_cell(catalog, name->entry->db, name->text);
    ensure(cell != NULL && table_cell_entry(cell) == name);
    table_remove(&catalog->databases[name->entry->db].names, &catalog->name_rules,
                 hash_of(catalog, name->text), cell);
}

void names_add(struct catalog_entry *entry)
{
    entry->name = (struct catalog_name){ entry, entry->definition->name };
    insert(&entry->name);
}

void names_remove(struct catalog_entry *entry)
{
    take_out(&entry->name);
    for (size_t i = 0; i < entry->alias_count; i++) {
        take_out(entry->aliases[i]);
        memory_free(entry->aliases[i]);
    }
    memory_free(entry->aliases);
}

/* ---- Aliases ---- */

size_t catalog_alias_count(const struct catalog_entry *entry)
{
    return entry->alias_count;
}

struct bytes catalog_alias_at(const struct catalog_entry *entry, size_t index)
{
    ensure(index < entry->alias_count);
    return entry->aliases[index]->text;
}

static void leave_index(const struct catalog_name *alias)
{
    struct catalog_entry *entry = alias->entry;
    ensure(alias != &entry->name);
    size_t index = entry->alias_count - 1;
    while (entry->aliases[index] != alias) index--;
    entry->alias_count--;
    memmove(&entry->aliases[index], &entry->aliases[index + 1],
            (entry->alias_count - index) * sizeof(void *));
}

void catalog_set_alias(struct search_catalog *catalog, uint32_t db, struct bytes alias,
                       struct catalog_entry *entry)
{
    ensure(entry == NULL || entry->db == db);
    struct catalog_name *name = find_name(catalog, db, alias);
    if (name == NULL ? entry == NULL : name->entry == entry) return;
    if (name != NULL) {
        leave_index(name);
    } else {
        name = memory_alloc(sizeof(*name) + alias.size);
        *name = (struct catalog_name){ entry, bytes_of(name + 1, alias.size) };
        memcpy(name + 1, alias.data, alias.size);
        insert(name);
    }
    if (entry == NULL) {
        take_out(name);
        memory_free(name);
        return;
    }
    name->entry = entry;
    entry->aliases = memory_realloc(entry->aliases, (entry->alias_count + 1) * sizeof(void *));
    entry->aliases[entry->alias_count++] = name;
}
