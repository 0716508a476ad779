/* The append log's part of INFO persistence. */
#include "admin/info.h"
#include "node/aof/aof.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

static void print_rewrites(struct node *node, struct info_sink *sink)
{
    const struct aof_rewrite *rewrite = &node->aof->rewrite;
    bool is_running = aof_rewrite_is_running(node);
    time_ms running_ms =
        rewrite->state != REWRITE_IDLE ? node->clock.now_ms - rewrite->started_ms : 0;
    time_ms last_ms = rewrite->last_duration_ms;
    const struct info_row rows[] = {
        { "aof_enabled", INT(node->config->appendonly),
          GAUGE("aof_enabled", "Whether there is an append-only file") },
        { "aof_rewrite_in_progress", INT(is_running),
          GAUGE("aof_rewrite_in_progress", "Whether a rewrite of the append-only file runs") },
        { "aof_rewrite_scheduled", INT(aof_rewrite_is_scheduled(node)),
          GAUGE("aof_rewrite_scheduled", "Whether a rewrite waits for a snapshot to end") },
        { "aof_last_rewrite_time_sec", INT(last_ms < 0 ? -1 : last_ms / 1000),
          GAUGE("aof_last_rewrite_duration_sec", "Seconds that the last rewrite took; -1: none") },
        { "aof_current_rewrite_time_sec", INT(is_running ? running_ms / 1000 : -1),
          GAUGE("aof_current_rewrite_duration_sec", "Seconds that a rewrite has run; -1: none") },
        { "aof_last_bgrewrite_status", STATE(!rewrite->last_err, "ok", "err"),
          GAUGE("aof_last_bgrewrite_status", "Whether the last rewrite went well") },
        { "aof_rewrites", INT(rewrite->count) },
        { "aof_rewrites_consecutive_failures", INT(rewrite->failures) },
        { "aof_last_write_status", STATE(node->aof->trouble == NULL, "ok", "err"),
          GAUGE("aof_last_write_status", "Whether the last write to the file went well") },
        { "aof_last_cow_size", INT(node->snapshots->last_base_memory),
          GAUGE("aof_last_cow_size_bytes", "Memory copied for the last rewrite") },
        { "module_fork_in_progress", INT(0),
          GAUGE("module_fork_in_progress", "Whether a module has forked: never here") },
        { "module_fork_last_cow_size", INT(0),
          GAUGE("module_fork_last_cow_size", "Memory copied for a module: none here") },
        { "slot_migration_fork_in_progress", INT(0) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_file(struct node *node, struct info_sink *sink)
{
    const struct aof *aof = node->aof;
    const struct info_row rows[] = {
        { "aof_current_size", INT(aof->status.size + aof_unwritten(node)),
          GAUGE("aof_current_size_bytes", "Size of the append-only file") },
        { "aof_base_size", INT(aof->rewrite.size_after),
          GAUGE("aof_base_size_bytes", "Its size after the last rewrite") },
        { "aof_pending_rewrite", INT(aof_rewrite_is_scheduled(node)),
          GAUGE("aof_pending_rewrite", "Whether a rewrite is due") },
        { "aof_buffer_length", INT(aof_unwritten(node)),
          GAUGE("aof_buffer_length", "Bytes that wait to be written to it") },
        { "aof_pending_bio_fsync", INT(aof->sync_jobs + aof->is_syncing),
          GAUGE("aof_pending_bio_fsync", "Syncs of it that wait") },
        { "aof_delayed_fsync", INT(aof->waits),
          GAUGE("aof_delayed_fsync", "Writes that had to wait for a sync") },
        { "eir_aof_oldest_unsynced_ms", INT(aof_oldest_age_ms(node)),
          GAUGE("eir_aof_oldest_unsynced_seconds",
                "Age of the oldest record that waits for the disk"),
          MILLISECONDS },
        { "eir_aof_queue_bytes", INT(aof_queued(node)),
          GAUGE("eir_aof_queue_bytes", "Records that are kept in memory until the disk has them") },
        { "eir_aof_queue_limit", INT(node->config->aof_queue_limit_bytes),
          GAUGE("eir_aof_queue_limit_bytes", "From so many of them on, writers wait") },
        { "eir_aof_writers_wait", INT(engine_permit(node->engine)->writers_wait),
          GAUGE("eir_aof_writers_wait", "Whether writers wait for the disk") },
        { "eir_aof_held_clients", INT(node->withheld.count),
          GAUGE("eir_aof_held_clients", "Clients whose replies are held back") },
        { "eir_aof_synced_offset", INT(aof->safe_offset),
          GAUGE("eir_aof_synced_offset", "Replication offset that is on the disk; -1: none") },
        { "eir_aof_syncs", INT(aof->status.syncs),
          COUNTER("eir_aof_syncs_total", "Syncs of the append-only file") },
        { "eir_aof_failed_syncs", INT(aof->status.failed_syncs),
          COUNTER("eir_aof_failed_syncs_total", "Syncs of it that failed") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_append_log(struct node *node, struct info_sink *sink)
{
    print_rewrites(node, sink);
    if (node->config->appendonly || sink->page != NULL) print_file(node, sink);
}
