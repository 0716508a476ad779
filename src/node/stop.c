/* Stopping: hold writes, hand over, let replicas catch up, save, exit.
 *
 *   SIGTERM -> writes wait -> cluster hand-over (at most a second, in consensus mode three)
 *           -> replicas have everything up to the last write -> save -> exit
 *
 * Writes wait from the first moment: under load replicas would never catch up with a stream that
 * goes on, and what was acknowledged behind them would be lost. Whoever waits is never answered,
 * unless the stop is called off.
 *
 * A second SIGTERM or SHUTDOWN NOW skips the waiting. When the save fails, a process that ends
 * would lose what only it has. After SHUTDOWN the node goes on serving, and the client is told.
 * After a signal that would be a trap, since SIGKILL follows it: whatever were acknowledged until
 * then would be gone. So writes are refused, and the save is repeated until it succeeds, or
 * until somebody says SHUTDOWN ABORT, NOSAVE or FORCE. */
#include "node/stop.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/aof/aof.h"
#include "node/bus/bus.h"
#include "node/bus/nodes_conf.h"
#include "node/core/commit.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/events_file.h"
#include "node/core/long_script.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/migrate/quiesce.h"
#include "node/proxy/proxy.h"
#include "node/relay/relay.h"
#include "node/repl/feed.h"
#include "node/snapshot/snapshots.h"
#include "repl/primary.h"

/* How long a hand-over may take; the core gives up earlier where no replica can take over. */
#define HAND_OVER_MS 1000
/* In consensus mode any node then passes on the leadership and its vote, in a second each. The core
 * keeps those limits itself, so this one has a margin. */
#define PASS_ON_MS 2500
/* For other nodes' proxies to learn which of their requests have not run. */
#define LAST_REPLIES_MS 100
/* Between two saves that fail: this, and as long as the last one took, for those who read. */
#define SAVE_AGAIN_MS 1000

#define FAILED_TEXT "ERR Errors trying to SHUTDOWN. Check logs."

/* Clients know what to do by its first word. */
#define UNSAVED_TEXT                                                                               \
    "MISCONF Valkey is shutting down, but it's currently unable to persist to disk. Commands "     \
    "that may modify the data set are disabled until the last RDB snapshot is saved or the "       \
    "shutdown is aborted. Please check the Valkey logs for details about the RDB error."

static unsigned stop_words(const struct node *node, int signal)
{
    return signal == NODE_INTERRUPT ? node->config->shutdown_on_sigint
                                    : node->config->shutdown_on_sigterm;
}

void stop_signal(struct node *node, int signal)
{
    log_warning("Received %s scheduling shutdown...",
                signal == NODE_INTERRUPT ? "SIGINT" : "SIGTERM");
    unsigned words = stop_words(node, signal);
    enum stop_kind kind = STOP_DEFAULT;
    if (words & CONFIG_SHUTDOWN_SAVE) kind = STOP_SAVE;
    if (words & CONFIG_SHUTDOWN_NOSAVE) kind = STOP_NOSAVE;
    bool is_now = node->is_stopping || (words & CONFIG_SHUTDOWN_NOW) != 0;
    stop_begin(node, kind, is_now, (words & CONFIG_SHUTDOWN_FORCE) != 0);
    node->stop.is_by_signal = true;
}

void stop_listener_lost(struct node *node)
{
    node_emit(node, EVENT_LISTENER_LOST);
    stop_begin(node, STOP_DEFAULT, true, true);
}

/* What was executed until now is what the replicas must have. The question for their offsets goes
 * into the stream behind it, before the pause keeps everything out. */
static void hold_writes(struct node *node)
{
    if (wait_is_set(node->engine, WAIT_SHUTDOWN) || node->stop.is_unsaved || node_is_replica(node))
        return;
    node->stop.offset = backlog_lineage(node->backlog)->offset;
    commit_request_acks(node);
    feed_flush(node);
    permit_pause(node, WAIT_SHUTDOWN, TIME_NEVER);
}

/* The core is not told of a stop while the data are loading. */
static time_ms hand_over_ms(const struct node *node)
{
    bool passes_on = bus_group_number(node) != 0 && !node_is_starting(node);
    return HAND_OVER_MS + (passes_on ? PASS_ON_MS : 0);
}

void stop_begin(struct node *node, enum stop_kind kind, bool is_now, bool is_forced)
{
    struct stop *stop = &node->stop;
    time_ms now_ms = node->clock.now_ms;
    time_ms by_ms = now_ms + (is_now ? 0 : node->config->shutdown_timeout_s * 1000);
    time_ms hand_over_by_ms = now_ms + (is_now ? 0 : hand_over_ms(node));
    /* Whoever joins a stop may hasten it, not draw it out. */
    stop->by_ms = node->is_stopping ? MIN(stop->by_ms, by_ms) : by_ms;
    stop->hand_over_by_ms =
        node->is_stopping ? MIN(stop->hand_over_by_ms, hand_over_by_ms) : hand_over_by_ms;
    if (!node->is_stopping) stop->hand_over_done = node->cluster == NULL;
    stop->hand_over_done |= is_now;
    /* The other half of the time is for the replicas. */
    time_ms script_by_ms = kind == STOP_NOSAVE ? now_ms : now_ms + (by_ms - now_ms) / 2;
    stop->script_by_ms = node->is_stopping ? MIN(stop->script_by_ms, script_by_ms) : script_by_ms;
    stop->kind = kind;
    stop->is_forced = is_forced;
    stop->save_again_ms = 0;
    node->is_stopping = true;
}

void stop_add_session(struct node *node, const struct session *session)
{
    number_list_add(&node->stop.sessions, session->id);
}

/* The clients of SHUTDOWN hear that it did not happen. */
static void answer_sessions(struct node *node)
{
    struct number_list *sessions = &node->stop.sessions;
    for (size_t i = 0; i < sessions->count; i++) {
        struct session *session = engine_session_find(node->engine, sessions->items[i]);
        if (session == NULL) continue;
        session_unblock(node->engine, session);
        resp_error(&session->writer, FAILED_TEXT);
        session_has_output(node->engine, session);
    }
    sessions->count = 0;
}

/* SHUTDOWN has no reply. Its clients take the end of their connection to mean that the files, the
 * locks and the ports are free, and may start the next server at once. */
static void close_sessions_at_exit(struct node *node)
{
    const struct number_list *sessions = &node->stop.sessions;
    for (size_t i = 0; i < sessions->count; i++) {
        const struct session *session = engine_session_find(node->engine, sessions->items[i]);
        if (session != NULL)
            node_add_effect(node, NODE_CLOSE_AT_EXIT)->connection = session->connection;
    }
}

static void stop_fini(struct node *node)
{
    number_list_fini(&node->stop.sessions);
    node->stop = (struct stop){ .is_waiting = false };
}

/* Everything goes on as if nobody had said a word. */
static void stop_end(struct node *node)
{
    answer_sessions(node);
    stop_fini(node);
    node->is_stopping = false;
    engine_set_misconf(node->engine, MISCONF_SHUTDOWN, NULL, false);
    permit_resume(node, WAIT_SHUTDOWN);
}

bool stop_abort(struct node *node)
{
    if (!node->is_stopping) return false;
    stop_end(node);
    node_emit(node, EVENT_SHUTDOWN_ABORTED);
    return true;
}

/* ---- replicas ----------------------------------------------------------------------------- */

struct catching_up {
    int64_t offset;
    unsigned count;
    unsigned in_sync;
    bool is_logged;
};

/* A replica that is still on its way counts too: perhaps it is the only one. Who only fetches a
 * snapshot leaves when it has it. */
static void look_at_replica(void *context, const struct follower_view *view)
{
    struct catching_up *replicas = context;
    if (view->state == FOLLOWER_LEAVING) return;
    bool is_in_sync = commit_replica_has(view, replicas->offset);
    replicas->count++;
    replicas->in_sync += is_in_sync;
    if (is_in_sync || !replicas->is_logged) return;
    log_notice("Lagging replica %s:%u reported offset %lld behind master, lag=%lld, state=%s.",
               view->ip, view->port, (long long)(replicas->offset - view->offset),
               (long long)MAX(view->lag_ms, 0) / 1000, follower_state_text(view->state));
}

static struct catching_up look_at_replicas(const struct node *node, bool is_logged)
{
    struct catching_up replicas = { .offset = node->stop.offset, .is_logged = is_logged };
    primary_each(node->primary, node->clock.now_ms, look_at_replica, &replicas);
    return replicas;
}

static bool stop_must_wait(struct node *node)
{
    struct stop *stop = &node->stop;
    time_ms now_ms = node->clock.now_ms;
    /* Even SHUTDOWN NOW takes one more turn, in which the voters hear of it and its last offset. */
    bool is_first_turn = !stop->has_had_turn;
    stop->has_had_turn = true;
    if (is_first_turn && node->cluster != NULL) return true;
    if (!stop->hand_over_done && now_ms < stop->hand_over_by_ms) return true;
    if (proxy_prepare_stop(node) && now_ms < stop->hand_over_by_ms + LAST_REPLIES_MS) return true;
    if (relay_delays_stop(node) && now_ms < stop->hand_over_by_ms) return true;
    if (!wait_is_set(node->engine, WAIT_SHUTDOWN) || node_is_replica(node)) return false;
    struct catching_up replicas = look_at_replicas(node, false);
    if (replicas.in_sync < replicas.count && now_ms < stop->by_ms) {
        if (!stop->is_waiting) log_notice("Waiting for replicas before shutting down.");
        stop->is_waiting = true;
        return true;
    }
    if (replicas.count > 0 && !stop->has_logged_replicas) {
        replicas = look_at_replicas(node, true);
        log_notice("%u of %u replicas are in sync when shutting down.", replicas.in_sync,
                   replicas.count);
    }
    stop->has_logged_replicas = true;
    return false;
}

/* ---- the last save ------------------------------------------------------------------------ */

static void save_failed(struct node *node, time_ms took_ms)
{
    struct stop *stop = &node->stop;
    log_warning("Error trying to save the DB, can't exit.");
    log_warning("Errors trying to shut down the server. Check the logs for more information.");
    if (!stop->is_by_signal) {
        stop_end(node);
        return;
    }
    if (!stop->is_unsaved)
        log_warning("Writes are refused and the save is retried until it succeeds, since the "
                    "sender of the signal may kill the process soon. SHUTDOWN ABORT resumes "
                    "service, SHUTDOWN NOSAVE exits without saving.");
    answer_sessions(node);
    stop->holds_stream = false;
    stop->save_again_ms = node->clock.now_ms + SAVE_AGAIN_MS + 2 * took_ms;
    stop->is_unsaved = true;
    engine_set_misconf(node->engine, MISCONF_SHUTDOWN, UNSAVED_TEXT, false);
    permit_resume(node, WAIT_SHUTDOWN); /* the waiting writes get that error */
}

static bool stop_save(struct node *node)
{
    if (!node_keyspace_is_consistent(node)) {
        log_warning("No final RDB snapshot is saved: the data hold the partial writes of a "
                    "script.");
        return true;
    }
    uint64_t start = node->options.ticks();
    log_notice("Saving the final RDB snapshot before exiting.");
    if (snapshots_save(node) || node->stop.is_forced) return true;
    save_failed(node, (time_ms)((node->options.ticks() - start) / 1000000));
    return false;
}

/* False: not yet. A log that cannot be written is as bad as a save that fails, unless a save keeps
 * the data in its place. A replica lets its stream rest meanwhile: only with all of it synced can
 * it vouch for its files. */
static bool stop_flush_log(struct node *node)
{
    struct stop *stop = &node->stop;
    if (!stop->is_forced && !aof_check_files(node)) return false;
    bool needs_base = node->aof->state == AOF_NEEDS_BASE;
    if (needs_base && (stop->is_forced || !node_keyspace_is_consistent(node))) return true;
    bool is_late = node->clock.now_ms >= stop->by_ms;
    if (node_is_replica(node) && is_late && (needs_base || stop->is_forced)) return true;
    stop->holds_stream = node_is_replica(node) && !needs_base;
    enum aof_flushing flushing = aof_flush(node);
    if (flushing != AOF_FLUSH_FAILED) return flushing == AOF_FLUSHED;
    log_warning("Failed to write the last changes to the AOF.");
    if (stop->is_forced || stop->kind == STOP_NOSAVE || stop_wants_save(node)) return true;
    if (node_is_replica(node)) return true;
    save_failed(node, 0);
    return false;
}

static void stop_turn(struct node *node)
{
    if (!node->is_stopping) return;
    time_ms now_ms = node->clock.now_ms;
    /* long_script_turn.c and quiesce.c say for how long. */
    if (long_script_is_suspended(node) || quiesce_delays_stop(node)) {
        if (!wait_is_set(node->engine, WAIT_SHUTDOWN))
            node->stop.hand_over_by_ms = now_ms + hand_over_ms(node);
        return;
    }
    hold_writes(node);
    if (stop_must_wait(node)) {
        node->next_cron_ms = MIN(node->next_cron_ms, now_ms + 5);
        return;
    }
    if (now_ms < node->stop.save_again_ms) {
        node->next_cron_ms = MIN(node->next_cron_ms, node->stop.save_again_ms);
        return;
    }
    if (!stop_flush_log(node)) return;
    node->snapshots->wants_save = false;
    /* It writes to the same temporary file as the save below: it must be gone before. */
    if (node->snapshots->file != NULL) {
        snapshots_cancel(node);
        return;
    }
    if (stop_wants_save(node) && !stop_save(node)) return;
    bool is_synced = aof_flush(node) == AOF_FLUSHED;
    aof_finish(node);
    nodes_conf_finish(node, is_synced);
    node->stop.is_finished = true;
    if (node->cluster != NULL) node_emit(node, EVENT_STOPPED);
    events_file_finish(node);
    log_warning("Eir is now ready to exit, bye bye...");
    close_sessions_at_exit(node);
    node_add_effect(node, NODE_EXIT)->count = 0;
}

const struct service stop_service = {
    .name = "stop",
    .destroy = stop_fini,
    .turn[PHASE_AFTER_CLIENTS] = stop_turn,
};
