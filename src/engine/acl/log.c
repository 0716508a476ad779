/* ACL denials: the error for the client, and the entries of ACL LOG. */
#include "engine/builtin/client.h"
#include "engine/internal.h"

/* A denial is merged with an equal one among the ten latest entries within a minute, as measured on
 * Valkey. Its cost therefore does not depend on the length of the log. */
#define REPEAT_ENTRIES 10
#define REPEAT_MS      60000
/* ACL LOG stores at most this much of a key or name. A client without permissions must not be able
 * to fill the memory with denials. */
#define TEXT_MAX (16 * KIB)

static const struct {
    const char *name;    /* the reason as ACL LOG shows it */
    const char *error;   /* the error reply; it names no key, since clients log their errors */
    const char *at_exec; /* the error at EXEC if the command was still allowed when queued */
} reasons[ACL_REASON_COUNT] = {
    [ACL_DENIED_DATABASE] = { "database", "No permissions to access database", "no permission" },
    [ACL_DENIED_COMMAND] = { "command", NULL,
                             "no permission to execute the command or subcommand" },
    [ACL_DENIED_KEY] = { "key", "No permissions to access a key",
                         "no permission to touch the specified keys" },
    [ACL_DENIED_CHANNEL] = { "channel", "No permissions to access a channel",
                             "no permission to access one of the channels used as arguments" },
    [ACL_DENIED_AUTH] = { "auth", NULL, NULL },
    [ACL_DENIED_CERTIFICATE] = { "tls-cert", NULL, NULL },
};

struct acl_log_event {
    enum acl_reason reason;
    const char *context;
    struct bytes object;
    struct bytes user;
};

struct acl_log_entry {
    struct list_link link;
    struct acl_log_event event; /* the denied access that is logged; strings point into `text` */
    uint64_t id;
    uint64_t count;
    time_ms created_ms; /* when the entry was created, as Unix time */
    time_ms updated_ms;
    struct buffer client; /* the denied client, described as in CLIENT LIST */
    char text[];
};

static void log_trim(struct acl_log *log, size_t count_max)
{
    for (; log->count > count_max; log->count--) {
        struct acl_log_entry *oldest =
            CONTAINER_OF(log->entries.head.previous, struct acl_log_entry, link);
        list_remove(&oldest->link);
        buffer_fini(&oldest->client);
        memory_free(oldest);
    }
}

void acl_log_clear(struct engine *engine)
{
    log_trim(&engine->acl.log, 0);
}

static struct acl_log_entry *repeat_find(struct acl_log *log, const struct acl_log_event *event,
                                         time_ms wall_ms)
{
    size_t seen = 0;
    LIST_EACH(&log->entries, struct acl_log_entry, entry, link)
    {
        if (seen++ == REPEAT_ENTRIES || wall_ms - entry->updated_ms > REPEAT_MS) break;
        const struct acl_log_event *old = &entry->event;
        if (old->reason == event->reason && strcmp(old->context, event->context) == 0 &&
            bytes_equal(old->object, event->object) && bytes_equal(old->user, event->user))
            return entry;
    }
    return NULL;
}

static struct acl_log_entry *log_entry_create(struct acl_log *log,
                                              const struct acl_log_event *event, time_ms wall_ms)
{
    struct bytes object = event->object, user = event->user;
    struct acl_log_entry *entry = memory_alloc_zero(sizeof(*entry) + object.size + user.size);
    entry->event = *event;
    if (object.size > 0) memcpy(entry->text, object.data, object.size);
    if (user.size > 0) memcpy(entry->text + object.size, user.data, user.size);
    entry->event.object.data = entry->text;
    entry->event.user.data = entry->text + object.size;
    entry->id = log->next_id++;
    entry->created_ms = wall_ms;
    list_link_init(&entry->link);
    log->count++;
    return entry;
}

static const char *context_of(const struct session *session)
{
    if (session->kind == SESSION_SCRIPT) return "lua";
    return session->flags & (SESSION_MULTI | SESSION_EXECUTING) ? "multi" : "toplevel";
}

static void log_add(const struct call *call, enum acl_reason reason, struct bytes object,
                    struct bytes user)
{
    struct acl_log *log = &call->engine->acl.log;
    size_t count_max = call->engine->settings.acl_log_max;
    log->denied[reason]++;
    if (count_max > 0) {
        struct acl_log_event event = { reason, context_of(call->session),
                                       bytes_of(object.data, MIN(object.size, TEXT_MAX)),
                                       bytes_of(user.data, MIN(user.size, TEXT_MAX)) };
        struct acl_log_entry *entry = repeat_find(log, &event, call->wall_ms);
        if (entry == NULL) entry = log_entry_create(log, &event, call->wall_ms);
        entry->count++;
        entry->updated_ms = call->wall_ms;
        struct buffer line = { 0 };
        client_print(call, acl_caller(call), &line);
        buffer_clear(&entry->client);
        buffer_append(&entry->client, bytes_of(line.data, MIN(line.size - 1, TEXT_MAX)));
        buffer_fini(&line);
        list_remove(&entry->link);
        list_prepend(&log->entries, &entry->link);
    }
    log_trim(log, count_max);
}

void acl_log_refusal(const struct call *call, struct acl_verdict verdict)
{
    struct bytes object =
        verdict.index > 0 ? call_arg(call, verdict.index) : bytes_text(call->entry->name);
    log_add(call, verdict.reason, object, bytes_text(acl_caller(call)->user->name));
}

void acl_log_certificate(struct engine *engine, struct session *session, struct bytes name)
{
    struct call call;
    call_init(&call, engine, session, NULL, NULL, 0);
    log_add(&call, ACL_DENIED_CERTIFICATE, BYTES_EMPTY, name);
}

static void log_entry_reply(struct call *call, const struct acl_log_entry *entry)
{
    reply_map(call, 10);
    reply_text(call, "count");
    reply_integer(call, (int64_t)entry->count);
    reply_text(call, "reason");
    reply_text(call, reasons[entry->event.reason].name);
    reply_text(call, "context");
    reply_text(call, entry->event.context);
    reply_text(call, "object");
    reply_bytes(call, entry->event.object);
    reply_text(call, "username");
    reply_bytes(call, entry->event.user);
    reply_text(call, "age-seconds");
    reply_double(call, (double)(call->wall_ms - entry->updated_ms) / 1000);
    reply_text(call, "client-info");
    reply_bytes(call, buffer_bytes(&entry->client));
    reply_text(call, "entry-id");
    reply_integer(call, (int64_t)entry->id);
    reply_text(call, "timestamp-created");
    reply_integer(call, entry->created_ms);
    reply_text(call, "timestamp-last-updated");
    reply_integer(call, entry->updated_ms);
}

void acl_log_reply(struct call *call, size_t count_max)
{
    struct acl_log *log = &call->engine->acl.log;
    size_t left = MIN(count_max, log->count);
    reply_array(call, left);
    LIST_EACH(&log->entries, struct acl_log_entry, entry, link)
    {
        if (left-- == 0) break;
        log_entry_reply(call, entry);
    }
}

/* --- errors for the client --------------------------------------------------------------- */

#define COMMAND_DENIED "User %s has no permissions to run the '%s' command"

void acl_explain(const struct acl_user *user, const struct acl_request *request,
                 struct acl_verdict verdict, struct buffer *into)
{
    if (verdict.reason == ACL_DENIED_COMMAND) {
        buffer_printf(into, COMMAND_DENIED, user->name, request->entry->name);
        return;
    }
    bool is_database = verdict.reason == ACL_DENIED_DATABASE;
    buffer_printf(into, "User %s has no permissions to access %s", user->name,
                  is_database ? "database " : "the '");
    buffer_append(into, request->argv[verdict.index]);
    if (!is_database) buffer_printf(into, "' %s", reasons[verdict.reason].name);
}

static const char *error_prefix_of(const struct call *call)
{
    if (call->session->kind == SESSION_SCRIPT) return "ERR ACL failure in script:";
    return call->entry->flags & CMD_IS_EXEC ? "EXECABORT Transaction discarded because of: NOPERM"
                                            : "NOPERM";
}

void acl_refuse(struct call *call, struct acl_verdict verdict)
{
    ensure(verdict.reason != ACL_ALLOWED);
    const char *user = acl_caller(call)->user->name, *command = call->entry->name;
    acl_log_refusal(call, verdict);
    if (call->session->flags & SESSION_EXECUTING && call->session->kind != SESSION_SCRIPT)
        reply_error_format(call,
                           "NOPERM ACLs rules changed between the moment the transaction was "
                           "accumulated and the EXEC call. This command is no longer allowed for "
                           "the following reason: %s",
                           reasons[verdict.reason].at_exec);
    else if (verdict.reason == ACL_DENIED_COMMAND)
        reply_error_format(call, "%s " COMMAND_DENIED, error_prefix_of(call), user, command);
    else
        reply_error_format(call, "%s %s", error_prefix_of(call), reasons[verdict.reason].error);
}

bool acl_permit(struct call *call)
{
    struct acl_verdict verdict = acl_check_call(call);
    if (verdict.reason) acl_refuse(call, verdict);
    return !verdict.reason;
}

bool acl_permit_also(struct call *call, const char *name)
{
    struct bytes word = bytes_text(name);
    struct call other = *call;
    other.entry = command_table_find_original(&call->engine->table, word);
    other.argv = &word;
    other.argc = 1;
    call->is_failed = other.entry != NULL && !acl_permit(&other);
    return !call->is_failed;
}

void acl_refuse_login(struct call *call, struct bytes name)
{
    log_add(call, ACL_DENIED_AUTH, call_arg(call, 0), name);
    reply_error(call, "WRONGPASS invalid username-password pair or user is disabled.");
}
