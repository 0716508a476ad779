/* LOADBACKUP: one primary's share of a restore.
 *
 *   VERSION                   of these steps: 3
 *   CHECK policy code...      would these libraries load? The policy is FLUSH or REPLACE
 *   DOCUMENTS                 can this shard hold JSON documents?
 *   FILTERS kind              and Bloom filters? 0 is RedisBloom's kind, 1 valkey-bloom's
 *   INDEXCHECK record         does no search index differ from this one?
 *   INDEXLIST                 the records of all search indexes, for an import
 *   INDEXLOAD record          adds it; answers OK, or with a text why it is left out
 *   INDEXFLUSH                drops all search indexes
 *   MEASURE                   begins a dry run: the next parts are measured, and change nothing
 *   FITS                      ends it; answers 1 or 0, the bytes needed, and those after eviction
 *                             Since 0.7 also these two for each slot, without the node's own
 *   CLOSE run slots [FORCE]   clients get LOADING from now on; answers the number of keys
 *   FLUSH                     deletes all keys but no index, also where FLUSHALL is disabled
 *   EVICT                     keys may be evicted while they are loaded
 *   PART n slots [open]       part n begins (part.h); slots are a bitmap of 2,048 bytes
 *   PART n slots open WHOLE   the same, if the backup and this cluster pin different databases
 *   DATA n bytes              parts may be interleaved
 *   END n
 *   SEAL digest               the shard has all its keys
 *   OPEN run
 *   CANCEL                    opens a shard that holds nothing of a backup
 *
 * From CLOSE to SEAL or CANCEL the restore belongs to one connection, which alone may read and
 * write keys. It loses that right to the next CLOSE, and when the node loses its role or a slot.
 * Nothing is ever resumed: the next run closes again, flushes, and starts over.
 *
 * A connection that was told that its backup fits is not stopped by maxmemory afterwards, since it
 * has deleted keys on that word. */
#include "node/restore/restore.h"

#include "base/error_text.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "engine/builtin/hot_keys.h"
#include "engine/room.h"
#include "node/core/commit.h"
#include "node/core/events.h"
#include "node/core/flush_events.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/repl/module_types.h"
#include "node/restore/index_steps.h"
#include "node/restore/part.h"
#include "node/snapshot/snapshots.h"
#include "persist/snapshot.h"
#include "repl/backlog.h"
#include "repl/primary.h"
#include "script/scripts.h"
#include "search/stored.h"

#define STEPS_VERSION 3
/* A partly read value of a backup may use this many times the node's memory limit before the backup
 * is refused as too large. A string may need twice its size in the input buffer, plus its size once
 * more when it is decompressed. */
#define UNFINISHED_PER_LIMIT 3

struct dry_run {
    uint64_t session_id; /* the session that started the dry run; 0: there is none */
    /* The backup files whose memory needs are being measured. Owned; NULL after LOADBACKUP FITS. */
    struct restore_parts *parts;
    uint64_t used_bytes; /* the node's used memory when the dry run began */
    /* The memory that the restore's dry run itself uses, not counting values that are only partly
     * read. */
    size_t held_bytes;
    bool has_fit;
};

struct node_restore {
    struct dry_run dry_run;

    uint64_t closer_id; /* the session that sent the last LOADBACKUP CLOSE */
    /* Owned; the state for loading the backup's snapshots. NULL unless the session `closer_id`
     * still runs the restore. */
    struct restore_parts *parts;
    struct slot_set slots;      /* this node's slots when LOADBACKUP CLOSE began the restore */
    struct restore_mark before; /* the shard's restore state before the last LOADBACKUP CLOSE */
    bool has_loaded;            /* A file of the backup has begun to load since LOADBACKUP CLOSE. */
    bool has_fit; /* the restoring client's dry run found that the backup fits in memory */
    bool evicts;

    /* The last restore mark (the record of a restore's progress) whose replication offset is
     * known. */
    struct restore_mark placed;
    /* The replication offset of `placed`, the marker of a restore's progress. A replica or AOF that
     * has reached this offset contains that marker. */
    int64_t offset;
};

static struct node_restore *restore_of(const struct node *node)
{
    return node->restore;
}

static const struct restore_mark *mark_of(const struct node *node)
{
    return &engine_permit(node->engine)->restore_mark;
}

/* Keeps the memory taken by a step of a restore's dry run from causing evictions. A dry run keeps
 * no key, so no live key may be evicted for it. */
static void hold_growth(struct dry_run *dry_run, size_t before_bytes)
{
    size_t after_bytes = memory_lasting() + dry_run->held_bytes;
    memory_waits_now(MEMORY_QUERIES, &dry_run->held_bytes,
                     dry_run->parts != NULL ? after_bytes - MIN(after_bytes, before_bytes) : 0);
}

static void end_dry_run(struct node_restore *restore)
{
    restore_parts_destroy(restore->dry_run.parts);
    memory_waits_now(MEMORY_QUERIES, &restore->dry_run.held_bytes, 0);
    restore->dry_run = (struct dry_run){ 0 };
}

static void end_session(struct node *node)
{
    struct node_restore *restore = restore_of(node);
    engine_permit(node->engine)->restorer_id = 0;
    restore_parts_destroy(restore->parts);
    restore->parts = NULL;
    restore->evicts = false;
}

static bool is_restorer(const struct call *call)
{
    return engine_permit(call->engine)->restorer_id == call->session->id;
}

static bool is_in_dry_run(const struct call *call)
{
    const struct dry_run *dry_run = &restore_of(node_of(call))->dry_run;
    return dry_run->session_id == call->session->id && dry_run->parts != NULL;
}

bool restore_uses_session(const struct node *node, uint64_t session_id)
{
    const struct node_restore *restore = restore_of(node);
    return session_id == restore->dry_run.session_id ||
           (session_id == restore->closer_id && restore_mark_is_closed(mark_of(node)));
}

static void set_mark(struct call *call, struct restore_mark mark)
{
    char word[RESTORE_MARK_TEXT_MAX];
    end_session(node_of(call));
    engine_set_restore_mark(call->engine, &mark);
    keyspace_dirty_add(call->keyspace, 1);
    call_propagate_in(call, -1, 2,
                      (struct bytes[]){ BYTES("PING"), restore_mark_word(&mark, word) });
}

/* ---- arguments and conditions ---- */

static bool read_number(struct call *call, int64_t most, int64_t *number)
{
    if (!call_integer(call, 2, number)) return false;
    if (*number >= 0 && *number <= most) return true;
    reply_error(call, "ERR value is out of range");
    return false;
}

static bool read_slots(struct call *call, uint32_t index, struct slot_set *slots)
{
    if (call_arg(call, index).size != sizeof(slots->bits)) {
        reply_error(call, "ERR The slots must be a bitmap of 2048 bytes");
        return false;
    }
    memcpy(slots->bits, call_arg(call, index).data, sizeof(slots->bits));
    return true;
}

/* Answers an error unless the node has exactly these slots, and none of them is moving. */
static bool has_slots(struct call *call, const struct slot_set *slots)
{
    const struct node *node = node_of(call);
    if (node->cluster == NULL) return true;
    const char *error = slot_jobs_why_unsettled(node);
    if (error == NULL &&
        (slot_jobs_run(&node->migrations->jobs) || node->migrations->planned != NULL))
        error = "ERR Slots are being migrated";
    if (error == NULL && memcmp(slots, cluster_peer_slots(node->cluster, 0), sizeof(*slots)) != 0)
        error = "ERR The slots of this node have changed";
    if (error != NULL) reply_error(call, error);
    return error == NULL;
}

static uint64_t count_keys(const struct keyspace *keyspace)
{
    uint64_t count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(keyspace); db++)
        count += keyspace_count(keyspace, db);
    return count;
}

static struct footprint_room room_of(const struct call *call, bool may_evict, uint64_t used_bytes)
{
    const struct engine_settings *settings = engine_settings(call->engine);
    struct footprint_room room = { .limit_bytes = settings->memory_max,
                                   .base_bytes = node_of(call)->memory_at_start,
                                   .used_bytes = used_bytes };
    if (may_evict && settings->may_evict)
        room.eviction = settings->evict.is_volatile_only ? EVICTS_VOLATILE_KEYS : EVICTS_ANY_KEY;
    return room;
}

/* Whether the restore may go on within the memory limit; if not, replies with an error. A dry run
 * goes on beyond the limit, to report how much memory is needed, unless a single value is too
 * large. */
static bool has_room(struct call *call, const struct node_restore *restore,
                     const struct restore_part *part)
{
    struct footprint_room room = room_of(call, restore->evicts, 0);
    if (room.limit_bytes == 0 || (is_restorer(call) && restore->has_fit)) return true;
    if (restore_part_unfinished_bytes(part) / UNFINISHED_PER_LIMIT <= room.limit_bytes &&
        (!is_restorer(call) || footprint_fits(restore_parts_footprint(restore->parts), &room)))
        return true;
    reply_error(call, error_backup_too_large);
    return false;
}

/* ---- subcommands; false: the connection may not go on with this restore ---- */

static void ignore_library(void *context, struct bytes name, struct bytes code)
{
}

static bool run_check(struct call *call, struct node_restore *restore)
{
    struct library_command command = { call_arg_is(call, 2, "flush") ? LIBRARIES_FLUSH
                                                                     : LIBRARIES_REPLACE,
                                       call->argv + 3, call->argc - 3 };
    struct buffer error = { 0 };
    if (command.action != LIBRARIES_FLUSH && !call_arg_is(call, 2, "replace"))
        reply_syntax_error(call);
    else if (scripts_try_libraries(node_of(call)->scripts, &command, ignore_library, NULL, &error))
        reply_ok(call);
    else
        reply_error_bytes(call, buffer_bytes(&error), true);
    buffer_fini(&error);
    return true;
}

static bool run_version(struct call *call, struct node_restore *restore)
{
    reply_integer(call, STEPS_VERSION);
    return true;
}

/* Answers whether this shard can hold a type. The tool asks before anything is deleted. */
static bool answer_type(struct call *call, enum module_type type)
{
    if (module_types_has_unfit_replica(node_of(call), type))
        reply_unfit_replica(call, type);
    else
        reply_ok(call);
    return true;
}

static bool run_documents(struct call *call, struct node_restore *restore)
{
    return answer_type(call, MODULE_JSON);
}

static bool run_filters(struct call *call, struct node_restore *restore)
{
    if (call_arg_is(call, 2, "0")) return answer_type(call, MODULE_REDIS_BLOOM);
    if (call_arg_is(call, 2, "1")) return answer_type(call, MODULE_VALKEY_BLOOM);
    reply_syntax_error(call);
    return true;
}

static bool run_measure(struct call *call, struct node_restore *restore)
{
    if (is_restorer(call)) {
        reply_error(call, "ERR This connection has a restore in progress");
        return false;
    }
    end_dry_run(restore);
    restore->dry_run.session_id = call->session->id;
    restore->dry_run.used_bytes = memory_lasting();
    restore->dry_run.parts = restore_parts_create(node_of(call), true);
    hold_growth(&restore->dry_run, restore->dry_run.used_bytes);
    reply_ok(call);
    return true;
}

/* Replies with one string, which has a number of eight bytes for each slot, lowest byte first. */
static void reply_slot_sizes(struct call *call, const struct restore_parts *parts,
                             enum footprint_eviction eviction)
{
    struct buffer sizes = { 0 };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint64_t bytes = footprint_kept_bytes(restore_parts_slot_footprint(parts, slot), eviction);
        for (unsigned i = 0; i < 8; i++) buffer_append_byte(&sizes, (char)(bytes >> 8 * i));
    }
    reply_bytes(call, buffer_bytes(&sizes));
    buffer_fini(&sizes);
}

static bool run_fits(struct call *call, struct node_restore *restore)
{
    struct dry_run *dry_run = &restore->dry_run;
    if (!restore_parts_have_ended(dry_run->parts)) {
        reply_error(call, "ERR The backup is not measured");
        return false;
    }
    const struct footprint *footprint = restore_parts_footprint(dry_run->parts);
    struct footprint_room room = room_of(call, true, dry_run->used_bytes);
    dry_run->has_fit = footprint_fits(footprint, &room);
    reply_array(call, 6);
    reply_integer(call, dry_run->has_fit);
    reply_integer(call, (int64_t)(room.base_bytes + footprint->bytes));
    reply_integer(call, (int64_t)footprint_least_bytes(footprint, &room));
    reply_slot_sizes(call, dry_run->parts, EVICTS_NO_KEY);
    reply_slot_sizes(call, dry_run->parts, room.eviction);
    reply_integer(call, (int64_t)restore_parts_database_bytes(dry_run->parts));
    restore_parts_destroy(dry_run->parts);
    dry_run->parts = NULL;
    return true;
}

static bool run_close(struct call *call, struct node_restore *restore)
{
    struct restore_mark mark = { .stage = RESTORE_LOADING };
    const struct restore_mark *present = mark_of(node_of(call));
    struct slot_set slots;
    bool is_forced = call->argc == 5 && call_arg_is(call, 4, "force");
    if (call->argc != 4u + is_forced) {
        reply_syntax_error(call);
        return false;
    }
    if (!read_number(call, INT64_MAX, &mark.run) || !read_slots(call, 3, &slots)) return false;
    if (!has_slots(call, &slots)) return false;
    uint64_t key_count = count_keys(call->keyspace);
    if (key_count > 0 && !is_forced && !restore_mark_is_closed(present)) {
        reply_error(call, "ERR This node has keys");
        return false;
    }
    restore->before = *present;
    restore->slots = slots;
    restore->has_loaded = false;
    set_mark(call, mark);
    engine_permit(call->engine)->restorer_id = restore->closer_id = call->session->id;
    restore->parts = restore_parts_create(node_of(call), false);
    bool has_dry_run = restore->dry_run.session_id == call->session->id;
    restore->has_fit = has_dry_run && restore->dry_run.has_fit;
    if (has_dry_run) end_dry_run(restore);
    reply_integer(call, (int64_t)key_count);
    return true;
}

/* Deletes all keys for the restore of a backup. Only the session of the current restore may do so.
 * Otherwise an earlier, displaced restore could delete the keys that the current one has loaded. */
static bool run_flush(struct call *call, struct node_restore *restore)
{
    struct buffer indexes = { 0 };
    stored_write_all(node_of(call)->catalog, &indexes);
    engine_counters(call->engine)->has_flushed_all = true;
    flush_events_note(call, keyspace_flush_all(call->keyspace, call->access));
    hot_keys_reset(call->engine);
    call_changed(call);
    call_propagate_in(call, -1, 2, (struct bytes[]){ BYTES("FLUSHALL"), BYTES("ASYNC") });
    /* The flush has dropped the search indexes, here and on the replicas. */
    indexes_add(node_of(call), buffer_bytes(&indexes));
    indexes_propagate_all(node_of(call), call);
    buffer_fini(&indexes);
    reply_ok(call);
    return true;
}

static bool run_index_check(struct call *call, struct node_restore *restore)
{
    index_step_check(call);
    return true;
}

static bool run_index_list(struct call *call, struct node_restore *restore)
{
    index_step_list(call);
    return true;
}

static bool run_index_load(struct call *call, struct node_restore *restore)
{
    index_step_load(call);
    return true;
}

static bool run_index_flush(struct call *call, struct node_restore *restore)
{
    bool had_indexes = indexes_exist(node_of(call));
    indexes_drop_all(node_of(call), call);
    if (had_indexes) indexes_note_restore(call);
    reply_ok(call);
    return true;
}

/* Allows the restore to evict keys. The tool must ask for that, because eir-cli 0.3 would not
 * report evicted keys. */
static bool run_evict(struct call *call, struct node_restore *restore)
{
    restore->evicts = true;
    reply_ok(call);
    return true;
}

static struct restore_parts *parts_of(const struct call *call, const struct node_restore *restore)
{
    return is_restorer(call) ? restore->parts : restore->dry_run.parts;
}

static const char *why_not_loadable(const struct call *call, const struct node_restore *restore,
                                    const struct slot_set *slots)
{
    for (size_t i = 0; i < sizeof(slots->bits); i++)
        if (slots->bits[i] & ~restore->slots.bits[i]) return "ERR This node lacks one of the slots";
    return !restore->has_loaded && count_keys(call->keyspace) > 0 ? "ERR This node has keys" : NULL;
}

static bool run_part(struct call *call, struct node_restore *restore)
{
    int64_t index;
    struct slot_set slots, open = { { 0 } };
    if (!read_number(call, RESTORE_PARTS_MAX - 1, &index) || !read_slots(call, 3, &slots))
        return false;
    if (call->argc >= 5 && !read_slots(call, 4, &open)) return false;
    bool is_whole = call->argc == 6;
    struct slot_set needed = { { 0 } };
    for (size_t i = 0; i < sizeof(needed.bits) && !is_whole; i++)
        needed.bits[i] = slots.bits[i] | open.bits[i];
    const char *error = is_restorer(call) ? why_not_loadable(call, restore, &needed) : NULL;
    if (is_whole && !call_arg_is(call, 5, "whole")) error = "ERR syntax error";
    if (restore_parts_find(parts_of(call, restore), (size_t)index) != NULL)
        error = "ERR This part has begun";
    if (error != NULL) {
        reply_error(call, error);
        return false;
    }
    restore_part_begin(parts_of(call, restore), (size_t)index, &slots, &open, is_whole);
    restore->has_loaded |= is_restorer(call);
    reply_ok(call);
    return true;
}

static struct restore_part *find_part(struct call *call, struct node_restore *restore)
{
    int64_t index;
    if (!read_number(call, RESTORE_PARTS_MAX - 1, &index)) return NULL;
    struct restore_part *part = restore_parts_find(parts_of(call, restore), (size_t)index);
    if (part == NULL) reply_error(call, "ERR No such part");
    return part;
}

static bool run_data(struct call *call, struct node_restore *restore)
{
    call_hide(call, 3);
    struct restore_part *part = find_part(call, restore);
    return part != NULL && has_room(call, restore, part) &&
           restore_part_feed(part, call, call_arg(call, 3));
}

static bool run_end(struct call *call, struct node_restore *restore)
{
    struct restore_part *part = find_part(call, restore);
    return part != NULL && has_room(call, restore, part) && restore_part_end(part, call);
}

static bool run_seal(struct call *call, struct node_restore *restore)
{
    struct restore_mark mark = { .stage = RESTORE_LOADED, .run = mark_of(node_of(call))->run };
    if (!read_number(call, INT64_MAX, &mark.digest) || !has_slots(call, &restore->slots))
        return false;
    if (!restore_parts_have_ended(restore->parts) ||
        (!restore->has_loaded && count_keys(call->keyspace) > 0)) {
        reply_error(call, "ERR The backup is not loaded");
        return false;
    }
    set_mark(call, mark);
    reply_ok(call);
    return true;
}

static bool run_open(struct call *call, struct node_restore *restore)
{
    struct restore_mark mark = *mark_of(node_of(call));
    int64_t run;
    if (!read_number(call, INT64_MAX, &run)) return false;
    if (mark.stage < RESTORE_LOADED || mark.run != run) {
        reply_error(call, "ERR This node does not have all keys of that restore");
        return false;
    }
    mark.stage = RESTORE_OPEN;
    set_mark(call, mark);
    reply_ok(call);
    return true;
}

static bool run_cancel(struct call *call, struct node_restore *restore)
{
    bool is_empty = count_keys(call->keyspace) == 0;
    if (!is_empty && (restore->has_loaded || restore_mark_is_closed(&restore->before))) {
        reply_error(call, "ERR This node has keys of an unfinished restore");
        return false;
    }
    set_mark(call, is_empty ? (struct restore_mark){ 0 } : restore->before);
    reply_ok(call);
    return true;
}

/* Which connections may run a subcommand of LOADBACKUP. */
enum { FOR_RESTORER = 1, FOR_DRY_RUN = 2, FOR_OTHERS = 4, FOR_ALL = 7 };

static const struct subcommand {
    const char *name;
    bool (*run)(struct call *call, struct node_restore *restore);
    uint32_t argc_min, argc_max;
    unsigned callers;
} subcommands[] = {
    { "version", run_version, 2, 2, FOR_ALL },
    { "check", run_check, 3, UINT32_MAX, FOR_ALL },
    { "documents", run_documents, 2, 2, FOR_ALL },
    { "filters", run_filters, 3, 3, FOR_ALL },
    { "indexcheck", run_index_check, 3, 3, FOR_ALL },
    { "indexlist", run_index_list, 2, 2, FOR_ALL },
    { "indexload", run_index_load, 3, 3, FOR_RESTORER },
    { "indexflush", run_index_flush, 2, 2, FOR_RESTORER },
    { "measure", run_measure, 2, 2, FOR_ALL },
    { "fits", run_fits, 2, 2, FOR_DRY_RUN },
    { "close", run_close, 4, 5, FOR_ALL },
    { "flush", run_flush, 2, 2, FOR_RESTORER },
    { "evict", run_evict, 2, 2, FOR_RESTORER },
    { "part", run_part, 4, 6, FOR_RESTORER | FOR_DRY_RUN },
    { "data", run_data, 4, 4, FOR_RESTORER | FOR_DRY_RUN },
    { "end", run_end, 3, 3, FOR_RESTORER | FOR_DRY_RUN },
    { "seal", run_seal, 3, 3, FOR_RESTORER },
    { "open", run_open, 3, 3, FOR_ALL },
    { "cancel", run_cancel, 2, 2, FOR_RESTORER },
};

static void run_step(struct call *call, const struct subcommand *row)
{
    struct node *node = node_of(call);
    unsigned caller = is_restorer(call)     ? FOR_RESTORER
                      : is_in_dry_run(call) ? FOR_DRY_RUN
                                            : FOR_OTHERS;
    if (!(row->callers & caller)) {
        reply_error(call, "ERR This connection has no restore in progress");
        return;
    }
    size_t before_bytes = memory_lasting();
    bool goes_on = row->run(call, restore_of(node));
    if (caller == FOR_DRY_RUN) hold_growth(&restore_of(node)->dry_run, before_bytes);
    if (goes_on) return;
    if (caller == FOR_RESTORER) end_session(node);
    if (caller == FOR_DRY_RUN) end_dry_run(restore_of(node));
}

static void run_loadbackup(struct call *call)
{
    struct node *node = node_of(call);
    const struct subcommand *row = NULL;
    for (size_t i = 0; i < COUNT_OF(subcommands); i++)
        if (call_arg_is(call, 1, subcommands[i].name)) row = &subcommands[i];
    call_propagate_nothing(call);
    if (row == NULL || call->argc < row->argc_min || call->argc > row->argc_max)
        reply_syntax_error(call);
    else if (node_is_loading(node))
        reply_error(call, "LOADING Valkey is loading the dataset in memory");
    else if (node->is_standby)
        reply_error(call, "ERR This cluster is a standby: restore to the active one");
    else if (node_is_replica(node) || call->session->kind != SESSION_CLIENT)
        reply_error(call, "ERR Only a client of a primary can restore a backup");
    else
        run_step(call, row);
}

/* clang-format off */
const struct command restore_row = {
    .name = "loadbackup", .run = run_loadbackup, .arity = -2,
    .flags = CMD_WRITE | CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_MULTI | CMD_LOADING,
    .databases = DATABASES_ALL, .group = GROUP_SERVER, .doc_flags = DOC_SYSTEM,
    .args = "step [argument...]", .since = "9.1.0",
    .complexity = "O(N) where N is the size of the arguments",
    .summary = "An internal command with which eir-cli restores a backup.",
    .is_ours = true,
};
/* clang-format on */

/* ---- the copies of the mark ---- */

struct lag_search {
    int64_t offset;
    bool is_found;
};

static void find_lag(void *context, const struct follower_view *replica)
{
    struct lag_search *search = context;
    search->is_found |= !commit_replica_has(replica, search->offset) ||
                        (replica->has_aof && replica->durable_offset < search->offset);
}

const char *restore_waits_for(const struct node *node)
{
    const struct node_restore *restore = restore_of(node);
    if (!restore_mark_equal(&restore->placed, mark_of(node))) return "aof";
    if (restore->placed.stage == RESTORE_NONE) return "none";
    struct commit_goal goal = { .offset = restore->offset, .needs_local_sync = true };
    if (node->config->appendonly && !commit_is_reached(node, &goal)) return "aof";
    struct lag_search search = { .offset = restore->offset };
    primary_each(node->primary, node->clock.now_ms, find_lag, &search);
    if (node->cluster != NULL && commit_find_lagging_successor(node, restore->offset) != NULL)
        search.is_found = true;
    if (!node_is_replica(node) && !commit_is_in_sync(node, restore->offset)) return "replica";
    return search.is_found ? "replica" : "none";
}

/* Notes the replication offset of a new restore mark (the record of a restore's progress), and has
 * the mark replicated and synced to disk. Replicas do this too, since under `appendfsync no` they
 * would otherwise never report the mark as synced. */
static void place_mark(struct node *node)
{
    struct node_restore *restore = restore_of(node);
    const struct restore_mark *mark = mark_of(node);
    int64_t offset = backlog_lineage(node->backlog)->offset;
    if (restore_mark_equal(&restore->placed, mark) && restore->offset <= offset) return;
    if (!node->has_begun) return;
    if (restore_mark_is_closed(mark) != restore_mark_is_closed(&restore->placed)) {
        node_emit(node, restore_mark_is_closed(mark) ? EVENT_RESTORE_CLOSED : EVENT_RESTORE_OPENED);
        /* Save the snapshot again. It records the stage of the restore, and without an AOF that
         * record decides whether a restarted node is closed to clients. */
        snapshots_renew(node);
    }
    restore->placed = *mark;
    restore->offset = offset;
    if (mark->stage == RESTORE_NONE) return;
    commit_request_copies(node);
    if (node->config->appendonly) commit_request_sync(node);
}

/* ---- the service ---- */

static void restore_cron(struct node *node)
{
    uint64_t id = engine_permit(node->engine)->restorer_id;
    if (id == 0 || engine_session_find(node->engine, id) == NULL) end_session(node);
    id = restore_of(node)->dry_run.session_id;
    if (id != 0 && engine_session_find(node->engine, id) == NULL) end_dry_run(restore_of(node));
}

/* Evicts keys during a restore. Restored keys count twice towards used memory until they have
 * entered the replication stream. So this runs before the turn's client requests, when all keys
 * restored so far are in that stream. */
static void evict_excess(struct node *node)
{
    if (restore_of(node)->evicts && engine_permit(node->engine)->restorer_id != 0 &&
        node_keyspace_is_consistent(node))
        engine_evict_excess(node->engine, node_engine_clock(node));
}

static void restore_role_changed(struct node *node)
{
    if (!node_is_replica(node)) return;
    end_session(node);
    end_dry_run(restore_of(node));
}

static void restore_slot_lost(struct node *node, unsigned slot)
{
    end_session(node);
}

/* During a restore a primary pretends to be exporting slots, because the planner leaves such a node
 * alone. */
static void restore_add_facts(const struct node *node, struct cluster_facts *facts,
                              const struct cluster_facts *told)
{
    facts->exports_slots |=
        restore_mark_is_closed(mark_of(node)) && !node_is_replica(node) && !node->is_standby;
}

static void restore_write_aux(const struct node *node, struct snapshot_options *options,
                              bool is_streamed)
{
    options->restore_mark = *mark_of(node);
}

static void restore_read_aux(struct node *node, const struct snapshot_result *result,
                             bool is_full_sync)
{
    engine_set_restore_mark(node->engine, &result->restore_mark);
}

static void restore_destroy(struct node *node)
{
    restore_parts_destroy(restore_of(node)->parts);
    end_dry_run(restore_of(node));
}

const struct service restore_service = {
    .name = "restore",
    SERVICE_FIELD(restore),
    .destroy = restore_destroy,
    .turn[PHASE_CRON] = restore_cron,
    .turn[PHASE_BEFORE_CLIENTS] = evict_excess,
    .turn[PHASE_AFTER_CLIENTS] = place_mark,
    .role_changed = restore_role_changed,
    .slot_lost = restore_slot_lost,
    .add_facts = restore_add_facts,
    .write_aux = restore_write_aux,
    .read_aux = restore_read_aux,
};
