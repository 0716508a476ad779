/* Duplicate node ids: a data directory was copied with its nodes.conf, and two processes have one
 * id.
 *
 * Neither id nor address tells them apart, because a node that moves to another machine keeps its
 * id and changes its address. But a node that moves has stopped first. So when a second process
 * uses a known id, this node PINGs the first one. If it answers, the second is refused and told so.
 * If its links are closed, the second is accepted at once. If it is silent, the second is accepted
 * after a node timeout, when every lease grant to the first has expired. Until then the second
 * process's messages are ignored.
 *
 * A process that more peers refuse than accept withdraws: it closes its links and serves no clients
 * until it is restarted. It does not resume when the other one ends, because its data are stale by
 * then and only a start checks that (lineage.c). If both start together and each is accepted by
 * some peers, the one that started later withdraws. */
#include "base/error_text.h"
#include "cluster/gossip/rules.h"

/* When two processes use the peer's node id: whether `link` leads to the first of them, and has
 * received something within the node timeout. The link's time is used, not the peer's, because
 * messages with the light header do not say which process sent them. Those of the second process
 * would make a powered-off first process seem alive for ever. */
static bool is_first(const struct cluster *cluster, const struct peer *peer,
                     const struct link *link)
{
    if (link == NULL || link->state != LINK_READY) return false;
    time_ms silent_ms = cluster->now_ms - link->received_ms;
    return link->incarnation == peer->incarnation && silent_ms <= cluster->options.node_timeout_ms;
}

/* Returns an open link of the process that first used the peer's id, or NULL if that process is
 * gone or has been silent for too long. */
static struct link *link_of_first(const struct cluster *cluster, const struct peer *peer)
{
    /* The incarnation identifies the peer's process. It is 0 if no process of the peer is known, or
     * if the peer now runs Valkey. */
    if (peer->incarnation == 0) return NULL;
    if (is_first(cluster, peer, peer->outbound)) return peer->outbound;
    return is_first(cluster, peer, peer->inbound) ? peer->inbound : NULL;
}

/* Returns a link other than `kept` that the second process with a peer's id has opened, or NULL. */
static struct link *link_of_second(const struct cluster *cluster, const struct contest *contest,
                                   const struct link *kept)
{
    for (uint32_t i = 0; i < cluster->links.capacity; i++) {
        struct link *link = cluster->links.cells[i].value;
        if (link == NULL || link == kept || !link->is_inbound || link->peer != NULL) continue;
        if (link->incarnation != 0 && link->incarnation == contest->incarnation) return link;
    }
    return NULL;
}

/* Stops ignoring the second process with the peer's id. That process would wait a node timeout for
 * the answers to its ignored PINGs, so its links are closed, and it reconnects. It may have several
 * links, since it also probes its seeds. `kept` is the link that is being read, or NULL. */
static void contest_end(struct cluster *cluster, struct peer *peer, const struct link *kept)
{
    if (peer->contest == NULL) return;
    struct link *link;
    while ((link = link_of_second(cluster, peer->contest, kept)) != NULL) link_close(cluster, link);
    memory_free(peer->contest);
    peer->contest = NULL;
}

static void refuse(struct cluster *cluster, const struct peer *peer, struct link *link)
{
    struct buffer payload;
    buffer_init(&payload);
    eir_duplicate_id_write(
        &(struct eir_duplicate_id){ .incarnation = peer->incarnation, .address = peer->address },
        &payload);
    send_eir_on_link(cluster, link, EIR_DUPLICATE_ID, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* When two processes use the same node id, refuses the one that appeared second. The first is known
 * to be alive: it has answered a PING that was sent after the second appeared. */
static void decide(struct cluster *cluster, struct peer *peer)
{
    struct contest *contest = peer->contest;
    ensure(!contest->is_decided);
    contest->is_decided = true;
    struct link *link = links_find(cluster, contest->link);
    cluster_emit(cluster, EVENT_DUPLICATE_ID_REFUSED, .node = event_peer(peer),
                 .other = event_address(&contest->from));
    if (link != NULL) refuse(cluster, peer, link);
}

static void ask_first(struct cluster *cluster, struct contest *contest, struct link *first)
{
    ensure(!contest->is_decided);
    if (++cluster->ping_sequence == 0) cluster->ping_sequence = 1;
    contest->sequence = cluster->ping_sequence;
    struct cluster_message *ping = message_start(cluster, MESSAGE_PING);
    ping->eir.sequence = cluster->ping_sequence;
    send_on_link(cluster, first, ping);
}

bool duplicate_id_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                             const struct cluster_message *message)
{
    if (IS_CLASSIC(cluster) || sender == NULL || !message->eir.is_present) return false;
    ensure(sender != cluster->me);
    uint64_t incarnation = message->eir.incarnation;
    if (sender->incarnation == incarnation && incarnation != 0) {
        link->incarnation = incarnation;
        const struct contest *contest = sender->contest;
        bool is_alive = contest != NULL && message->eir.echo == contest->sequence;
        if (is_alive && !contest->is_decided) decide(cluster, sender);
        return false;
    }
    struct link *first = link_of_first(cluster, sender);
    if (first == NULL) { /* the id's earlier process is gone, so the sender is accepted */
        link->incarnation = incarnation;
        contest_end(cluster, sender, link);
        /* The earlier process may still have a replication link, which this node must close. */
        if (sender->primary == cluster->me) cluster_changed(cluster);
        return false;
    }
    if (sender->contest == NULL || sender->contest->incarnation != incarnation) {
        if (sender->contest == NULL) sender->contest = memory_alloc(sizeof(*sender->contest));
        *sender->contest = (struct contest){ .incarnation = incarnation };
        ask_first(cluster, sender->contest, first);
    }
    /* Two processes use the same node id. Prefer an inbound link for answering the second, because
     * it waits for the answer on the link that it has opened. */
    bool is_first_link = sender->contest->link == 0;
    COVERAGE_MARK("second-process-speaks-on-both-links",
                  !link->is_inbound && !is_first_link && sender->contest->link != link->number);
    if (link->is_inbound || is_first_link) sender->contest->link = link->number;
    if (link->is_inbound && link->peer == NULL) link->incarnation = incarnation;
    sender->contest->from = address_of_message(link, message);
    if (sender->contest->is_decided) refuse(cluster, sender, link);
    return true;
}

void duplicate_id_on_link_lost(struct cluster *cluster, struct peer *peer)
{
    if (peer->contest == NULL) return;
    struct link *first = link_of_first(cluster, peer);
    if (first != NULL) {
        /* Two processes claim one node id, and the one that was known first still has a link. Ask
         * on that link whether it still runs: if its host lost power, the link looks open until
         * something is sent. */
        COVERAGE_MARK("first-process-has-another-link", !peer->contest->is_decided);
        if (!peer->contest->is_decided) ask_first(cluster, peer->contest, first);
        return;
    }
    contest_end(cluster, peer, NULL);
    /* The peer's PONG was ignored while two processes used its id, so send it another PING. */
    if (peer_is_connected(peer)) peer_ping_soon(cluster, peer);
}

/* --- the other side: this process may be the duplicate --- */

static void isolate_self(struct cluster *cluster, const struct eir_duplicate_id *duplicate_id)
{
    cluster->is_duplicate_id = true;
    cluster_emit(cluster, EVENT_DUPLICATE_ID_HERE, .node = event_address(&duplicate_id->address));
    PEERS_EACH(cluster, peer)
    {
        if (peer->outbound != NULL) link_close(cluster, peer->outbound);
        if (peer->inbound != NULL) link_close(cluster, peer->inbound);
        heartbeat_schedule(cluster, peer);
    }
    cluster->state_is_due = true;
    cluster_changed(cluster);
}

void duplicate_id_on_eir(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message)
{
    struct eir_duplicate_id duplicate_id;
    if (eir_duplicate_id_read(message->payload, &duplicate_id) != ERR_NONE ||
        cluster->is_duplicate_id)
        return;
    /* A peer may take a delayed message of this process for a second process with the same node id.
     * So ignore a report of a duplicate if it names this very process. */
    if (duplicate_id.incarnation == cluster->incarnation) return;
    sender->refuses_me = true;
    unsigned refusing = 0, accepting = 0;
    PEERS_EACH(cluster, peer)
    {
        if (!peer->is_eir || !peer_is_connected(peer)) continue;
        if (peer->refuses_me)
            refusing++;
        else if (peer->answered_ms != 0)
            accepting++;
    }
    bool is_later = cluster->incarnation > duplicate_id.incarnation;
    if (refusing > accepting || (refusing == accepting && is_later))
        isolate_self(cluster, &duplicate_id);
}

bool duplicate_id_serves(const struct cluster *cluster, const char **why_not)
{
    ensure(why_not != NULL);
    if (cluster->is_duplicate_id) *why_not = why_duplicate_id;
    return !cluster->is_duplicate_id;
}
