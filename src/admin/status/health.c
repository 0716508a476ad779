/* Chooses the problem that the status page shows at its top, from a table of possible problems, the
 * worst first.
 *
 * cluster/health.c decides whether a cluster serves. The other problems are found in statistics
 * that only the page asks for, and also apply to a server without a cluster. */
#include "admin/status/internal.h"

#include "base/ensure.h"

/* A replica counts as lagging if its last acknowledgement is older than this. By then it has missed
 * five. */
#define ACK_AGE_MAX_MS 5000
#define FULL_PERCENT   90
/* The limit of the alert EirStandbyBehind. */
#define STANDBY_AGE_MAX_MS 30000

void status_print_address(const struct status *status, const struct status_node *node,
                          struct buffer *into)
{
    const char *host = status_text_at(status, node->host);
    buffer_printf(into, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, node->port);
}

static void say_node(const struct status *status, const struct status_node *node,
                     struct buffer *summary)
{
    if (node->name == 0 && node->host == 0) {
        buffer_append_text(summary, node == status->nodes ? "This node" : "A node");
        return;
    }
    buffer_append_text(summary, "Node ");
    if (node->name != 0)
        buffer_append_text(summary, status_text_at(status, node->name));
    else
        status_print_address(status, node, summary);
}

/* ---- findings about single nodes ---- */

typedef bool (*node_test)(const struct status_node *node);

static bool is_missing(const struct status_node *node)
{
    return node->condition >= CONDITION_UNREACHABLE;
}

static bool is_missing_owner(const struct status_node *node)
{
    return is_missing(node) && node->slot_count > 0;
}

static bool has_no_stream(const struct status_node *node)
{
    return node->stats.stream == STREAM_DOWN && !node->stats.is_loading;
}

static bool lags(const struct status_node *node)
{
    return node->has_lag && node->lag.ack_age_ms > ACK_AGE_MAX_MS;
}

/* Of other replicas, and of nodes of 0.6, only the policy and the memory in use are known. */
bool status_is_full(const struct status_node *node)
{
    if (node->is_nearly_full) return true;
    const struct node_stats *stats = &node->stats;
    return !stats->evicts && stats->maxmemory_bytes > 0 &&
           stats->used_bytes >= stats->maxmemory_bytes / 100 * FULL_PERCENT;
}

static bool cannot_save(const struct status_node *node)
{
    return bytes_starts_with(bytes_text(node->stats.problem), BYTES("MISCONF"));
}

static bool is_loading(const struct status_node *node)
{
    return node->stats.is_loading;
}

static bool syncs(const struct status_node *node)
{
    return node->stats.stream == STREAM_SYNCING;
}

static bool has_no_standby_link(const struct status_node *node)
{
    return node->stats.standby.state == STANDBY_DOWN;
}

static bool has_stopped_standby(const struct status_node *node)
{
    return standby_state_of(&node->stats.standby) == STANDBY_STOPPED;
}

static bool has_old_standby(const struct status_node *node)
{
    const struct standby_stats *standby = &node->stats.standby;
    return standby->state != STANDBY_NO_LINK && standby->age_ms > STANDBY_AGE_MAX_MS;
}

static bool syncs_standby(const struct status_node *node)
{
    const struct standby_stats *standby = &node->stats.standby;
    return standby->state == STANDBY_RESHAPING || standby->state == STANDBY_SYNCING;
}

/* ---- findings about the whole: each says its sentence, or returns false ---- */

static bool say_loading(const struct status *status, struct buffer *summary)
{
    buffer_append_text(summary, status_text_at(status, status->loading));
    return status->loading != 0;
}

static bool say_verdict(const struct status *status, enum health_state least,
                        struct buffer *summary)
{
    if (status->cluster == NULL || status->cluster->verdict.state < least) return false;
    buffer_append_text(summary, status_text_at(status, status->cluster->verdict.summary));
    return true;
}

static bool say_forming(const struct status *status, struct buffer *summary)
{
    return status->cluster != NULL && status->cluster->verdict.is_forming &&
           say_verdict(status, HEALTH_DOWN, summary);
}

static bool say_outage(const struct status *status, struct buffer *summary)
{
    return say_verdict(status, HEALTH_PARTLY_DOWN, summary);
}

static bool say_risk(const struct status *status, struct buffer *summary)
{
    return say_verdict(status, HEALTH_AT_RISK, summary);
}

/* Finds a primary that refuses requests and, in a cluster, owns slots. A replica or a spare that
 * does not serve yet is no outage. */
static const struct status_node *find_refusing(const struct status *status)
{
    for (size_t i = 0; i < status->node_count; i++) {
        const struct status_node *node = &status->nodes[i];
        bool is_needed = status->cluster == NULL || node->slot_count > 0;
        if (node->stats.problem[0] != 0 && is_needed && node->role != ROLE_REPLICA) return node;
    }
    return NULL;
}

static bool say_refusal(const struct status *status, struct buffer *summary)
{
    const struct status_node *node = find_refusing(status);
    if (node == NULL) return false;
    say_node(status, node, summary);
    buffer_printf(summary, " refuses writes: %s", node->stats.problem);
    return true;
}

static bool say_yielding(const struct status *status, struct buffer *summary)
{
    if (!status->pair.is_yielding) return false;
    buffer_append_text(summary, "This cluster is handing the active role to the other site");
    return true;
}

static bool say_no_contact(const struct status *status, struct buffer *summary)
{
    for (size_t i = 0; i < status->node_count; i++) {
        const char *error = status->nodes[i].stats.standby.contact_error;
        if (error[0] == 0) continue;
        buffer_printf(summary, "There is no contact with the other site: %s", error);
        return true;
    }
    return false;
}

static bool say_shape_missed(const struct status *status, struct buffer *summary)
{
    const struct status_cluster *cluster = status->cluster;
    if (cluster == NULL || !cluster->has_plan) return false;
    if (cluster->plan_state != SHAPE_DEGRADED && cluster->plan_state != SHAPE_WAITING) return false;
    buffer_printf(summary, "The cluster is not in its wanted shape: %s",
                  status_text_at(status, cluster->plan_reason));
    return true;
}

static bool say_moves(const struct status *status, struct buffer *summary)
{
    unsigned count = 0;
    for (size_t i = 0; i < status->node_count; i++)
        for (unsigned at = 0; at < status->nodes[i].stats.move_count; at++)
            count += status->nodes[i].stats.moves[at].slot_count;
    if (count > 0)
        buffer_printf(summary, "%u %s moving", count, count == 1 ? "slot is" : "slots are");
    return count > 0;
}

static bool say_shape_changing(const struct status *status, struct buffer *summary)
{
    const struct status_cluster *cluster = status->cluster;
    if (cluster == NULL || !cluster->has_plan || cluster->plan_state == SHAPE_OK) return false;
    buffer_append_text(summary, cluster->plan_state == SHAPE_PAUSED
                                    ? "All nodes are up, and the planner is paused"
                                    : "The cluster is changing its shape");
    return true;
}

static bool say_indexes(size_t count, const char *what, struct buffer *summary)
{
    if (count > 0)
        buffer_printf(summary, "%zu search %s %s", count, count == 1 ? "index is" : "indexes are",
                      what);
    return count > 0;
}

static bool say_split_indexes(const struct status *status, struct buffer *summary)
{
    return say_indexes(status->indexes.split_count, "missing or different at some shard", summary);
}

/* A paused index needs no finding: its node refuses writes, which is worse and has the same cure.
 */
static bool say_building_indexes(const struct status *status, struct buffer *summary)
{
    return say_indexes(status->indexes.building_count, "being built", summary);
}

static bool say_unreported(const struct status *status, struct buffer *summary)
{
    size_t count = 0;
    for (size_t i = 0; i < status->node_count; i++)
        count += !status->nodes[i].has_stats && !status->nodes[i].is_handshake;
    if (status->cluster == NULL || count == 0) return false;
    buffer_printf(summary, "All nodes are up, but %zu of them %s not report on %s health", count,
                  count == 1 ? "does" : "do", count == 1 ? "its" : "their");
    return true;
}

/* ---- the table ---- */

static const char start_node[] = "Start what has stopped, or repair the network";
static const char check_site[] = "Check the other site, the network to it, and standby-auth";
static const char ask_standby[] = "Run eir-cli --cluster standby status for the reason";

static struct judgement judge_refusal(const struct status_node *node)
{
    ensure(node != NULL);
    return (struct judgement){ LEVEL_CRITICAL, refusal_remedy(node->stats.problem),
                               node->refusing_wall_ms };
}

static const struct finding {
    enum health_level level;
    /* Advice for the operator. If NULL, the advice comes from the cluster's health verdict, or from
     * the reason why a node refuses requests. */
    const char *remedy;
    bool (*say)(const struct status *status, struct buffer *summary);
    /* The test that finds the nodes with this health problem; used if `say` is NULL. The status
     * page describes these nodes by the text `one` or `several`, depending on their number. */
    node_test test;
    const char *one, *several;
} findings[] = {
    /* clang-format off */
    /* The status page reports that this node is loading data before any other finding, because a
     * loading node's view of the other nodes is out of date. */
    { LEVEL_CHANGING, "Wait: this ends by itself",
      .say = say_loading },
    { LEVEL_CHANGING, NULL, .say = say_forming },
    { LEVEL_CRITICAL, NULL, .say = say_outage },
    { LEVEL_CRITICAL, NULL, .say = say_refusal },
    { LEVEL_CRITICAL, start_node, NULL, is_missing_owner, "has slots and does not answer",
      "have slots and do not answer" },
    { LEVEL_CRITICAL, "If that lasts, restore the contact between the sites, or promote one",
      .say = say_yielding },
    { LEVEL_CRITICAL, "Promote the standby, or let it follow: eir-cli --cluster standby status "
      "says how", NULL, has_stopped_standby, "has a shard whose standby keeps lost writes",
      "have shards whose standbys keep lost writes" },
    { LEVEL_WARNING, "Repeat the command that made or last changed the index, or drop it",
      .say = say_split_indexes },
    { LEVEL_WARNING, NULL, .say = say_risk },
    { LEVEL_WARNING, start_node, NULL, is_missing, "does not answer", "do not answer" },
    { LEVEL_WARNING, HEALTH_CHECK_DISK, NULL, cannot_save,
      "cannot write its files", "cannot write their files" },
    { LEVEL_WARNING, HEALTH_MAKE_ROOM, NULL, status_is_full, "is nearly out of memory",
      "are nearly out of memory" },
    { LEVEL_WARNING, "Check the primary, the network and primaryauth", NULL, has_no_stream,
      "is not connected to its primary", "are not connected to their primaries" },
    { LEVEL_WARNING, "Check the network, and the load on the replica's host", NULL, lags,
      "lags behind its primary", "lag behind their primaries" },
    { LEVEL_WARNING, check_site, .say = say_no_contact },
    { LEVEL_WARNING, ask_standby, NULL, has_old_standby,
      "has a shard whose standby copy is behind", "have shards whose standby copies are behind" },
    { LEVEL_CHANGING, "", NULL, is_loading, "is loading its data", "are loading their data" },
    { LEVEL_CHANGING, "", .say = say_moves },
    /* This comes after the moves, because each of them breaks the links of two shards. */
    { LEVEL_WARNING, ask_standby, NULL, has_no_standby_link,
      "has no link to the other site", "have no link to the other site" },
    { LEVEL_CHANGING, "", NULL, syncs, "is in a full sync", "are in a full sync" },
    /* Report a full sync in preference to missing shards or replicas, because the sync may be
     * adding what is missing. */
    { LEVEL_WARNING, "Add what is missing, or change the shape with eir-cli --cluster scale",
      .say = say_shape_missed },
    { LEVEL_CHANGING, "", NULL, syncs_standby, "is syncing with the other site",
      "are syncing with the other site" },
    { LEVEL_CHANGING, "", .say = say_shape_changing },
    { LEVEL_CHANGING, "", .say = say_building_indexes },
    { LEVEL_OK, "", .say = say_unreported },
    /* clang-format on */
};

static bool say_nodes(const struct status *status, const struct finding *finding,
                      struct buffer *summary)
{
    const struct status_node *found = NULL;
    size_t count = 0, total = 0;
    for (size_t i = 0; i < status->node_count; i++) {
        if (status->nodes[i].is_handshake) continue;
        total++;
        if (!finding->test(&status->nodes[i])) continue;
        found = &status->nodes[i];
        count++;
    }
    if (found == NULL) return false;
    if (count == 1)
        say_node(status, found, summary);
    else
        buffer_printf(summary, "%zu of %zu nodes", count, total);
    buffer_printf(summary, " %s", count == 1 ? finding->one : finding->several);
    return true;
}

struct judgement status_judge(const struct status *status, struct buffer *summary)
{
    for (size_t i = 0; i < COUNT_OF(findings); i++) {
        const struct finding *finding = &findings[i];
        ensure(summary->size == 0);
        bool applies = finding->say != NULL ? finding->say(status, summary)
                                            : say_nodes(status, finding, summary);
        if (!applies) continue;
        if (finding->say == say_refusal) return judge_refusal(find_refusing(status));
        if (finding->remedy != NULL)
            return (struct judgement){ finding->level, finding->remedy, 0 };
        const struct status_verdict *verdict = &status->cluster->verdict;
        return (struct judgement){ finding->level, status_text_at(status, verdict->remedy),
                                   verdict->since_wall_ms };
    }
    buffer_append_text(summary, "All is well");
    return (struct judgement){ LEVEL_OK, "", 0 };
}
