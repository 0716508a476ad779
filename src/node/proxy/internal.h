/* What the files of the proxy share. Each calls only those below it:
 *
 *   proxy.c          the service: accepts clients, and gives the others their turns
 *   served.c         at a member: runs what comes on a hop, or says that it has not
 *   read_index.c     at a replica: has its primary confirm that reads are fresh
 *   owned_slots.c    the slots for which this node answers
 *   intake.c         decides what becomes of a client's request
 *   subscriptions.c  brings keyspace notifications and shard channels from all members
 *   gaps.c           closes the subscribers that may have missed a message
 *   forward.c        sends a client's parts, and sends them again
 *   tracking.c       CLIENT TRACKING on a client's hops
 *   replies.c        passes the replies on, in order
 *   queued.c         the commands of a transaction that its primary does not answer
 *   gather.c         this node's own commands for several primaries (gather.h)
 *   pool.c           the pooled hops that carry their parts
 *   fanout.c         requests for several members; what WAIT is about
 *   peers.c          the members and the slot map
 *   doubts.c         which members may have had the events of slots that have changed hands
 *   contact.c        since when a member has been silent, and when it counts as gone
 *   copies.c         chooses among a primary and its replicas
 *   refusal_log.c    logs the first requests that need a pinned database
 *   hop.c            one connection to a member, up to whole replies
 *
 * and the pure ones: pipeline, route, split, merge, request and protocol. */
#ifndef EIR_NODE_PROXY_INTERNAL_H
#define EIR_NODE_PROXY_INTERNAL_H

#include "base/memory.h"
#include "engine/intercept.h"
#include "node/core/state.h"
#include "node/proxy/protocol.h"
#include "node/proxy/state.h"
#include "node/relay/relay.h"

/* How long a subscription waits for answers that it can do without. Less than the bus needs to
 * doubt a node, and more than a round trip between zones. */
#define OPTIONAL_ANSWERS_MS 250
/* A read is sent again until so many hops have been lost with it. */
#define LOSSES_MAX 3
/* A client that half-closes its connection after waiting this long for a reply has given up. It may
 * repeat its requests elsewhere, and the originals must not run after the repeats. A client that
 * half-closes at once, such as `echo SET a 1 | nc`, is still served. */
#define HALF_CLOSE_MS 100

static inline time_ms proxy_timeout_ms(const struct node *node)
{
    return node->config->standalone.proxy_timeout_ms;
}

/* The slot of the client's database; PART_NO_SLOT unless that is pinned. */
static inline int32_t proxy_client_pinned_slot(const struct node *node,
                                               const struct proxy_client *client)
{
    uint32_t db = (uint32_t)client->session->db;
    return keyspace_is_pinned(node->keyspace, db) ? (int32_t)pinned_slot(db) : PART_NO_SLOT;
}

/* Notes that the member has owed an answer since `since_ms`, unless it already owes one. */
static inline void proxy_peer_note_question(struct proxy_peer *peer, time_ms since_ms)
{
    if (peer->silent_ms != 0 || peer->is_myself) return;
    peer->silent_ms = since_ms;
    peer->accepts = false;
}

/* Accounts for `change` bytes of replies that the proxy buffers for a client. They count as the
 * client's output, and no key is evicted to make room for them. */
static inline void replies_count_kept(struct node *node, struct proxy_client *client,
                                      int64_t change)
{
    client->session->intercept.reply_bytes += (size_t)change;
    memory_waits(MEMORY_REPLIES, change);
    /* Report added reply bytes as output, so that the client's output limits are checked. */
    if (change > 0) session_has_output(node->engine, client->session);
}

/* ---- hop.c ---- */

bool proxy_hops_have_room(const struct node *node);
bool proxy_hops_have_spare_room(const struct node *node); /* for a hop to a replica */
/* Begins to open a hop. Returns NULL, with a reason in `why`, if no attempt can be made now. */
struct proxy_hop *proxy_hop_create(struct node *node, struct proxy_peer *peer,
                                   struct proxy_client *client, const char **why);
/* Called when a client leaves. Keeps `hop`, the proxy's connection to a member, for the next client
 * from the same host, or else destroys it. */
void proxy_hop_park(struct node *node, struct proxy_hop *hop);
/* Gives the client an idle hop (a connection from the proxy) to the member `peer`. Hops are kept
 * for reuse after their last client has left. Returns NULL if none of them fits. */
struct proxy_hop *proxy_hop_take_over(struct proxy_peer *peer, struct proxy_client *client);
void proxy_hops_close_parked(struct node *node, struct proxy_peer *peer);
/* Destroys a hop (the proxy's connection to a member) without calling its hop_user callbacks. */
void proxy_hop_destroy(struct node *node, struct proxy_hop *hop);
/* Destroys a proxy's connection to a member, and tells its `hop_user` that the connection has
 * ended. */
void proxy_hop_drop(struct node *node, struct proxy_hop *hop, const char *why);
void proxy_hop_send(struct node *node, struct proxy_hop *hop, struct bytes bytes);
void proxy_hop_tell(struct node *node, struct proxy_hop *hop, const struct hop_message *message);
void proxy_hops_drop_overdue(struct node *node);
/* Looks at up to `look_count` open hops in turn, and closes the first that has been idle for
 * `idle_ms`. Returns true if it closed a hop. */
bool proxy_hops_close_idle(struct node *node, size_t look_count, time_ms idle_ms);
/* Whether the proxy may log a warning now. True at most once in ten seconds, because the same
 * failure repeats for each client. */
bool proxy_may_warn(struct node *node);
/* The state message for a session's requests, without a version. It borrows the user's name. */
struct hop_state proxy_state_of(const struct node *node, const struct session *session);
/* Keeps why a request has not run, in a form that may end an error. An empty `why` is ignored. */
void proxy_why_print(struct bytes why, char into[PROXY_WHY_SIZE]);

/* ---- refusal_log.c ---- */

/* Notes that a command of the session's client has got `error`, which names the cure. */
void refusal_log_note(struct node *node, const struct session *session,
                      const struct command_entry *entry, const char *error);

/* ---- copies.c ---- */

/* Finds the replicas that may be asked for reads. */
void copies_review(struct node *node);
/* Whether the session's requests of this kind may run on replicas. */
bool copies_are_allowed(const struct node *node, const struct session *session,
                        enum config_replica_reads kind);
bool copies_is_usable(const struct node *node, const struct proxy_peer *replica);
/* A replica with fewer outstanding requests than this is the better choice. */
size_t copies_primary_load(const struct proxy_peer *primary);
/* Returns the node of the primary's shard that should get the next read. */
struct proxy_peer *copies_choose(const struct node *node, struct proxy_peer *primary);
/* A read that was sent to the replica goes to its primary. `why` is the text of the replica's
 * frame; an empty one follows another frame, and says nothing. */
void copies_note_return(struct node *node, struct proxy_peer *replica, struct bytes why);
/* Leaves the replica alone for a second. */
void copies_skip(const struct node *node, struct proxy_peer *replica);

static inline void copies_note_sent(struct node *node, struct proxy_peer *peer)
{
    if (peer->outstanding_count++ == 0) peer->busy_ms = node->clock.now_ms;
}

/* ---- owned_slots.c ---- */

uint64_t permit_served_digest(const struct permit *permit); /* without the slots that are open */
/* On a replica, those that it takes for its primary's. Borrowed until the permit changes. */
const struct owned_slots *owned_slots(struct node *node);

/* ---- read_index.c ---- */

/* Decides about a read at this replica: OFFER_CONFIRMED, OFFER_WAITS, or OFFER_DECLINED with the
 * reason in `why`. */
enum offer read_index_admit(struct call *call, struct read_wait *wait, enum read_return *why);
/* The hop's first request has ended, or has begun to run. */
void read_index_pass(const struct call *call, struct read_wait *wait);
void read_index_count_return(struct node *node, enum read_return why);
void read_index_resume(struct node *node); /* after the stream, and before the clients */
void read_index_turn(struct node *node);   /* asks and answers, after all writes of the turn */

/* ---- contact.c ---- */

/* Decides again whether each member answers, is silent or is gone. This may close hops to a
 * member. */
void contact_review(struct node *node);
void contact_send_pings(struct node *node);
void contact_drop_hops(struct node *node, struct proxy_peer *peer, const char *why);
/* Returns how long a member from which something is awaited may be quiet before it is probed. */
time_ms contact_quiet_ms(const struct node *node);
/* Notes that a request which the proxy routed to the member `peer` has not run. A NULL `peer`
 * stands for a slot without an owner. */
void contact_note_refusal(struct node *node, struct proxy_peer *peer);
/* Whether the member has been silent or has refused for proxy-timeout, so that no request waits for
 * it any more. A NULL `peer` stands for a slot without an owner. */
bool contact_is_lost(const struct node *node, const struct proxy_peer *peer);
/* Returns why the proxy may not try to connect to this member now, whether for a client or for
 * subscriptions. Returns NULL if it may. */
const char *contact_why_no_hop(const struct proxy_peer *peer);
/* Whether this node reaches no majority of the voters, on any port. */
bool contact_is_cut_off(const struct proxy *proxy);

/* ---- doubts.c ---- */

uint64_t doubts_metadata_version(const struct node *node);
/* Notes the slots whose owner has changed. Call it before the proxy replaces its list of peers with
 * `peers`, and its slot map with the cluster's. */
void doubts_note_changes(struct node *node, struct proxy_peer *const *peers, bool has_new_owners);

/* ---- peers.c ---- */

/* Updates the proxy's list of members and its slot map from the cluster's state. This may close
 * connections from the proxy to members. */
void proxy_peers_refresh(struct node *node);
void proxy_peers_fini(struct proxy *proxy);
/* Whether the member owns the slot, or any slot if `slot` is -1. */
bool proxy_peer_owns(const struct proxy *proxy, const struct proxy_peer *peer, int32_t slot);
/* Returns the cluster member to which this part of a request must be sent, or NULL. */
struct proxy_peer *proxy_peer_of(const struct proxy *proxy, const struct request_part *part);
/* Returns a slot whose primary is likely to answer, for a request that any primary can run. */
int32_t proxy_any_slot(const struct proxy *proxy);

/* ---- queued.c ---- */

/* Returns the next command of the client's transaction for which all members must be asked, or
 * NULL. `has_found`: they have just answered the one that was returned last. */
const struct queued_command *queued_next_question(struct node *node, struct proxy_client *client,
                                                  bool has_found);
void queued_forget_replies(struct node *node, struct proxy_client *client);
/* Ends the client's transaction, for which the primary has sent `reply`. If it has run there, runs
 * its other commands. Writes the reply to EXEC. */
void queued_complete(struct node *node, struct proxy_client *client, struct bytes reply,
                     struct resp_writer *writer);

/* ---- fanout.c ---- */

/* Adds to `proxy->draft` a part for each primary with the digest of its slots, and one more if a
 * slot has no owner. */
void fanout_add_primaries(struct proxy *proxy, size_t size);
/* Creates a request from the command in `proxy->draft`, with a part for each member that `reach`
 * selects. */
struct proxy_request *fanout_create(struct node *node, struct proxy_client *client,
                                    enum reach reach);
/* Copies the request `old`, and divides it among the members by the present slot map. */
struct proxy_request *fanout_repeat(struct node *node, struct proxy_client *client,
                                    const struct proxy_request *old);
void fanout_note_write(struct node *node, struct proxy_hop *hop, const struct request_part *part);
/* After a planned failover, makes WAIT treat the clients' writes to the old primary as writes to
 * the new primary. That is safe, because a planned failover loses no write. */
void fanout_follow_failovers(struct node *node);
void fanout_note_wait(const struct proxy *proxy, struct proxy_client *client,
                      const struct proxy_request *request);

/* ---- gather.c ---- */

void gathers_init(struct proxy_gathers *gathers);
void gathers_fini(struct proxy_gathers *gathers);
/* Sends the parts that may be sent now, and ends the gathers that are done or hopeless. */
void gathers_settle(struct node *node);
/* For the cron: looks for clients that have left, and for primaries that may be left out. */
void gathers_review(struct node *node);

/* ---- replies.c ---- */

/* replies_expect accounts for a request that enters the pipeline. replies_release accounts for a
 * request that leaves it, and destroys the request. */
void replies_expect(struct proxy_client *client, const struct proxy_request *request);
void replies_release(struct node *node, struct proxy_client *client, struct proxy_request *request);
/* The next three functions answer the part of a request that is meant for one node, and may destroy
 * the whole request. An empty `reply` leaves that node out of the merged reply. */
void replies_answer(struct node *node, struct proxy_client *client, struct request_part *part,
                    struct bytes reply);
void replies_fail(struct node *node, struct proxy_client *client, struct request_part *part);
void replies_tell_doubt(struct node *node, struct proxy_client *client, struct request_part *part);
/* Closes a client whose wait for a primary has timed out. Used in place of an error reply that the
 * client's library would not expect. */
void replies_give_up(struct node *node, struct proxy_client *client);
/* Sends the client a CLIENT TRACKING invalidation for a member's FRAME_STALE or FRAME_ALL_STALE. */
void replies_invalidate(struct node *node, struct proxy_client *client,
                        const struct hop_frame *frame);

/* ---- tracking.c ---- */

/* Turns CLIENT TRACKING on for an open connection from the proxy to a member, if the connection's
 * client uses tracking. Call it before sending a request. */
void proxy_tracking_begin(struct node *node, struct proxy_hop *hop);
void proxy_tracking_change(struct node *node, struct proxy_client *client,
                           const struct tracking_mode *mode);
void proxy_tracking_end(struct node *node, struct proxy_client *client);
void proxy_tracking_void_cache(struct node *node, struct proxy_client *client);

/* ---- forward.c ---- */

void forward_add(struct node *node, struct proxy_client *client, struct proxy_request *request);
void forward_make_due(struct node *node, struct proxy_client *client);
/* Sends the client's requests that may be sent now. Then closes the session if it must end, or
 * unblocks it if its pipeline has room again. */
void forward_settle(struct node *node, struct proxy_client *client);
/* Lets `client` open its connections to cluster members; it must be first in the queue of clients
 * that wait to do so. Removes it from the queue, and sends its requests by forward_settle. */
void forward_give_turn(struct node *node, struct proxy_client *client);
/* Closes the client once its outstanding replies are sent, and runs no more of its requests. */
void forward_send_away(struct node *node, struct proxy_client *client);
/* Gives each proxy client that uses CLIENT TRACKING BCAST a connection to every primary. */
void forward_cover_broadcasts(struct node *node);
/* Closes up to `count` proxy connections with blocked requests, which are resent after a pause. */
void forward_evict_blocked(struct node *node, unsigned count);
void forward_unwatch(struct node *node, struct proxy_client *client);
void forward_fini(struct node *node, struct proxy_client *client);

/* ---- gaps.c ---- */

/* Where Pub/Sub messages may have been lost: on the bus, on the subscription link to `peer`, or, if
 * neither field is set, on any subscription link. */
struct gap {
    bool is_on_bus;
    const struct proxy_peer *peer;
};

bool gaps_needs_subscription_links(enum pubsub_kind kind, struct bytes name);
/* Returns the slot whose owner has all messages of this channel or pattern; -1: any primary may
 * have some. */
int32_t gaps_slot_of_name(const struct node *node, enum pubsub_kind kind, struct bytes name);
void gaps_close_subscribers(struct node *node, struct gap gap, const char *why);

/* ---- subscriptions.c ---- */

void proxy_subscriptions_init(struct node *node);
void proxy_subscriptions_fini(struct proxy_subscriptions *subscriptions);
/* Prepares the subscription links for a call that subscribes. Returns why the call has to wait, or
 * NULL. Sets `is_early` if a PUBLISH at some member would not count the subscriber yet. */
const char *proxy_subscriptions_prepare(struct node *node, const struct call *call, bool *is_early);
void proxy_subscriptions_turn(struct node *node);
void proxy_subscriptions_cron(struct node *node);

/* ---- intake.c ---- */

enum offer intake_offer(struct call *call, bool is_valid, struct refusal *refusal);
bool intake_take_tracking(struct call *call, const struct tracking_mode *mode);

/* ---- served.c ---- */

void served_adopt(struct node *node, struct session *session, enum hop_trust trust);
/* Looks at up to `look_count` of the hops that proxies have opened to this node. Closes the first
 * that is idle or, if `may_be_blocked`, in a blocking command. Returns true if it closed a hop. */
bool served_close_unneeded(struct node *node, size_t look_count, bool may_be_blocked);
void served_close_all(struct node *node);
void served_on_role_changed(struct node *node);

#endif
