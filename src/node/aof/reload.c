/* DEBUG LOADAOF: discards the data and loads them from the AOF again, in one turn. The client waits
 * until the AOF has all writes and no worker is changing its files. */
#include "node/aof/reload.h"

#include "base/log.h"
#include "node/aof/aof.h"
#include "node/aof/replay.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

#define FAILED_TEXT "ERR Error trying to load the AOF files, check server logs."

struct aof_reload {
    uint64_t session_id; /* the session that waits for the AOF to be reloaded; 0: none */
    time_ms asked_ms;
};

void aof_reload_command(struct call *call)
{
    struct node *node = node_of(call);
    bool is_muted = call->writer != &call->session->writer;
    if (node_is_loading(node) || node->aof_reload->session_id != 0 || is_muted ||
        !call_block(call, BLOCK_HOST, TIME_NEVER, NULL)) {
        log_warning("DEBUG LOADAOF needs a client that can wait, and no other loading");
        reply_error(call, FAILED_TEXT);
        return;
    }
    node->aof_reload->session_id = call->session->id;
    node->aof_reload->asked_ms = node->clock.now_ms;
}

static enum err replace_data(struct node *node, struct aof_replay *replay)
{
    enum err err = ERR_NONE;
    data_flush(node);
    while (!err && !replay->is_done) err = aof_replay_slice(replay, node);
    if (err) {
        log_warning("DEBUG LOADAOF: only a part of the data is loaded. Exiting.");
        node->load_stage = LOAD_REFUSED;
        node_add_effect(node, NODE_EXIT)->count = 1;
        return err;
    }
    node->snapshots->dirty_saved = keyspace_dirty(node->keyspace);
    log_notice("Append Only File loaded by DEBUG LOADAOF");
    return ERR_NONE;
}

static enum err reload(struct node *node)
{
    struct aof_location location = aof_location_of(node);
    struct aof_manifest manifest;
    struct aof_replay replay = { 0 };
    char why[AOF_REASON_SIZE];
    enum err err =
        aof_manifest_read(location.disk, aof_manifest_path(&location).text, &manifest, why);
    if (err) log_warning("DEBUG LOADAOF: %s", why);
    if (!err) err = aof_replay_init(&replay, node, &manifest);
    if (!err) err = replace_data(node, &replay);
    aof_replay_fini(&replay, node);
    aof_manifest_fini(&manifest);
    return err;
}

static void aof_reload_turn(struct node *node)
{
    struct aof_reload *pending = node->aof_reload;
    if (pending->session_id == 0) return;
    enum aof_flushing flushing = aof_flush(node);
    bool is_ready =
        flushing == AOF_FLUSHED && node->aof->jobs == 0 && node_keyspace_is_consistent(node);
    bool is_late = node_waited_ms(node, pending->asked_ms) >= AOF_TIMEOUT_MS;
    if (!is_ready && !is_late && flushing != AOF_FLUSH_FAILED) return;

    struct session *session = engine_session_find(node->engine, pending->session_id);
    pending->session_id = 0;
    if (session == NULL || session->blocked.reason != BLOCK_HOST) return;
    if (!is_ready) log_warning("DEBUG LOADAOF: the AOF did not catch up with the writes");
    if (is_ready && !reload(node))
        resp_simple(&session->writer, "OK");
    else
        resp_error(&session->writer, FAILED_TEXT);
    session_unblock(node->engine, session);
    session_has_output(node->engine, session);
}

const struct service aof_reload_service = {
    .name = "aof_reload",
    SERVICE_FIELD(aof_reload),
    .turn[PHASE_AFTER_CLIENTS] = aof_reload_turn,
};
