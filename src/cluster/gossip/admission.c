/* Admission: where members have a password, a node that comes by itself must prove that it belongs.
 *
 * The proof is a property of a link: the cluster secret, a certificate, or a round for requirepass
 * that the caller begins (node/auth/). Both ends prove in such a round, so it also serves a member
 * that finds a fresh node at one of its seeds. An operator's MEET needs no proof, and earlier
 * releases cannot give one. So this keeps out a stray node, and is no defence against an attacker:
 * that takes a required secret, or TLS. */
#include "cluster/gossip/rules.h"

#define PROOF_MS 500 /* the first MEET is usually ahead of the proof */
#define LOG_MS   10000

static bool can_prove(const struct cluster_message *message)
{
    return message->eir.is_present && (message->eir.capabilities & EIR_CAN_CONSENSUS);
}

bool admission_awaits_proof(struct cluster *cluster, const struct link *link,
                            const struct cluster_message *message)
{
    ensure(!message->is_light);
    if (!cluster->options.requires_proof || link->is_proved || !can_prove(message)) return false;
    if (cluster->slots_assigned == 0 || formation_is_open(cluster)) return false;
    bool is_due = cluster->now_ms - link->created_ms >= PROOF_MS;
    time_ms last_ms = cluster->unproved_logged_ms;
    if (is_due && (last_ms == 0 || cluster->now_ms - last_ms >= LOG_MS)) {
        cluster->unproved_logged_ms = cluster->now_ms;
        cluster_emit(cluster, EVENT_JOIN_UNPROVED,
                     .node = { .id = message->sender.hex,
                               .host = link->remote_ip,
                               .port = address_port(&message->address, false) });
    }
    return true;
}

/* A proof lets its receiver guess the password offline, so it is given only where it is needed. */
static bool may_need_proof(const struct cluster *cluster, const struct peer *peer)
{
    if (peer->flags & NODE_HANDSHAKE) return peer->is_own_idea;
    if (peer->inbound == NULL && peer->meet_sent_ms != 0) return true;
    return cluster->options.member_name[0] != 0 && !cluster->me->is_member;
}

void admission_on_answer(struct cluster *cluster, struct link *link,
                         const struct cluster_message *message)
{
    ensure(!link->is_inbound && link->peer != NULL);
    if (!cluster->options.requires_proof || link->is_proved || link->has_offered_proof) return;
    if (!can_prove(message) || !may_need_proof(cluster, link->peer)) return;
    if (cluster->slots_assigned == 0 && message->current_epoch == 0)
        return; /* neither has joined */
    link->has_offered_proof = true;
    effects_add(cluster, CLUSTER_PROVE)->link = link->number;
}

void admission_on_proved(struct cluster *cluster, const struct cluster_event *event)
{
    struct link *link = links_find(cluster, event->link);
    if (link == NULL || !link->has_offered_proof) return;
    ensure(link->peer != NULL);
    link->is_proved = true;
    if (!(link->peer->flags & NODE_HANDSHAKE)) handshake_meet_probed(cluster, link->peer);
    peer_ping_soon(cluster, link->peer);
}
