/* Promises renewed in a few bytes.
 *
 * A primary asks every other voter for its promise four times in a node timeout (lease.c). With
 * PINGs and PONGs that was most of what an idle cluster sent: each is 2.6 KB, for it carries a map
 * of slots and news of others, and of sixty nodes thirty ask thirty. Those are said by the PINGs
 * that go round anyway, every half timeout as between Valkey nodes.
 *
 * So a promise that holds is renewed by a light message of 25 bytes. Whatever is not so plain takes
 * a PING: a first promise, for the voter must have heard of our slots; one that was refused; a peer
 * of an earlier version; a link on which nobody has said yet who he is. For silence both count the
 * same. */
#include "cluster/liveness/rules.h"

static void send_light(struct cluster *cluster, struct link *link,
                       const struct eir_renewal *renewal)
{
    struct cluster_message *message = message_create(MESSAGE_RENEWAL);
    message->is_light = true;
    struct buffer payload;
    buffer_init(&payload);
    eir_renewal_write(renewal, &payload);
    message_set_body(message, BYTES_EMPTY, buffer_bytes(&payload));
    buffer_fini(&payload);
    send_on_link(cluster, link, message);
}

void renewal_ask(struct cluster *cluster, struct peer *peer)
{
    peer->wants_renewal = false;
    if (!peer_is_connected(peer) || lineage_is_mute(cluster)) return;
    if (++cluster->ping_sequence == 0) cluster->ping_sequence = 1;
    peer->pings[1] = peer->pings[0];
    peer->pings[0] =
        (struct ping_record){ .sequence = cluster->ping_sequence, .sent_ms = cluster->now_ms };
    if (peer->ping_sent_ms == 0) peer->ping_sent_ms = cluster->now_ms;
    send_light(cluster, peer->outbound,
               &(struct eir_renewal){ .sequence = cluster->ping_sequence });
}

void renewal_take(struct cluster *cluster, struct peer *peer, uint32_t echo, time_ms promise_ms)
{
    ensure(peer != cluster->me);
    for (size_t i = 0; i < COUNT_OF(peer->pings); i++) {
        if (echo == 0 || peer->pings[i].sequence != echo) continue;
        lease_on_pong(cluster, peer, peer->pings[i].sent_ms, promise_ms);
        return;
    }
}

void renewal_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                        const struct cluster_message *message)
{
    struct eir_renewal renewal;
    if (IS_CLASSIC(cluster)) return;
    if (eir_renewal_read(message->payload, &renewal) != ERR_NONE) return;
    if (!renewal.is_answer) {
        if (lineage_is_mute(cluster)) return;
        renewal.is_answer = true;
        renewal.promise_ms = (uint32_t)promise_give(cluster, sender);
        send_light(cluster, link, &renewal);
        return;
    }
    if (link->is_inbound) return; /* answers come where the question went */
    sender->ping_sent_ms = 0;
    renewal_take(cluster, sender, renewal.sequence, renewal.promise_ms);
    failure_on_answer(cluster, sender);
    heartbeat_schedule(cluster, sender);
}
