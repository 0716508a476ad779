/* `eir-cli --cluster restore`, which loads a backup by a two-phase commit over the primaries.
 *
 * After checking that the backup fits, the first phase closes all primaries to clients, flushes and
 * loads them, marks them as loaded ("seals" them), and waits until the data are replicated. The
 * second phase opens the primaries to clients again.
 *
 * Until the first primary is opened no client has seen a key, so a later run starts over. From then
 * on clients may have written, so a later run only opens the rest (base/restore_mark.h). */
#include "base/memory.h"
#include "base/number.h"
#include "tools/cluster/check.h"
#include "tools/cluster/left_out.h"
#include "tools/cluster/restore_indexes.h"
#include "tools/cluster/restore_keys.h"
#include "tools/cluster/restore_room.h"
#include "tools/cluster/restore_send.h"
#include "tools/cluster/restore_slots.h"
#include "tools/cluster/verify.h"
#include "tools/common/plural.h"
#include <inttypes.h>

struct cluster_restore {
    struct cluster_run *run;
    struct console *console;
    struct restore_targets targets;
    struct backup_source source;
    bool flushes;
    bool skips_bad_libraries;
    struct sent_keys keys;
    size_t index_count;     /* restored search indexes */
    uint64_t evicted_count; /* restored keys that the nodes have evicted */
};

/* ---- before anything is written ---- */

/* Checks the backup for unsupported keys before anything is written. A node would refuse them too,
 * but only after the cluster was closed to clients and flushed. */
static bool accepts_types(struct cluster_restore *restore)
{
    const struct snapshot_survey *survey = restore->source.survey;
    bool has_asked = false, skips = true;
    for (size_t i = 0; survey->later_version != 0 && i < restore->targets.count; i++)
        if (!left_out_accepts_version(restore->console, restore->targets.items[i].server,
                                      survey->later_version))
            return false;
    for (size_t i = 0; i < survey->part_count; i++) {
        const struct part_survey *part = &survey->parts[i];
        if (part->unsupported == NULL) continue;
        for (size_t j = 0; j < restore->targets.count && !has_asked; j++)
            skips &= left_out_ask(restore->targets.items[j].server) == SKIPPING_ON;
        has_asked = true;
        if (skips)
            left_out_warn(restore->console, part->entry->name, part->unsupported);
        else
            left_out_refuse(restore->console, part->entry->name, part->unsupported);
    }
    return skips;
}

static bool accepts_new_data(struct cluster_restore *restore)
{
    const struct snapshot_survey *survey = restore->source.survey;
    TARGETS_EACH(&restore->targets, target)
    {
        if (survey->has_documents && !target_step(&restore->targets, target, "DOCUMENTS", -1))
            return false;
        for (size_t kind = 0; kind < COUNT_OF(survey->has_filters); kind++)
            if (survey->has_filters[kind] &&
                !target_step(&restore->targets, target, "FILTERS", (int64_t)kind))
                return false;
    }
    return true;
}

/* Such a file does not say which slots it is of, so it would pass for a whole backup. */
static bool accepts_set_aside(struct cluster_restore *restore)
{
    const struct cluster_options *options = restore->run->options;
    if (options->flush == NULL || options->says_yes || restore->targets.count == 1) return true;
    if (!source_is_set_aside(&restore->source)) return true;
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] This file has the data of one shard, and --cluster-flush would empty all "
                  "%zu. To keep the others, start a server on the file, and import from that. To "
                  "restore it alone, add --cluster-yes.\n" RESTORE_YES_MEANS,
                  restore->targets.count);
    return false;
}

static bool may_flush(struct cluster_restore *restore)
{
    const char *name = restore->run->options->flush;
    const char *error = NULL;
    if (name != NULL && strcmp(name, restore->targets.name) != 0)
        error = "--cluster-flush names another cluster";
    restore->flushes = name != NULL;
    TARGETS_EACH(&restore->targets, target)
    {
        if (name == NULL && target->state.has_keys && !restore_mark_is_closed(&target->state.mark))
            error = restore->targets.is_cluster ? "The cluster has keys" : "The server has keys";
    }
    if (error != NULL && name == NULL)
        console_print(restore->console, CONSOLE_PLAIN,
                      "To bring back some keys and keep the others, use --cluster-database, "
                      "--cluster-pattern or --cluster-missing.\n");
    if (error != NULL)
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] %s. To delete all its keys, functions and indexes, restore from a "
                      "directory or file with --cluster-flush %s\n",
                      error, restore->targets.name);
    return error == NULL && accepts_set_aside(restore);
}

static bool has_database(struct cluster_restore *restore, uint64_t database)
{
    const struct view *view = &restore->run->view;
    bool has_slots = restore->targets.is_cluster && !restore->targets.hides_cluster;
    bool is_pinned = database_set_contains(&restore->source.survey->pinned, database);
    char number[NUMBER_TEXT_MAX];
    number[number_print((int64_t)MIN(database, INT32_MAX), number)] = '\0';
    for (size_t i = 0; database > 0 && i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (restore->targets.is_cluster && !server->self.is_replica &&
            server->self.slots.count == 0)
            continue;
        if (server_command(server, "SELECT", number, NULL) &&
            server_command(server, "SELECT", "0", NULL))
            continue;
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] The backup has database %s, which node %s lacks. %s.\n", number,
                      server->address,
                      !has_slots  ? "Raise 'databases'"
                      : is_pinned ? "Add it to 'cluster-pinned-databases'"
                                  : "Raise 'cluster-databases'");
        return false;
    }
    return true;
}

/* Whether the target nodes have all databases of the backup. Checking the highest is not enough: a
 * node with a pinned database may lack those with lower numbers. */
static bool has_databases(struct cluster_restore *restore)
{
    const struct backup_manifest *manifest = restore->source.manifest;
    const struct snapshot_survey *survey = restore->source.survey;
    struct database_set used = survey->ordinary;
    database_set_add_all(&used, &survey->pinned);
    uint64_t last = survey->last_database;
    for (size_t i = 0; i < manifest->part_count; i++) {
        for (size_t j = 0; j < manifest->parts[i].database_count; j++) {
            const struct backup_database *database = &manifest->parts[i].databases[j];
            last = MAX(last, database->number);
            if (database->number < DATABASE_SET_LIMIT && database->key_count > 0)
                database_set_add(&used, (uint32_t)database->number);
        }
    }
    if (!has_database(restore, last)) return false;
    for (uint64_t db = 1; db < MIN(last, DATABASE_SET_LIMIT); db++)
        if (database_set_contains(&used, db) && !has_database(restore, db)) return false;
    return true;
}

/* Plans the restore of pinned databases, which keep all their keys in one slot. If only the backup
 * or only the cluster pins a database, its keys change slots, so each primary picks its keys out of
 * the whole backup. All primaries must pin the same databases, or a key might be picked by none. A
 * backup from a pipe cannot be inspected beforehand, so its keys are assumed to change slots if the
 * cluster pins any database. */
static bool plan_pinned(struct cluster_restore *restore)
{
    struct restore_targets *targets = &restore->targets;
    const struct snapshot_survey *survey = restore->source.survey;
    if (!targets->is_cluster || targets->hides_cluster) return true;
    if (!check_pinned(&restore->run->view)) return false;
    const struct database_set *pinned = server_pinned(targets->items[0].server);
    struct database_set differing = database_set_differing(pinned, &survey->pinned);
    targets->changes_slots = database_set_first_common(&differing, &survey->pinned) >= 0 ||
                             database_set_first_common(pinned, &survey->ordinary) >= 0 ||
                             (restore->source.is_pipe && !database_set_is_empty(pinned));
    if (targets->changes_slots && !restore->source.is_pipe)
        console_print(restore->console, CONSOLE_WARNING,
                      "*** The backup and the cluster pin different databases: keys will change "
                      "their slots, and every primary reads the whole backup.\n");
    return true;
}

/* Whether restoring into this node needs the ACL permission for FLUSHALL. It does if keys that
 * clients wrote must be deleted. */
static bool needs_flushall(const struct restore_target *target)
{
    return target->state.has_keys && !restore_mark_is_closed(&target->state.mark);
}

/* Whether the ACL user may run the commands that the restore needs, on every primary. Each command
 * is sent with invalid arguments, so it does nothing, and the kind of error shows whether it is
 * permitted. */
static bool has_rights(struct cluster_restore *restore)
{
    bool has_libraries =
        restore->source.survey->library_count > 0 || restore->source.manifest->libraries.size > 0;
    TARGETS_EACH(&restore->targets, target)
    {
        if ((needs_flushall(target) && !target_may_run(target, "FLUSHALL", "-")) ||
            (restore->flushes && !target_may_run(target, "FUNCTION", "FLUSH")) ||
            (has_libraries && !target_may_run(target, "FUNCTION", "LOAD")) ||
            (target->state.replica_count > 0 && !target_may_run(target, "WAIT", "-")))
            return false;
    }
    return true;
}

/* Checks that the cluster would accept the backup's function libraries. Two libraries may define
 * the same function if they come from different shards, or if one is already in the cluster. */
static bool takes_libraries(struct cluster_restore *restore)
{
    const struct snapshot_survey *survey = restore->source.survey;
    bool says_yes = restore->run->options->says_yes, is_good = true;
    struct bytes *argv = memory_alloc((3 + survey->library_count) * sizeof(*argv));
    argv[0] = BYTES("LOADBACKUP");
    argv[1] = BYTES("CHECK");
    argv[2] = restore->flushes ? BYTES("FLUSH") : BYTES("REPLACE");
    for (size_t i = 0; i < survey->library_count; i++)
        argv[3 + i] = buffer_bytes(&survey->libraries[i]);
    TARGETS_EACH(&restore->targets, target)
    {
        if (!is_good || survey->library_count == 0) break;
        struct resp_value *reply =
            target_ask(&restore->targets, target, 3 + survey->library_count, argv);
        is_good = reply != NULL;
        resp_value_destroy(reply);
    }
    memory_free(argv);
    restore->skips_bad_libraries = says_yes && (!is_good || restore->source.is_pipe);
    if (!is_good && !says_yes)
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] Not all function libraries would load. To restore without those that "
                      "fail, add --cluster-yes.\n" RESTORE_YES_MEANS);
    return is_good || says_yes;
}

static bool accepts_gaps(struct cluster_restore *restore)
{
    const struct cluster_options *options = restore->run->options;
    bool is_complete = backup_warn_of_gaps(&restore->source);
    if (options->flush != NULL && source_is_one_shard(&restore->source)) is_complete = false;
    if (is_complete || options->says_yes) return true;
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] The backup is incomplete. To restore what it has, add "
                  "--cluster-yes.\n" RESTORE_YES_MEANS);
    return false;
}

/* ---- closing and loading ---- */

/* Closes all primaries to clients for the restore. If one refuses, nothing has been deleted yet,
 * and the others are opened again. */
static bool close_all(struct cluster_restore *restore)
{
    struct restore_targets *targets = &restore->targets;
    TARGETS_EACH(targets, target)
    {
        if (target_close(targets, target, restore->flushes)) continue;
        for (struct restore_target *closed = targets->items; closed < target; closed++)
            if (!restore_mark_is_closed(&closed->state.mark))
                target_step(targets, closed, "CANCEL", -1);
        return false;
    }
    return true;
}

static bool flush_all(struct cluster_restore *restore)
{
    TARGETS_EACH(&restore->targets, target)
    {
        if (!target_flush(&restore->targets, target)) return false;
        if (restore->flushes && !server_command(target->server, "FUNCTION", "FLUSH", NULL))
            return false;
        if (restore->flushes && !target_step(&restore->targets, target, "INDEXFLUSH", -1))
            return false;
    }
    return true;
}

/* Loads all function libraries of the backup on every primary, because a primary may now own slots
 * from any shard of the backup. */
static bool load_libraries(struct cluster_restore *restore)
{
    const struct snapshot_survey *survey = restore->source.survey;
    TARGETS_EACH(&restore->targets, target)
    {
        for (size_t i = 0; i < survey->library_count; i++) {
            struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LOAD"), BYTES("REPLACE"),
                                    buffer_bytes(&survey->libraries[i]) };
            struct resp_value *reply = target_ask(&restore->targets, target, COUNT_OF(argv), argv);
            bool is_loaded = reply != NULL;
            resp_value_destroy(reply);
            if (is_loaded) continue;
            if (!restore->skips_bad_libraries) return false;
            struct bytes name = survey_library_name(argv[3]);
            console_print(restore->console, CONSOLE_WARNING,
                          "*** Node %s does not get the function library %.*s\n",
                          target->server->address, (int)name.size, name.data);
        }
    }
    return true;
}

static bool load_and_seal(struct cluster_restore *restore, struct restore_mark *mark)
{
    struct restore_targets *targets = &restore->targets;
    if (!flush_all(restore) || !restore_room_prepare(targets)) return false;
    if (!restore_send(targets, &restore->source, false, &restore->keys)) return false;
    if (restore->source.is_pipe && (!accepts_gaps(restore) || !accepts_types(restore)))
        return false;
    if (!load_libraries(restore)) return false;
    if (!restore_indexes_load(targets, restore->source.survey, &restore->index_count)) return false;
    *mark =
        (struct restore_mark){ RESTORE_LOADED, targets->run_id, source_digest(&restore->source) };
    TARGETS_EACH(targets, target)
    {
        if (!target_step(targets, target, "SEAL", mark->digest)) return false;
    }
    if (!restore_room_report(targets, &restore->evicted_count)) return false;
    console_print(restore->console, CONSOLE_TITLE, ">>> Waiting for replicas and AOFs\n");
    return targets_await(targets, mark);
}

/* ---- opening ---- */

static bool open_all(struct cluster_restore *restore, struct restore_mark mark)
{
    struct restore_targets *targets = &restore->targets;
    bool is_open = true;
    mark.stage = RESTORE_OPEN;
    TARGETS_EACH(targets, target)
    {
        /* A restore can start over only while no primary has reopened to clients. So if the first
         * primary refuses to reopen, leave the others closed too. */
        if (!is_open && target == targets->items + 1) break;
        is_open &= target_step(targets, target, "OPEN", mark.run);
    }
    if (is_open && targets_await(targets, &mark)) return true;
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] The backup is loaded, but a shard may still be closed. Repeat the "
                  "command.\n");
    return false;
}

static bool has_opened(const struct restore_targets *targets, int64_t run)
{
    TARGETS_EACH(targets, target)
    {
        if (target->state.mark.stage == RESTORE_OPEN && target->state.mark.run == run) return true;
    }
    return false;
}

/* Flushes all primaries that a restore has closed to clients, and only then reopens them. So
 * clients never see half a restore, even if this tool is interrupted. */
static bool empty_and_open(struct restore_targets *targets)
{
    TARGETS_EACH(targets, target)
    {
        struct restore_mark *mark = &target->state.mark;
        if (mark->stage == RESTORE_LOADED && has_opened(targets, mark->run)) {
            if (!target_step(targets, target, "OPEN", mark->run)) return false;
            mark->stage = RESTORE_OPEN;
        }
        if (!restore_mark_is_closed(mark)) continue;
        console_print(targets->console, CONSOLE_TITLE, ">>> Deleting the keys of node %s\n",
                      target->server->address);
        if (!target_close(targets, target, false) || !target_flush(targets, target)) return false;
    }
    TARGETS_EACH(targets, target)
    {
        if (restore_mark_is_closed(&target->state.mark) &&
            !target_step(targets, target, "CANCEL", -1))
            return false;
    }
    return true;
}

static void explain_half_open(struct cluster_restore *restore, enum restore_outlook outlook)
{
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] An earlier restore has opened some shards, and clients may have written "
                  "to them. %s To start over, restore with --cluster-flush %s\n",
                  outlook == RESTORE_MUST_OPEN
                      ? "To open the others, repeat it with the same backup, or use "
                        "--cluster-abort --cluster-yes."
                      : "Another shard has lost restored keys since. To open that one empty, use "
                        "--cluster-abort --cluster-yes.",
                  restore->targets.name);
}

static bool abort_restore(struct cluster_restore *restore)
{
    enum restore_outlook outlook = targets_judge(&restore->targets);
    if (outlook > RESTORE_MAY_REPEAT && !restore->run->options->says_yes) {
        explain_half_open(restore, outlook);
        return false;
    }
    return empty_and_open(&restore->targets);
}

/* ---- after a failure ---- */

/* Connects again and rereads the roles, since a failover may have happened. */
static bool reload_targets(struct cluster_restore *restore)
{
    struct cluster_run *run = restore->run;
    struct cli_options options = run->view.options;
    view_fini(&run->view);
    view_init(&run->view, &options, restore->console);
    restore_targets_fini(&restore->targets);
    return restore_targets_load(&restore->targets, run);
}

/* Whether another restore has taken over the cluster. Each restore marks the nodes with its run id,
 * so an unknown id shows that. Ids that nodes had before this restore do not count: a replica keeps
 * such an id if it was promoted before this restore's mark reached it. */
static bool is_displaced(const struct restore_targets *before, const struct restore_targets *now)
{
    TARGETS_EACH(now, target)
    {
        const struct restore_mark *mark = &target->state.mark;
        bool is_known = mark->stage == RESTORE_NONE || mark->run == before->run_id;
        for (size_t i = 0; i < before->count; i++)
            is_known |= mark->run == before->items[i].state.mark.run;
        if (!is_known) return true;
    }
    return false;
}

/* Cleans up after a failed restore, and aborts it if it read from a pipe. Returns the end of the
 * error message, which says in what state the cluster is left. */
static const char *clean_up(struct cluster_restore *restore)
{
    struct restore_targets before = restore->targets;
    restore->targets.items = NULL;
    restore->console->is_muted = true;
    bool is_seen = reload_targets(restore);
    restore->console->is_muted = false;
    bool is_taken_over = is_displaced(&before, &restore->targets);
    restore_targets_fini(&before);
    if (is_taken_over) return ": another restore has taken over.";
    if (is_seen && restore->source.is_pipe && empty_and_open(&restore->targets))
        return ". No key of it is left.";
    if (is_seen && targets_judge(&restore->targets) == RESTORE_IS_IDLE)
        return ", and no shard is closed. Repeat it.";
    return ", and clients get LOADING. Repeat it, or open the cluster empty with --cluster-abort.";
}

/* ---- the whole ---- */

static bool finish_earlier(struct cluster_restore *restore)
{
    /* If the backup comes from a pipe, read it now and then reconnect to the nodes, since idle
     * connections may time out meanwhile. */
    if (!restore->source.is_checked &&
        !(source_read(&restore->source, NULL, NULL) && reload_targets(restore)))
        return false;
    enum restore_outlook outlook = targets_judge(&restore->targets);
    struct restore_mark mark = restore->targets.items[0].state.mark;
    if (outlook <= RESTORE_MAY_REPEAT) {
        console_print(restore->console, CONSOLE_BAD, "[ERR] Another restore has taken over.\n");
        return false;
    }
    if (outlook != RESTORE_MUST_OPEN || mark.digest != source_digest(&restore->source)) {
        explain_half_open(restore, outlook);
        return false;
    }
    console_print(restore->console, CONSOLE_TITLE,
                  ">>> An earlier run has loaded this backup: opening the remaining shards\n");
    restore->keys.expired_count = restore->source.survey->expired_count;
    restore->keys.loaded_count = restore->source.survey->key_count - restore->keys.expired_count;
    return open_all(restore, mark);
}

static bool open_backup_and_cluster(struct cluster_restore *restore)
{
    struct backup_source *source = &restore->source;
    const struct cluster_options *options = restore->run->options;
    if (!source_open_all(source, restore->console, options->words + 1, options->word_count - 1))
        return false;
    /* Do not fail on unsupported key types while reading the backup: accepts_types checks them
     * later. */
    source->survey->skips_unsupported = true;
    source->survey->is_relaxed = true; /* allow newer RDB versions; accepts_types checks later */
    if (source->is_pipe && (options->flush != NULL || cluster_options_select_keys(options))) {
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] %s takes no pipe, which cannot be checked first.\n",
                      options->flush != NULL ? "--cluster-flush" : "A restore of some keys");
        return false;
    }
    /* Checking the backup may take long, so the cluster's state is read afterwards. */
    if (!source->is_pipe && (!source_read(source, NULL, NULL) || !accepts_gaps(restore)))
        return false;
    return restore_targets_load(&restore->targets, restore->run);
}

static bool load_all(struct cluster_restore *restore)
{
    console_print(restore->console, CONSOLE_TITLE, ">>> Closing %s to clients, and loading\n",
                  restore->targets.is_cluster ? "the cluster" : "the server");
    struct restore_mark mark;
    if (!close_all(restore)) return false;
    if (load_and_seal(restore, &mark)) return open_all(restore, mark);
    console_print(restore->console, CONSOLE_BAD, "[ERR] The restore has failed%s\n",
                  clean_up(restore));
    return false;
}

static bool run_restore(struct cluster_restore *restore)
{
    struct backup_source *source = &restore->source;
    const struct cluster_options *options = restore->run->options;
    if (targets_judge(&restore->targets) > RESTORE_MAY_REPEAT && options->flush == NULL)
        return finish_earlier(restore);
    if (!may_flush(restore) || !has_databases(restore) || !plan_pinned(restore)) return false;
    if (!has_rights(restore) || !takes_libraries(restore) || !accepts_types(restore)) return false;
    if (!restore_indexes_check(&restore->targets, source->survey, restore->flushes)) return false;
    if (!accepts_new_data(restore)) return false;
    bool fits = restore_room_check(&restore->targets, source);
    int64_t pause_s = restore->targets.pause_s; /* a failed load reads the targets anew */
    bool is_good = fits && load_all(restore);
    restore_slots_end_pause(&restore->targets, pause_s);
    return is_good;
}

static void print_result(const struct cluster_restore *restore)
{
    const struct snapshot_survey *survey = restore->source.survey;
    size_t missed = targets_count_missed_replicas(&restore->targets);
    if (missed > 0)
        console_print(restore->console, CONSOLE_WARNING,
                      "*** %zu replica%s could not be reached. If one takes over before it has "
                      "synced, its shard loses the restored keys.\n",
                      missed, plural(missed));
    const struct sent_keys *keys = &restore->keys;
    uint64_t key_count = keys->loaded_count - MIN(keys->loaded_count, restore->evicted_count);
    struct json *json = &restore->console->result;
    json_integer(json, "keys", (int64_t)key_count);
    json_integer(json, "expired_keys", (int64_t)keys->expired_count);
    json_integer(json, "evicted_keys", (int64_t)restore->evicted_count);
    json_integer(json, "libraries", (int64_t)survey->library_count);
    json_integer(json, "indexes", (int64_t)restore->index_count);
    json_integer(json, "skipped_indexes", (int64_t)(survey->index_count - restore->index_count));
    json_integer(json, "shards", (int64_t)restore->targets.count);
    json_integer(json, "moved_slots", (int64_t)restore->targets.moved_slot_count);
    json_integer(json, "unreachable_replicas", (int64_t)missed);
    console_print(restore->console, CONSOLE_GOOD,
                  "[OK] Restored. Keys: %" PRIu64 " (and %" PRIu64
                  " that had expired). Function libraries: %zu\n",
                  key_count, keys->expired_count, survey->library_count);
    if (survey->index_count > 0)
        console_print(restore->console,
                      restore->index_count == survey->index_count ? CONSOLE_GOOD : CONSOLE_WARNING,
                      "Search indexes restored: %zu of %zu\n", restore->index_count,
                      survey->index_count);
}

int subcommand_restore(struct cluster_run *run)
{
    struct cluster_restore restore = { .run = run, .console = run->view.console };
    const struct cluster_options *options = run->options;
    bool has_backup = options->word_count > 1;
    if (options->aborts ? has_backup || options->flush != NULL : !has_backup) {
        console_fail(restore.console,
                     "[ERR] restore takes either a backup, or --cluster-abort without "
                     "--cluster-flush\n");
        return 1;
    }
    if (options->replaces && !cluster_options_select_keys(options)) {
        console_fail(restore.console,
                     "[ERR] --cluster-replace needs --cluster-database or --cluster-pattern\n");
        return 1;
    }
    bool is_good;
    if (options->aborts) {
        is_good = restore_targets_load(&restore.targets, run) && abort_restore(&restore);
        if (is_good)
            console_print(restore.console, CONSOLE_GOOD,
                          "[OK] No shard is closed for a restore.\n");
    } else if (cluster_options_select_keys(options)) {
        is_good =
            open_backup_and_cluster(&restore) && restore_keys(&restore.targets, &restore.source);
    } else {
        is_good = open_backup_and_cluster(&restore) && run_restore(&restore);
        if (is_good) print_result(&restore);
    }
    restore_targets_fini(&restore.targets);
    source_fini(&restore.source);
    return is_good ? 0 : 1;
}
