/* ACL users and roles that the cluster shares. Each is an item in the metadata that holds its line
 * of ACL LIST.
 *
 * A role is stored as a user item named "role NAME", a name that no user can have. Releases before
 * 0.4 would reject a new kind of item, but keep and ignore such a name. They switch off a user that
 * holds a role, as they do for every rule that they cannot read, and log it.
 *
 * The change that an ACL command makes is computed from the engine's users, which by then equal
 * those in the metadata. */
#include "base/memory.h"
#include "engine/acl/acl.h"
#include "node/clients/acl_store.h"
#include "node/core/events.h"
#include "node/share/internal.h"

static const struct acl_users *users_of(const struct node *node)
{
    return &engine_acl(node->engine)->users;
}

#define ROLE_PREFIX BYTES("role ")

static void put_user(struct shared_items *items, const struct acl_user *user)
{
    struct buffer line = { 0 };
    acl_user_print(user, &line);
    struct bytes name = bytes_text(user->name);
    if (user->is_role) name = bytes_of(line.data, ROLE_PREFIX.size + name.size);
    shared_items_put(items, SHARED_USER, name, buffer_bytes(&line));
    buffer_fini(&line);
}

static void put_users(struct shared_items *items, const struct acl_users *users)
{
    const struct acl_user **sorted = acl_users_listed(users);
    for (size_t i = 0; sorted[i] != NULL; i++) put_user(items, sorted[i]);
    memory_free((void *)sorted);
}

void shared_users_collect(const struct node *node, struct shared_items *into)
{
    put_users(into, users_of(node));
}

/* --- following the metadata --- */

/* Whether a shared item is a single ACL line for the user or role that the item is named after. */
static bool declares(const struct shared_item *item, bool is_role)
{
    struct bytes rest = item->value;
    if (!is_role && !bytes_starts_with(rest, BYTES("user "))) return false;
    if (!is_role) rest = bytes_from(rest, strlen("user "));
    return bytes_starts_with(rest, item->name) &&
           bytes_starts_with(bytes_from(rest, item->name.size), BYTES(" ")) &&
           bytes_index_of(rest, '\n') < 0;
}

/* Reads the ACL line of a user or role that the cluster shares. If the line names a command that
 * this node lacks or has renamed, the user is switched off, or the role grants nothing. Keeping the
 * previous rules instead would be unsafe: they may allow more than the new line does. */
static void read_item(struct node *node, const struct shared_item *item, bool is_role,
                      struct acl_users *into)
{
    struct bytes name = is_role ? bytes_from(item->name, ROLE_PREFIX.size) : item->name;
    if (is_role ? !acl_is_role_name(name) : !acl_is_one_word(name)) return;
    struct acl_terms terms = acl_terms_of(node->engine);
    struct buffer errors = { 0 };
    bool is_read =
        declares(item, is_role) && acl_users_read(into, &terms, "", item->value, &errors);
    buffer_fini(&errors);
    if (is_read && (is_role ? acl_roles_find : acl_users_find)(into, name) != NULL) return;
    node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = item->name,
              .cause = is_role ? "this role has a rule that is invalid here, and grants nothing"
                               : "this user has a rule that is invalid here, and is switched off");
    struct acl_error error;
    acl_creator *create = is_role ? acl_role_create : acl_user_create;
    acl_user_destroy((is_role ? acl_roles_take : acl_users_take)(into, name));
    acl_users_put(into, create(name, NULL, (struct acl_rules){ 0 }, &terms, &error));
}

static bool are_in_force(const struct node *node, const struct shared_items *items)
{
    struct shared_items own = { 0 };
    shared_users_collect(node, &own);
    bool are_same = shared_items_size(&own, SHARED_USER) == shared_items_size(items, SHARED_USER);
    SHARED_EACH(items, SHARED_USER, item)
    {
        are_same = are_same && shared_items_have(&own, SHARED_USER, item->name, item->value);
    }
    shared_items_fini(&own);
    return are_same;
}

/* The password that this node was given. The shared options may have emptied requirepass. */
static struct bytes own_password(const struct node *node)
{
    const struct config *config =
        node->config->requirepass.size > 0 ? node->config : share_of(node)->files.config;
    return config_secret_bytes(&config->requirepass);
}

/* Once a node has had the cluster's default user, only a command or changed files open that user,
 * as on a single node. Before that, an open one is older than this node's password. */
bool shared_users_cancel_password(const struct node *node, const struct shared_items *items)
{
    const struct shared_item *item = shared_items_find(items, SHARED_USER, ACL_DEFAULT_USER);
    return item != NULL && bytes_starts_with(item->value, BYTES("user default on nopass ")) &&
           !share_of(node)->has_shared_default && own_password(node).size > 0 &&
           !acl_user_is_open(engine_acl(node->engine)->default_user);
}

/* A node that joins learns the shared users only after its start, which it can no longer refuse. */
static void keep_password(struct node *node, struct acl_users *users)
{
    struct acl_terms terms = acl_terms_of(node->engine);
    terms.roles = users;
    struct acl_user *shared = acl_users_take(users, ACL_DEFAULT_USER);
    acl_users_put(users, acl_user_create_default(shared, own_password(node), &terms));
    acl_user_destroy(shared);
    node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = ACL_DEFAULT_USER,
              .cause = "this user needs no password, but this node keeps asking for its own. Run "
                       "CONFIG SET requirepass to give all nodes one");
}

/* All users and roles are replaced at once, so that no client meets a new role with an old user. */
void shared_users_apply(struct node *node, const struct shared_items *items)
{
    if (shared_items_find(items, SHARED_USER, ACL_DEFAULT_USER) == NULL) return;
    bool keeps_password = shared_users_cancel_password(node, items);
    share_of(node)->has_shared_default = !keeps_password;
    if (are_in_force(node, items)) return;
    struct acl_users users = { 0 };
    for (int is_role = 1; is_role >= 0; is_role--) {
        SHARED_EACH(items, SHARED_USER, item)
        {
            if (bytes_starts_with(item->name, ROLE_PREFIX) == is_role)
                read_item(node, item, is_role, &users);
        }
    }
    if (keeps_password) keep_password(node, &users);
    acl_replace(node->engine, &users);
    acl_store_check_exposure(node);
}

/* --- commands --- */

void shared_users_replace(struct proposal *proposal, const struct shared_items *users)
{
    shared_change_clear(&proposal->change, proposal->base, SHARED_USER);
    /* Keep the shared default user unless `users` has one. An ACL file need not name that user, and
     * this node's requirepass may be outdated. */
    shared_items_delete(&proposal->change, SHARED_USER, ACL_DEFAULT_USER);
    SHARED_EACH(users, SHARED_USER, item)
    {
        shared_items_put(&proposal->change, SHARED_USER, item->name, item->value);
    }
}

/* Applies CONFIG SET requirepass to the shared default user. As on a single node, setting the
 * option to its present value keeps the passwords that ACL rules have added. */
void shared_users_require_password(struct node *node, struct proposal *proposal,
                                   struct bytes password)
{
    const struct acl_user *before = engine_acl(node->engine)->default_user;
    if (bytes_equal(password, config_secret_bytes(&node->config->requirepass)) &&
        !shared_users_cancel_password(node, proposal->base)) {
        if (password.size > 0 ? acl_user_admits(before, password) : before->takes_any_password)
            return;
        if (password.size == 0) {
            buffer_append_text(&proposal->reply,
                               "-ERR The password was not set by this node's requirepass. Remove "
                               "it by ACL SETUSER default nopass");
            return;
        }
    }
    struct acl_terms terms = acl_terms_of(node->engine);
    struct acl_user *user = acl_user_create_default(before, password, &terms);
    put_user(&proposal->change, user);
    acl_user_destroy(user);
}

/* Removing a password that the user lacks is no error here. Clients send ACL SETUSER to every node,
 * so the password may be gone already. */
static struct acl_user *create_changed(struct node *node, const struct share_command *command,
                                       struct acl_error *error)
{
    struct bytes name = command->words[0];
    struct acl_terms terms = acl_terms_of(node->engine);
    terms.ignores_missing_passwords = true;
    struct acl_rules rules = { command->words + 1, command->word_count - 1 };
    return acl_user_create(name, acl_users_find(users_of(node), name), rules, &terms, error);
}

static void propose_changed(struct proposal *proposal, struct acl_user *user,
                            struct acl_error *error)
{
    if (user != NULL) {
        put_user(&proposal->change, user);
    } else {
        buffer_append_byte(&proposal->reply, '-');
        acl_error_print(error, &proposal->reply);
    }
    acl_user_destroy(user);
    buffer_fini(&error->rule);
}

static void compute_setuser(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    struct acl_error error;
    propose_changed(proposal, create_changed(node, command, &error), &error);
}

static void compute_setrole(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    struct bytes name = command->words[0];
    struct acl_terms terms = acl_terms_of(node->engine);
    struct acl_rules rules = { command->words + 1, command->word_count - 1 };
    struct acl_error error;
    const struct acl_user *before = acl_roles_find(users_of(node), name);
    propose_changed(proposal, acl_role_create(name, before, rules, &terms, &error), &error);
}

static void compute_deluser(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    for (size_t i = 0; i < command->word_count; i++) {
        struct bytes name = command->words[i];
        if (acl_is_one_word(name) && shared_items_find(proposal->base, SHARED_USER, name) != NULL)
            shared_change_remove(&proposal->change, SHARED_USER, name);
    }
    buffer_printf(&proposal->reply, ":%zu", proposal->change.count);
}

static struct bytes name_role_item(struct buffer *into, struct bytes role)
{
    buffer_clear(into);
    buffer_append(into, ROLE_PREFIX);
    buffer_append(into, role);
    return buffer_bytes(into);
}

static void compute_delrole(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    const struct bytes *held =
        acl_roles_find_held(users_of(node), command->words, command->word_count);
    if (held != NULL) {
        buffer_printf(&proposal->reply, "-" ACL_ROLE_IS_HELD, (int)MIN(held->size, KIB),
                      held->data);
        return;
    }
    struct buffer name = { 0 };
    for (size_t i = 0; i < command->word_count; i++) {
        struct bytes item = name_role_item(&name, command->words[i]);
        if (shared_items_find(proposal->base, SHARED_USER, item) != NULL)
            shared_change_remove(&proposal->change, SHARED_USER, item);
    }
    buffer_fini(&name);
    buffer_printf(&proposal->reply, ":%zu", proposal->change.count);
}

static bool take_words(struct call *call, struct share_command model)
{
    model.setting = SHARED_USERS;
    model.words = call->argv + 2;
    model.word_count = call->argc - 2;
    return share_take(call, &model);
}

bool share_takes_setuser(struct call *call)
{
    return take_words(call, (struct share_command){ .compute = compute_setuser });
}

bool share_takes_deluser(struct call *call)
{
    return take_words(call, (struct share_command){ .compute = compute_deluser });
}

bool share_takes_setrole(struct call *call)
{
    return take_words(call, (struct share_command){ .compute = compute_setrole });
}

bool share_takes_delrole(struct call *call)
{
    return take_words(call, (struct share_command){ .compute = compute_delrole });
}

static void compute_load(struct node *node, const struct share_command *command,
                         struct proposal *proposal)
{
    shared_users_replace(proposal, &command->users);
    if (shared_items_find(&command->users, SHARED_USER, ACL_DEFAULT_USER) != NULL) return;
    /* The loaded users do not include the default user, so it stays as it is. Keep its ACL roles
     * too, because it would be disabled if they were deleted. */
    const struct acl_words *roles = &engine_acl(node->engine)->default_user->roles;
    struct buffer name = { 0 };
    for (uint32_t i = 0; i < roles->count; i++) {
        struct bytes item = name_role_item(&name, acl_word_at(roles, i));
        if (shared_items_find(&command->users, SHARED_USER, item) == NULL)
            shared_items_delete(&proposal->change, SHARED_USER, item);
    }
    buffer_fini(&name);
}

void share_on_users_written(struct node *node)
{
    if (node->cluster == NULL) return;
    struct share *share = share_of(node);
    shared_items_fini(&share->files.users);
    shared_users_collect(node, &share->files.users);
    if (!shared_items_fit(&share->files.users)) shared_items_fini(&share->files.users);
    share->files.are_users_written = share->is_due = true;
    share->is_current = false;
}

static void on_loaded(struct node *node, const struct share_command *command)
{
    acl_saved(node->engine);
    share_on_users_written(node);
}

bool share_takes_acl_load(struct call *call)
{
    struct node *node = node_of(call);
    if (share_route(node, SHARED_USERS) == ROUTE_LOCAL) return false;
    struct share_command model = { .compute = compute_load,
                                   .committed = on_loaded,
                                   .setting = SHARED_USERS };
    struct acl_users users = { 0 };
    struct buffer errors = { 0 };
    bool is_taken = true;
    if (acl_store_read(node, &users, &errors)) {
        put_users(&model.users, &users);
        is_taken = share_take(call, &model);
        if (!is_taken) shared_items_fini(&model.users);
    } else {
        reply_error_format(call, "ERR %.*s", (int)errors.size, errors.data);
    }
    acl_users_fini(&users);
    buffer_fini(&errors);
    return is_taken;
}
