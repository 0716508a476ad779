/* Errors of commands from the primary or the AOF. No client reads them, so they are counted and
 * logged, and may end the process (propagation-error-behavior).
 *
 * If an error shows that this server does not understand a write of its primary, the replica has
 * diverged from the primary, and the replica core is told (replica_refuse). */
#include "node/repl/stream_errors.h"

#include "base/log.h"
#include "commands/unsupported.h"
#include "node/aof/aof.h"
#include "node/aof/replay.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/replica.h"

#define LOG_PERIOD_MS      1000
#define SKIP_LOG_PERIOD_MS 60000 /* skipping may go on for days */
#define NAME_SHOWN_MAX     64
#define TEXT_SHOWN_MAX     160

/* An unknown command option has no error of its own: it may be reported as a bad number, a bad
 * stream id or a syntax error. So this lists the errors that depend on a key's content, as they
 * occur after local writes to a writable replica, and all others count as not understood. */
static bool comes_from_data(const struct command *command, struct bytes error)
{
    static const char *const beginnings[] = {
        "WRONGTYPE",
        "INVALIDOBJ",
        "BUSYKEY",
        "BUSYGROUP",
        "NOGROUP",
        "ERR no such key",
        "ERR index out of range",
        "ERR hash value is not",
        "ERR increment ",
        "ERR The ID specified in X",
        "ERR The XGROUP subcommand requires the key",
    };
    for (size_t i = 0; i < COUNT_OF(beginnings); i++)
        if (bytes_starts_with(error, bytes_text(beginnings[i]))) return true;
    struct bytes name = bytes_text(command->name);
    bool counts = bytes_starts_with(name, BYTES("incr")) || bytes_starts_with(name, BYTES("decr"));
    return counts && bytes_starts_with(error, BYTES("ERR value is not"));
}

static bool is_not_understood(const struct call *call, struct bytes error)
{
    if (call->entry == NULL || !command_takes(call->command, call->argc)) return true;
    bool changes_data =
        call->command->flags & (CMD_WRITE | CMD_RUNS) || strcmp(call->command->name, "select") == 0;
    return changes_data && !comes_from_data(call->command, error);
}

/* The first words are those of Valkey's log. The error for an unknown command quotes arguments,
 * which are users' data. */
static void log_error(struct node *node, const struct call *call, struct bytes error)
{
    if (call->entry == NULL) error = BYTES("ERR unknown command or subcommand");
    bool has_row = call->entry != NULL && call->command != &unsupported_command;
    struct bytes name = has_row ? bytes_text(call->command->name) : call->argv[0];
    struct buffer text = { 0 };
    buffer_append_quoted(&text, bytes_of(error.data, MIN(error.size, TEXT_SHOWN_MAX)));
    buffer_append_text(&text, " after processing the command ");
    buffer_append_quoted(&text, bytes_of(name.data, MIN(name.size, NAME_SHOWN_MAX)));
    node_emit(node, EVENT_STREAM_ERROR, .quote = buffer_bytes(&text),
              .cause = call->session->kind == SESSION_PRIMARY
                           ? "replica is sending an error to its primary"
                           : "server is sending an error to its AOF-loading-client");
    buffer_fini(&text);
}

void stream_errors_note(const struct call *call, struct bytes error)
{
    struct node *node = node_of(call);
    struct follow *follow = node->follow;
    bool is_of_primary = call->session == follow->stream_session;
    /* A slot import has such a session too, but an error there fails the import job. */
    if (!is_of_primary && call->session->kind != SESSION_LOADING) return;
    struct aof_replay *replay = node->aof->replay;
    if (replay != NULL && aof_replay_take_error(replay, call, error)) return;
    enum config_propagation behavior = node->config->propagation_error_behavior;
    bool panics =
        behavior == CONFIG_PROPAGATION_PANIC || (behavior == CONFIG_PROPAGATION_PANIC_ON_REPLICAS &&
                                                 is_of_primary && node->config->replica_read_only);
    node->traffic.stream_errors++;
    /* The rest of the turn still runs after a panic, and must not acknowledge this write. */
    if (is_of_primary && (panics || is_not_understood(call, error)))
        replica_refuse(node->replica, call->argv[0]);
    if (follow->has_panicked || (!panics && node->clock.now_ms < follow->log_error_ms)) return;
    follow->log_error_ms = node->clock.now_ms + LOG_PERIOD_MS;
    log_error(node, call, error);
    if (!panics) return;
    follow->has_panicked = true;
    log_warning("Exiting after an error in a propagated command, as propagation-error-behavior "
                "requires");
    node_add_effect(node, NODE_EXIT)->count = 1;
}

void stream_errors_note_unsupported(const struct call *call, const char *type,
                                    const struct key *key)
{
    struct node *node = node_of(call);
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
        buffer_append_text(&text, "a search index, which Eir does not support");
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
