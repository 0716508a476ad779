/* Loading at startup with the AOF enabled: chooses between the AOF and the snapshot.
 *
 * The age of an AOF is known only at its end, so it is loaded first, and nearly always that is the
 * result. If the snapshot may be newer, it is loaded instead and the two are compared by digest: a
 * Valkey that was shut down leaves an AOF without timestamps beside a snapshot of the same data.
 *
 * A newer snapshot is not necessarily the right one: a single start with the wrong options writes
 * an empty one. It replaces the AOF only if it continues the AOF's replication stream, or if
 * it is what a cluster node got by its last full sync.
 *
 * Valkey's AOF names no stream, and replaying it need not give what Valkey saved at shutdown. So a
 * difference between those two never prevents a start: the AOF is loaded, as Valkey would do. */
#include "node/aof/load.h"

#include "base/log.h"
#include "base/test_hooks.h"
#include "cluster/view.h"
#include "node/aof/aof.h"
#include "node/core/data.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "persist/aof/directory.h"
#include "persist/aof/lock.h"
#include "persist/aof/redo.h"
#include <stdio.h>

/* How long a starting server waits for the AOF's lock. The previous process may still hold it,
 * because orchestrators start a new process before the old one has exited. */
#define LOCK_TIMEOUT_MS 10000
#define LOCK_RETRY_MS   50
/* The margin for comparing the AOF's modification time with a snapshot's creation time. The kernel
 * dates files by a clock that is up to one tick behind. */
#define FILE_DATE_LAG_NS 50000000
/* At startup, an increment's unsynced end is read back from the disk, to detect writes that are
 * only in the page cache. If the file records no sync, or under `appendfsync no`, that end may be
 * the whole file, and only this many bytes are read. */
#define READ_BACK_MAX (128 * MIB)

void aof_load_warn_ignored(const struct node *node)
{
    struct aof_location location = aof_location_of(node);
    struct aof_path found = aof_directory_find(&location);
    if (found.text[0] == 0) return;
    log_warning("The AOF %s is left alone and not loaded, because appendonly is no", found.text);
}

static enum err take_lock(struct aof_load *load, const struct node *node, char *why)
{
    struct aof_location location = aof_location_of(node);
    char holder[AOF_HOLDER_SIZE];
    enum err err;
    for (time_ms waited_ms = 0;; waited_ms += LOCK_RETRY_MS) {
        err = aof_lock(&location, node->options.process_id, &load->lock, holder);
        if (err != ERR_LOCKED || waited_ms >= LOCK_TIMEOUT_MS || node->options.wait_us == NULL)
            break;
        if (waited_ms == 0)
            log_warning("The AOF in %s is in use by %s: waiting up to %d seconds",
                        location.directory, holder, LOCK_TIMEOUT_MS / 1000);
        node->options.wait_us((time_us)LOCK_RETRY_MS * 1000);
    }
    if (err == ERR_LOCKED)
        snprintf(why, AOF_REASON_SIZE,
                 "Fatal error: the AOF in %.60s is locked by %s. Stop that server, or give this "
                 "one a 'dir' or 'appenddirname' of its own.",
                 location.directory, holder);
    else if (err)
        snprintf(why, AOF_REASON_SIZE,
                 "Can't open or create append-only dir %.60s: %s, at its lock file %.90s",
                 location.directory, err_text(err), aof_hidden_path(&location, "lock").text);
    return err;
}

static void ignore_name(void *context, const char *name)
{
}

static enum err check_unlisted(const struct aof_load *load, const struct node *node, char *why)
{
    struct aof_location location = aof_location_of(node);
    enum err err = disk_list(location.disk, location.directory, ignore_name, NULL);
    if (err) {
        snprintf(why, AOF_REASON_SIZE, "Can't read the append-only dir %.100s: %s",
                 location.directory, err_text(err));
        return err;
    }
    struct aof_path unlisted = aof_directory_find_unlisted(&location, &load->manifest);
    if (unlisted.text[0] == 0) return ERR_NONE;
    if (load->manifest.count == 0) {
        log_warning(
            "Found %s, but not the manifest %s. No data was changed. Put the manifest back; "
            "or, to start without the data of the AOF, run in %s: mv '%s' '%s.unused'",
            unlisted.text, aof_manifest_path(&location).text, node->config->dir, location.directory,
            location.directory);
        snprintf(why, AOF_REASON_SIZE, "Fatal error: the AOF has lost its manifest. Exiting.");
        return ERR_INVALID;
    }
    log_warning("The file %s holds data, but the manifest %s does not list it. No data was "
                "changed. Put the right manifest back, or add the line 'file NAME seq NUMBER "
                "type i' ('type b' for a base) in the order of the numbers.",
                unlisted.text, aof_manifest_path(&location).text);
    log_warning("To start from the listed files alone, run in %s: mv '%s' '%s.unused'",
                node->config->dir, unlisted.text, unlisted.text);
    snprintf(why, AOF_REASON_SIZE, "Fatal error: the AOF manifest is incomplete. Exiting.");
    return ERR_INVALID;
}

enum err aof_load_open(struct aof_load *load, struct node *node, char *why)
{
    struct aof_location location = aof_location_of(node);
    enum err err = take_lock(load, node, why);
    if (err) return err;
    bool is_upgraded;
    err = aof_directory_open(&location, &load->manifest, &is_upgraded, why);
    if (err) {
        log_warning("*** FATAL AOF MANIFEST FILE ERROR *** %s", aof_manifest_path(&location).text);
        return err;
    }
    /* This is a warning, because the file stays at its new place even if it is then refused. */
    if (is_upgraded)
        log_warning(
            "Successfully migrated an old-style AOF into the AOF directory (%s). It is now %s",
            location.directory, aof_path(&location, location.stem).text);
    err = check_unlisted(load, node, why);
    if (err) return err;
    err = aof_redo_apply(&location, &load->manifest);
    if (err) {
        snprintf(why, AOF_REASON_SIZE, "Can't append the last writes from %.128s to the AOF: %s",
                 aof_redo_path(&location).text, err_text(err));
        return err;
    }
    err = aof_replay_init(&load->replay, node, &load->manifest);
    if (err) snprintf(why, AOF_REASON_SIZE, "Fatal error loading the AOF. Exiting.");
    load->has_data = !load->replay.is_done;
    return err;
}

/* Tries to open the file that the node would write first: the AOF's last increment, or a new file
 * in the AOF directory if there is no increment. */
enum err aof_load_check(const struct aof_load *load, char *why)
{
    const struct aof_location *location = &load->replay.location;
    const struct aof_part *last = aof_manifest_last_increment(&load->manifest);
    struct aof_path path =
        last != NULL ? aof_path(location, last->name) : aof_temporary_path(location, "manifest");
    struct file *file = NULL;
    enum err err =
        disk_open(location->disk, path.text, last != NULL ? DISK_APPEND : DISK_CREATE, &file);
    file_close(file);
    if (err) snprintf(why, AOF_REASON_SIZE, "Can't write to %.160s: %s", path.text, err_text(err));
    return err;
}

void aof_load_fini(struct aof_load *load, struct node *node)
{
    aof_replay_fini(&load->replay, node);
    aof_manifest_fini(&load->manifest);
    buffer_fini(&load->terms);
    file_close(load->lock);
    load->lock = NULL;
}

/* ---- choosing ----------------------------------------------------------------------------- */

static void report_alive(void *context, uint64_t bytes, uint64_t keys)
{
    const struct node *node = context;
    (void)bytes;
    (void)keys;
    if (node->options.on_progress != NULL) node->options.on_progress(node->options.shell);
}

static uint64_t data_digest(struct node *node, struct buffer *terms)
{
    struct snapshot_options about;
    snapshots_describe(node, &about);
    about.progress = report_alive;
    about.progress_context = node;
    return aof_data_digest(node->keyspace, &about, terms);
}

/* Whether the AOF is a server's first, and has never held data. Such an AOF has no last write, so
 * it must not count as newer than a snapshot. The case occurs when Valkey starts with appendonly
 * enabled and only a snapshot, and when a backup is copied into the directory of a new server. */
static bool was_never_written(const struct aof_load *load, struct node *node)
{
    return load->manifest.base_sequence <= 1 && load->replay.summary.commands == 0 &&
           !node_has_keys(node) && data_digest(node, NULL) == 0;
}

static int64_t modified_ns(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    int64_t time_ns = disk_open(disk, path, DISK_READ, &file) ? 0 : file_modified_ns(file);
    file_close(file);
    return time_ns;
}

/* Whether the snapshot, created at `created_s`, is newer than the AOF. Valkey's AOF records carry
 * neither time nor offset, so the AOF file's modification time is used. Copying a file can only
 * make that time later, so a snapshot created after it is certainly newer. The snapshot's own
 * modification time is not used, since copying would make an old snapshot look new. */
static bool was_saved_later(const struct aof_replay *replay, int64_t created_s)
{
    if (replay->summary.is_dated && created_s > replay->summary.written_s) return true;
    int64_t aof_ns =
        modified_ns(replay->location.disk, aof_path(&replay->location, replay->part->name).text);
    return aof_ns > 0 && created_s > (aof_ns + FILE_DATE_LAG_NS) / 1000000000;
}

/* Whether the snapshot could be the one that Valkey saved at shutdown while it was using this AOF.
 * Two things must hold. The AOF ends with an incremental file or is an old-style single file, as an
 * AOF in use does. And the snapshot records no data epoch, which only Eir writes. */
static bool may_be_of_shutdown(const struct aof_replay *replay,
                               const struct snapshot_lineage *snapshot)
{
    const struct aof_part *last = replay->part;
    return (last->kind == AOF_INCREMENT || strcmp(last->name, replay->location.stem) == 0) &&
           !data_epoch_is_known(&snapshot->epoch);
}

/* Whether the AOF ends in a partial write by Eir, and not in records that Valkey has appended. A
 * partial write with a SELECT looks like such records, and leaves the exact replication offset
 * unknown. nodes.conf tells the cases apart, because Valkey would have rewritten it too. */
static bool ends_in_own_torn_write(const struct aof_load *load, const struct node *node)
{
    return load->replay.summary.offset_min > 0 && node->cluster != NULL &&
           cluster_has_data_record(node->cluster);
}

static enum aof_age find_age(const struct aof_load *load, struct node *node, int64_t created_s,
                             const struct snapshot_lineage *snapshot)
{
    struct aof_summary aof = load->replay.summary;
    /* Treat the AOF's replication offset as known even after a torn write. The offset may be too
     * large, but that only favours the AOF over the snapshot. */
    aof.lineage.is_known |= ends_in_own_torn_write(load, node);
    COVERAGE_MARK("torn-write-has-select", ends_in_own_torn_write(load, node));
    if (was_never_written(load, node)) return AOF_SNAPSHOT_DESCENDS;
    enum aof_age age = aof_age_compare(&aof, created_s, snapshot);
    if (age != AOF_AGE_UNKNOWN || node->cluster == NULL) return age;
    struct cluster_peer_view myself;
    cluster_peer_view(node->cluster, 0, &myself);
    return aof_age_in_shard(&aof.lineage.epoch, &snapshot->epoch, myself.shard_id.hex,
                            !(myself.flags & NODE_PRIMARY));
}

bool aof_load_wants_snapshot(struct aof_load *load, struct node *node)
{
    const char *snapshot = node->config->dbfilename;
    if (load->overrules_snapshot || aof_remembers_snapshot(&load->replay.location, snapshot))
        return false;
    int64_t created_s;
    struct snapshot_lineage lineage;
    enum err err = rdb_load_peek(node, snapshot, &created_s, &lineage);
    if (err == ERR_NOT_FOUND) return false;
    if (err == ERR_MALFORMED || err == ERR_TRUNCATED) {
        log_warning("The file %s is not a valid snapshot (%s): continuing with the AOF", snapshot,
                    err_text(err));
        return false;
    }
    load->age = find_age(load, node, created_s, &lineage);
    /* An unreadable snapshot may be newer than the AOF, so try to load it. That fails with an error
     * which tells the operator what to do. */
    bool is_unreadable =
        err == ERR_PERMISSION || err == ERR_IO || err == ERR_STALE || err == ERR_LINK_LOOP;
    if (is_unreadable) load->age = AOF_AGE_UNKNOWN;
    if (load->age == AOF_IS_NEWER) return false;
    bool is_valkeys = !load->replay.summary.lineage.is_known;
    bool may_descend = is_valkeys && was_saved_later(&load->replay, created_s);
    load->is_preferred =
        is_valkeys && (!may_descend || may_be_of_shutdown(&load->replay, &lineage));
    log_notice("The snapshot %s (Unix time %lld) may be newer than the AOF (%lld%s): loading it "
               "to compare",
               snapshot, (long long)created_s, (long long)load->replay.summary.written_s,
               load->replay.summary.is_dated ? "" : " or later");
    load->digest = data_digest(node, may_descend ? &load->terms : NULL);
    data_flush(node);
    return true;
}

static enum err load_aof_again(struct aof_load *load, struct node *node)
{
    load->has_data = load->overrules_snapshot = true;
    data_flush(node);
    aof_replay_fini(&load->replay, node);
    return aof_replay_init(&load->replay, node, &load->manifest);
}

/* Compares a snapshot's data with those of Valkey's AOF. That AOF has no replication id to compare,
 * and at shutdown Valkey saves some keys that it never appended. So a newer snapshot counts as a
 * later state of the AOF's data if it has every key of the AOF unchanged. That test is impossible
 * for an AOF that ends with an empty data set. */
static void compare_data(struct aof_load *load, struct node *node)
{
    struct buffer terms = { 0 };
    bool may_descend = load->terms.size > 0;
    load->has_data = data_digest(node, may_descend ? &terms : NULL) == load->digest;
    if (may_descend && !load->has_data && aof_digests_contain(&terms, &load->terms))
        load->age = AOF_SNAPSHOT_DESCENDS;
    buffer_fini(&terms);
}

enum err aof_load_choose(struct aof_load *load, struct node *node)
{
    const char *snapshot = node->config->dbfilename;
    const char *directory = load->replay.location.directory;
    compare_data(load, node);
    if (load->has_data) log_notice("The snapshot %s and the AOF hold the same data", snapshot);
    if (load->has_data || load->age == AOF_SNAPSHOT_DESCENDS) return ERR_NONE;
    if (load->is_preferred || load->age == AOF_FITS_SHARD) return load_aof_again(load, node);
    if (load->age == AOF_SNAPSHOT_FITS_SHARD) return ERR_NONE;
    log_warning("The snapshot %s and the AOF %s hold different data, and nothing shows that one "
                "continues the other. No data was changed.",
                snapshot, aof_manifest_path(&load->replay.location).text);
    log_warning("To start from the AOF, as Valkey would, run in %s: mv '%s' '%s.unused'",
                node->config->dir, snapshot, snapshot);
    log_warning("To start from the snapshot, which is right if the data were last changed with "
                "'appendonly no', run in %s: mv '%s' '%s.unused'",
                node->config->dir, directory, directory);
    return ERR_INVALID;
}

/* ---- continuing with the chosen data ------------------------------------------------------ */

/* Returns the replication position of the data loaded from the AOF. After a torn write the data
 * keep the last known offset, because without a position they would count as older than those of
 * any replica. They get a new replication id, because a partial sync from that offset would repeat
 * writes. */
struct snapshot_lineage aof_load_lineage(const struct aof_load *load, const struct node *node)
{
    const struct aof_summary *summary = &load->replay.summary;
    struct snapshot_lineage lineage = summary->lineage;
    if (!ends_in_own_torn_write(load, node) || backlog_id_has_diverged(lineage.id)) return lineage;
    ensure(!lineage.is_known);
    lineage.is_known = true;
    lineage.offset = summary->offset_min;
    lineage.db = BACKLOG_DB_UNKNOWN;
    memcpy(lineage.id, backlog_lineage(node->backlog)->id, REPL_ID_SIZE);
    return lineage;
}

static enum err cut_torn_end(const struct aof_replay *replay)
{
    const char *name = replay->part->name;
    char what[AOF_REASON_SIZE];
    aof_damage_describe(&replay->damage, what);
    log_warning("!!! Warning: short read while loading the AOF file %s!!! Cause: %s", name, what);
    log_warning("!!! Truncating the AOF %s at offset %llu !!!", name,
                (unsigned long long)replay->tail.size);
    struct aof_cut cut;
    enum err err = aof_cut(replay->location.disk, aof_path(&replay->location, name).text,
                           replay->tail.size, &cut);
    if (err) {
        log_warning("Error truncating the AOF file %s: %s", name, err_text(err));
        return err;
    }
    log_warning("AOF %s loaded anyway because aof-load-truncated is enabled. The %llu bytes that "
                "were cut (checksum CRC-32C %08x) are %s%s",
                name, (unsigned long long)cut.size, cut.checksum,
                cut.kept.text[0] ? "kept in " : "not kept: there is no room", cut.kept.text);
    return ERR_NONE;
}

/* Syncs the AOF's last file, so that the next sync line can declare all loaded data synced.
 * Otherwise, if the write of that line were torn, everything since the previous sync line would be
 * cut off: in a file written by Valkey, the whole file.
 *
 * Also sets `has_lost_writes` if a failed sync, even one of an earlier process, may have lost
 * bytes. Once those bytes have left the page cache, the records after them could not be loaded, so
 * the AOF then needs a new base. */
static enum err sync_last_part(const struct node *node, const struct aof_replay *replay,
                               bool *has_lost_writes)
{
    const char *name = replay->part->name;
    struct file *file = NULL;
    enum err err = disk_open(replay->location.disk, aof_path(&replay->location, name).text,
                             DISK_APPEND, &file);
    if (!err) err = file_sync(file);
    if (err) log_warning("Can't sync the append-only file %s: %s", name, err_text(err));
    if (file != NULL && replay->part->kind == AOF_INCREMENT) {
        const struct aof_tail *tail = &replay->tail;
        uint64_t from = tail->synced;
        if (from == 0 || node->config->appendfsync == CONFIG_FSYNC_NO)
            from = MAX(from, tail->size - MIN(tail->size, READ_BACK_MAX));
        *has_lost_writes = err || file_has_lost_writes(file, from);
        err = ERR_NONE;
    }
    file_close(file);
    return err;
}

/* Renames the RDB file after the AOF was loaded in its place. The RDB file may still be the one
 * with the right data, so the next save must not overwrite it. */
static void set_snapshot_aside(const struct node *node)
{
    const char *snapshot = node->config->dbfilename;
    struct aof_path aside;
    snprintf(aside.text, sizeof(aside.text), "%s.replaced-%lld", snapshot,
             (long long)(node->clock.wall_ms / 1000));
    enum err err = disk_rename(node->options.disk, snapshot, aside.text);
    log_warning("The snapshot %s holds different data from the AOF. The AOF was loaded, as "
                "Valkey would do, and the snapshot %s renamed to %s",
                snapshot, err ? "could not be" : "was", aside.text);
    log_warning("If the data were last changed with 'appendonly no', the snapshot is the right "
                "one: stop the server, give the snapshot its name back, and move %s away",
                node->config->appenddirname);
}

static enum err write_base(struct aof_load *load, struct node *node)
{
    struct file *lock = load->lock;
    load->lock = NULL;
    aof_remember_snapshot(&load->replay.location, node->config->dbfilename);
    return aof_begin(node, lock);
}

static enum err resume_aof(struct aof_load *load, struct node *node)
{
    const struct aof_replay *replay = &load->replay;
    bool has_lost_writes = false;
    enum err err = sync_last_part(node, replay, &has_lost_writes);
    if (!err && replay->is_torn) err = cut_torn_end(replay);
    if (err) return err;
    if (load->overrules_snapshot) set_snapshot_aside(node);
    if (has_lost_writes) {
        node_emit(node, EVENT_AOF_ABANDONED, .cause = "an fsync has failed");
        return write_base(load, node);
    }
    struct aof_loaded found = { .manifest = load->manifest,
                                .lock = load->lock,
                                .base_size = replay->base_size,
                                .size = replay->size };
    found.has_pinned = !database_set_is_empty(&replay->summary.pinned);
    if (replay->part->kind == AOF_INCREMENT) found.tail = replay->tail;
    found.tail.synced = found.tail.size;
    load->manifest = (struct aof_manifest){ 0 };
    load->lock = NULL;
    aof_remember_snapshot(&replay->location, node->config->dbfilename);
    node->aof->rewrite.has_redis_base = replay->has_redis_base;
    return aof_resume(node, &found);
}

/* Starts a new AOF, after moving the old AOF files to another directory. Old files are moved even
 * if they have no manifest, because the new AOF would reuse their names. */
static enum err begin_aof(struct aof_load *load, struct node *node)
{
    const struct aof_location *location = &load->replay.location;
    struct aof_path aside;
    enum err err =
        aof_directory_set_aside(location, &load->manifest, node->clock.wall_ms / 1000, &aside);
    if (err) {
        log_warning("Can't move the old AOF from %s to %s: %s", location->directory, aside.text,
                    err_text(err));
        return err;
    }
    if (aside.text[0] != 0)
        log_warning("The AOF in %s %s: it was renamed to %s, and a new one begins",
                    location->directory,
                    load->manifest.count > 0 ? "is older than the snapshot" : "has no manifest",
                    aside.text);
    return write_base(load, node);
}

enum err aof_load_finish(struct aof_load *load, struct node *node)
{
    size_t removed = aof_directory_clean(&load->replay.location);
    if (removed > 0)
        log_notice("Removed %zu temporary files from %s", removed, load->replay.location.directory);
    node->aof->was_read =
        load->has_data || load->manifest.base_sequence > 1 || load->replay.summary.commands > 0;
    node->aof->was_torn = load->replay.is_torn;
    return load->has_data ? resume_aof(load, node) : begin_aof(load, node);
}
