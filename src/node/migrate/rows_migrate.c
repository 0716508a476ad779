/* The MIGRATE command: its arguments and its row. keys.c does the work. */
#include "base/number.h"
#include "node/migrate/keys.h"
#include "node/migrate/migrate.h"

#define KEY_ARGUMENT     3
#define OPTIONS_FIRST    6
#define TIMEOUT_USUAL_MS 1000 /* MIGRATE's timeout if its timeout argument is not positive */
#define MOVED_KEY        (KEY_RW | KEY_ACCESS | KEY_DELETE)

static const char syntax_error[] = "ERR syntax error";

/* Parses the options of MIGRATE into `plan`. Returns an error text, or NULL. It reads from left to
 * right and does not search for KEYS, because a password may be the word "keys". Credentials are
 * redacted in `call`, unless that is NULL. */
static const char *read_options(const struct bytes *argv, uint32_t argc, struct call *call,
                                struct key_migration_plan *plan)
{
    const char *error = NULL;
    *plan = (struct key_migration_plan){ .key_first = KEY_ARGUMENT, .key_count = 1 };
    for (uint32_t at = OPTIONS_FIRST; at < argc; at++) {
        if (bytes_is_word(argv[at], "copy")) {
            plan->copies = true;
        } else if (bytes_is_word(argv[at], "replace")) {
            plan->replaces = true;
        } else if (bytes_is_word(argv[at], "auth") || bytes_is_word(argv[at], "auth2")) {
            plan->auth_first = at + 1;
            plan->auth_count = bytes_is_word(argv[at], "auth") ? 1 : 2;
            at += plan->auth_count;
            for (uint32_t i = plan->auth_first; i <= at && call != NULL; i++) call_hide(call, i);
            if (at >= argc) return syntax_error;
        } else if (!bytes_is_word(argv[at], "keys")) {
            error = syntax_error; /* continue, so that a secret after a typo is still hidden */
        } else if (argv[KEY_ARGUMENT].size > 0 && error == NULL) {
            return "ERR When using MIGRATE KEYS option, the key argument must be set to the empty "
                   "string";
        } else {
            plan->key_first = at + 1;
            plan->key_count = argc - plan->key_first;
            break;
        }
    }
    return error;
}

static bool migrate_keys(const struct bytes *argv, uint32_t argc, struct key_places *places)
{
    struct key_migration_plan plan;
    const char *error = read_options(argv, argc, NULL, &plan);
    if (error != NULL && error != syntax_error) return false;
    for (uint32_t i = 0; i < plan.key_count; i++)
        key_places_add(places, plan.key_first + i, MOVED_KEY);
    return true;
}

static void migrate(struct call *call)
{
    struct key_migration_plan plan;
    /* Do not replicate MIGRATE itself. The replicas later get a DEL for the keys that have reached
     * the target. */
    call_propagate_nothing(call);
    const char *error = read_options(call->argv, call->argc, call, &plan);
    if (error != NULL) {
        reply_error(call, error);
        return;
    }
    if (!call_integer(call, 5, &plan.timeout_ms) || !call_integer(call, 4, &plan.db)) return;
    plan.timeout_ms = plan.timeout_ms <= 0 ? TIMEOUT_USUAL_MS : MIN(plan.timeout_ms, INT32_MAX);

    /* An invalid address is left as port 0: it is an error only if there are keys to send. */
    int64_t port;
    struct bytes host = call_arg(call, 1);
    bool is_host = bytes_to_text(host, plan.host, sizeof(plan.host)) && host.size > 0 &&
                   strlen(plan.host) == host.size && text_is_plain(plan.host);
    if (is_host && number_parse(call_arg(call, 2), &port) && port > 0 && port <= UINT16_MAX)
        plan.port = (uint16_t)port;
    key_migrations_start(call, &plan);
}

/* clang-format off */
const struct command node_migrate_row = {
    .name = "migrate", .run = migrate, .arity = -6, .flags = CMD_WRITE | CMD_IS_MIGRATE,
    .acl = ACL_DANGEROUS | ACL_KEYSPACE, .find_keys = migrate_keys, .group = GROUP_GENERIC,
    .keys = KEYS(SPEC_AT(KEY_ARGUMENT, .flags = MOVED_KEY),
                 SPEC_WORD("KEYS", -2, .last = -1, .flags = MOVED_KEY | KEY_INCOMPLETE)),
    .args = "host port:integer key-selector(key|empty-string:'') destination-db:integer "
        "timeout:integer [COPY@3.0.0] [REPLACE@3.0.0] "
        "[authentication(AUTH=auth/password@4.0.7|AUTH2=auth2{username password}@6.0.0)] "
        "[KEYS=keys:key#1/key...@3.0.6]", .since = "2.6.0",
    .complexity = "This command actually executes a DUMP+DEL in the source instance, "
        "and a RESTORE in the target instance. See the pages of these commands for time "
        "complexity. Also an O(N) data transfer between the two instances is performed.",
    .summary = "Atomically transfers a key from one instance to another.",
    .tips = "nondeterministic_output",
    .history = "3.0.0 Added the `COPY` and `REPLACE` options.\n3.0.6 Added the `KEYS` "
        "option.\n4.0.7 Added the `AUTH` option.\n6.0.0 Added the `AUTH2` option.",
};
/* clang-format on */
