/* Gossip, handshakes and slot claims: what higher layers call, one section for each file. */
#ifndef EIR_CLUSTER_GOSSIP_RULES_H
#define EIR_CLUSTER_GOSSIP_RULES_H

#include "cluster/gossip/first_slot.h"
#include "cluster/liveness/rules.h"

/* --- gossip.c --- */

void gossip_send_ping(struct cluster *cluster, struct peer *peer);
/* Answers a PING or MEET on the link that it came in on. */
void gossip_answer(struct cluster *cluster, struct link *link, struct peer *sender,
                   const struct cluster_message *message);
/* Call this at the start of a step, when the outcome of the last save of nodes.conf is known. */
void gossip_after_save(struct cluster *cluster);
void gossip_on_entries(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message);
/* Sends a PING on the link that an Eir peer has opened to this node. */
void gossip_ping_inbound(struct cluster *cluster, struct peer *peer);
/* Sends a pending PONG broadcast to the connected nodes for which it is meant. */
void gossip_broadcast_pong(struct cluster *cluster);

/* --- collision.c --- */

/* When two primaries have the same config epoch, the primary with the smaller id takes a new
 * epoch. */
void epochs_on_collision(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message, bool was_my_replica);

/* --- slots.c --- */

/* Returns the migration or import of the slot, or NULL if the slot is stable. */
struct slot_move *move_find(const struct cluster *cluster, unsigned slot);
void move_set(struct cluster *cluster, unsigned slot, enum slot_state state, struct peer *partner);
void move_clear(struct cluster *cluster, unsigned slot);
/* Handles a primary's claim that it owns `slots` at the config epoch `epoch`. */
void slots_claim(struct cluster *cluster, struct peer *claimer, uint64_t epoch,
                 const struct slot_set *slots);
/* Call this when a slot transfer has given `slots` to `owner`. Deletes this node's keys in them. */
void slots_release(struct cluster *cluster, const struct slot_set *slots, struct peer *owner,
                   bool was_source);
/* Applies the slot claims in a PING, PONG or MEET, and answers with an UPDATE if the sender is
 * behind. */
void slots_on_header(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message);
/* The sender had slots, and now shows itself as a replica. Its header has the config epoch and the
 * slots of its successor, and so counts as an UPDATE. Otherwise those slots would have no owner
 * until the successor is heard, and a primary that was replaced long ago could claim them. */
void slots_on_demotion(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message);
void slots_on_update(struct cluster *cluster, const struct cluster_message *message);
/* Tells `to` by UPDATE who took over in each other shard whose old primary is not yet a replica. */
void slots_tell_successors(struct cluster *cluster, struct peer *to);
/* Returns a node that owns one of the sender's claimed slots at a higher config epoch, or NULL. */
struct peer *slots_newer_owner(const struct cluster *cluster, const struct peer *sender,
                               const struct cluster_message *message);
/* Sends an UPDATE to a node that claims a slot whose owner has a greater epoch. */
void slots_correct_sender(struct cluster *cluster, struct peer *sender,
                          const struct cluster_message *message);

/* --- extensions.c: announced texts, shard ids, forgotten nodes --- */

/* Returns a new reference to the extensions that this node's bus packets share. */
struct extensions *extensions_for_packet(struct cluster *cluster);
/* False if this receiver may drop a packet that carries Eir's own extensions. */
bool extensions_are_read(const struct cluster *cluster, const struct peer *receiver);
/* Whether the first packet to this peer after a restart may carry the client address extensions. */
bool extensions_fit_greeting(const struct cluster *cluster, const struct peer *receiver);
/* Returns the bus packet extensions that suit any receiver, so without those that only Eir
 * knows. */
struct extensions *extensions_for_any(const struct cluster *cluster);
/* Whether this node announces anything by an extension that only Valkey defines. */
bool extensions_harm_redis(const struct cluster *cluster);
struct extensions *extensions_for_redis(const struct cluster *cluster);
void extensions_on_message(struct cluster *cluster, struct peer *sender,
                           const struct cluster_message *message);
/* Rebuilds this node's announced names and addresses after the options changed. */
void extensions_of_options(struct cluster *cluster);
/* The blacklist: forgotten nodes that gossip must not add again. */
void ban_add(struct cluster *cluster, const struct node_id *id, time_ms ttl_ms);
bool ban_has(const struct cluster *cluster, const struct node_id *id);
void ban_remove(struct cluster *cluster, const struct node_id *id);
void ban_expire(struct cluster *cluster);

/* --- handshake.c --- */

/* Adds a placeholder peer for this address; false if there is one already. */
bool handshake_start(struct cluster *cluster, const struct address *address, uint16_t flags);
/* Ends a handshake when the reply has given the node's real id. Returns true if `placeholder`, the
 * temporary peer for the address, has become that node. Returns false if the node was already
 * known, and `placeholder` was removed. */
bool handshake_finish(struct cluster *cluster, struct peer *placeholder,
                      const struct cluster_message *message);
/* Sends MEET to a node that a seed probe (seeds.c) has only PINGed so far. */
void handshake_meet_probed(struct cluster *cluster, struct peer *peer);
/* A message with a light header has no sender id, so its link must identify the sender. An inbound
 * link notes the id of a node that is still unknown, and is bound to it once it is known. */
void handshake_note_stranger(struct link *link, const struct node_id *id);
void handshake_bind_stranger(struct cluster *cluster, struct link *link);
/* Returns the sender's address from a bus message's header. If the header has no IP, the link's IP
 * is used. */
struct address address_of_message(const struct link *link, const struct cluster_message *message);
/* Reconnects if the sender of a PING shows a new address. */
void address_on_ping(struct cluster *cluster, struct link *link, struct peer *sender,
                     const struct cluster_message *message);
void address_adopt(struct cluster *cluster, struct peer *peer, const struct address *address);
/* Clusters do not merge by accident: true when the sender belongs to another one. */
bool identity_is_foreign(const struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message);
/* Adopts the cluster id of a known node, if this node has none yet. */
void identity_adopt(struct cluster *cluster, const struct cluster_message *message);

/* --- ping.c: does what is due --- */

void heartbeat_on_due(struct cluster *cluster, struct peer *peer);
void heartbeat_on_second(struct cluster *cluster);
void heartbeat_on_link_up(struct cluster *cluster, struct peer *peer);
void heartbeat_on_link_lost(struct cluster *cluster, struct peer *peer, time_ms lived_ms);
void heartbeat_on_refused(struct cluster *cluster, struct peer *peer);

#endif
