/* The consensus leader's proposals to change the metadata. They carry out members' requests, start
 * a successor once a majority has confirmed that the old primary's lease is over, and change
 * members and voters (survey.c). One proposal batches all changes since the last. */
#include "cluster/group/leader.h"
#include "cluster/group/recovery.h"
#include "cluster/liveness/verdict.h"

/* The pause between two of the leader's checks of all nodes (survey.c) while nothing is known to
 * have changed. A large cluster uses CROWD_SURVEY_MS, and pauses for SURVEY_MS even after a
 * change. */
#define SURVEY_MS       100
#define CROWD_SURVEY_MS 1000

/* --- requests --- */

/* Whether a primary marked FAIL is likely to answer soon, which would clear the mark. The leader
 * waits for that answer before it promotes a replica, because the mark may be outdated. A replica
 * that wakes from a pause may report a failure that ended long ago, and promoting it would lose all
 * writes made since. */
static bool is_about_to_answer(const struct cluster *cluster, const struct peer *primary)
{
    if (!peer_is_connected(primary) || primary->evidence.closed_ms != 0) return false;
    time_ms heard_ms = MAX(primary->answered_ms, promise_granted_ms(primary));
    return cluster->now_ms - MIN(heard_ms, primary->failed_ms) < group_silence_ms(cluster) / 2;
}

/* Decides whether the requesting replica may replace its primary now. Voters mark a primary FAIL
 * after the short heartbeat timeout only if some replica is up to date. A lagging replica must not
 * profit from that, so it waits for the longer node timeout. The best replica is exempt, because
 * the leader could wrongly take it for lagging: the leader may know a later offset of the primary
 * than those voters did, or no offset at all. */
static struct failover_verdict verdict_on(const struct cluster *cluster, const struct peer *primary,
                                          const struct metadata_request *request)
{
    bool is_failed = peer_is_failed(primary) && !is_about_to_answer(cluster, primary);
    struct failover_facts facts = { .is_silent = true,
                                    .is_suspected = !is_failed,
                                    .now_ms = cluster->now_ms,
                                    .has_replica = true,
                                    .replica_offset = request->position.offset };
    bool needs_offset =
        request->type == REQUEST_PROMOTE &&
        failover_awaits_sibling(cluster, primary, &request->node, request->position.offset);
    if (needs_offset) (void)promise_last_grant(primary, &facts.named);
    /* Count the voters' failure reports instead of testing the primary's FAIL flag. This node, the
     * consensus leader, clears that flag while it hears the primary, even if the primary reaches
     * too few other voters to get a lease. */
    facts.is_failed =
        facts.is_suspected && reports_count(cluster, primary) >= cluster_quorum(cluster);
    return failover_decide(&facts);
}

/* Returns why the leader must delay a request to change the metadata, although the request is not
 * outdated; or NULL. An empty string delays it without a log message. */
static const char *obstacle_to(const struct cluster *cluster, const struct metadata *metadata,
                               const struct metadata_request *request)
{
    if (request->type == REQUEST_REMOVE_MEMBER &&
        group_names_voter(&cluster->group->accepted, &request->node))
        return "";
    if (request->type != REQUEST_PROMOTE && request->type != REQUEST_END_TENURE) return NULL;
    const struct metadata_shard *shard = metadata_find_shard(metadata, &request->shard.id);
    if (shard == NULL) return "";
    const struct node_id *successor = &shard->successor.node;
    if (!node_id_is_none(successor))
        return node_id_equal(successor, &request->node) ? "" : "another node is being promoted";
    if (request->type == REQUEST_PROMOTE && request->promotion != PROMOTION_FAILURE) return NULL;
    if (shard->state != SHARD_SERVING) return NULL;
    const struct peer *primary = peers_find(cluster, &shard->primary.node);
    if (primary == NULL) return "";
    if (primary == cluster->me && crashed_load_is_mine(cluster)) return NULL;
    struct failover_verdict verdict = verdict_on(cluster, primary, request);
    return verdict.obstacle == FAILOVER_DUE ? NULL : verdict.text;
}

static void ignore_revision(const struct metadata *metadata, struct shard_revision *named)
{
    const struct metadata_shard *shard = metadata_find_shard(metadata, &named->id);
    if (shard != NULL) named->revision = shard->revision;
}

/* The simulator's deliberate bug that promotes a node outside the in-sync set must act in the
 * leader as well as in the candidate. */
static void ignore_in_sync_set(struct metadata_request *request, const struct metadata *metadata)
{
    const struct metadata_shard *shard = metadata_find_shard(metadata, &request->shard.id);
    if (request->type == REQUEST_PROMOTE && shard != NULL && shard->has_in_sync_set)
        request->promotion = PROMOTION_TAKEOVER;
}

static void grant_requests(struct cluster *cluster, struct draft *draft)
{
    struct group *group = cluster->group;
    for (size_t i = 0; i < group->kept_count;) {
        struct metadata_request *request = &group->kept[i].request;
        if (IS_PLANTED(cluster, PLANT_SOURCE_REVISION) && request->type == REQUEST_MOVE_SLOTS)
            ignore_revision(draft->base, &request->shard);
        if (IS_PLANTED(cluster, PLANT_TARGET_REVISION) && request->type == REQUEST_MOVE_SLOTS)
            ignore_revision(draft->base, &request->target);
        bool is_open = !request_is_settled(draft->base, request);
        const char *obstacle = is_open ? obstacle_to(cluster, draft->base, request) : NULL;
        if (obstacle != NULL) {
            bool is_logged = request->type == REQUEST_PROMOTE && obstacle[0] != 0;
            if (is_logged && !group->kept[i].is_refusal_emitted)
                cluster_emit(cluster, EVENT_PROMOTION_REFUSED, .cause = obstacle,
                             .node = event_peer(peers_find(cluster, &request->node)));
            group->kept[i++].is_refusal_emitted |= is_logged;
            continue;
        }
        if (IS_PLANTED(cluster, PLANT_OUTSIDER_ELECTED) ||
            IS_PLANTED(cluster, PLANT_MEMBER_BY_NODE_ID))
            ignore_in_sync_set(request, draft->base);
        if (is_open &&
            request_apply(draft_edit(draft), request, &draft->context) == REQUEST_APPLIED)
            draft->has_changed = true;
        if (IS_PLANTED(cluster, PLANT_ADDED_SHARD_UNWANTED) && is_open &&
            request->type == REQUEST_MOVE_SLOTS)
            draft->metadata->shape.wanted = draft->base->shape.wanted;
        request_drop_kept(cluster, i);
    }
}

/* --- fences --- */

/* Whether the chosen successor can start as primary once the voters have confirmed that the old
 * primary's leases have ended. A successor that seems to be down is not started. If it is running
 * after all, it requests promotion again, and then starts at once. */
static bool can_start(const struct cluster *cluster, const struct tenure *successor)
{
    const struct peer *peer = peers_find(cluster, &successor->node);
    if (peer == cluster->me) return successor->incarnation == cluster->incarnation;
    return !group_peer_is_silent(cluster, peer) && peer->incarnation == successor->incarnation;
}

static void complete_fences(struct cluster *cluster, struct draft *draft)
{
    for (size_t i = 0; i < draft->base->shard_count; i++) {
        const struct metadata_shard *fenced = &draft->base->shards[i];
        if (fenced->state != SHARD_FENCING || !fence_is_complete(cluster, fenced)) continue;
        struct metadata_shard *shard = metadata_find_shard(draft_edit(draft), &fenced->id);
        if (shard == NULL || shard->state != SHARD_FENCING) continue;
        if (!node_id_is_none(&shard->successor.node) && !can_start(cluster, &shard->successor))
            shard->successor = (struct tenure){ 0 };
        metadata_complete_fence(draft->metadata, shard, &draft->context);
        draft->has_changed = true;
    }
}

/* --- the proposal --- */

static bool is_survey_due(struct cluster *cluster)
{
    struct group *group = cluster->group;
    bool is_crowd = cluster->peer_count > CROWD;
    time_ms pause_ms = is_crowd ? CROWD_SURVEY_MS : SURVEY_MS;
    if (group->is_survey_due) pause_ms = is_crowd ? SURVEY_MS : 0;
    if (cluster->now_ms - group->surveyed_ms < pause_ms) return false;
    group->surveyed_ms = cluster->now_ms;
    group->is_survey_due = false;
    return true;
}

static void propose(struct cluster *cluster, struct draft *draft, const struct voter_config *config)
{
    draft_edit(draft)->leader = cluster->me->id;
    struct buffer data = { 0 };
    metadata_write(draft->metadata, &data);
    struct consensus_effects effects = { 0 };
    enum proposal_verdict verdict = consensus_propose(cluster->group->core, buffer_bytes(&data),
                                                      config, cluster->now_ms, &effects);
    ensure(verdict == PROPOSAL_ALLOWED);
    core_perform(cluster, &effects);
    buffer_fini(&data);
}

void leading_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    struct consensus_view view = consensus_view(group->core);
    if (!view.may_propose || group_is_closed(cluster)) return;
    const struct consensus_value *accepted = group->accepted.value;
    ensure(accepted == view.store->accepted);
    /* Each proposal raises the metadata's version number, and no node can read a number beyond the
     * limit. So propose nothing at the limit. Only a faulty member can cause so high a number. */
    if (accepted->stamp.version + 1 >= STAMP_NUMBER_MAX) return;
    struct draft draft = { .base = group->accepted.metadata,
                           .context = { accepted->stamp.version + 1, cluster->current_epoch } };
    bool is_on = draft.base->group.phase == GROUP_ON;
    if (is_on) {
        grant_requests(cluster, &draft);
        complete_fences(cluster, &draft);
    }
    struct voter_step step = { .type = VOTERS_STAY };
    if (!view.must_propose && is_survey_due(cluster)) {
        if (is_on) survey_members(cluster, &draft);
        survey_phase(cluster, &draft);
        /* Change the voters only in a proposal that changes nothing else. Confirmations that an old
         * primary's lease has ended are valid for one set of voters only, and voters must be chosen
         * by roles that are already committed. */
        if (is_on && !draft.has_changed)
            step = survey_voters(cluster, draft.base, &accepted->config);
    }
    if (is_on && !view.must_propose && !draft.has_changed && step.type == VOTERS_STAY)
        planning_review(cluster, &draft);
    if (step.type == VOTERS_HAND_OVER)
        core_hand_over(cluster, step.successor.store_id != 0 ? &step.successor : NULL);
    if (view.must_propose || draft.has_changed || step.type == VOTERS_CHANGE)
        propose(cluster, &draft, step.type == VOTERS_CHANGE ? &step.config : NULL);
    if (draft.metadata != NULL) metadata_destroy(draft.metadata);
    switch_absorb(cluster);
}
