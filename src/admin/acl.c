/* The ACL command and its subcommands. engine/acl/acl.h defines the rules, and
 * node/clients/acl_store.h handles the ACL file. */
#include "engine/acl/acl.h"

#include "admin/rows.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/text.h"
#include "node/clients/acl_store.h"
#include "node/core/state.h"
#include "node/share/share.h"

#define GENPASS_BITS_MAX 4096
/* Expands to the two printf arguments for "%.*s", and shows at most 1 KiB of the text. */
#define SHOWN(text) (int)MIN((text).size, KIB), (text).data

static const struct acl_users *users_of(const struct call *call)
{
    return &engine_acl(call->engine)->users;
}

/* --- changing users ---------------------------------------------------------------------- */

static void apply_rules(struct call *call, acl_creator *create, const struct acl_user *before)
{
    struct acl_terms terms = acl_terms_of(call->engine);
    struct acl_rules rules = { call->argv + 3, call->argc - 3 };
    struct acl_error error;
    struct acl_user *user = create(call_arg(call, 2), before, rules, &terms, &error);
    if (user != NULL) {
        reply_ok(call);
        acl_put(call->engine, user);
        acl_store_check_exposure(node_of(call));
    } else {
        struct buffer text = { 0 };
        acl_error_print(&error, &text);
        reply_error_format(call, "%.*s", (int)text.size, text.data);
        buffer_fini(&text);
    }
    buffer_fini(&error.rule);
}

static void run_setuser(struct call *call)
{
    call_hide_from(call, 2);
    struct bytes name = call_arg(call, 2);
    if (!acl_is_one_word(name))
        reply_error(call, "ERR Usernames can't contain spaces or null characters");
    else if (!share_takes_setuser(call))
        apply_rules(call, acl_user_create, acl_users_find(users_of(call), name));
}

static void run_setrole(struct call *call)
{
    /* Treat the arguments as secret: an ACL role takes no password, but one may be given by
     * mistake. */
    call_hide_from(call, 2);
    struct bytes name = call_arg(call, 2);
    if (!acl_is_role_name(name))
        reply_error(call, "ERR " ACL_ROLE_NAME_INVALID);
    else if (!share_takes_setrole(call))
        apply_rules(call, acl_role_create, acl_roles_find(users_of(call), name));
}

static void run_delrole(struct call *call)
{
    if (share_takes_delrole(call)) return;
    const struct bytes *held = acl_roles_find_held(users_of(call), call->argv + 2, call->argc - 2);
    if (held != NULL)
        reply_error_format(call, ACL_ROLE_IS_HELD, SHOWN(*held));
    else
        reply_integer(call,
                      (int64_t)acl_delete_roles(call->engine, call->argv + 2, call->argc - 2));
}

static void run_deluser(struct call *call)
{
    call_hide_from(call, 2);
    for (uint32_t i = 2; i < call->argc; i++) {
        if (!bytes_equal(call_arg(call, i), ACL_DEFAULT_USER)) continue;
        reply_error(call, "ERR The 'default' user cannot be removed");
        return;
    }
    if (share_takes_deluser(call)) return;
    reply_integer(call, (int64_t)acl_delete(call->engine, call->argv + 2, call->argc - 2));
}

/* If there is no ACL file, replies with an error and returns false. */
static bool has_file(struct call *call)
{
    if (node_of(call)->config->aclfile[0] != '\0') return true;
    reply_error(call, "ERR This instance is not configured to use an ACL file. You may want to "
                      "specify users via the ACL SETUSER command and then issue a CONFIG REWRITE "
                      "(assuming you have a configuration file set) in order to store users in the "
                      "configuration.");
    return false;
}

static void run_load(struct call *call)
{
    if (!has_file(call) || share_takes_acl_load(call)) return;
    struct buffer errors = { 0 };
    if (acl_store_load(node_of(call), &errors))
        reply_ok(call);
    else
        reply_error_format(call, "ERR %.*s", (int)errors.size, errors.data);
    buffer_fini(&errors);
}

static void run_save(struct call *call)
{
    if (!has_file(call)) return;
    struct node *node = node_of(call);
    enum err err = acl_store_save(node);
    if (!err) {
        share_on_users_written(node);
        reply_ok(call);
        return;
    }
    log_warning("Failed to write the ACL file %s: %s", node->config->aclfile, text_file_error(err));
    reply_error(call, "ERR There was an error trying to save the ACLs. Please check the server "
                      "logs for more information");
}

/* --- showing users ----------------------------------------------------------------------- */

/* Writes an ACL selector as four entries of a map reply: commands, keys, channels and databases. */
static void reply_selector(struct call *call, const struct acl_selector *selector)
{
    static const struct {
        const char *name;
        enum acl_part part;
    } fields[] = {
        { "commands", ACL_PART_COMMANDS },
        { "keys", ACL_PART_KEYS },
        { "channels", ACL_PART_CHANNELS },
        { "databases", ACL_PART_DATABASES },
    };
    struct buffer text = { 0 };
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        buffer_clear(&text);
        acl_selector_print(selector, fields[i].part, ACL_AS_FIELD, &text);
        reply_text(call, fields[i].name);
        reply_bytes(call, text.size > 0 ? bytes_from(buffer_bytes(&text), 1) : BYTES_EMPTY);
    }
    buffer_fini(&text);
}

/* Writes a user's ACL selectors as five entries of a map reply: four for the root selector, and
 * "selectors" with all the others. */
static void reply_selectors(struct call *call, const struct acl_user *user)
{
    reply_selector(call, &user->selectors[0]);
    reply_text(call, "selectors");
    reply_array(call, user->selector_count - 1);
    for (uint32_t i = 1; i < user->selector_count; i++) {
        reply_map(call, 4);
        reply_selector(call, &user->selectors[i]);
    }
}

static void run_getuser(struct call *call)
{
    call_hide(call, 2);
    const struct acl_user *user = acl_users_find(users_of(call), call_arg(call, 2));
    if (user == NULL) {
        reply_null(call);
        return;
    }
    /* Omit the field of roles if the user has none, so that the reply is as in Valkey 9.1 and in
     * earlier releases. */
    reply_map(call, user->roles.count > 0 ? 8 : 7);
    reply_text(call, "flags");
    reply_set(call, user->takes_any_password ? 2 : 1);
    reply_text(call, user->is_on ? "on" : "off");
    if (user->takes_any_password) reply_text(call, "nopass");
    reply_text(call, "passwords");
    reply_array(call, user->passwords.count);
    for (uint32_t i = 0; i < user->passwords.count; i++) {
        struct buffer hex = { 0 };
        acl_user_print_password(user, i, &hex);
        reply_bytes(call, buffer_bytes(&hex));
        buffer_fini(&hex);
    }
    reply_selectors(call, user);
    if (user->roles.count == 0) return;
    reply_text(call, "roles");
    reply_array(call, user->roles.count);
    for (uint32_t i = 0; i < user->roles.count; i++)
        reply_bytes(call, acl_word_at(&user->roles, i));
}

/* Replies with the users of a NULL-terminated array, and frees the array. */
static void reply_users(struct call *call, const struct acl_user **users, bool with_rules)
{
    struct buffer line = { 0 };
    size_t count = 0;
    while (users[count] != NULL) count++;
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) {
        buffer_clear(&line);
        if (with_rules) acl_user_print(users[i], &line);
        reply_bytes(call, with_rules ? buffer_bytes(&line) : bytes_text(users[i]->name));
    }
    buffer_fini(&line);
    memory_free((void *)users);
}

static void run_getrole(struct call *call)
{
    const struct acl_user *role = acl_roles_find(users_of(call), call_arg(call, 2));
    if (role == NULL) {
        reply_null(call);
        return;
    }
    reply_map(call, 6);
    reply_selectors(call, role);
    const struct acl_user **holders = acl_users_sorted(users_of(call));
    size_t count = 0;
    for (size_t i = 0; holders[i] != NULL; i++)
        if (acl_user_holds(holders[i], call_arg(call, 2))) holders[count++] = holders[i];
    holders[count] = NULL;
    reply_text(call, "users");
    reply_users(call, holders, false);
}

static void run_list(struct call *call)
{
    reply_users(call, acl_users_listed(users_of(call)), true);
}

static void run_users(struct call *call)
{
    reply_users(call, acl_users_sorted(users_of(call)), false);
}

static void run_roles(struct call *call)
{
    reply_users(call, acl_roles_sorted(users_of(call)), false);
}

static void run_digest(struct call *call)
{
    struct buffer text = { 0 };
    uint8_t digest[SHA256_SIZE];
    char hex[2 * SHA256_SIZE];
    acl_users_print(users_of(call), &text);
    sha256(buffer_bytes(&text), digest);
    digest_hex(digest, sizeof(digest), hex);
    reply_bytes(call, bytes_of(hex, sizeof(hex)));
    buffer_fini(&text);
}

static void run_whoami(struct call *call)
{
    if (call->session->user != NULL)
        reply_text(call, call->session->user->name);
    else
        reply_null(call);
}

/* --- queries ----------------------------------------------------------------------------- */

static void reply_verdict(struct call *call, const struct acl_user *user,
                          const struct acl_request *request)
{
    struct acl_verdict verdict = acl_check(call->engine, user, request);
    if (verdict.reason == ACL_ALLOWED) {
        reply_ok(call);
        return;
    }
    struct buffer text = { 0 };
    acl_explain(user, request, verdict, &text);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

static void run_dryrun(struct call *call)
{
    /* Keep the arguments of the command that ACL DRYRUN tests out of the logs. A command hides its
     * own passwords only when it runs, and this one does not run. */
    call_hide_from(call, 4);
    const struct acl_user *user = acl_users_find(users_of(call), call_arg(call, 2));
    const struct command_entry *entry =
        command_table_find(acl_terms_of(call->engine).table, call_arg(call, 3));
    if (entry != NULL && entry->sub_count > 0 && call->argc > 4)
        entry = command_entry_find_sub(entry, call_arg(call, 4));
    struct acl_request request = { entry, call->argv + 3, call->argc - 3,
                                   (uint32_t)call->session->db };
    if (user == NULL)
        reply_error_format(call, "ERR User '%.*s' not found", SHOWN(call->argv[2]));
    else if (entry == NULL)
        reply_error_format(call, "ERR Command '%.*s' not found", SHOWN(call->argv[3]));
    else if (!command_takes(entry->command, request.argc))
        reply_error_format(call, "ERR wrong number of arguments for '%s' command", entry->name);
    else
        reply_verdict(call, user, &request);
}

/* If the subcommand has more than one argument, replies with an error and returns false. */
static bool has_one_argument_at_most(struct call *call)
{
    if (call->argc > 3) reply_subcommand_error(call);
    return call->argc <= 3;
}

static size_t reply_members(struct call *call, const struct command_entry *entry, int category)
{
    size_t count = 0;
    for (uint32_t i = 0; i <= entry->sub_count; i++) {
        const struct command_entry *each = i == 0 ? entry : &entry->subs[i - 1];
        if (!(each->acl >> category & 1)) continue;
        reply_text(call, each->name);
        count++;
    }
    return count;
}

static void run_cat(struct call *call)
{
    if (!has_one_argument_at_most(call)) return;
    if (call->argc == 2) {
        reply_array(call, ACL_CATEGORY_COUNT);
        for (size_t i = 0; i < ACL_CATEGORY_COUNT; i++) reply_text(call, command_categories[i]);
        return;
    }
    int category = command_category_find(call_arg(call, 2));
    if (category < 0) {
        reply_error_format(call, "ERR Unknown category '%.*s'", (int)MIN(call->argv[2].size, 128),
                           call->argv[2].data);
        return;
    }
    const struct command_table *table = acl_terms_of(call->engine).table;
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (uint32_t i = 0; i < table->count; i++)
        count += reply_members(call, table->entries[i], category);
    resp_end_array(call->writer, mark, count);
}

static void run_log(struct call *call)
{
    int64_t count = 10;
    if (!has_one_argument_at_most(call)) return;
    if (call_arg_is(call, 2, "reset")) {
        acl_log_clear(call->engine);
        reply_ok(call);
    } else if (call->argc == 2 || call_integer(call, 2, &count)) {
        acl_log_reply(call, (size_t)MAX(count, 0));
    }
}

/* ACL GENPASS takes its random bits only from the kernel. The node's own random generator is
 * predictable, because the ids that it generates reveal its state. */
static void run_genpass(struct call *call)
{
    int64_t bits = 256;
    if (!has_one_argument_at_most(call) || (call->argc == 3 && !call_integer(call, 2, &bits)))
        return;
    if (bits < 1 || bits > GENPASS_BITS_MAX) {
        reply_error_format(call,
                           "ERR ACL GENPASS argument must be the number of bits for the output "
                           "password, a positive number up to %d",
                           GENPASS_BITS_MAX);
        return;
    }
    uint64_t (*entropy)(void) = node_of(call)->options.entropy;
    if (entropy == NULL) {
        reply_error(call, "ERR This node has no source of secure random numbers");
        return;
    }
    char hex[GENPASS_BITS_MAX / 4];
    size_t size = (size_t)(bits + 3) / 4;
    for (size_t at = 0; at < size; at += 2 * sizeof(uint64_t)) {
        uint64_t word = entropy();
        digest_hex((const uint8_t *)&word, sizeof(word), hex + at);
    }
    reply_bytes(call, bytes_of(hex, size));
}

static void run_help(struct call *call)
{
    static const char *const lines[] = {
        "CAT [<category>]",
        "    List all commands that belong to <category>, or all command categories",
        "    when no category is specified.",
        "DELROLE <role> [<role> ...]",
        "    Delete roles that no user holds.",
        "DELUSER <username> [<username> ...]",
        "    Delete a list of users.",
        "DIGEST",
        "    Return a hash of all roles and users.",
        "DRYRUN <username> <command> [<arg> ...]",
        "    Returns whether the user can execute the given command without executing the command.",
        "GETROLE <role>",
        "    Get the role's rules and users.",
        "GETUSER <username>",
        "    Get the user's details.",
        "GENPASS [<bits>]",
        "    Generate a secure 256-bit user password. The optional `bits` argument can",
        "    be used to specify a different size.",
        "LIST",
        "    Show users details in config file format.",
        "LOAD",
        "    Reload users from the ACL file.",
        "LOG [<count> | RESET]",
        "    Show the ACL log entries.",
        "ROLES",
        "    List the names of all roles.",
        "SAVE",
        "    Save the current config to the ACL file.",
        "SETROLE <role> [<rule> ...]",
        "    Create or modify a role. The rule role=<role>[,<role>...] gives it to a user.",
        "SETUSER <username> <rule> [<rule> ...]",
        "    Create or modify a user with the specified rules.",
        "USERS",
        "    List all the registered usernames.",
        "WHOAMI",
        "    Return the current connection username.",
        NULL,
    };
    reply_help(call, lines);
}

/* clang-format off */
static const struct command acl_subcommands[] = {
    { .name = "cat", .run = run_cat, .arity = -2, .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE,
      .group = GROUP_SERVER, .args = "[category]", .since = "6.0.0",
      .complexity = "O(1) since the categories and commands are a fixed set.",
      .summary = "Lists the ACL categories, or the commands inside a category." },
    { .name = "delrole", .run = run_delrole, .arity = -3, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "rolename...", .since = "9.2.0",
      .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Deletes ACL roles, unless a user holds one of them.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .more = "It follows the description of Valkey 9.2." },
    { .name = "deluser", .run = run_deluser, .arity = -3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "username...", .since = "6.0.0",
      .complexity = "O(1) amortized time considering the typical user.",
      .summary = "Deletes ACL users, and terminates their connections.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded" },
    { .name = "digest", .run = run_digest, .arity = 2, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "9.2.0",
      .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Returns a hash of all ACL roles and users.",
      .more = "Nodes with the same ACL LIST have the same hash. "
          "It follows the description of Valkey 9.2." },
    { .name = "dryrun", .run = run_dryrun, .arity = -4,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "username command [arg...]", .since = "7.0.0", .complexity = "O(1).",
      .summary = "Simulates the execution of a command by a user, without executing the "
          "command." },
    { .name = "genpass", .run = run_genpass, .arity = -2,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "[bits:integer]", .since = "6.0.0", .complexity = "O(1)",
      .summary = "Generates a pseudorandom, secure password that can be used to identify "
          "ACL users." },
    { .name = "getrole", .run = run_getrole, .arity = 3, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "rolename", .since = "9.2.0",
      .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Lists the rules of an ACL role, and the users that hold it.",
      .more = "It follows the description of Valkey 9.2." },
    { .name = "getuser", .run = run_getuser, .arity = 3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "username", .since = "6.0.0",
      .complexity = "O(N). Where N is the number of password, command and pattern rules "
          "that the user has.", .summary = "Lists the ACL rules of a user.",
      .history = "6.2.0 Added Pub/Sub channel patterns.\n7.0.0 Added selectors and "
          "changed the format of key and channel patterns from a list to their rule "
          "representation.\n9.1.0 Added database permission rules." },
    { .name = "help", .run = run_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_SERVER, .since = "6.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "list", .run = run_list, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "6.0.0", .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Dumps the effective rules in ACL file format." },
    { .name = "load", .run = run_load, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "6.0.0", .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Reloads the rules from the configured ACL file." },
    { .name = "log", .run = run_log, .arity = -2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "[operation(count:integer|RESET)]", .since = "6.0.0",
      .complexity = "O(N) with N being the number of entries shown.",
      .summary = "Lists recent security events generated due to ACL rules.",
      .history = "7.2.0 Added entry ID, timestamp created, and timestamp last updated." },
    { .name = "roles", .run = run_roles, .arity = 2, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "9.2.0",
      .complexity = "O(N). Where N is the number of configured roles.",
      .summary = "Lists all ACL roles.",
      .more = "It follows the description of Valkey 9.2." },
    { .name = "save", .run = run_save, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "6.0.0", .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Saves the effective ACL rules in the configured ACL file.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded" },
    { .name = "setrole", .run = run_setrole, .arity = -3, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "rolename [rule...]", .since = "9.2.0",
      .complexity = "O(N). Where N is the number of rules, users and clients.",
      .summary = "Creates and modifies an ACL role and its rules.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .more = "It takes the rules of ACL SETUSER for commands, keys, channels, databases and "
          "selectors. "
          "It follows the description of Valkey 9.2." },
    { .name = "setuser", .run = run_setuser, .arity = -3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "username [rule...]", .since = "6.0.0",
      .complexity = "O(N). Where N is the number of rules provided.",
      .summary = "Creates and modifies an ACL user and its rules.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .history = "6.2.0 Added Pub/Sub channel patterns.\n7.0.0 Added selectors and key "
          "based permissions.\n9.1.0 Added database permission rules.",
      .more = "`role=name,...` replaces the user's roles, and `resetroles` removes them. It "
          "follows the description of Valkey 9.2." },
    { .name = "users", .run = run_users, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "6.0.0", .complexity = "O(N). Where N is the number of configured users.",
      .summary = "Lists all ACL users." },
    { .name = "whoami", .run = run_whoami, .arity = 2,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER, .since = "6.0.0",
      .complexity = "O(1)",
      .summary = "Returns the authenticated username of the current connection." },
    { 0 },
};

const struct command acl_rows[] = {
    { .name = "acl", .arity = -2, .group = GROUP_SERVER, .since = "6.0.0",
      .complexity = "Depends on subcommand.",
      .summary = "A container for Access List Control commands.", .subcommands = acl_subcommands },
    { 0 },
};
/* clang-format on */
