/* Sending formation messages, so that the bytes for each peer do not grow with the cluster.
 *
 * The nodes agree on a set of members: each node locks (commits itself to) one proposed set, and
 * may refuse others (agreement.c).
 *
 * A message has the sender's phase, the number of its set and its refusals. Every peer gets these
 * when they change, and again before the peer would consider the sender silent. A message may also
 * have two lists, each as long as the cluster: the nodes that the sender hears, and the members of
 * its set with their known locks. The lists spread by gossip, to FANOUT peers a round. Locks never
 * grow stale, so their route and order decide only how soon the set is formed.
 *
 * Gossip alone would take several rounds to bring all locks to everybody. So each member also sends
 * its lists to the first member of the set, which tells everybody when it has all locks. */
#include "cluster/placement/formation_send.h"

#include "cluster/placement/rules.h"

/* While a cluster forms, this many peers are sent this node's lists of nodes in one gossip round.
 * In a cluster of six nodes, that is every peer. */
#define FANOUT    5
#define ROUND_MS  200
#define SILENT_MS 3000
/* A larger cluster forms at a slower pace, to bound the messages that each node sends per second:
 * ROUND_MS and SILENT_MS grow by their base value for every MEMBERS_PER_STEP members. Otherwise
 * nodes that share a machine fall behind, time each other out, and never agree on the members. */
#define MEMBERS_PER_STEP 16

static time_ms scaled_ms(time_ms ms, uint32_t member_count)
{
    return ms * (1 + member_count / MEMBERS_PER_STEP);
}

/* Returns the formation's timeout for silent peers. It grows with the number of nodes in the wanted
 * shape. All nodes agree on that number, so they get the same timeout. */
time_ms formation_silent_ms(const struct cluster *cluster)
{
    return scaled_ms(SILENT_MS, plan_size(&cluster->formation.agreement.shape));
}

/* Whether to resend this node's cluster formation message to the peer. It is resent after half of
 * the timeout at which the peer would consider this node silent. It is also resent on each new
 * link, since it may have been lost with the old link. */
static bool is_repeat_due(const struct cluster *cluster, const struct peer *peer)
{
    if (peer->outbound->number != peer->formation.told_link) return true;
    return cluster->now_ms - peer->formation.told_ms >= formation_silent_ms(cluster) / 2;
}

bool formation_reaches(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer->is_eir && peer_is_placed(peer) && peer_is_connected(peer);
}

static bool is_heard(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer->is_eir && peer_is_placed(peer) && peer_is_connected(peer) &&
           peer->address.ip[0] != 0;
}

static uint32_t list_heard(const struct cluster *cluster, struct formation_heard *heard)
{
    uint32_t count = 0;
    PEERS_EACH(cluster, peer)
    {
        if (count == FORMATION_MEMBERS_MAX) break;
        if (!is_heard(cluster, peer)) continue;
        heard[count++] = (struct formation_heard){ .id = peer->id, .address = peer->address };
    }
    ensure(count < cluster->peer_count);
    return count;
}

/* This node's message for forming a cluster, without and with its lists of nodes (the nodes that it
 * hears, and the planned members). Each form is encoded when it is first needed. */
struct payloads {
    struct buffer brief;
    struct buffer with_lists;
};

static void payloads_init(struct payloads *payloads)
{
    buffer_init(&payloads->brief);
    buffer_init(&payloads->with_lists);
}

static void payloads_fini(struct payloads *payloads)
{
    buffer_fini(&payloads->brief);
    buffer_fini(&payloads->with_lists);
}

static void encode(const struct cluster *cluster, bool has_lists, struct buffer *payload)
{
    struct formation_message message;
    agreement_say(&cluster->formation.agreement, &message);
    if (!has_lists) message.member_count = 0;
    if (has_lists && formation_is_open(cluster)) {
        uint32_t room = MIN(cluster->peer_count, FORMATION_MEMBERS_MAX);
        message.heard = memory_alloc_zero(room * sizeof(*message.heard));
        message.heard_count = list_heard(cluster, message.heard);
    }
    formation_message_write(&message, payload);
    memory_free(message.heard);
}

static void send_to(struct cluster *cluster, struct peer *peer, bool has_lists,
                    struct payloads *payloads)
{
    ensure(cluster->formation.has_agreement);
    /* Once the cluster has formed, formation messages must include the member lists. A "formed"
     * message without them means that the sender has forgotten the members. A founding member that
     * got one would join as a latecomer, and leave its planned slots unserved. */
    ensure(has_lists || formation_is_open(cluster));
    struct buffer *payload = has_lists ? &payloads->with_lists : &payloads->brief;
    if (payload->size == 0) encode(cluster, has_lists, payload);
    send_eir(cluster, peer, EIR_FORMATION, buffer_bytes(payload));
    peer->formation.told_ms = cluster->now_ms;
    peer->formation.told_link = peer->outbound->number;
}

static void send_to_one(struct cluster *cluster, struct peer *peer, bool has_lists)
{
    if (!formation_reaches(cluster, peer) || formation_only_waits(cluster)) return;
    struct payloads payloads;
    payloads_init(&payloads);
    send_to(cluster, peer, has_lists, &payloads);
    payloads_fini(&payloads);
}

static uint32_t count_reached(const struct cluster *cluster)
{
    uint32_t count = 0;
    PEERS_EACH(cluster, peer) count += formation_reaches(cluster, peer);
    return count;
}

/* Returns the first of the members with which this node is forming a cluster; NULL if none are
 * chosen, or while that node is unknown. */
static const struct peer *find_first_member(const struct cluster *cluster)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    const struct agreement_set *set = agreement_find(agreement, agreement->set);
    return set != NULL ? peers_find(cluster, &set->members[0].id) : NULL;
}

/* Sends the messages by which new nodes form a cluster. When gossip is due, the next FANOUT peers
 * get a message with this node's lists of nodes. The other peers get one without lists, after a
 * change or when a repeat is due. */
static void send_round(struct cluster *cluster, bool is_change)
{
    struct formation *formation = &cluster->formation;
    ensure(formation->said_ms <= cluster->now_ms);
    uint32_t count = count_reached(cluster);
    /* The interval between formation messages grows with the number of nodes reached. With few
     * nodes the messages are short, so they can be sent often. */
    bool is_round = is_change || cluster->now_ms - formation->said_ms >= scaled_ms(ROUND_MS, count);
    bool is_open = formation_is_open(cluster);
    const struct peer *first = find_first_member(cluster);
    /* Derive the first peer to gossip to from this node's id. All nodes list their peers in a
     * similar order, so they would otherwise all start at the same one. */
    if (formation->said_ms == 0) memcpy(&formation->list_turn, cluster->me->id.hex, 4);
    uint32_t place = count > 0 ? formation->list_turn % count : 0;
    struct payloads payloads;
    payloads_init(&payloads);
    PEERS_EACH(cluster, peer)
    {
        if (!formation_reaches(cluster, peer)) continue;
        ensure(count > 0);
        bool is_due = is_open && (is_change || is_repeat_due(cluster, peer));
        bool has_lists = (is_round && place++ % count < FANOUT) || (is_change && peer == first) ||
                         (!is_open && first == cluster->me);
        if (has_lists || is_due) send_to(cluster, peer, has_lists, &payloads);
    }
    payloads_fini(&payloads);
    if (!is_round) return;
    formation->list_turn += FANOUT;
    formation->said_ms = cluster->now_ms;
}

void formation_send_change(struct cluster *cluster)
{
    send_round(cluster, true);
}

void formation_send_due(struct cluster *cluster)
{
    ensure(formation_is_open(cluster));
    send_round(cluster, false);
}

void formation_send_greeting(struct cluster *cluster, struct peer *peer)
{
    send_to_one(cluster, peer, count_reached(cluster) <= FANOUT);
}

void formation_send_answer(struct cluster *cluster, struct peer *sender,
                           const struct formation_message *heard, bool is_new)
{
    bool has_lists = heard->heard_count > 0 || heard->member_count > 0;
    if (!formation_is_open(cluster)) {
        /* Send the list of members only in answer to a message that lists nodes too. Just after the
         * cluster has formed, every other member still sends a message without lists, and those
         * need no such answer. */
        bool is_short = find_first_member(cluster) == NULL;
        if (heard->phase < FORMATION_FORMED && (has_lists || is_short))
            send_to_one(cluster, sender, true);
        return;
    }
    /* Answer a node that has reconnected as if it were new. While it had no link to this node, it
     * discarded this node's earlier messages about forming the cluster. */
    link_number link = sender->inbound != NULL ? sender->inbound->number : 0;
    is_new |= link != sender->formation.heard_link;
    sender->formation.heard_link = link;
    /* If the sender knows far fewer nodes than this node does, send it two lists: the nodes that
     * this node hears from, and the proposed members of the cluster. That is how a new node learns
     * of all others from its seed node. */
    uint32_t count = count_reached(cluster);
    bool knows_few = heard->heard_count > 0 && heard->heard_count + FANOUT < count;
    if (knows_few || is_new) send_to_one(cluster, sender, knows_few || count <= FANOUT);
}
