/* Stores and replicates the definitions of search indexes.
 *
 * Valkey and releases before 0.6 pass over the records, so as replicas they get all keys and no
 * index. Once upgraded, such a replica has the right offset, and still no index. A primary
 * therefore repeats its indexes in the stream after each sync. That costs little, since a record
 * changes nothing on a node that has its index. */
#include "node/core/indexes.h"

#include "base/text.h"
#include "index_format/time.h"
#include "node/core/events.h"
#include "node/core/index_mirror.h"
#include "node/core/state.h"
#include "persist/snapshot.h"
#include "repl/primary.h"
#include "search/foreign.h"
#include "search/stored.h"

#define NAME_SHOWN_MAX 64

struct indexes {
    struct buffer list; /* the records that the last snapshot has borrowed for its header */
    int64_t time;       /* see index_format/time.h */
    bool owes_repeat;
    bool has_warned; /* the log names the present replicas that take no index */
    struct index_mirror mirror;
};

static struct indexes *indexes_of(const struct node *node)
{
    return service_state(node, &indexes_service);
}

bool indexes_exist(const struct node *node)
{
    return catalog_count(node->catalog) > 0;
}

/* ---- Replicas that take no index ---- */

static bool may_lack_search(const struct follower_view *view)
{
    return view->may_lack_types;
}

static void warn_if_lacking(void *node, const struct follower_view *view)
{
    if (may_lack_search(view) && !index_mirror_serves(node, view))
        node_emit(node, EVENT_REPLICA_LACKS_INDEXES,
                  .node = { .host = view->ip, .port = view->port });
}

static void warn_once(struct node *node)
{
    struct indexes *indexes = indexes_of(node);
    if (!indexes->has_warned)
        primary_each(node->primary, node->clock.now_ms, warn_if_lacking, node);
    indexes->has_warned = true;
}

void indexes_note_replica(struct node *node, const struct follower *follower)
{
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    indexes_of(node)->mirror.awaits_sync |=
        index_mirror_serves(node, &view) && view.state != FOLLOWER_ONLINE;
    indexes_of(node)->has_warned &= indexes_exist(node);
    if (!indexes_exist(node)) return;
    warn_if_lacking(node, &view);
    indexes_of(node)->owes_repeat |= !may_lack_search(&view);
}

/* ---- Propagating ---- */

static void propagate_word(struct node *node, struct call *call, const struct buffer *word)
{
    struct bytes argv[] = { BYTES("PING"), buffer_bytes(word) };
    /* The record names its database, so it needs no SELECT. */
    if (call != NULL)
        call_propagate_in(call, -1, COUNT_OF(argv), argv);
    else
        engine_propagate(node->engine, -1, COUNT_OF(argv), argv);
}

static void propagate(struct node *node, struct call *call, const struct catalog_entry *entry,
                      enum index_verb verb)
{
    struct buffer word = { 0 };
    buffer_append_text(&word, INDEX_RECORD_PREFIX);
    stored_write(entry, verb, &word);
    propagate_word(node, call, &word);
    buffer_fini(&word);
}

void indexes_propagate_record(struct node *node, struct call *call,
                              const struct index_record *record)
{
    struct buffer word = { 0 };
    buffer_append_text(&word, INDEX_RECORD_PREFIX);
    index_record_write(record, &word);
    keyspace_dirty_add(node->keyspace, 1);
    propagate_word(node, call, &word);
    buffer_fini(&word);
    if (record->verb != INDEX_DROP) warn_once(node);
}

void indexes_propagate(struct node *node, struct call *call, const struct catalog_entry *entry)
{
    keyspace_dirty_add(node->keyspace, 1);
    propagate(node, call, entry, INDEX_SET);
    warn_once(node);
}

void indexes_propagate_drop(struct node *node, struct call *call, const struct catalog_entry *entry)
{
    keyspace_dirty_add(node->keyspace, 1);
    propagate(node, call, entry, INDEX_DROP);
}

void indexes_propagate_loaded(struct node *node, struct call *call,
                              const struct catalog_entry *entry)
{
    keyspace_dirty_add(node->keyspace, 1);
    propagate(node, call, entry, INDEX_LOAD);
    warn_once(node);
}

static void propagate_time(struct node *node, struct call *call)
{
    struct buffer word = { 0 };
    buffer_append_text(&word, INDEX_RECORD_PREFIX);
    index_time_write(indexes_time(node), &word);
    propagate_word(node, call, &word);
    buffer_fini(&word);
}

int64_t indexes_time(const struct node *node)
{
    return indexes_of(node)->time;
}

void indexes_set_time(struct node *node, struct call *call, int64_t time)
{
    if (time == indexes_time(node)) return;
    indexes_of(node)->time = time;
    keyspace_dirty_add(node->keyspace, 1);
    propagate_time(node, call);
}

int64_t indexes_next_time(const struct call *call, int64_t after)
{
    int64_t last = MAX(after, indexes_time(node_of(call)));
    return MAX(call->wall_ms, last < INT64_MAX ? last + 1 : last);
}

void indexes_note_restore(struct call *call)
{
    struct node *node = node_of(call);
    if (indexes_time(node) > 0) indexes_set_time(node, call, indexes_next_time(call, 0));
}

void indexes_propagate_all(struct node *node, struct call *call)
{
    for (size_t i = 0; i < catalog_count(node->catalog); i++)
        propagate(node, call, catalog_at(node->catalog, i), INDEX_LOAD);
    if (indexes_time(node) > 0) propagate_time(node, call);
}

void indexes_drop_all(struct node *node, struct call *call)
{
    while (indexes_exist(node)) {
        struct catalog_entry *entry = catalog_at(node->catalog, catalog_count(node->catalog) - 1);
        indexes_propagate_drop(node, call, entry);
        catalog_drop(node->catalog, entry);
    }
}

/* A replica cannot add to the stream that it passes on. Its own replicas get the records when it
 * resumes, or by a full sync. */
static void repeat_if_owed(struct node *node)
{
    struct indexes *indexes = indexes_of(node);
    bool mirrors = node->config->search.peers_have_module;
    if (!mirrors && indexes->mirror.sent.size > 0) index_mirror_fini(&indexes->mirror);
    if (!mirrors && !indexes->owes_repeat) return;
    if (engine_stream_is_paused(node->engine) || engine_is_paused(node->engine)) return;
    bool may_write =
        !node_is_replica(node) && !node->is_standby && !node->is_stopping && !node_is_loading(node);
    if (may_write && indexes->owes_repeat) indexes_propagate_all(node, NULL);
    indexes->owes_repeat = false;
    if (may_write && mirrors)
        index_mirror_update(&indexes->mirror, node);
    else
        index_mirror_fini(&indexes->mirror);
}

/* ---- Applying ---- */

/* The records that could not be applied. Only the first is named, however many a file has. */
struct failures {
    int64_t count;
    struct buffer name;
    struct search_error error;
};

static void add_failure(struct failures *failures, struct bytes name,
                        const struct search_error *error)
{
    if (failures->count++ > 0) return;
    text_append_quoted(&failures->name, bytes_of(name.data, MIN(name.size, NAME_SHOWN_MAX)));
    failures->error = *error;
}

static void apply(struct node *node, struct bytes text, struct failures *failures)
{
    int64_t time;
    if (index_time_parse(text, &time)) {
        indexes_of(node)->time = time;
        return;
    }
    struct search_error error = { INDEX_RECORD_UNREADABLE };
    struct index_record record = { 0 };
    bool is_parsed = index_record_parse(text, &record);
    bool is_applied = is_parsed && stored_apply(node->catalog, node->keyspace, &record, &error);
    if (!is_applied) add_failure(failures, is_parsed ? record.argv[0] : BYTES("?"), &error);
    index_record_fini(&record);
}

static void log_failures(struct node *node, struct failures *failures)
{
    if (failures->count > 0)
        node_emit(node, EVENT_INDEXES_DROPPED, .count = failures->count,
                  .quote = buffer_bytes(&failures->name), .cause = failures->error.text,
                  .is_cause_private = true);
    buffer_fini(&failures->name);
}

void indexes_replay(const struct call *call, struct bytes text)
{
    struct node *node = node_of(call);
    struct failures failures = { 0 };
    apply(node, text, &failures);
    log_failures(node, &failures);
    keyspace_dirty_add(node->keyspace, 1);
}

bool indexes_replay_foreign(const struct call *call)
{
    struct node *node = node_of(call);
    struct failures failures = { 0 };
    struct foreign_loss loss = { 0 };
    enum foreign_outcome outcome = foreign_apply(
        node->catalog, node->keyspace, (uint32_t)call->session->db, call->argv, call->argc, &loss);
    if (outcome == FOREIGN_DROPPED) add_failure(&failures, buffer_bytes(&loss.name), &loss.error);
    log_failures(node, &failures);
    buffer_fini(&loss.name);
    if (outcome != FOREIGN_UNKNOWN) keyspace_dirty_add(node->keyspace, 1);
    return outcome != FOREIGN_UNKNOWN;
}

void indexes_add(struct node *node, struct bytes list)
{
    struct failures failures = { 0 };
    for (struct bytes text; index_records_next(&list, &text);) apply(node, text, &failures);
    log_failures(node, &failures);
}

void indexes_replace(struct node *node, struct bytes list)
{
    while (indexes_exist(node))
        catalog_drop(node->catalog, catalog_at(node->catalog, catalog_count(node->catalog) - 1));
    indexes_of(node)->time = 0;
    indexes_add(node, list);
}

/* ---- The service ---- */

static void indexes_write_aux(const struct node *node, struct snapshot_options *options,
                              bool is_streamed)
{
    struct buffer *list = &indexes_of(node)->list;
    buffer_trim(list, 0);
    stored_write_all(node->catalog, list);
    if (indexes_time(node) > 0) {
        struct buffer text = { 0 };
        index_time_write(indexes_time(node), &text);
        index_records_add(list, buffer_bytes(&text));
        buffer_fini(&text);
    }
    options->indexes = buffer_bytes(list);
}

static void indexes_read_aux(struct node *node, const struct snapshot_result *result,
                             bool is_full_sync)
{
    indexes_replace(node, buffer_bytes(&result->indexes));
}

static void indexes_destroy(struct node *node)
{
    buffer_fini(&indexes_of(node)->list);
    index_mirror_fini(&indexes_of(node)->mirror);
}

const struct service indexes_service = {
    .name = "indexes",
    .size = sizeof(struct indexes),
    .destroy = indexes_destroy,
    .turn[PHASE_KEYSPACE] = repeat_if_owed,
    .write_aux = indexes_write_aux,
    .read_aux = indexes_read_aux,
};
