/* The entry points of consensus mode: startup, incoming messages, and the review of the group's
 * state that follows both. */
#include "cluster/consensus/delta.h"
#include "cluster/group/leader.h"
#include "cluster/group/planning.h"
#include "cluster/group/recovery.h"

#define IDLE_REVIEW_MS 1000
#define FETCH_PAUSE_MS 50
/* A new cluster waits this long for consensus mode, and then serves in classic mode. */
#define AWAITED_MS 3000

/* --- start and end --- */

void group_create(struct cluster *cluster)
{
    cluster->group = memory_alloc_zero(sizeof(*cluster->group));
    cluster->group->reason = "this node has just started";
    cluster->mode = mode_row(MODE_CLASSIC);
}

void group_init(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (IS_CLASSIC(cluster)) *group = (struct group){ .reason = "this node runs Valkey" };
    durability_init(cluster);
    /* Derive the id of this node's metadata file without the random generator. A cluster that never
     * uses consensus then draws the same random numbers as it would without this code. */
    if (group->store_id == 0) group->store_id = hash_integer(cluster->incarnation) | 1;
    group->answered = MAX(group->answered, group->number);
    member_reports_clear(cluster);
    cluster->me->is_witness = cluster->options.is_witness;
    switch_set_mode(cluster);
}

/* Whether this node, the cluster's only primary, may have been replaced while it was downgraded to
 * a server without consensus mode. Such a server drops the consensus group from nodes.conf, but
 * leaves the metadata file. The other nodes may have stayed in the group, and promoted a replica
 * without this node hearing of it. With several shards, a replaced primary would stop for lack of a
 * lease from the other primaries. A sole primary grants that lease to itself, so nothing would stop
 * it. */
static bool may_have_successor(const struct cluster *cluster, struct bytes file)
{
    struct consensus_store store;
    bool is_only_owner = peer_is_owner(cluster->me) && cluster->size == 1;
    if (IS_CLASSIC(cluster) || !is_only_owner || consensus_store_read(file, &store)) return false;
    struct metadata *metadata = NULL;
    bool is_open = false;
    if (store.accepted != NULL &&
        !metadata_read(consensus_value_bytes(store.accepted), &metadata)) {
        const struct metadata_shard *shard = metadata_shard_of(metadata, &cluster->me->id);
        is_open = shard != NULL && !group_has_ended(&metadata->group) &&
                  shard->config_epoch >= cluster->me->config_epoch;
        metadata_destroy(metadata);
    }
    consensus_store_fini(&store);
    return is_open;
}

void group_load(struct cluster *cluster, struct bytes file)
{
    struct group *group = cluster->group;
    ensure(!group->is_loaded);
    group->is_loaded = true;
    if (!group->is_store_saved && group->standing == STANDING_NONE &&
        may_have_successor(cluster, file)) {
        lineage_await_replicas(cluster);
        COVERAGE_MARK("only-primary-returns-from-downgrade", true);
        /* Record the id of the metadata file (the store id) in nodes.conf. Without it, every later
         * start would again conclude that Valkey had run in between and rewritten
         * nodes.conf. */
        group->is_store_saved = true;
    }
    if (group->standing == STANDING_NONE) return;
    struct consensus_store store;
    struct voter_identity expected = group_identity(cluster);
    uint64_t fresh_id = prng_next(&cluster->prng) | 1;
    if (fresh_id == expected.store_id) fresh_id += 2;
    group->load_err = consensus_store_open(file, &expected, fresh_id, &store);
    if (!core_is_of_group(cluster, store.accepted) || !core_is_of_group(cluster, store.committed)) {
        consensus_store_fini(&store);
        store = (struct consensus_store){ .me = { expected.node, fresh_id } };
        group->load_err = ERR_STALE;
    }
    if (group->load_err && IS_PLANTED(cluster, PLANT_LOST_STORE_IS_CLASSIC)) {
        group->standing = STANDING_NONE;
        group->number = 0;
        switch_set_mode(cluster);
    }
    if (!group_is_active(group)) {
        consensus_value_assign(&group->last_value, store.committed);
        declarations_keep(cluster, group->standing);
        consensus_store_fini(&store);
        return;
    }
    group->store_id = store.me.store_id;
    core_create(cluster, &store);
}

void group_begin(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (IS_CLASSIC(cluster)) return;
    if (!group->is_loaded) group_load(cluster, BYTES_EMPTY);
    group_review_at(cluster, cluster->now_ms);
    if (!group_is_active(group)) return;
    if (group->load_err) {
        bool is_stale = group->load_err == ERR_STALE;
        cluster_emit(cluster, EVENT_METADATA_LOST,
                     .cause = is_stale ? "nodes.conf names another" : err_text(group->load_err));
        group->is_store_saved = false;
    }
    switch_absorb(cluster);
    if (IS_PLANTED(cluster, PLANT_FENCE_AFTER_START)) group->config_ms = 0;
}

void group_destroy(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) group_on_peer_removed(peer);
    requests_clear(cluster);
    rescue_clear(cluster);
    memory_free(cluster->group->recovery.reports);
    voter_answers_clear(cluster);
    core_destroy(cluster);
    member_reports_clear(cluster);
    memory_free(cluster->group->planning);
    consensus_value_destroy(cluster->group->last_value);
    consensus_value_destroy(cluster->group->abandoned);
    memory_free(cluster->group);
}

/* --- the review --- */

/* Runs the checks of consensus mode in order. Each of them may take this node out of consensus
 * mode, or into it. */
static void review_group(struct cluster *cluster)
{
    const struct group *group = cluster->group;
    core_review(cluster);
    switch_absorb(cluster);
    if (group_is_active(group)) ending_review(cluster);
    if (group_is_active(group)) rescue_review(cluster);
    switch_absorb(cluster);
    if (group_is_active(group)) tenure_review(cluster);
    if (group->standing == STANDING_PREPARED) preparing_review(cluster);
    if (group->standing != STANDING_IN) return;
    names_review(cluster);
    succession_review(cluster);
    minority_review(cluster);
    durability_review(cluster);
    tenure_watch_review(cluster);
    crashed_load_review(cluster);
    recovery_review(cluster);
    promotion_review(cluster);
    in_sync_review(cluster);
    moves_review(cluster);
    requests_review(cluster);
    fence_review(cluster);
    member_reports_review(cluster);
}

void group_on_deadline(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (duplicate_id_is_out(cluster)) {
        stopping_review(cluster);
        return;
    }
    group_review_at(cluster, cluster->now_ms + IDLE_REVIEW_MS);
    joining_review(cluster);
    if (group_is_active(group)) review_group(cluster);
    if (group->standing != STANDING_IN) recovery_review(cluster);
    status_review(cluster);
    if (group_is_active(group))
        leading_review(cluster);
    else
        founding_review(cluster);
    stopping_review(cluster);
}

/* --- messages --- */

static void fetch_if_behind(struct cluster *cluster, struct peer *sender)
{
    struct group *group = cluster->group;
    if (sender->group.version <= group_version(cluster)) return;
    time_ms pause_ms = cluster->peer_count > CROWD ? RELAY_PAUSE_MS : FETCH_PAUSE_MS;
    bool is_repeated = group->fetched_version == group_version(cluster);
    if (is_repeated && cluster->now_ms - group->fetched_ms < pause_ms) return;
    group->fetched_ms = cluster->now_ms;
    group->fetched_version = group_version(cluster);
    group_send(cluster, sender, &(struct group_message){ .type = GROUP_FETCH });
}

static void on_fetch(struct cluster *cluster, struct peer *sender)
{
    const struct group *group = cluster->group;
    if (sender->group.version >= group_version(cluster)) return;
    if (group->previous == NULL || sender->group.version != group->previous->stamp.version) {
        group_send_value(cluster, sender, group->committed.value);
        return;
    }
    struct buffer delta = { 0 };
    delta_write(group->previous, group->committed.value, &delta);
    group_send(cluster, sender,
               &(struct group_message){ .type = GROUP_DELTA, .body = buffer_bytes(&delta) });
    buffer_fini(&delta);
}

static void on_delta(struct cluster *cluster, const struct peer *sender, struct bytes body)
{
    struct consensus_message relay = { .type = CONSENSUS_RELAY, .sender = { sender->id, 1 } };
    if (delta_read(cluster->group->committed.value, body, &relay.value)) return;
    core_receive(cluster, &relay);
    consensus_message_fini(&relay);
}

static void on_consensus(struct cluster *cluster, struct peer *sender,
                         const struct group_message *message)
{
    struct group *group = cluster->group;
    struct consensus_message inner;
    if (consensus_message_read(message->body, &inner)) return;
    bool is_authentic = node_id_equal(&inner.sender.node, &sender->id);
    if (is_authentic && group_is_active(group) && message->group_number == group->number) {
        core_receive(cluster, &inner);
        group_review_soon(cluster);
    }
    /* A node outside the consensus group joins on any message with committed metadata, including a
     * proposal of the founding node. A voter that joins by that proposal knows the leader at once,
     * and so starts no election. */
    bool is_committed =
        inner.value != NULL &&
        (inner.type == CONSENSUS_RELAY || stamp_compare(inner.value->stamp, inner.committed) == 0);
    if (is_authentic && !group_is_active(group) && is_committed)
        founding_on_value(cluster, sender, &inner);
    consensus_message_fini(&inner);
}

/* A node enters the consensus group when it receives metadata that list its store id, the id of its
 * metadata file. This sends the metadata again to a member that may have missed them. */
static void invite(struct cluster *cluster, struct peer *peer)
{
    const struct group *group = cluster->group;
    const struct group_status *status = &peer->group.status;
    if (group->committed.value == NULL || peer->group.status_number == group->number) return;
    if (status->standing == STANDING_PREPARED || status->standing == STANDING_IN) return;
    const struct metadata_member *member =
        metadata_find_member(group->committed.metadata, &peer->id);
    if (member == NULL || cluster->now_ms - peer->group.relayed_ms < RELAY_PAUSE_MS) return;
    bool is_named = member->identity.store_id == status->store_id;
    if (group->standing == STANDING_IN ? !is_named : status->answered >= group->number) return;
    peer->group.relayed_ms = cluster->now_ms;
    group_send_value(cluster, peer, group->committed.value);
}

static void on_status(struct cluster *cluster, struct peer *sender,
                      const struct group_message *message)
{
    status_take(cluster, sender, message);
    tenure_watch_on_status(cluster, sender);
    crashed_load_on_status(cluster, sender);
}

static void on_message_of_group(struct cluster *cluster, struct peer *sender,
                                const struct group_message *message)
{
    bool is_on = cluster->group->standing == STANDING_IN;
    switch (message->type) {
    case GROUP_STATUS: ending_on_status(cluster, sender); break;
    /* GROUP_CONSENSUS was handled earlier, since its sender may be outside the consensus group. */
    case GROUP_CONSENSUS: break;
    case GROUP_DELTA: on_delta(cluster, sender, message->body); break;
    case GROUP_FETCH: on_fetch(cluster, sender); break;
    case GROUP_REQUEST: requests_on_message(cluster, sender, message); break;
    case GROUP_FENCE: fence_on_message(cluster, sender, message); break;
    case GROUP_LEASE_ASK:
    case GROUP_LEASE_GRANT: tenure_on_message(cluster, sender, message); break;
    case GROUP_OFFER:
    case GROUP_RELEASE:
    case GROUP_RELEASE_REFUSED:
        if (is_on) moves_on_message(cluster, sender, message);
        break;
    case GROUP_RESCUE_ASK:
    case GROUP_RESCUE_REFUSAL:
    case GROUP_RESCUE_VOTE: rescue_on_message(cluster, sender, message); break;
    case GROUP_REPORT_ASK:
    case GROUP_REPORT:
        if (is_on) member_reports_on_message(cluster, sender, message);
        break;
    case GROUP_STEP:
        if (is_on) steps_on_message(cluster, sender, message->body);
        break;
    case GROUP_COPY:
        if (is_on) copies_on_report(cluster, sender, message);
        break;
    case GROUP_TENURE_ASK:
    case GROUP_TENURE_ANSWER:
        if (is_on) voter_answers_on_message(cluster, sender, message);
        break;
    case GROUP_MESSAGE_END: ensure_unreachable();
    }
}

void group_on_message(struct cluster *cluster, struct peer *sender, struct bytes payload)
{
    struct group *group = cluster->group;
    struct group_message message;
    if (IS_CLASSIC(cluster) || !sender->is_eir) return;
    if (group_message_read(payload, &message) || message.incarnation != sender->incarnation) return;
    bool is_newer = message.group_number != sender->group.number ||
                    message.version > sender->group.version || message.version == 0;
    sender->group.number = message.group_number;
    if (is_newer) sender->group.version = message.version;
    if (message.type == GROUP_STATUS) on_status(cluster, sender, &message);
    if (message.type == GROUP_CONSENSUS) on_consensus(cluster, sender, &message);

    bool is_same = message.group_number == group->number && group->number != 0;
    if (is_same && !group_is_active(group)) {
        ending_on_message(cluster, sender, &message);
        return;
    }
    if (!group_is_active(group)) return;
    if (!is_same && message.type == GROUP_STATUS) {
        invite(cluster, sender);
        ending_on_status(cluster, sender);
    }
    if (!is_same) return;
    /* Review the consensus state soon: the sender's newer metadata version may let this voter
     * confirm that a former primary can hold no lease any more. */
    if (is_newer && group->accepted.value != NULL) group_review_soon(cluster);
    on_message_of_group(cluster, sender, &message);
    switch_absorb(cluster);
    if (!group_is_active(group) || message.type == GROUP_CONSENSUS) return;
    fetch_if_behind(cluster, sender);
    /* Tell a sender with older metadata of the newer version. Any reply carries the version, so
     * send a status only if the message gets no other reply. */
    bool is_behind = message.version < group_version(cluster);
    bool has_reply = message.wants_reply || message.type == GROUP_LEASE_ASK ||
                     message.type == GROUP_FETCH || message.type == GROUP_DELTA;
    if (is_behind && !has_reply) status_send(cluster, sender);
}

/* --- other events --- */

void group_on_saved(struct cluster *cluster, const struct cluster_event *event)
{
    struct group *group = cluster->group;
    ensure(group->saves_running > 0);
    group->saves_running--;
    if (group->saves_unwanted > 0) {
        group->saves_unwanted--;
        return;
    }
    if (!group->is_named && !event->has_failed) {
        group->is_named = group->is_store_saved = true;
        cluster_save_first(cluster);
    }
    core_step(cluster, (struct consensus_event){ .type = event->has_failed ? CONSENSUS_SAVE_FAILED
                                                                           : CONSENSUS_SAVED });
    switch_absorb(cluster);
    group_review_soon(cluster);
}

void group_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    const struct cluster_facts *facts = &cluster->facts;
    bool is_requesting = cluster->election.state == ELECTION_REQUESTING;
    bool is_news = before->is_stopping != facts->is_stopping ||
                   status_is_unsynced(cluster, before) != status_is_unsynced(cluster, facts);
    bool has_loaded = cluster->group->load_mark != LOAD_MARK_NONE && cluster->positions.has_facts;
    if (is_news || is_requesting || has_loaded) group_review_soon(cluster);
    durability_on_facts(cluster);
    member_reports_on_facts(cluster);
    /* A node that was removed from the cluster ignores newer metadata until it has saved a safety
     * copy of its data. When that copy is done, ask the peers which of them has newer metadata. */
    if (before->set_aside_count != facts->set_aside_count)
        PEERS_EACH(cluster, peer) status_ask(cluster, peer, 0);
}

void group_on_configure(struct cluster *cluster)
{
    if (cluster->is_role_told) group_review_at(cluster, cluster->now_ms);
}

void group_on_formed(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group_is_active(group)) return;
    group->is_self_formed = true;
    cluster_save_later(cluster);
    /* Detect a one-node cluster by this node having all slots and no replica. Counting peers would
     * not work, because they include seed nodes that are only being probed. */
    bool is_alone = cluster->me->slot_count == SLOT_COUNT && cluster->me->replica_count == 0;
    if (cluster->options.consensus != CONSENSUS_NO && !is_alone)
        group->awaited_until_ms = cluster->now_ms + AWAITED_MS + 4 * (time_ms)cluster->peer_count;
    group_review_at(cluster, cluster->now_ms);
}

bool group_note_exit(struct cluster *cluster)
{
    cluster->group->has_exited = true;
    return cluster->group->standing == STANDING_IN;
}

void group_on_peer(struct cluster *cluster, struct peer *peer)
{
    if (!group_is_active(cluster->group)) return;
    status_ask(cluster, peer, 0);
    cluster->group->is_survey_due = true;
}

void group_on_peer_restarted(struct cluster *cluster, struct peer *peer)
{
    peer->is_downgraded = peer->says_minority = false;
    memory_free(peer->group.name);
    peer->group = (struct group_peer){ .watch = peer->group.watch,
                                       .silent_ms = peer->group.silent_ms,
                                       .is_succeeded = peer->group.is_succeeded,
                                       .is_being_forgotten = peer->group.is_being_forgotten,
                                       .is_removed = peer->group.is_removed };
    group_on_peer(cluster, peer);
    group_review_soon(cluster);
}

void group_on_peer_removed(struct peer *peer)
{
    memory_free(peer->group.name);
    peer->group.name = NULL;
}

void group_on_link(struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_voter(peer) || !group_is_active(cluster->group)) return;
    lease_on_voters_changed(cluster);
    group_review_soon(cluster);
}
