/* Helpers for consensus mode: sending to another node, telling whether a node is silent, and simple
 * accessors for the state of the consensus group. */
#include "cluster/group/internal.h"

/* --- this node --- */

struct voter_identity group_identity(const struct cluster *cluster)
{
    return (struct voter_identity){ cluster->me->id, cluster->group->store_id };
}

/* Returns the committed metadata, or NULL if there are none or this node has already applied a
 * newer version. After a restart nodes.conf may be newer than the metadata file, which is saved in
 * the background. The older metadata must not undo a role that this node has acted on. */
struct metadata *group_metadata(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct consensus_value *value = group->committed.value;
    if (value == NULL || value->stamp.version < group->applied_version) return NULL;
    return group->committed.metadata;
}

struct metadata_shard *group_my_shard(const struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    return metadata != NULL ? metadata_shard_of(metadata, &cluster->me->id) : NULL;
}

const struct metadata_shard *group_my_active_shard(const struct cluster *cluster)
{
    return cluster->group->standing == STANDING_IN ? group_my_shard(cluster) : NULL;
}

const struct voter_config *group_config(const struct cluster *cluster)
{
    const struct consensus_value *value = cluster->group->committed.value;
    return value != NULL ? &value->config : NULL;
}

/* The minimum heartbeat timeout. With a timeout below a few round trips, the voters would suspect
 * every leader before it could commit anything. The cluster would never recover, because raising
 * the timeout also takes a commit. */
#define SILENCE_MIN_MS 100

time_ms group_silence_wanted_ms(const struct cluster *cluster)
{
    time_ms longest_ms = MIN(cluster->options.node_timeout_ms, (time_ms)INT32_MAX);
    time_ms wanted_ms = cluster->options.silence_timeout_ms;
    return MAX(wanted_ms > 0 ? MIN(wanted_ms, longest_ms) : longest_ms, SILENCE_MIN_MS);
}

time_ms group_silence_ms(const struct cluster *cluster)
{
    const struct voter_config *config = group_config(cluster);
    return config != NULL ? config->silence_ms : group_silence_wanted_ms(cluster);
}

struct shape_size group_size_of_options(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    if (options->shards == 0) return (struct shape_size){ 0 };
    return (struct shape_size){ (uint16_t)MIN(options->shards, SHAPE_SHARDS_MAX),
                                (uint16_t)MIN(options->replicas_per_shard, SHAPE_REPLICAS_MAX) };
}

bool group_tenure_is_mine(const struct cluster *cluster, const struct tenure *tenure)
{
    if (!node_id_equal(&tenure->node, &cluster->me->id)) return false;
    return tenure->incarnation == cluster->incarnation ||
           IS_PLANTED(cluster, PLANT_RESTARTED_SERVES);
}

bool group_is_started(const struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    return shard != NULL && shard->state == SHARD_SERVING &&
           group_tenure_is_mine(cluster, &shard->primary);
}

uint64_t group_version(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    return consensus_value_stamp(group_is_active(group) ? group->committed.value
                                                        : group->last_value)
        .version;
}

bool group_is_closed(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->rescue.promised == 0 || group->core == NULL) return false;
    const struct consensus_value *accepted = consensus_view(group->core).store->accepted;
    return consensus_value_stamp(accepted).version < group->rescue.promised;
}

enum loss_policy group_loss_policy(const struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    if (metadata == NULL) return cluster->options.accept_loss;
    const struct shared_item *item =
        shared_items_find(&metadata->shared.items, SHARED_OPTION, BYTES(SHARED_ACCEPT_LOSS));
    if (item == NULL) return LOSS_AUTO;
    return metadata_accepts_loss(metadata) ? LOSS_YES : LOSS_NO;
}

bool group_has_shape(const struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    return metadata != NULL && metadata->shape.wanted.shards > 0;
}

const char *group_classic_reason(const struct cluster *cluster)
{
    return cluster->group->reason;
}

void group_review_at(struct cluster *cluster, time_ms due_ms)
{
    if (IS_CLASSIC(cluster)) return;
    const struct heap_node *timer = &cluster->timers[DEADLINE_GROUP].node;
    if (timer->index == HEAP_INDEX_NONE || due_ms < timer->due_ms)
        cluster_deadline_set(cluster, DEADLINE_GROUP, due_ms);
}

void group_review_soon(struct cluster *cluster)
{
    if (group_is_active(cluster->group)) group_review_at(cluster, cluster->now_ms);
}

/* --- sending --- */

/* Chooses the bus link on which to send to the peer. The inbound link is used when this node cannot
 * connect to the peer, or when the outbound link is stuck. */
static struct link *choose_link(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_connected(peer)) return peer->inbound;
    if (peer->inbound == NULL || peer->ping_sent_ms == 0) return peer->outbound;
    time_ms since_ms = MAX(peer->ping_sent_ms, peer->outbound->received_ms);
    bool is_stuck = cluster->now_ms - since_ms > group_silence_ms(cluster) / 8;
    return is_stuck && peer->inbound->received_ms > since_ms ? peer->inbound : peer->outbound;
}

void group_send(struct cluster *cluster, struct peer *peer, struct group_message *message)
{
    struct group *group = cluster->group;
    if (peer == NULL || peer == cluster->me || !peer->is_eir) return;
    struct link *link = choose_link(cluster, peer);
    if (link == NULL || lineage_is_mute(cluster)) return;
    /* Save the random id of this node's consensus state (`store_id`) before any peer sees it. A
     * refusal to join a consensus group is tied to that id, so it must stay the same after a
     * restart. */
    if (!group->is_store_saved) {
        group->is_store_saved = true;
        cluster_save_first(cluster);
    }
    message->incarnation = cluster->incarnation;
    message->group_number = group->number;
    message->version = group_version(cluster);
    struct buffer payload = { 0 };
    group_message_write(message, &payload);
    send_on_link(cluster, link, message_create_group(buffer_bytes(&payload)));
    buffer_fini(&payload);
}

void group_send_value(struct cluster *cluster, struct peer *peer, struct consensus_value *value)
{
    ensure(value != NULL);
    struct consensus_message relay = { .type = CONSENSUS_RELAY,
                                       .sender = group_identity(cluster),
                                       .value = value };
    struct buffer body = { 0 };
    consensus_message_write(&relay, &body);
    group_send(cluster, peer,
               &(struct group_message){ .type = GROUP_CONSENSUS, .body = buffer_bytes(&body) });
    buffer_fini(&body);
}

/* --- silence --- */

static time_ms earlier_ms(time_ms a_ms, time_ms b_ms)
{
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* Whether the consensus should suspect the peer of being down. That only makes voters elect another
 * leader or choose another voter, which is always safe. So it needs less evidence than marking a
 * node FAIL: closed links are enough. */
bool group_peer_is_silent(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == cluster->me) return false;
    if (peer == NULL || !peer->is_eir || peer->heartbeat.is_busy) return true;
    if (!peer_is_connected(peer) && peer->inbound == NULL) return true;
    time_ms since_ms = earlier_ms(peer->heartbeat.waiting_ms, peer->group.waiting_ms);
    since_ms = earlier_ms(since_ms, peer->ping_sent_ms);
    if (since_ms == 0) return false;
    since_ms = MAX(MAX(since_ms, peer->answered_ms), cluster->heartbeats.awake_ms);
    return cluster->now_ms - since_ms > group_silence_ms(cluster) / 2;
}

time_ms group_removal_ms(const struct cluster *cluster)
{
    time_ms wanted_ms = cluster->options.removal_timeout_ms;
    return wanted_ms > 0 ? wanted_ms : DEAD_MS;
}

static time_ms last_heard_ms(const struct cluster *cluster, const struct peer *peer)
{
    time_ms heard_ms = MAX(MAX(peer->data_received_ms, peer->answered_ms), peer->created_ms);
    return MAX(heard_ms, cluster->group->began_ms);
}

/* A peer may run and take writes for seconds after its last message, so it is absent only since the
 * first question that it has left open. A pause of this process dates that question anew. The bound
 * of a node timeout keeps repeated pauses from prolonging a wait for ever. */
time_ms group_peer_absent_ms(const struct cluster *cluster, const struct peer *peer)
{
    time_ms heard_ms = last_heard_ms(cluster, peer);
    time_ms asked_ms = earlier_ms(peer->heartbeat.waiting_ms, peer->ping_sent_ms);
    asked_ms = MIN(asked_ms, heard_ms + cluster->options.node_timeout_ms);
    return cluster->now_ms - MAX(heard_ms, asked_ms);
}

bool group_peer_is_dead(const struct cluster *cluster, const struct peer *peer, time_ms for_ms)
{
    if (peer == cluster->me || (peer_is_healthy(peer) && peer_is_placed(peer))) return false;
    return cluster->now_ms - last_heard_ms(cluster, peer) >= for_ms &&
           group_peer_is_silent(cluster, peer);
}

struct peer *group_find_voter(const struct cluster *cluster, const struct voter_identity *voter)
{
    struct peer *peer = peers_find(cluster, &voter->node);
    if (peer == NULL) return NULL;
    if (peer == cluster->me) return voter->store_id == cluster->group->store_id ? peer : NULL;
    bool is_other = peer->group.status_ms != 0 && peer->group.status.store_id != voter->store_id;
    return is_other ? NULL : peer;
}

bool group_names_voter(const struct known_value *known, const struct node_id *node)
{
    for (unsigned i = 0; i < known->value->config.count; i++)
        if (node_id_equal(&known->value->config.voters[i].node, node)) return true;
    return false;
}

static unsigned count_heard(const struct cluster *cluster, const struct voter_config *config)
{
    unsigned heard = 0;
    for (unsigned i = 0; config != NULL && i < config->count; i++)
        heard += !group_peer_is_silent(cluster, group_find_voter(cluster, &config->voters[i]));
    return heard;
}

bool group_hears_majority(const struct cluster *cluster, const struct voter_config *config)
{
    return config != NULL && count_heard(cluster, config) >= voter_config_majority(config);
}

bool group_hears_all(const struct cluster *cluster)
{
    const struct voter_config *config = group_config(cluster);
    return config != NULL && count_heard(cluster, config) == config->count;
}

const struct voter_config *group_electing_config(const struct cluster *cluster)
{
    const struct consensus_value *accepted = cluster->group->accepted.value;
    return accepted != NULL ? &accepted->config : group_config(cluster);
}

/* A node assumes a quorum if it hears a majority of the voters. A voter also knows whether there is
 * a leader, so for a voter it is enough to hear that leader. */
bool group_has_quorum(const struct cluster *cluster)
{
    if (group_config(cluster) == NULL || cluster->group->is_forked || group_is_closed(cluster))
        return false;
    if (group_hears_majority(cluster, group_electing_config(cluster))) return true;
    struct consensus_view view = consensus_view(cluster->group->core);
    return view.leader != NULL && !view.is_leader && cluster->group->accepted.value != NULL &&
           !group_peer_is_silent(cluster, group_find_voter(cluster, view.leader));
}

/* --- what the nodes say --- */

bool group_peer_is_incapable(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) return false;
    return peer->answered_ms != 0 && peer_is_connected(peer) && !peer->is_eir;
}

bool group_peer_says(const struct cluster *cluster, const struct peer *peer, enum group_flag flag)
{
    uint32_t flags = peer == cluster->me ? cluster->group->told_flags : peer->group.status.flags;
    return (flags & flag) != 0;
}

struct peer *group_find_saying(const struct cluster *cluster, enum group_flag flag)
{
    PEERS_EACH(cluster, peer) if (group_peer_says(cluster, peer, flag)) return peer;
    return NULL;
}

bool group_is_required(const struct cluster *cluster)
{
    const struct metadata *metadata = cluster->group->committed.metadata;
    return (metadata != NULL && metadata_sync_copies(metadata) > 0) ||
           cluster->group->pair.role != PAIR_NONE ||
           group_find_saying(cluster, GROUP_SAYS_YES) != NULL;
}
