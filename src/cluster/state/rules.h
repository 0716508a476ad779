/* Functions on the cluster state that all rules use, one section for each file. */
#ifndef EIR_CLUSTER_STATE_RULES_H
#define EIR_CLUSTER_STATE_RULES_H

#include "base/event.h"
#include "cluster/state/internal.h"

/* --- effects.c: what leaves the core --- */

struct cluster_effect *effects_add(struct cluster *cluster, enum cluster_effect_type type);
/* Saves nodes.conf before any later effect of this step. Use it for epochs of elections, votes,
 * config epochs, demotions, locks and ids. Change the state first, then call this, then send
 * messages. */
void cluster_save_first(struct cluster *cluster);
/* Saves nodes.conf when the step ends: for changes that no message depends on. */
void cluster_save_later(struct cluster *cluster);
/* Saves nodes.conf at once, without the delay of cluster_save_later. No bus packet depends on this
 * save, so its failure holds no packet back. */
void cluster_save_now(struct cluster *cluster, enum save_manner manner);
/* Retries a failed save of nodes.conf. The save is also retried before the next bus packet is sent,
 * but no packet may be due. */
void cluster_retry_save(struct cluster *cluster);
/* Creates a bus message with this node's id, epochs, offset, slots, flags and Eir header. */
struct cluster_message *message_start(const struct cluster *cluster, enum message_type type);
/* Takes the message and sends it on the peer's outbound link. If that link is down, it drops the
 * message and returns false. */
bool send_to_peer(struct cluster *cluster, struct peer *peer, struct cluster_message *message);
void send_on_link(struct cluster *cluster, struct link *link, struct cluster_message *message);
/* Sends the message to every connected peer that has finished its handshake. The call takes
 * ownership of the message, and all the sends share one copy. */
void send_to_all(struct cluster *cluster, struct cluster_message *message);
/* Sends a MESSAGE_EIR with a copy of the payload, unless the peer is no Eir node. */
bool send_eir(struct cluster *cluster, struct peer *peer, enum eir_type type, struct bytes payload);
void send_eir_on_link(struct cluster *cluster, struct link *link, enum eir_type type,
                      struct bytes payload);
/* Notes a change of roles, slots, state or addresses. The cluster core emits a single
 * CLUSTER_CHANGED effect at the end of its current step. */
void cluster_changed(struct cluster *cluster);
/* Sets the cluster core's deadline of this kind to `due_ms`; TIME_NEVER cancels it. */
void cluster_deadline_set(struct cluster *cluster, enum deadline_kind kind, time_ms due_ms);
void cluster_notice(struct cluster *cluster, enum notice_kind kind, struct peer *peer);

/* --- events.c --- */

/* cluster_emit(cluster, EVENT_KIND, .field = value, ...): see base/event_table.def. */
#define cluster_emit(cluster, ...)                                                                 \
    cluster_emit_event((cluster), &(struct event){ .kind = __VA_ARGS__ })
void cluster_emit_event(struct cluster *cluster, const struct event *event);
/* Values for the fields of an event. They borrow from their argument; `peer` may be NULL. */
struct event_node event_peer(const struct peer *peer);
struct event_node event_address(const struct address *address);
struct event_slots event_slot_set(const struct slot_set *set);

/* --- peers.c: the table of known nodes --- */

/* Returns the peer with this id, or NULL. A peer in a handshake has a random id until it
 * answers. */
struct peer *peers_find(const struct cluster *cluster, const struct node_id *id);
/* peers_find_batch looks up the ids of up to this many gossip entries at once. */
#define PEERS_BATCH_MAX 16
void peers_find_batch(const struct cluster *cluster, const struct gossip *entries, uint32_t count,
                      struct peer *found[PEERS_BATCH_MAX]);
struct peer *peers_add(struct cluster *cluster, const struct node_id *id, uint16_t flags);
void peers_remove(struct cluster *cluster, struct peer *peer);
void peers_rename(struct cluster *cluster, struct peer *peer, const struct node_id *id);
/* Frees the peers that were removed during the current step of the cluster core. */
void peers_bury(struct cluster *cluster);
void peers_fini(struct cluster *cluster);
/* Schedules a PING to the peer, to be sent before the cluster core finishes its current step. */
void peer_ping_soon(struct cluster *cluster, struct peer *peer);
/* Sets the peer's failure flag to 0, NODE_PFAIL or NODE_FAIL. A peer never has both flags. */
void peer_set_health(struct cluster *cluster, struct peer *peer, uint16_t health);
bool peer_texts_have_client_address(const struct peer_texts *texts);
struct peer_texts *peer_texts_for_write(struct peer *peer);
/* Returns the primary of `peer` if `peer` is a replica whose primary is known, and otherwise `peer`
 * itself. */
struct peer *peer_shard_primary(struct peer *peer);
bool peers_share_shard(const struct peer *a, const struct peer *b);
/* Returns the slot's owner, or NULL if the slot is unassigned. */
struct peer *slot_owner(const struct cluster *cluster, unsigned slot);
/* Gives a slot to `owner`, or to nobody if that is NULL. The caller sees to epochs, to saving and
 * to notifying others. */
void slot_bind(struct cluster *cluster, unsigned slot, struct peer *owner);
void slots_unbind_all(struct cluster *cluster, struct peer *owner);
/* `role` is NODE_PRIMARY or NODE_REPLICA. Who replicates whom is set in roles.c. */
void peer_set_role(struct cluster *cluster, struct peer *peer, enum node_flag role);

/* A node whose release is too old gets so many node timeouts without a call, to fail over. */
#define OUTDATED_PAUSE_TIMEOUTS 4

/* Whether the peer answered with too old a release when it was last dialed. */
static inline bool peer_is_outdated(const struct cluster *cluster, const struct peer *peer)
{
    time_ms valid_ms = (OUTDATED_PAUSE_TIMEOUTS + 1) * cluster->options.node_timeout_ms;
    return peer->outdated_ms != 0 && cluster->now_ms - peer->outdated_ms < valid_ms;
}

#define PEERS_EACH(cluster, name)                                                                  \
    for (uint32_t name##_at = 0; name##_at < (cluster)->peer_count; name##_at++)                   \
        for (struct peer *name = (cluster)->peers[name##_at]; name != NULL; name = NULL)

/* --- claims.c --- */

/* Returns the peer's slots. The set is borrowed until one of them changes hands. */
const struct slot_set *peer_slots(const struct cluster *cluster, struct peer *peer);
/* Returns the peer's slot map, or NULL if the peer has no slots. */
struct slot_map *peer_slot_map(const struct cluster *cluster, struct peer *peer);
/* Returns the first slot after `slot` that has another owner, but at most `limit`. */
unsigned slot_owner_run_end(const struct cluster *cluster, unsigned slot, unsigned limit);
/* Replaces the peer's own record of its slots by the shared `map`, which must have the same
 * slots. */
void peer_share_slots(struct peer *peer, struct slot_map *map);

/* --- reports.c --- */

/* Records that `reporter` sees `subject` as failing; true if the report is new. */
bool report_put(const struct cluster *cluster, struct peer *subject, struct peer *reporter);
void report_remove(struct peer *subject, const struct peer *reporter);
/* Counts the unexpired failure reports about `subject` from nodes that are voters now. */
unsigned reports_count(const struct cluster *cluster, const struct peer *subject);
void reports_expire(const struct cluster *cluster, struct peer *subject);
void reports_clear(struct peer *subject);
/* In a large cluster hundreds of voters report each failed node. Only this many reports are kept
 * once it is FAIL: for CLUSTER COUNT-FAILURE-REPORTS, and to know whether others still miss the
 * node when it answers. */
#define REPORTS_OF_FAILED_MAX 16

/* --- roles.c --- */

/* Records that another node now replicates `primary`, or is a primary if that is NULL. */
void peer_set_primary(struct cluster *cluster, struct peer *peer, struct peer *primary);
void peer_set_replica_of_unknown(struct cluster *cluster, struct peer *peer);
/* Restores the role that nodes.conf records for `peer`, which may be this node itself. */
void role_restore(struct cluster *cluster, struct peer *peer, struct peer *primary);
/* Clears the MIGRATING and IMPORTING states of all slots. */
void moves_clear(struct cluster *cluster);
/* Makes this node a replica of `primary`. The new role is saved first, and then the effect
 * CLUSTER_FOLLOW starts replication. Frees this node's slots if it had any. Emits the event `why`,
 * one of EVENT_FOLLOWS_*. */
void role_follow(struct cluster *cluster, struct peer *primary, enum event_kind why);
/* Makes this node a primary, with the effect CLUSTER_LEAD. Set its epoch and slots first. */
void role_lead(struct cluster *cluster);
/* Takes over all slots of this node's primary under `config_epoch`, saves nodes.conf, and then
 * sends a PONG to all nodes. Used by elections, TAKEOVER and forced failovers. */
void role_promote(struct cluster *cluster, uint64_t config_epoch, const char *cause);
/* Both functions serve the event that reports a promotion. role_takeover_cause returns the text of
 * its cause. role_note_takeover records that an attempt to take over begins; `is_failure` says
 * whether the primary was marked FAIL. */
const char *role_takeover_cause(enum takeover_reason reason);
void role_note_takeover(struct cluster *cluster, bool is_failure);

/* --- links.c --- */

struct link *links_find(const struct cluster *cluster, link_number number);
void link_connect(struct cluster *cluster, struct peer *peer);
/* Opens a new heartbeat link to the peer. It is kept in `peer->heartbeat.trial` while it connects,
 * and does not yet replace the current link. */
void link_connect_for_heartbeats(struct cluster *cluster, struct peer *peer);
void link_accept(struct cluster *cluster, const struct cluster_event *event);
void link_ready(struct cluster *cluster, struct link *link, const struct cluster_event *event);
void link_close(struct cluster *cluster, struct link *link);
void link_forget(struct cluster *cluster, struct link *link);
void link_bind(struct cluster *cluster, struct link *link, struct peer *peer);
void links_fini(struct cluster *cluster);
/* Removes the peer from every table, with its links, slots, relations and reports. */
void peer_forget(struct cluster *cluster, struct peer *peer);

/* --- epochs.c --- */

/* The highest config epoch of all known nodes, or the current epoch if that is higher. */
uint64_t epochs_highest(const struct cluster *cluster);
/* Takes a new config epoch without a vote, unless this node's is the highest already. Returns true
 * if the epoch changed. The new epoch is saved before any message is sent. */
bool epochs_bump(struct cluster *cluster);
/* Sets this node's config epoch to the cluster's current epoch, which has just been raised. */
void epochs_adopt(struct cluster *cluster);
/* Whether a bus message's claim to slots is ignored, because in consensus mode only commits move
 * slots. The message's config epoch must then be ignored too. Otherwise, back in classic mode, this
 * node would discard an UPDATE message with that epoch as outdated. */
bool epochs_is_claim_ignored(const struct cluster *cluster, const struct cluster_message *message);
/* Raises this node's current epoch, and its record of the sender's config epoch, to the values in a
 * bus message's header. */
void epochs_on_header(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message);
/* Whether a majority of the voters runs a version that can vote on slot transfers. */
bool epochs_can_be_voted(const struct cluster *cluster);

/* --- shown.c --- */

/* Whether slots are being moved to this node's shard, key by key or by MIGRATESLOTS. */
bool shard_is_importing(const struct cluster *cluster);

#endif
