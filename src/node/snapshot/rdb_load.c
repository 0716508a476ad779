/* Snapshots read from files at the start. */
#include "node/snapshot/rdb_load.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/migrate/aux_write.h"
#include "node/snapshot/snapshots.h"
#include "script/scripts.h"
#include <stdio.h>

#define LOAD_SLICE (512 * KIB) /* some milliseconds of work */
#define PEEK_SLICE (4 * KIB)

void intake_init(struct intake *intake, struct node *node, bool keeps_expired)
{
    struct snapshot_reader_options options = {
        .keyspace = node->keyspace,
        .wall_ms = node->clock.wall_ms,
        .keeps_expired = keeps_expired,
        .keeps_replicated = true, /* data_expire_loaded */
        .is_relaxed = node->config->rdb_version_check == CONFIG_VERSION_RELAXED,
        .keeps_libraries = true,
        .ignores_checksum = !node->config->rdbchecksum || node->debug->skips_checksums,
    };
    *intake = (struct intake){ .reader = snapshot_reader_create(&options) };
}

void intake_fini(struct intake *intake)
{
    snapshot_reader_destroy(intake->reader);
    intake->reader = NULL;
}

size_t intake_slice_size(const struct node *node)
{
    return pace_load_slice(node, MIN(LOAD_SLICE, (size_t)node->config->loading_interval_bytes));
}

static enum err feed(struct intake *intake, struct file *file, size_t size)
{
    char *slice = memory_alloc(size);
    size_t got = 0;
    size_t consumed = 0;
    enum err err = file_read(file, intake->offset, slice, size, &got);
    if (!err && got > 0)
        err = snapshot_reader_feed(intake->reader, bytes_of(slice, got), &consumed);
    if (!err && got == 0) err = snapshot_reader_end(intake->reader);
    memory_free(slice);
    intake->offset += consumed;
    const char *reason = snapshot_reader_error(intake->reader)->reason;
    if (err)
        snprintf(intake->reason, sizeof(intake->reason), "%s", reason[0] ? reason : err_text(err));
    return err;
}

static enum err take_result(struct intake *intake, struct node *node)
{
    const struct snapshot_result *result = snapshot_reader_result(intake->reader);
    if (!scripts_load_libraries(node->scripts, result->libraries, result->library_count,
                                intake->reason, sizeof(intake->reason)))
        return ERR_MALFORMED;
    slot_notes_take_imports(node, buffer_bytes(&result->imports));
    data_note_load(node, result);
    if (result->server_version[0] != 0)
        log_notice("Loading RDB produced by Valkey version %s", result->server_version);
    if (result->created_s != 0)
        log_notice("RDB age %lld seconds",
                   (long long)(node->clock.wall_ms / 1000 -
                               MIN(MAX(result->created_s, 0), node->clock.wall_ms / 1000)));
    log_notice("Done loading RDB, keys loaded: %llu, keys expired: %llu.",
               (unsigned long long)result->keys_loaded, (unsigned long long)result->keys_expired);
    data_tell_skipped(node, result);
    intake->is_done = true;
    return ERR_NONE;
}

enum err intake_slice(struct intake *intake, struct node *node, struct file *file)
{
    enum err err = feed(intake, file, intake_slice_size(node));
    pace_loaded(node, snapshot_reader_result(intake->reader)->keys_loaded);
    if (err || !snapshot_reader_is_complete(intake->reader)) return err;
    return take_result(intake, node);
}

static void watch_for_keys(void *context, const struct snapshot_sighting *sighting)
{
    bool *has_keys = context;
    *has_keys = *has_keys || sighting->sight == SNAPSHOT_SEES_KEY;
}

enum err intake_peek(struct node *node, const char *name, int64_t *created_s,
                     struct snapshot_lineage *lineage)
{
    struct file *file = NULL;
    bool has_keys = false;
    struct snapshot_reader_options options = { .keyspace = data_create_keyspace(node),
                                               .visit = watch_for_keys,
                                               .visit_context = &has_keys,
                                               .is_relaxed = true,
                                               .ignores_checksum = true,
                                               .keeps_libraries = true };
    struct intake intake = { .reader = snapshot_reader_create(&options) };
    enum err err = disk_open(node->options.disk, name, DISK_READ, &file);
    while (!err && !has_keys && !snapshot_reader_is_complete(intake.reader))
        err = feed(&intake, file, PEEK_SLICE);
    *created_s = snapshot_reader_result(intake.reader)->created_s;
    *lineage = snapshot_reader_result(intake.reader)->lineage;
    intake_fini(&intake);
    keyspace_destroy(options.keyspace);
    file_close(file);
    return *created_s > 0 ? ERR_NONE : err;
}
