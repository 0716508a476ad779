/* Receiving: a message is checked, its header applied, and handed to the rule that it is for. */
#include "cluster/receive.h"

#include "base/release.h"
#include "cluster/failover_request.h"
#include "cluster/group/group.h"
#include "cluster/placement/rules.h"

/* What arrived, and from whom: handed through the handlers below. */
struct arrival {
    struct link *link;
    struct peer *sender; /* known and out of its handshake; NULL otherwise */
    const struct cluster_message *message;
};

#define FLAGS_FROM_HEADER                                                                          \
    (NODE_NOFAILOVER | NODE_EXTENSIONS | NODE_LIGHT_PUBLISH | NODE_LIGHT_MODULE |                  \
     NODE_PRIMARY_FAILED)

/* --- the header of PING, PONG and MEET --- */

static void apply_flags(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message)
{
    uint16_t flags =
        (uint16_t)((sender->flags & ~FLAGS_FROM_HEADER) | (message->flags & FLAGS_FROM_HEADER));
    ensure(sender != cluster->me);
    sender->cluster_is_down_there = message->cluster_is_down;
    if (flags == sender->flags) return;
    sender->flags = flags;
    cluster_changed(cluster);
}

/* A replica shows itself as a primary. Without slots it was reset; in this node's own shard, the
 * event of following it tells the failover. */
static void emit_promotion(struct cluster *cluster, const struct peer *sender,
                           const struct cluster_message *message)
{
    ensure(peer_is_replica(sender));
    struct event_slots slots = event_slot_set(slot_map_set(message->slots));
    if (slots.count == 0 || sender->primary == peer_shard_primary(cluster->me)) return;
    cluster_emit(cluster, EVENT_NODE_PROMOTED, .node = event_peer(sender), .slots = slots,
                 .other = event_peer(sender->primary), .epoch = message->config_epoch);
}

static void apply_role(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message)
{
    if (node_id_is_none(&message->primary_id)) {
        if (!peer_is_replica(sender)) return;
        emit_promotion(cluster, sender, message);
        /* The epoch that it has shown so far was its primary's, and would tie with that one's. */
        if (!IS_CLASSIC(cluster) && !epochs_is_claim_ignored(cluster, message))
            sender->config_epoch = message->config_epoch;
        peer_set_primary(cluster, sender, NULL);
        return;
    }
    struct peer *primary = peers_find(cluster, &message->primary_id);
    if (primary == sender) return; /* nonsense */
    if (primary != NULL && (primary->flags & NODE_HANDSHAKE)) primary = NULL;
    if (peer_is_replica(sender) && sender->primary == primary) return;
    if (primary == NULL) {
        if (peer_is_primary(sender)) peer_set_replica_of_unknown(cluster, sender);
        return;
    }
    ensure(primary != sender);
    peer_set_primary(cluster, sender, primary);
    /* A primary that restarts must know whom to ask for newer data, before WAIT can count it. */
    if (primary == cluster->me) cluster_save_first(cluster);
}

/* My primary became a replica itself: its primary is mine now. */
static void follow_grand_primary(struct cluster *cluster, struct peer *sender)
{
    struct peer *me = cluster->me;
    if (me->primary != sender || !peer_is_replica(sender)) return;
    struct peer *grand = sender->primary;
    if (grand == NULL || grand == me) return;
    ensure(grand != sender);
    role_follow(cluster, grand, EVENT_FOLLOWS_GRAND_PRIMARY);
}

static void apply_offset(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message)
{
    if (sender->offset == 0) sender->offset_zero_ms = cluster->now_ms;
    if (sender->offset != 0 && message->offset > sender->offset) sender->offset_before_restart = 0;
    sender->offset = message->offset;
    sender->offset_heard_ms = cluster->now_ms;
    ensure(sender->offset_heard_ms > 0);
}

/* Every message of a known sender, whatever its type. */
static void apply_common(struct cluster *cluster, const struct arrival *arrival)
{
    struct peer *sender = arrival->sender;
    ensure(sender != NULL && sender != cluster->me);
    if (arrival->link->is_inbound && arrival->link->peer != sender) {
        tombstone_on_call(cluster, sender);
        link_bind(cluster, arrival->link, sender);
    }
    sender->data_received_ms = cluster->now_ms;
    sender->outdated_ms = 0;
    identity_adopt(cluster, arrival->message);
    evidence_on_message(cluster, sender, arrival->message);
    lineage_on_header(cluster, sender, arrival->message);
    /* An epoch on disk would make a node that is still forming look like a member at a restart. */
    bool is_outsider = formation_is_open(cluster) && arrival->message->eir.cluster_id == 0;
    if (!is_outsider && !identity_is_apart(cluster, arrival->message))
        epochs_on_header(cluster, sender, arrival->message);
    apply_offset(cluster, sender, arrival->message);
    /* It runs, and we have no link to it: do not wait for the next try. */
    if (sender->outbound == NULL) sender->reconnect_ms = MIN(sender->reconnect_ms, cluster->now_ms);
}

/* A node speaks over two links, so what it said as a replica may arrive after its promotion. That
 * would leave its slots without an owner here until its next PING. A real demotion within a shard
 * shows a later epoch. */
static bool is_from_before_promotion(const struct cluster *cluster, const struct peer *sender,
                                     const struct cluster_message *message)
{
    bool is_circle =
        sender == cluster->me->primary && node_id_equal(&message->primary_id, &cluster->me->id);
    if ((!sender->was_primary && !is_circle) || !peer_has_slots(sender)) return false;
    if (node_id_is_none(&message->primary_id)) return false;
    const struct peer *former = peers_find(cluster, &message->primary_id);
    return former != NULL && peers_share_shard(former, sender) &&
           message->config_epoch < sender->config_epoch;
}

/* My primary follows me, in an epoch that I never had: a commit has promoted me, and I left the
 * group before I heard of it. If each followed the other, the slots would have no owner. */
static void accept_missed_promotion(struct cluster *cluster, struct peer *sender,
                                    const struct cluster_message *message)
{
    struct peer *me = cluster->me;
    if (IS_CLASSIC(cluster) || sender != me->primary || !peer_has_slots(sender)) return;
    if (!node_id_equal(&message->primary_id, &me->id)) return;
    if (message->config_epoch <= me->config_epoch) return;
    const struct slot_set *slots = slot_map_set(message->slots);
    if (message->config_epoch < sender->config_epoch) return;
    /* A successor that was downgraded before it had saved its promotion is my replica again. As
     * Valkey it has taken my slots from me, because I follow it, and shows none. */
    bool shows_slots = !slot_set_is_empty(slots);
    if (!shows_slots && message->eir.is_present) return;
    COVERAGE_MARK("downgraded-successor-shows-no-slots", !shows_slots);
    for (unsigned slot = 0; slot < SLOT_COUNT && shows_slots; slot++)
        if (slot_owner(cluster, slot) == sender && !slot_set_has(slots, slot))
            slot_bind(cluster, slot, NULL);
    role_promote(cluster, message->config_epoch, "the voters had promoted it earlier");
    lineage_check_again(cluster);
}

/* In a group only commits change who owns what. A node that is no member yet shows its role. */
static void apply_news(struct cluster *cluster, const struct arrival *arrival)
{
    struct peer *sender = arrival->sender;
    sender->was_set_aside = false;
    apply_flags(cluster, sender, arrival->message);
    if (!sender->is_member && sender != cluster->me->primary)
        apply_role(cluster, sender, arrival->message);
    if (!sender->is_eir || !sender->is_member)
        slots_correct_sender(cluster, sender, arrival->message);
    gossip_on_entries(cluster, sender, arrival->message);
    extensions_on_message(cluster, sender, arrival->message);
}

static void apply_claims(struct cluster *cluster, const struct arrival *arrival)
{
    struct peer *sender = arrival->sender;
    if (!cluster->mode->follows_claims) {
        apply_news(cluster, arrival);
        return;
    }
    if (is_from_before_promotion(cluster, sender, arrival->message)) return;
    sender->was_primary = node_id_is_none(&arrival->message->primary_id);
    sender->was_set_aside = identity_is_apart(cluster, arrival->message);
    if (sender->was_set_aside) return;
    accept_missed_promotion(cluster, sender, arrival->message);
    bool was_my_replica = sender->primary == cluster->me;
    bool had_slots = peer_has_slots(sender);
    apply_flags(cluster, sender, arrival->message);
    apply_role(cluster, sender, arrival->message);
    follow_grand_primary(cluster, sender);
    if (had_slots && peer_is_replica(sender)) slots_on_demotion(cluster, sender, arrival->message);
    slots_on_header(cluster, sender, arrival->message);
    /* Only by the epoch in this very message. A late one of my predecessor calls it a primary, when
     * it has shown my epoch as my replica since: a new epoch would outbid my own successor. */
    if (arrival->message->config_epoch == sender->config_epoch)
        epochs_on_collision(cluster, sender, arrival->message, was_my_replica);
    gossip_on_entries(cluster, sender, arrival->message);
    ensure(!sender->is_removed);
    extensions_on_message(cluster, sender, arrival->message);
    if (sender->is_removed) return;
    first_slot_on_header(cluster, sender);
}

/* --- PING, MEET, PONG --- */

/* A member has reached this node at `seen`. The address that it announces is stale when no member
 * uses it any more; with several addresses in use it stays, so that it does not change with every
 * PING. A loopback address is no replacement while members run on other hosts. */
static bool is_own_ip_stale(const struct cluster *cluster, const char *seen)
{
    const char *mine = cluster->me->address.ip;
    bool is_narrower = ip_is_loopback(seen) && !ip_is_loopback(mine);
    ensure(mine[0] != 0);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !peer_is_placed(peer)) continue;
        if (peer->inbound != NULL && strcmp(link_local_ip(peer->inbound), mine) == 0) return false;
        if (is_narrower && !ip_is_loopback(peer->address.ip)) return false;
    }
    return true;
}

/* Others see us under the address that they connected to. */
static void learn_own_ip(struct cluster *cluster, const struct arrival *arrival)
{
    struct address *mine = &cluster->me->address;
    bool is_meet = arrival->message->type == MESSAGE_MEET;
    const char *seen = link_local_ip(arrival->link);
    if (cluster->options.announced.ip[0] != 0 || seen[0] == 0) return;
    /* My own greeting, to a seed that is me: others may not reach me there. */
    if (node_id_equal(&arrival->message->sender, &cluster->me->id)) return;
    if (strcmp(mine->ip, seen) == 0) return;
    bool is_open = mine->ip[0] == 0 || is_meet;
    if (!is_open && (arrival->sender == NULL || !is_own_ip_stale(cluster, seen))) return;
    memset(mine->ip, 0, sizeof(mine->ip));
    memcpy(mine->ip, seen, strlen(seen));
    ensure(mine->ip[ADDRESS_IP_SIZE - 1] == 0);
    cluster_emit(cluster, EVENT_OWN_ADDRESS_CHANGED, .node = { .host = mine->ip });
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

static void on_meet_of_unknown(struct cluster *cluster, const struct arrival *arrival)
{
    const struct cluster_message *message = arrival->message;
    if (node_id_equal(&message->sender, &cluster->me->id)) return;
    /* It was forgotten on purpose and does not know; a MEET that an operator wants is another
     * thing. Of a Valkey node that one has no extensions, since it goes to an address: only to a
     * node that it knows does it write any. */
    bool is_again = message->eir.is_present ? (message->eir.flags & EIR_AGAIN) != 0
                                            : message->extensions != NULL;
    if (is_again && formation_is_removed(cluster)) return;
    if (is_again && ban_has(cluster, &message->sender)) return;
    if (is_again && tombstone_exists(cluster, &message->sender)) return;
    if (!cluster->mode->admits(cluster, message, false)) return;
    struct address address = address_of_message(arrival->link, message);
    if (address.ip[0] == 0 || address.bus_port == 0) return;
    handshake_start(cluster, &address, 0);
    ensure(arrival->sender == NULL);
    if (!identity_is_apart(cluster, message)) gossip_on_entries(cluster, NULL, message);
}

static void on_ping(struct cluster *cluster, const struct arrival *arrival)
{
    ensure(arrival->message->type != MESSAGE_PONG);
    learn_own_ip(cluster, arrival);
    formation_on_ping(cluster, arrival->sender, arrival->message);
    if (arrival->sender != NULL) {
        if (arrival->link->is_inbound)
            address_on_ping(cluster, arrival->link, arrival->sender, arrival->message);
        apply_claims(cluster, arrival);
    } else if (arrival->message->type == MESSAGE_MEET) {
        on_meet_of_unknown(cluster, arrival);
    }
    if (arrival->sender != NULL && arrival->sender->is_removed) return;
    if (!lineage_is_mute(cluster))
        introduction_send(cluster, arrival->link, arrival->sender, arrival->message);
    gossip_answer(cluster, arrival->link, arrival->sender, arrival->message);
    if (arrival->sender == NULL) tombstone_on_stranger(cluster, arrival->link, arrival->message);
}

/* This process has answered at a peer's address, so the two may have exchanged theirs, as
 * containers do. Then nobody else may be left who knows where either is. A process tries its former
 * address only once, since that may lead here too. */
static bool try_former_address(struct cluster *cluster, const struct arrival *arrival)
{
    struct peer *expected = arrival->link->peer;
    struct address *mine = &cluster->me->address;
    bool is_myself = node_id_equal(&arrival->message->sender, &cluster->me->id) &&
                     arrival->message->eir.is_present &&
                     arrival->message->eir.incarnation == cluster->incarnation;
    if (!is_myself || cluster->has_tried_former_address) return false;
    if (cluster->options.announced.ip[0] != 0 || mine->ip[0] == 0) return false;
    if (strcmp(mine->ip, expected->address.ip) == 0) return false;
    cluster->has_tried_former_address = true;
    COVERAGE_MARK("former-address-is-tried", true);
    struct address former = expected->address;
    memcpy(former.ip, mine->ip, sizeof(former.ip));
    memcpy(mine->ip, expected->address.ip, sizeof(mine->ip));
    cluster_emit(cluster, EVENT_OWN_ADDRESS_CHANGED, .node = { .host = mine->ip });
    address_adopt(cluster, expected, &former);
    return true;
}

/* The outbound link leads to somebody else than the node it was made for. */
static void on_mistaken_identity(struct cluster *cluster, const struct arrival *arrival)
{
    struct peer *expected = arrival->link->peer;
    if (try_former_address(cluster, arrival)) return;
    cluster_emit(cluster, EVENT_NODE_ADDRESS_LOST, .node = event_peer(expected),
                 .name = bytes_of(arrival->message->sender.hex, NODE_ID_SIZE));
    link_close(cluster, arrival->link);
    memset(&expected->address, 0, sizeof(expected->address));
    expected->flags = (expected->flags & (uint16_t)~NODE_MEET) | NODE_NOADDR;
    ensure(expected->outbound == NULL);
    cluster_save_later(cluster);
    cluster_changed(cluster);
    heartbeat_schedule(cluster, expected);
}

static void take_promise(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message)
{
    if (!message->eir.is_present) return;
    bool has_promise = (message->eir.flags & EIR_PROMISE) != 0;
    renewal_take(cluster, peer, message->eir.echo, has_promise ? message->eir.sequence : 0);
}

/* A PONG on our own link: from the node that we pinged, or it proves that it is another. False
 * when the link is gone. */
static bool on_answer(struct cluster *cluster, struct arrival *arrival)
{
    struct peer *expected = arrival->link->peer;
    ensure(expected != NULL);
    bool is_stranger = (expected->flags & NODE_HANDSHAKE) &&
                       peers_find(cluster, &arrival->message->sender) == NULL;
    bool is_refused =
        is_stranger && !cluster->mode->admits(cluster, arrival->message, !expected->is_own_idea);
    if (is_refused || !seeds_on_answer(cluster, expected, arrival->message)) {
        peer_forget(cluster, expected);
        return false;
    }
    bool was_probed = (expected->flags & NODE_HANDSHAKE) && expected->is_own_idea;
    if (expected->flags & NODE_HANDSHAKE) {
        if (!handshake_finish(cluster, expected, arrival->message)) return false;
        arrival->sender = expected;
        apply_common(cluster, arrival);
    } else if (!node_id_equal(&expected->id, &arrival->message->sender)) {
        on_mistaken_identity(cluster, arrival);
        return false;
    }
    expected->flags &= (uint16_t)~NODE_MEET;
    expected->ping_sent_ms = 0;
    expected->pong_received_ms = cluster->now_ms;
    arrival->link->has_pong = true;
    /* Up to a sixteenth of the timeout sooner than half of it. */
    uint64_t early_max_ms = (uint64_t)cluster->options.node_timeout_ms / 16 + 1;
    expected->ping_early_ms = (uint32_t)prng_below(&cluster->prng, early_max_ms);
    take_promise(cluster, expected, arrival->message);
    primary_check_on_answer(cluster, expected, arrival->message);
    failure_on_answer(cluster, expected);
    formation_on_answer(cluster, expected, arrival->message);
    if (was_probed) handshake_meet_probed(cluster, expected);
    return true;
}

/* The answer to gossip_ping_inbound. It says nothing about the outbound link. */
static void on_inbound_answer(struct cluster *cluster, const struct arrival *arrival)
{
    struct ping_record asked = arrival->link->asked;
    const struct eir_header *eir = &arrival->message->eir;
    if (asked.sequence == 0 || !eir->is_present || eir->echo != asked.sequence) return;
    arrival->link->asked.sequence = 0;
    lease_on_pong(cluster, arrival->sender, asked.sent_ms,
                  eir->flags & EIR_PROMISE ? eir->sequence : 0);
    failure_on_answer(cluster, arrival->sender);
}

static void on_pong(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->message->type == MESSAGE_PONG);
    if (!arrival->link->is_inbound && !on_answer(cluster, arrival)) return;
    if (arrival->sender == NULL) return;
    if (arrival->link->is_inbound) on_inbound_answer(cluster, arrival);
    apply_claims(cluster, arrival);
}

/* --- the other types: from known senders only --- */

static void on_fail(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    if (identity_is_apart(cluster, arrival->message)) return;
    failure_on_fail_message(cluster, arrival->sender, arrival->message);
}

static void on_auth_request(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    if (!cluster->mode->follows_claims) return;
    manual_on_request(cluster, arrival->sender, arrival->message);
    vote_on_request(cluster, arrival->sender, arrival->message);
}

static void on_auth_ack(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    vote_on_ack(cluster, arrival->message);
    election_on_vote(cluster, arrival->sender, arrival->message);
}

static void on_update(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    if (!cluster->mode->follows_claims || identity_is_apart(cluster, arrival->message)) return;
    slots_on_update(cluster, arrival->message);
}

static void on_manual_start(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    manual_on_start(cluster, arrival->sender);
}

static void on_publish(struct cluster *cluster, struct arrival *arrival)
{
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_DELIVER);
    effect->needs_save = false;
    effect->message = message_clone(arrival->message);
    ensure(effect->message->type == arrival->message->type);
}

static void on_ignored(struct cluster *cluster, struct arrival *arrival)
{
    ensure(cluster->me != NULL && arrival->sender != NULL);
    /* No modules here, and no heartbeats on this link: counted, and that is all. */
}

static void on_position(struct cluster *cluster, struct arrival *arrival)
{
    struct eir_position told;
    if (eir_position_read(arrival->message->payload, &told)) return;
    election_on_position(cluster, arrival->sender, &told);
    group_on_position(cluster, arrival->sender, &told);
}

static void on_eir(struct cluster *cluster, struct arrival *arrival)
{
    const struct cluster_message *message = arrival->message;
    ensure(arrival->sender != NULL);
    if (IS_CLASSIC(cluster) || !arrival->sender->is_eir) return;
    switch (message->eir_type) {
    case EIR_SUSPECT: failure_on_suspect_message(cluster, arrival->sender, message); break;
    case EIR_NACK: election_on_nack(cluster, arrival->sender, message); break;
    case EIR_BALLOT:
    case EIR_VERDICT:
        if (cluster->mode->follows_claims && !identity_is_apart(cluster, message))
            transfer_on_eir(cluster, arrival->sender, message);
        break;
    case EIR_POSITION: on_position(cluster, arrival); break;
    case EIR_FORMATION: formation_on_eir(cluster, arrival->sender, message); break;
    case EIR_CASTS: vote_on_eir(cluster, arrival->sender, message); break;
    case EIR_HAND_OVER: manual_on_eir(cluster, arrival->sender, message); break;
    case EIR_FAILOVER_REQUEST: failover_request_on_eir(cluster, message); break;
    case EIR_LINEAGE: lineage_on_request(cluster, arrival->sender, message); break;
    case EIR_TOMBSTONE: tombstone_on_eir(cluster, arrival->link, arrival->sender, message); break;
    case EIR_LOSSES: losses_on_eir(cluster, arrival->link, message); break;
    case EIR_DUPLICATE_ID: duplicate_id_on_eir(cluster, arrival->sender, message); break;
    default: break; /* of a later version */
    }
}

static void on_renewal(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    renewal_on_message(cluster, arrival->link, arrival->sender, arrival->message);
}

static void on_group(struct cluster *cluster, struct arrival *arrival)
{
    ensure(arrival->sender != NULL);
    group_on_message(cluster, arrival->sender, arrival->message->payload);
}

/* A voter of Valkey 9.2 refuses and says why: handed on in the words of ours. Of its seven reasons
 * these three are final for the epoch; with the others it may still vote. */
static void on_auth_nack(struct cluster *cluster, struct arrival *arrival)
{
    static const uint8_t reasons[] = { [2] = VOTE_EPOCH_STALE,
                                       [3] = VOTE_ALREADY_CAST,
                                       [7] = VOTE_SLOTS_NEWER };
    const struct cluster_message *message = arrival->message;
    ensure(arrival->sender != NULL);
    uint8_t reason = message->reason < COUNT_OF(reasons) ? reasons[message->reason] : 0;
    if (reason == 0) return;
    struct buffer payload;
    buffer_init(&payload);
    eir_nack_write(&(struct eir_nack){ .epoch = message->subject_epoch, .reason = reason },
                   &payload);
    struct cluster_message nack = { .type = MESSAGE_EIR,
                                    .eir_type = EIR_NACK,
                                    .payload = buffer_bytes(&payload) };
    election_on_nack(cluster, arrival->sender, &nack);
    buffer_fini(&payload);
}

static void (*const handlers[MESSAGE_TYPE_COUNT])(struct cluster *, struct arrival *) = {
    [MESSAGE_FAIL] = on_fail,
    [MESSAGE_PUBLISH] = on_publish,
    [MESSAGE_AUTH_REQUEST] = on_auth_request,
    [MESSAGE_AUTH_ACK] = on_auth_ack,
    [MESSAGE_UPDATE] = on_update,
    [MESSAGE_MFSTART] = on_manual_start,
    [MESSAGE_MODULE] = on_ignored,
    [MESSAGE_PUBLISHSHARD] = on_publish,
    [MESSAGE_AUTH_NACK] = on_auth_nack,
    [MESSAGE_EIR] = on_eir,
    [MESSAGE_RENEWAL] = on_renewal,
    [MESSAGE_HEARTBEAT] = on_ignored,
    [MESSAGE_GROUP] = on_group,
};

/* --- the door --- */

/* A light message names no sender: it is whoever the link belongs to. */
static struct peer *find_sender(const struct cluster *cluster, const struct link *link,
                                const struct cluster_message *message)
{
    if (message->is_light) return link->peer;
    if (node_id_is_none(&message->sender)) return NULL;
    struct peer *sender = peers_find(cluster, &message->sender);
    ensure(sender == NULL || !sender->is_removed);
    if (sender == NULL || sender == cluster->me) return NULL;
    return sender->flags & NODE_HANDSHAKE ? NULL : sender;
}

#define FOREIGN_LOG_MS 10000

static void emit_foreign(struct cluster *cluster, const struct link *link,
                         const struct cluster_message *message)
{
    ensure(!node_id_is_none(&message->sender));
    time_ms last_ms = cluster->foreign_logged_ms;
    if (last_ms != 0 && cluster->now_ms < last_ms + FOREIGN_LOG_MS) return;
    cluster->foreign_logged_ms = cluster->now_ms;
    cluster_emit(cluster, EVENT_NODE_FOREIGN,
                 .node = { .id = message->sender.hex,
                           .host = link->remote_ip,
                           .port = address_port(&message->address, false) });
}

static void refuse_foreign(struct cluster *cluster, struct link *link, struct peer *sender,
                           const struct cluster_message *message)
{
    ensure(message->eir.is_present);
    emit_foreign(cluster, link, message);
    struct peer *peer = sender != NULL ? sender : link->peer;
    bool is_mine = peer == NULL || peer == cluster->me->primary || peer->slot_count > 0 ||
                   peer->is_member;
    /* A member that lost the id, and its slots while it was away: it will adopt ours. */
    if (sender != NULL && message->eir.cluster_id == 0) is_mine = true;
    /* A bare header says whose I am: else it would knock again, not knowing why. */
    bool is_asking = message->type == MESSAGE_PING || message->type == MESSAGE_MEET;
    if (is_asking) send_on_link(cluster, link, message_start(cluster, MESSAGE_PONG));
    link_close(cluster, link);
    if (is_mine) {
        if (peer != NULL) heartbeat_on_link_lost(cluster, peer, 0);
        return;
    }
    /* Gossip brought it here, or an address that is somebody else's now. */
    ban_add(cluster, &peer->id, cluster->options.blacklist_ttl_ms);
    peer_forget(cluster, peer);
}

#define OUTDATED_LOG_MS 60000

/* The node relies on leases, so it must not pass for Valkey. It gets no answer, and nothing that it
 * says counts. Both sides see a partition, under which all rules are safe, whichever members still
 * talk to it. The message may be from a stranger, so only the node that was dialed is marked. */
static void refuse_outdated(struct cluster *cluster, struct link *link,
                            const struct cluster_message *message)
{
    struct peer *peer = link->peer;
    bool is_dialed = peer != NULL && link == peer->outbound;
    const struct address *address = is_dialed ? &peer->address : &message->address;
    time_ms last_ms = cluster->outdated_logged_ms;
    if (is_dialed || last_ms == 0 || cluster->now_ms >= last_ms + OUTDATED_LOG_MS) {
        cluster->outdated_logged_ms = cluster->now_ms;
        cluster_emit(cluster, EVENT_NODE_OUTDATED, .name = BYTES(RELEASE_OLDEST_NAME),
                     .node = { .id = message->sender.hex,
                               .host = is_dialed ? address->ip : link->remote_ip,
                               .port = address_port(address, false) });
    }
    link_close(cluster, link);
    if (is_dialed) peer->outdated_ms = cluster->now_ms;
    if (peer != NULL) heartbeat_on_link_lost(cluster, peer, 0);
}

static void receive_light(struct cluster *cluster, struct arrival *arrival)
{
    if (arrival->sender == NULL || (arrival->sender->flags & NODE_HANDSHAKE)) {
        /* A node may say its status before it is known here. It will say it again. */
        if (arrival->message->type == MESSAGE_GROUP) return;
        struct peer *peer = arrival->link->peer;
        link_close(cluster, arrival->link);
        if (peer != NULL) heartbeat_on_link_lost(cluster, peer, 0);
        return;
    }
    ensure(arrival->sender != cluster->me);
    arrival->sender->data_received_ms = cluster->now_ms;
    if (handlers[arrival->message->type] != NULL)
        handlers[arrival->message->type](cluster, arrival);
}

static void receive_full(struct cluster *cluster, struct arrival *arrival)
{
    const struct cluster_message *message = arrival->message;
    if (message->message_flags & MESSAGE_HAS_EXTENSIONS) arrival->link->has_extensions = true;
    if (message->flags & NODE_LIGHT_PUBLISH) arrival->link->is_of_valkey = true;
    if (arrival->sender != NULL)
        apply_common(cluster, arrival);
    else
        handshake_note_stranger(arrival->link, &message->sender);
    if (message->type == MESSAGE_PING || message->type == MESSAGE_MEET) {
        on_ping(cluster, arrival);
    } else if (message->type == MESSAGE_PONG) {
        on_pong(cluster, arrival);
    } else if (arrival->sender != NULL) {
        ensure(handlers[message->type] != NULL);
        handlers[message->type](cluster, arrival);
    }
    if (arrival->sender == NULL || arrival->sender->is_removed) return;
    if (message->type != MESSAGE_AUTH_REQUEST) vote_on_header(cluster, arrival->sender, message);
    manual_on_header(cluster, arrival->sender, message);
    election_on_header(cluster, arrival->sender, message);
    heartbeat_schedule(cluster, arrival->sender);
}

/* Epochs grow by one at a time: nobody ever honestly sees one so high, and counting on from it
 * would wrap round. */
#define EPOCH_MAX ((uint64_t)1 << 62)

static bool is_plausible(const struct cluster_message *message)
{
    ensure(message->type < MESSAGE_TYPE_COUNT);
    if (message->is_light) return true;
    if (node_id_is_none(&message->sender)) return false;
    return message->current_epoch < EPOCH_MAX && message->config_epoch < EPOCH_MAX &&
           message->subject_epoch < EPOCH_MAX;
}

void receive(struct cluster *cluster, const struct cluster_event *event)
{
    struct arrival arrival = { .link = links_find(cluster, event->link),
                               .message = event->message };
    ensure(event->message != NULL);
    if (arrival.link == NULL || arrival.link->state != LINK_READY) return; /* closed meanwhile */
    if (duplicate_id_is_out(cluster)) return;
    ensure(event->message->type < MESSAGE_TYPE_COUNT);
    arrival.link->received_ms = cluster->now_ms;
    cluster->counters.received[event->message->type]++;
    if (!is_plausible(event->message)) return;
    if (arrival.link->is_for_heartbeats) {
        heartbeats_on_message(cluster, arrival.link, event->message);
        return;
    }
    if (message_is_outdated(event->message) && !IS_CLASSIC(cluster)) {
        refuse_outdated(cluster, arrival.link, event->message);
        return;
    }
    if (event->message->type == MESSAGE_EIR && event->message->eir_type == EIR_INTRODUCTION) {
        introduction_on_message(cluster, arrival.link, event->message);
        return;
    }
    if (event->message->is_light) handshake_bind_stranger(cluster, arrival.link);
    arrival.sender = find_sender(cluster, arrival.link, event->message);
    if (event->message->type == MESSAGE_EIR && event->message->eir_type == EIR_HEARTBEATS) {
        heartbeats_on_hello(cluster, arrival.link, arrival.sender, event->message);
        return;
    }
    if (event->message->is_light) {
        receive_light(cluster, &arrival);
        return;
    }
    if (duplicate_id_on_message(cluster, arrival.link, arrival.sender, event->message)) return;
    if (identity_is_foreign(cluster, arrival.sender, event->message)) {
        refuse_foreign(cluster, arrival.link, arrival.sender, event->message);
        return;
    }
    receive_full(cluster, &arrival);
}
