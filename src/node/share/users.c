/* Shared users. Each is an item that holds its line of ACL LIST.
 *
 * Commands are computed from the engine's users, which are those of the metadata by then. */
#include "base/memory.h"
#include "engine/acl/acl.h"
#include "node/clients/acl_store.h"
#include "node/core/events.h"
#include "node/share/internal.h"

static const struct acl_users *users_of(const struct node *node)
{
    return &engine_acl(node->engine)->users;
}

static void put_user(struct shared_items *items, const struct acl_user *user)
{
    struct buffer line = { 0 };
    acl_user_print(user, &line);
    shared_items_put(items, SHARED_USER, bytes_text(user->name), buffer_bytes(&line));
    buffer_fini(&line);
}

static void put_users(struct shared_items *items, const struct acl_users *users)
{
    const struct acl_user **sorted = acl_users_sorted(users);
    for (size_t i = 0; sorted[i] != NULL; i++) put_user(items, sorted[i]);
    memory_free((void *)sorted);
}

void shared_users_collect(const struct node *node, struct shared_items *into)
{
    put_users(into, users_of(node));
}

/* --- following the metadata --- */

/* A line may name a command that this node lacks or has renamed. The user is then switched off,
 * because its former rules may allow more than the new ones. */
static struct acl_user *create_user(struct node *node, const struct shared_item *item)
{
    struct acl_terms terms = acl_terms_of(node->engine);
    struct acl_users read = { 0 };
    struct buffer errors = { 0 };
    bool is_read = acl_users_read(&read, &terms, "", item->value, &errors);
    struct acl_user *user = is_read ? acl_users_take(&read, item->name) : NULL;
    acl_users_fini(&read);
    buffer_fini(&errors);
    if (user != NULL) return user;
    node_emit(node, EVENT_SHARED_NOT_APPLIED, .quote = item->name,
              .cause = "this user has a rule that is invalid here, and is switched off");
    struct acl_error error;
    return acl_user_create(item->name, NULL, (struct acl_rules){ 0 }, &terms, &error);
}

void shared_users_apply(struct node *node, const struct shared_items *items)
{
    if (shared_items_find(items, SHARED_USER, ACL_DEFAULT_USER) == NULL) return;
    struct shared_items own = { 0 };
    shared_users_collect(node, &own);
    SHARED_EACH(items, SHARED_USER, item)
    {
        if (shared_items_have(&own, SHARED_USER, item->name, item->value)) continue;
        if (acl_is_one_word(item->name)) acl_put(node->engine, create_user(node, item));
    }
    struct bytes *gone = memory_alloc(own.count * sizeof(*gone));
    size_t count = 0;
    SHARED_EACH(&own, SHARED_USER, item)
    {
        if (shared_items_find(items, SHARED_USER, item->name) == NULL) gone[count++] = item->name;
    }
    acl_delete(node->engine, gone, count);
    memory_free(gone);
    shared_items_fini(&own);
    acl_store_check_exposure(node);
}

/* --- commands --- */

void shared_users_replace(struct proposal *proposal, const struct shared_items *users)
{
    shared_change_clear(&proposal->change, proposal->base, SHARED_USER);
    /* An ACL file need not name the default user. This node's requirepass may be an old one. */
    shared_items_delete(&proposal->change, SHARED_USER, ACL_DEFAULT_USER);
    SHARED_EACH(users, SHARED_USER, item)
    {
        shared_items_put(&proposal->change, SHARED_USER, item->name, item->value);
    }
}

/* As on a single node, the same value again does not take away passwords that rules gave. */
void shared_users_require_password(struct node *node, struct proposal *proposal,
                                   struct bytes password)
{
    const struct acl_user *before = engine_acl(node->engine)->default_user;
    if (bytes_equal(password, config_secret_bytes(&node->config->requirepass))) {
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

/* Clients send ACL SETUSER to every node, so a password that it removes may be gone already. */
static struct acl_user *create_changed(struct node *node, const struct share_command *command,
                                       struct acl_error *error)
{
    struct bytes name = command->words[0];
    struct acl_terms terms = acl_terms_of(node->engine);
    terms.ignores_missing_passwords = true;
    struct acl_rules rules = { command->words + 1, command->word_count - 1 };
    return acl_user_create(name, acl_users_find(users_of(node), name), rules, &terms, error);
}

static void compute_setuser(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    struct acl_error error;
    struct acl_user *user = create_changed(node, command, &error);
    if (user != NULL) {
        put_user(&proposal->change, user);
    } else {
        buffer_append_byte(&proposal->reply, '-');
        acl_error_print(&error, &proposal->reply);
    }
    acl_user_destroy(user);
    buffer_fini(&error.rule);
}

bool share_takes_setuser(struct call *call)
{
    return share_take(call, &(struct share_command){ .compute = compute_setuser,
                                                     .setting = SHARED_USERS,
                                                     .words = call->argv + 2,
                                                     .word_count = call->argc - 2 });
}

static void compute_deluser(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    for (size_t i = 0; i < command->word_count; i++)
        if (shared_items_find(proposal->base, SHARED_USER, command->words[i]) != NULL)
            shared_change_remove(&proposal->change, SHARED_USER, command->words[i]);
    buffer_printf(&proposal->reply, ":%zu", proposal->change.count);
}

bool share_takes_deluser(struct call *call)
{
    return share_take(call, &(struct share_command){ .compute = compute_deluser,
                                                     .setting = SHARED_USERS,
                                                     .words = call->argv + 2,
                                                     .word_count = call->argc - 2 });
}

static void compute_load(struct node *node, const struct share_command *command,
                         struct proposal *proposal)
{
    shared_users_replace(proposal, &command->users);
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
