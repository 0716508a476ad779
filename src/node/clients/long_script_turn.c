/* Decisions about a long script in each turn: whether it continues, the outcome of KILL FORCE, how
 * long a shutdown waits for it, and the work that was postponed until its end. */
#include "node/clients/long_script_turn.h"

#include "base/error_text.h"
#include "base/log.h"
#include "cluster/view.h"
#include "engine/coroutine.h"
#include "node/aof/aof.h"
#include "node/bus/bus.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/long_script.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/repl/failover.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include <stdio.h>

/* A replica that needs longer than this to catch up is not in sync. */
#define CATCH_UP_MS 1000
/* SCRIPT KILL FORCE may wait for a replica to take over, but is answered within this time, whatever
 * the other nodes do. */
#define ANSWER_MS 5000

static bool is_paused(const struct node *node)
{
    return node->clock.now_ms < engine_stream_paused_until_ms(node->engine);
}

static bool has_lease(const struct node *node)
{
    return permit_has_lease(engine_permit(node->engine), node->clock.now_ms);
}

/* ---- KILL FORCE --------------------------------------------------------------------------- */

/* Whether a planned failover is under way. Paused writes alone do not show every such failover: in
 * consensus mode it first waits for a commit, and pauses writes only afterwards. */
static bool is_failing_over(const struct node *node)
{
    struct cluster_status status = { 0 };
    if (node->cluster != NULL) cluster_status(node->cluster, &status);
    return status.manual_failover_runs || is_paused(node);
}

static void answer_force(struct node *node, const char *outcome)
{
    struct script_coroutine *coroutine = engine_coroutine(node->engine);
    struct session *forcer = engine_session_find(node->engine, coroutine->forcer_id);
    const char *description = node->long_script->description;
    node_emit(node, EVENT_SCRIPT_FORCE_KILLED, .count = (int64_t)coroutine->forcer_id,
              .cause = outcome, .quote = bytes_text(description));
    coroutine->forcer_id = 0;
    node->long_script->hands_over = false;
    if (forcer == NULL || forcer->blocked.reason != BLOCK_HOST) return;
    bool is_muted = forcer->blocked.is_muted;
    session_unblock(node->engine, forcer);
    if (is_muted) return;
    char text[SCRIPT_DESCRIPTION_SIZE + 100];
    (void)snprintf(text, sizeof(text), "OK %s: %s", outcome, description);
    resp_simple(&forcer->writer, text);
    session_has_output(node->engine, forcer);
}

static void force_here(struct node *node, const char *outcome)
{
    if (long_script_is_suspended(node))
        engine_coroutine(node->engine)->script->ending = long_script_forced_text(node);
    answer_force(node, outcome);
}

/* Starts a planned failover. False: no replica can take over. */
static bool ask_for_successor(struct node *node)
{
    if (node_is_replica(node) || primary_count_online(node->primary) == 0) return false;
    node->long_script->hands_over = true;
    node->long_script->hand_over_by_ms = node->clock.now_ms + ANSWER_MS;
    if (node->cluster == NULL) {
        failover_begin_any(node, CATCH_UP_MS);
        return true;
    }
    bus_tell_facts(node);
    /* The cluster core starts the requested failover only if a replica can take over, so check
     * whether it has. */
    return is_failing_over(node);
}

static void begin_force(struct node *node)
{
    long_script_describe(node, node->long_script->description);
    if (engine_coroutine(node->engine)->write_count == 0)
        force_here(node, "killed, nothing to undo");
    else if (!ask_for_successor(node))
        force_here(node, "kept as one transaction, no replica can take over");
}

/* A killed script's writes are undone by failing over to a replica that lacks them. This function
 * checks the outcome of that failover. A replica may still win its election after this primary's
 * write pause has ended, so only a new lease proves that no replica took over. */
static void follow_force(struct node *node)
{
    bool is_late = node->clock.now_ms >= node->long_script->hand_over_by_ms;
    if (node->failover->state != FAILOVER_NONE) {
        if (is_late) answer_force(node, "undecided, the chosen replica has not answered");
    } else if (node_is_replica(node)) {
        answer_force(node, "undone, a replica has taken over");
    } else if (!is_failing_over(node) && (has_lease(node) || is_late)) {
        force_here(node, "kept as one transaction, no replica took over in time");
    }
}

/* ---- shutdown ----------------------------------------------------------------------------- */

/* Whether the node may shut down in the middle of a script, when no snapshot can be saved. Its
 * unsaved writes must then survive in the AOF or on a replica. A replica suffices only in a
 * cluster, where it takes over. Elsewhere it would resync from the restarted primary, and lose
 * those writes. */
static bool may_stop_unsaved(const struct node *node)
{
    if (node->stop.kind == STOP_NOSAVE || node->stop.is_forced) return true;
    if (node_is_replica(node)) return true;
    if (!stop_wants_save(node) && node->aof->state == AOF_OFF) return true;
    if (node->stop.kind == STOP_SAVE) return false;
    if (node->aof->state == AOF_ON && node->aof->failure == NULL) return true;
    return node->cluster != NULL && primary_count_online(node->primary) > 0;
}

static void end_for_shutdown(struct node *node)
{
    const struct script_coroutine *coroutine = engine_coroutine(node->engine);
    if (node->clock.now_ms < node->stop.script_by_ms) return;
    if (coroutine->write_count == 0) {
        coroutine_cancel(node->engine, error_script_shutdown);
    } else if (may_stop_unsaved(node)) {
        long_script_undo(node, error_script_shutdown);
    } else if (node->long_script->logged_stop != coroutine->long_count) {
        node->long_script->logged_stop = coroutine->long_count;
        log_warning("The shutdown waits for a script that has written: its partial writes cannot "
                    "be saved. %s KILL FORCE ends the script, SHUTDOWN NOSAVE exits without "
                    "saving.",
                    coroutine->script->is_function ? "FUNCTION" : "SCRIPT");
    }
}

/* ---- the turn ----------------------------------------------------------------------------- */

static void log_slow(struct node *node, const struct script_coroutine *coroutine)
{
    if (node->clock.now_ms < busy_from_ms(node->engine)) return;
    if (node->long_script->logged_slow == coroutine->long_count) return;
    node->long_script->logged_slow = coroutine->long_count;
    const char *command = coroutine->script->is_function ? "FUNCTION" : "SCRIPT";
    node_emit(node, EVENT_SCRIPT_SLOW, .duration_ms = node->clock.now_ms - coroutine->started_ms,
              .name = bytes_text(command), .quote = bytes_text(coroutine->script->name));
}

/* Cancels a long script if this node has lost the script's slot, or its lease. A script that has
 * written continues without a lease until a successor is known (bus.c), because only a sync from a
 * successor can undo its writes so far. Its reply waits for a lease (core/commit.c). */
static void end_if_not_permitted(struct node *node, const struct script_coroutine *coroutine)
{
    const struct slot_set *lost = node->long_script->lost_slots;
    int32_t slot = coroutine->script->inner->slot;
    bool has_lapsed = coroutine->began_leased && !has_lease(node) &&
                      node->clock.now_ms >= wait_until_ms(node->engine, WAIT_LEASE);
    if (lost != NULL && slot >= 0 && slot_set_has(lost, (unsigned)slot))
        coroutine_cancel(node->engine, error_script_slot);
    else if (has_lapsed && coroutine->write_count == 0)
        coroutine_cancel(node->engine, config_hides_cluster(node->config)
                                           ? error_script_no_lease_standalone
                                           : error_script_no_lease);
}

/* Keeps the writes of a script that was aborted for a change of role or a shutdown, if this node is
 * a primary after all: the failover or shutdown was cancelled, or an operator has promoted the
 * node. */
static void keep_if_primary(struct node *node)
{
    if (node_is_replica(node) || node->is_stopping || is_paused(node)) return;
    /* node_is_replica misses a node that was just demoted, because replication starts only after
     * the new role is saved. So check the role in the cluster core too. */
    if (node->cluster != NULL && cluster_peer_primary(node->cluster, 0) >= 0) return;
    node_emit(node, EVENT_SCRIPT_WRITES_KEPT);
    coroutine_keep_aborted(node->engine);
    replica_set_diverged(node->replica, false);
}

static void long_script_before_turn(struct node *node)
{
    struct script_coroutine *coroutine = engine_coroutine(node->engine);
    if (coroutine->state == COROUTINE_ABORTED) keep_if_primary(node);
    if (coroutine->state != COROUTINE_SUSPENDED) return;
    log_slow(node, coroutine);
    /* During a planned failover the script is not resumed: the successor was given a final
     * replication offset, and the end of the script would advance it. */
    coroutine->is_frozen =
        node->long_script->hands_over || (is_paused(node) && !coroutine->began_paused);
    if (!coroutine->is_frozen) end_if_not_permitted(node, coroutine);
}

/* Drops the keys of the slots that this shard lost while a script ran. It skips any slot that was
 * assigned to this shard again meanwhile, which may hold the data of a new primary. */
static void drop_lost_slots(struct node *node)
{
    struct slot_set *lost = node->long_script->lost_slots;
    const struct permit *permit = engine_permit(node->engine);
    node->long_script->lost_slots = NULL;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (permit->verdicts[slot] != SLOT_ELSEWHERE) slot_set_remove(lost, slot);
    data_drop_slots(node, lost);
    propagate_all(node);
    memory_free(lost);
}

static void long_script_after_turn(struct node *node)
{
    if (node->long_script->hands_over)
        follow_force(node);
    else if (engine_coroutine(node->engine)->forcer_id != 0)
        begin_force(node);
    else if (node->is_stopping && long_script_is_suspended(node))
        end_for_shutdown(node);
    if (node->long_script->lost_slots != NULL && node_keyspace_is_consistent(node))
        drop_lost_slots(node);
}

static void long_script_add_facts(const struct node *node, struct cluster_facts *facts,
                                  const struct cluster_facts *told)
{
    facts->wants_successor = node->long_script->hands_over;
    facts->is_in_script = long_script_is_suspended(node);
    /* Hide two changes from the cluster core until the running script ends: that the script has
     * deleted the node's last key, and that a shutdown has begun. Hiding the shutdown makes its
     * failover wait for the script. */
    if (!node_keyspace_is_consistent(node)) facts->has_keys |= told->has_keys;
    if (facts->is_in_script) facts->is_stopping &= told->is_stopping;
}

const struct service long_script_service = {
    .name = "long_script",
    SERVICE_FIELD(long_script),
    .turn[PHASE_CLIENTS] = long_script_before_turn,
    .turn[PHASE_AFTER_CLIENTS] = long_script_after_turn,
    .add_facts = long_script_add_facts,
};
