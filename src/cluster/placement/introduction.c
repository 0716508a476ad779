/* Introductions: a node's cluster name, shape and state, sent in front of a PONG.
 *
 * The header has no room for them, and other Eir messages pass only between nodes that have met.
 * An introduction travels on the link of the PING, so the asker has it when the PONG arrives and
 * can decide then whether to meet at all. A PONG without one is from a node that has none to give:
 * Valkey. Members of a running cluster do not send them to each other. */
#include "cluster/placement/introduction.h"

#include "cluster/placement/rules.h"

bool introduction_shows_past(const struct cluster_message *message)
{
    ensure(!message->is_light);
    return message->current_epoch > 0 || message->eir.cluster_id != 0 ||
           !slot_set_is_empty(slot_map_set(message->slots));
}

/* Describes this node to another. The cluster name and the numbers of shards and replicas that were
 * agreed at formation take precedence over the node's options. */
static void describe_me(const struct cluster *cluster, struct eir_introduction *me)
{
    const struct formation *formation = &cluster->formation;
    const struct plan_shape *shape = &formation->agreement.shape;
    const struct cluster_options *options = &cluster->options;
    /* A cluster that has formed without a name takes the one that its nodes are given later, or a
     * node that has lost its files could not return with the others' options. No formation message
     * can admit that node, so this one describes itself as a member that has joined. */
    bool is_named_later = !formation_is_open(cluster) && shape->name[0] == 0 && options->name[0];
    bool has_set = formation->has_agreement && !is_named_later;
    *me = (struct eir_introduction){
        .shards = has_set ? shape->shards : options->shards,
        .replicas_per_shard = has_set ? shape->replicas_per_shard : options->replicas_per_shard,
    };
    bool is_whole = bytes_to_text(bytes_text(has_set ? shape->name : options->name), me->name,
                                  sizeof(me->name));
    ensure(is_whole);
    /* A voter-only node that has joined through its own configuration has already checked the
     * cluster's name. So it does not report that name as unknown, even if it has no declared number
     * of shards. */
    bool has_compared = options->is_witness && formation->membership == MEMBERSHIP_JOINED;
    if (options->is_witness) me->flags |= INTRODUCTION_WITNESS;
    if (formation_is_open(cluster))
        me->flags |= INTRODUCTION_FORMING;
    else if (has_set)
        me->flags |= INTRODUCTION_FORMED;
    else if (cluster->cluster_id != 0 && me->name[0] == 0 && me->shards == 0 && !has_compared)
        me->flags |= INTRODUCTION_NAME_UNKNOWN;
    if (formation->membership == MEMBERSHIP_REMOVED) me->flags |= INTRODUCTION_REMOVED;
    if (cluster->slots_assigned > 0 || formation->membership == MEMBERSHIP_JOINED)
        me->flags |= INTRODUCTION_KNOWS_OWNERS;
    if (cluster->facts.has_keys || formation->exclusion == EXCLUSION_DATA)
        me->flags |= INTRODUCTION_HAS_DATA;
    if (shard_is_importing(cluster)) me->flags |= INTRODUCTION_IMPORTING;
}

static bool is_needed(const struct cluster *cluster, const struct peer *sender,
                      const struct cluster_message *ping)
{
    ensure(ping->type == MESSAGE_PING || ping->type == MESSAGE_MEET);
    if (IS_CLASSIC(cluster) || !ping->eir.is_present) return false;
    /* While the cluster is forming, this node introduces itself (with the cluster's name, shape and
     * state) only to unknown nodes. Known nodes get the same facts in formation messages. */
    if (formation_is_open(cluster)) return sender == NULL;
    if (cluster->formation.membership == MEMBERSHIP_REMOVED) return true;
    if (!introduction_shows_past(ping)) return true;
    bool is_spare = sender != NULL && peer_is_primary(sender) && sender->slot_count == 0;
    return is_spare && shard_is_importing(cluster);
}

static void introduce_on(struct cluster *cluster, struct link *link)
{
    struct eir_introduction me;
    describe_me(cluster, &me);
    struct buffer payload;
    buffer_init(&payload);
    eir_introduction_write(&me, &payload);
    send_eir_on_link(cluster, link, EIR_INTRODUCTION, buffer_bytes(&payload));
    buffer_fini(&payload);
}

void introduction_send(struct cluster *cluster, struct link *link, const struct peer *sender,
                       const struct cluster_message *ping)
{
    if (is_needed(cluster, sender, ping)) introduce_on(cluster, link);
}

void introduction_announce(struct cluster *cluster, struct peer *peer)
{
    ensure(peer_is_connected(peer));
    if (peer->is_eir) introduce_on(cluster, peer->outbound);
}

/* Handles a peer's announcement that it has found an existing cluster. This node PINGs the peer as
 * it would a seed, and forms no new cluster until the peer has answered. */
static void on_announcement(struct cluster *cluster, const struct cluster_message *message)
{
    struct peer *peer = peers_find(cluster, &message->sender);
    if (peer == NULL || peer == cluster->me || !formation_is_open(cluster)) return;
    peer->formation.may_be_member = true;
    peer_ping_soon(cluster, peer);
}

void introduction_on_message(struct cluster *cluster, struct link *link,
                             const struct cluster_message *message)
{
    struct peer *peer = link->peer;
    if (IS_CLASSIC(cluster)) return;
    if (link->is_inbound) {
        on_announcement(cluster, message);
        return;
    }
    ensure(peer != NULL);
    if (!(peer->flags & NODE_HANDSHAKE) && !node_id_equal(&peer->id, &message->sender)) return;
    struct eir_introduction said;
    if (eir_introduction_read(message->payload, &said) != ERR_NONE) return;
    struct eir_introduction me;
    describe_me(cluster, &me);
    bool are_names_known = !((said.flags | me.flags) & INTRODUCTION_NAME_UNKNOWN);
    peer->formation.introduction = (struct introduction){
        .shards = said.shards,
        .replicas_per_shard = said.replicas_per_shard,
        .flags = said.flags,
        .is_known = true,
        .has_other_name = are_names_known && strcmp(said.name, me.name) != 0,
    };
    if (said.flags & INTRODUCTION_IMPORTING) peer->formation.filled_ms = cluster->now_ms;
}

bool identity_is_apart(const struct cluster *cluster, const struct cluster_message *message)
{
    if (!formation_is_open(cluster)) return false;
    if (message->eir.cluster_id == 0) return !slot_set_is_empty(slot_map_set(message->slots));
    if (message->eir.cluster_id == cluster->cluster_id) return false;
    return message->eir.cluster_id != cluster->formation.agreement.formed_elsewhere;
}
