/* Gossip, handshakes and slot claims: what higher layers call, one section for each file. */
#ifndef EIR_CLUSTER_GOSSIP_RULES_H
#define EIR_CLUSTER_GOSSIP_RULES_H

#include "cluster/gossip/first_slot.h"
#include "cluster/liveness/rules.h"

/* --- gossip.c --- */

void gossip_send_ping(struct cluster *cluster, struct peer *peer);
/* An unsolicited PONG to one node. */
void gossip_send_pong(struct cluster *cluster, struct peer *peer);
/* Answers a PING or MEET on the link that it came in on. */
void gossip_answer(struct cluster *cluster, struct link *link, struct peer *sender,
                   const struct cluster_message *message);
void gossip_on_entries(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message);
/* A PING on the link that this Eir node has opened to me. */
void gossip_ping_inbound(struct cluster *cluster, struct peer *peer);
/* A PONG to all placed nodes, or to those for whom one is due only. */
void gossip_broadcast_pong(struct cluster *cluster);

/* --- collision.c --- */

/* Two primaries with one config epoch: the one with the smaller id moves on. */
void epochs_on_collision(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message, bool was_my_replica);

/* --- slots.c --- */

struct slot_move *move_find(const struct cluster *cluster, unsigned slot); /* NULL: stable */
void move_set(struct cluster *cluster, unsigned slot, enum slot_state state, struct peer *partner);
void move_clear(struct cluster *cluster, unsigned slot);
/* A primary claims these slots with this epoch. */
void slots_claim(struct cluster *cluster, struct peer *claimer, uint64_t epoch,
                 const struct slot_set *slots);
/* A transfer of these slots has ended in favour of `owner`: their keys go. */
void slots_release(struct cluster *cluster, const struct slot_set *slots, struct peer *owner,
                   bool was_source);
/* The claims in a PING, PONG or MEET; answers with an UPDATE where the sender is behind. */
void slots_on_header(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message);
void slots_on_update(struct cluster *cluster, const struct cluster_message *message);
/* Who owns, with a greater epoch than the message shows, a slot that it claims; NULL: nobody. */
struct peer *slots_newer_owner(const struct cluster *cluster, const struct peer *sender,
                               const struct cluster_message *message);
/* Tells the sender of that owner, by an UPDATE. */
void slots_correct_sender(struct cluster *cluster, struct peer *sender,
                          const struct cluster_message *message);

/* --- extensions.c: announced texts, shard ids, forgotten nodes --- */

struct extensions *extensions_for_packet(struct cluster *cluster); /* shared: one owner more */
/* False when this receiver may drop the packet for one of our names. */
bool extensions_are_read(const struct cluster *cluster, const struct peer *receiver);
struct extensions *extensions_for_any(const struct cluster *cluster); /* without such names */
void extensions_on_message(struct cluster *cluster, struct peer *sender,
                           const struct cluster_message *message);
/* My own announced texts and addresses, after the options changed. */
void extensions_of_options(struct cluster *cluster);
/* The black list: nodes that gossip does not bring back. */
void ban_add(struct cluster *cluster, const struct node_id *id, time_ms ttl_ms);
bool ban_has(struct cluster *cluster, const struct node_id *id);
void ban_remove(struct cluster *cluster, const struct node_id *id);
void ban_expire(struct cluster *cluster);

/* --- handshake.c --- */

/* A placeholder for the node at this address; false when one is there already. */
bool handshake_start(struct cluster *cluster, const struct address *address, uint16_t flags);
/* The message on the outbound link of a placeholder names the node: true when the placeholder
 * is the node now, false when it is gone because the node was known. */
bool handshake_finish(struct cluster *cluster, struct peer *placeholder,
                      const struct cluster_message *message);
/* A probe has only asked who is there (seeds.c): now that node shall know this one too. */
void handshake_meet_probed(struct cluster *cluster, struct peer *peer);
/* A light message names no sender, so an accepted link remembers who spoke on it while unknown,
 * and is bound to that node once it is known. */
void handshake_note_stranger(struct link *link, const struct node_id *id);
void handshake_bind_stranger(struct cluster *cluster, struct link *link);
/* The address that a header shows, its IP taken from the link when it says none. */
struct address address_of_message(const struct link *link, const struct cluster_message *message);
/* The sender of a PING shows another address than we know: reconnects. */
void address_on_ping(struct cluster *cluster, struct link *link, struct peer *sender,
                     const struct cluster_message *message);
void address_adopt(struct cluster *cluster, struct peer *peer, const struct address *address);
/* Clusters do not merge by accident: true when the sender belongs to another one. */
bool identity_is_foreign(const struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message);
/* I belong to no cluster yet, and a node that I know does. */
void identity_adopt(struct cluster *cluster, const struct cluster_message *message);

/* --- ping.c: does what is due --- */

void heartbeat_on_due(struct cluster *cluster, struct peer *peer);
void heartbeat_on_second(struct cluster *cluster);
void heartbeat_on_link_up(struct cluster *cluster, struct peer *peer);
void heartbeat_on_link_lost(struct cluster *cluster, struct peer *peer, time_ms lived_ms);
void heartbeat_on_refused(struct cluster *cluster, struct peer *peer);

#endif
