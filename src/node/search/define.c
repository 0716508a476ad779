/* What the commands that make, name and drop indexes do to one node's catalog. Their errors have no
 * code, as in RediSearch, because libraries compare the whole text. */
#include "node/search/define.h"

#include "base/error_text.h"
#include "node/bus/analyzers.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/search/commands.h"
#include "node/search/upgrade.h"
#include "search/arguments.h"
#include "search/stored.h"

struct catalog_entry *index_find_named(const struct call *call, struct bytes name)
{
    struct catalog_entry *entry = index_find(call, name);
    return entry != NULL && bytes_equal(catalog_definition(entry)->name, name) ? entry : NULL;
}

static enum change_outcome fail(struct index_change *change, bool is_needless, const char *text)
{
    (void)search_fail(&change->error, "%s", text);
    return is_needless ? CHANGE_NEEDLESS : CHANGE_REFUSED;
}

static bool may_change(struct call *call, const struct catalog_entry *entry)
{
    return index_permit(call, catalog_definition(entry), ACL_WRITES);
}

static enum change_outcome made(struct call *call, const struct catalog_entry *entry)
{
    indexes_propagate(node_of(call), call, entry);
    return CHANGE_MADE;
}

static bool is_defined_so(const struct call *call)
{
    struct index_record record = { .db = (uint32_t)call->session->db,
                                   .argv = call->argv + 1,
                                   .argc = call->argc - 1 };
    return !stored_conflicts(index_catalog(call), &record);
}

/* The languages of libstemmer 2.2, the oldest that Eir is built with. */
static bool is_common_language(const char *name)
{
    static const char *const names[] = {
        "arabic",    "armenian",   "basque",     "catalan",  "danish",     "dutch",
        "english",   "finnish",    "french",     "german",   "greek",      "hindi",
        "hungarian", "indonesian", "irish",      "italian",  "lithuanian", "nepali",
        "norwegian", "porter",     "portuguese", "romanian", "russian",    "serbian",
        "spanish",   "swedish",    "tamil",      "turkish",  "yiddish",    NULL
    };
    return arguments_find_keyword(bytes_text(name), names) >= 0;
}

/* Only for 0.6 */
static bool has_common_vectors(const struct node *node, const struct search_definition *definition,
                               struct search_error *error)
{
    for (size_t i = 0; i < definition->field_count; i++) {
        const struct search_field *field = &definition->fields[i];
        if (field->type == FIELD_VECTOR && vector_has_integers(field->vector.type) &&
            !copies_are_upgraded(node))
            return search_fail(error, "%s%s", error_search_needs_upgrade,
                               search_vector_type_name(field->vector.type));
    }
    return true;
}

/* A replica is not asked, and drops a definition that it cannot read. */
static bool suits_all_nodes(const struct node *node, const struct search_definition *definition,
                            struct search_error *error)
{
    bool is_mixed = !copies_are_upgraded(node); /* Only for 0.6 */
    if (is_mixed && definition->words.keeps_accents)
        return search_fail(error, "%sKEEPACCENTS", error_search_needs_upgrade);
    if (!is_common_language(definition->words.name) && (is_mixed || analyzers_differ(node)))
        return search_fail(error, "%s", error_language_not_everywhere);
    return has_common_vectors(node, definition, error);
}

struct search_definition *index_definition_create(const struct call *call,
                                                  struct search_error *error)
{
    struct search_definition *definition =
        search_definition_create(call->argv + 1, call->argc - 1, error);
    if (definition == NULL || suits_all_nodes(node_of(call), definition, error)) return definition;
    search_definition_destroy(definition);
    return NULL;
}

static enum change_outcome create(struct call *call, struct index_change *change)
{
    /* Some libraries repeat FT.CREATE before every write, so one shard answers without parsing. */
    if (index_find(call, call->argv[1]) != NULL)
        return fail(change, change->is_for_shards && is_defined_so(call), "Index already exists");
    struct search_definition *definition = index_definition_create(call, &change->error);
    if (definition == NULL) return CHANGE_REFUSED;
    struct search_catalog *catalog = index_catalog(call);
    bool is_allowed = index_permit(call, definition, ACL_WRITES);
    int count_max = SEARCH_INDEXES_MAX;
    /* Only for 0.6: it would drop further ones. */
    if (!copies_are_upgraded(node_of(call))) count_max = 1000;
    if (is_allowed && catalog_count(catalog) < (size_t)count_max)
        return made(call, catalog_add(catalog, (uint32_t)call->session->db, definition));
    search_definition_destroy(definition);
    (void)search_fail(&change->error, "ERR a node may have at most %d indexes", count_max);
    return is_allowed ? CHANGE_REFUSED : CHANGE_ANSWERED;
}

static enum change_outcome alter(struct call *call, struct index_change *change)
{
    struct catalog_entry *entry = index_find_named(call, change->name);
    if (entry == NULL) return fail(change, false, INDEX_UNKNOWN);
    if (!may_change(call, entry)) return CHANGE_ANSWERED;
    struct search_definition *definition = search_definition_alter(
        catalog_definition(entry), call->argv + 2, call->argc - 2, &change->error);
    if (definition == NULL) return CHANGE_REFUSED;
    if (!has_common_vectors(node_of(call), definition, &change->error)) {
        search_definition_destroy(definition);
        return CHANGE_REFUSED;
    }
    catalog_redefine(index_catalog(call), entry, definition);
    return made(call, entry);
}

static enum change_outcome drop(struct call *call, struct index_change *change)
{
    struct catalog_entry *entry = index_find_named(call, change->name);
    if (entry == NULL) return fail(change, true, INDEX_UNKNOWN);
    if (!may_change(call, entry)) return CHANGE_ANSWERED;
    indexes_propagate_drop(node_of(call), call, entry);
    catalog_drop(index_catalog(call), entry);
    return CHANGE_MADE;
}

/* ---- Aliases ---- */

/* Returns why `entry` cannot get the alias, which `holder` has now, or NULL. */
static const char *why_no_alias(const struct catalog_entry *entry,
                                const struct catalog_entry *holder, struct bytes alias)
{
    if (holder != NULL && bytes_equal(catalog_definition(holder)->name, alias))
        return "Alias is the name of an index";
    if (alias.size == 0 || alias.size > SEARCH_ALIAS_SIZE_MAX) return "Alias is empty or too long";
    if (holder != entry && catalog_alias_count(entry) >= SEARCH_ALIASES_MAX)
        return "Index has too many aliases";
    return NULL;
}

static enum change_outcome give_alias(struct call *call, struct index_change *change, bool may_take)
{
    struct bytes alias = call->argv[1];
    struct catalog_entry *entry = index_find_named(call, change->name);
    if (entry == NULL) return fail(change, false, INDEX_UNKNOWN " (or name is an alias itself)");
    if (!may_change(call, entry)) return CHANGE_ANSWERED;
    const struct catalog_entry *holder = index_find(call, alias);
    const char *why = why_no_alias(entry, holder, alias);
    if (why != NULL) return fail(change, false, why);
    if (holder != NULL && !may_take) return fail(change, holder == entry, "Alias already exists");
    if (holder != NULL && !may_change(call, holder)) return CHANGE_ANSWERED;
    catalog_set_alias(index_catalog(call), catalog_db(entry), alias, entry);
    return made(call, entry);
}

static enum change_outcome add_alias(struct call *call, struct index_change *change)
{
    return give_alias(call, change, false);
}

static enum change_outcome update_alias(struct call *call, struct index_change *change)
{
    return give_alias(call, change, true);
}

static enum change_outcome delete_alias(struct call *call, struct index_change *change)
{
    struct bytes alias = call->argv[1];
    struct catalog_entry *entry = index_find_named(call, change->name);
    bool is_name = bytes_equal(alias, change->name);
    if (is_name || entry == NULL || index_find(call, alias) != entry)
        return fail(change, !is_name, "Alias does not exist");
    if (!may_change(call, entry)) return CHANGE_ANSWERED;
    catalog_set_alias(index_catalog(call), catalog_db(entry), alias, NULL);
    return made(call, entry);
}

#define REMOVES .takes_alias = true, .removes = true

/* clang-format off */
static const struct change_verb verbs[] = {
    { "ft.create",      1, .make = create },
    { "ft.alter",       1, .make = alter, .takes_alias = true },
    { "ft.dropindex",   1, .make = drop, REMOVES, .keyword = "dd" },
    { "ft.drop",        1, .make = drop, REMOVES, .keyword = "keepdocs", .deletes_keys = true },
    { "ft.aliasadd",    2, .make = add_alias, .gives_alias = true },
    { "ft.aliasupdate", 2, .make = update_alias, .gives_alias = true },
    { "ft.aliasdel",    1, .make = delete_alias, REMOVES },
};
/* clang-format on */

const struct change_verb *change_verb_find(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(verbs); i++)
        if (bytes_is_word(name, verbs[i].name)) return &verbs[i];
    return NULL;
}

/* A drop's keyword turns its default around. */
bool change_deletes_keys(const struct call *call, const struct change_verb *verb)
{
    return verb->keyword != NULL && call_arg_is(call, 2, verb->keyword) != verb->deletes_keys;
}
