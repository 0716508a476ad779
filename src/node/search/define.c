/* The commands that make and name indexes. Their errors have no code, as in RediSearch, because
 * libraries compare the whole text. */
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/search/commands.h"

/* False: the client may not make this index, and has been told so. */
static bool may_create(struct call *call, const struct search_definition *definition)
{
    if (!index_permit(call, definition, ACL_WRITES)) return false;
    if (catalog_count(index_catalog(call)) < SEARCH_INDEXES_MAX) return true;
    reply_error_format(call, "ERR a node may have at most %d indexes", SEARCH_INDEXES_MAX);
    return false;
}

void ft_create(struct call *call)
{
    if (!index_is_served(call, true)) return;
    /* Some libraries repeat FT.CREATE before every write, so this comes before the parser. */
    if (index_find(call, call_arg(call, 1)) != NULL) {
        reply_error(call, "Index already exists");
        return;
    }
    struct search_error error;
    struct search_definition *definition =
        search_definition_create(call->argv + 1, call->argc - 1, &error);
    if (definition == NULL) {
        reply_error(call, error.text);
        return;
    }
    if (!may_create(call, definition)) {
        search_definition_destroy(definition);
        return;
    }
    struct catalog_entry *entry =
        catalog_add(index_catalog(call), (uint32_t)call->session->db, definition);
    indexes_propagate(node_of(call), call, entry);
    reply_ok(call);
}

void ft_alter(struct call *call)
{
    struct catalog_entry *entry = index_find(call, call_arg(call, 1));
    if (entry == NULL) {
        reply_error(call, "Unknown index name");
        return;
    }
    const struct search_definition *old = catalog_definition(entry);
    if (!index_permit(call, old, ACL_WRITES) || !index_is_served(call, true)) return;
    struct search_error error;
    struct search_definition *definition =
        search_definition_alter(old, call->argv + 2, call->argc - 2, &error);
    if (definition == NULL) {
        reply_error(call, error.text);
        return;
    }
    catalog_redefine(index_catalog(call), entry, definition);
    indexes_propagate(node_of(call), call, entry);
    reply_ok(call);
}

/* ---- Aliases ---- */

static bool is_named(const struct catalog_entry *entry, struct bytes name)
{
    return bytes_equal(catalog_definition(entry)->name, name);
}

/* Returns why `entry` cannot get the alias, which `holder` has now, or NULL. */
static const char *why_no_alias(const struct catalog_entry *entry,
                                const struct catalog_entry *holder, struct bytes alias)
{
    if (holder != NULL && is_named(holder, alias)) return "Alias is the name of an index";
    if (alias.size == 0 || alias.size > SEARCH_ALIAS_SIZE_MAX) return "Alias is empty or too long";
    if (holder != entry && catalog_alias_count(entry) >= SEARCH_ALIASES_MAX)
        return "Index has too many aliases";
    return NULL;
}

static void give_alias(struct call *call, bool may_take)
{
    struct bytes alias = call_arg(call, 1);
    struct catalog_entry *entry = index_find(call, call_arg(call, 2));
    if (entry == NULL || !is_named(entry, call_arg(call, 2))) {
        reply_error(call, "Unknown index name (or name is an alias itself)");
        return;
    }
    if (!index_permit(call, catalog_definition(entry), ACL_WRITES)) return;
    if (!index_is_served(call, true)) return;
    const struct catalog_entry *holder = index_find(call, alias);
    const char *why = why_no_alias(entry, holder, alias);
    if (why == NULL && holder != NULL && !may_take) why = "Alias already exists";
    if (why != NULL) {
        reply_error(call, why);
        return;
    }
    if (holder != NULL && !index_permit(call, catalog_definition(holder), ACL_WRITES)) return;
    catalog_set_alias(index_catalog(call), catalog_db(entry), alias, entry);
    indexes_propagate(node_of(call), call, entry);
    reply_ok(call);
}

void ft_aliasadd(struct call *call)
{
    give_alias(call, false);
}

void ft_aliasupdate(struct call *call)
{
    give_alias(call, true);
}

void ft_aliasdel(struct call *call)
{
    struct bytes alias = call_arg(call, 1);
    struct catalog_entry *entry = index_find(call, alias);
    if (entry == NULL || is_named(entry, alias)) {
        reply_error(call, "Alias does not exist");
        return;
    }
    if (!index_permit(call, catalog_definition(entry), ACL_WRITES)) return;
    catalog_set_alias(index_catalog(call), catalog_db(entry), alias, NULL);
    indexes_propagate(node_of(call), call, entry);
    reply_ok(call);
}

/* ---- FT._LIST ---- */

void ft_list(struct call *call)
{
    const struct search_catalog *catalog = index_catalog(call);
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (size_t i = 0; i < catalog_count(catalog); i++) {
        const struct catalog_entry *entry = catalog_at(catalog, i);
        if (catalog_db(entry) != (uint32_t)call->session->db) continue;
        reply_bytes(call, catalog_definition(entry)->name);
        count++;
    }
    (index_replies_flat(call) ? resp_end_array : resp_end_set)(call->writer, mark, count);
}
