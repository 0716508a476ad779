/* Commands called by a script: the checks, in Valkey's order and with Valkey's errors. */
#include "engine/inner.h"

#include "base/error_text.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/room.h"

static const char not_allowed[] = "ERR This Valkey command is not allowed from script";

/* Checks a script's command against the cluster's state. A script without declared keys was not
 * checked at its start: it starts on any node, even while the cluster is down. */
static const char *refused_by_cluster(const struct permit *permit, uint32_t flags)
{
    if (permit->not_serving != NULL) return permit->not_serving;
    if (!permit->is_cluster_down) return NULL;
    if (flags & CMD_PUBSUB ? !permit->shard_pubsub_while_down : !permit->reads_while_down)
        return "ERR Script attempted to access a key while the cluster is down";
    if (flags & CMD_WRITE)
        return "ERR Script attempted to execute a write command while the cluster is down and "
               "readonly";
    return NULL;
}

/* Returns an error if a script sent through proxy-port uses a slot that it has not declared. Such
 * access would work only while the slots happen to share a node, which the proxy's client cannot
 * know. So it always fails, rather than only after some slot move. */
static const char *refused_on_hop(const struct engine *engine, const struct call *call,
                                  const struct slot_keys *keys)
{
    const struct command_entry *entry = call->entry;
    bool is_pinned = keyspace_is_pinned(engine->keyspace, (uint32_t)engine->running->db);
    if (keys->slot >= 0) {
        bool is_declared = keys->slot == call->slot && !engine->running->intercept.has_slot;
        if (is_declared && !keys->is_crossing) return NULL;
        if (keys->has_channel) return error_proxy_script_channel;
        return is_pinned ? error_proxy_script_database : error_proxy_script_key;
    }
    if (entry->parent != NULL && entry->command->group == GROUP_PUBSUB) return error_proxy_pubsub;
    bool uses_keys = entry->flags & (CMD_READ | CMD_WRITE) && entry->acl & ACL_KEYSPACE;
    if (!uses_keys || entry->key_shape != KEYS_ABSENT) return NULL;
    return is_pinned ? error_proxy_script_database : error_proxy_whole_database;
}

/* Returns an error if the slot of a script's command forbids running it, or NULL. On entry
 * call->slot is the slot of the script's declared keys; on return it is that of the command's
 * keys. */
static const char *refused_by_slot(struct engine *engine, struct call *call,
                                   struct inner_call *inner)
{
    if (!engine->permit.is_cluster) return NULL;
    struct slot_keys keys =
        refusal_slot_of(engine, (uint32_t)call->session->db, call->entry, call->argv, call->argc);
    bool is_on_hop = engine->running->intercept.origin == ORIGIN_HOP;
    const char *text = is_on_hop ? refused_on_hop(engine, call, &keys) : NULL;
    const struct interceptor *by = engine->running->intercept.by;
    if (text == error_proxy_script_key || text == error_proxy_whole_database)
        by->note_script_refusal(engine, engine->running, call->entry, text);
    if (text != NULL || keys.slot < 0) return text;
    text = refused_by_cluster(&engine->permit, call->entry->flags);
    /* A script that began while the primary had its lease may go on reading without one, because
     * its data were current when it was called. */
    if (text == NULL && engine->permit.reads_need_lease &&
        !engine_coroutine(engine)->began_leased &&
        !permit_has_lease(&engine->permit, engine->clock.now_ms))
        text = error_cluster_down;
    if (text != NULL && !inner->has_written) return text;
    /* Commands on the script's declared slot run as if after ASKING. If that slot is being
     * imported, the client must have sent ASKING, or the script would not have started. */
    call->session->flags &= ~(uint32_t)SESSION_ASKING;
    if (keys.slot == call->slot) call->session->flags |= SESSION_ASKING;
    call->slot = keys.slot;
    if (keys.is_crossing || !refusal_serves(engine, call, &keys))
        return "ERR Attempted to access a non local key in a cluster node";
    if (keys.is_closed) return error_pinned_differs;
    if (inner->slot < 0) inner->slot = keys.slot;
    if (inner->slot != keys.slot && inner->flags & INNER_ONE_SLOT)
        return "ERR Script attempted to access keys that do not hash to the same slot";
    if (inner->slot != keys.slot) inner->has_crossed = true;
    return NULL;
}

/* Returns the error with which the node's state, such as a lack of memory, refuses a script's
 * command, or NULL. A script that has already written may go on despite maxmemory, because its
 * writes cannot be rolled back. */
static const char *refused_by_state(const struct engine *engine, uint32_t flags,
                                    const struct inner_call *inner)
{
    const struct permit *permit = &engine->permit;
    bool writes = flags & CMD_WRITE;
    bool may_change = flags & (CMD_WRITE | CMD_MAY_REPLICATE);
    if (flags & CMD_DENY_OOM && engine->room.is_lacking && !inner->has_written &&
        !(inner->flags & INNER_PASSES_MEMORY))
        return engine_oom_error(engine);
    if (may_change && inner->flags & INNER_ONLY_READS)
        return "ERR Write commands are not allowed from read-only scripts.";
    if (permit->is_stale && !(flags & CMD_STALE))
        return "ERR Can not execute the command on a stale replica";
    if (!writes) return NULL;
    if (permit->is_replica) {
        if (permit->is_replica_read_only)
            return "READONLY You can't write against a read only replica.";
        return NULL;
    }
    /* A script that has already written may go on writing, even if the node has since begun to
     * refuse writes. Refusing it now would leave the script half done. */
    if (inner->has_written) return NULL;
    if (permit->misconf != NULL) return permit->misconf;
    if (permit->lacks_replicas) return "NOREPLICAS Not enough good replicas to write.";
    if (permit_has_lease(permit, engine->clock.now_ms)) return NULL;
    return permit->hides_cluster ? error_script_write_no_lease : error_cluster_down;
}

/* In standalone client mode, refuses a script's command if this node may not serve it now. The
 * script was allowed to start, but the permit may have changed while it was suspended. Returns true
 * if the command was refused and answered. */
static bool refuse_unserved(struct engine *engine, struct call *call,
                            const struct inner_call *inner)
{
    uint32_t flags = call->entry->flags;
    if (inner->has_written || !(flags & (CMD_READ | CMD_WRITE))) return false;
    const char *why = refusal_why_unserved(&engine->permit, flags & CMD_WRITE);
    if (why == NULL) return false;
    struct refusal refusal;
    refusal_set_unserved(&refusal, flags & CMD_WRITE, why);
    reply_error(call, refusal.text);
    return true;
}

/* An unknown subcommand gets the same error as outside a script. */
static void refuse_unknown(struct call *call)
{
    if (command_table_find(&call->engine->table, call->argv[0]) != NULL)
        reply_unknown_command(call);
    else
        reply_error(call, "ERR Unknown command called from script");
}

/* True if the script comes from the replication stream or an AOF, where servers before Redis 7 put
 * whole scripts. It was already executed there, and is propagated unchanged. */
static bool is_replayed(const struct engine *engine)
{
    return engine->running->kind == SESSION_PRIMARY || engine->running->kind == SESSION_LOADING;
}

/* Whether DEBUG SET-DISABLE-DENY-SCRIPTS lets scripts call this normally forbidden command. Only
 * those that test suites need are allowed. Others could destroy the data, the session or the
 * interpreter while the script uses them. */
static bool is_for_tests(const struct call *call)
{
    static const char *const debug_words[] = {
        "protocol", "error", "log", "sleep", "object", "digest", "digest-value", "set-active-expire"
    };
    const char *name = call->entry->name;
    if (strcmp(name, "debug") != 0) return strcmp(name, "config|get") == 0;
    for (size_t i = 0; i < COUNT_OF(debug_words); i++)
        if (call_arg_is(call, 1, debug_words[i])) return true;
    return false;
}

/* Returns the error if a script may not call this command, or NULL. These checks depend on the
 * command alone, not on the user or the server's state. */
static const char *refused_by_row(const struct call *call)
{
    const struct command_entry *entry = call->entry;
    if (!command_takes(entry->command, call->argc))
        return "ERR Wrong number of args calling command from script";
    if (call->engine->settings.scripts_may_debug && is_for_tests(call)) return NULL;
    if (entry->flags & CMD_NO_SCRIPT) return not_allowed;
    /* Refuse administrative cluster commands: they may change the node's role, which must not
     * happen in the middle of a script. */
    if (entry->flags & CMD_LAST && entry->flags & CMD_ADMIN) return not_allowed;
    return NULL;
}

/* Checks a script's command. Returns true if it was refused, and has got its error. */
static bool refuse(struct engine *engine, struct call *call, struct inner_call *inner)
{
    const char *text = coroutine_before_command(engine);
    if (text == NULL) text = refused_by_row(call);
    if (text == NULL && !is_replayed(engine)) {
        if (engine->running->flags & SESSION_RESTRICTED && !acl_permit(call)) return true;
        text = refused_by_state(engine, call->entry->flags, inner);
        if (text == NULL) text = refused_by_slot(engine, call, inner);
        if (text == NULL && engine->permit.hides_cluster)
            return refuse_unserved(engine, call, inner);
    }
    if (text != NULL) reply_error(call, text);
    return text != NULL;
}

static void offer_declared(const struct coroutine_runner *runner, struct call *call)
{
    const struct key *key = &runner->declared;
    if (!runner->has_declared || !call->entry->is_plain) return;
    uint32_t index = (uint32_t)call->entry->key_first;
    if (index >= call->argc || key->db != (uint32_t)call->session->db) return;
    if (!bytes_equal(key->bytes, call->argv[index])) return;
    call->first_key = key;
    call->first_key_index = index;
    call->key_count = call->key_step = 1;
}

void inner_run(struct call *outer, struct inner_call *inner, const struct bytes *argv,
               uint32_t argc)
{
    struct engine *engine = outer->engine;
    struct call call;
    struct resp_writer writer = { .output = inner->replies,
                                  .protocol = inner->session->writer.protocol,
                                  .is_taped = true };
    call_init(&call, engine, inner->session, engine_find_entry(engine, argv, argc), argv, argc);
    call.writer = &writer;
    call.slot = outer->slot;
    inner->has_failed = true;
    if (call.entry == NULL) {
        refuse_unknown(&call);
        return;
    }
    if (refuse(engine, &call, inner)) {
        call.entry->statistics.rejected++;
        engine->counters.rejected_calls++;
        return;
    }
    if (call.entry->flags & CMD_WRITE) {
        inner->has_written = true;
        coroutine_count_write(engine);
        if (engine->permit.needs_lease) session_mark_write(engine, outer->session);
    }
    if (is_replayed(engine)) inner->readers = 0;
    engine->propagation.spared = (inner->readers & INNER_AOF ? 0 : SPARES_LOG) |
                                 (inner->readers & INNER_REPLICAS ? 0 : SPARES_REPLICAS);
    size_t request_bytes = engine->request_bytes;
    /* COMMANDLOG must record a large request once, not for each command that its script calls. */
    engine->request_bytes = 0;
    offer_declared(&engine->runner, &call);
    engine_run_call(engine, &call);
    engine->request_bytes = request_bytes;
    engine->propagation.spared = 0;
    inner->has_failed = call.is_failed;
}

bool inner_knows(const struct engine *engine, const struct bytes *argv, uint32_t argc)
{
    return engine_find_entry(engine, argv, argc) != NULL;
}

bool inner_has_permission(struct engine *engine, const struct inner_call *inner,
                          const struct bytes *argv, uint32_t argc)
{
    struct call call;
    call_init(&call, engine, inner->session, engine_find_entry(engine, argv, argc), argv, argc);
    return acl_check_call(&call).reason == ACL_ALLOWED;
}
