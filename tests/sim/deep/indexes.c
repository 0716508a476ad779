/* The checker of stored search indexes (indexes.h). */
#include "indexes.h"

#include "harm.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "search/stored.h"
#include <stdio.h>

#define NAME_COUNT   3
#define CHANGE_COUNT 8

/* A command may fail, since it does not know what is left of the earlier ones. */
void indexes_change(struct deep *deep, unsigned who)
{
    for (unsigned i = 0; i < CHANGE_COUNT; i++) {
        unsigned name = (unsigned)prng_below(&deep->prng, NAME_COUNT);
        unsigned other = (unsigned)prng_below(&deep->prng, NAME_COUNT);
        char command[64];
        switch (prng_below(&deep->prng, 6)) {
        case 0: snprintf(command, sizeof(command), "FT.DROPINDEX i%u", name); break;
        case 1:
            snprintf(command, sizeof(command), "FT.ALTER i%u SCHEMA ADD n%u NUMERIC", name, other);
            break;
        case 2: snprintf(command, sizeof(command), "FT.ALIASUPDATE a%u i%u", other, name); break;
        default: snprintf(command, sizeof(command), "FT.CREATE i%u SCHEMA t%u TAG", name, other);
        }
        /* The operator leaves at once after the last command, which may so reach only some
         * shards. */
        if (deep->options.has_queries && i + 1 < CHANGE_COUNT)
            operator_call(deep, who, "%s", command);
        else
            operator_ask(deep, who, "%s", command);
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
    for (unsigned who = 0; who < deep->node_count; who++) {
        unsigned primary = look_primary_of(deep, who);
        if (deep->nodes[who].membership != MEMBER || primary == DEEP_NOBODY) continue;
        const struct search_catalog *wanted = deep->nodes[primary].node->catalog;
        const struct search_catalog *found = deep->nodes[who].node->catalog;
        bool is_equal = catalog_count(found) == catalog_count(wanted);
        for (size_t i = 0; is_equal && i < catalog_count(wanted); i++)
            is_equal = has_index(found, catalog_at(wanted, i));
        if (!is_equal)
            deep_violate(deep, "indexes: replica n%u differs from its primary n%u", who, primary);
    }
}

void indexes_complete(struct deep *deep)
{
    unsigned number = (unsigned)prng_below(&deep->prng, NAME_COUNT);
    unsigned asked = harm_draw_node(deep, look_members(deep));
    if (__builtin_popcount(look_owners(deep)) == 1) asked = look_owner(deep, 0);
    bool drops = prng_chance(&deep->prng, 1, 2);
    char name[8];
    snprintf(name, sizeof(name), "i%u", number);
    operator_call(deep, asked, "FT.DROPINDEX %s", name);
    if (!drops && !operator_call(deep, asked, "FT.CREATE %s SCHEMA t TAG", name))
        deep_violate(deep, "indexes: FT.CREATE after FT.DROPINDEX gets %.100s", deep->answer.data);
    const struct catalog_entry *wanted =
        catalog_find(deep->nodes[look_owner(deep, 0)].node->catalog, 0, bytes_text(name));
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(look_owners(deep) & NODE_BIT(who))) continue;
        const struct search_catalog *found = deep->nodes[who].node->catalog;
        if (drops ? catalog_find(found, 0, bytes_text(name)) != NULL
                  : wanted == NULL || !has_index(found, wanted))
            deep_violate(deep, "indexes: a change of %s has not reached n%u", name, who);
    }
}
