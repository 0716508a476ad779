/* What this node says to the other site: its question, and its answer to that site's question. */
#include "cluster/group_view.h"
#include "cluster/loss_view.h"
#include "engine/acl/acl.h"
#include "keyspace/pinned.h"
#include "node/bus/load_report.h"
#include "node/migrate/migrate.h"
#include "node/share/share.h"
#include "node/standby/internal.h"
#include "repl/primary.h"
#include "resp/reply.h"

uint64_t own_slots(const struct node *node)
{
    struct standby *standby = node->standby;
    const struct slot_set *slots = cluster_peer_slots(node->cluster, 0);
    if (standby->slots_digest == 0 || memcmp(slots, &standby->slots, sizeof(*slots)) != 0) {
        standby->slots = *slots;
        standby->slots_digest = crc64(0, bytes_of(slots, sizeof(*slots))) | 1;
        standby->shape_revision = 0;
        standby->heartbeats.history[0] = '\0';
    }
    return standby->slots_digest;
}

uint64_t own_slots_at_rest(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    bool imports = !list_is_empty(&node->migrations->jobs.imports);
    return imports || status.import_or_migration_open ? PAIR_SLOTS_MOVING : own_slots(node);
}

bool own_slots_were_lost(const struct node *node, time_ms since_wall_ms)
{
    const struct slot_set *slots = cluster_peer_slots(node->cluster, 0);
    const struct loss_records *losses = cluster_all_losses(node->cluster);
    for (uint32_t i = 0; i < losses->count; i++) {
        const struct loss_record *loss = &losses->items[i];
        for (size_t at = 0; at < sizeof(slots->bits) && loss->wall_ms >= since_wall_ms; at++)
            if (slots->bits[at] & loss->slots.bits[at]) return true;
    }
    return false;
}

bool own_shard_is_served(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return node->has_begun && cluster_peer_slot_count(node->cluster, 0) > 0 && status.serves &&
           lease_allows_writes(status.lease_until_ms, node->clock.now_ms);
}

const char *own_why_no_writes(const struct node *node)
{
    const struct permit *permit = engine_permit(node->engine);
    if (restore_mark_is_closed(&permit->restore_mark)) return RESTORE_UNFINISHED;
    if (permit->misconf != NULL) return "this primary cannot write to its disk";
    const struct config *config = node->config;
    if (config->min_replicas_max_lag_s > 0 &&
        primary_count_good(node->primary, node->clock.now_ms) < config->min_replicas_to_write)
        return "this primary has fewer replicas than min-replicas-to-write";
    return NULL;
}

void own_site_describe(const struct node *node, struct site *site, struct buffer *texts)
{
    unsigned count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++)
        count += keyspace_has_database(node->keyspace, db);
    buffer_printf(texts, "%s/%u/", config_hides_cluster(node->config) ? "standalone" : "cluster",
                  count);
    database_set_print(keyspace_pinned(node->keyspace), texts);
    const char *unfit = share_why_no_pair(node);
    const struct lineage *lineage = backlog_lineage(node->backlog);
    *site = (struct site){ .node = *cluster_peer_id(node->cluster, 0),
                           .pair = *cluster_pair(node->cluster),
                           .wall_ms = node->clock.wall_ms,
                           .databases = buffer_bytes(texts),
                           .unfit = bytes_text(unfit != NULL ? unfit : ""),
                           /* The next full sync closes a standby's open slots. */
                           .slots = cluster_pair(node->cluster)->role == PAIR_STANDBY
                                        ? own_slots(node)
                                        : own_slots_at_rest(node),
                           .repl_id = bytes_of(lineage->id, REPL_ID_SIZE),
                           .former_id = bytes_of(lineage->former_id, REPL_ID_SIZE),
                           .former_end = lineage->former_end,
                           .used_bytes = load_used_bytes(node) };
}

/* A cluster that yields tells its record to an up-to-date standby only when the time is up. */
static void take_told_record(struct node *node, struct bytes text)
{
    struct pair_record other, next;
    if (pair_parse(text, &other) &&
        pair_is_outdated(cluster_pair(node->cluster), &other, PAIR_SWITCH_MS, &next))
        share_propose_pair(node, &next, BYTES(""));
}

void own_site_answer(struct call *call)
{
    struct node *node = node_of(call);
    if (node->cluster == NULL) {
        reply_error(call, "ERR This instance has cluster support disabled");
        return;
    }
    /* The answer has the pair's id, so it is only for those who may have the keys too. */
    if (!acl_permit_also(call, "psync")) return;
    if (call->argc == 3) take_told_record(node, call_arg(call, 2));
    struct buffer texts = { 0 }, slot_map = { 0 }, reply = { 0 };
    struct site site;
    own_site_describe(node, &site, &texts);
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (group.has_quorum && group.metadata != NULL)
        pair_slots_print(group.metadata->owners, &slot_map);
    site.slot_map = buffer_bytes(&slot_map);
    site_print(&site, &reply);
    reply_bytes(call, buffer_bytes(&reply));
    buffer_fini(&reply);
    buffer_fini(&slot_map);
    buffer_fini(&texts);
}

void own_site_ask(struct node *node, struct link *link, bool is_new)
{
    const struct config_standby *config = &node->config->standby;
    struct bytes auth[] = { BYTES("AUTH"), bytes_text(config->user[0] ? config->user : "default"),
                            config_secret_bytes(&config->auth) };
    if (is_new && auth[2].size > 0) resp_output_command(&link->output, COUNT_OF(auth), auth);
    struct bytes question[] = { BYTES("REPLCONF"), BYTES(STANDBY_QUESTION) };
    resp_output_command(&link->output, COUNT_OF(question), question);
    node_link_wants_send(node, link);
}

void own_site_tell(struct node *node, struct link *link)
{
    struct buffer record = { 0 };
    pair_print(cluster_pair(node->cluster), &record);
    struct bytes question[] = { BYTES("REPLCONF"), BYTES(STANDBY_QUESTION), buffer_bytes(&record) };
    resp_output_command(&link->output, COUNT_OF(question), question);
    node_link_wants_send(node, link);
    buffer_fini(&record);
}

uint64_t own_eviction(const struct node *node)
{
    const struct config *config = node->config;
    if (config->maxmemory_bytes == 0 || config->maxmemory_policy == CONFIG_POLICY_NOEVICTION)
        return 0;
    return (uint64_t)config->maxmemory_bytes << 8 | config->maxmemory_policy;
}
