/* The AOF fields of INFO persistence. */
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
          GAUGE("aof_enabled", "Whether the AOF is enabled") },
        { "aof_rewrite_in_progress", INT(is_running),
          GAUGE("aof_rewrite_in_progress", "Whether an AOF rewrite is running") },
        { "aof_rewrite_scheduled", INT(aof_rewrite_is_scheduled(node)),
          GAUGE("aof_rewrite_scheduled", "Whether an AOF rewrite is scheduled") },
        { "aof_last_rewrite_time_sec", INT(last_ms < 0 ? -1 : last_ms / 1000),
          GAUGE("aof_last_rewrite_duration_sec", "Duration of the last AOF rewrite; -1: none") },
        { "aof_current_rewrite_time_sec", INT(is_running ? running_ms / 1000 : -1),
          GAUGE("aof_current_rewrite_duration_sec", "Age of the running AOF rewrite; -1: none") },
        { "aof_last_bgrewrite_status", STATE(!rewrite->last_err, "ok", "err"),
          GAUGE("aof_last_bgrewrite_status", "Whether the last AOF rewrite succeeded") },
        { "aof_rewrites", INT(rewrite->count) },
        { "aof_rewrites_consecutive_failures", INT(rewrite->failures) },
        { "aof_last_write_status", STATE(node->aof->failure == NULL, "ok", "err"),
          GAUGE("aof_last_write_status", "Whether the last AOF write succeeded") },
        { "aof_last_cow_size", INT(node->snapshots->last_base_memory),
          GAUGE("aof_last_cow_size_bytes", "Memory copied for the last AOF rewrite") },
        { "module_fork_in_progress", INT(0),
          GAUGE("module_fork_in_progress", "Always 0: there are no modules") },
        { "module_fork_last_cow_size", INT(0),
          GAUGE("module_fork_last_cow_size", "Always 0: there are no modules") },
        { "slot_migration_fork_in_progress", INT(0), ABOUT("Always 0, since Eir does not fork") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_file(struct node *node, struct info_sink *sink)
{
    const struct aof *aof = node->aof;
    const struct info_row rows[] = {
        { "aof_current_size", INT(aof->status.size + aof_unwritten(node)),
          GAUGE("aof_current_size_bytes", "Size of the AOF") },
        { "aof_base_size", INT(aof->rewrite.size_after),
          GAUGE("aof_base_size_bytes", "Size of the AOF after the last rewrite") },
        { "aof_pending_rewrite", INT(aof_rewrite_is_scheduled(node)),
          GAUGE("aof_pending_rewrite", "Whether an AOF rewrite is scheduled") },
        { "aof_buffer_length", INT(aof_unwritten(node)),
          GAUGE("aof_buffer_length", "Bytes not yet written to the AOF") },
        { "aof_pending_bio_fsync", INT(aof->sync_jobs + aof->is_syncing),
          GAUGE("aof_pending_bio_fsync", "Pending AOF syncs") },
        { "aof_delayed_fsync", INT(aof->delays),
          GAUGE(
              "aof_delayed_fsync",
              "Times that the AOF fell two seconds behind, or that writes began to wait for it") },
        { "eir_aof_oldest_unsynced_ms", INT(aof_oldest_age_ms(node)),
          GAUGE("eir_aof_oldest_unsynced_seconds",
                "Age of the oldest AOF record that waits for a sync; under appendfsync no, for its "
                "write"),
          MILLISECONDS },
        { "eir_aof_queue_bytes", INT(aof_queued(node)),
          GAUGE("eir_aof_queue_bytes", "AOF bytes queued in memory for the disk") },
        { "eir_aof_queue_limit", INT(node->config->aof_queue_limit_bytes),
          GAUGE("eir_aof_queue_limit_bytes", "The value of aof-queue-limit") },
        { "eir_aof_writers_wait", INT(wait_is_set(node->engine, WAIT_AOF_BACKLOG)),
          GAUGE("eir_aof_writers_wait", "Whether writes are waiting for the AOF") },
        { "eir_aof_held_clients", INT(commit_deferred_count(node)),
          GAUGE("eir_aof_held_clients",
                "Clients whose replies wait for the AOF, the lease or the in-sync copies") },
        { "eir_aof_synced_offset", INT(commit_synced_offset(node)),
          GAUGE("eir_aof_synced_offset", "Replication offset synced to disk; -1: none") },
        { "eir_aof_inline_writes", INT(aof->inline_count),
          COUNTER("eir_aof_inline_writes_total", "Appends to the AOF that the main thread made") },
        { "eir_aof_syncs", INT(aof->status.syncs), COUNTER("eir_aof_syncs_total", "AOF syncs") },
        { "eir_aof_failed_syncs", INT(aof->status.failed_syncs),
          COUNTER("eir_aof_failed_syncs_total", "Failed AOF syncs") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_aof(struct node *node, struct info_sink *sink)
{
    print_rewrites(node, sink);
    if (node->config->appendonly || sink->page != NULL) print_file(node, sink);
}
