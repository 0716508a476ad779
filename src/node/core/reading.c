/* The options with which a node reads snapshots, and what it logs about data that it cannot keep.
 */
#include "node/core/reading.h"

#include "node/core/events.h"
#include "node/core/state.h"
#include "node/core/switches.h"

struct snapshot_reader_options reading_options(const struct node *node, struct keyspace *keyspace)
{
    return (struct snapshot_reader_options){
        .keyspace = keyspace,
        .wall_ms = node->clock.wall_ms,
        .is_relaxed = node->config->rdb_version_check == CONFIG_VERSION_RELAXED,
        .skips_unsupported = node->config->skip_unsupported_keys,
        .ignores_checksum = !node->config->rdbchecksum || node->debug->skips_checksums,
        .keeps_libraries = true,
    };
}

void reading_log_unsupported(struct node *node, const struct unsupported_keys *keys,
                             bool is_skipped)
{
    for (size_t i = 0; i < keys->type_count; i++) {
        const struct unsupported_type *type = &keys->types[i];
        struct buffer names = { 0 };
        unsupported_type_list(type, &names);
        if (is_skipped)
            node_emit(node, EVENT_UNSUPPORTED_KEYS_SKIPPED, .count = (int64_t)type->count,
                      .name = bytes_text(type->name), .quote = buffer_bytes(&names));
        else
            node_emit(node, EVENT_UNSUPPORTED_KEYS_FOUND, .count = (int64_t)type->count,
                      .name = bytes_text(type->name), .quote = buffer_bytes(&names));
        buffer_fini(&names);
    }
}

void reading_log_losses(struct node *node, const struct snapshot_losses *losses)
{
    if (losses->module_aux > 0)
        node_emit(node, EVENT_MODULE_DATA_SKIPPED, .count = (int64_t)losses->module_aux);
    if (losses->key_metadata > 0)
        node_emit(node, EVENT_KEY_METADATA_DROPPED, .count = (int64_t)losses->key_metadata);
    if (losses->idempotency_records > 0)
        node_emit(node, EVENT_IDEMPOTENCY_RECORDS_DROPPED,
                  .count = (int64_t)losses->idempotency_records);
    if (losses->released_entries > 0)
        node_emit(node, EVENT_RELEASED_ENTRIES_ASSIGNED,
                  .count = (int64_t)losses->released_entries);
}

void reading_log_skipped(struct node *node, const struct snapshot_result *result)
{
    reading_log_unsupported(node, &result->unsupported, true);
    reading_log_losses(node, &result->losses);
}

void reading_log_refused(struct node *node, const struct snapshot_reader *reader)
{
    const struct snapshot_result *result = snapshot_reader_result(reader);
    if (result->has_ended && snapshot_reader_is_refused(reader))
        reading_log_unsupported(node, &result->unsupported, false);
}
