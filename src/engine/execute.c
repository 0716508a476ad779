/* One request: find what stands against it, refuse it, queue it or run it. */
#include "base/ensure.h"
#include "base/error_text.h"
#include "base/number.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/multi.h"
#include "engine/wait/synchronous.h"
#include "engine/wait/uncommitted.h"

#define SHOWN_MAX 128 /* bytes of an unknown name, and of its arguments, that an error repeats */

static const char no_auth[] = "NOAUTH Authentication required.";

/* --- refusing ---------------------------------------------------------------------------- */

/* Up to a zero byte, for an error ends there. */
static void append_shown(struct buffer *text, struct bytes bytes, size_t room)
{
    buffer_append(text, bytes_of(bytes.data, strnlen(bytes.data, MIN(bytes.size, room))));
}

void reply_unknown_command(struct call *call)
{
    struct buffer text = { 0 };
    struct command_entry *parent = command_table_find(&call->engine->table, call->argv[0]);
    if (parent != NULL) {
        buffer_append_text(&text, "ERR unknown subcommand '");
        append_shown(&text, call->argv[1], SHOWN_MAX);
        buffer_append_text(&text, "'. Try ");
        for (const char *c = parent->name; *c != '\0'; c++)
            buffer_append_byte(&text, (char)(*c >= 'a' && *c <= 'z' ? *c - 32 : *c));
        buffer_append_text(&text, " HELP.");
    } else if (call->argv[0].size > 3 && bytes_is_word(bytes_of(call->argv[0].data, 3), "ft.")) {
        /* MODULE LIST names search, so a client has reason to expect all of its commands. */
        buffer_append_text(&text, "ERR unknown command '");
        append_shown(&text, call->argv[0], SHOWN_MAX);
        buffer_append_text(&text, "', which is not among this server's search commands");
    } else {
        buffer_append_text(&text, "ERR unknown command '");
        append_shown(&text, call->argv[0], SHOWN_MAX);
        buffer_append_text(&text, "', with args beginning with: ");
        size_t start = text.size;
        for (uint32_t i = 1; i < call->argc && text.size - start < SHOWN_MAX; i++) {
            size_t room = SHOWN_MAX - (text.size - start);
            buffer_append_byte(&text, '\'');
            append_shown(&text, call->argv[i], room);
            buffer_append_text(&text, "' ");
        }
    }
    buffer_append_byte(&text, '\0');
    reply_error(call, text.data);
    buffer_fini(&text);
}

/* A refused EXEC ends its transaction and says why; redirects are told as they are. */
static void abort_exec(struct call *call, const char *text)
{
    const char *reason = strncmp(text, "ERR ", 4) == 0 ? text + 4 : text;
    reply_error_format(call, "EXECABORT Transaction discarded because of: %s", reason);
    multi_discard(call->engine, call->session);
}

/* Sentinel sends REPLICAOF in a transaction with CLIENT KILL, again and again, to a server that was
 * once a replica of its primary (node/repl/source.h). Both must be refused together. */
static bool is_stray_replicaof(const struct call *call)
{
    const struct permit *permit = &call->engine->permit;
    if (!permit->hides_cluster || (permit->follows_source && !permit->is_standby)) return false;
    const char *name = call->command->name;
    return strcmp(name, "replicaof") == 0 || strcmp(name, "slaveof") == 0;
}

/* What is wrong with the request whatever the state of the server; true when it was answered. */
static bool refuse_request(struct call *call)
{
    const struct command_entry *entry = call->entry;
    struct session *session = call->session;
    bool is_member = session->flags & SESSION_MEMBER;
    uint32_t allowed = CMD_REPLICATES | (is_member ? CMD_IMPORTS : 0);
    if (session->flags & SESSION_REPLICATES && (entry == NULL || !(entry->flags & allowed))) {
        reply_error(call, is_member ? error_only_member : SESSION_DENIED);
        session_close(call->engine, session, SESSION_CLOSES_FLUSHED);
        return true;
    }
    if (call->engine->permit.not_admitting != NULL && session->kind == SESSION_CLIENT) {
        reply_error(call, call->engine->permit.not_admitting);
        return true;
    }
    if (!session->is_authenticated && (entry == NULL || !(entry->flags & CMD_NO_AUTH))) {
        if (entry != NULL && entry->flags & CMD_IS_EXEC)
            abort_exec(call, no_auth);
        else
            reply_error(call, no_auth);
        return true;
    }
    if (entry == NULL) {
        reply_unknown_command(call);
        return true;
    }
    if (!command_takes(call->command, call->argc)) {
        if (entry->flags & CMD_IS_EXEC)
            abort_exec(call, "ERR wrong number of arguments for 'exec' command");
        else
            reply_wrong_arity(call);
        return true;
    }
    if (session->flags & SESSION_MULTI &&
        (entry->flags & CMD_NO_MULTI || is_stray_replicaof(call))) {
        reply_error_format(call, "ERR Command '%s' not allowed inside a transaction", entry->name);
        return true;
    }
    return false;
}

static void note_refusal(struct call *call)
{
    if (call->entry != NULL) {
        call->entry->statistics.rejected++;
        call->engine->counters.rejected_calls++;
    }
    if (call->session->flags & SESSION_MULTI) multi_fail(call->session);
}

static void answer_refusal(struct call *call, const struct refusal *refusal)
{
    bool is_exec = call->entry->flags & CMD_IS_EXEC;
    note_refusal(call);
    bool is_taken = session_takes_refusal(call->engine, call->session, refusal->text);
    if (!is_taken && is_exec && refusal->slot < 0 && !refusal->is_redirect) {
        abort_exec(call, refusal->text);
        return;
    }
    if (!is_taken) reply_error(call, refusal->text);
    if (is_exec) multi_discard(call->engine, call->session);
}

static void answer_no_permission(struct call *call, struct acl_verdict verdict)
{
    acl_refuse(call, verdict);
    note_refusal(call);
    if (call->entry->flags & CMD_IS_EXEC) multi_discard(call->engine, call->session);
}

static enum executed wait_for_it(struct engine *engine, struct session *session,
                                 const struct refusal *refusal)
{
    if (engine->waiting.served != NULL) { /* it is blocked already, and stays so */
        engine->waiting.retry_ms = refusal->until_ms;
        return MUST_WAIT;
    }
    session_block(engine, session, BLOCK_PAUSED, refusal->until_ms, NULL);
    wait_statistics_begin(engine, session, refusal->wait);
    return MUST_WAIT;
}

/* --- a request --------------------------------------------------------------------------- */

/* Nothing expires on a replica, while writes are paused, or while data come from elsewhere. */
static bool may_expire(const struct engine *engine)
{
    const struct permit *permit = &engine->permit;
    if (coroutine_is_unfinished(&engine->runner.coroutine)) return false;
    return !permit->is_replica && !permit->is_loading && !engine->waits.has_pause &&
           !engine->settings.is_importing;
}

static void prepare_access(struct engine *engine, const struct session *session)
{
    bool is_source = session->flags & SESSION_IMPORT_SOURCE && engine->settings.is_importing;
    engine->access.keeps_clock = session->flags & SESSION_NO_TOUCH;
    engine->access.ignores_expiry =
        session->kind == SESSION_PRIMARY || session->kind == SESSION_LOADING || is_source;
    engine->access.may_expire = !engine->access.ignores_expiry && may_expire(engine);
}

static void foresee_database(const struct call *call)
{
    struct session *session = call->session;
    session->queue_db = (int32_t)database_after(call->keyspace, (uint32_t)session->queue_db,
                                                call->entry, call->argv, call->argc);
}

/* What will never run is not kept: EXEC says so already. */
static void queue_call(struct call *call)
{
    struct session *session = call->session;
    if (!multi_is_lost(session)) {
        multi_queue(session, call->entry, call->argv, call->argc);
        foresee_database(call);
    }
    if (session->queue_bytes > call->engine->settings.query_buffer_max) {
        call->engine->counters.queries_over_limit++;
        session->fault = FAULT_LENGTH;
        session_close(call->engine, session, SESSION_CLOSES_NOW);
    }
    reply_simple(call, "QUEUED");
}

void session_mark_write(struct engine *engine, struct session *session)
{
    if (session->write_turn == engine->turn) return;
    /* A barrier proves more than a lease, and its failure costs the client no connection. */
    if (session->needs_barrier) return;
    session->write_turn = engine->turn;
    session->turn_mark = output_mark(&session->output);
}

static void run_permitted(struct engine *engine, struct call *call)
{
    struct session *session = call->session;
    bool is_queued = session->flags & SESSION_MULTI && !(call->entry->flags & CMD_NOT_QUEUED);
    uint32_t flags =
        call->entry->flags & CMD_IS_EXEC ? session->queue_flags_any : call->entry->flags;
    /* A queued command has written nothing, so its reply needs no lease. */
    if (engine->permit.needs_lease && flags & CMD_WRITE && !is_queued)
        session_mark_write(engine, session);
    if (is_queued)
        queue_call(call);
    else
        engine_run_call(engine, call);
}

/* ASKING is for one command or one transaction, served or refused. Said twice, it is still to be
 * used. */
static void end_asking(struct session *session, const struct call *call)
{
    if (session->flags & SESSION_MULTI) return;
    if (call->entry == NULL || strcmp(call->command->name, "asking") != 0)
        session->flags &= ~(uint32_t)SESSION_ASKING;
}

static void mute(struct engine *engine, struct call *call)
{
    struct session *session = call->session;
    bool is_muted = session->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP) ||
                    session->kind == SESSION_PRIMARY || session->kind == SESSION_LOADING ||
                    session->kind == SESSION_REPLICA;
    session->flags &= ~(uint32_t)SESSION_REPLY_SKIP;
    if (!is_muted) return;
    engine->nowhere_writer.protocol = session->writer.protocol;
    call->writer = &engine->nowhere_writer;
}

static void append_pushes(struct engine *engine, struct session *session)
{
    struct buffer pushes = { 0 };
    output_copy(&engine->after, &pushes);
    output_append(&session->output, buffer_bytes(&pushes));
    output_consume(&engine->after, engine->after.size);
    buffer_fini(&pushes);
}

void session_finish_output(struct engine *engine, struct session *session)
{
    if (engine->after.size > 0) append_pushes(engine, session);
    if (session->output.size > 0) session_has_output(engine, session);
}

static void finish_output(struct engine *engine, struct session *session, struct session *outer)
{
    engine->running = outer;
    if (engine->nowhere.size > 0) {
        /* An answer in the middle of its stream would make a replica apply it. */
        if (session->kind == SESSION_REPLICA) session_close(engine, session, SESSION_CLOSES_NOW);
        output_consume(&engine->nowhere, engine->nowhere.size);
    }
    if (outer == NULL) session_finish_output(engine, session);
}

/* CLIENT CACHING is for the next command, or transaction; more of CLIENT may stand between. */
static void end_caching(struct session *session, const struct command_entry *entry)
{
    bool is_client = entry != NULL && entry->parent != NULL &&
                     strcmp(entry->parent->command->name, "client") == 0;
    if (!is_client && !(session->flags & SESSION_MULTI))
        session->flags &= ~(uint32_t)SESSION_CACHING;
}

static void count_for_slot(struct engine *engine, const struct call *call, uint64_t start,
                           size_t output_before)
{
    struct slot_request request = {
        .ticks = engine->ticks_last - start,
        .bytes_in = engine->request_bytes,
        .bytes_out = call->session->output.size - output_before,
    };
    slot_counts_request(engine, call, &request);
}

/* The process is about to stand still: what runs behind the request, and who waited for it, shall
 * find the time that it will be then. Within a transaction time does not pass. */
static void pass_time(struct engine *engine)
{
    time_ms stall_ms = (time_ms)(engine->stall_ns / 1000000);
    engine->stall_ns = 0;
    engine->clock.now_ms += stall_ms;
    engine->clock.wall_ms += stall_ms;
    engine->access.wall_ms = engine->clock.wall_ms;
    engine->plain.is_known = false;
}

/* A transaction waits as a whole; what is only queued need not. */
static bool waits_for_end(const struct engine *engine, const struct session *session,
                          const struct command_entry *entry)
{
    if (engine->runs_last || engine->running != NULL) return false;
    if (session->flags & SESSION_MULTI && !(entry->flags & CMD_NOT_QUEUED)) return false;
    uint32_t queued = entry->flags & CMD_IS_EXEC ? session->queue_flags_any : 0;
    return (entry->flags | queued) & CMD_LAST;
}

/* Finds what stands against a client's request, or lets its session wait. */
static enum executed check_call(struct engine *engine, struct call *call, struct refusal *refusal)
{
    struct session *session = call->session;
    bool is_open = coroutine_is_unfinished(&engine->runner.coroutine);
    enum busy_verdict busy = is_open ? busy_judge(engine, call) : BUSY_PASSES;
    if (busy == BUSY_WAITS) {
        busy_wait(engine, session);
        return MUST_WAIT;
    }
    if (waits_for_end(engine, session, call->entry)) {
        session_block(engine, session, BLOCK_LAST, TIME_NEVER, NULL);
        return MUST_WAIT;
    }
    bool needs_room = call->entry->flags & (CMD_DENY_OOM | CMD_IS_EXEC | CMD_RUNS);
    if (needs_room && room_is_checked(engine)) room_check(engine);
    refusal_find(engine, call, refusal);
    if (refusal->wait != WAIT_NONE && refusal->text[0] == '\0')
        return wait_for_it(engine, session, refusal);
    if (busy == BUSY_REFUSES && refusal->text[0] == '\0') {
        bytes_to_text(bytes_text(busy_text(engine)), refusal->text, sizeof(refusal->text));
        refusal->slot = -1; /* no redirect: EXEC says that it is aborted */
    }
    if (session->flags & SESSION_SYNC && refusal->text[0] == '\0') {
        synchronous_admit(call, refusal);
        if (refusal->wait != WAIT_NONE) return wait_for_it(engine, session, refusal);
    }
    return EXECUTED;
}

/* The interceptor has the request, and its reply is not this call's to mute. */
static enum executed leave_to_interceptor(struct engine *engine, struct session *session)
{
    session->active_ms = engine->clock.now_ms;
    session->blocked.wait.previous = WAIT_NONE;
    session->flags &= ~(uint32_t)SESSION_REPLY_SKIP;
    return EXECUTED;
}

static inline void begin_call(struct engine *engine, struct call *call, struct session *session,
                              const struct batch_item *item, const struct bytes *argv)
{
    call_init(call, engine, session, item->entry, argv, item->argc);
    if (item->key_index > 0) {
        call->first_key_index = item->key_index;
        call->key_count = item->key_count;
        call->key_step = (uint32_t)item->entry->key_step;
        struct key *keys = &engine->batch.keys[item->key_at];
        batch_keys_in(engine->keyspace, keys, item->key_count, session);
        call->first_key = keys;
    }
    call->source = batch_item_source(item);
    prepare_access(engine, session);
    session->last_command = item->entry;
}

enum executed engine_run_request(struct engine *engine, struct session *session,
                                 const struct batch_item *item, const struct bytes *argv)
{
    struct call call;
    uint64_t start = engine->ticks_last;
    size_t output_before = session->output.size;
    uint64_t reply_from = session_output_end(session);
    begin_call(engine, &call, session, item, argv);

    struct refusal refusal; /* large: not cleared as a whole */
    refusal.slot = -1;
    refusal.wait = WAIT_NONE;
    refusal.is_crossing = false;
    refusal.is_redirect = false;
    refusal.text[0] = '\0';
    bool is_checked = session->kind == SESSION_CLIENT || session->kind == SESSION_REPLICA;
    bool is_sound =
        session->is_authenticated && item->entry != NULL && command_takes(call.command, call.argc);
    if (session->drops_blocking && is_sound && command_is_blocking_pop(item->entry->flags) &&
        !(session->flags & (SESSION_MULTI | SESSION_EXECUTING))) {
        session_close(engine, session, SESSION_CLOSES_FLUSHED);
        return MUST_WAIT;
    }
    /* Rights come first: who lacks them waits for nothing, and no key is evicted for it. */
    struct acl_verdict permissions = { ACL_ALLOWED, 0 };
    if (session->flags & SESSION_RESTRICTED && is_sound) permissions = acl_check_call(&call);
    enum offer offer = OFFER_DECLINED;
    if (session->intercept.by != NULL) {
        offer = session->intercept.by->offer(&call, is_sound && !permissions.reason, &refusal);
        if (offer == OFFER_CONFIRMED) engine->access.wall_ms = call.wall_ms;
        if (offer == OFFER_WAITS) return MUST_WAIT;
        if (offer == OFFER_TAKEN) return leave_to_interceptor(engine, session);
        is_checked = offer == OFFER_DECLINED;
    }
    if (is_sound && is_checked && !permissions.reason &&
        check_call(engine, &call, &refusal) == MUST_WAIT)
        return MUST_WAIT;
    session->active_ms = engine->clock.now_ms;
    session->blocked.wait.previous = WAIT_NONE;
    call.slot = refusal.slot;
    /* A script's call is run within its caller's: what is pushed to that one comes later. */
    struct session *outer = engine->running;
    if (outer == NULL) {
        engine->running = session;
        engine->request_ticks = engine->batch.samples.run_ticks = start;
    }
    mute(engine, &call);

    if (refuse_request(&call))
        note_refusal(&call);
    else if (permissions.reason)
        answer_no_permission(&call, permissions);
    else if (refusal.text[0] != '\0')
        answer_refusal(&call, &refusal);
    else
        run_permitted(engine, &call);

    if (offer == OFFER_CONFIRMED) engine->access.wall_ms = engine->clock.wall_ms;
    if (session->flags & SESSION_ASKING) end_asking(session, &call);
    if (session->flags & SESSION_CACHING) end_caching(session, item->entry);
    if (session_reply_may_wait(session) && outer == NULL &&
        !session->is_suspended) /* else coroutine.c */
        uncommitted_note_reply(engine, session, reply_from);
    finish_output(engine, session, outer);
    if (engine->stall_ns > 0 && outer == NULL) pass_time(engine);
    bool is_counted = engine->observers & OBSERVER_SLOTS && !refusal.is_crossing;
    if (is_counted) count_for_slot(engine, &call, start, output_before);
    return EXECUTED;
}

void engine_begin(struct engine *engine, struct engine_clock clock)
{
    engine->clock = clock;
    engine->access.wall_ms = clock.wall_ms;
    engine->begin_ticks = engine->batch.samples.run_ticks = engine->ticks_last = engine->ticks();
}

void engine_execute(struct engine *engine, struct session *session, const struct bytes *argv,
                    uint32_t argc)
{
    ensure(argc > 0);
    bool is_stream = session->kind == SESSION_PRIMARY || session->kind == SESSION_LOADING;
    struct command_entry *entry = is_stream ? engine_find_streamed(engine, argv, argc)
                                            : engine_find_entry(engine, argv, argc);
    struct batch_item item = { .entry = entry, .argc = argc };
    engine_run_request(engine, session, &item, argv);
}

void engine_serve_waiting(struct engine *engine)
{
    ensure(engine->running == NULL);
    if (engine->waiting.is_ready) blocking_serve(engine);
}
