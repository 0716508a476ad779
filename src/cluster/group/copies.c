/* While a shard has no primary, its nodes tell each other what data they have. This file handles
 * those reports, and turns them into the input of election/recovery_rules.h.
 *
 * A restarted primary asks its replicas. The replicas of a failed primary use the reports that they
 * exchange for their election. With an in-sync set every node reports to every other, and a report
 * is valid for one revision of the shard. */
#include "cluster/group/recovery.h"

#include "cluster/liveness/rules.h"

#define REPORT_MS 1000 /* how long a GROUP_COPY report stays valid; ten are sent in that time */

/* Flags in the `token` field of a GROUP_COPY message, by which a node reports what data it has of
 * its shard. */
enum copy_flag { COPY_IS_COMPLETE = 1, COPY_MAY_STAND = 2 };

/* Whether the peer belongs to this node's shard. In classic mode that includes a former primary
 * that is not a replica yet, because it still has data. */
static bool is_in_shard(const struct cluster *cluster, const struct peer *peer)
{
    const struct peer *primary = peer_shard_primary(cluster->me);
    if (peer == cluster->me || peer == primary) return true;
    if (primary->has_in_sync_set && !peer->is_member) return false;
    return peer->primary == primary || (peers_share_shard(peer, cluster->me) &&
                                        peer->slot_count == 0 && !(peer->flags & NODE_HANDSHAKE));
}

bool copies_is_gone(const struct cluster *cluster, const struct peer *peer)
{
    if (group_my_active_shard(cluster) == NULL) return false;
    const struct metadata_member *member = metadata_find_member(group_metadata(cluster), &peer->id);
    COVERAGE_MARK("absent-replica-is-no-member", member == NULL && peer->primary == cluster->me);
    /* A peer that the metadata do not list counts as gone only if it is this node's primary. A
     * replica may be unlisted merely because it was down when the group was founded. */
    if (member == NULL) return peer == cluster->me->primary;
    /* Count this node's primary as gone for good only if the metadata say so, not by this node's
     * own observation. Once the primary counts as gone, even a replica without data takes over by
     * force. */
    if (peer == cluster->me->primary && !peer_needs_in_sync(cluster->me))
        return member->is_succeeded;
    return names_member_has_vanished(cluster, member);
}

static bool is_below_minimum(const struct cluster *cluster, const struct position *position)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    struct shard_position reached = { position->epoch.config_epoch, position->offset };
    return shard != NULL && !position_reaches(reached, shard->minimum);
}

static bool is_last_resort(const struct cluster *cluster, const struct peer *replica)
{
    return replica_is_eligible(cluster, replica, CANDIDACY_LAST_RESORT);
}

/* --- with an in-sync set --- */

static void describe_me_in_set(const struct cluster *cluster, struct copy *copy)
{
    copy->is_complete = copy->position.exists && !copy->position.has_diverged &&
                        !is_below_minimum(cluster, &copy->position) &&
                        durability_covers(cluster, cluster->me->in_sync_incarnation);
    copy->may_stand = !cluster->facts.is_stopping && group_has_quorum(cluster) &&
                      (copy->is_primary || is_last_resort(cluster, cluster->me));
}

static void tell_set(struct cluster *cluster, const struct copy *mine)
{
    if (!mine->is_primary && election_is_draining(cluster)) return;
    const struct metadata_shard *shard = group_my_shard(cluster);
    struct buffer body = { 0 };
    eir_position_write(
        &(struct eir_position){ .primary = shard->primary.node, .position = mine->position },
        &body);
    struct group_message message = { .type = GROUP_COPY,
                                     .shard = request_name(shard),
                                     .body = buffer_bytes(&body) };
    if (mine->is_complete) message.token |= COPY_IS_COMPLETE;
    if (mine->may_stand) message.token |= COPY_MAY_STAND;
    PEERS_EACH(cluster, peer) if (is_in_shard(cluster, peer)) group_send(cluster, peer, &message);
    buffer_fini(&body);
}

static struct copy_report *find_report(const struct recovery *recovery, const struct node_id *node)
{
    for (size_t i = 0; i < recovery->report_count; i++)
        if (node_id_equal(&recovery->reports[i].process.node, node)) return &recovery->reports[i];
    return NULL;
}

void copies_on_report(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message)
{
    struct recovery *recovery = &cluster->group->recovery;
    struct eir_position told;
    if (!is_in_shard(cluster, sender) || eir_position_read(message->body, &told)) return;
    struct copy_report *row = find_report(recovery, &sender->id);
    if (row == NULL) {
        recovery->reports =
            memory_realloc(recovery->reports, (recovery->report_count + 1) * sizeof(*row));
        row = &recovery->reports[recovery->report_count++];
        /* Send this node's report on its data again, because a peer that reports for the first time
         * may have missed it. */
        recovery->told_ms = 0;
    }
    *row = (struct copy_report){ .process = { sender->id, sender->incarnation },
                                 .revision = message->shard.revision,
                                 .heard_ms = cluster->now_ms,
                                 .position = told.position,
                                 .is_complete = (message->token & COPY_IS_COMPLETE) != 0,
                                 .may_stand = (message->token & COPY_MAY_STAND) != 0 };
    group_review_soon(cluster);
}

static void describe_in_set(const struct cluster *cluster, const struct peer *peer,
                            struct copy *copy)
{
    const struct copy_report *row = find_report(&cluster->group->recovery, &peer->id);
    if (row == NULL || row->process.incarnation != peer->incarnation ||
        row->revision != group_my_shard(cluster)->revision ||
        cluster->now_ms - row->heard_ms >= REPORT_MS) {
        if (!group_peer_is_silent(cluster, peer)) copy->presence = COPY_LOADING;
        return;
    }
    copy->presence = COPY_HEARD;
    copy->position = row->position;
    copy->is_complete = row->is_complete && !row->position.has_diverged;
    copy->may_stand = row->may_stand;
}

/* --- without an in-sync set --- */

/* During a recovery, asks this primary's replicas for their replication positions. Also asks the
 * voters which offset a replica needs to count as up to date. The voters are not asked while this
 * primary stays silent on purpose, to let a Valkey replica take over: a message would show them
 * that it is alive. */
static void ask_for_positions(struct cluster *cluster)
{
    const struct recovery *recovery = &cluster->group->recovery;
    bool is_early = recovery->waited_ms < RECOVERY_GRACE_MS;
    bool is_ending = !is_early && recovery->wait.until_ms < cluster->now_ms + RECOVERY_GRACE_MS;
    unsigned voters_left = is_early && !cluster->shown.is_mute ? VOTERS_MAX : 0;
    PEERS_EACH(cluster, peer)
    {
        bool is_replica = peer->primary == cluster->me;
        COVERAGE_MARK("unheard-replica-is-pinged-again",
                      is_replica && is_ending && peer->answered_ms == 0 && peer_is_connected(peer));
        /* PING a replica again if it has not answered: it may have ignored the first PING,
         * suspecting a second process with this node's id (gossip/duplicate_id.c). */
        if (is_replica && is_ending && peer->answered_ms == 0) peer_ping_soon(cluster, peer);
        if (peer == cluster->me || !peer_is_heard(peer) || !peer->is_eir) continue;
        if (!is_replica && (voters_left == 0 || !peer_is_voter(peer))) continue;
        voters_left -= !is_replica;
        position_send(cluster, peer, POSITION_QUESTION, false);
    }
}

void copies_exchange(struct cluster *cluster, const struct copy *mine)
{
    struct recovery *recovery = &cluster->group->recovery;
    /* A recovery repeats its messages to other nodes faster at first: bus links come up within
     * milliseconds, and a long pause would delay every ordinary restart. */
    time_ms pause_ms = cluster->now_ms - recovery->since_ms < TICK_MS ? REPEAT_MS / 2 : TICK_MS;
    if (cluster->now_ms - recovery->told_ms >= pause_ms) {
        recovery->told_ms = cluster->now_ms;
        if (peer_needs_in_sync(cluster->me))
            tell_set(cluster, mine);
        else if (mine->is_primary)
            ask_for_positions(cluster);
        else
            voter_answers_ask(cluster);
    }
    group_review_at(cluster, recovery->told_ms + pause_ms);
}

/* Whether a replica's position shows that this restarted primary lacks some of its own writes.
 * Writes of an earlier primary show nothing: this node was promoted without them. */
static bool shows_missing_writes(const struct cluster *cluster, const struct position *theirs)
{
    struct position mine = lineage_position(cluster);
    if (position_compare(theirs, &mine) <= 0 || !theirs->has_keys) return false;
    uint64_t epoch = theirs->epoch.config_epoch;
    bool is_of_predecessor = group_is_active(cluster->group) && lineage_is_complete(cluster) &&
                             epoch != 0 && epoch < cluster->lineage.start_epoch &&
                             data_epoch_compare(&theirs->epoch, &mine.epoch) == 0;
    COVERAGE_MARK("replica-has-more-of-predecessor", is_of_predecessor);
    return !is_of_predecessor;
}

void group_on_position(struct cluster *cluster, struct peer *sender,
                       const struct eir_position *told)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (!sender->is_eir) return;
    sender->election.files = told->keeps_files ? FILES_KEPT : FILES_NONE;
    bool is_of_shard = node_id_equal(&told->primary, &peer_shard_primary(cluster->me)->id);
    if (is_of_shard) group_review_at(cluster, cluster->now_ms);
    if (told->purpose == POSITION_QUESTION) {
        bool is_my_primary = is_of_shard && sender == cluster->me->primary;
        /* A replica that is still applying received writes does not report its position yet. The
         * position would be too low, and its restarted primary would serve without those writes.
         * The primary asks again. */
        COVERAGE_MARK("draining-replica-is-asked", is_my_primary && election_is_draining(cluster));
        if (is_my_primary && election_is_draining(cluster)) return;
        position_send(cluster, sender, POSITION_ANSWER, cluster->facts.link_active_ms > 0);
    }
    if (told->purpose != POSITION_ANSWER || !cluster->shown.is_data_lost) return;
    recovery->needed_offset = MAX(recovery->needed_offset, told->needed_offset);
    if (!is_of_shard) return;
    position_report_put(cluster, sender, told);
    if (shows_missing_writes(cluster, &told->position)) lineage_doubt(cluster);
}

bool copies_is_stopped(const struct peer *primary)
{
    const struct member_watch *watch = &primary->group.watch;
    return watch->tenure != 0 && watch->report.state == TENURE_STOPPED;
}

/* Whether another replica of `primary` may have more data than this node. That is so if it has
 * reported a higher position, or if it has reported none and was not yet marked FAIL when the
 * primary was last heard. */
static bool may_sibling_have_more(const struct cluster *cluster, const struct peer *primary)
{
    struct position mine = position_of_me(cluster);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer->primary != primary) continue;
        struct position its = position_of(cluster, peer);
        if (position_compare(&its, &mine) > 0) return true;
        if (peer_is_failed(peer) && peer->failed_ms < primary->data_received_ms) continue;
        if (peer->is_eir && position_report_find(cluster, peer) == NULL) return true;
    }
    return false;
}

/* The voters delay the promotion of a lagging replica for the node timeout. Returns whether that
 * seems to be happening to this replica: it has waited for half that time, and another replica may
 * have more data. */
static bool is_kept_waiting(const struct cluster *cluster, const struct peer *primary)
{
    if (!peer_is_failed(primary)) return false;
    time_ms since_ms = primary->failed_ms;
    if (primary->evidence.has_crashed) since_ms = MIN(since_ms, primary->evidence.closed_ms);
    since_ms = MAX(since_ms, cluster->group->recovery.no_quorum_ms);
    return cluster->now_ms - since_ms >= cluster->options.node_timeout_ms / 2 &&
           may_sibling_have_more(cluster, primary);
}

/* Whether a replica at `position` is up to date with its primary. If the heartbeat timeout is far
 * below the node timeout, the time at which the primary was marked FAIL gives the answer: the
 * voters wait the full node timeout only when no replica is up to date. With other timeouts, only
 * the primary's last bus header can show that a replica is up to date. */
static bool is_up_to_date(const struct cluster *cluster, const struct position *position)
{
    const struct peer *primary = cluster->me->primary;
    uint64_t needed = cluster->group->recovery.needed_offset;
    if (primary == NULL) return needed > 0 && position->is_attached && position->offset >= needed;
    if (primary->crashed_load_ms != 0 && !primary->failed_hard) return false;
    /* If the primary has shut down cleanly and is not marked FAIL yet, the voters have not judged
     * whether its replica is up to date. Compare with the primary's final offset instead, which
     * came in its last bus message. */
    if (copies_is_stopped(primary) && !peer_is_failed(primary))
        return position->offset >= primary->offset;
    time_ms timeout_ms = cluster->options.node_timeout_ms;
    time_ms silent_ms = primary->failed_ms - primary->data_received_ms;
    bool has_failed_early = silent_ms < timeout_ms;
    /* Decide whether the primary had been silent for a node timeout when it was marked FAIL. If
     * this process was paused, the primary's last messages may have waited in a socket and be older
     * than they seem, so add that delay. */
    bool is_stale =
        silent_ms + failure_input_delay_ms(cluster, primary->data_received_ms) >= timeout_ms;
    COVERAGE_MARK("paused-replica-misjudges-failure",
                  is_stale && has_failed_early && peer_is_failed(primary) && !primary->failed_hard);
    if (primary->failed_hard || (has_failed_early && !is_stale))
        return !is_kept_waiting(cluster, primary);
    bool is_fast = cluster->terms.silence_ms > 0 && 2 * cluster->terms.silence_ms < timeout_ms;
    if (is_fast || position->offset < primary->offset) return false;
    /* This replica has reached the primary's last known offset, but that may be seconds old, and
     * later writes may have gone to another replica. So it counts as up to date only if no other
     * replica may have more data. */
    return !may_sibling_have_more(cluster, primary);
}

/* Whether an operator seems to be restoring a backup on this node: it has keys that do not come
 * from its shard's replication history, while the node it is compared with has no keys. */
static bool replaces_by_backup(const struct position *mine, const struct position *theirs)
{
    bool is_unrelated = memcmp(mine->history_id, theirs->history_id, sizeof(mine->history_id)) != 0;
    return is_unrelated && (!mine->exists || mine->epoch.config_epoch == 0) && mine->has_keys &&
           !theirs->has_keys;
}

/* Whether this primary's data are preferred to a replica's because the primary has just been
 * upgraded from Valkey and has loaded Valkey's AOF. That AOF has every write of the primary, but no
 * replication position. A replica has a position however far it lags, so it would otherwise always
 * seem to have newer data. */
static bool prefers_valkeys_aof(const struct cluster *cluster, const struct position *mine,
                                const struct position *theirs)
{
    if (!cluster->options.has_aof || cluster->facts.lacks_aof || !mine->has_keys) return false;
    if (lineage_has_record(cluster) || mine->epoch.config_epoch != 0) return false;
    /* Valkey's AOF needs no preference here: the snapshot from Valkey's shutdown has given this
     * primary a replication offset, and that is not behind the other node's. */
    if (theirs->is_offset_only && mine->offset >= theirs->offset) return false;
    return memcmp(mine->history_id, theirs->history_id, sizeof(mine->history_id)) != 0 &&
           theirs->epoch.config_epoch <= cluster->me->config_epoch;
}

/* Whether the peer was loading its data files recently, and may be restarting. Recovery waits for
 * such a peer, or else a replica with less data would be promoted before the peer is back. */
static bool may_load_again(const struct cluster *cluster, const struct peer *peer)
{
    time_ms loading_ms = peer->loading_ms;
    return peer_is_replica(cluster->me) && loading_ms != 0 &&
           cluster->now_ms - loading_ms < cluster->options.node_timeout_ms;
}

/* Whether a node that does not replicate the shard's primary has left the shard for good. The node
 * first gets a grace period to become a replica. That period starts only when there is a quorum,
 * because the node learns from the voters who its primary is. */
static bool has_left_shard(const struct cluster *cluster, const struct peer *peer,
                           const struct copy *mine)
{
    const struct recovery *recovery = &cluster->group->recovery;
    time_ms due_ms = cluster->now_ms - 2 * RECOVERY_GRACE_MS;
    if (peer->outbound->created_ms > due_ms) return false;
    COVERAGE_MARK("empty-primary-awaits-former",
                  mine->is_primary && !mine->position.has_keys && recovery->since_ms > due_ms);
    if (recovery->since_ms > due_ms) return false;
    COVERAGE_MARK("former-primary-awaits-quorum",
                  mine->is_primary && recovery->no_quorum_ms > due_ms);
    return recovery->no_quorum_ms <= due_ms;
}

/* Whether this restarted primary may ask the replica to take over. Valkey cannot be asked. */
static bool may_be_asked(const struct cluster *cluster, const struct peer *peer,
                         const struct position *position)
{
    struct candidate candidate = candidate_of(cluster, peer);
    candidate.has_diverged = position->has_diverged;
    return peer->is_eir && !node_id_equal(&peer->id, &cluster->group->recovery.passed_over) &&
           eligibility_decide(&candidate, CANDIDACY_RESTART) == OBSTACLE_NONE;
}

static void describe_replica(const struct cluster *cluster, const struct peer *peer,
                             const struct copy *mine, struct copy *copy)
{
    COVERAGE_MARK("absent-replica-shows-former-primary",
                  mine->is_primary && !mine->position.has_keys && !peer_is_heard(peer) &&
                      peer_is_replica(peer) && peer->primary != cluster->me);
    if (copy->is_primary) return;
    if (may_load_again(cluster, peer)) copy->presence = COPY_LOADING;
    if (!peer_is_heard(peer)) return;
    const struct position_report *report = position_report_find(cluster, peer);
    /* Ignore the replication position that a replica has reported until it has answered on the
     * current bus link. It may have restarted with less data since the report, and would still take
     * over if this primary asked it to. */
    bool may_be_stale =
        mine->is_primary && report != NULL && peer->answered_ms < peer->outbound->created_ms;
    COVERAGE_MARK("report-is-older-than-link", may_be_stale);
    if (may_be_stale) return;
    if (peer->primary != peer_shard_primary(cluster->me)) {
        if (has_left_shard(cluster, peer, mine)) copy->presence = COPY_GONE;
    } else if (report == NULL && peer->is_eir) {
        return; /* it has yet to report */
    } else if (report != NULL && report->is_loading) {
        copy->presence = COPY_LOADING;
    } else {
        copy->presence = COPY_HEARD;
        copy->position = position_of(cluster, peer);
        bool prefers_aof =
            mine->is_primary && prefers_valkeys_aof(cluster, &mine->position, &copy->position);
        /* Do not take a replica's data as a sign of data loss if that replica, like this node, has
         * only just started from files that Valkey wrote. */
        bool has_replicated = copy->position.epoch.config_epoch != 0 ||
                              (report != NULL ? report->is_eligible : copy->position.exists);
        copy->is_incomparable = prefers_aof && copy->position.has_keys && has_replicated;
        if (prefers_aof ||
            (mine->is_primary && replaces_by_backup(&mine->position, &copy->position)))
            copy->position = (struct position){ 0 };
        copy->needs_election = mine->is_primary && !peer->is_eir;
        /* A replica that has not reported its replication position may have restarted from old
         * files. So it is eligible for promotion only if this node is its primary, and has no newer
         * data than the replica. */
        bool seems_running = mine->is_primary && !lineage_is_ahead_of(cluster, &copy->position);
        copy->is_eligible =
            copy->position.exists && (report != NULL ? report->is_eligible : seems_running);
        copy->may_stand = mine->is_primary ? may_be_asked(cluster, peer, &copy->position)
                                           : is_last_resort(cluster, peer);
    }
}

static void describe_me(const struct cluster *cluster, struct copy *copy)
{
    copy->is_complete = copy->is_primary && lineage_is_complete(cluster);
    copy->is_eligible = !copy->is_primary && election_may_stand(cluster);
    copy->may_stand = copy->is_primary || is_last_resort(cluster, cluster->me);
}

static bool is_recent(const struct cluster *cluster, const struct peer *peer)
{
    struct voter_answers answers = voter_answers_about(cluster, &peer->id);
    return answers.count > 0 && !answers.has_missed_writes;
}

void copies_note_age(struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    bool keeps_files = primary != NULL && primary->election.files == FILES_KEPT;
    election_note_age(cluster, is_recent(cluster, cluster->me),
                      keeps_files && copies_is_stopped(primary));
}

/* --- with or without an in-sync set --- */

static struct copy describe(const struct cluster *cluster, const struct peer *peer,
                            const struct copy *mine)
{
    bool has_set = peer_needs_in_sync(cluster->me);
    struct copy copy = { .id = peer->id,
                         .is_primary = peer == peer_shard_primary(cluster->me),
                         .is_in_set = peer->in_sync_incarnation != 0,
                         .is_set_process = peer_is_in_sync(cluster, peer) };
    if (peer == cluster->me) {
        copy.presence = COPY_HEARD;
        copy.position = lineage_position(cluster);
        (has_set ? describe_me_in_set : describe_me)(cluster, &copy);
    } else if (has_set) {
        describe_in_set(cluster, peer, &copy);
    } else {
        describe_replica(cluster, peer, mine, &copy);
    }
    copy.has_crashed_load = peer->crashed_load_ms != 0 && copy.presence != COPY_HEARD;
    if (copy.has_crashed_load && copy.presence == COPY_LOADING) copy.presence = COPY_UNHEARD;
    copy.is_recent = is_recent(cluster, peer);
    if (copy.presence == COPY_UNHEARD && copies_is_gone(cluster, peer)) copy.presence = COPY_GONE;
    copy.is_up_to_date = is_up_to_date(cluster, &copy.position);
    /* Being in the in-sync set lets this replica stand for election, even if it has never
     * replicated from the current primary. That does not make it up to date: it must also have
     * caught up with that primary. */
    if (has_set && peer == cluster->me && !copy.is_primary)
        copy.is_up_to_date &= position_has_caught_up(cluster);
    copy.is_below_minimum =
        peer_is_replica(cluster->me) && is_below_minimum(cluster, &copy.position);
    return copy;
}

/* Makes the ranking of the nodes' data consistent: a node that is at least as far as another in the
 * same replication history gets at least the other's data epoch. Data from Valkey's files have no
 * epoch. They could otherwise beat a second node by offset and lose to a third by epoch, and the
 * nodes would disagree on who has the newest data. */
static void complete_epochs(struct copy *copies, size_t count)
{
    for (struct copy *copy = copies; copy < copies + count; copy++) {
        struct position *its = &copy->position;
        if (!its->exists || its->is_offset_only) continue;
        for (const struct copy *other = copies; other < copies + count; other++) {
            const struct position *passed = &other->position;
            if (!passed->exists || passed->is_offset_only || passed->offset > its->offset) continue;
            if (memcmp(its->history_id, passed->history_id, sizeof(its->history_id)) != 0) continue;
            if (data_epoch_compare(&its->epoch, &passed->epoch) >= 0) continue;
            COVERAGE_MARK("copy-has-passed-unrecorded-epoch", passed->offset < its->offset);
            its->epoch = passed->epoch;
        }
    }
}

struct copy *copies_create(const struct cluster *cluster, size_t *count)
{
    *count = 0;
    PEERS_EACH(cluster, peer) *count += is_in_shard(cluster, peer);
    struct copy *copies = memory_alloc_zero(*count * sizeof(*copies)), *next = copies;
    ensure(cluster->peers[0] == cluster->me);
    PEERS_EACH(cluster, peer)
    if (is_in_shard(cluster, peer)) *next++ = describe(cluster, peer, copies);
    complete_epochs(copies, *count);
    return copies;
}

/* Tells the other nodes of the shard whether this node uses persistence, and records in nodes.conf
 * whether any of them does. A primary without persistence often has a replica that uses it, and
 * must know that even while the replica is down. */
void copies_note_files(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    uint8_t mine = cluster->options.keeps_files ? FILES_KEPT : FILES_NONE;
    bool others_keep_files = false;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !is_in_shard(cluster, peer)) continue;
        struct election_peer *its = &peer->election;
        others_keep_files |=
            its->files == FILES_UNKNOWN ? lineage->others_keep_files : its->files == FILES_KEPT;
        if (!peer_is_heard(peer) || !peer->is_eir) continue;
        if (its->files_told != mine) position_send(cluster, peer, POSITION_NOTICE, false);
        its->files_told = mine;
    }
    if (lineage->others_keep_files != others_keep_files) cluster_save_later(cluster);
    lineage->others_keep_files = others_keep_files;
}
