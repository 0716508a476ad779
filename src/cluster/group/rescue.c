/* Rescue: when so many voters are gone that no majority remains, the other members go on.
 *
 * It is an election in which every member that is not gone must vote. A candidate draws a ballot, a
 * number far above all terms and versions. A member votes if the candidate's accepted value is at
 * least as new as its own. It saves the ballot first, and is *closed* from then on: it takes and
 * sends nothing of the consensus protocol below that ballot, and grants no lease. With all votes,
 * the candidate commits its accepted value again, with the ballot as term and version, and itself
 * as the sole voter. The ordinary rules then choose voters and replace the primaries that are gone.
 *
 * - No earlier voters can commit or grant any more, whichever they are: all are gone or closed.
 * - Every commit that a remaining node has acted on is in the candidate's value. So a primary that
 *   remains keeps its tenure: a successor that has served is either in that value, or is gone with
 *   all its replicas.
 * - Of two rescues, the later one begins from the value of the earlier, unless only gone nodes have
 *   that value.
 *
 * A vote is never taken back. If the group turns out to work after all, the closed member asks all
 * others to vote, and that rescue opens it again. */
#include "cluster/group/internal.h"

/* After most voters are lost, the remaining members restart consensus at a new term and version,
 * the ballot. It must exceed even commits that only the lost nodes knew of. So it is a multiple of
 * this large step, at least one step above every term and version that the candidate knows. */
#define BALLOT_STEP 1000000
#define ASK_MS      200
/* When most voters are lost, a remaining member stands as a candidate to rescue the consensus
 * group. This is how long this node waits for another candidate that sends no requests for
 * votes. */
#define PATIENCE_MS 2000

static const struct consensus_store *own_store(const struct cluster *cluster)
{
    return consensus_view(cluster->group->core).store;
}

static struct stamp own_stamp(const struct cluster *cluster)
{
    return consensus_value_stamp(own_store(cluster)->accepted);
}

static void stop_standing(struct rescue *rescue)
{
    memory_free(rescue->votes);
    rescue->votes = NULL;
    rescue->ballot = 0;
}

void rescue_clear(struct cluster *cluster)
{
    struct rescue *rescue = &cluster->group->rescue;
    stop_standing(rescue);
    known_value_fini(&rescue->base);
    *rescue = (struct rescue){ .promised = rescue->promised };
}

static void promise(struct cluster *cluster, uint64_t ballot, const struct peer *candidate)
{
    struct rescue *rescue = &cluster->group->rescue;
    ensure(ballot > rescue->promised && ballot > own_stamp(cluster).version);
    if (!group_is_closed(cluster) || !node_id_equal(&rescue->candidate, &candidate->id))
        cluster_emit(cluster, EVENT_RESCUE_VOTED, .node = event_peer(candidate));
    rescue->promised = ballot;
    rescue->candidate = candidate->id;
    cluster_save_first(cluster);
    tenure_on_accepted(cluster);
    cluster_changed(cluster);
}

/* --- who must vote --- */

/* Returns the metadata from which the members would continue in a rescue, after most voters are
 * lost: the last version that this node has accepted, or NULL. A node that has voted for a rescue
 * accepts no other version meanwhile. */
static const struct metadata *update_base(struct cluster *cluster)
{
    struct rescue *rescue = &cluster->group->rescue;
    struct consensus_value *accepted = own_store(cluster)->accepted;
    if (accepted != rescue->base.value) {
        stop_standing(rescue);
        known_value_learn(&rescue->base, accepted);
    }
    return rescue->base.metadata;
}

/* Whether the peer still asks to join the consensus group, although the leader's last proposal may
 * have admitted it. Such a peer has no metadata, so it has acted on no commit. Its vote is
 * therefore not needed in a rescue, the election held when no majority of voters remains. */
static bool is_still_applying(const struct cluster *cluster, const struct peer *peer)
{
    return !group_peer_is_silent(cluster, peer) && peer->group.number != cluster->group->number &&
           peer->group.status_ms >= cluster->group->quorum_ms &&
           group_peer_says(cluster, peer, GROUP_IS_APPLICANT);
}

/* Whether a rescue (the election held when no majority of voters remains) needs this member's vote.
 * A member that has only lost its metadata file must vote, because a lost commit may have made it a
 * primary. */
static bool is_needed(const struct cluster *cluster, const struct metadata_member *member)
{
    const struct peer *peer = peers_find(cluster, &member->identity.node);
    if (peer == cluster->me || names_member_has_vanished(cluster, member)) return false;
    COVERAGE_MARK("rescue-skips-applicant", is_still_applying(cluster, peer));
    if (is_still_applying(cluster, peer)) return false;
    if (IS_PLANTED(cluster, PLANT_RESCUE_BY_SOME)) return !group_peer_is_silent(cluster, peer);
    if (group_names_voter(&cluster->group->rescue.base, &member->identity.node)) return true;
    return peer == NULL || group_loss_policy(cluster) != LOSS_YES ||
           !group_peer_is_dead(cluster, peer, LOSS_PATIENCE_MS);
}

/* Returns a silent member whose vote is needed for a rescue, or NULL. In a rescue the remaining
 * members agree to go on after most voters are gone. It does not begin without such a member,
 * because a node that has voted grants no lease until the rescue is complete. */
static const struct metadata_member *find_unheard(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct metadata *base = group->rescue.base.metadata;
    for (size_t i = 0; base != NULL && i < base->member_count; i++) {
        if (!is_needed(cluster, &base->members[i])) continue;
        const struct peer *peer = peers_find(cluster, &base->members[i].identity.node);
        if (group_peer_is_silent(cluster, peer) || peer->group.status_ms < group->quorum_ms)
            return &base->members[i];
    }
    return NULL;
}

/* --- the candidate --- */

/* Whether this node's accepted metadata may be the basis of a rescue, in which the remaining
 * members go on after most voters are gone. They may not if nodes.conf has a higher version,
 * because this node has then acted on a commit that those metadata lack. */
static bool can_rescue(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct known_value *base = &group->rescue.base;
    if (base->value == NULL || consensus_view(group->core).has_stopped) return false;
    uint64_t needed_version = MAX(group->applied_version, group->rescue.needed_version);
    return base->value->stamp.version >= needed_version &&
           base->metadata->group.phase != GROUP_PREPARING &&
           metadata_find_member(base->metadata, &cluster->me->id) != NULL;
}

/* Whether the shard's primary still runs as the same process, and all its members take part in the
 * rescue after the loss of most voters. If so, none of them can have acted on a metadata commit
 * that is lost. */
static bool is_shard_whole(const struct cluster *cluster, const struct metadata *metadata,
                           const struct metadata_shard *shard)
{
    const struct peer *primary = peers_find(cluster, &shard->primary.node);
    if (primary == NULL || shard->state != SHARD_SERVING) return false;
    uint64_t incarnation = primary == cluster->me ? cluster->incarnation : primary->incarnation;
    bool is_whole = incarnation == shard->primary.incarnation;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->shard != shard - metadata->shards) continue;
        is_whole &= cluster->group->rescue.votes[i] ||
                    node_id_equal(&member->identity.node, &cluster->me->id);
    }
    return is_whole;
}

/* In a rescue (going on without a majority of voters), empties each in-sync set that cannot be
 * trusted: nodes that are gone may have changed it, and acknowledged writes without the others. The
 * shard then waits for consent to lose data (recovery.c). */
static void doubt_in_sync_sets(const struct cluster *cluster, struct metadata *metadata)
{
    if (metadata_sync_copies(metadata) == 0) return;
    for (size_t i = 0; i < metadata->shard_count; i++) {
        struct metadata_shard *shard = &metadata->shards[i];
        if (!metadata_shard_has_slots(metadata, shard) || is_shard_whole(cluster, metadata, shard))
            continue;
        in_sync_set_write(metadata, shard, &(struct processes){ 0 });
        if (shard->state == SHARD_SERVING) shard->state = SHARD_FENCING;
        shard->successor = (struct tenure){ 0 };
        shard->revision = cluster->group->rescue.ballot;
    }
}

static void complete(struct cluster *cluster)
{
    struct group *group = cluster->group;
    struct rescue *rescue = &group->rescue;
    struct metadata *metadata = metadata_clone(rescue->base.metadata);
    unsigned remaining = 1;
    for (size_t i = 0; i < metadata->member_count; i++) remaining += rescue->votes[i];
    cluster_emit(cluster, EVENT_RESCUED, .count = remaining,
                 .total = (int64_t)metadata->member_count,
                 .offset = (int64_t)rescue->base.value->stamp.version);
    /* Stay in consensus mode, even if a switch to classic mode was proposed before the voters were
     * lost. Otherwise classic mode would be left to replace the primaries that are gone. */
    metadata->group.phase = GROUP_ON;
    metadata->leader = cluster->me->id;
    metadata_find_member(metadata, &cluster->me->id)->identity = group_identity(cluster);
    doubt_in_sync_sets(cluster, metadata);
    struct buffer data = { 0 };
    metadata_write(metadata, &data);
    metadata_destroy(metadata);
    struct consensus_effects effects = { 0 };
    consensus_rescue(group->core, rescue->ballot, buffer_bytes(&data), cluster->now_ms, &effects);
    core_perform(cluster, &effects);
    buffer_fini(&data);
    rescue_clear(cluster);
}

static void count_votes(struct cluster *cluster)
{
    const struct rescue *rescue = &cluster->group->rescue;
    if (!can_rescue(cluster) || rescue->ballot <= own_store(cluster)->term) return;
    const struct metadata *base = rescue->base.metadata;
    for (size_t i = 0; i < base->member_count; i++)
        if (!rescue->votes[i] && is_needed(cluster, &base->members[i])) return;
    complete(cluster);
}

static void ask(struct cluster *cluster)
{
    struct rescue *rescue = &cluster->group->rescue;
    rescue->asked_ms = cluster->now_ms;
    PEERS_EACH(cluster, peer)
    {
        if (peer->group.number != cluster->group->number) continue;
        group_send(cluster, peer,
                   &(struct group_message){ .type = GROUP_RESCUE_ASK,
                                            .token = rescue->ballot,
                                            .stamp = own_stamp(cluster) });
    }
}

/* Makes this node a candidate to lead a rescue, by which the remaining members go on after most
 * voters are gone. A node that has voted in a rescue becomes a candidate even if it cannot win,
 * because that prompts the node with the newest metadata to become one. */
static void stand(struct cluster *cluster, uint64_t above)
{
    struct rescue *rescue = &cluster->group->rescue;
    const struct metadata *base = update_base(cluster);
    above = MAX(MAX(above, rescue->promised), cluster->group->applied_version);
    above = MAX(MAX(above, own_store(cluster)->term), own_stamp(cluster).version);
    uint64_t ballot = (above / BALLOT_STEP + 2) * BALLOT_STEP;
    if (ballot >= STAMP_NUMBER_MAX) return;
    stop_standing(rescue);
    promise(cluster, ballot, cluster->me);
    rescue->ballot = ballot;
    if (base != NULL) rescue->votes = memory_alloc_zero(base->member_count * sizeof(bool));
    ask(cluster);
    group_review_soon(cluster);
}

static void on_vote(struct cluster *cluster, const struct peer *sender,
                    const struct group_message *message)
{
    struct rescue *rescue = &cluster->group->rescue;
    const struct metadata *base = update_base(cluster);
    if (rescue->ballot == 0 || message->token < rescue->ballot || !can_rescue(cluster)) return;
    const struct metadata_member *member = metadata_find_member(base, &sender->id);
    if (member == NULL) return;
    if (message->token > rescue->ballot || !node_id_equal(&message->node, &cluster->me->id)) {
        stand(cluster, message->token);
        return;
    }
    if (!rescue->votes[member - base->members]) group_review_soon(cluster);
    rescue->votes[member - base->members] = true;
}

/* --- a voter --- */

/* Whether this node may vote for a candidate to lead a rescue. If this node is a candidate too and
 * has the same version of the metadata, the smaller node id wins. */
static bool is_fit(const struct cluster *cluster, const struct peer *candidate, struct stamp stamp)
{
    const struct group *group = cluster->group;
    if (stamp.version == 0 || stamp.version < group->applied_version) return false;
    int order = stamp_compare(stamp, own_stamp(cluster));
    if (order != 0) return order > 0;
    bool is_rival = group->rescue.ballot != 0 && can_rescue(cluster);
    return !is_rival || node_id_compare(&candidate->id, &cluster->me->id) < 0;
}

/* Answers a candidate that asks to lead a rescue, in which the remaining members go on without the
 * lost voters. A candidate with outdated metadata gets no vote; it will hear of a better candidate,
 * or the consensus group is abandoned. The candidate is told if it lacks a committed version, since
 * this node may have lost that version too, and would then never become a candidate itself. */
static void on_ask(struct cluster *cluster, struct peer *sender,
                   const struct group_message *message)
{
    struct rescue *rescue = &cluster->group->rescue;
    const struct metadata *base = update_base(cluster);
    uint64_t ballot = message->token;
    if (ballot <= own_stamp(cluster).version || ballot % BALLOT_STEP != 0) return;
    if (!is_fit(cluster, sender, message->stamp)) {
        bool has_candidate = rescue->ballot != 0 || cluster->now_ms < rescue->patient_until_ms;
        if (!has_candidate && can_rescue(cluster) && metadata_find_member(base, &sender->id))
            stand(cluster, ballot);
        if (message->stamp.version < cluster->group->applied_version)
            group_send(cluster, sender,
                       &(struct group_message){ .type = GROUP_RESCUE_REFUSAL,
                                                .token = cluster->group->applied_version });
        return;
    }
    stop_standing(rescue);
    rescue->patient_until_ms = cluster->now_ms + PATIENCE_MS;
    if (ballot > rescue->promised) promise(cluster, ballot, sender);
    group_send(cluster, sender,
               &(struct group_message){ .type = GROUP_RESCUE_VOTE,
                                        .token = rescue->promised,
                                        .node = rescue->candidate });
}

void rescue_on_message(struct cluster *cluster, struct peer *sender,
                       const struct group_message *message)
{
    if (cluster->group->standing != STANDING_IN || message->token >= STAMP_NUMBER_MAX) return;
    struct rescue *rescue = &cluster->group->rescue;
    if (message->type == GROUP_RESCUE_ASK)
        on_ask(cluster, sender, message);
    else if (message->type == GROUP_RESCUE_VOTE)
        on_vote(cluster, sender, message);
    else if (rescue->ballot != 0)
        rescue->needed_version = MAX(rescue->needed_version, message->token);
}

/* --- reviews --- */

static void log_wait(struct cluster *cluster, const struct metadata_member *member)
{
    struct rescue *rescue = &cluster->group->rescue;
    if (node_id_equal(&rescue->awaited, &member->identity.node)) return;
    rescue->awaited = member->identity.node;
    struct event_node node = event_peer(peers_find(cluster, &rescue->awaited));
    node.id = rescue->awaited.hex;
    cluster_emit(cluster, EVENT_RESCUE_AWAITS, .node = node);
}

bool rescue_try(struct cluster *cluster)
{
    struct rescue *rescue = &cluster->group->rescue;
    ensure(cluster->group->standing == STANDING_IN);
    (void)update_base(cluster);
    const struct metadata_member *unheard = find_unheard(cluster);
    /* Recovery from the loss of most voters waits for any silent member whose vote it needs. Log
     * that wait only after a delay, because the members do not all learn at once that a node has
     * been replaced. */
    bool is_late = cluster->now_ms - cluster->group->quorum_ms >= 2 * group_silence_ms(cluster);
    if (unheard != NULL && is_late) log_wait(cluster, unheard);
    if (unheard != NULL || cluster->now_ms < rescue->patient_until_ms) {
        rescue->unfit_ms = 0;
        return true;
    }
    bool is_able = can_rescue(cluster);
    if (rescue->ballot == 0 && (is_able || group_is_closed(cluster))) stand(cluster, 0);
    if (is_able) return true;
    if (rescue->unfit_ms == 0) rescue->unfit_ms = cluster->now_ms;
    COVERAGE_MARK("rescue-lacks-lost-commit",
                  cluster->now_ms - rescue->unfit_ms >= PATIENCE_MS && rescue->base.value != NULL &&
                      own_stamp(cluster).version >= cluster->group->applied_version &&
                      own_stamp(cluster).version < rescue->needed_version);
    return cluster->now_ms - rescue->unfit_ms < PATIENCE_MS;
}

void rescue_review(struct cluster *cluster)
{
    struct rescue *rescue = &cluster->group->rescue;
    if (rescue->base.value == NULL && rescue->ballot == 0) return;
    if (group_has_quorum(cluster)) {
        rescue_clear(cluster);
        return;
    }
    (void)update_base(cluster);
    if (rescue->ballot != 0) count_votes(cluster);
    if (rescue->ballot == 0) return;
    if (cluster->now_ms - rescue->asked_ms >= ASK_MS) ask(cluster);
    group_review_at(cluster, rescue->asked_ms + ASK_MS);
}
