/* The ACL check of a request. Everything that it needs about the command comes from its row.
 *
 * One selector must allow the whole request. If none does, the denial is that of the selector which
 * passed the most checks. Invalid arguments (a key count beyond the end, a database that does not
 * exist) are ignored here: the command rejects them with its own error and touches nothing. */
#include "base/number.h"
#include "engine/internal.h"

static const struct acl_verdict allowed = { ACL_ALLOWED, 0 };

/* --- databases --------------------------------------------------------------------------- */

/* Returns the index of the first argument that names a database outside the selector, or 0. */
static uint32_t foreign_database(const struct engine *engine, const struct acl_selector *selector,
                                 const struct acl_request *request)
{
    const struct command_entry *entry = request->entry;
    uint32_t foreign = 0;
    for (uint32_t i = (uint32_t)entry->key_last + 1; i < request->argc; i++) {
        if (bytes_is_word(request->argv[i], "replace")) continue;
        if (entry->command->databases == DATABASES_OPTION) {
            if (!bytes_is_word(request->argv[i], "db") || ++i == request->argc) return 0;
        }
        int64_t db;
        if (!number_parse(request->argv[i], &db)) return 0;
        if (db < 0 || db >= keyspace_database_count(engine->keyspace)) return 0;
        if (foreign == 0 && !acl_selector_has_database(selector, (uint32_t)db)) foreign = i;
    }
    return foreign;
}

static bool uses_selected_database(const struct acl_request *request)
{
    const struct command_entry *entry = request->entry;
    const struct command *row = entry->command;
    /* EXEC itself uses the database only if it has arguments: these are conditions, which read
     * keys. */
    if (entry->flags & CMD_IS_EXEC) return request->argc > 1;
    if (row->keys != NULL && !(key_spec_flags(row, row->keys) & KEY_IS_CHANNEL)) return true;
    return row->databases == DATABASES_SELECTED &&
           entry->acl & (ACL_KEYSPACE | ACL_READ | ACL_WRITE);
}

static struct acl_verdict check_databases(const struct engine *engine,
                                          const struct acl_selector *selector,
                                          const struct acl_request *request)
{
    enum command_databases databases = request->entry->command->databases;
    struct acl_verdict denied = { ACL_DENIED_DATABASE, 0 };
    if (databases == DATABASES_ALL) return denied;
    if (databases != DATABASES_SELECTED) denied.index = foreign_database(engine, selector, request);
    if (denied.index > 0) return denied;
    if (!uses_selected_database(request)) return allowed;
    return acl_selector_has_database(selector, request->db) ? allowed : denied;
}

/* --- keys and channels ------------------------------------------------------------------- */

/* Returns the ACL access that a command needs to a key. It is 0 if the value is neither returned
 * nor changed (EXISTS): either read or write access is then enough. */
static uint8_t access_of(uint32_t key_flags)
{
    return (key_flags & KEY_ACCESS ? ACL_READS : 0) |
           (key_flags & (KEY_INSERT | KEY_UPDATE | KEY_DELETE) ? ACL_WRITES : 0);
}

static struct acl_verdict check_keys(struct engine *engine, const struct acl_selector *selector,
                                     const struct acl_request *request)
{
    const struct command_entry *entry = request->entry;
    /* The usual case: one key, matched by a pattern that allows both reads and writes. */
    if (entry->key_shape == KEYS_ONE && (uint32_t)entry->key_first < request->argc &&
        acl_words_match(&selector->keys, request->argv[entry->key_first], ACL_READS_AND_WRITES))
        return allowed;

    struct key_places *places = &engine->acl.places;
    if (!keys_find(entry, request->argv, request->argc, places)) return allowed;
    for (uint32_t i = 0; i < places->count; i++) {
        struct key_place place = places->items[i];
        if (place.flags & KEY_IS_CHANNEL) continue;
        if (!acl_words_match(&selector->keys, request->argv[place.index], access_of(place.flags)))
            return (struct acl_verdict){ ACL_DENIED_KEY, place.index };
    }
    return allowed;
}

/* Whether an ACL selector allows a channel or a PSUBSCRIBE pattern. A pattern must equal one of the
 * allowed patterns. A glob match is not enough: the allowed `a?` matches the text `a*`, which
 * covers more channels. */
static bool has_channel(const struct acl_selector *selector, struct bytes name, bool is_pattern)
{
    if (selector->has_all_channels) return true;
    return is_pattern ? acl_words_marks(&selector->channels, name) != 0
                      : acl_words_match(&selector->channels, name, ACL_WORD_PRESENT);
}

static struct acl_verdict check_channels(const struct acl_selector *selector,
                                         const struct acl_request *request)
{
    enum command_channels channels = request->entry->command->channels;
    uint32_t end = channels == CHANNELS_FIRST ? 2 : request->argc;
    for (uint32_t i = 1; i < end; i++)
        if (!has_channel(selector, request->argv[i], channels == CHANNELS_PATTERNS))
            return (struct acl_verdict){ ACL_DENIED_CHANNEL, i };
    return allowed;
}

static bool user_has_channel(const struct acl_user *user, struct bytes name, bool is_pattern)
{
    for (uint32_t i = 0; i < user->granted_count; i++)
        if (has_channel(user->granted[i], name, is_pattern)) return true;
    return false;
}

bool acl_allows_subscriptions(const struct acl_user *user, const struct session *session)
{
    if (session->subscriptions == NULL || user->selectors[0].has_all_channels) return true;
    for (int kind = 0; kind < PUBSUB_KIND_COUNT; kind++) {
        LIST_EACH(&session->subscriptions->lists[kind], struct subscription, each, in_session)
        {
            if (!user_has_channel(user, channel_name(each->channel), kind == PUBSUB_PATTERN))
                return false;
        }
    }
    return true;
}

/* --- a request --------------------------------------------------------------------------- */

/* Commands that are allowed before authentication are allowed to every user. */
static bool has_command(const struct acl_selector *selector, const struct acl_request *request)
{
    const struct command_entry *entry = request->entry;
    if (command_set_has(&selector->commands.allowed, entry) || entry->flags & CMD_NO_AUTH)
        return true;
    return request->argc > 1 &&
           acl_commands_allow_argument(&selector->commands, entry, request->argv[1]);
}

static struct acl_verdict check_selector(struct engine *engine, const struct acl_selector *selector,
                                         const struct acl_request *request)
{
    const struct command_entry *entry = request->entry;
    struct acl_verdict verdict = allowed;
    if (!selector->has_all_databases) verdict = check_databases(engine, selector, request);
    if (verdict.reason) return verdict;
    if (!has_command(selector, request)) return (struct acl_verdict){ ACL_DENIED_COMMAND, 0 };
    /* Skip the checks of keys and channels if the command has too few arguments. That happens only
     * when a script asks about a command with server.acl_check_cmd. */
    if (request->argc < (uint32_t)MAX(entry->command->arity, -entry->command->arity))
        return allowed;
    if (!selector->has_all_keys && entry->key_shape != KEYS_ABSENT)
        verdict = check_keys(engine, selector, request);
    if (verdict.reason || entry->command->channels == CHANNELS_NONE) return verdict;
    return check_channels(selector, request);
}

struct acl_verdict acl_check(struct engine *engine, const struct acl_user *user,
                             const struct acl_request *request)
{
    struct acl_verdict furthest = { ACL_DENIED_DATABASE, 0 };
    for (uint32_t i = 0; i < user->granted_count; i++) {
        struct acl_verdict verdict = check_selector(engine, user->granted[i], request);
        if (verdict.reason == ACL_ALLOWED) return verdict;
        if (verdict.reason > furthest.reason ||
            (verdict.reason == furthest.reason && verdict.index > furthest.index))
            furthest = verdict;
    }
    return furthest;
}

/* --- a call ------------------------------------------------------------------------------ */

const struct session *acl_caller(const struct call *call)
{
    return call->session->kind == SESSION_SCRIPT ? call->engine->running : call->session;
}

static struct acl_request request_of(const struct call *call)
{
    const struct session *session = call->session;
    bool has_queue = session->flags & SESSION_MULTI && session->queue_count > 0;
    /* EXEC is checked against the session's current database, because its conditions are evaluated
     * before any queued SELECT runs. */
    int32_t db = has_queue && !(call->entry->flags & CMD_IS_EXEC) ? session->queue_db : session->db;
    return (struct acl_request){ call->entry, call->argv, call->argc, (uint32_t)db };
}

bool acl_allows_subcommand(struct engine *engine, const struct acl_user *user, const char *name,
                           const char *subcommand)
{
    struct bytes argv[] = { bytes_text(name), bytes_text(subcommand) };
    const struct command_entry *parent = command_table_find_original(&engine->table, argv[0]);
    struct acl_request request = { .argv = argv, .argc = COUNT_OF(argv) };
    if (parent != NULL) request.entry = command_entry_find_sub(parent, argv[1]);
    return request.entry != NULL && acl_check(engine, user, &request).reason == ACL_ALLOWED;
}

struct acl_verdict acl_check_call(const struct call *call)
{
    const struct session *caller = acl_caller(call);
    if (!(caller->flags & SESSION_RESTRICTED)) return allowed;
    struct acl_request request = request_of(call);
    return acl_check(call->engine, caller->user, &request);
}

bool acl_call_reads_any_key(const struct call *call)
{
    const struct session *caller = acl_caller(call);
    if (!(caller->flags & SESSION_RESTRICTED)) return true;
    struct acl_request request = request_of(call);
    for (uint32_t i = 0; i < caller->user->granted_count; i++) {
        const struct acl_selector *selector = caller->user->granted[i];
        bool reads_any =
            selector->has_all_keys || acl_words_marks(&selector->keys, BYTES("*")) & ACL_READS;
        if (reads_any && !check_selector(call->engine, selector, &request).reason) return true;
    }
    return false;
}

static bool covers_prefixes(const struct acl_selector *selector, const struct bytes *prefixes,
                            size_t count, enum acl_access access)
{
    for (size_t i = 0; i < count && !selector->has_all_keys; i++)
        if (!acl_words_cover(&selector->keys, prefixes[i], access)) return false;
    return true;
}

bool acl_call_covers_prefixes(const struct call *call, const struct bytes *prefixes, size_t count,
                              enum acl_access access)
{
    const struct session *caller = acl_caller(call);
    if (!(caller->flags & SESSION_RESTRICTED)) return true;
    struct acl_request request = request_of(call);
    for (uint32_t i = 0; i < caller->user->granted_count; i++) {
        const struct acl_selector *selector = caller->user->granted[i];
        if (covers_prefixes(selector, prefixes, count, access) &&
            !check_selector(call->engine, selector, &request).reason)
            return true;
    }
    return false;
}

bool acl_user_has_right(const struct acl_user *user, const struct acl_prefix_right *right)
{
    ensure(right->entry != NULL && right->prefix_count > 0);
    for (uint32_t i = 0; i < user->granted_count; i++) {
        const struct acl_selector *selector = user->granted[i];
        if (command_set_has(&selector->commands.allowed, right->entry) &&
            acl_selector_has_database(selector, right->db) &&
            covers_prefixes(selector, right->prefixes, right->prefix_count, right->access))
            return true;
    }
    return false;
}

bool acl_caller_has_right(const struct call *call, const struct acl_prefix_right *right)
{
    const struct session *caller = acl_caller(call);
    return !(caller->flags & SESSION_RESTRICTED) || acl_user_has_right(caller->user, right);
}
