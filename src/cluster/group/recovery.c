/* A shard with an in-sync set whose primary has restarted or will not return.
 *
 * When the primary merely fails, a process of the set is elected (election/). In all other cases
 * the shard's nodes tell each other what they hold, and each comes to the same result:
 *
 *   a process of the set may take over  -> the one that has most does, unless the restarted
 *                                          primary has a complete copy with more
 *   a node of the set is not heard      -> they wait: it may have the only complete copy
 *   one of them has a complete copy     -> the heard node that has most is promoted, as the set
 *                                          alone; outside the set it may have asynchronous writes
 *   none has                            -> the loss is known: they wait for CLUSTER SERVE-EMPTY
 *                                          at one that has most, unless the cluster is a cache
 *
 * A copy is complete if it has all that the node's process in the set has acknowledged
 * (durability.c). That replaces the checks of election/lineage.c and loss.c for such a shard. */
#include "cluster/group/internal.h"

#define TELL_MS    50
#define REPORT_MS  1000 /* so long a report counts */
#define AWAITED_MS 2000 /* before the log names a node that is not heard */

/* In the token of GROUP_COPY. */
enum copy_flag { COPY_IS_COMPLETE = 1, COPY_MAY_STAND = 2 };

/* --- reports --- */

static struct copy_report own_report(const struct cluster *cluster,
                                     const struct metadata_shard *shard)
{
    const struct peer *me = cluster->me;
    struct copy_report report = { in_sync_own_process(cluster), shard->revision, cluster->now_ms,
                                  position_of_me(cluster) };
    if (cluster->shown.is_data_lost && cluster->lineage.loaded_offset > 0)
        report.position.offset = cluster->lineage.loaded_offset;
    struct shard_position reached = { report.position.epoch.config_epoch, report.position.offset };
    report.is_complete = report.position.exists && !report.position.has_diverged &&
                         position_reaches(reached, shard->minimum) &&
                         durability_covers(cluster, me->in_sync_incarnation);
    report.may_stand = !cluster->facts.is_stopping && group_has_quorum(cluster) &&
                       (peer_is_primary(me) || !cluster->options.replica_no_failover);
    return report;
}

static bool is_in_shard(const struct cluster *cluster, const struct peer *peer)
{
    return peer->is_member && peers_share_shard(peer, cluster->me);
}

static void tell(struct cluster *cluster, const struct metadata_shard *shard,
                 const struct copy_report *report)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->told_revision == shard->revision && cluster->now_ms - recovery->told_ms < TELL_MS)
        return;
    recovery->told_revision = shard->revision;
    recovery->told_ms = cluster->now_ms;
    struct buffer body = { 0 };
    eir_position_write(&(struct eir_position){ .primary = shard->primary.node,
                                               .purpose = POSITION_FINAL,
                                               .position = report->position },
                       &body);
    struct group_message message = { .type = GROUP_COPY,
                                     .shard = request_name(shard),
                                     .body = buffer_bytes(&body) };
    if (report->is_complete) message.token |= COPY_IS_COMPLETE;
    if (report->may_stand) message.token |= COPY_MAY_STAND;
    PEERS_EACH(cluster, peer) if (is_in_shard(cluster, peer)) group_send(cluster, peer, &message);
    buffer_fini(&body);
}

static struct copy_report *find_row(const struct recovery *recovery, const struct node_id *node)
{
    for (size_t i = 0; i < recovery->report_count; i++)
        if (node_id_equal(&recovery->reports[i].process.node, node)) return &recovery->reports[i];
    return NULL;
}

void recovery_on_message(struct cluster *cluster, const struct peer *sender,
                         const struct group_message *message)
{
    struct recovery *recovery = &cluster->group->recovery;
    struct eir_position told;
    if (!is_in_shard(cluster, sender) || eir_position_read(message->body, &told)) return;
    struct copy_report *row = find_row(recovery, &sender->id);
    if (row == NULL) {
        recovery->reports =
            memory_realloc(recovery->reports, (recovery->report_count + 1) * sizeof(*row));
        row = &recovery->reports[recovery->report_count++];
        recovery->told_revision = 0; /* it may have missed this node's */
    }
    *row = (struct copy_report){ .process = { sender->id, sender->incarnation },
                                 .revision = message->shard.revision,
                                 .heard_ms = cluster->now_ms,
                                 .position = told.position,
                                 .is_complete = (message->token & COPY_IS_COMPLETE) != 0,
                                 .may_stand = (message->token & COPY_MAY_STAND) != 0 };
    group_review_soon(cluster);
}

static const struct copy_report *find_report(const struct cluster *cluster, const struct peer *peer,
                                             const struct metadata_shard *shard)
{
    const struct copy_report *row = find_row(&cluster->group->recovery, &peer->id);
    bool counts = row != NULL && row->process.incarnation == peer->incarnation &&
                  row->revision == shard->revision && cluster->now_ms - row->heard_ms < REPORT_MS;
    return counts ? row : NULL;
}

/* --- what they add up to --- */

/* Each report is borrowed, and NULL if there is none such. */
struct copies {
    const struct copy_report *process;  /* the best process of the set that may stand */
    const struct copy_report *node;     /* the best of any node of the set that may stand */
    const struct copy_report *heir;     /* the same, also among nodes outside the set */
    const struct copy_report *newest;   /* the same, also among those that may not stand */
    const struct copy_report *any;      /* the best of all that may stand */
    const struct copy_report *best;     /* the same, also among those that may not */
    const struct copy_report *complete; /* the complete copy with the lowest position */
    const struct peer *absent;          /* a node of the set that has not reported */
    bool lacks_outsider;                /* a node outside the set has not */
    bool awaits_process;                /* a running process of the set has not reported */
    bool awaits_any;                    /* some running node of the shard has not */
    bool lacks_report;                  /* the same, however long it takes */
};

static int compare(const struct cluster *cluster, const struct copy_report *a,
                   const struct copy_report *b)
{
    if (IS_PLANTED(cluster, PLANT_RECOVERY_BY_OFFSET))
        return (a->position.offset > b->position.offset) -
               (a->position.offset < b->position.offset);
    return position_compare(&a->position, &b->position);
}

/* Of equal copies the primary's wins, which spares the clients a failover. */
static void keep_best(const struct cluster *cluster, const struct copy_report **best,
                      const struct copy_report *report)
{
    const struct node_id *primary = &group_my_shard(cluster)->primary.node;
    int order = *best == NULL ? 1 : compare(cluster, report, *best);
    if (order == 0)
        order = node_id_equal(&report->process.node, primary) -
                node_id_equal(&(*best)->process.node, primary);
    if (order == 0) order = node_id_compare(&(*best)->process.node, &report->process.node);
    if (order > 0) *best = report;
}

/* In a group every restart of a primary brings a new config epoch. So a later history within one
 * config epoch was begun in classic mode, after a downgrade, and need not continue the earlier. */
static bool has_forked(const struct copy_report *report, const struct copy_report *complete)
{
    if (complete == NULL || report->is_complete) return false;
    const struct data_epoch *its = &report->position.epoch, *known = &complete->position.epoch;
    return its->config_epoch == known->config_epoch && its->restart_ms > known->restart_ms;
}

static void add_report(const struct cluster *cluster, struct copies *copies,
                       const struct peer *peer, const struct copy_report *report)
{
    bool has_diverged = report->position.has_diverged || has_forked(report, copies->complete);
    if (!has_diverged) keep_best(cluster, &copies->newest, report);
    keep_best(cluster, &copies->best, report);
    if (!report->may_stand) return;
    keep_best(cluster, &copies->any, report);
    if (has_diverged) return;
    keep_best(cluster, &copies->heir, report);
    if (peer->in_sync_incarnation == 0) return;
    keep_best(cluster, &copies->node, report);
    bool is_living = report->is_complete || IS_PLANTED(cluster, PLANT_MEMBER_BY_NODE_ID);
    if (is_living && peer_is_in_sync(cluster, peer)) keep_best(cluster, &copies->process, report);
}

static void add_silence(const struct cluster *cluster, struct copies *copies,
                        const struct peer *peer)
{
    const struct metadata_member *member = metadata_find_member(group_metadata(cluster), &peer->id);
    if (loss_member_has_vanished(cluster, member) || loss_is_given_up(cluster, peer)) return;
    if (peer->in_sync_incarnation != 0) copies->absent = peer;
    copies->lacks_outsider |= peer->in_sync_incarnation == 0;
    bool is_late =
        cluster->now_ms - cluster->group->recovery.since_ms >= group_silence_ms(cluster) / 2;
    if (group_peer_is_silent(cluster, peer)) return;
    copies->lacks_report |= !group_peer_is_incapable(cluster, peer);
    if (is_late) return;
    copies->awaits_any = true;
    copies->awaits_process |= peer_is_in_sync(cluster, peer);
}

static const struct copy_report *find_complete(const struct cluster *cluster,
                                               const struct metadata_shard *shard,
                                               const struct copy_report *mine)
{
    const struct copy_report *lowest = NULL;
    PEERS_EACH(cluster, peer)
    {
        if (!is_in_shard(cluster, peer)) continue;
        const struct copy_report *report =
            peer == cluster->me ? mine : find_report(cluster, peer, shard);
        if (report == NULL || !report->is_complete) continue;
        if (lowest == NULL || compare(cluster, report, lowest) < 0) lowest = report;
    }
    return lowest;
}

static struct copies find_copies(const struct cluster *cluster, const struct metadata_shard *shard,
                                 const struct copy_report *mine)
{
    struct copies copies = { .best = mine, .complete = find_complete(cluster, shard, mine) };
    PEERS_EACH(cluster, peer)
    {
        if (!is_in_shard(cluster, peer)) continue;
        const struct copy_report *report =
            peer == cluster->me ? mine : find_report(cluster, peer, shard);
        if (report != NULL)
            add_report(cluster, &copies, peer, report);
        else
            add_silence(cluster, &copies, peer);
    }
    return copies;
}

/* --- the outcome --- */

static void want(struct cluster *cluster, enum promotion_kind kind)
{
    cluster->group->recovery.is_wanted = true;
    cluster->group->recovery.kind = kind;
}

static void set_loss_known(struct cluster *cluster, bool is_known)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->is_loss_known == is_known) return;
    recovery->is_loss_known = is_known;
    cluster_changed(cluster);
    if (is_known && !cluster->terms.accepts_loss)
        cluster_emit(cluster, EVENT_SYNC_LOSS_KNOWN,
                     .slots = event_slot_set(peer_slots(cluster, peer_shard_primary(cluster->me))));
}

static void log_absent(struct cluster *cluster, const struct peer *absent)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (cluster->now_ms - recovery->since_ms < AWAITED_MS) return;
    if (node_id_equal(&recovery->awaited, &absent->id)) return;
    recovery->awaited = absent->id;
    cluster_emit(cluster, EVENT_RECOVERY_AWAITS, .node = event_peer(absent));
}

static void accept_loss(struct cluster *cluster, const char *cause)
{
    if (cluster->now_ms < cluster->group->recovery.consent_until_ms) return;
    cluster_emit(cluster, EVENT_LOSS_ACCEPTED, .cause = cause,
                 .slots = event_slot_set(peer_slots(cluster, peer_shard_primary(cluster->me))));
    recovery_take_over(cluster);
}

/* After a power cut the nodes find the voters at different times. One that is or may be a better
 * choice gets a heartbeat timeout to do so. */
static bool is_yielding(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->yielding_ms == 0) recovery->yielding_ms = cluster->now_ms;
    return cluster->now_ms - recovery->yielding_ms < group_silence_ms(cluster);
}

/* As in the restart check, cluster-replica-no-failover gives way when the primary is back without
 * its data: nobody else could ever serve the shard. */
static void recover(struct cluster *cluster, const struct copies *copies,
                    const struct copy_report *mine, const struct copy_report *of_primary)
{
    if (copies->heir != NULL && compare(cluster, copies->heir, copies->complete) >= 0) {
        if (copies->heir != mine) return;
        /* What another has more are writes of the asynchronous class. */
        bool is_newest = !copies->lacks_outsider && compare(cluster, copies->newest, mine) <= 0;
        if (is_newest || !is_yielding(cluster)) want(cluster, PROMOTION_RECOVERY);
        return;
    }
    if (copies->newest != mine || compare(cluster, mine, copies->complete) < 0) return;
    if (of_primary == NULL) return;
    bool lacks_writes = has_forked(of_primary, copies->complete) ||
                        compare(cluster, of_primary, copies->complete) < 0;
    if (!lacks_writes) return;
    if (!cluster->facts.is_stopping && group_has_quorum(cluster) && !is_yielding(cluster))
        want(cluster, PROMOTION_RECOVERY);
}

/* True if the loss is known. */
static bool decide(struct cluster *cluster, const struct metadata_shard *shard,
                   const struct copy_report *mine)
{
    struct copies copies = find_copies(cluster, shard, mine);
    const struct peer *primary = peer_shard_primary(cluster->me);
    const struct copy_report *of_primary =
        primary == cluster->me ? mine : find_report(cluster, primary, shard);
    bool is_behind = compare(cluster, copies.best, mine) > 0;
    if (cluster->group->recovery.is_behind != is_behind) cluster_changed(cluster);
    cluster->group->recovery.is_behind = is_behind;
    cluster->group->recovery.lacks_report = copies.lacks_report;
    /* A primary that has stopped cleanly may have more than any replica: asynchronous writes. */
    if (copies.process != NULL && copies.node->is_complete &&
        node_id_equal(&copies.node->process.node, &primary->id) &&
        compare(cluster, copies.node, copies.process) > 0) {
        if (copies.node == mine && !copies.awaits_process) want(cluster, PROMOTION_RECOVERY);
        return false;
    }
    if (copies.process != NULL) {
        /* Against a primary that is not heard, the replicas hold an election. */
        if (copies.process == mine && of_primary != NULL && !copies.awaits_process)
            want(cluster, primary == cluster->me ? PROMOTION_RESTART : PROMOTION_FORCED);
        return false;
    }
    if (copies.absent != NULL) {
        cluster->group->recovery.is_waiting = true;
        log_absent(cluster, copies.absent);
        return false;
    }
    if (copies.complete != NULL) {
        recover(cluster, &copies, mine, of_primary);
        return false;
    }
    if (cluster->terms.accepts_loss && copies.any == mine && !copies.awaits_any)
        accept_loss(cluster, "cluster-accept-loss is yes");
    return group_has_quorum(cluster) && !copies.lacks_report;
}

static bool lacks_primary(const struct cluster *cluster, const struct metadata_shard *shard)
{
    const struct peer *primary = peer_shard_primary(cluster->me);
    if (!node_id_is_none(&shard->successor.node)) return false;
    if (primary == cluster->me) return !group_is_started(cluster);
    if (shard->state != SHARD_SERVING || peer_is_failed(primary)) return true;
    return primary->incarnation != 0 && primary->incarnation != shard->primary.incarnation;
}

void recovery_clear(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    set_loss_known(cluster, false);
    memory_free(recovery->reports);
    *recovery = (struct recovery){ .consent_until_ms = recovery->consent_until_ms,
                                   .consent_tenure = recovery->consent_tenure };
}

void recovery_take_over(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    recovery->consent_until_ms = cluster->now_ms + ORDER_TIMEOUT_MS;
    recovery->consent_tenure = group_my_shard(cluster)->primary.version;
    group_review_soon(cluster);
}

/* As without a set, a restarted primary may also be told not to wait for a node that is away. */
bool group_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer)
{
    if (group_my_shard(cluster) == NULL || !peer_needs_in_sync(cluster->me))
        return loss_on_serve_empty(cluster, answer);
    const struct recovery *recovery = &cluster->group->recovery;
    bool is_primary = peer_is_primary(cluster->me);
    if (is_primary && group_is_started(cluster)) {
        order_refuse(answer, "ERR This node serves its slots already");
    } else if (recovery->is_behind) {
        order_refuse(answer, "ERR Another node of this shard has newer data, which this would "
                             "discard. Run CLUSTER SERVE-EMPTY there, or stop that node");
    } else if (recovery->lacks_report) {
        order_refuse(answer, "ERR A running node of this shard has not told yet whether it has "
                             "newer data. Try again, or stop that node");
    } else if (recovery->is_loss_known || (is_primary && recovery->is_waiting)) {
        accept_loss(cluster, "CLUSTER SERVE-EMPTY was run");
        order_confirm(answer, "OK");
    } else {
        order_refuse(answer, "ERR Another node of the in-sync set may have this shard's data. "
                             "CLUSTER FAILOVER TAKEOVER on a replica overrides that");
    }
    return true;
}

void recovery_review(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    const struct metadata_shard *shard = group_my_shard(cluster);
    bool is_bound = shard != NULL && peer_needs_in_sync(cluster->me);
    /* Tools give their consent at every node. It does not cover what the first winner writes. */
    if (!is_bound || shard->primary.version != recovery->consent_tenure)
        recovery->consent_until_ms = 0;
    recovery->is_wanted = recovery->is_waiting = false;
    if (is_bound && lacks_primary(cluster, shard) && cluster->positions.has_facts) {
        if (recovery->since_ms == 0) recovery->since_ms = cluster->now_ms;
        struct copy_report mine = own_report(cluster, shard);
        tell(cluster, shard, &mine);
        set_loss_known(cluster, decide(cluster, shard, &mine));
        group_review_at(cluster, recovery->told_ms + TELL_MS);
    } else if (recovery->since_ms != 0 || recovery->report_count > 0) {
        recovery_clear(cluster);
    }
    if (is_bound && cluster->now_ms < recovery->consent_until_ms &&
        node_id_is_none(&shard->successor.node))
        want(cluster, PROMOTION_TAKEOVER);
}
