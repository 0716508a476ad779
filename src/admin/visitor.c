/* The rights of a visitor of http-port.
 *
 * The name of an index, a hash tag or a key prefix often is that of a tenant. So a visitor gets no
 * names that FT._LIST or USAGE would not give it, unless it is on the node's own machine, where it
 * counts as the operator.
 *
 * A wrong login is no error. A reverse proxy passes on the login that it has checked itself, and
 * monitoring must not go blind when a password changes. */
#include "admin/visitor.h"

#include "engine/acl/acl.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include "search/catalog.h"

/* Whether the client port listens on all addresses. If not, the HTTP port may be reachable from
 * more hosts than the client port, because http-bind defaults to all addresses. */
static bool listens_everywhere(const struct config *config)
{
    for (size_t i = 0; i < config->bind.count; i++)
        if (strcmp(config->bind.items[i], "*") == 0 ||
            strcmp(config->bind.items[i], "0.0.0.0") == 0)
            return true;
    return false;
}

bool visitors_are_default_user(const struct node *node, bool is_local)
{
    const struct config *config = node->config;
    if (options_has_password(node) || config->port == 0) return false;
    if (engine_permit(node->engine)->not_admitting != NULL) return false;
    return is_local || (!config->protected_mode && listens_everywhere(config));
}

static const struct acl_user *find_user(struct node *node, struct bytes login)
{
    ptrdiff_t colon = bytes_index_of(login, ':');
    const struct acl_user *user = NULL;
    if (colon >= 0 && engine_permit(node->engine)->not_admitting == NULL)
        user = acl_log_in(node->engine,
                          colon > 0 ? bytes_of(login.data, (size_t)colon) : ACL_DEFAULT_USER,
                          bytes_from(login, (size_t)colon + 1));
    if (user != NULL || !visitors_are_default_user(node, false)) return user;
    return engine_acl(node->engine)->default_user;
}

/* If rename-command has renamed or removed a command, no visitor is known to have it. */
static const struct command_entry *find_command(const struct node *node, struct bytes name)
{
    return command_table_find(acl_terms_of(node->engine).table, name);
}

static bool reads_all_by(const struct acl_user *user, const struct command_entry *entry)
{
    struct acl_prefix_right right = { entry, ACL_EVERY_DATABASE, &BYTES(""), 1, ACL_READS };
    return user != NULL && entry != NULL && acl_user_has_right(user, &right);
}

struct visitor visitor_of(struct node *node, bool is_local, struct bytes login)
{
    if (is_local) return (struct visitor){ .may_name_all = true, .may_name_keys = true };
    struct visitor visitor = { .list = find_command(node, BYTES("ft._list")) };
    const struct acl_user *user = find_user(node, login);
    if (visitor.list != NULL) visitor.user = user;
    visitor.may_name_all = reads_all_by(user, visitor.list);
    visitor.may_name_keys = reads_all_by(user, find_command(node, BYTES("usage")));
    return visitor;
}

bool visitor_may_name(const struct visitor *visitor, const struct catalog_entry *entry)
{
    if (visitor->may_name_all) return true;
    const struct search_definition *definition = catalog_definition(entry);
    struct acl_prefix_right right = { visitor->list, catalog_db(entry), definition->prefixes,
                                      definition->prefix_count, ACL_READS };
    return visitor->user != NULL && acl_user_has_right(visitor->user, &right);
}
