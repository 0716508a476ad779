/* Slot import: the source's commands are applied like a primary's, but only to the migrating
 * slots. */
#include "engine/import.h"

#include "base/memory.h"
#include "engine/input.h"
#include "engine/internal.h"

static int32_t slot_written(struct engine *engine, int32_t db, const struct command_entry *entry,
                            const struct request *request)
{
    if (!(entry->flags & (CMD_WRITE | CMD_MAY_REPLICATE))) return -1;
    if (entry->flags & (CMD_PUBSUB | CMD_RUNS | CMD_IS_MIGRATE)) return -1;
    struct slot_keys keys =
        refusal_slot_of(engine, (uint32_t)db, entry, request->argv, request->argc);
    return keys.is_crossing ? -1 : keys.slot;
}

static struct command_entry *find_valid(const struct engine *engine, const struct request *request)
{
    struct command_entry *entry = engine_find_streamed(engine, request->argv, request->argc);
    return entry != NULL && command_takes(entry->command, request->argc) ? entry : NULL;
}

int32_t engine_slot_written(struct engine *engine, int32_t db, const struct request *request)
{
    const struct command_entry *entry = find_valid(engine, request);
    return entry == NULL ? -1 : slot_written(engine, db, entry, request);
}

const struct key_places *engine_keys_written(struct engine *engine, const struct request *request)
{
    const struct command_entry *entry = find_valid(engine, request);
    bool has_keys = entry != NULL &&
                    keys_find(entry, request->argv, request->argc, &engine->places) &&
                    engine->places.count > 0;
    return has_keys ? &engine->places : NULL;
}

const char *engine_name_written(const struct engine *engine, const struct request *request)
{
    const struct command_entry *entry = find_valid(engine, request);
    return entry == NULL ? "" : entry->command->name;
}

/* Whether there is memory for a slot import to go on. No keys are evicted for an import until it
 * has succeeded. Meanwhile memory use may exceed maxmemory by what can be evicted afterwards, up to
 * a quarter of maxmemory. Otherwise a cache, which is always full, could never import. */
static bool has_room(const struct engine *engine)
{
    size_t limit = engine->settings.memory_max;
    size_t used = memory_lasting();
    if (used <= limit) return true;
    if (!engine->settings.may_evict || used - limit > limit / 4) return false;
    size_t keys = 0;
    for (uint32_t db = 0; db < keyspace_database_count(engine->keyspace); db++)
        keys += keyspace_count(engine->keyspace, db);
    if (keys == 0) return !engine->settings.evict.is_volatile_only;
    size_t evictable = keyspace_evictable_count(engine->keyspace, &engine->settings.evict);
    return used - limit <= used / keys * evictable;
}

void engine_count_imported(struct engine *engine, int64_t bytes)
{
    engine->room.imported = (size_t)MAX((int64_t)engine->room.imported + bytes, 0);
}

void engine_end_imports(struct engine *engine)
{
    struct room *room = &engine->room;
    if ((room->imported == 0 && !room->has_imported) || memory_waiting(MEMORY_GARBAGE) > 0) return;
    room->imported = 0;
    room->has_imported = false;
}

enum import_result engine_import(struct engine *engine, struct session *session,
                                 const struct request *request, struct buffer *source,
                                 const uint8_t *slots, struct buffer *error)
{
    ensure(session->kind == SESSION_PRIMARY && engine->running == NULL);
    struct command_entry *entry = find_valid(engine, request);
    if (entry == NULL) return IMPORT_FOREIGN;
    int32_t slot = slot_written(engine, session->db, entry, request);
    if (slot < 0 ? strcmp(entry->command->name, "select") != 0 : !(slots[slot / 8] >> slot % 8 & 1))
        return IMPORT_FOREIGN;
    bool is_limited = engine->settings.memory_max > 0 && !engine->permit.is_standby;
    if (entry->flags & CMD_DENY_OOM && is_limited && !has_room(engine)) return IMPORT_NO_ROOM;
    if (slot >= 0) engine->room.has_imported = true;

    struct call call;
    call_init(&call, engine, session, entry, request->argv, request->argc);
    call.slot = slot;
    call.source = source;
    call.writer = &engine->nowhere_writer;
    engine->access.keeps_clock = engine->access.may_expire = false;
    engine->access.ignores_expiry = true;
    engine->plain.is_known = false;
    engine->request_bytes = request->consumed;
    engine->running = session;
    engine_run_call(engine, &call);
    engine->running = NULL;
    if (call.is_failed) output_copy(&engine->nowhere, error);
    output_consume(&engine->nowhere, engine->nowhere.size);
    if (call.is_failed) return IMPORT_FAILED;
    if (slot >= 0) engine_propagate(engine, session->db, request->argc, request->argv);
    return IMPORT_DONE;
}

bool engine_import_is_allowed(struct engine *engine, struct session *source,
                              const struct session *applier, const struct request *request,
                              struct buffer *denial)
{
    if (!(source->flags & SESSION_RESTRICTED)) return true;
    struct command_entry *entry = find_valid(engine, request);
    /* An invalid command needs no ACL check, because engine_import rejects it for every user. */
    if (entry == NULL) return true;
    struct acl_request asked = { entry, request->argv, request->argc, (uint32_t)applier->db };
    struct acl_verdict verdict = acl_check(engine, source->user, &asked);
    if (!verdict.reason) return true;
    struct call call;
    call_init(&call, engine, source, entry, request->argv, request->argc);
    acl_log_refusal(&call, verdict);
    /* Leave the key's name out of the ACL error, because both servers of the slot migration write
     * this error to their logs. */
    if (verdict.reason == ACL_DENIED_KEY)
        buffer_printf(denial, "User %s has no permissions to access a key (ACL LOG names it)",
                      source->user->name);
    else
        acl_explain(source->user, &asked, verdict, denial);
    return false;
}

void engine_take_input(struct engine *engine, struct session *session, struct buffer *into)
{
    if (session_unread(session) > 0) buffer_append(into, input_unread(session));
    input_clear(engine, session);
    session_tell_input(session);
    session_unblock(engine, session);
}
