/* The last write of a client, and the fields of a snapshot that a rollback needs.
 *
 * The backlog knows which of its last bytes are PINGs. It cannot know that of the bytes before a
 * load, nor tell an expiry from a DEL. So this file keeps the latest run of such bytes. */
#include "node/repl/last_write.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "persist/aof/age.h"

static struct last_write *state_of(const struct node *node)
{
    return &node->follow->last_write;
}

static int64_t before_gap(const struct backlog_gap *gap, int64_t offset)
{
    return offset == gap->to ? gap->from : offset;
}

int64_t last_write_offset(const struct node *node)
{
    return before_gap(&state_of(node)->idle, backlog_written_offset(node->backlog));
}

int64_t last_write_acknowledged_offset(const struct node *node)
{
    return before_gap(&state_of(node)->unacknowledged, last_write_offset(node));
}

static void note_present(struct node *node, struct last_write *last)
{
    last->offset = before_gap(&last->idle, backlog_written_offset(node->backlog));
    last->dirty = keyspace_dirty(node->keyspace);
    struct keyspace_stats stats;
    keyspace_stats_read(node->keyspace, &stats);
    last->expired = stats.expired;
    last->expired_fields = stats.expired_fields;
}

/* A replica's stream changes the data without records. */
static void last_write_turn(struct node *node)
{
    if (node_is_replica(node) && engine_propagation_count(node->engine) == 0)
        note_present(node, state_of(node));
}

static bool has_only_expired(const struct node *node, const struct last_write *last)
{
    struct keyspace_stats stats;
    keyspace_stats_read(node->keyspace, &stats);
    uint64_t fields = stats.expired_fields - last->expired_fields;
    if (stats.expired == last->expired && fields == 0) return false;
    /* An expired key counts as no change. A field counts as one, and as two if it was the last. */
    if (keyspace_dirty(node->keyspace) - last->dirty > 2 * fields) return false;
    for (size_t i = 0; i < engine_propagation_count(node->engine); i++)
        if (engine_propagation_at(node->engine, i).session != NULL) return false;
    return true;
}

static void last_write_take_records(struct node *node)
{
    if (node->cluster == NULL) return;
    struct last_write *last = state_of(node);
    if (has_only_expired(node, last))
        last->idle = (struct backlog_gap){ last->offset, backlog_written_offset(node->backlog) };
    note_present(node, last);
}

static void take_position(struct last_write *last, const struct snapshot_lineage *lineage)
{
    bool is_told = lineage->written_offset > 0 && lineage->written_offset <= lineage->offset;
    last->offset = is_told ? lineage->written_offset : lineage->offset;
    last->idle = (struct backlog_gap){ last->offset, lineage->offset };
    last->unacknowledged = (struct backlog_gap){ 0 };
}

void last_write_loaded(struct node *node, const struct snapshot_lineage *lineage,
                       const struct aof_summary *aof)
{
    struct last_write *last = state_of(node);
    take_position(last, lineage);
    if (aof != NULL && last->was_primary && aof->acknowledged_offset != aof->checked_offset)
        last->unacknowledged =
            (struct backlog_gap){ MIN(MAX(aof->acknowledged_offset, 0), last->offset),
                                  last->offset };
    note_present(node, last);
}

static void last_write_read_aux(struct node *node, const struct snapshot_result *result,
                                bool is_full_sync)
{
    if (is_full_sync) take_position(state_of(node), &result->lineage);
}

static void last_write_write_aux(const struct node *node, struct snapshot_options *options,
                                 bool is_streamed)
{
    if (node->cluster == NULL || !backlog_is_started(node->backlog)) return;
    options->lineage.written_offset = MAX(last_write_offset(node), 1);
    const struct lineage *lineage = backlog_lineage(node->backlog);
    if (lineage->former_end <= 0) return;
    options->fork = (struct snapshot_fork){ .is_known = true,
                                            .offset = lineage->former_end - 1,
                                            .db = lineage->former_db };
    memcpy(options->fork.id, lineage->former_id, SNAPSHOT_ID_SIZE);
}

static enum err last_write_open(struct node *node, char *why)
{
    state_of(node)->was_primary =
        node->cluster != NULL && cluster_peer_primary(node->cluster, 0) < 0;
    return ERR_NONE;
}

const struct service last_write_service = {
    .name = "last_write",
    .open = last_write_open,
    .turn[PHASE_BEFORE_CLIENTS] = last_write_turn,
    .take_records = last_write_take_records,
    .write_aux = last_write_write_aux,
    .read_aux = last_write_read_aux,
};
