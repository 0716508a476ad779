/* What this node says to the other site: its question, and its answer to that site's question. */
#include "base/release.h"
#include "cluster/group_view.h"
#include "cluster/loss_view.h"
#include "cluster/recovery_view.h"
#include "cluster/shared_view.h"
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
    if (standby->slots_digest != slots_digest(node)) {
        standby->slots = *cluster_peer_slots(node->cluster, 0);
        standby->slots_digest = slots_digest(node);
        standby->shape_revision = 0;
    }
    return standby->slots_digest;
}

/* Nearly every failover under load leaves the record of a rollback, and that must not stop the
 * standby. It judges such a fork by its own offsets (repl/pair_copy.h). */
static bool concerns_standby(const struct loss_record *loss)
{
    return !loss_record_is_rollback(loss);
}

time_ms own_loss_ms(const struct node *node)
{
    const struct slot_set *slots = cluster_peer_slots(node->cluster, 0);
    const struct loss_records *losses = cluster_all_losses(node->cluster);
    for (uint32_t i = losses->count; i-- > 0;) {
        const struct loss_record *loss = &losses->items[i];
        if (!concerns_standby(loss)) continue;
        for (size_t at = 0; at < sizeof(slots->bits); at++)
            if (slots->bits[at] & loss->slots.bits[at])
                return MAX(loss->wall_ms, PAIR_LOSS_UNDATED);
    }
    return 0;
}

/* A primary that has left the role of a writer appends nothing to its stream. Its successors start
 * by later commits, so they know of the yield too. */
uint64_t own_yield(const struct node *node)
{
    const struct pair_record *pair = &node->standby->pair;
    return pair->role == PAIR_YIELDING && node_is_replica(node) ? pair->generation : 0;
}

struct pair_heartbeat own_heartbeat(const struct node *node)
{
    struct pair_heartbeat heartbeat = { .mark = node->standby->pair.mark,
                                        .slots = slots_digest_at_rest(node),
                                        .loss_ms = own_loss_ms(node),
                                        .yield = own_yield(node),
                                        .eviction = own_eviction(node),
                                        .generation = node->standby->pair.generation,
                                        .wall_ms = node->clock.wall_ms };
    const struct loss_records *losses = cluster_all_losses(node->cluster);
    for (uint32_t i = 0; i < losses->count; i++) {
        const struct loss_record *loss = &losses->items[i];
        if (!concerns_standby(loss)) continue;
        heartbeat.losses += crc64((uint64_t)loss->wall_ms, bytes_of(&loss->shard_id, NODE_ID_SIZE));
    }
    return heartbeat;
}

bool own_cluster_accepts_loss(const struct node *node)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    return metadata != NULL && metadata_accepts_loss(metadata);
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

time_ms own_id_wall_ms(const struct node *node)
{
    struct standby *standby = node->standby;
    const char *id = backlog_lineage(node->backlog)->id;
    if (memcmp(standby->id, id, REPL_ID_SIZE) != 0) standby->id_wall_ms = node->clock.wall_ms;
    memcpy(standby->id, id, REPL_ID_SIZE);
    return standby->id_wall_ms;
}

static struct active_data own_data(const struct node *node)
{
    const struct lineage *lineage = backlog_lineage(node->backlog);
    struct active_data data = { .former_end = lineage->former_end,
                                .id_wall_ms = own_id_wall_ms(node),
                                .loaded_offset = node->follow->loaded_offset,
                                .heartbeat = own_heartbeat(node) };
    memcpy(data.id, lineage->id, REPL_ID_SIZE);
    memcpy(data.former_id, lineage->former_id, REPL_ID_SIZE);
    data.origin = node->standby->has_streamed                   ? DATA_FROM_STREAM
                  : cluster_has_loaded_whole_aof(node->cluster) ? DATA_FROM_WHOLE_AOF
                                                                : DATA_FROM_FILES;
    /* The next full sync closes a standby's open slots. */
    if (cluster_pair(node->cluster)->role == PAIR_STANDBY) data.heartbeat.slots = own_slots(node);
    return data;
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
    *site = (struct site){ .release = RELEASE,
                           .node = *cluster_peer_id(node->cluster, 0),
                           .pair = *cluster_pair(node->cluster),
                           .wall_ms = node->clock.wall_ms,
                           .databases = buffer_bytes(texts),
                           .unfit = bytes_text(unfit != NULL ? unfit : ""),
                           .accepts_loss = own_cluster_accepts_loss(node),
                           .is_unsettled = !own_shard_is_served(node),
                           .data = own_data(node),
                           .used_bytes = load_used_bytes(node) };
}

static const char *own_login_name(const struct node *node)
{
    return node->config->standby.user[0] ? node->config->standby.user : "default";
}

/* The other site's nodes are expected under the name that this site uses there. Nothing else tells
 * them from a replica, whose user has the same permissions. */
static bool is_from_other_site(const struct node *node, const struct call *call)
{
    const struct acl_user *user = call->session->user;
    return user == NULL || strcmp(user->name, own_login_name(node)) == 0 ||
           acl_allows_subcommand(node->engine, user, "cluster", "standby");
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
    /* Others get the answer too, because the two sites of a pair may use different names. */
    if (call->argc == 3 && is_from_other_site(node, call)) {
        if (call_arg_is(call, 2, STOPPED_WORD))
            node->standby->told_stop_ms = node->clock.now_ms;
        else
            take_told_record(node, call_arg(call, 2));
    }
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

void own_site_ask(struct node *node, struct link *link, bool is_new, const char *word)
{
    struct bytes auth[] = { BYTES("AUTH"), bytes_text(own_login_name(node)),
                            config_secret_bytes(&node->config->standby.auth) };
    if (is_new && auth[2].size > 0) resp_output_command(&link->output, COUNT_OF(auth), auth);
    struct bytes question[] = { BYTES("REPLCONF"), BYTES(STANDBY_QUESTION),
                                bytes_text(word != NULL ? word : "") };
    resp_output_command(&link->output, word != NULL ? 3 : 2, question);
    node_link_wants_send(node, link);
}

void own_site_tell(struct node *node, struct link *link)
{
    struct buffer record = { 0 };
    pair_print(cluster_pair(node->cluster), &record);
    buffer_append_byte(&record, '\0');
    own_site_ask(node, link, false, record.data);
    buffer_fini(&record);
}

uint64_t own_eviction(const struct node *node)
{
    const struct config *config = node->config;
    if (config->maxmemory_bytes == 0 || config->maxmemory_policy == CONFIG_POLICY_NOEVICTION)
        return 0;
    return (uint64_t)config->maxmemory_bytes << 8 | config->maxmemory_policy;
}
