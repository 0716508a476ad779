/* CLUSTER HEALTH and INDEXES, and the fields of CLUSTER INFO that report the cluster's health. */
#include "admin/cluster_health.h"

#include "admin/info.h"
#include "cluster/recovery_view.h"
#include "cluster/view.h"
#include "index_format/share.h"
#include "node/bus/health_watch.h"
#include "node/core/state.h"
#include "node/search/commands.h"
#include "search/stored.h"

static void reply_text_field(struct call *call, const char *name, const char *text)
{
    reply_text(call, name);
    reply_text(call, text);
}

/* Replies with a field's name and the text in the buffer, and empties the buffer. */
static void reply_buffer_field(struct call *call, const char *name, struct buffer *text)
{
    reply_text(call, name);
    reply_bytes(call, text->size > 0 ? buffer_bytes(text) : BYTES(""));
    buffer_fini(text);
}

static void reply_integer_field(struct call *call, const char *name, int64_t number)
{
    reply_text(call, name);
    reply_integer(call, number);
}

static void print_slots(const struct cluster *cluster, const struct health_problem *problem,
                        struct buffer *into)
{
    ptrdiff_t slots = problem->slots;
    struct slot_set set = { { 0 } };
    if (slots >= 0) set = *cluster_peer_slots(cluster, (size_t)slots);
    if (slots == SLOTS_ALL) slot_set_fill(&set, 0, SLOT_COUNT, true);
    for (unsigned slot = 0; slots == SLOTS_UNASSIGNED && slot < SLOT_COUNT; slot++)
        if (cluster_slot_owners(cluster)[slot] < 0) slot_set_add(&set, slot);
    health_print_slots(problem->lost != NULL ? problem->lost : &set, SLOT_COUNT, into);
}

static void reply_problem(struct call *call, const struct health_problem *problem)
{
    const struct node *node = node_of(call);
    struct buffer text = { 0 };
    reply_map(call, 8);
    reply_text_field(call, "kind", problem_kind_name(problem->kind));
    reply_integer_field(call, "refuses", problem->refuses);
    print_slots(node->cluster, problem, &text);
    reply_buffer_field(call, "slots", &text);
    reply_text(call, "node");
    const char *id = problem->awaited.id != NULL ? problem->awaited.id : problem->node.id;
    if (id == NULL)
        reply_null(call);
    else
        reply_bytes(call, bytes_of(id, NODE_ID_SIZE));
    problem_print_reason(problem, &text);
    reply_buffer_field(call, "reason", &text);
    reply_integer_field(call, "since", health_watch_wall_ms(node, problem->since_ms));
    reply_text(call, "until");
    if (problem->until_ms == TIME_NEVER)
        reply_null(call);
    else
        reply_integer(call, health_watch_wall_ms(node, problem->until_ms));
    reply_text_field(call, "remedy", problem_remedy(problem));
}

static void reply_copy(struct call *call)
{
    static const char *const waits[RECOVERY_REASON_COUNT] = {
        [RECOVERY_NONE] = "none",
        [RECOVERY_NEEDS_QUORUM] = "needs-quorum",
        [RECOVERY_AWAITS_LOADING] = "awaits-loading",
        [RECOVERY_AWAITS_NODE] = "awaits-node",
        [RECOVERY_DATA_LOST] = "data-lost",
        [RECOVERY_NO_FAILOVER] = "no-failover",
        [RECOVERY_PROMOTES] = "promotes",
    };
    const struct node *node = node_of(call);
    struct position position;
    if (node_is_loading(node) || !cluster_own_position(node->cluster, &position)) {
        reply_null(call);
        return;
    }
    struct recovery_wait wait = cluster_recovery_wait(node->cluster);
    reply_map(call, 9);
    reply_integer_field(call, "exists", position.exists);
    reply_integer_field(call, "has-keys", position.has_keys);
    reply_integer_field(call, "diverged", position.has_diverged);
    reply_integer_field(call, "epoch", (int64_t)position.epoch.config_epoch);
    reply_integer_field(call, "restart", (int64_t)position.epoch.restart_ms);
    reply_text(call, "history");
    reply_bytes(call, bytes_of(position.history_id,
                               strnlen(position.history_id, sizeof(position.history_id))));
    reply_integer_field(call, "offset", (int64_t)position.offset);
    reply_text_field(call, "wait", waits[wait.reason]);
    reply_text(call, "wait-ms");
    if (wait.reason == RECOVERY_NONE || wait.until_ms == TIME_NEVER)
        reply_null(call);
    else
        reply_integer(call, MAX(wait.until_ms - node->clock.now_ms, 0));
}

void cluster_run_indexes(struct call *call)
{
    const struct node *node = node_of(call);
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (size_t at = 0; at < catalog_count(node->catalog); at++) {
        const struct catalog_entry *entry = catalog_at(node->catalog, at);
        if (!index_may_be_named(call, entry)) continue;
        count++;
        struct index_share share = stored_share(entry, node->keyspace);
        const char *const names[] = { "db", "pinned", "documents", "bytes", "digest" };
        const uint64_t values[] = { share.db, share.is_pinned, share.document_count, share.bytes,
                                    share.digest };
        reply_map(call, 1 + COUNT_OF(names));
        struct buffer name = { 0 };
        index_name_shorten(share.name, &name);
        reply_buffer_field(call, "name", &name);
        for (size_t i = 0; i < COUNT_OF(names); i++) {
            reply_text(call, names[i]);
            reply_integer(call, (int64_t)values[i]);
        }
    }
    resp_end_array(call->writer, mark, count);
}

void cluster_run_health(struct call *call)
{
    struct health health;
    health_watch_judge(node_of(call), &health);
    struct buffer summary = { 0 };
    health_print_summary(&health, &summary);
    reply_map(call, 4);
    reply_text_field(call, "state", health_state_name(health.state));
    reply_buffer_field(call, "summary", &summary);
    reply_text(call, "problems");
    reply_array(call, health.problem_count);
    for (size_t i = 0; i < health.problem_count; i++) reply_problem(call, &health.problems[i]);
    reply_text(call, "copy");
    reply_copy(call);
    health_fini(&health);
}

void info_health(const struct health *health, struct info_sink *sink)
{
    const char *kind =
        health->problem_count > 0 ? problem_kind_name(health->problems->kind) : "none";
    /* clang-format off */
    const struct info_row rows[] = {
        { "eir_health", TEXT(health_state_name(health->state)), INT(health->state),
          GAUGE("eir_health",
                "The state in CLUSTER HEALTH: serving (0), at-risk (1), partly-down (2) or down "
                "(3)") },
        { "eir_health_problem", TEXT(kind), INT(1), .label = { "kind", kind },
          GAUGE("eir_health_problem", "The kind of the worst problem in CLUSTER HEALTH, or none") },
        { "eir_slots_refused", INT(health->slots_refused),
          GAUGE("eir_slots_refused", "Slots of the cluster that are not served now") },
        { "eir_data_losses", INT(health->loss_count),
          GAUGE("eir_data_losses", "Losses of data in the last day that nobody has acknowledged") },
    };
    /* clang-format on */
    info_add(sink, rows, COUNT_OF(rows));
}
