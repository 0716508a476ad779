/* Errors of commands from the primary or the AOF. No client reads them, so they are counted and
 * logged, and may end the process (propagation-error-behavior).
 *
 * A replica that cannot apply a write of its primary has diverged, and the replica core is told
 * (replica_refuse). For an AOF, aof_replay_take_error decides whether the start is refused. */
#include "node/repl/stream_errors.h"

#include "base/log.h"
#include "commands/unsupported.h"
#include "node/aof/aof.h"
#include "node/aof/replay.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/replica.h"
#include "script/scripts.h"

#define LOG_PERIOD_MS 1000
/* The minimum time between log lines about replicated writes that were skipped. Such skipping may
 * go on for days. */
#define SKIP_LOG_PERIOD_MS 60000
#define NAME_SHOWN_MAX     64
#define TEXT_SHOWN_MAX     160

/* Whether this replica's own clients or evictions can change keys. If so, the replica would soon
 * differ from its primary again after a full sync. */
static bool changes_keys_itself(const struct config *config)
{
    return !config->replica_read_only ||
           (!config->replica_ignore_maxmemory && config->maxmemory_bytes > 0);
}

static bool diverges(const struct config *config, const struct call *call, enum failure failure)
{
    if (failure != FAILURE_OF_DATA) return failure != FAILURE_HARMLESS;
    return !changes_keys_itself(config) || call->command->group == GROUP_SCRIPTING;
}

/* The log line begins with the same words as Valkey's. */
static void log_error(struct node *node, const struct call *call, struct bytes error,
                      bool is_of_primary)
{
    bool has_row = call->entry != NULL && call->command != &unsupported_command;
    struct bytes name = has_row ? bytes_text(call->command->name) : call->argv[0];
    struct buffer text = { 0 };
    buffer_append_quoted(&text, bytes_of(error.data, MIN(error.size, TEXT_SHOWN_MAX)));
    buffer_append_text(&text, " after processing the command ");
    buffer_append_quoted(&text, bytes_of(name.data, MIN(name.size, NAME_SHOWN_MAX)));
    node_emit(node, EVENT_STREAM_ERROR, .quote = buffer_bytes(&text),
              .cause = is_of_primary ? "replica is sending an error to its primary"
                                     : "server is sending an error to its AOF-loading-client");
    buffer_fini(&text);
}

void stream_errors_note(const struct call *call, struct bytes error)
{
    struct node *node = node_of(call);
    struct follow *follow = node->follow;
    bool is_in_script = call->session->kind == SESSION_SCRIPT;
    const struct call *record = is_in_script ? scripts_running_call(node->scripts) : call;
    bool is_of_primary = record->session == follow->stream_session;
    /* Handle only errors of commands from the primary or the AOF. A slot import also applies
     * another node's commands, but an error there fails the import job instead. */
    if (!is_of_primary && record->session->kind != SESSION_LOADING) return;
    /* Replace the error for an unknown command: it quotes the arguments, which are users' data. */
    if (call->entry == NULL) error = BYTES("ERR unknown command or subcommand");
    enum failure failure = failure_classify(call->entry != NULL ? call->command : NULL, call->argc,
                                            error, is_in_script);
    if (is_in_script && failure == FAILURE_HARMLESS) return;
    struct aof_replay *replay = node->aof->replay;
    if (replay != NULL && aof_replay_take_error(replay, record, failure, error)) return;
    enum config_propagation behavior = node->config->propagation_error_behavior;
    bool panics =
        behavior == CONFIG_PROPAGATION_PANIC || (behavior == CONFIG_PROPAGATION_PANIC_ON_REPLICAS &&
                                                 is_of_primary && node->config->replica_read_only);
    node->traffic.stream_errors++;
    /* Keep this replica from acknowledging the replicated write that has failed. That is needed
     * even if the error makes the process exit, because the rest of the turn still runs. */
    if (is_of_primary && (panics || diverges(node->config, call, failure)))
        replica_refuse(node->replica, record->argv[0]);
    if (follow->has_panicked || (!panics && node->clock.now_ms < follow->log_error_ms)) return;
    follow->log_error_ms = node->clock.now_ms + LOG_PERIOD_MS;
    log_error(node, call, error, is_of_primary);
    if (!panics) return;
    follow->has_panicked = true;
    log_warning("Exiting after an error in a propagated command, as propagation-error-behavior "
                "requires");
    node_add_effect(node, NODE_EXIT)->count = 1;
}

void stream_errors_note_incomplete_load(struct node *node)
{
    if (follow_starts_as_replica(node) && !changes_keys_itself(node->config))
        backlog_diverge(node->backlog);
}

void stream_errors_note_unsupported(const struct call *call, const char *type,
                                    const struct key *key)
{
    struct node *node = node_of(call);
    if (key == NULL && indexes_replay_foreign(call)) return;
    bool is_skipped = key == NULL || node->config->skip_unsupported_keys;
    if (is_skipped) node->traffic.unsupported_skipped++;
    if (node->aof->replay != NULL) {
        aof_replay_note_unsupported(node->aof->replay, type, key);
        return;
    }
    if (!is_skipped || node->clock.now_ms < node->follow->log_skip_ms) return;
    node->follow->log_skip_ms = node->clock.now_ms + SKIP_LOG_PERIOD_MS;
    struct buffer text = { 0 };
    if (key == NULL) {
        buffer_append_text(&text, "data of a search module, such as a dictionary");
    } else {
        buffer_printf(&text, "the %s key ", type);
        buffer_append_quoted(&text,
                             bytes_of(key->bytes.data, MIN(key->bytes.size, NAME_SHOWN_MAX)));
        buffer_append_text(&text, ", as skip-unsupported-keys allows");
    }
    log_warning("Skipped a write of the primary to %.*s. Such writes are logged once a minute, and "
                "counted in eir_unsupported_writes_skipped: %llu so far",
                (int)text.size, text.data, (unsigned long long)node->traffic.unsupported_skipped);
    buffer_fini(&text);
}
