/* RDB load: reads a snapshot file at startup. */
#include "node/snapshot/rdb_load.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/number.h"
#include "node/core/data.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/snapshot/snapshots.h"
#include "script/scripts.h"
#include <stdio.h>

/* The most bytes of an RDB file that are loaded at a time; that takes a few milliseconds. */
#define LOAD_SLICE (512 * KIB)
#define PEEK_SLICE (4 * KIB)

void rdb_load_init(struct rdb_load *rdb_load, struct node *node, bool keeps_expired)
{
    struct snapshot_reader_options options = reading_options(node, node->keyspace);
    options.keeps_expired = keeps_expired;
    /* Load the expired keys of replicated data too; data_expire_loaded deals with them later. */
    options.keeps_replicated = true;
    *rdb_load = (struct rdb_load){ .reader = snapshot_reader_create(&options) };
}

void rdb_load_fini(struct rdb_load *rdb_load)
{
    snapshot_reader_destroy(rdb_load->reader);
    rdb_load->reader = NULL;
}

size_t rdb_load_slice_size(const struct node *node)
{
    return test_delay_load_slice(node,
                                 MIN(LOAD_SLICE, (size_t)node->config->loading_interval_bytes));
}

static enum err feed(struct rdb_load *rdb_load, struct file *file, size_t size)
{
    char *slice = memory_alloc(size);
    size_t got = 0;
    size_t consumed = 0;
    enum err err = file_read(file, rdb_load->offset, slice, size, &got);
    if (!err && got > 0)
        err = snapshot_reader_feed(rdb_load->reader, bytes_of(slice, got), &consumed);
    if (!err && got == 0) err = snapshot_reader_end(rdb_load->reader);
    memory_free(slice);
    rdb_load->offset += err ? got : consumed;
    return err;
}

/* Reads the rest of the file in one go, since the server is about to exit. */
static void explain_failure(struct rdb_load *rdb_load, struct file *file, enum err err)
{
    snapshot_reader_read_rest(rdb_load->reader, file, rdb_load->offset);
    const char *reason = snapshot_reader_error(rdb_load->reader)->reason;
    snprintf(rdb_load->reason, sizeof(rdb_load->reason), "%s", reason[0] ? reason : err_text(err));
}

bool rdb_load_may_be_damaged(const struct rdb_load *rdb_load, enum err err)
{
    const struct snapshot_reader *reader = rdb_load->reader;
    bool is_later = snapshot_version_is_later(snapshot_reader_result(reader)->version);
    if (err == ERR_INVALID || (err == ERR_UNSUPPORTED && is_later)) return false;
    /* A file that was read to its end has failed by a function library. */
    return !snapshot_reader_is_complete(reader) && !snapshot_reader_is_intact(reader);
}

static enum err take_result(struct rdb_load *rdb_load, struct node *node)
{
    const struct snapshot_result *result = snapshot_reader_result(rdb_load->reader);
    if (!scripts_load_libraries(node->scripts, result->libraries, result->library_count,
                                rdb_load->reason, sizeof(rdb_load->reason)))
        return ERR_MALFORMED;
    services_read_aux(node, result, false);
    data_note_load(node, result);
    if (snapshot_version_is_redis(result->version))
        log_notice("Loading RDB produced by Redis version %s", result->server_version);
    else if (result->server_version[0] != 0)
        log_notice("Loading RDB produced by Valkey version %s", result->server_version);
    if (result->created_s != 0)
        log_notice("RDB age %lld seconds",
                   (long long)(node->clock.wall_ms / 1000 -
                               MIN(MAX(result->created_s, 0), node->clock.wall_ms / 1000)));
    log_notice("Done loading RDB, keys loaded: %llu, keys expired: %llu.",
               (unsigned long long)result->keys_loaded, (unsigned long long)result->keys_expired);
    reading_log_skipped(node, result);
    rdb_load->is_done = true;
    return ERR_NONE;
}

/* A process that the kernel kills logs nothing. This is no refusal, because the figure includes the
 * writer's buffers, and Valkey needs more memory for the same keys. */
static void warn_if_too_large(struct rdb_load *rdb_load, const struct node *node)
{
    uint64_t needed = (uint64_t)snapshot_reader_result(rdb_load->reader)->memory_used;
    size_t total = node->options.memory_total;
    if (rdb_load->has_warned || !node->options.is_contained || needed <= total / 10 * 9) return;
    rdb_load->has_warned = true;
    char needed_text[NUMBER_TEXT_MAX], total_text[NUMBER_TEXT_MAX];
    number_print_human(needed, needed_text);
    number_print_human(total, total_text);
    log_warning("The snapshot's writer used %s of memory, and the container's limit is %s. If the "
                "kernel kills this server while it loads, raise that limit: maxmemory does not "
                "apply to loading.",
                needed_text, total_text);
}

enum err rdb_load_keys(struct rdb_load *rdb_load, struct node *node, struct file *file)
{
    /* The first slice is for the header alone, since a whole one may hold much, compressed. */
    size_t size = rdb_load_slice_size(node);
    bool awaits_header = rdb_load->offset == 0 && node->options.is_contained;
    enum err err = feed(rdb_load, file, awaits_header ? MIN(size, PEEK_SLICE) : size);
    warn_if_too_large(rdb_load, node);
    test_delay_loaded(node, snapshot_reader_result(rdb_load->reader)->keys_loaded);
    if (err) explain_failure(rdb_load, file, err);
    if (err) reading_log_refused(node, rdb_load->reader);
    return err;
}

enum err rdb_load_slice(struct rdb_load *rdb_load, struct node *node, struct file *file)
{
    enum err err = rdb_load_keys(rdb_load, node, file);
    if (err || !snapshot_reader_is_complete(rdb_load->reader)) return err;
    return take_result(rdb_load, node);
}

static void watch_for_keys(void *context, const struct snapshot_sighting *sighting)
{
    bool *has_keys = context;
    *has_keys = *has_keys || sighting->sight == SNAPSHOT_SEES_KEY;
}

enum err rdb_load_peek(struct node *node, const char *name, int64_t *created_s,
                       struct snapshot_lineage *lineage)
{
    struct file *file = NULL;
    bool has_keys = false;
    struct snapshot_reader_options options = { .keyspace = data_create_keyspace(node),
                                               .visit = watch_for_keys,
                                               .visit_context = &has_keys,
                                               .is_relaxed = true,
                                               .skips_unsupported = true,
                                               .ignores_checksum = true,
                                               .keeps_libraries = true };
    struct rdb_load rdb_load = { .reader = snapshot_reader_create(&options) };
    enum err err = disk_open(node->options.disk, name, DISK_READ, &file);
    while (!err && !has_keys && !snapshot_reader_is_complete(rdb_load.reader))
        err = feed(&rdb_load, file, PEEK_SLICE);
    *created_s = snapshot_reader_result(rdb_load.reader)->created_s;
    *lineage = snapshot_reader_result(rdb_load.reader)->lineage;
    rdb_load_fini(&rdb_load);
    keyspace_destroy(options.keyspace);
    file_close(file);
    return *created_s > 0 ? ERR_NONE : err;
}
