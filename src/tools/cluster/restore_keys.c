/* `eir-cli --cluster restore` of one database, of a pattern, or of the missing keys.
 *
 * The keys go in by RESTORE, as from any client. So nothing is closed, and replicas, the AOF,
 * WATCH, indexes and slot migrations need no rule of their own. Without REPLACE the node itself
 * refuses a key that exists, so no race with the application can overwrite one. */
#include "tools/cluster/restore_keys.h"

#include "base/memory.h"
#include "base/number.h"
#include "index_format/record.h"
#include "tools/backup/selection.h"
#include "tools/cluster/check.h"
#include "tools/cluster/import_indexes.h"
#include "tools/cluster/left_out.h"
#include "tools/cluster/request_batch.h"
#include "tools/common/plural.h"
#include <inttypes.h>

#define PAYLOAD_MAX (512 * MIB) /* the longest argument that a node takes */
/* The sizes of keys leave out hash tables and buffers, for which this fraction of maxmemory is kept
 * free. In a cluster, the first key of a database also makes a table for each slot. */
#define SLACK_PER_LIMIT   32
#define SLOT_TABLES_BYTES (512 * KIB)

struct key_restore {
    struct restore_targets *targets; /* borrowed */
    struct backup_source *source;    /* borrowed */
    const struct cluster_options *options;
    struct console *console;
    struct key_selection *selection; /* owned */
    struct request_batch *batch;     /* owned; of the present reading */
    struct buffer payload;

    /* What the first reading finds. */
    uint64_t selected_count;
    bool has_database[SELECTION_DATABASES_MAX]; /* with selected keys */
    bool has_limits;                            /* some primary has a maxmemory */
    struct key_sizes added[SLOT_COUNT];         /* of the selected keys that the cluster lacks */

    uint64_t restored_count;
    uint64_t kept_count;  /* live keys that have stayed in place of the backup's */
    uint64_t mixed_count; /* keys that clients have written into a selection that was empty */
    size_t index_count, skipped_index_count;
    bool is_out_of_memory; /* a node has refused a key for that reason */
};

/* ---- reading the backup ---- */

static bool feed(void *context, size_t part_index, struct bytes bytes)
{
    struct key_restore *restore = context;
    request_batch_keep_alive(restore->batch);
    return selection_feed(restore->selection, part_index, bytes);
}

/* Reads the backup once. `visit` may add requests to the batch, and `take` gets their replies. */
static bool read_keys(struct key_restore *restore, selection_visit visit, key_reply_taker take)
{
    if (restore->batch != NULL) request_batch_destroy(restore->batch);
    restore->batch = request_batch_create(restore->targets, take, restore);
    selection_begin(restore->selection, visit, restore);
    if (source_read(restore->source, feed, restore) && selection_end(restore->selection))
        return request_batch_send(restore->batch);
    const char *why = selection_result(restore->selection)->why;
    if (why[0] != '\0') console_print(restore->console, CONSOLE_BAD, "[ERR] %s\n", why);
    return false;
}

static bool dump_key(struct key_restore *restore, const struct selected_key *key)
{
    buffer_clear(&restore->payload);
    if (selected_key_dump(key, &restore->payload) && restore->payload.size <= PAYLOAD_MAX)
        return true;
    struct buffer name = { 0 };
    console_write_key(&name, key->name);
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] The key %s is too large for RESTORE. Only a restore of the whole backup "
                  "brings it back.\n",
                  name.data);
    buffer_fini(&name);
    return false;
}

/* ---- before anything is written ---- */

static struct key_sizes sizes_of(const struct key_restore *restore, const struct selected_key *key)
{
    const struct restore_targets *targets = restore->targets;
    unsigned slot = targets_slot_of(targets, key->db, key->name);
    bool is_evictable = false;
    TARGETS_EACH(targets, target)
    {
        if (targets->is_cluster && !slot_set_has(&target->slots, slot)) continue;
        is_evictable = (key->expiry_ms != 0 || !target->state.evicts_only_volatile) &&
                       !database_set_contains(&target->state.noeviction_databases, key->db);
        break;
    }
    return (struct key_sizes){ key->memory_bytes, is_evictable ? 0 : key->memory_bytes };
}

static bool survey_key(void *context, const struct selected_key *key)
{
    struct key_restore *restore = context;
    restore->selected_count++;
    restore->has_database[key->db] = true;
    /* No payload takes twice the memory of its value. */
    if (key->memory_bytes > PAYLOAD_MAX / 2 && !dump_key(restore, key)) return false;
    struct bytes argv[] = { BYTES("EXISTS"), key->name };
    return !restore->has_limits ||
           request_batch_add(restore->batch, key->db, COUNT_OF(argv), argv, sizes_of(restore, key));
}

static bool take_existence(void *context, const struct key_request *request,
                           const struct resp_value *reply)
{
    struct key_restore *restore = context;
    if (reply->type != RESP_INTEGER) return false;
    if (reply->integer != 0) return true;
    restore->added[request->slot].all += request->sizes.all;
    restore->added[request->slot].unevictable += request->sizes.unevictable;
    return true;
}

static bool accepts_cluster(struct key_restore *restore)
{
    struct restore_targets *targets = restore->targets;
    int later_version = restore->source->survey->later_version;
    TARGETS_EACH(targets, target)
    {
        restore->has_limits |= target->state.memory_max > 0;
        if (later_version != 0 &&
            !left_out_accepts_version(restore->console, target->server, later_version))
            return false;
        if (!restore_mark_is_closed(&target->state.mark)) continue;
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] Node %s is closed for another restore. Repeat or abort that first.\n",
                      target->server->address);
        return false;
    }
    return !targets->is_cluster || targets->hides_cluster || check_pinned(&targets->run->view);
}

static bool accepts_selection(struct key_restore *restore)
{
    const struct selection_result *found = selection_result(restore->selection);
    if (restore->selected_count + found->expired_count + found->unsupported.count == 0) {
        console_print(restore->console, CONSOLE_BAD,
                      "[ERR] The backup has no such keys. If it was taken after they were deleted, "
                      "name an older one.\n");
        return false;
    }
    TARGETS_EACH(restore->targets, target)
    {
        if (found->unsupported.count == 0 || left_out_ask(target->server) == SKIPPING_ON) continue;
        left_out_refuse(restore->console, "The backup", &found->unsupported);
        return false;
    }
    left_out_warn(restore->console, "the backup", &found->unsupported);
    return true;
}

static bool count_matches(struct key_restore *restore, struct remote_node *server, uint64_t *count)
{
    char cursor[NUMBER_TEXT_MAX] = "0";
    for (bool is_good = true;;) {
        request_batch_keep_alive(restore->batch);
        struct resp_value *page = server_ask(server, "SCAN", cursor, "MATCH",
                                             restore->options->pattern, "COUNT", "1000", NULL);
        is_good = page != NULL && page->count == 2 &&
                  bytes_to_text(page->items[0].text, cursor, sizeof(cursor));
        if (is_good) *count += page->items[1].count;
        resp_value_destroy(page);
        if (!is_good || strcmp(cursor, "0") == 0) return is_good;
    }
}

/* Counts the keys of the selection that the cluster has, in the databases that are restored. With
 * `only_selects` it just makes sure that the primaries have those databases. */
static bool count_live(struct key_restore *restore, bool only_selects, uint64_t *count)
{
    const struct restore_targets *targets = restore->targets;
    const struct view *view = &targets->run->view;
    *count = 0;
    for (uint32_t db = 0; db < SELECTION_DATABASES_MAX; db++) {
        for (size_t i = 0; restore->has_database[db] && i < view->count; i++) {
            struct remote_node *server = view->servers[i];
            if (targets->is_cluster && server->self.slots.count == 0) continue;
            if (!server_select(server, db)) return false;
            if (only_selects || (targets_pin_database(targets, db) &&
                                 !slot_set_has(&server->self.slots, pinned_slot(db))))
                continue;
            if (restore->options->pattern != NULL) {
                if (!count_matches(restore, server, count)) return false;
                continue;
            }
            int64_t size = server_count(server, "DBSIZE", NULL);
            if (size < 0) return false;
            *count += (uint64_t)size;
        }
    }
    return true;
}

static bool may_mix(const struct key_restore *restore)
{
    return restore->options->adds_missing || restore->options->replaces;
}

static bool accepts_live_keys(struct key_restore *restore)
{
    uint64_t count;
    if (!count_live(restore, may_mix(restore), &count)) return false;
    if (count == 0) return true;
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] The %s already has %" PRIu64
                  " key%s%s. To keep them and add the others, use --cluster-missing. To overwrite "
                  "those that the backup has, use --cluster-replace. Or delete them first.\n",
                  restore->options->pattern != NULL ? "target" : "database", count, plural(count),
                  restore->options->pattern != NULL ? " of that pattern" : "");
    return false;
}

/* Returns the memory that the node would still use after evicting all that it may. */
static uint64_t least_memory(const struct target_state *state)
{
    double share = (double)state->memory_unevictable / (double)MAX(state->memory_counted, 1u);
    return state->memory_overhead +
           (uint64_t)(share * (double)(state->memory_counted - state->memory_overhead));
}

/* Whether eviction can make room for `added` more bytes that are not evictable themselves. If not,
 * the node would evict all that it may, and then refuse the rest of the keys. */
static bool fits_by_eviction(struct key_restore *restore, const struct remote_node *server,
                             const struct target_state *state, uint64_t added)
{
    uint64_t needed = least_memory(state) + added + state->memory_max / SLACK_PER_LIMIT +
                      (restore->targets->is_cluster ? SLOT_TABLES_BYTES : 0);
    if (needed <= state->memory_max) return true;
    char lacking[NUMBER_TEXT_MAX];
    number_print_human(needed - state->memory_max, lacking);
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] Node %s lacks about %s of maxmemory for these keys, even if it evicts all "
                  "that it may. Raise that, or add shards.\n",
                  server->address, lacking);
    return false;
}

/* At its maxmemory, a node would evict the keys of other applications, or refuse their writes. */
static bool has_room(struct key_restore *restore, struct remote_node *server)
{
    struct target_state state;
    struct key_sizes added = { 0 };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (restore->targets->is_cluster && !slot_set_has(&server->self.slots, slot)) continue;
        added.all += restore->added[slot].all;
        added.unevictable += restore->added[slot].unevictable;
    }
    if (added.all == 0) return true;
    if (!target_read_state(server, &state)) return false;
    /* The writes also fill the replication backlog. */
    uint64_t backlog =
        MIN(added.all, state.backlog_max - MIN(state.backlog_max, state.backlog_held));
    uint64_t needed = state.memory_counted + added.all + backlog;
    if (state.memory_max == 0 || needed <= state.memory_max) return true;
    if (state.can_evict && !fits_by_eviction(restore, server, &state, added.unevictable + backlog))
        return false;
    char lacking[NUMBER_TEXT_MAX];
    number_print_human(needed - state.memory_max, lacking);
    bool goes_on = state.can_evict && restore->options->says_yes;
    console_print(restore->console, goes_on ? CONSOLE_WARNING : CONSOLE_BAD,
                  "%s Node %s lacks about %s of maxmemory for these keys. %s\n",
                  goes_on ? "***" : "[ERR]", server->address, lacking,
                  goes_on           ? "It will evict keys."
                  : state.can_evict ? "Raise that, or let it evict keys with --cluster-yes."
                                    : "Raise that, or add shards.");
    return goes_on;
}

static bool check_all(struct key_restore *restore)
{
    const struct view *view = &restore->targets->run->view;
    if (!accepts_cluster(restore)) return false;
    if (selection_has_moving_slots(restore->selection) && !read_keys(restore, NULL, NULL))
        return false;
    if (!read_keys(restore, survey_key, take_existence)) return false;
    if (!accepts_selection(restore) || !accepts_live_keys(restore)) return false;
    for (size_t i = 0; i < view->count; i++)
        if (!has_room(restore, view->servers[i])) return false;
    return true;
}

/* ---- writing ---- */

/* An index belongs to its database, and a flush drops it. It comes back before the keys, so that
 * one with SKIPINITIALSCAN has them too. A pattern selects only keys. */
static void restore_indexes(struct key_restore *restore)
{
    if (restore->options->pattern != NULL) return;
    int64_t wanted = restore->options->database;
    for (struct bytes list = buffer_bytes(&restore->source->survey->indexes), text;
         index_records_next(&list, &text);) {
        struct index_record record;
        if (!index_record_parse(text, &record)) continue;
        if (wanted < 0 || wanted == record.db) {
            struct remote_node *primary = targets_owner_of(
                restore->targets, targets_slot_of(restore->targets, record.db, record.argv[0]));
            bool is_there = primary != NULL && server_select(primary, record.db) &&
                            import_index(primary, &record, text, "restored");
            restore->index_count += is_there;
            restore->skipped_index_count += !is_there;
        }
        index_record_fini(&record);
    }
}

static bool write_key(void *context, const struct selected_key *key)
{
    struct key_restore *restore = context;
    if (!dump_key(restore, key)) return false;
    char expiry[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("RESTORE"),
                            key->name,
                            bytes_of(expiry, number_print(key->expiry_ms, expiry)),
                            buffer_bytes(&restore->payload),
                            BYTES("ABSTTL"),
                            BYTES("REPLACE") };
    size_t argc = COUNT_OF(argv) - !restore->options->replaces;
    return request_batch_add(restore->batch, key->db, argc, argv, (struct key_sizes){ 0 });
}

static bool take_written(void *context, const struct key_request *request,
                         const struct resp_value *reply)
{
    struct key_restore *restore = context;
    restore->is_out_of_memory |=
        reply->type == RESP_ERROR && bytes_starts_with(reply->text, BYTES("OOM "));
    if (reply->type != RESP_ERROR)
        restore->restored_count++;
    else if (bytes_starts_with(reply->text, BYTES("BUSYKEY ")))
        restore->kept_count++;
    else
        return false;
    return true;
}

/* The selection was empty at the start, but its application may have written since. */
static bool count_mixed(struct key_restore *restore)
{
    uint64_t count;
    if (may_mix(restore)) return true;
    if (!count_live(restore, false, &count)) return false;
    restore->mixed_count = MAX(count - MIN(count, restore->restored_count), restore->kept_count);
    if (restore->mixed_count > 0)
        console_print(restore->console, CONSOLE_WARNING,
                      "*** Clients have written %" PRIu64
                      " key%s there during the restore, which the backup has not replaced.\n",
                      restore->mixed_count, plural(restore->mixed_count));
    return true;
}

static bool write_all(struct key_restore *restore)
{
    console_print(restore->console, CONSOLE_TITLE,
                  ">>> Restoring from %" PRIu64 " key%s of the backup\n", restore->selected_count,
                  plural(restore->selected_count));
    restore_indexes(restore);
    if (read_keys(restore, write_key, take_written) &&
        request_batch_await_replicas(restore->batch) && count_mixed(restore))
        return true;
    json_integer(&restore->console->result, "keys", (int64_t)restore->restored_count);
    console_print(restore->console, CONSOLE_BAD,
                  "[ERR] The restore has failed after %" PRIu64 " key%s. To finish it, %s%s.\n",
                  restore->restored_count, plural(restore->restored_count),
                  restore->is_out_of_memory ? "add memory or delete other keys, and then " : "",
                  may_mix(restore) ? "repeat it" : "repeat it with --cluster-missing");
    return false;
}

/* ---- the whole ---- */

static void print_result(const struct key_restore *restore)
{
    uint64_t expired_count = selection_result(restore->selection)->expired_count;
    size_t library_count = restore->source->survey->library_count;
    struct json *json = &restore->console->result;
    json_integer(json, "keys", (int64_t)restore->restored_count);
    json_integer(json, "expired_keys", (int64_t)expired_count);
    json_integer(json, "kept_keys", (int64_t)restore->kept_count);
    json_integer(json, "mixed_keys", (int64_t)restore->mixed_count);
    json_integer(json, "indexes", (int64_t)restore->index_count);
    json_integer(json, "skipped_indexes", (int64_t)restore->skipped_index_count);
    if (library_count > 0)
        console_print(restore->console, CONSOLE_PLAIN,
                      "Function libraries belong to no database, and were left as they are.\n");
    console_print(restore->console, CONSOLE_GOOD,
                  "[OK] Restored. Keys: %" PRIu64 " (and %" PRIu64
                  " that had expired). Live keys kept instead: %" PRIu64 "\n",
                  restore->restored_count, expired_count, restore->kept_count);
}

bool restore_keys(struct restore_targets *targets, struct backup_source *source)
{
    const struct cluster_options *options = targets->run->options;
    if (source->survey->last_database >= SELECTION_DATABASES_MAX) {
        console_print(targets->console, CONSOLE_BAD,
                      "[ERR] The backup has a database above %d, and can only be restored whole.\n",
                      SELECTION_DATABASES_MAX - 1);
        return false;
    }
    struct key_restore *restore = memory_alloc_zero(sizeof(*restore));
    restore->targets = targets;
    restore->source = source;
    restore->options = options;
    restore->console = targets->console;
    restore->selection = selection_create(
        source->survey,
        (struct key_filter){ options->database >= 0 ? options->database : ALL_DATABASES,
                             options->pattern });
    bool is_good = check_all(restore) && write_all(restore);
    if (is_good) print_result(restore);
    if (restore->batch != NULL) request_batch_destroy(restore->batch);
    selection_destroy(restore->selection);
    buffer_fini(&restore->payload);
    memory_free(restore);
    return is_good;
}
