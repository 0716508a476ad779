/* Gathers the facts for rollback_decide, and saves what it asks for.
 *
 * The snapshot has arrived by then, in a second keyspace, and waits; or a part of it, if the old
 * data are offloaded. Nothing here blocks the event loop for long, because the node may be a voter.
 * It tries to save only once, because the shard needs it as a replica. */
#include "node/repl/discard.h"

#include "cluster/loss_view.h"
#include "engine/import.h"
#include "node/aof/replay.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "node/repl/last_write.h"
#include "node/repl/removed.h"
#include "persist/aof/tail_commands.h"
#include "repl/rollback.h"
#include <stdio.h>

static struct discard *state_of(const struct node *node)
{
    return &node->follow->discard;
}

/* ---- deciding ---- */

/* Several records give a position only if they agree on the history. */
static void add_records(const struct node *node, struct rollback_facts *facts)
{
    const struct loss_records *records = cluster_all_losses(node->cluster);
    for (uint32_t i = 0; i < records->count; i++) {
        const struct loss_record *record = &records->items[i];
        if (!cluster_loss_awaits_me(node->cluster, record)) continue;
        const char *id = record->history_id.hex;
        int64_t offset = (int64_t)MIN(record->offset, (uint64_t)INT64_MAX);
        if (!facts->is_given_up) {
            facts->record_id = id;
            facts->record_offset = offset;
        } else if (facts->record_id != NULL && memcmp(facts->record_id, id, REPL_ID_SIZE) != 0) {
            facts->record_id = NULL;
        }
        facts->record_offset = MIN(facts->record_offset, offset);
        facts->is_given_up = true;
    }
}

static struct lineage lineage_of(const struct snapshot_result *result)
{
    struct lineage lineage = { .offset = result->lineage.offset,
                               .former_end = result->fork.is_known ? result->fork.offset + 1 : -1,
                               .former_db = result->fork.db,
                               .epoch = result->lineage.epoch };
    memcpy(lineage.id, result->lineage.id, REPL_ID_SIZE);
    memcpy(lineage.former_id, result->fork.id, REPL_ID_SIZE);
    return lineage;
}

/* ---- saving ---- */

static void save_ended(struct node *node, const struct removed_outcome *outcome)
{
    char what[64] = "all its data";
    if (outcome->count > 0)
        (void)snprintf(what, sizeof(what), "%llu %s", (unsigned long long)outcome->count,
                       outcome->count == 1 ? "command" : "commands");
    if (outcome->failure != NULL)
        node_emit(node, EVENT_GIVEN_UP_DATA_DROPPED, .cause = outcome->failure);
    else
        node_emit(node, EVENT_GIVEN_UP_DATA_SAVED, .name = bytes_text(outcome->name),
                  .cause = what);
}

static int32_t slot_of_write(void *context, uint32_t db, size_t argc, const struct bytes *argv)
{
    struct node *node = context;
    struct request write = { .argc = (uint32_t)argc, .argv = (struct bytes *)argv };
    const struct key_places *keys = engine_keys_written(node->engine, &write);
    if (keys == NULL || db >= keyspace_database_count(node->keyspace)) return -1;
    return (int32_t)keyspace_slot_of(node->keyspace, db, argv[keys->items[0].index]);
}

static struct tail_commands *tail_of_backlog(struct node *node, struct tail_range range, int db)
{
    struct backlog *backlog = node->backlog;
    if (!backlog_is_started(backlog) || range.from + 1 < backlog_first_offset(backlog) ||
        (uint64_t)(range.to - range.from) > range.size_max)
        return NULL;
    struct buffer stream = { 0 };
    struct backlog_cursor cursor = { 0 };
    backlog_cursor_set(backlog, &cursor, range.from);
    /* Up to the end, so that no transaction is cut. */
    while (cursor.offset < backlog_written_offset(backlog) && stream.size <= 2 * range.size_max) {
        struct shared *shared;
        buffer_append(&stream, backlog_cursor_next(backlog, &cursor,
                                                   backlog_written_offset(backlog), &shared));
    }
    backlog_cursor_clear(backlog, &cursor);
    bool has_one_database = keyspace_database_count(node->keyspace) == 1;
    return tail_commands_of_stream(range, &stream, has_one_database ? 0 : db);
}

static struct tail_commands *tail_of_aof(struct node *node, struct tail_range range)
{
    struct aof_location location = aof_location_of(node);
    struct aof_manifest manifest = { 0 };
    char why[AOF_REASON_SIZE];
    if (!node->config->appendonly ||
        aof_manifest_read(location.disk, aof_manifest_path(&location).text, &manifest, why))
        return NULL;
    const struct aof_part *last = aof_manifest_last_increment(&manifest);
    struct file *file = NULL;
    uint64_t size = 0;
    bool is_open =
        last != NULL &&
        !disk_open(location.disk, aof_path(&location, last->name).text, DISK_READ, &file) &&
        !file_size(file, &size);
    aof_manifest_fini(&manifest);
    if (is_open) return tail_commands_of_increment(range, file, size);
    file_close(file);
    return NULL;
}

/* After a full sync the AOF has the data from before it, until its new base is written. */
static bool is_of_present_data(const struct node *node, const struct aof_summary *aof)
{
    const struct lineage *own = backlog_lineage(node->backlog);
    return rollback_shared_offset(aof->lineage.id, own->id, own->former_id, own->former_end) >=
           aof->lineage.offset;
}

/* Collects the discarded commands, a part in each call: from the backlog, or else from the AOF. */
static enum tail_progress collect(struct node *node, struct rollback_fork fork)
{
    struct discard *discard = state_of(node);
    struct tail_range range = { .from = fork.offset,
                                .to = last_write_offset(node),
                                .size_max = REMOVED_COMMANDS_BYTES_MAX,
                                .slot_of = slot_of_write,
                                .context = node };
    if (discard->tail == NULL) discard->tail = tail_of_backlog(node, range, fork.db);
    enum tail_progress progress =
        discard->tail != NULL ? tail_commands_read(discard->tail) : TAIL_UNAVAILABLE;
    if (discard->is_from_aof)
        return progress == TAIL_COMPLETE && !is_of_present_data(node, &discard->tail->summary)
                   ? TAIL_UNAVAILABLE
                   : progress;
    if (progress != TAIL_UNAVAILABLE) return progress;
    discard_cancel(node);
    discard->tail = tail_of_aof(node, range);
    discard->is_from_aof = discard->tail != NULL;
    return discard->is_from_aof ? TAIL_GOES_ON : TAIL_UNAVAILABLE;
}

/* Returns false if the bytes after the fork have turned out to hold no write. */
static bool save(struct node *node, const struct rollback *rollback, uint64_t own_size)
{
    struct discard *discard = state_of(node);
    struct removed_request request = { .from = rollback->fork.offset,
                                       .own_size = own_size,
                                       .ended = save_ended };
    enum tail_progress progress =
        rollback->file == ROLLBACK_COMMANDS ? collect(node, rollback->fork) : TAIL_UNAVAILABLE;
    if (progress == TAIL_GOES_ON) return true;
    bool has_writes = progress == TAIL_UNAVAILABLE || discard->tail->count > 0;
    if (progress == TAIL_COMPLETE && has_writes)
        removed_save_commands(node, &request, &discard->tail->text, discard->tail->count);
    else if (has_writes && node_keyspace_is_consistent(node))
        removed_save_snapshot(node, &request);
    else if (has_writes)
        node_emit(node, EVENT_GIVEN_UP_DATA_DROPPED,
                  .cause = node_is_offloaded(node) ? "they are no longer in memory"
                                                   : "a script has not finished");
    discard_cancel(node);
    return has_writes;
}

bool discard_prepare(struct node *node, const struct snapshot_result *result, bool has_data,
                     enum discard_stage stage)
{
    struct discard *discard = state_of(node);
    if (node->cluster == NULL || node->follow->is_from_source) return true;
    if (TEST_HOOK(discard->plants_silence && node->follow->has_been_primary)) return true;
    struct lineage primary = lineage_of(result);
    struct rollback_facts facts = {
        .own = backlog_lineage(node->backlog),
        .written_offset = last_write_offset(node),
        .acknowledged_offset = last_write_acknowledged_offset(node),
        .has_data = has_data,
        .has_loaded_less = cluster_has_loaded_less(node->cluster),
        .is_copy = node->is_standby || node->follow->source.port != 0,
        .accepts_loss = cluster_accepts_loss(node->cluster),
        .primary = &primary,
    };
    add_records(node, &facts);
    struct rollback rollback = rollback_decide(&facts);
    if (rollback.file == ROLLBACK_ACCEPTED) {
        if (stage == DISCARD_IS_FINAL)
            node_emit(node, EVENT_GIVEN_UP_DATA_DROPPED, .cause = "cluster-accept-loss is yes");
        return true;
    }
    bool has_writes = rollback.file != ROLLBACK_NOTHING;
    if (has_writes && !removed_is_saving(node) && !removed_was_tried(node, rollback.fork.offset))
        has_writes = save(node, &rollback, result->bytes);
    if (has_writes && (discard->tail != NULL || removed_is_saving(node))) return false;
    discard_cancel(node);
    if (stage != DISCARD_IS_FINAL) return true;
    if (has_writes && rollback.needs_record) discard->unreported_offset = facts.written_offset;
    if (!has_writes && facts.is_given_up)
        node_emit(node, EVENT_GIVEN_UP_NOTHING_TO_SAVE,
                  .cause = facts.has_data ? "it now has no writes that the shard lacks"
                                          : "it has no keys");
    return true;
}

void discard_cancel(struct node *node)
{
    struct discard *discard = state_of(node);
    tail_commands_destroy(discard->tail);
    discard->tail = NULL;
    discard->is_from_aof = false;
}

int64_t discard_take_unreported(struct node *node)
{
    struct discard *discard = state_of(node);
    int64_t offset = discard->unreported_offset;
    discard->unreported_offset = 0;
    return offset;
}

static bool discard_is_busy(const struct node *node)
{
    return node->follow->incoming != NULL && state_of(node)->tail != NULL;
}

const struct service discard_service = {
    .name = "discard",
    .destroy = discard_cancel,
    .is_busy = discard_is_busy,
};
