/* Lease renewal by light messages.
 *
 * A primary asks every other voter for a promise four times per node timeout (lease.c). With PINGs
 * and PONGs that would be most of an idle cluster's traffic: each is 2.6 KB, with a slot map and
 * gossip, and of sixty nodes thirty ask thirty. The regular PINGs, every half timeout as between
 * Valkey nodes, already carry that information.
 *
 * So a valid promise is renewed by a light message of 25 bytes. A PING is used for a first promise,
 * because the voter must know this node's slots; after a refusal; for Valkey;
 * and on a link whose sender is not identified yet. Failure detection counts both kinds alike. */
#include "cluster/liveness/rules.h"

static void send_light(struct cluster *cluster, struct link *link,
                       const struct eir_renewal *renewal)
{
    struct cluster_message *message = message_create(MESSAGE_RENEWAL);
    message->is_light = true;
    struct buffer payload = { 0 };
    eir_renewal_write(renewal, &payload);
    message_set_body(message, BYTES_EMPTY, buffer_bytes(&payload));
    buffer_fini(&payload);
    send_on_link(cluster, link, message);
}

void renewal_ask(struct cluster *cluster, struct peer *peer)
{
    peer->wants_renewal = false;
    COVERAGE_MARK("mute-owner-skips-renewal", peer_is_connected(peer) && lineage_is_mute(cluster));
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
    /* Ignore a lease renewal's answer on an inbound link: answers arrive on the link that this node
     * opened. */
    if (link->is_inbound) return;
    sender->ping_sent_ms = 0;
    renewal_take(cluster, sender, renewal.sequence, renewal.promise_ms);
    failure_on_answer(cluster, sender);
    heartbeat_schedule(cluster, sender);
}
