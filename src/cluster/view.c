/* The cluster as this node sees it: reads for replies, redirects and checkers. Changes nothing. */
#include "cluster/view.h"

#include "base/release.h"
#include "base/error_text.h"
#include "cluster/group/group.h"
#include "cluster/placement/rules.h"
#include "cluster/recovery_view.h"

size_t cluster_peer_count(const struct cluster *cluster)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    return cluster->peer_count;
}

static time_ms wall_of(const struct cluster *cluster, time_ms at_ms)
{
    ensure(at_ms <= cluster->now_ms);
    return at_ms == 0 ? 0 : cluster->wall_ms - (cluster->now_ms - at_ms);
}

static void view_texts(const struct peer *peer, struct cluster_peer_view *view)
{
    view->hostname = view->nodename = view->zone = "";
    view->client_ipv4 = view->client_ipv6 = "";
    const struct peer_texts *texts = peer->texts;
    if (texts == NULL) return;
    ensure(texts->hostname[sizeof(texts->hostname) - 1] == 0);
    view->hostname = texts->hostname;
    view->nodename = texts->nodename;
    view->client_ipv4 = texts->client_ipv4;
    view->client_ipv6 = texts->client_ipv6;
    view->zone = texts->zone;
    view->client_port = texts->client_port;
    view->client_tls_port = texts->client_tls_port;
    view->standalone = texts->standalone;
}

/* A replica that says 0 has no data if its primary has written. What it said before the first
 * write, or so shortly behind it that the write was still on its way, tells nothing: clients that
 * do not find it in a list any more take it for gone. */
#define FIRST_WRITE_ARRIVES_MS 1000

static bool lacks_data(const struct cluster *cluster, const struct peer *peer)
{
    const struct peer *primary = peer->primary, *me = cluster->me;
    if (primary == NULL) return false;
    uint64_t offset = peer == me ? position_offset_shown(cluster) : peer->offset;
    uint64_t written = primary == me ? cluster->facts.offset : primary->offset;
    time_ms heard_ms = peer == me ? cluster->now_ms : peer->offset_heard_ms;
    return offset == 0 && written > 0 &&
           heard_ms > primary->offset_zero_ms + FIRST_WRITE_ARRIVES_MS;
}

/* A restarted peer's kernel accepts a link before the new process answers on it. An answer with
 * offset 0 does not tell a loading node from a replica that has synced since. In consensus mode the
 * peer's status message tells them apart, but only once the peer knows that it is a replica. */
static bool has_reported(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_connected(peer) || !peer->outbound->has_pong) return false;
    if (peer->offset > 0 || cluster->mode->kind != MODE_CONSENSUS) return true;
    return (peer->group.status.flags & GROUP_IS_REPLICA) != 0;
}

static struct peer *peer_at(const struct cluster *cluster, size_t index)
{
    ensure(index < cluster->peer_count);
    return cluster->peers[index];
}

void cluster_peer_view(const struct cluster *cluster, size_t index, struct cluster_peer_view *view)
{
    const struct peer *peer = peer_at(cluster, index);
    bool is_me = peer == cluster->me;
    /* A replica shows the epoch of its primary, as its headers do. */
    const struct peer *claims = peer->primary != NULL ? peer->primary : peer;
    *view = (struct cluster_peer_view){
        .id = peer->id,
        .shard_id = peer->shard_id,
        .address = peer->address,
        .flags = peer->flags,
        .config_epoch = claims->config_epoch,
        .offset = is_me ? position_offset_shown(cluster) : peer->offset,
        .incarnation = peer_is_connected(peer) ? peer->outbound->incarnation : 0,
        .ping_sent_wall_ms = wall_of(cluster, peer->ping_sent_ms),
        .pong_received_wall_ms = wall_of(cluster, peer->pong_received_ms),
        .is_connected = is_me || peer_is_connected(peer),
        .has_inbound = peer->inbound != NULL,
        .has_answered = is_me || peer->answered_ms != 0,
        .has_reported = is_me || has_reported(cluster, peer),
        .is_eir = is_me ? !IS_CLASSIC(cluster) : peer->is_eir,
        .is_outdated = peer_is_outdated(cluster, peer),
        .lacks_votes = peer->report_count > 0 && cluster->size > 0 &&
                       peer->report_count + cluster_quorum(cluster) > cluster_voter_count(cluster),
        .is_voter = peer_is_voter(peer),
        .is_witness = peer->is_witness,
        .may_succeed = is_me ? election_is_eligible(cluster)
                             : replica_is_eligible(cluster, peer, CANDIDACY_ANNOUNCED),
        .is_unsynced = is_me ? status_is_unsynced(cluster, &cluster->facts)
                             : (peer->group.status.flags & GROUP_IS_UNSYNCED) != 0,
        .lacks_data = lacks_data(cluster, peer),
        .slot_count = peer->slot_count,
        .failure_reports = is_me ? 0 : reports_count(cluster, peer),
    };
    if (peer->primary != NULL) view->primary_id = peer->primary->id;
    view_texts(peer, view);
}

const struct node_id *cluster_peer_id(const struct cluster *cluster, size_t index)
{
    return &peer_at(cluster, index)->id;
}

uint16_t cluster_peer_flags(const struct cluster *cluster, size_t index)
{
    return peer_at(cluster, index)->flags;
}

bool cluster_peer_lacks_search(const struct cluster *cluster, size_t index)
{
    const struct peer *peer = peer_at(cluster, index);
    return peer != cluster->me && peer->answered_ms != 0 && !peer->is_eir;
}

bool cluster_has_older_member(const struct cluster *cluster)
{
    for (size_t i = 1; i < cluster_peer_count(cluster); i++) {
        const struct peer *peer = peer_at(cluster, i);
        if (peer->release != 0 && peer->release < RELEASE) return true;
    }
    return false;
}

bool cluster_peer_has_indexes(const struct cluster *cluster, size_t index)
{
    return peer_at(cluster, index)->has_indexes;
}

unsigned cluster_peer_slot_count(const struct cluster *cluster, size_t index)
{
    return peer_at(cluster, index)->slot_count;
}

time_ms cluster_peer_answered_ms(const struct cluster *cluster, size_t index)
{
    return peer_at(cluster, index)->answered_ms;
}

time_ms cluster_peer_silent_ms(const struct cluster *cluster, size_t index)
{
    const struct peer *peer = peer_at(cluster, index);
    return peer->ping_sent_ms == 0 ? 0 : MAX(peer->ping_sent_ms, peer->data_received_ms);
}

bool cluster_peer_has_crashed(const struct cluster *cluster, size_t index)
{
    return peer_at(cluster, index)->evidence.has_crashed;
}

const struct database_set *cluster_peer_pinned(const struct cluster *cluster, size_t index)
{
    static const struct database_set none;
    const struct peer *peer = peer_at(cluster, index);
    if (peer != cluster->me && peer->answered_ms == 0) return NULL;
    return peer->texts != NULL ? &peer->texts->pinned : &none;
}

bool cluster_has_data_record(const struct cluster *cluster)
{
    return lineage_has_record(cluster);
}

ptrdiff_t cluster_peer_primary(const struct cluster *cluster, size_t index)
{
    const struct peer *primary = peer_at(cluster, index)->primary;
    ensure(primary == NULL || primary->index < cluster->peer_count);
    return primary == NULL ? -1 : (ptrdiff_t)primary->index;
}

const struct slot_set *cluster_peer_slots(const struct cluster *cluster, size_t index)
{
    return peer_slots(cluster, peer_at(cluster, index));
}

ptrdiff_t cluster_peer_find(const struct cluster *cluster, const struct node_id *id)
{
    const struct peer *peer = peers_find(cluster, id);
    ensure(peer == NULL || peer->index < cluster->peer_count);
    return peer == NULL ? -1 : (ptrdiff_t)peer->index;
}

struct event_node cluster_event_node(const struct cluster *cluster, const struct node_id *id)
{
    struct event_node node = event_peer(peers_find(cluster, id));
    node.id = id->hex;
    return node;
}

void cluster_slot_view(const struct cluster *cluster, unsigned slot, struct slot_view *view)
{
    ensure(slot < SLOT_COUNT);
    const struct slot_move *move = move_find(cluster, slot);
    *view = (struct slot_view){ .owner = cluster->owner[slot] };
    if (move == NULL) return;
    view->state = (enum slot_state)move->state;
    view->partner = move->partner->id;
}

const int16_t *cluster_slot_owners(const struct cluster *cluster)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    return cluster->owner;
}

/* --- status --- */

struct cluster_failures cluster_count_failures(const struct cluster *cluster)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    struct cluster_failures failures = { 0 };
    PEERS_EACH(cluster, peer)
    {
        ensure(!peer->is_removed);
        if (peer_is_failed(peer)) {
            failures.nodes_fail++;
            failures.voters_fail += peer_is_voter(peer);
        } else if (peer_is_suspect(peer)) {
            failures.nodes_pfail++;
            failures.voters_pfail += peer_is_voter(peer);
        } else {
            failures.slots_ok += peer->slot_count;
        }
    }
    ensure(failures.slots_ok <= cluster->slots_assigned);
    return failures;
}

static bool serves(const struct cluster *cluster, const char **why_not)
{
    ensure(cluster->me != NULL);
    if (!duplicate_id_serves(cluster, why_not)) return false;
    if (!formation_serves(cluster, why_not) || !tombstone_serves(cluster, why_not)) return false;
    if (!lineage_serves(cluster)) {
        *why_not = group_why_restarting(cluster);
        return false;
    }
    if (!cluster->save_failed) return group_serves(cluster, why_not);
    *why_not = why_cannot_save;
    return false;
}

void cluster_status(const struct cluster *cluster, struct cluster_status *status)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    const struct peer *me = cluster->me;
    *status = (struct cluster_status){
        .is_ok = cluster->is_ok,
        .is_primary = peer_is_primary(me),
        .is_owner = peer_is_owner(me),
        .lease_until_ms = lease_until_ms(cluster),
        .guarantee = cluster->lease.guarantee,
        .reads_need_lease =
            cluster->lease.guarantee == GUARANTEE_LEASE && lease_may_be_succeeded(cluster),
        .current_epoch = cluster->current_epoch,
        .config_epoch = me->primary != NULL ? me->primary->config_epoch : me->config_epoch,
        .last_vote_epoch = cluster->last_vote_epoch,
        .has_classic_voters = cluster->mode->has_classic_voters,
        .may_move_slots = group_may_move_slots(cluster),
        .slots_assigned = cluster->slots_assigned,
        .size = cluster->size,
        .cluster_id = cluster->cluster_id,
        .manual_failover_runs = manual_is_running(cluster),
        .import_or_migration_open = cluster->move_count > 0,
    };
    status->serves = serves(cluster, &status->why_not);
    bool is_data_lost = cluster_recovery_wait(cluster).reason == RECOVERY_DATA_LOST;
    status->needs_operator =
        cluster->is_duplicate_id ||
        (!status->serves && (cluster->formation.report.needs_operator || is_data_lost));
    status->looks_for_place = formation_looks_for_place(cluster);
}

void cluster_counters(const struct cluster *cluster, struct cluster_counters *counters)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    *counters = cluster->counters;
}

/* --- CLUSTER NODES --- */

static const struct {
    uint16_t flag;
    const char *name;
} flag_names[] = {
    { NODE_MYSELF, "myself" }, { NODE_PRIMARY, "master" },
    { NODE_REPLICA, "slave" }, { NODE_PFAIL, "fail?" },
    { NODE_FAIL, "fail" },     { NODE_HANDSHAKE, "handshake" },
    { NODE_NOADDR, "noaddr" }, { NODE_NOFAILOVER, "nofailover" },
};

static void print_flags(uint16_t flags, struct buffer *into)
{
    bool is_first = true;
    for (size_t i = 0; i < COUNT_OF(flag_names); i++) {
        if (!(flags & flag_names[i].flag)) continue;
        if (!is_first) buffer_append_byte(into, ',');
        buffer_append_text(into, flag_names[i].name);
        is_first = false;
    }
    ensure(into->size > 0);
    if (is_first) buffer_append_text(into, "noflags");
}

/* Where clients reach it: announced for them by family and port, or as nodes do. */
static void print_address(const struct cluster_peer_view *view, enum cluster_reader reader,
                          struct buffer *into)
{
    const char *ip = reader & READER_IPV6 ? view->client_ipv6 : view->client_ipv4;
    if (ip[0] == 0) ip = view->address.ip;
    unsigned announced = reader & READER_TLS ? view->client_tls_port : view->client_port;
    unsigned port = address_port(&view->address, (reader & READER_TLS) != 0);
    ensure(ip != NULL);
    buffer_printf(into, "%s:%u@%u", ip, announced != 0 ? announced : port,
                  (unsigned)view->address.bus_port);
    if (view->hostname[0] != 0) buffer_printf(into, ",%s", view->hostname);
}

static void print_slots(const struct slot_set *slots, struct buffer *into)
{
    unsigned slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last)) {
        ensure(last < SLOT_COUNT);
        if (first == last)
            buffer_printf(into, " %u", first);
        else
            buffer_printf(into, " %u-%u", first, last);
    }
}

static void print_moves(const struct cluster *cluster, struct buffer *into)
{
    for (uint32_t i = 0; i < cluster->move_count; i++) {
        const struct slot_move *move = &cluster->moves[i];
        ensure(move->state != SLOT_STABLE);
        buffer_printf(into, " [%u-%c-" ID_FORMAT "]", (unsigned)move->slot,
                      move->state == SLOT_IMPORTING ? '<' : '>', ID_TEXT(move->partner->id));
    }
}

void cluster_print_node_for(const struct cluster *cluster, size_t index, enum cluster_reader reader,
                            struct buffer *into)
{
    struct cluster_peer_view view;
    cluster_peer_view(cluster, index, &view);
    ensure(!node_id_is_none(&view.id));
    buffer_printf(into, ID_FORMAT " ", ID_TEXT(view.id));
    print_address(&view, reader, into);
    buffer_append_byte(into, ' ');
    print_flags(view.flags, into);
    if (node_id_is_none(&view.primary_id))
        buffer_append_text(into, " -");
    else
        buffer_printf(into, " " ID_FORMAT, ID_TEXT(view.primary_id));
    buffer_printf(into, " %lld %lld %llu %s", (long long)view.ping_sent_wall_ms,
                  (long long)view.pong_received_wall_ms, (unsigned long long)view.config_epoch,
                  view.is_connected ? "connected" : "disconnected");
    print_slots(cluster_peer_slots(cluster, index), into);
    if (index == 0) print_moves(cluster, into);
}

void cluster_print_node(const struct cluster *cluster, size_t index, struct buffer *into)
{
    ensure(index < cluster->peer_count);
    cluster_print_node_for(cluster, index, READER_PLAIN, into);
}

bool cluster_link_peer(const struct cluster *cluster, link_number number, struct node_id *id)
{
    const struct link *link = links_find(cluster, number);
    if (link == NULL || link->peer == NULL || link->is_for_heartbeats) return false;
    *id = link->peer->id;
    return true;
}

bool cluster_required_secret(const struct cluster *cluster)
{
    return cluster->required_secret;
}

bool cluster_data_epoch(const struct cluster *cluster, struct data_epoch *epoch)
{
    const struct peer *me = cluster->me;
    if (peer_is_replica(me)) {
        if (me->primary == NULL) return false;
        if (!me->primary->is_eir)
            *epoch = (struct data_epoch){ .config_epoch = me->primary->config_epoch };
    } else {
        if (!cluster->shown.is_data_checked || cluster->shown.is_data_lost) return false;
        /* A fresh node has no history yet, and its files must not look as if it had. */
        if (!peer_is_owner(me) && me->replica_count == 0) return false;
        *epoch = (struct data_epoch){ .config_epoch = me->config_epoch,
                                      .restart_ms = cluster->lineage.restart_ms };
    }
    memcpy(epoch->shard_id, me->shard_id.hex, NODE_ID_SIZE);
    return true;
}

bool cluster_has_removed_me(const struct cluster *cluster)
{
    const char *why;
    return !tombstone_serves(cluster, &why);
}

bool cluster_is_forgotten(const struct cluster *cluster, const struct node_id *id)
{
    return peers_find(cluster, id) == NULL && tombstone_exists(cluster, id);
}
