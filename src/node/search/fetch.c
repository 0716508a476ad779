/* A new primary fetches the definitions of the other shards, and a former owner drops its own.
 *
 * A primary may lack a change: it has started empty or from old files, was promoted before the
 * change reached it, or has had no slots until now. So each compares once, by the rule of
 * search/agreement.h. It does so only when some shard has an index or a command needs to know, and
 * a cluster without search opens no connection for it. */
#include "node/search/fetch.h"

#include "base/text.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/index_copy.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/search/report.h"
#include "search/agreement.h"
#include "search/stored.h"

/* No command reaches a primary that imports its first slot key by key, so it asks this often. */
#define POLL_MS  100
#define RETRY_MS 1000

#define NAME_SHOWN_MAX 64

struct index_fetch {
    struct gather *gather; /* owned; NULL: no fetch runs */
    bool would_settle;     /* this node has had slots since the running fetch began */
    bool is_outdated;      /* the running fetch must be repeated */
    bool is_settled;
    bool is_asked; /* a command waits */
    bool has_failed;
    bool needs_review; /* something may have changed since the last turn */
    time_ms next_ms;   /* no fetch begins earlier */
};

static struct index_fetch *fetch_of(const struct node *node)
{
    return node->index_fetch;
}

static bool has_slots(const struct node *node)
{
    return cluster_peer_slot_count(node->cluster, 0) > 0;
}

static bool may_write_stream(const struct node *node)
{
    return node->has_begun && !node_is_replica(node) && !node_is_loading(node) &&
           !node->is_stopping && !engine_stream_is_paused(node->engine) &&
           !engine_is_paused(node->engine);
}

/* ---- Definitions that this node must not keep ---- */

static bool has_lost_database(const struct node *node, uint32_t db)
{
    if (!keyspace_is_pinned(node->keyspace, db) || keyspace_count(node->keyspace, db) > 0)
        return false;
    return cluster_slot_owners(node->cluster)[pinned_slot(db)] > 0 &&
           slot_jobs_with_slot(&node->migrations->jobs.imports, pinned_slot(db)) == NULL;
}

static bool is_spare(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.is_primary && !status.is_owner && status.size > 0 && !node_has_keys(node) &&
           !status.import_or_migration_open && !slot_jobs_run(&node->migrations->jobs);
}

/* No command keeps these up to date, so they would come back with the next slot. */
static void drop_unowned(struct node *node)
{
    if (is_spare(node)) {
        /* With its time, an empty catalog would tell other shards that all indexes were dropped. */
        indexes_set_time(node, NULL, 0);
        indexes_drop_all(node, NULL);
    }
    for (size_t i = catalog_count(node->catalog); i-- > 0;) {
        struct catalog_entry *entry = catalog_at(node->catalog, i);
        if (!has_lost_database(node, catalog_db(entry))) continue;
        indexes_propagate_drop(node, NULL, entry);
        catalog_drop(node->catalog, entry);
    }
}

/* ---- Fetching ---- */

/* Each shard of a standby has its definitions from its own stream, at its own age. */
static bool can_fetch(const struct node *node)
{
    if (!engine_permit(node->engine)->is_sharded || node_is_replica(node) || node->is_standby)
        return false;
    return (has_slots(node) || node->migrations->arriving_count > 0) &&
           !members_lack_search(node, true);
}

static bool is_search_in_use(const struct node *node)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++)
        if (cluster_peer_has_indexes(node->cluster, i)) return true;
    return indexes_exist(node);
}

bool indexes_are_settled(const struct node *node)
{
    return fetch_of(node)->is_settled;
}

const char *indexes_why_unknown(const struct call *call)
{
    const struct node *node = node_of(call);
    struct index_fetch *fetch = fetch_of(node);
    if (keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db)) return NULL;
    if (fetch->is_settled || !can_fetch(node)) return NULL;
    fetch->is_asked = fetch->needs_review = true;
    fetch->next_ms = MIN(fetch->next_ms, node->clock.now_ms + POLL_MS);
    return fetch->has_failed ? "a new primary cannot fetch the definitions of indexes; its log "
                               "says why, such as a missing cluster-secret"
                             : "a new primary is fetching the definitions of indexes";
}

bool indexes_are_awaited(struct call *call)
{
    const char *why = indexes_why_unknown(call);
    if (why != NULL) gather_send_back(call, why);
    return why != NULL;
}

void indexes_note_change(struct node *node)
{
    fetch_of(node)->is_outdated = true;
}

void indexes_adopt_time(struct call *call, int64_t time)
{
    /* A time vouches for all definitions, and a node that is not settled may lack some. */
    struct node *node = node_of(call);
    if (indexes_are_settled(node) && time > indexes_time(node)) indexes_set_time(node, call, time);
}

void indexes_advance_time(struct call *call, int64_t after)
{
    indexes_adopt_time(call, indexes_next_time(call, after));
}

static void begin(struct node *node, struct index_fetch *fetch)
{
    struct bytes argv[] = { BYTES("FT._INDEXES"), BYTES("ALL") };
    fetch->gather = gather_create(
        node, &(struct gather_request){ .reach = GATHER_PRIMARIES, .argv = argv, .argc = 2 });
    fetch->would_settle = has_slots(node);
    fetch->is_outdated = false;
}

struct merge {
    struct node *node;
    const struct gather *gather;
    int64_t change_count;
    struct buffer first_name; /* quoted */
};

static bool is_owner(void *context, size_t shard, struct bytes name)
{
    const struct merge *merge = context;
    if (shard >= gather_part_count(merge->gather)) return false;
    struct gather_part part = gather_part_at(merge->gather, shard);
    ptrdiff_t owner = cluster_slot_owners(merge->node->cluster)[key_slot(name)];
    return owner > 0 &&
           node_id_equal(cluster_peer_id(merge->node->cluster, (size_t)owner), &part.member);
}

static void take(void *context, const struct index_record *record)
{
    struct merge *merge = context;
    if (keyspace_is_pinned(merge->node->keyspace, record->db)) return;
    if (!indexes_take_logged(merge->node, NULL, record) || merge->change_count++ > 0) return;
    struct bytes name = record->argv[0];
    text_append_quoted(&merge->first_name, bytes_of(name.data, MIN(name.size, NAME_SHOWN_MAX)));
}

static void merge_reports(struct node *node, const struct gather *gather)
{
    size_t count = gather_part_count(gather);
    struct shard_indexes *shards = memory_alloc_zero((count + 1) * sizeof(*shards));
    for (size_t i = 0; i < count; i++) {
        struct index_report report = report_at(gather, i);
        if (!gather_part_at(gather, i).is_myself)
            shards[i] = (struct shard_indexes){ .list = report.list,
                                                .time = report.time,
                                                .is_settled = report.is_settled };
    }
    struct buffer own = { 0 };
    stored_write_all(node->catalog, &own);
    shards[count] = (struct shard_indexes){ .list = buffer_bytes(&own),
                                            .time = indexes_time(node),
                                            .is_myself = true };
    struct merge merge = { .node = node, .gather = gather };
    int64_t time = index_agreement_find(shards, count + 1,
                                        &(struct agreement_calls){ &merge, is_owner, take });
    indexes_set_time(node, NULL, time);
    if (merge.change_count > 0)
        node_emit(node, EVENT_INDEXES_FETCHED, .count = merge.change_count,
                  .quote = buffer_bytes(&merge.first_name));
    buffer_fini(&merge.first_name);
    buffer_fini(&own);
    memory_free(shards);
}

static void finish(struct node *node, struct index_fetch *fetch)
{
    struct buffer error = { 0 };
    if (reports_have_failed(fetch->gather, &error)) {
        buffer_append_byte(&error, '\0');
        if (!fetch->has_failed)
            node_emit(node, EVENT_INDEXES_NOT_FETCHED, .cause = error.data,
                      .is_cause_private = true);
        fetch->has_failed = true;
        fetch->next_ms = node->clock.now_ms + RETRY_MS;
    } else if (!fetch->is_outdated && can_fetch(node)) {
        merge_reports(node, fetch->gather);
        fetch->is_settled = fetch->would_settle;
        fetch->is_asked = fetch->has_failed = false;
        fetch->next_ms = has_slots(node) ? 0 : node->clock.now_ms + POLL_MS;
    }
    buffer_fini(&error);
    gather_destroy(fetch->gather);
    fetch->gather = NULL;
}

static bool has_ended(const struct index_fetch *fetch)
{
    return fetch->gather != NULL && gather_state(fetch->gather) != GATHER_WAITS;
}

static void fetch_turn(struct node *node)
{
    if (node->cluster == NULL) return;
    struct index_fetch *fetch = fetch_of(node);
    if (!fetch->needs_review && !has_ended(fetch)) return;
    const struct permit *permit = engine_permit(node->engine);
    /* A restore gives the shards their indexes one after another. */
    bool may_change = may_write_stream(node) && !restore_mark_is_closed(&permit->restore_mark);
    if (may_change && (indexes_exist(node) || indexes_time(node) > 0)) drop_unowned(node);
    /* A primary that does not serve yet may still be comparing its offset with its replicas'. */
    may_change &= permit->not_serving == NULL;
    fetch->is_outdated |= !may_change;
    if (has_ended(fetch)) finish(node, fetch);
    fetch->needs_review = false;
    if (fetch->is_settled || fetch->gather != NULL || node->clock.now_ms < fetch->next_ms) return;
    if (may_change && (fetch->is_asked || is_search_in_use(node)) && can_fetch(node))
        begin(node, fetch);
}

static void review(struct node *node)
{
    if (node->cluster == NULL) return;
    struct index_fetch *fetch = fetch_of(node);
    bool follows = node_is_replica(node) || node->is_standby;
    if (follows || !has_slots(node)) fetch->is_settled = fetch->would_settle = false;
    if (follows) *fetch = (struct index_fetch){ .gather = fetch->gather, .is_outdated = true };
    fetch->needs_review = !node_is_replica(node);
}

static void fetch_slots_changed(struct node *node, struct permit *permit)
{
    review(node);
}

static time_ms fetch_deadline(const struct node *node)
{
    if (node->cluster == NULL) return TIME_NEVER;
    const struct index_fetch *fetch = fetch_of(node);
    bool is_due = has_ended(fetch) || (fetch->is_asked && fetch->needs_review);
    return is_due ? node->clock.now_ms + 1 : TIME_NEVER;
}

/* A backfill over fewer keys ends too soon to be worth telling the other nodes. */
#define LONG_BACKFILL_KEYS 1000

static bool has_long_backfill(const struct node *node)
{
    if (catalog_lag(node->catalog)->backfill_count == 0) return false;
    size_t key_count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++)
        key_count += keyspace_count(node->keyspace, db);
    return key_count >= LONG_BACKFILL_KEYS;
}

static void fetch_add_facts(const struct node *node, struct cluster_facts *facts,
                            const struct cluster_facts *told)
{
    facts->has_indexes = indexes_exist(node);
    facts->builds_indexes = node_is_replica(node) && has_long_backfill(node);
}

static void fetch_destroy(struct node *node)
{
    gather_destroy(fetch_of(node)->gather);
}

const struct service index_fetch_service = {
    .name = "index_fetch",
    SERVICE_FIELD(index_fetch),
    .destroy = fetch_destroy,
    .turn[PHASE_CRON] = review,
    .turn[PHASE_KEYSPACE] = fetch_turn,
    .deadline = fetch_deadline,
    .role_changed = review,
    .slots_changed = fetch_slots_changed,
    .add_facts = fetch_add_facts,
};
