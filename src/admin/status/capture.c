/* Captures the data of the status page. The event loop only copies them, and leaves all other work
 * to the thread that prints the page. */
#include "admin/status/internal.h"

#include "admin/status/access.h"
#include "admin/visitor.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/text.h"
#include "cluster/health_view.h"
#include "cluster/plan_view.h"
#include "cluster/view.h"
#include "engine/builtin/hot_keys.h"
#include "node/bus/health_watch.h"
#include "node/bus/own_stats.h"
#include "node/bus/peer_stats.h"
#include "node/bus/voters.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "node/core/usage_meter.h"
#include "node/node.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include "search/stored.h"

static status_text keep(struct status *status, const char *text)
{
    if (text == NULL || text[0] == 0) return 0;
    status_text place = (status_text)status->texts.size;
    buffer_append(&status->texts, bytes_of(text, strlen(text) + 1));
    return place;
}

/* ---- a stand-alone server: itself, its primary and its replicas ---- */

struct status_listing {
    const struct node *node;
    struct status *status;
};

static struct status_node *add_node(struct status *status, const char *host, uint16_t port)
{
    status->nodes = memory_realloc(status->nodes, ++status->node_count * sizeof(*status->nodes));
    struct status_node *added = &status->nodes[status->node_count - 1];
    *added = (struct status_node){ .host = keep(status, host), .port = port, .primary = -1 };
    return added;
}

static void add_replica(void *context, const struct follower_view *view)
{
    const struct status_listing *listing = context;
    struct status_node *replica = add_node(listing->status, view->ip, view->port);
    replica->role = ROLE_REPLICA;
    replica->primary = 0;
    replica->has_lag = view->state == FOLLOWER_ONLINE;
    replica->lag = own_stats_of_replica(listing->node, view);
    replica->stats.stream = replica->has_lag ? STREAM_UP : STREAM_SYNCING;
}

static void take_server(struct status *status, const struct node *node)
{
    const struct config *config = node->config;
    struct status_node *me = add_node(status, "", (uint16_t)config->port);
    if (config->port == 0) me->port = (uint16_t)config->tls_port;
    me->zone = keep(status, config->availability_zone);
    me->is_eir = true;
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state != REPLICA_IDLE) {
        me->role = ROLE_REPLICA;
        me->primary = 1;
        add_node(status, view.host, view.port)->condition =
            view.state >= REPLICA_SYNC ? CONDITION_UP : CONDITION_UNKNOWN;
    }
    struct status_listing listing = { node, status };
    primary_each(node->primary, node->clock.now_ms, add_replica, &listing);
}

/* ---- a cluster ---- */

static enum node_condition condition_of(const struct cluster_peer_view *peer, bool is_silent)
{
    if (peer->flags & NODE_FAIL) return CONDITION_DOWN;
    if (peer->flags & NODE_PFAIL) return CONDITION_SUSPECTED;
    if (peer->flags & NODE_HANDSHAKE) return CONDITION_UNKNOWN;
    return peer->is_connected && !is_silent ? CONDITION_UP : CONDITION_UNREACHABLE;
}

static void take_peer(struct status *status, const struct node *node,
                      const struct group_view *group, size_t index)
{
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, index, &peer);
    struct peer_stats found = peer_stats_find(node, index);
    const struct metadata_member *member =
        group->metadata != NULL ? metadata_find_member(group->metadata, &peer.id) : NULL;
    const char *name = member != NULL && member->name[0] != 0 ? member->name
                       : peer.nodename[0] != 0                ? peer.nodename
                                                              : peer.hostname;
    struct status_node *taken = &status->nodes[index];
    *taken = (struct status_node){
        .id = peer.id,
        .shard_id = peer.shard_id,
        .name = keep(status, name),
        .host = keep(status, peer.address.ip),
        .zone = keep(status, peer.zone),
        .port = address_port(&peer.address, node->config->tls_cluster),
        .role = peer.is_witness             ? ROLE_WITNESS
                : peer.flags & NODE_REPLICA ? ROLE_REPLICA
                                            : ROLE_PRIMARY,
        .condition = condition_of(&peer, found.is_silent),
        .primary = cluster_peer_primary(node->cluster, index),
        .slot_count = peer.slot_count,
        .is_eir = peer.is_eir,
        .is_handshake = (peer.flags & NODE_HANDSHAKE) != 0,
        .is_voter = voters_state_of(node, group, index) != VOTER_NOT,
        .is_leader = group->has_quorum && node_id_equal(&group->leader, &peer.id),
        .is_draining = member != NULL && member->is_draining,
        .lacks_search = cluster_peer_lacks_search(node->cluster, index),
    };
    /* The last report of a node that has since restarted as Valkey is never replaced. */
    if (found.stats == NULL || !peer.is_connected || !peer.is_eir) return;
    taken->has_stats = true;
    taken->stats = *found.stats;
    taken->stats.indexes = BYTES_EMPTY;
    buffer_append(&taken->index_shares, found.stats->indexes);
    taken->stats_age_ms = found.age_ms;
}

/* Shows crashed nodes as down, since a crash is known long before the node is marked FAIL. Also
 * records since when each unreachable node has been missing. */
static void take_contacts(struct status *status, const struct node *node)
{
    struct health_facts facts;
    health_facts_init(&facts, node->cluster);
    ensure(facts.node_count == status->node_count);
    for (size_t i = 0; i < facts.node_count; i++) {
        struct status_node *taken = &status->nodes[i];
        if (facts.nodes[i].contact >= CONTACT_CRASHED) taken->condition = CONDITION_DOWN;
        if (taken->condition >= CONDITION_UNREACHABLE && facts.nodes[i].contact != CONTACT_HEARD)
            taken->missing_wall_ms = health_watch_wall_ms(node, facts.nodes[i].contact_ms);
    }
    health_facts_fini(&facts);
}

static void take_plan(struct status *status, const struct node *node,
                      const struct group_view *group)
{
    if (group->metadata == NULL || group->metadata->shape.wanted.shards == 0) return;
    struct plan *plan = cluster_plan(node->cluster);
    if (plan == NULL) return;
    status->cluster->has_plan = true;
    status->cluster->plan_state = plan->state;
    status->cluster->plan_reason = keep(status, plan->reason);
    status->cluster->wanted = plan->wanted;
    status->cluster->slots_to_move = plan->slots_to_move;
    plan_destroy(plan);
}

/* Stores the advice for a health problem, with this node's address in place of HEALTH_ANY_ADDRESS.
 * The address is for an eir-cli command, which can start from any node. */
static status_text keep_remedy(struct status *status, const char *remedy)
{
    const char *blank = strstr(remedy, HEALTH_ANY_ADDRESS);
    if (blank == NULL || status->nodes[0].host == 0) return keep(status, remedy);
    struct buffer text = { 0 };
    buffer_append(&text, bytes_of(remedy, (size_t)(blank - remedy)));
    status_print_address(status, status->nodes, &text);
    buffer_append_text(&text, blank + strlen(HEALTH_ANY_ADDRESS));
    buffer_append_byte(&text, 0);
    status_text kept = keep(status, text.data);
    buffer_fini(&text);
    return kept;
}

static void take_verdict(struct status *status, struct node *node, bool needs_operator)
{
    struct health health;
    health_watch_judge(node, &health);
    struct buffer summary = { 0 };
    health_print_summary(&health, &summary);
    buffer_append_byte(&summary, 0);
    struct status_verdict *verdict = &status->cluster->verdict;
    verdict->state = health.state;
    verdict->is_ok = health.is_ok;
    verdict->slots_refused = health.slots_refused;
    for (size_t i = 0; i < health.problem_count; i++) {
        const struct health_problem *problem = &health.problems[i];
        if (problem->slots < 0) continue;
        struct status_node *owner = &status->nodes[problem->slots];
        owner->refuses_slots |= problem->refuses;
        owner->is_nearly_full |= problem->kind == PROBLEM_NEARLY_FULL;
        if (problem->kind != PROBLEM_REFUSES_WRITES) continue;
        owner->refuses_writes = true;
        owner->refusing_wall_ms = health_watch_wall_ms(node, problem->since_ms);
    }
    verdict->summary = keep(status, summary.data);
    if (health.problem_count > 0) {
        const struct health_problem *worst = health.problems;
        verdict->is_forming = worst->kind == PROBLEM_NO_CLUSTER && !needs_operator;
        verdict->remedy = keep_remedy(status, problem_remedy(worst));
        verdict->since_wall_ms = health_watch_wall_ms(node, health.since_ms);
        if (worst->until_ms != TIME_NEVER)
            verdict->until_wall_ms = health_watch_wall_ms(node, worst->until_ms);
    }
    buffer_fini(&summary);
    health_fini(&health);
}

static void take_cluster_events(struct peer_events *into, const struct peer_events *merged)
{
    *into = *merged;
    for (size_t i = 0; i < into->count; i++)
        into->items[i].record = event_record_copy(merged->items[i].record);
}

static void take_pair(struct status *status, const struct node *node)
{
    struct standby_view view;
    standby_look(node, &view);
    if (!view.is_paired) return;
    struct status_pair *pair = &status->pair;
    pair->role = keep(status, view.role);
    pair->generation = view.generation;
    pair->is_standby = strcmp(view.role, "standby") == 0;
    pair->is_yielding = strcmp(view.role, "yielding") == 0;
    pair->peer = (status_text)status->texts.size;
    buffer_printf(&status->texts, strchr(view.host, ':') != NULL ? "[%s]:%u" : "%s:%u", view.host,
                  view.port);
    buffer_append_byte(&status->texts, 0);
}

static void take_cluster(struct status *status, struct node *node)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    status->node_count = cluster_peer_count(node->cluster);
    status->nodes = memory_alloc(status->node_count * sizeof(*status->nodes));
    for (size_t i = 0; i < status->node_count; i++) take_peer(status, node, &group, i);
    take_contacts(status, node);

    struct cluster_status state;
    cluster_status(node->cluster, &state);
    struct status_cluster *cluster = status->cluster = memory_alloc(sizeof(*cluster));
    memset(cluster, 0, offsetof(struct status_cluster, owners));
    cluster->mode = group.mode == MODE_CONSENSUS ? "consensus" : "classic";
    cluster->hides_cluster = config_hides_cluster(node->config);
    cluster->reads_when_down = node->config->cluster_allow_reads_when_down;
    cluster->name = keep(status, node->config->cluster_name);
    cluster->epoch = state.current_epoch;
    take_verdict(status, node, state.needs_operator);
    memcpy(cluster->owners, cluster_slot_owners(node->cluster), sizeof(cluster->owners));
    voters_judge_survival(node, &cluster->survival);
    take_plan(status, node, &group);
    take_pair(status, node);
    take_cluster_events(&cluster->events, peer_stats_events(node));
}

/* Fills in each replica's lag, from the statistics that its primary has reported. A replica that
 * does not answer has none: without writes its lag would stay 0, as if it were well. */
static void find_lags(struct status *status)
{
    for (size_t i = 0; i < status->node_count; i++) {
        struct status_node *replica = &status->nodes[i];
        if (replica->primary < 0 || node_id_is_none(&replica->id)) continue;
        if (replica->condition >= CONDITION_UNREACHABLE) continue;
        const struct node_stats *stats = &status->nodes[replica->primary].stats;
        for (unsigned at = 0; at < stats->replica_count; at++) {
            if (!node_id_equal(&stats->replicas[at].id, &replica->id)) continue;
            replica->has_lag = true;
            replica->lag = stats->replicas[at];
        }
    }
}

/* ---- the whole ---- */

static void take_events(struct status *status, const struct events *events)
{
    size_t count = events_count(events);
    status->event_count = MIN(count, (size_t)STATUS_EVENTS_MAX);
    for (size_t i = 0; i < status->event_count; i++)
        status->events[i] = event_record_copy(events_at(events, count - status->event_count + i));
}

static void take_hot_keys(struct status *status, struct node *node)
{
    status->shows_hot_keys = node->config->hotkeys_top_k > 0 && status_may_show_keys(node);
    if (!status->shows_hot_keys) return;
    const struct hot_key *keys;
    size_t count = hot_keys_look(node->engine, node->clock.now_ms, &keys);
    status->hot_key_count = MIN(count, (size_t)STATUS_HOT_KEYS_MAX);
    for (size_t i = 0; i < status->hot_key_count; i++) {
        status->hot_keys[i] =
            (struct status_hot_key){ (status_text)status->texts.size, keys[i].db, keys[i].per_s };
        text_append_quoted(&status->texts, keys[i].name);
        buffer_append_byte(&status->texts, 0);
    }
}

/* Rights go by an index's prefixes, which the reports of other nodes lack. So an index that this
 * node does not have is named only to a visitor who may learn all names. */
static void take_indexes(struct status *status, const struct node *node,
                         const struct visitor *visitor)
{
    stored_write_shares(node->catalog, node->keyspace, &status->nodes[0].index_shares);
    status->indexes.changed_wall_ms = indexes_time(node);
    status->indexes.are_all_named = visitor->may_name_all;
    struct buffer named = { 0 };
    for (size_t i = 0; !visitor->may_name_all && i < catalog_count(node->catalog); i++) {
        const struct catalog_entry *entry = catalog_at(node->catalog, i);
        struct index_share share = { .name = catalog_definition(entry)->name,
                                     .db = catalog_db(entry) };
        if (visitor_may_name(visitor, entry))
            buffer_append(&named, bytes_of(&share, sizeof(share)));
    }
    index_shares_write((void *)named.data, named.size / sizeof(struct index_share),
                       &status->indexes.named);
    buffer_fini(&named);
}

static void take_usage(struct status *status, struct node *node, const struct visitor *visitor)
{
    status->nodes[0].is_nearly_full = usage_is_nearly_full(node);
    status->usage.is_named = visitor->may_name_keys;
    for (size_t i = 0; i < status->node_count; i++) {
        if (node->cluster != NULL ? status->nodes[i].slot_count == 0 : i > 0) continue;
        status->usage.shard_count++;
        if (!status->nodes[i].has_stats) continue;
        const struct usage_report *report =
            i == 0 ? usage_watch(node) : peer_stats_find(node, i).usage;
        if (report == NULL) continue;
        status->usage.report_count++;
        usage_add_report(&status->usage.sum, report, (uint32_t)i);
    }
}

static void number_nodes(struct status *status)
{
    for (size_t i = 0, place = 0; i < status->node_count; i++) {
        status->nodes[i].place = place;
        place += !status->nodes[i].is_handshake;
    }
}

bool status_is_ready(struct node *node)
{
    return peer_stats_are_ready(node);
}

struct status *status_capture(struct node *node, const struct visitor *visitor)
{
    struct status *status = memory_alloc_zero(sizeof(*status));
    status->wall_ms = node->clock.wall_ms;
    buffer_append_byte(&status->texts, 0);
    if (node->cluster != NULL)
        take_cluster(status, node);
    else
        take_server(status, node);
    status->nodes[0].has_stats = true;
    own_stats_gather(node, &status->nodes[0].stats);
    take_indexes(status, node, visitor);
    take_usage(status, node, visitor);
    number_nodes(status);
    find_lags(status);
    char loading[128];
    if (node_describe_loading(node, loading, sizeof(loading)))
        status->loading = keep(status, loading);
    take_events(status, node->events);
    take_hot_keys(status, node);
    peer_stats_refresh(node);
    return status;
}

void status_destroy(struct status *status)
{
    if (status == NULL) return;
    for (size_t i = 0; i < status->event_count; i++) memory_free(status->events[i]);
    for (size_t i = 0; i < status->node_count; i++) buffer_fini(&status->nodes[i].index_shares);
    buffer_fini(&status->indexes.named);
    buffer_fini(&status->indexes.shares);
    usage_fini(&status->usage.sum);
    buffer_fini(&status->texts);
    if (status->cluster != NULL) peer_events_fini(&status->cluster->events);
    memory_free(status->cluster);
    memory_free(status->nodes);
    memory_free(status);
}
