/* The lines of CLIENT LIST, and the filters of CLIENT LIST and CLIENT KILL.
 *
 * A filter is a list of conditions that must all hold; NOT- turns one around. Several ids are one
 * condition; where it stands, only the clients that it names are looked at, so that ending a
 * thousand clients of many thousands does not compare each with each. */
#include "base/digest.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/builtin/client.h"
#include "engine/internal.h"
#include "engine/multi.h"
#include "engine/wait/uncommitted.h"
#include <stdlib.h>

/* --- one line ---------------------------------------------------------------------------- */

struct flag_letter {
    char letter;
    bool (*holds)(const struct session *session);
};

static bool is_monitor(const struct session *session)
{
    return session->flags & SESSION_MONITOR;
}
static bool is_replica(const struct session *session)
{
    return session->kind == SESSION_REPLICA;
}
static bool is_primary(const struct session *session)
{
    return session->kind == SESSION_PRIMARY;
}
static bool is_in_multi(const struct session *session)
{
    return session->flags & (SESSION_MULTI | SESSION_EXECUTING);
}
static bool is_blocked(const struct session *session)
{
    return session->blocked.reason != BLOCK_NONE;
}
static bool is_watch_dirty(const struct session *session)
{
    return session->watcher.is_dirty;
}
static bool closes_flushed(const struct session *session)
{
    return session->close == SESSION_CLOSES_FLUSHED;
}
static bool was_unblocked(const struct session *session)
{
    return session->flags & SESSION_UNBLOCKED;
}
static bool closes_now(const struct session *session)
{
    return session->close == SESSION_CLOSES_NOW;
}
static bool is_unix(const struct session *session)
{
    return session->flags & SESSION_UNIX;
}
static bool is_readonly(const struct session *session)
{
    return session->flags & SESSION_READONLY;
}
static bool is_no_evict(const struct session *session)
{
    return session->flags & SESSION_NO_EVICT;
}
static bool is_no_touch(const struct session *session)
{
    return session->flags & SESSION_NO_TOUCH;
}
static bool is_synchronous(const struct session *session)
{
    return session->flags & SESSION_SYNC;
}
static bool is_tracking(const struct session *session)
{
    return session->flags & SESSION_TRACKING;
}
static bool is_broken(const struct session *session)
{
    return session->flags & SESSION_BROKEN_REDIRECT;
}
static bool is_broadcast(const struct session *session)
{
    return session->flags & SESSION_BROADCAST;
}
static bool is_import_source(const struct session *session)
{
    return session->flags & SESSION_IMPORT_SOURCE;
}
static bool imports(const struct session *session)
{
    return session->flags & SESSION_IMPORTS;
}

static bool exports(const struct session *session)
{
    return session->flags & SESSION_EXPORTS;
}

static bool is_priority(const struct session *session)
{
    return session->is_priority;
}

static bool is_of_proxy_port(const struct session *session)
{
    return session->intercept.origin == ORIGIN_PROXY_PORT;
}

static bool is_of_proxy(const struct session *session)
{
    return session->intercept.origin == ORIGIN_HOP || session->intercept.origin == ORIGIN_FEED;
}

/* In the order of CLIENT LIST. Letters of things that do not exist here may be asked for. */
static const struct flag_letter flag_letters[] = {
    { 'O', is_monitor },     { 'S', is_replica },
    { 'M', is_primary },     { 'P', session_is_subscriber },
    { 'x', is_in_multi },    { 'b', is_blocked },
    { 't', is_tracking },    { 'R', is_broken },
    { 'B', is_broadcast },   { 'd', is_watch_dirty },
    { 'c', closes_flushed }, { 'u', was_unblocked },
    { 'A', closes_now },     { 'U', is_unix },
    { 'r', is_readonly },    { 'e', is_no_evict },
    { 'T', is_no_touch },    { 'I', is_import_source },
    { 'i', imports },        { 'E', exports },
    { 'y', is_synchronous }, { 'H', is_priority },
    { 'X', is_of_proxy_port }, { 'h', is_of_proxy },
};

static void print_flags(const struct session *session, struct buffer *into)
{
    size_t start = into->size;
    for (size_t i = 0; i < COUNT_OF(flag_letters); i++)
        if (flag_letters[i].holds(session)) buffer_append_byte(into, flag_letters[i].letter);
    if (into->size == start) buffer_append_byte(into, 'N');
}

/* What happens to the keys of a dirty one is of no more interest. */
static uint32_t watch_count(const struct session *session)
{
    return session->watcher.is_dirty ? 0 : session->watch_count;
}

/* The arguments of the command that asks; those of others are done with. */
static size_t argument_bytes(const struct call *call, const struct session *session)
{
    size_t size = 0;
    if (session == call->session)
        for (uint32_t i = 0; i < call->argc; i++) size += call->argv[i].size;
    return size;
}

/* It was offered for sending in an earlier turn, and is still there. What EXEC has answered so far
 * was not offered yet. */
static bool waits_for_socket(const struct session *session)
{
    return session->output.size > 0 && !list_link_is_in(&session->send_link) &&
           !(session->flags & SESSION_EXECUTING);
}

static long long multi_shown(const struct session *session)
{
    if (!(session->flags & SESSION_KNOWS_MULTI)) return -1;
    return is_in_multi(session) && !multi_is_lost(session) ? (long long)session->queue_count : 0;
}

/* Only waiting clients get these fields, and never the running one. Its line is the reply of
 * CLIENT INFO and a part of ACL LOG, where some libraries reject fields that they do not know. */
static void print_wait(const struct call *call, const struct session *session, struct buffer *into)
{
    if (session == call->engine->running) return;
    const struct session_wait *wait = &session->blocked.wait;
    bool has_reason = wait->reason != WAIT_NONE;
    time_ms since_ms =
        has_reason ? wait->since_ms : session_uncommitted_since_ms(call->engine, session);
    if (since_ms == TIME_NEVER) return;
    buffer_printf(into, " eir-wait=%s eir-wait-ms=%lld",
                  has_reason ? wait_row(wait->reason)->name : "commit",
                  (long long)MAX(call->now_ms - since_ms, 0));
}

/* printf would take most of the time of CLIENT LIST. `label` is " name=". */
static inline void print_number(struct buffer *into, const char *label, int64_t value)
{
    struct bytes head = bytes_text(label);
    char *at = buffer_reserve(into, head.size + NUMBER_TEXT_MAX);
    memcpy(at, head.data, head.size);
    into->size += head.size + number_print(value, at + head.size);
}

static inline void print_unsigned(struct buffer *into, const char *label, uint64_t value)
{
    struct bytes head = bytes_text(label);
    char *at = buffer_reserve(into, head.size + NUMBER_TEXT_MAX);
    memcpy(at, head.data, head.size);
    into->size += head.size + number_print_unsigned(value, at + head.size);
}

static inline void print_text(struct buffer *into, const char *label, const char *text)
{
    buffer_append(into, bytes_text(label));
    buffer_append(into, bytes_text(text));
}

void client_print(const struct call *call, const struct session *session, struct buffer *into)
{
    time_ms now_ms = call->now_ms;
    size_t spare = session->input.capacity - session_unread(session);
    struct output_shape output;
    output_measure(&session->output, &output);
    if (call->engine->settings.output_is_list && output.first_size > 0) {
        output.more_count++;
        output.more_memory += output.first_capacity;
        output.first_size = 0;
    }
    size_t argument_memory = argument_bytes(call, session);
    print_unsigned(into, "id=", session->id);
    print_text(into, " addr=", session->address);
    print_text(into, " laddr=", session->local_address);
    print_number(into, " fd=", session->fd);
    print_text(into, " name=", session->name);
    print_number(into, " age=", (now_ms - session->created_ms) / 1000);
    print_number(into, " idle=", (now_ms - session->active_ms) / 1000);
    buffer_append_text(into, " flags=");
    print_flags(session, into);
    print_text(into, " capa=", session->flags & SESSION_CAPA_REDIRECT ? "r" : "");
    print_number(into, " db=", session->db);
    print_number(into, " sub=", session->channel_count);
    print_number(into, " psub=", session->pattern_count);
    print_number(into, " ssub=", session->shard_channel_count);
    print_number(into, " multi=", multi_shown(session));
    print_number(into, " watch=", watch_count(session));
    print_unsigned(into, " qbuf=", session_unread(session));
    print_unsigned(into, " qbuf-free=", spare);
    print_unsigned(into, " argv-mem=", argument_memory);
    print_unsigned(into, " multi-mem=", session->queue_bytes);
    print_unsigned(into, " rbs=", output.first_capacity);
    print_unsigned(into, " rbp=", session->output_peak);
    print_unsigned(into, " obl=", output.first_size);
    print_unsigned(into, " oll=", output.more_count);
    print_unsigned(into, " omem=", output.more_memory);
    print_unsigned(into, " tot-mem=", session_memory(session) + argument_memory);
    print_text(into, " events=", waits_for_socket(session) ? "rw" : "r");
    print_text(into, " cmd=", session->last_command != NULL ? session->last_command->name : "NULL");
    print_text(into, " user=", session_user_name(session));
    print_number(into, " redir=", (int64_t)client_redirect(session));
    print_number(into, " resp=", session->writer.protocol);
    print_text(into, " lib-name=", session->library_name);
    print_text(into, " lib-ver=", session->library_version);
    print_unsigned(into, " tot-net-in=", session->bytes_in);
    print_unsigned(into, " tot-net-out=", session->bytes_out);
    print_unsigned(into, " tot-cmds=", session->command_count);
    print_wait(call, session, into);
    buffer_append_byte(into, '\n');
}

/* --- filters ----------------------------------------------------------------------------- */

enum condition_kind {
    IS_TYPE,
    IS_ID,
    IS_USER,
    IS_ADDRESS,
    IS_LOCAL_ADDRESS,
    IS_OLDER,
    IS_NAMED,
    IS_IDLE,
    HAS_FLAGS,
    HAS_LIBRARY,
    HAS_VERSION,
    IS_IN_DB,
    HAS_CAPA,
    IS_FROM_IP,
};

struct client_condition {
    enum condition_kind kind;
    bool is_negated;
    struct bytes text; /* borrowed from the request */
    int64_t number;
    uint64_t *ids; /* owned; rising, once all are read */
    uint32_t id_count;
};

struct condition_word {
    const char *word;
    enum condition_kind kind;
    bool may_be_negated;
    const char *number_name; /* of a numeric one: as errors call it */
};

static const struct condition_word condition_words[] = {
    { "TYPE", IS_TYPE, true, NULL },           { "ID", IS_ID, true, NULL },
    { "USER", IS_USER, true, NULL },           { "ADDR", IS_ADDRESS, true, NULL },
    { "LADDR", IS_LOCAL_ADDRESS, true, NULL }, { "MAXAGE", IS_OLDER, false, "maxage" },
    { "NAME", IS_NAMED, true, NULL },          { "IDLE", IS_IDLE, false, "idle" },
    { "FLAGS", HAS_FLAGS, true, NULL },        { "LIB-NAME", HAS_LIBRARY, true, NULL },
    { "LIB-VER", HAS_VERSION, true, NULL },    { "DB", IS_IN_DB, true, "DB" },
    { "CAPA", HAS_CAPA, true, NULL },          { "IP", IS_FROM_IP, true, NULL },
};

static const struct condition_word *word_find(struct bytes text, bool *is_negated)
{
    *is_negated = text.size > 4 && bytes_equal_nocase(bytes_of(text.data, 4), BYTES("NOT-"));
    struct bytes word = *is_negated ? bytes_from(text, 4) : text;
    for (size_t i = 0; i < COUNT_OF(condition_words); i++) {
        if (!bytes_is_word(word, condition_words[i].word)) continue;
        return *is_negated && !condition_words[i].may_be_negated ? NULL : &condition_words[i];
    }
    return NULL;
}

static enum client_type type_parse(struct bytes word)
{
    if (bytes_is_word(word, "normal")) return CLIENT_NORMAL;
    if (bytes_is_word(word, "slave") || bytes_is_word(word, "replica")) return CLIENT_REPLICA;
    if (bytes_is_word(word, "pubsub")) return CLIENT_PUBSUB;
    if (bytes_is_word(word, "master") || bytes_is_word(word, "primary")) return CLIENT_PRIMARY;
    return CLIENT_ANY;
}

static enum client_type type_of(const struct session *session)
{
    if (session->kind == SESSION_PRIMARY) return CLIENT_PRIMARY;
    if (session->kind == SESSION_REPLICA) return CLIENT_REPLICA;
    return session_is_subscriber(session) ? CLIENT_PUBSUB : CLIENT_NORMAL;
}

/* Ids go on as long as there are numbers, none at all among them, and then nobody is meant; answers
 * where the next word is, 0 after an error. */
static uint32_t take_ids(struct call *call, uint32_t at, struct client_condition *condition)
{
    if (at == call->argc) {
        reply_syntax_error(call);
        return 0;
    }
    if (condition->ids == NULL) condition->ids = memory_alloc(call->argc * sizeof(*condition->ids));
    for (; at < call->argc; at++) {
        int64_t id;
        if (!number_parse(call_arg(call, at), &id)) break;
        if (id < 1) {
            reply_error(call, "ERR client-id should be greater than 0");
            return 0;
        }
        condition->ids[condition->id_count++] = (uint64_t)id;
    }
    return at;
}

static bool take_number(struct call *call, uint32_t at, const struct condition_word *word,
                        struct client_condition *condition)
{
    int64_t count = keyspace_database_count(call->keyspace);
    const char *not_prefix = condition->is_negated ? "NOT-" : "";
    bool is_number = number_parse(call_arg(call, at), &condition->number);
    bool is_small = condition->number >= INT32_MIN && condition->number <= INT32_MAX;
    if (!is_number || (word->kind == IS_IN_DB && !is_small)) {
        reply_error_format(call, "ERR %s%s is not an integer or out of range", not_prefix,
                           word->number_name);
        return false;
    }
    if (word->kind == IS_IN_DB) {
        if (condition->number >= 0 && condition->number < count) return true;
        reply_error_format(call, "ERR %sDB number should be between 0 and %lld", not_prefix,
                           (long long)count - 1);
        return false;
    }
    if (condition->number > 0) return true;
    reply_error_format(call, "ERR %s should be greater than 0", word->number_name);
    return false;
}

static bool letters_are_known(struct bytes letters)
{
    for (size_t i = 0; i < letters.size; i++) {
        bool is_known = letters.data[i] == 'N';
        for (size_t k = 0; k < COUNT_OF(flag_letters); k++)
            if (flag_letters[k].letter == letters.data[i]) is_known = true;
        if (!is_known) return false;
    }
    return true;
}

static void reply_unknown(struct call *call, const char *what, bool is_negated, const char *word,
                          struct bytes text)
{
    if (is_negated)
        reply_error_format(call, "ERR Unknown %s found in the NOT-%s filter: %.*s", what, word,
                           (int)text.size, text.data);
    else
        reply_error_format(call, "ERR Unknown %s found in the provided filter: %.*s", what,
                           (int)text.size, text.data);
}

static bool take_text(struct call *call, uint32_t at, const struct condition_word *word,
                      struct client_condition *condition)
{
    struct bytes text = call_arg(call, at);
    condition->text = text;
    if (word->kind == IS_TYPE) {
        condition->number = type_parse(text);
        if (condition->number != CLIENT_ANY) return true;
        reply_error_format(call, "ERR Unknown client type '%.*s'", (int)text.size, text.data);
        return false;
    }
    if (word->kind == IS_USER && acl_users_find(&call->engine->acl.users, text) == NULL) {
        reply_error_format(call, "ERR No such user '%.*s'", (int)text.size, text.data);
        return false;
    }
    if (word->kind == HAS_FLAGS && !letters_are_known(text)) {
        reply_unknown(call, "flags", condition->is_negated, word->word, text);
        return false;
    }
    if (word->kind == HAS_CAPA) {
        for (size_t i = 0; i < text.size; i++) {
            if (text.data[i] == 'r') continue;
            reply_unknown(call, "capa", condition->is_negated, word->word, text);
            return false;
        }
    }
    return true;
}

/* The last word of a kind counts; only ids add up. */
static struct client_condition *condition_add(struct client_filter *filter,
                                              enum condition_kind kind, bool is_negated)
{
    struct client_condition *condition = NULL;
    for (uint32_t i = 0; i < filter->count && condition == NULL; i++) {
        struct client_condition *other = &filter->conditions[i];
        if (other->kind == kind && other->is_negated == is_negated) condition = other;
    }
    if (condition != NULL && kind == IS_ID) return condition;
    if (condition == NULL) condition = &filter->conditions[filter->count++];
    *condition = (struct client_condition){ .kind = kind, .is_negated = is_negated };
    return condition;
}

static uint32_t take_condition(struct call *call, uint32_t at, struct client_filter *filter)
{
    bool is_negated, is_last = at + 1 == call->argc;
    if (call_arg_is(call, at, "skipme") && !is_last) {
        filter->skips_me = call_arg_is(call, at + 1, "yes");
        if (filter->skips_me || call_arg_is(call, at + 1, "no")) return at + 2;
        reply_syntax_error(call);
        return 0;
    }
    const struct condition_word *word = word_find(call_arg(call, at), &is_negated);
    if (word == NULL || is_last) {
        reply_syntax_error(call);
        return 0;
    }
    struct client_condition *condition = condition_add(filter, word->kind, is_negated);
    if (word->kind == IS_ID) return take_ids(call, at + 1, condition);
    bool is_taken = word->number_name != NULL ? take_number(call, at + 1, word, condition)
                                              : take_text(call, at + 1, word, condition);
    return is_taken ? at + 2 : 0;
}

void client_filter_fini(struct client_filter *filter)
{
    for (uint32_t i = 0; i < filter->count; i++) memory_free(filter->conditions[i].ids);
    memory_free(filter->conditions);
    filter->conditions = NULL;
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return first < second ? -1 : first > second;
}

/* Rising and each once; the one that clients must have leads to them. */
static void sort_ids(struct client_filter *filter)
{
    for (uint32_t i = 0; i < filter->count; i++) {
        struct client_condition *condition = &filter->conditions[i];
        if (condition->kind != IS_ID) continue;
        uint32_t unique = 0;
        qsort(condition->ids, condition->id_count, sizeof(*condition->ids), compare_ids);
        for (uint32_t k = 0; k < condition->id_count; k++)
            if (unique == 0 || condition->ids[k] != condition->ids[unique - 1])
                condition->ids[unique++] = condition->ids[k];
        condition->id_count = unique;
        if (!condition->is_negated) filter->named = condition;
    }
}

bool client_filter_parse(struct call *call, uint32_t first, struct client_filter *filter)
{
    *filter = (struct client_filter){ .skips_me = bytes_is_word(call_arg(call, 1), "kill") };
    filter->conditions = memory_alloc(call->argc * sizeof(*filter->conditions));
    for (uint32_t at = first; at < call->argc;) {
        at = take_condition(call, at, filter);
        if (at > 0) continue;
        client_filter_fini(filter);
        return false;
    }
    sort_ids(filter);
    return true;
}

static bool has_letters(const struct session *session, struct bytes letters)
{
    struct buffer flags = { 0 };
    print_flags(session, &flags);
    bool has_all = true;
    for (size_t i = 0; i < letters.size; i++)
        if (bytes_index_of(buffer_bytes(&flags), letters.data[i]) < 0) has_all = false;
    buffer_fini(&flags);
    return has_all;
}

static bool is_from_ip(const struct session *session, struct bytes ip)
{
    struct bytes address = bytes_text(session->address);
    while (address.size > 0 && address.data[address.size - 1] != ':') address.size--;
    if (address.size > 0) address.size--;
    return bytes_equal(address, ip);
}

static bool has_id(const struct session *session, const struct client_condition *condition)
{
    return bsearch(&session->id, condition->ids, condition->id_count, sizeof(*condition->ids),
                   compare_ids) != NULL;
}

static bool is_set_to(const char *text, struct bytes wanted)
{
    return text[0] != '\0' && bytes_equal(bytes_text(text), wanted);
}

static bool condition_holds(const struct client_condition *condition, time_ms now_ms,
                            const struct session *session)
{
    switch (condition->kind) {
    case IS_TYPE: return type_of(session) == (enum client_type)condition->number;
    case IS_ID: return has_id(session, condition);
    case IS_USER: return bytes_equal(bytes_text(session_user_name(session)), condition->text);
    case IS_ADDRESS: return bytes_equal(bytes_text(session->address), condition->text);
    case IS_LOCAL_ADDRESS: return bytes_equal(bytes_text(session->local_address), condition->text);
    case IS_OLDER: return (now_ms - session->created_ms) / 1000 >= condition->number;
    case IS_NAMED: return is_set_to(session->name, condition->text);
    case IS_IDLE: return (now_ms - session->active_ms) / 1000 >= condition->number;
    case HAS_FLAGS: return has_letters(session, condition->text);
    case HAS_LIBRARY: return is_set_to(session->library_name, condition->text);
    case HAS_VERSION: return is_set_to(session->library_version, condition->text);
    case IS_IN_DB: return session->db == condition->number;
    case HAS_CAPA: return condition->text.size == 0 || session->flags & SESSION_CAPA_REDIRECT;
    case IS_FROM_IP: return is_from_ip(session, condition->text);
    }
    return false;
}

static bool matches(const struct client_filter *filter, const struct call *call,
                    const struct session *session)
{
    if (filter->skips_me && session == call->session) return false;
    if (session->kind == SESSION_SCRIPT || session->kind == SESSION_LOADING) return false;
    if (is_of_proxy(session) && is_of_proxy(call->session)) return false;
    for (uint32_t i = 0; i < filter->count; i++) {
        const struct client_condition *condition = &filter->conditions[i];
        if (condition_holds(condition, call->now_ms, session) == condition->is_negated)
            return false;
    }
    return true;
}

static struct session *next_named(struct client_filter *filter, struct engine *engine)
{
    while (filter->named_at < filter->named->id_count) {
        uint64_t id = filter->named->ids[filter->named_at++];
        struct session *session = engine_session_find(engine, id);
        if (session != NULL) return session;
    }
    return NULL;
}

struct session *client_filter_next(struct client_filter *filter, const struct call *call,
                                   struct session *previous)
{
    struct session *session = previous;
    do {
        session = filter->named != NULL ? next_named(filter, call->engine)
                                        : engine_session_next(call->engine, session);
    } while (session != NULL && !matches(filter, call, session));
    return session;
}
