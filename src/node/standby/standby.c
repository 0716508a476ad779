/* The service for a pair of an active and a standby cluster, and what operators see of it. */
#include "node/standby/standby.h"

#include "cluster/codec/stats.h"
#include "cluster/loss_view.h"
#include "cluster/shared_view.h"
#include "node/aof/aof.h"
#include "node/bus/bus.h"
#include "node/bus/load_report.h"
#include "node/core/commit.h"
#include "node/share/share.h"
#include "node/standby/internal.h"
#include "repl/primary.h"
#include <stdio.h>

/* A loss may be recorded this long before another shard gets its slots. */
#define RECOVERY_MS 60000
/* A shard that has stopped says so every second. */
#define TOLD_STOP_MS 5000

/* ---- the view ---- */

const char *standby_state_text(enum standby_state state)
{
    static const char *const texts[] = { "none",    "down",      "reshaping",
                                         "syncing", "streaming", "stopped" };
    ensure(state < COUNT_OF(texts));
    return texts[state];
}

static time_ms age_of(time_ms wall_ms, time_ms now_wall_ms)
{
    return wall_ms > 0 ? MAX(now_wall_ms - wall_ms, 0) : STANDBY_AGE_UNKNOWN;
}

static void look_at_active(const struct node *node, struct standby_view *view)
{
    struct standby_links links = primary_standby_links(node->primary);
    view->age_ms = age_of(links.wall_ms, node->clock.wall_ms);
    view->state = links.is_syncing     ? STANDBY_SYNCING
                  : links.is_streaming ? STANDBY_STREAMING
                                       : STANDBY_DOWN;
    time_ms told_ms = node->standby->told_stop_ms;
    if (view->state == STANDBY_DOWN && told_ms != 0 && node->clock.now_ms - told_ms < TOLD_STOP_MS)
        view->state = STANDBY_STOPPED;
    else if (view->state == STANDBY_DOWN)
        view->obstacle = "the standby is not connected; its status says why";
    else if (restore_mark_is_closed(&engine_permit(node->engine)->restore_mark))
        view->obstacle = RESTORE_UNFINISHED;
}

/* Once active, this primary would refuse writes, or evict keys that the other site drops too. The
 * copy of a full cache is often a little above the limit, and evicts only as the original does. */
static bool lacks_memory(const struct node *node)
{
    uint64_t used = load_used_bytes(node), limit = (uint64_t)node->config->maxmemory_bytes;
    uint64_t eviction = backlog_lineage(node->backlog)->heartbeat.eviction;
    bool is_same_cache = eviction != 0 && eviction == own_eviction(node);
    return limit > 0 && used > limit && !is_same_cache;
}

static const char *why_unfit_to_take_over(const struct node *node)
{
    const char *why = own_why_no_writes(node);
    if (why != NULL) return why;
    if (lacks_memory(node)) return "this primary has more data than its maxmemory allows";
    /* A switch would wait for these, and stop the writes in vain. */
    if (node->aof->state == AOF_NEEDS_BASE) return "this primary's AOF is being created";
    if (commit_find_lagging_successor(node, 0) != NULL)
        return "a replica has not synced yet, or is down";
    return "";
}

static void look_at_standby(const struct node *node, struct standby_view *view)
{
    const struct pair_record *pair = &node->standby->pair;
    const struct pair_heartbeat *heartbeat = &backlog_lineage(node->backlog)->heartbeat;
    bool has_yielded = heartbeat->yield != 0 && heartbeat->yield + 1 == pair->generation;
    time_ms skew_ms = node->standby->link.skew.ahead_ms;
    /* A recovery may have given this shard the slots of a lost one, without their keys. */
    bool lacks_keys = heartbeat->slots != own_slots(node) &&
                      own_loss_ms(node) >= MAX(heartbeat->wall_ms + skew_ms - RECOVERY_MS, 1);
    if ((heartbeat->mark == pair->mark || has_yielded) && !lacks_keys)
        view->age_ms = age_of(heartbeat->wall_ms, node->clock.wall_ms - skew_ms);
    struct replica_view replica;
    replica_look(node->replica, &replica);
    if (replica.state < REPLICA_TRANSFER && keep_has_stopped(node)) {
        view->state = STANDBY_STOPPED;
    } else if (!node->follow->is_from_active) {
        view->state = STANDBY_RESHAPING;
        view->obstacle = "slots must move to match the active cluster. If that lasts, CLUSTER PLAN "
                         "says why, or CLUSTER GETSLOTMIGRATIONS if moves fail";
    } else if (replica.state >= REPLICA_TRANSFER) {
        view->state = replica.state == REPLICA_CONNECTED ? STANDBY_STREAMING : STANDBY_SYNCING;
        view->obstacle = why_unfit_to_take_over(node);
    } else {
        const char *why = link_why_unwanted(node);
        view->state = STANDBY_DOWN;
        view->obstacle = why != NULL ? why : replica.error[0] ? replica.error : "it is connecting";
    }
}

void standby_look(const struct node *node, struct standby_view *view)
{
    const struct pair_record *pair = &node->standby->pair;
    *view = (struct standby_view){ .is_paired = pair->role != PAIR_NONE,
                                   .role = pair_role_text(pair->role),
                                   .generation = pair->generation,
                                   .host = pair->host,
                                   .port = pair->port,
                                   .age_ms = STANDBY_AGE_UNKNOWN,
                                   .obstacle = "",
                                   .contact_error = node->standby->leader.error };
    if (!view->is_paired || cluster_peer_slot_count(node->cluster, 0) == 0) return;
    (pair_is_copied(pair) ? look_at_active : look_at_standby)(node, view);
    if (view->state == STANDBY_SYNCING) view->obstacle = "a full sync is under way";
    if (view->state == STANDBY_STOPPED) view->obstacle = STOPPED_OBSTACLE;
}

/* Only for 0.6: it drops statistics with the state STANDBY_STOPPED. So that is sent as
 * STANDBY_DOWN, and recognized by its obstacle. */
static_assert(STANDBY_STOPPED + 1 == STATS_STANDBY_STATES, "the bus takes every state");

enum standby_state standby_state_of(const struct standby_stats *stats)
{
    return strcmp(stats->obstacle, STOPPED_OBSTACLE) == 0 ? STANDBY_STOPPED : stats->state;
}

static void standby_add_stats(const struct node *node, struct node_stats *stats)
{
    struct standby_view view;
    standby_look(node, &view);
    if (!view.is_paired) return;
    stats->has_standby = true;
    struct standby_stats *own = &stats->standby;
    own->state = (uint8_t)(view.state == STANDBY_STOPPED ? STANDBY_DOWN : view.state);
    own->has_age = view.age_ms != STANDBY_AGE_UNKNOWN;
    own->age_ms = (uint64_t)MAX(view.age_ms, 0);
    (void)snprintf(own->obstacle, sizeof(own->obstacle), "%s", view.obstacle);
    (void)snprintf(own->contact_error, sizeof(own->contact_error), "%s", view.contact_error);
    /* A standby's primary runs the replica core, but the page must not show it as a replica. */
    if (view.state != STANDBY_NO_LINK) stats->stream = STREAM_NONE;
}

/* ---- CLUSTER STANDBY ---- */

static void run_status(struct call *call)
{
    const struct node *node = node_of(call);
    struct standby_view view;
    standby_look(node, &view);
    struct buffer text = { 0 };
    buffer_printf(&text, "role:%s\r\n", view.role);
    const char *no_writes = view.state != STANDBY_NO_LINK ? own_why_no_writes(node) : NULL;
    if (no_writes != NULL) buffer_printf(&text, "no_writes:%s\r\n", no_writes);
    bool has_link = view.state == STANDBY_SYNCING || view.state == STANDBY_STREAMING;
    if (has_link && node->standby->pair.role == PAIR_STANDBY)
        buffer_printf(&text, "received_bytes:%llu\r\n",
                      (unsigned long long)node->traffic.net_repl_in);
    if (view.is_paired)
        buffer_printf(&text,
                      "pair:%.40s\r\ngeneration:%llu\r\nhost:%s\r\nport:%u\r\nstate:%s\r\n"
                      "age_ms:%lld\r\nobstacle:%s\r\ncontact_error:%s\r\nlacks_memory:%d\r\n"
                      "time_ms:%lld\r\n",
                      node->standby->pair.id.hex, (unsigned long long)view.generation, view.host,
                      view.port, standby_state_text(view.state), (long long)view.age_ms,
                      view.obstacle, view.contact_error, lacks_memory(node),
                      (long long)node->clock.wall_ms);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

void standby_run(struct call *call)
{
    if (call->session->kind != SESSION_CLIENT)
        reply_error(call, "ERR Only a client can run CLUSTER STANDBY");
    else if (call->argc == 3 && call_arg_is(call, 2, "status"))
        run_status(call);
    else if (call->argc == 5 && call_arg_is(call, 2, "check"))
        standby_run_check(call);
    else
        share_run_pair(call);
}

/* ---- the service ---- */

static void standby_create(struct node *node)
{
    static const struct follow_standby hooks = {
        .review = standby_role_review,
        .open = link_open,
        .received = link_received,
        .prepare_load = replace_prepare,
        .answer = own_site_answer,
        .why_not_fed = heartbeats_why_not_fed,
    };
    node->follow->standby = &hooks;
}

/* Copying again makes good only a loss that the other site does not share. The losses up to now
 * must stay reported, even if a fast clock has dated them later. */
static void note_own_data(struct node *node)
{
    const struct loss_records *losses = cluster_all_losses(node->cluster);
    time_ms newest_ms = losses->count > 0 ? losses->items[losses->count - 1].wall_ms : 0;
    node->standby->copy_since_wall_ms = MAX(node->clock.wall_ms, newest_ms + 1);
}

static enum err standby_open(struct node *node, char *why)
{
    if (node->cluster == NULL) return ERR_NONE;
    node->standby->pair = *cluster_pair(node->cluster);
    note_own_data(node);
    node->is_standby = node->standby->owes_new_id = pair_refuses_writes(&node->standby->pair);
    slot_marks_switch(node, MARKS_FOR_STANDBY, node->standby->pair.role != PAIR_NONE);
    return ERR_NONE;
}

/* A changed option may be what a failed full sync has lacked, such as memory. */
static void standby_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage == CONFIG_STAGE_FINAL && node->follow->is_from_active) follow_retry_refused(node);
}

/* Metadata that were lost, or rescued from an older copy, get the record of nodes.conf back. */
static void restore_record(struct node *node)
{
    const struct pair_record *kept = cluster_pair(node->cluster);
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    if (kept->revision == 0 || metadata == NULL) return;
    if (shared_pair(&metadata->shared.items).revision < kept->revision)
        share_propose_pair(node, kept, BYTES(""));
}

/* A heartbeat on the present link shows that all earlier writes of the active shard are here. */
static bool has_whole_copy(const struct node *node)
{
    const struct standby *standby = node->standby;
    const struct pair_heartbeat *heartbeat = &backlog_lineage(node->backlog)->heartbeat;
    return standby->pair.role == PAIR_STANDBY && heartbeat->mark == standby->pair.mark &&
           heartbeat->slots == own_slots(node) && heartbeat->wall_ms != standby->link.old_wall_ms;
}

/* A standby shares an active shard's loss once it streams again. Until then, its promotion brings
 * the data back. Only the shard's primary can tell. */
static bool standby_may_share_losses(const struct node *node)
{
    return node->standby->pair.role != PAIR_ACTIVE ||
           cluster_peer_slot_count(node->cluster, 0) == 0 ||
           primary_standby_links(node->primary).is_streaming;
}

/* Ends the reports of losses in a shard that has copied its data again: from the active cluster, or
 * from the cluster's source. */
static void review_losses(struct node *node)
{
    const struct follow *follow = node->follow;
    if (node->standby->pair.role != PAIR_STANDBY && standby_may_share_losses(node))
        note_own_data(node);
    if (!follow->is_from_source || cluster_loss_count(node->cluster) == 0) return;
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state != REPLICA_CONNECTED || !own_shard_is_served(node)) return;
    if (follow->is_from_active && !has_whole_copy(node)) return;
    struct cluster_order order = { .type = ORDER_NOTE_COPIED,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .since_wall_ms = follow->is_from_active
                                                        ? node->standby->copy_since_wall_ms
                                                        : (time_ms)follow->source.mark_ms };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
}

static bool is_stopped(const struct node *node)
{
    if (node->standby->told_stop_ms == 0 && !keep_has_stopped(node)) return false;
    struct standby_view view;
    standby_look(node, &view);
    return view.state == STANDBY_STOPPED;
}

static void standby_cron(struct node *node)
{
    if (node->cluster == NULL) return;
    restore_record(node);
    review_losses(node);
    keep_cron(node);
    node->follow->is_standby_stopped = is_stopped(node);
    standby_leader_review(node);
    if (!standby_role_review(node)) return;
    standby_empty_spare(node);
    if (!node->follow->is_from_active) return;
    link_cron(node);
    replace_cron(node);
}

static void standby_turn(struct node *node)
{
    if (node->standby->pair.role == PAIR_NONE || !node->has_begun) return;
    heartbeats_turn(node);
}

const struct service standby_service = {
    .name = "standby",
    SERVICE_FIELD(standby),
    .create = standby_create,
    .open = standby_open,
    .configure = standby_configure,
    .turn[PHASE_CRON] = standby_cron,
    .turn[PHASE_AFTER_CLIENTS] = standby_turn,
    .connections = &site_connections,
    .add_stats = standby_add_stats,
    .write_aux = heartbeats_write_aux,
    .read_aux = heartbeats_read_aux,
};
