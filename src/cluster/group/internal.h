/* What the files of consensus mode share. From the top:
 *
 *   group.c      takes events; reviews everything below when something has changed
 *   orders.c     operators' commands, as requests
 *   sharing.c    those that change the shared settings
 *   leader.c     what the leader proposes
 *   planning.h   names the files around the planner
 *   founding.c   switching on;  ending.c: learning of an end that was not committed here
 *   declarations.c what a new group takes over from an abandoned one
 *   rescue.c     going on when most voters are gone
 *   survey.c     the leader's look at all nodes: members, voters and the phase
 *   succession.c successors, and the removal of dead members
 *   switch.c     entering and leaving a group; committed values take effect
 *   apply.c      the view (roles, slots, epochs) from the metadata
 *   modes.c      the rows of struct mode
 *   promotion.c  failover and restart;  moves.c: slots;  stopping.c: SIGTERM;  joining.c
 *   recovery.h   names the files for a shard that has lost its primary's process
 *   durability.c whether the files hold what earlier processes have acknowledged
 *   in_sync.c    changing and leaving the in-sync set
 *   minority.c   a primary that hears no majority counts as silent
 *   tenure.c     leases;  fence.c: confirming that none runs any more
 *   requests.c   sending requests, and keeping those of others
 *   names.c      members' names, and who is gone
 *   status.c     what nodes tell each other of themselves
 *   core.c       steps the consensus core, and performs its effects
 *   peers.c      sending, and who is silent
 *
 * The rules look at the state, not at events: each review does what is still to be done. So a lost
 * message, or a change of leader, needs no case of its own. */
#ifndef EIR_CLUSTER_GROUP_INTERNAL_H
#define EIR_CLUSTER_GROUP_INTERNAL_H

#include "cluster/consensus/voter_choice.h"
#include "cluster/election/recovery_rules.h"
#include "cluster/group/group.h"
#include "cluster/group/state.h"

#define REPEAT_MS 25 /* the pause before an unanswered message is sent again */
/* The minimum interval for sending the whole cluster metadata to a node that has not asked for
 * them. */
#define RELAY_PAUSE_MS 200
/* How long an operator's command waits for answers from the connected members. */
#define MEMBERS_MS 1000
/* The longest pause between attempts to start consensus mode. */
#define FOUNDING_PAUSE_MAX_MS 10000
#define DEAD_MS               600000 /* a node failed for this long is not expected back */

#define REFUSE(answer, ...) (order_refuse(answer, __VA_ARGS__), ORDER_IS_DONE)

/* A change of the metadata that the leader is putting together, and has not proposed yet. */
struct draft {
    const struct metadata *base; /* the last accepted metadata, on which the proposal builds */
    struct metadata *metadata;   /* owned; the edited copy of `base`, or NULL before any edit */
    struct request_context context;
    bool has_changed;
};

static inline struct metadata *draft_edit(struct draft *draft)
{
    if (draft->metadata == NULL) draft->metadata = metadata_clone(draft->base);
    return draft->metadata;
}

/* --- peers.c --- */

bool group_hears_majority(const struct cluster *cluster, const struct voter_config *config);
/* Whether this node hears from every voter in the committed metadata. */
bool group_hears_all(const struct cluster *cluster);

static inline bool group_is_active(const struct group *group)
{
    return group->standing == STANDING_PREPARED || group->standing == STANDING_IN;
}
struct voter_identity group_identity(const struct cluster *cluster);
/* Returns the committed metadata if this node's view of the cluster is derived from them; otherwise
 * NULL. */
struct metadata *group_metadata(const struct cluster *cluster);
/* Returns this node's shard in the committed metadata, or NULL. */
struct metadata_shard *group_my_shard(const struct cluster *cluster);
/* This node's shard in the committed metadata, or NULL; always NULL until consensus mode is on. */
const struct metadata_shard *group_my_active_shard(const struct cluster *cluster);
/* Returns the committed configuration of voters, or NULL if there is none. */
const struct voter_config *group_config(const struct cluster *cluster);
time_ms group_silence_ms(const struct cluster *cluster);
time_ms group_silence_wanted_ms(const struct cluster *cluster);
struct shape_size group_size_of_options(const struct cluster *cluster);
bool group_tenure_is_mine(const struct cluster *cluster, const struct tenure *tenure);
bool group_is_started(const struct cluster *cluster);
/* Returns the version of the committed metadata that this node can send to others. */
uint64_t group_version(const struct cluster *cluster);
/* Whether this node has voted for a rescue (going on after most voters are gone), and does not have
 * the resulting metadata yet. */
bool group_is_closed(const struct cluster *cluster);
/* Schedules a review of the group's state for `due_ms` at the latest. */
void group_review_at(struct cluster *cluster, time_ms due_ms);
/* Fills in the message's common part and sends it, unless `peer` is NULL, this node or
 * unreachable. */
void group_send(struct cluster *cluster, struct peer *peer, struct group_message *message);
void group_send_value(struct cluster *cluster, struct peer *peer, struct consensus_value *value);
bool group_peer_is_silent(const struct cluster *cluster, const struct peer *peer);
/* Returns the time after which a dead member is removed. */
time_ms group_removal_ms(const struct cluster *cluster);
time_ms group_peer_absent_ms(const struct cluster *cluster, const struct peer *peer);
/* Whether the peer is suspected, and this process has heard nothing from it for `for_ms`. */
bool group_peer_is_dead(const struct cluster *cluster, const struct peer *peer, time_ms for_ms);
/* Returns the peer that is this voter, which means that it still has the voter's metadata file.
 * Returns NULL if no such peer is known. */
struct peer *group_find_voter(const struct cluster *cluster, const struct voter_identity *voter);
/* Whether this consensus value lists the node as a voter. The store id is not compared. */
bool group_names_voter(const struct known_value *known, const struct node_id *node);
bool group_peer_is_incapable(const struct cluster *cluster, const struct peer *peer);
bool group_peer_says(const struct cluster *cluster, const struct peer *peer, enum group_flag flag);
struct peer *group_find_saying(const struct cluster *cluster, enum group_flag flag);
/* Whether consensus mode must stay on: a member has cluster-consensus yes, or cluster-sync-copies
 * is above 0. */
bool group_is_required(const struct cluster *cluster);
/* Returns the voters that elect a leader: those listed in a proposal that this node has accepted,
 * or else those in the committed metadata. */
const struct voter_config *group_electing_config(const struct cluster *cluster);

/* --- core.c --- */
void known_value_fini(struct known_value *known);
void known_value_learn(struct known_value *known, struct consensus_value *value /* or NULL */);
void core_create(struct cluster *cluster, struct consensus_store *store);
void core_create_empty(struct cluster *cluster);
void core_destroy(struct cluster *cluster);
void core_step(struct cluster *cluster, struct consensus_event event);
/* Performs the consensus core's `effects`, and frees them. */
void core_perform(struct cluster *cluster, struct consensus_effects *effects);
bool core_is_of_group(const struct cluster *cluster, const struct consensus_value *value);
/* Passes a message to the consensus core, unless it carries metadata that are invalid or belong to
 * another consensus group. */
void core_receive(struct cluster *cluster, const struct consensus_message *message);
void core_hand_over(struct cluster *cluster, const struct voter_identity *preferred);
void core_review(struct cluster *cluster);
/* Writes `value` as the metadata file while no consensus core exists. NULL empties the file. */
void core_save_last(struct cluster *cluster, struct consensus_value *value);

/* --- status.c --- */
void status_send(struct cluster *cluster, struct peer *peer);
/* Asks for the peer's status, unless that was done within `pause_ms`. */
void status_ask(struct cluster *cluster, struct peer *peer, time_ms pause_ms);
void status_ask_voters(struct cluster *cluster, time_ms pause_ms);
void status_after_ping(struct cluster *cluster, struct peer *peer);
void status_take(struct cluster *cluster, struct peer *sender, const struct group_message *message);
void status_review(struct cluster *cluster);
bool status_is_quiet(const struct cluster *cluster);
bool status_is_excused(const struct peer *peer);
uint64_t status_digest_of_view(const struct cluster *cluster);
uint64_t status_digest_of_metadata(const struct metadata *metadata);

/* --- names.c --- */
void names_review(struct cluster *cluster);
/* Whether this node replaces a member of the same cluster-member-name that is not removed yet. */
bool names_has_predecessor(const struct cluster *cluster);
/* Returns the member name of the peer's current process; empty if it has shown none. */
const char *group_peer_name(const struct cluster *cluster, const struct peer *peer);
/* Returns the member whose cluster-member-name is `name` and that no fresh node is replacing, or
 * NULL if there is none. */
struct metadata_member *names_find_holder(const struct metadata *metadata, const char *name);
/* Gives the member `name`, or no name if another member holds it. True if its name changed. */
bool names_give(struct metadata *metadata, struct metadata_member *member, const char *name);
/* Returns the node that is to replace `member` in this node's view, or NULL. That is a fresh node
 * with the same member name that answers while the member does not, or the member itself if it has
 * returned without its saved consensus state. */
struct peer *group_find_successor(const struct cluster *cluster,
                                  const struct metadata_member *member);
/* Whether the member is gone, and no process with its node id runs any more. Needs no quorum. */
bool names_member_has_vanished(const struct cluster *cluster, const struct metadata_member *member);

/* --- requests.c --- */
/* Returns the id and revision by which a request names `shard`, which may be NULL. */
struct shard_revision request_name(const struct metadata_shard *shard);
/* Resends a metadata request until its outcome is known or another for `purpose` replaces it. */
void request_submit(struct cluster *cluster, enum request_purpose purpose,
                    const struct metadata_request *request);
/* Requests the metadata change that an operator's order needs, and returns ORDER_WAITS. */
enum order_progress request_for_order(struct cluster *cluster, struct group_order *pending,
                                      const struct metadata_request *request);
void request_join(struct cluster *cluster, const struct metadata_shard *target);
void request_cancel(struct cluster *cluster, const struct metadata_shard *shard);
/* Stops resending this node's request for a metadata change, identified by `purpose`. If the
 * request was already sent, it may still be committed. */
void request_withdraw(struct cluster *cluster, enum request_purpose purpose);
bool request_is_open(const struct cluster *cluster, enum request_purpose purpose);
void request_drop_kept(struct cluster *cluster, size_t index);
void requests_on_message(struct cluster *cluster, struct peer *sender,
                         const struct group_message *message);
void requests_on_commit(struct cluster *cluster);
void requests_review(struct cluster *cluster);
void requests_clear(struct cluster *cluster);

/* --- minority.c, tenure.c and fence.c --- */
void minority_review(struct cluster *cluster);
uint64_t tenure_config_token(const struct cluster *cluster, const struct voter_config *config);
void tenure_on_accepted(struct cluster *cluster);
void tenure_on_committed(struct cluster *cluster);
void tenure_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message);
void tenure_on_heartbeat(struct cluster *cluster, struct peer *peer,
                         const struct heartbeat *answer);
time_ms tenure_lease_until_ms(struct cluster *cluster);
void tenure_review(struct cluster *cluster);
void fence_on_message(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message);
void fence_review(struct cluster *cluster);
bool fence_is_complete(const struct cluster *cluster, const struct metadata_shard *shard);

/* --- promotion.c, moves.c, stopping.c, joining.c --- */
enum obstacle promotion_obstacle(const struct cluster *cluster, bool is_automatic);
void promotion_review(struct cluster *cluster);
void moves_begin(struct cluster *cluster, const struct cluster_order *order);
/* Gives slots of this primary to the shard of `target`, or to none. If a node (`asker`) has asked
 * for that, the slots must have no keys. Does nothing during another slot move. */
void moves_release(struct cluster *cluster, const struct slot_set *slots,
                   const struct node_id *target, const struct peer *asker);
void moves_on_message(struct cluster *cluster, struct peer *sender,
                      const struct group_message *message);
void moves_drop_keys(struct cluster *cluster, const struct slot_set *slots);
void moves_review(struct cluster *cluster);
/* Ends any slot move in progress when consensus mode ends. */
void moves_end(struct cluster *cluster, bool is_outcome_known);
void stopping_begin(struct cluster *cluster);
/* Whether a CLUSTER RESET that began at `began_ms` must still wait before it erases this node's
 * saved consensus state. */
bool stopping_holds_reset(struct cluster *cluster, time_ms began_ms);
void stopping_review(struct cluster *cluster);
bool joining_admits(struct cluster *cluster, const struct cluster_message *message,
                    bool is_ordered);
void joining_follow(struct cluster *cluster, struct peer *primary, enum event_kind why);
/* Whether this node wants to join a consensus group, and has not been admitted yet. The field
 * `is_applicant` gets this result only at the next review of the group's state. */
bool joining_is_awaited(const struct cluster *cluster);
void joining_review(struct cluster *cluster);

/* --- in_sync.c and durability.c --- */
/* Returns the committed value of cluster-sync-copies, or 0 in classic mode. */
unsigned in_sync_copies(const struct cluster *cluster);
bool in_sync_is_changing(const struct cluster *cluster);
bool in_sync_may_add(const struct cluster *cluster, const struct process *process);
/* Whether this node is a replica that may leave its shard's in-sync set now. */
bool in_sync_can_be_left(const struct cluster *cluster);
void in_sync_on_commit(struct cluster *cluster);
void in_sync_review(struct cluster *cluster);
/* Whether this node's data, if it has any, include every write that it acknowledged while it ran as
 * the process `incarnation`. */
bool durability_covers(const struct cluster *cluster, uint64_t incarnation);
bool durability_is_vouching(const struct cluster *cluster);
void durability_init(struct cluster *cluster);
void durability_on_facts(struct cluster *cluster);
void durability_forget(struct cluster *cluster);
void durability_review(struct cluster *cluster);

/* --- rescue.c --- */
/* Tries to rescue a consensus group that cannot commit any more. Returns false if all members are
 * reachable, and none has metadata from which the group could continue. */
bool rescue_try(struct cluster *cluster);
void rescue_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message);
void rescue_review(struct cluster *cluster);
/* Forgets an attempt to go on without the lost voters (a rescue), except for the ballot that this
 * node has promised. */
void rescue_clear(struct cluster *cluster);
/* --- sharing.c --- */
enum order_progress sharing_order_step(struct cluster *cluster, struct group_order *pending,
                                       struct cluster_answer *answer);

/* --- modes.c, apply.c, switch.c --- */
const struct mode *mode_row(enum cluster_mode kind);
void apply_metadata(struct cluster *cluster);
/* Derives the cluster's mode from this node's relation to its group (enum group_standing). */
void switch_set_mode(struct cluster *cluster);
void switch_enter(struct cluster *cluster, uint64_t number, enum group_standing standing);
void switch_leave(struct cluster *cluster, enum group_standing standing, const char *cause);
/* Applies the metadata that the consensus core has accepted or committed; may end the group. */
void switch_absorb(struct cluster *cluster);

/* --- declarations.c --- */
/* Keeps the declared numbers of shards and replicas if consensus mode ends without a commit. Call
 * it when consensus mode ends, while `last_value` is set. */
void declarations_keep(struct cluster *cluster, enum group_standing standing);
/* Copies the declared shape (such as the number of shards) of an abandoned consensus group into the
 * next group's first metadata. Call it after members and slots were added. */
void declarations_inherit(const struct cluster *cluster, struct metadata *metadata);

/* --- founding.c and ending.c --- */
void founding_review(struct cluster *cluster);
/* Handles committed metadata from a consensus group that this node is not in. */
void founding_on_value(struct cluster *cluster, struct peer *sender,
                       const struct consensus_message *message);
void preparing_review(struct cluster *cluster);
void ending_on_status(struct cluster *cluster, const struct peer *sender);
/* Handles a message from a node that is still in a consensus group which this node knows to have
 * ended. */
void ending_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message);
void ending_review(struct cluster *cluster);

#endif
