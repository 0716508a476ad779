/* The checker of stored search indexes (indexes.h). */
#include "indexes.h"

#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "search/stored.h"

#define NAME_COUNT   3
#define CHANGE_COUNT 8

/* A command may fail, since it does not know what is left of the earlier ones. */
void indexes_change(struct deep *deep, unsigned primary)
{
    for (unsigned i = 0; i < CHANGE_COUNT; i++) {
        unsigned name = (unsigned)prng_below(&deep->prng, NAME_COUNT);
        unsigned other = (unsigned)prng_below(&deep->prng, NAME_COUNT);
        switch (prng_below(&deep->prng, 6)) {
        case 0: operator_ask(deep, primary, "FT.DROPINDEX i%u", name); break;
        case 1:
            operator_ask(deep, primary, "FT.ALTER i%u SCHEMA ADD n%u NUMERIC", name, other);
            break;
        case 2: operator_ask(deep, primary, "FT.ALIASUPDATE a%u i%u", other, name); break;
        default: operator_ask(deep, primary, "FT.CREATE i%u SCHEMA t%u TAG", name, other);
        }
    }
}

static bool has_index(const struct search_catalog *catalog, const struct catalog_entry *entry)
{
    const struct catalog_entry *own =
        catalog_find(catalog, catalog_db(entry), catalog_definition(entry)->name);
    if (own == NULL) return false;
    struct buffer wanted = { 0 }, found = { 0 };
    stored_write(entry, INDEX_LOAD, &wanted);
    stored_write(own, INDEX_LOAD, &found);
    bool is_equal = bytes_equal(buffer_bytes(&wanted), buffer_bytes(&found));
    buffer_fini(&wanted);
    buffer_fini(&found);
    return is_equal;
}

void indexes_audit(struct deep *deep)
{
    unsigned primary = look_owner(deep, 0);
    if (primary == DEEP_NOBODY) return;
    const struct search_catalog *wanted = deep->nodes[primary].node->catalog;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].node == NULL || look_primary_of(deep, who) != primary) continue;
        const struct search_catalog *found = deep->nodes[who].node->catalog;
        bool is_equal = catalog_count(found) == catalog_count(wanted);
        for (size_t i = 0; is_equal && i < catalog_count(wanted); i++)
            is_equal = has_index(found, catalog_at(wanted, i));
        if (!is_equal)
            deep_violate(deep, "indexes: replica n%u differs from its primary n%u", who, primary);
    }
}
