/* The ACL store: moves users between the engine and the files that keep them.
 *
 * Only the engine's users are in force. The configuration holds `user` lines, unparsed, only during
 * startup and CONFIG REWRITE.
 *
 * A line that gives the default user a password overrides requirepass. So no line is written with
 * the password of requirepass, or a later change of that option would have no effect. */
#include "node/clients/acl_store.h"

#include "base/digest.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "engine/acl/acl.h"
#include "node/core/state.h"
#include <stdio.h>

struct acl_store {
    uint64_t requirepass_sets; /* counts the changes of requirepass applied to the default user */
    bool is_open_to_all; /* anyone can connect without a password, and a warning has been logged */
    bool follows_requirepass; /* the default user's password is not one that a line spells out */
    struct buffer stored_requirepass; /* what a restart would read, as far as this node knows */
    struct config_users included;     /* the users of included files, as printed at the start */
};

static struct acl_store *users_of(const struct node *node)
{
    return service_state(node, &acl_store_service);
}

#define ACL_FILE_MAX    (256 * MIB)
#define RULES_SHOWN_MAX 20 /* the most ignored ACL rules that one log line lists */
#define OPEN_DESPITE_PASSWORD                                                                      \
    "a password is set (requirepass, EIR_PASSWORD or EIR_PASSWORD_FILE), and the line 'user "      \
    "default' lets everybody in without one: delete that line, or replace its nopass by the word " \
    "requirepass"

static struct bytes requirepass_of(const struct node *node)
{
    return config_secret_bytes(&node->config->requirepass);
}

/* Creates the default user if no ACL line declares it, with requirepass as its password. Valkey
 * instead ignores requirepass once there is an ACL file, and admits every client. */
static struct acl_user *create_unnamed_default(const struct node *node)
{
    struct acl_terms terms = acl_terms_of(node->engine);
    return acl_user_create_default(NULL, requirepass_of(node), &terms);
}

/* Whether this is a default user that needs no password, although requirepass is set. Valkey then
 * admits every client, which an operator who set requirepass does not expect. */
static bool contradicts(const struct acl_user *user, struct bytes requirepass)
{
    return user != NULL && bytes_equal(bytes_text(user->name), ACL_DEFAULT_USER) &&
           acl_user_is_open(user) && requirepass.size > 0;
}

void acl_store_check_exposure(struct node *node)
{
    struct acl_store *users = users_of(node);
    const struct acl_user *user = engine_acl(node->engine)->default_user;
    bool was_open = users->is_open_to_all;
    users->is_open_to_all = acl_user_is_open(user) && config_is_exposed(node->config);
    if (users->is_open_to_all && !was_open)
        log_warning("Everybody who reaches port %d can %s: there is no password and protected mode "
                    "is off. Set requirepass, or keep the port to a network that you trust",
                    (int)node->config->port,
                    user->may_do_all ? "read and destroy the data" : "act as the default user");
}

static void acl_store_follow_config(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage != CONFIG_STAGE_FINAL) return;
    if (users_of(node)->requirepass_sets != node->config->requirepass_sets) {
        acl_require_password(node->engine, requirepass_of(node));
        users_of(node)->follows_requirepass = true;
    }
    users_of(node)->requirepass_sets = node->config->requirepass_sets;
    acl_store_check_exposure(node);
}

void acl_store_on_certificate(struct node *node, struct session *session, struct bytes names)
{
    if (session == NULL || session->kind != SESSION_CLIENT || names.size == 0) return;
    /* Set the engine's clock first, because a refused certificate is logged with its time. */
    engine_begin(node->engine, node_engine_clock(node));
    acl_session_certified(node->engine, session, names);
}

/* Warns of two likely misunderstandings: that declaring users makes authentication mandatory, and
 * that requirepass applies although a line declares the default user. */
static void warn_of_default(const struct node *node, bool has_declared)
{
    const struct acl_user *user = engine_acl(node->engine)->default_user;
    struct bytes requirepass = requirepass_of(node);
    if (acl_user_is_open(user) && has_declared)
        log_warning("WARNING: the default user is open: it needs no password, and every client "
                    "that connects has its permissions. Give it a password, or declare 'user "
                    "default off'");
    else if (requirepass.size > 0 && !acl_user_admits(user, requirepass))
        log_warning(
            "The value of requirepass is ignored: the passwords in the line 'user default ...' "
            "apply instead, until CONFIG SET requirepass sets a new one");
}

static void warn_of_redis_rules(const struct acl_words *rules)
{
    if (rules->count == 0) return;
    struct buffer text = { 0 };
    for (uint32_t i = 0; i < MIN(rules->count, RULES_SHOWN_MAX); i++) {
        buffer_append_byte(&text, ' ');
        buffer_append(&text, acl_word_at(rules, i));
    }
    if (rules->count > RULES_SHOWN_MAX)
        buffer_printf(&text, " and %u more", rules->count - RULES_SHOWN_MAX);
    log_warning("ACL rules about commands that only Redis has are accepted but have no effect, and "
                "are left out when users are listed or saved:%.*s",
                (int)text.size, text.data);
    buffer_fini(&text);
}

static void install_users(struct node *node, struct acl_users *users)
{
    bool has_declared = acl_users_count(users) > 0 || node->config->aclfile[0] != '\0';
    if (acl_users_find(users, ACL_DEFAULT_USER) == NULL)
        acl_users_put(users, create_unnamed_default(node));
    acl_adopt(node->engine, users);
    warn_of_default(node, has_declared);
    acl_store_check_exposure(node);
}

/* The terms for lines of a file. Reading such lines fills in the last two arguments. */
static struct acl_terms terms_of_files(const struct node *node, struct acl_words *redis_rules,
                                       bool *names_requirepass)
{
    struct acl_terms terms = acl_terms_of(node->engine);
    terms.redis_rules = redis_rules;
    terms.requirepass = requirepass_of(node);
    terms.names_requirepass = names_requirepass;
    return terms;
}

static void note_lines(const struct node *node, const struct acl_users *users,
                       const struct acl_terms *terms)
{
    warn_of_redis_rules(terms->redis_rules);
    users_of(node)->follows_requirepass =
        *terms->names_requirepass || acl_users_find(users, ACL_DEFAULT_USER) == NULL;
}

/* --- writing lines ----------------------------------------------------------------------- */

static void note_stored_requirepass(const struct node *node, struct bytes password)
{
    buffer_clear(&users_of(node)->stored_requirepass);
    buffer_append(&users_of(node)->stored_requirepass, password);
}

/* Whether this is the default user that a start with this requirepass makes without any line. */
static bool is_implied(const struct node *node, const struct acl_user *user,
                       struct bytes requirepass)
{
    /* Without a line of its own, the `default` of an included file would win after a restart. */
    if (config_users_find(&users_of(node)->included, ACL_DEFAULT_USER, false) != NULL) return false;
    if (user != engine_acl(node->engine)->default_user) return false;
    struct acl_terms terms = acl_terms_of(node->engine);
    struct acl_user *unnamed = acl_user_create_default(NULL, requirepass, &terms);
    bool is_same = acl_user_fingerprint(unnamed) == acl_user_fingerprint(user);
    acl_user_destroy(unnamed);
    return is_same;
}

/* Copies a line of ACL LIST, with the rule `requirepass` in place of that password's hash. */
static void append_with_rule(struct buffer *into, struct bytes line, struct bytes requirepass)
{
    uint8_t digest[SHA256_SIZE];
    char hash[1 + 2 * SHA256_SIZE] = "#";
    sha256(requirepass, digest);
    digest_hex(digest, sizeof(digest), hash + 1);
    size_t count = 0;
    for (struct bytes word; bytes_next_part(&line, ' ', &word); count++) {
        if (count > 0) buffer_append_byte(into, ' ');
        bool is_hash = bytes_equal(word, bytes_of(hash, sizeof(hash)));
        buffer_append(into, is_hash ? BYTES("requirepass") : word);
    }
}

/* Prints a user's line for a start that reads `requirepass`. Returns false if it needs none. */
static bool print_line(const struct node *node, const struct acl_user *user,
                       struct bytes requirepass, struct buffer *into)
{
    bool follows = user == engine_acl(node->engine)->default_user && user->is_on &&
                   users_of(node)->follows_requirepass;
    if (follows && is_implied(node, user, requirepass)) return false;
    /* CONFIG SET has removed the password, but a start that reads it shall ask for it again. */
    if (follows && requirepass_of(node).size == 0 && is_implied(node, user, BYTES_EMPTY))
        return false;
    follows = follows && requirepass.size > 0;
    if (contradicts(user, requirepass))
        log_warning("A start with the saved users will fail, because " OPEN_DESPITE_PASSWORD);
    struct buffer line = { 0 };
    acl_user_print(user, follows ? &line : into);
    if (follows) append_with_rule(into, buffer_bytes(&line), requirepass);
    buffer_fini(&line);
    return true;
}

/* --- the ACL file ------------------------------------------------------------------------ */

bool acl_store_read(const struct node *node, struct acl_users *users, struct buffer *errors)
{
    const char *path = node->config->aclfile;
    struct acl_words redis_rules = { 0 };
    bool names_requirepass = false;
    struct acl_terms terms = terms_of_files(node, &redis_rules, &names_requirepass);
    struct buffer text = { 0 };
    enum err err = disk_read_whole(node->options.disk, path, ACL_FILE_MAX, &text);
    bool is_read = !err && acl_users_read(users, &terms, path, buffer_bytes(&text), errors);
    buffer_fini(&text);
    if (is_read && contradicts(acl_users_find(users, ACL_DEFAULT_USER), requirepass_of(node))) {
        buffer_printf(errors, "%s: " OPEN_DESPITE_PASSWORD ". ", path);
        is_read = false;
    }
    if (is_read) note_lines(node, users, &terms);
    acl_words_fini(&redis_rules);
    if (err)
        buffer_printf(errors, "Error loading ACLs, opening file '%s': %s", path,
                      text_file_error(err));
    else if (!is_read)
        buffer_append_text(errors, "WARNING: ACL errors detected, no change to the previously "
                                   "active ACL rules was performed");
    return is_read;
}

bool acl_store_load(struct node *node, struct buffer *errors)
{
    struct acl_users users = { 0 };
    bool is_read = acl_store_read(node, &users, errors);
    if (is_read) install_users(node, &users);
    acl_users_fini(&users);
    return is_read;
}

enum err acl_store_save(struct node *node)
{
    struct buffer text = { 0 };
    struct bytes requirepass = buffer_bytes(&users_of(node)->stored_requirepass);
    /* A password of CONFIG SET is saved only if a restart would otherwise have none. */
    if (requirepass.size > 0 && requirepass_of(node).size > 0) requirepass = requirepass_of(node);
    const struct acl_user **sorted = acl_users_listed(&engine_acl(node->engine)->users);
    for (size_t i = 0; sorted[i] != NULL; i++)
        if (print_line(node, sorted[i], requirepass, &text)) buffer_append_byte(&text, '\n');
    memory_free(sorted);
    /* Refuse to write an ACL file that is too large for the next start to read. */
    enum err err = ERR_TOO_LARGE;
    if (text.size <= ACL_FILE_MAX)
        err = disk_rewrite(node->options.disk, node->config->aclfile, buffer_bytes(&text));
    if (!err) acl_saved(node->engine);
    buffer_fini(&text);
    return err;
}

/* --- `user` lines ------------------------------------------------------------------------ */

/* Creates the default user from a `user` line that allows everything apart from channels (keys by
 * ~* or %RW~*). Returns NULL for any other line. The user also gets all channels unless the line
 * removes them, because Redis 6 allowed them by default and its files do not mention them. This
 * grants nothing new, since such a user may run ACL SETUSER. */
static struct acl_user *create_unrestricted_default(const struct config_user *line,
                                                    struct acl_terms terms)
{
    if (line->is_role || !bytes_equal(line->words[0], ACL_DEFAULT_USER)) return NULL;
    struct bytes *words = memory_alloc(line->count * sizeof(*words));
    for (size_t i = 0; i < line->count; i++)
        words[i] = bytes_is_word(line->words[i], "%rw~*") ? BYTES("~*") : line->words[i];
    terms.opens_channels = true;
    struct acl_error error;
    struct acl_rules rules = { words + 1, line->count - 1 };
    struct acl_user *user = acl_user_create(ACL_DEFAULT_USER, NULL, rules, &terms, &error);
    buffer_fini(&error.rule);
    memory_free(words);
    if (user != NULL && user->is_on && user->may_do_all && user->granted_count == 1) return user;
    acl_user_destroy(user);
    return NULL;
}

static struct acl_user *create_declared(const struct config_user *line,
                                        const struct acl_terms *terms, struct buffer *reason)
{
    struct bytes name = line->words[0];
    if (line->is_role && !acl_is_role_name(name)) {
        buffer_append_text(reason, ACL_ROLE_NAME_INVALID);
        return NULL;
    }
    if (!acl_is_one_word(name)) {
        buffer_append_text(reason, "Spaces not allowed in ACL usernames");
        return NULL;
    }
    struct acl_rules rules = { line->words + 1, line->count - 1 };
    struct acl_error error;
    struct acl_user *user = create_unrestricted_default(line, *terms);
    acl_creator *create = line->is_role ? acl_role_create : acl_user_create;
    if (user == NULL) user = create(name, NULL, rules, terms, &error);
    if (user != NULL) return user;

    if (acl_error_may_be_quoted(&error))
        buffer_printf(reason, "Error loading ACL rule '%.*s' for the %s named",
                      (int)MIN(error.rule.size, 128), error.rule.data, config_user_keyword(line));
    else
        buffer_printf(reason, "Error in %s declaration", config_user_keyword(line));
    buffer_printf(reason, " '%.*s': %s", (int)MIN(name.size, 128), name.data,
                  acl_fault_text(error.fault));
    buffer_fini(&error.rule);
    return NULL;
}

static bool line_read(const struct node *node, const struct config_user *line,
                      const struct acl_terms *terms, struct acl_users *users)
{
    struct config_error error = { .kind = CONFIG_ERROR_LINE, .line = line->line };
    struct acl_user *user = create_declared(line, terms, &error.reason);
    if (user != NULL) {
        acl_users_put(users, user);
        if (!contradicts(user, requirepass_of(node))) return true;
        buffer_append_text(&error.reason, OPEN_DESPITE_PASSWORD);
    }
    struct buffer report = { 0 };
    config_user_print_redacted(line, &error.text);
    config_error_print(&error, &report);
    log_warning("%.*s", (int)report.size, report.data);
    buffer_fini(&report);
    config_error_fini(&error);
    return false;
}

static void note_included(const struct node *node, const struct config_users *lines)
{
    struct buffer text = { 0 };
    for (size_t i = 0; i < lines->count; i++) {
        const struct config_user *line = &lines->items[i];
        if (line->origin != CONFIG_FROM_INCLUDE || line->is_role) continue;
        const struct acl_user *user =
            acl_users_find(&engine_acl(node->engine)->users, line->words[0]);
        buffer_clear(&text);
        if (user != NULL && print_line(node, user, requirepass_of(node), &text))
            config_users_add_line(&users_of(node)->included, buffer_bytes(&text));
    }
    buffer_fini(&text);
}

/* A copy of such a line would override later changes of its file, such as a new password. */
static bool is_as_included(const struct node *node, const struct config_user *line)
{
    const struct config_user *included =
        config_users_find(&users_of(node)->included, line->words[0], line->is_role);
    bool is_equal = included != NULL && included->count == line->count;
    for (size_t i = 1; is_equal && i < line->count; i++)
        is_equal = bytes_equal(included->words[i], line->words[i]);
    return is_equal;
}

static bool lines_load(struct node *node)
{
    struct config_users *lines = &node->config->users;
    struct acl_users users = { 0 };
    struct acl_words redis_rules = { 0 };
    bool names_requirepass = false;
    struct acl_terms terms = terms_of_files(node, &redis_rules, &names_requirepass);
    /* A user's line may refer to ACL roles. The lines of roles are sorted first, so every role is
     * in `users` before a user needs it. */
    terms.roles = &users;
    bool is_read = true;
    for (size_t i = 0; i < lines->count && is_read; i++)
        is_read = line_read(node, &lines->items[i], &terms, &users);
    if (is_read) note_lines(node, &users, &terms);
    acl_words_fini(&redis_rules);
    if (is_read) install_users(node, &users);
    if (is_read) note_included(node, lines);
    acl_users_fini(&users);
    config_users_clear(lines);
    return is_read;
}

static bool load_at_start(struct node *node, char *why)
{
    struct buffer errors = { 0 };
    users_of(node)->requirepass_sets = node->config->requirepass_sets;
    note_stored_requirepass(node, requirepass_of(node));
    bool is_read =
        node->config->aclfile[0] != '\0' ? acl_store_load(node, &errors) : lines_load(node);
    if (errors.size > 0)
        log_warning("Aborting Valkey startup because of ACL errors: %.*s", (int)errors.size,
                    errors.data);
    if (!is_read) snprintf(why, 256, "Critical error while loading ACLs. Exiting.");
    buffer_fini(&errors);
    return is_read;
}

static void lines_of_users(const struct node *node, struct config *config)
{
    const struct acl *acl = engine_acl(node->engine);
    /* If an ACL rule has removed the default user's password, requirepass is not written: the next
     * start would refuse a file in which the two contradict each other. */
    if (contradicts(acl->default_user, requirepass_of(node)) &&
        !config->requirepass.is_from_elsewhere)
        config->requirepass.size = 0;
    struct bytes requirepass = config_secret_bytes(&config->requirepass);

    const struct acl_user **sorted = acl_users_listed(&acl->users);
    struct buffer text = { 0 };
    for (size_t i = 0; sorted[i] != NULL; i++) {
        buffer_clear(&text);
        if (!print_line(node, sorted[i], requirepass, &text)) continue;
        struct config_user *line = config_users_add_line(&config->users, buffer_bytes(&text));
        line->is_implied =
            is_implied(node, sorted[i], requirepass_of(node)) || is_as_included(node, line);
    }
    buffer_fini(&text);
    memory_free(sorted);
}

enum err acl_store_rewrite_config(struct node *node, bool writes_all)
{
    bool has_users = node->config->aclfile[0] == '\0';
    struct config *config = config_copy(node->config);
    if (has_users) lines_of_users(node, config);
    enum err err = config_rewrite(config, node->options.disk, writes_all);
    if (!err && has_users) acl_saved(node->engine);
    if (!err) note_stored_requirepass(node, config_secret_bytes(&config->requirepass));
    config_destroy(config);
    return err;
}

static enum err acl_store_open(struct node *node, char *why)
{
    return load_at_start(node, why) ? ERR_NONE : ERR_INVALID;
}

static void acl_store_destroy(struct node *node)
{
    buffer_fini(&users_of(node)->stored_requirepass);
    config_users_clear(&users_of(node)->included);
}

const struct service acl_store_service = {
    .name = "acl_store",
    .size = sizeof(struct acl_store),
    .open = acl_store_open,
    .destroy = acl_store_destroy,
    .configure = acl_store_follow_config,
};
