/* Lineage: an owner of slots that starts without its data must not destroy the shard.
 *
 * A primary without persistence that crashes and is restarted by its supervisor within the node
 * timeout comes back empty, is still the owner of its slots, and every replica would sync from it
 * and drop the only copies there are. So the node keeps a record of its data (replication id,
 * offset, whether there were any keys) in nodes.conf, and holds what it has loaded against it
 * before it serves. If data are missing it serves nothing, feeds no replica, shows PAUSED (which
 * releases the voters' promises), and asks the replica that has most to take over.
 *
 *   a primary that it deposed
 *     is not heard              -> waits for it as for a replica: it will follow, and has data
 *   no replicas are known       -> there is nothing better: serves what it has
 *   every replica was heard,
 *     and none has more         -> the same
 *   an Eir replica has more     -> EIR_LINEAGE to the best one: it stands by force
 *   only Valkey replicas have   -> plays dead (sends no PING and no PONG): a Valkey replica takes
 *                                  over only from a failed primary
 *   a replica is not heard      -> waits for it: it may hold the only copy. An operator decides
 *                                  otherwise by ORDER_SERVE_EMPTY, or by forgetting the replica
 *
 * If the data are gone from every node, the first two rows serve an empty shard, as the releases
 * do: a cluster without persistence comes back by itself. A named member in consensus mode waits
 * for ORDER_SERVE_EMPTY instead, like a successor (group/loss.c), unless the cluster is a cache.
 * A cache also waits for no replica longer than LOSS_PATIENCE_MS.
 *
 * An owner that finds its data no older than the record may still be behind: the record is, and
 * what it wrote after its last snapshot is on its replicas alone. So every owner that restarts
 * looks for an heir, but as long as nothing is known to be missing it waits for replicas that it
 * does not hear for UNSURE_MS only, and a little longer than a node timeout if they are connected.
 *
 * The record itself may be out of date: after a power loss, which also takes the end of an AOF, and
 * after a crash while it was being saved. So nodes.conf names the boot of the machine until the
 * owner stops cleanly, and an owner that finds another boot there waits for all its replicas.
 *
 * The record is a lower bound, written when it starts to matter (first keys, another id, epoch or
 * role, the first write after a snapshot) and every half minute while the offset moves. An owner
 * that has loaded an older snapshot is behind its record: it has lost writes that a replica may
 * still have, so it waits for it, too. Keys without a replication id (loaded from an append log
 * alone) are taken as whole: nothing says otherwise. */
#include "base/number.h"
#include "cluster/state/rules.h"

#define RECORD_MS      30000
#define WRONG_MS       1000 /* a record that is wrong, not only old, waits no longer */
#define ASK_MS         500  /* before the next one is asked, or the same again */
#define LOOK_MS        100
#define LOOK_UNSURE_MS 10   /* each of these is a delay of a plain restart */
#define UNSURE_MS      2000 /* links are up within milliseconds; a dead replica holds nobody up */
#define MUTE_MS        1000 /* an Eir replica may still be about to connect */
#define BOOT_IN_DOUBT  1    /* equals no boot id, so the doubt outlasts another restart */

static const char why_unchecked[] = "This node has not loaded its data yet";
static const char why_unsure[] = "This node has restarted and is checking whether a replica has "
                                 "newer data";
static const char why_unclean[] = "This node did not shut down cleanly or was downgraded, and "
                                  "waits for every replica, since one may have newer data. If one "
                                  "is gone for good, run CLUSTER SERVE-EMPTY";
static const char why_lost[] = "Some or all data of this node's slots are missing; it waits for a "
                               "replica to take over. If none can, run CLUSTER SERVE-EMPTY";

const char lineage_why_known_loss[] = "Data of this shard are lost on all its nodes. To serve "
                                      "its slots without them, run CLUSTER SERVE-EMPTY here";

static bool id_is_none(const char id[40])
{
    return id[0] == 0;
}

enum lineage_verdict lineage_judge(const struct lineage_record *record,
                                   const struct lineage_record *data)
{
    if (!record->has_keys) return LINEAGE_INTACT; /* there was nothing to lose */
    if (!data->has_keys) return LINEAGE_EMPTY;
    if (id_is_none(data->replication_id)) return LINEAGE_INTACT;
    if (data_epoch_compare(&data->epoch, &record->epoch) < 0) return LINEAGE_BEHIND;
    return data->offset < record->offset ? LINEAGE_BEHIND : LINEAGE_INTACT;
}

static struct lineage_record data_at_hand(const struct cluster *cluster)
{
    struct lineage_record data = { .offset = cluster->facts.offset,
                                   .has_keys = cluster->facts.has_keys };
    data.epoch.config_epoch = cluster->facts.epoch.config_epoch;
    data.epoch.restart_ms = cluster->facts.epoch.restart_ms;
    memcpy(data.replication_id, cluster->facts.replication_id, sizeof(data.replication_id));
    ensure(cluster->magic == CLUSTER_MAGIC);
    return data;
}

static void record(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(!cluster->shown.is_data_lost); /* the record of what is lost is all that is left of it */
    lineage->record = data_at_hand(cluster);
    lineage->recorded_ms = cluster->now_ms;
    lineage->is_record_of_replica = false;
    lineage->boot_id = cluster->options.boot_id;
    cluster_save_later(cluster);
}

/* What must not wait for the next half minute. */
static bool record_is_wrong(const struct lineage_record *record, const struct lineage_record *data)
{
    if (record->has_keys != data->has_keys) return true;
    if (record->offset > data->offset) return true;
    if (!data_epoch_equal(&record->epoch, &data->epoch)) return true;
    ensure(sizeof(record->replication_id) == 40);
    return memcmp(record->replication_id, data->replication_id, 40) != 0;
}

static void keep_record(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    struct lineage_record data = data_at_hand(cluster);
    if (!cluster->shown.is_data_checked || cluster->shown.is_data_lost || cluster->facts.is_loading)
        return;
    bool is_wrong = record_is_wrong(&lineage->record, &data);
    if (!is_wrong && data.offset == lineage->record.offset) return;
    time_ms due_ms = lineage->recorded_ms + (is_wrong ? WRONG_MS : RECORD_MS);
    if (due_ms <= cluster->now_ms) {
        record(cluster);
        return;
    }
    ensure(due_ms > cluster->now_ms);
    cluster_deadline_set(cluster, DEADLINE_LINEAGE, due_ms);
}

/* --- loss --- */

static void serve_again(struct cluster *cluster, const char *why)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(cluster->shown.is_data_lost);
    cluster->shown.is_data_lost = false;
    cluster->shown.is_mute = false;
    cluster_emit(cluster,
                 lineage->is_unsure ? EVENT_RESTART_SERVES : EVENT_RESTART_SERVES_WITH_LOSS,
                 .cause = why);
    lineage->is_unsure = lineage->is_loss_known = false;
    /* Above every earlier restart that is known, whatever the clock says. */
    uint64_t known_ms = MAX(lineage->record.epoch.restart_ms, cluster->facts.epoch.restart_ms);
    lineage->restart_ms = MAX((uint64_t)cluster->wall_ms, known_ms + 1);
    position_reports_clear(cluster);
    record(cluster);
    lease_restart(cluster); /* voters saw us paused */
    cluster_changed(cluster);
}

/* What the walk over my replicas found. */
struct heirs {
    unsigned known;
    unsigned unheard;  /* not connected, or silent in this run */
    unsigned silent;   /* of those, connected */
    bool has_silent;  /* one of the unheard is connected, or was during this check */
    unsigned classic;  /* Valkey replicas that have more than I */
    struct peer *best; /* the Eir replica that has most, more than I */
    const struct peer *absent; /* one of the unheard */
};

static bool is_heard(const struct peer *replica)
{
    return peer_is_connected(replica) && peer_is_healthy(replica) && replica->answered_ms > 0;
}

/* A node of my shard that does not follow me yet: the primary whose slots I took over, dead then or
 * not heard since, or a replica that still shows it as its own. It has data. Once heard it must
 * become my replica soon; while it is not heard it counts as any replica that is away. */
static bool is_astray(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == cluster->me || peer->primary == cluster->me || peer->slot_count > 0) return false;
    if (!peers_share_shard(peer, cluster->me) || peer->flags & NODE_HANDSHAKE) return false;
    return !is_heard(peer) || cluster->now_ms - cluster->lineage.lost_ms < UNSURE_MS;
}

/* A replica that is still loading its data answers PINGs, but not this. */
static bool has_reported(const struct cluster *cluster, const struct peer *replica)
{
    if (!is_heard(replica)) return false;
    return !position_is_spoken_by(replica) || position_report_find(cluster, replica) != NULL;
}

static bool has_more(const struct cluster *cluster, const struct peer *replica)
{
    struct position mine = position_of_me(cluster);
    if (cluster->lineage.loaded_offset > 0) mine.offset = cluster->lineage.loaded_offset;
    struct position theirs = position_of(cluster, replica);
    /* Keys that this shard never wrote were put here by an operator, who restores a backup. */
    bool is_unrelated = memcmp(mine.history_id, theirs.history_id, sizeof(mine.history_id)) != 0;
    bool is_restored = is_unrelated && (!mine.exists || mine.epoch.config_epoch == 0);
    if (is_restored && mine.has_keys && !theirs.has_keys) return false;
    return position_compare(&theirs, &mine) > 0;
}

static bool has_restarted(const struct cluster *cluster, const struct peer *replica)
{
    const struct position_report *report = position_report_find(cluster, replica);
    return report != NULL && !report->is_eligible;
}

/* Who was asked in vain stands behind the others. */
static bool is_better_successor(const struct cluster *cluster, const struct peer *peer,
                                const struct peer *best)
{
    const struct lineage *lineage = &cluster->lineage;
    /* A new epoch shows that the one who was asked is in an election, which may take several tries.
     * A replica with less data must not overtake it meanwhile. */
    const struct peer *asked = node_id_equal(&peer->id, &lineage->asked) ? peer : best;
    bool is_standing = asked != NULL && (asked->eir_flags & EIR_STANDING);
    /* One that has restarted may lack confirmed writes, so it lets the other end a shutdown. */
    const struct peer *rival = asked == peer ? best : peer;
    bool is_rival_unsure = rival != NULL && has_restarted(cluster, rival);
    bool is_trying =
        (cluster->current_epoch > lineage->chosen_epoch || is_standing || is_rival_unsure) &&
        cluster->now_ms - lineage->chosen_ms < cluster->options.manual_failover_timeout_ms;
    bool is_stale = cluster->now_ms - lineage->asked_ms >= ASK_MS && !is_trying;
    if (best == NULL || (is_stale && node_id_equal(&best->id, &lineage->asked))) return true;
    if (is_stale && node_id_equal(&peer->id, &lineage->asked)) return false;
    struct position its = position_of(cluster, peer);
    struct position bests = position_of(cluster, best);
    if (its.has_diverged != bests.has_diverged) return bests.has_diverged;
    return position_compare(&its, &bests) > 0;
}

static struct heirs find_heirs(const struct cluster *cluster)
{
    struct heirs heirs = { 0 };
    PEERS_EACH(cluster, peer)
    {
        if (is_astray(cluster, peer)) {
            heirs.known++;
            heirs.unheard++;
            heirs.absent = peer;
        }
        if (peer->primary != cluster->me) continue;
        heirs.known++;
        if (!has_reported(cluster, peer)) {
            heirs.unheard++;
            heirs.absent = peer;
            if (peer_is_connected(peer)) heirs.silent++;
            heirs.has_silent |= peer_is_connected(peer) || peer->election.was_silent;
            continue;
        }
        if (!has_more(cluster, peer)) continue;
        if (!peer->is_eir)
            heirs.classic++;
        else if (is_better_successor(cluster, peer, heirs.best))
            heirs.best = peer;
    }
    ensure(heirs.unheard <= heirs.known);
    return heirs;
}

static void ask_for_positions(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    if (cluster->now_ms - lineage->questioned_ms < LOOK_MS) return;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != cluster->me || !is_heard(peer) || has_reported(cluster, peer))
            continue;
        position_send(cluster, peer, POSITION_QUESTION, false);
        lineage->questioned_ms = cluster->now_ms;
    }
}

static void ask(struct cluster *cluster, struct peer *replica)
{
    struct lineage *lineage = &cluster->lineage;
    struct eir_offset request = { .primary = cluster->me->id };
    if (position_exists(cluster)) request.offset = cluster->facts.offset;
    struct buffer payload;
    ensure(replica->primary == cluster->me);
    if (!node_id_equal(&lineage->asked, &replica->id)) {
        lineage->chosen_ms = cluster->now_ms;
        lineage->chosen_epoch = cluster->current_epoch;
    }
    lineage->asked = replica->id;
    lineage->asked_incarnation = replica->incarnation;
    lineage->asked_ms = cluster->now_ms;
    cluster_emit(cluster, EVENT_RESTART_ASKS_REPLICA, .node = event_peer(replica),
                 .offset = (int64_t)position_of(cluster, replica).offset);
    buffer_init(&payload);
    eir_offset_write(&request, &payload);
    send_eir(cluster, replica, EIR_LINEAGE, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* Once for each check, and not for a replica that merely connects a moment later. */
static void log_absent_replica(struct cluster *cluster, const struct peer *replica)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(replica != NULL);
    if (lineage->is_absence_logged || cluster->now_ms - lineage->lost_ms < UNSURE_MS) return;
    lineage->is_absence_logged = true;
    cluster_emit(cluster, EVENT_RESTART_AWAITS_REPLICA, .node = event_peer(replica));
}

/* A replica has not been asked in vain if it has restarted since, or if nobody could have won. */
static void forget_void_request(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    const struct peer *asked = peers_find(cluster, &lineage->asked);
    if (asked == NULL) return;
    if (asked->incarnation != lineage->asked_incarnation || !cluster->mode->can_resume(cluster))
        lineage->asked = (struct node_id){ { 0 } };
}

static bool is_out_of_patience(const struct cluster *cluster)
{
    time_ms waited_ms = cluster->now_ms - cluster->lineage.lost_ms;
    return cluster->terms.accepts_loss && waited_ms >= LOSS_PATIENCE_MS;
}

static bool needs_consent(const struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    const struct lineage_record *record = &cluster->lineage.record;
    /* Files that are as new as the record are no loss: their keys have expired. */
    bool is_behind = !facts->has_synced || facts->offset < record->offset;
    return record->has_keys && !facts->has_keys && is_behind &&
           cluster->options.member_name[0] != 0 && cluster->mode->kind == MODE_CONSENSUS &&
           !cluster->terms.accepts_loss;
}

/* True if the data at hand are the best that the shard will ever have. */
static bool settle_for_own_data(struct cluster *cluster, const struct heirs *heirs)
{
    struct lineage *lineage = &cluster->lineage;
    bool gives_up = is_out_of_patience(cluster);
    bool is_best = heirs->best == NULL && heirs->classic == 0 && (heirs->unheard == 0 || gives_up);
    bool was_known = lineage->is_loss_known, must_wait = is_best && needs_consent(cluster);
    /* Without a quorum this node may not know all its replicas, nor that it is a cache. */
    lineage->is_loss_known = must_wait && cluster->mode->can_resume(cluster);
    if (lineage->is_loss_known != was_known) cluster_changed(cluster);
    if (lineage->is_loss_known && !was_known)
        cluster_emit(cluster, EVENT_LOSS_KNOWN,
                     .slots = event_slot_set(peer_slots(cluster, cluster->me)),
                     .cause = "this node has restarted without them, and no replica has any");
    if (must_wait)
        cluster_deadline_set(cluster, DEADLINE_LINEAGE, cluster->now_ms + LOOK_MS);
    else if (is_best && heirs->unheard > 0)
        serve_again(cluster, "cluster-accept-loss is yes, and a replica is away for a minute");
    else if (is_best)
        serve_again(cluster,
                    heirs->known == 0 ? "this shard has no replicas" : "no replica has newer data");
    return is_best;
}

static void note_silent_replicas(struct cluster *cluster)
{
    cluster->lineage.silent_ms = cluster->now_ms;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary == cluster->me && peer_is_connected(peer) && !has_reported(cluster, peer))
            peer->election.was_silent = true;
    }
}

static void look_for_heir(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    if (peer_needs_in_sync(cluster->me)) { /* group/recovery.c decides */
        lineage->is_loss_known = false;
        cluster_deadline_set(cluster, DEADLINE_LINEAGE, cluster->now_ms + LOOK_MS);
        return;
    }
    forget_void_request(cluster);
    struct heirs heirs = find_heirs(cluster);
    ensure(cluster->shown.is_data_lost);
    /* Replicas that return together with the voters must still be heard. */
    if (!cluster->mode->can_resume(cluster)) lineage->lost_ms = cluster->now_ms;
    if (settle_for_own_data(cluster, &heirs)) return;
    /* Somebody is there and does not answer: it may take me for a copy of the process that it knew,
     * until that one has been silent for a node timeout (gossip/duplicate_id.c). Its links end at
     * that very moment, so it is remembered. */
    time_ms patience_ms = UNSURE_MS;
    if (heirs.silent > 0) note_silent_replicas(cluster);
    if (heirs.has_silent)
        patience_ms = MAX(patience_ms, cluster->options.node_timeout_ms * 5 / 4 + LOOK_MS);
    bool is_tired = lineage->is_unsure && cluster->now_ms - lineage->lost_ms >= patience_ms;
    if (is_tired && lineage->boot_id != BOOT_IN_DOUBT && heirs.best == NULL && heirs.classic == 0) {
        serve_again(cluster, "no reachable replica has newer data");
        return;
    }
    cluster_deadline_set(cluster, DEADLINE_LINEAGE,
                         cluster->now_ms + (lineage->is_unsure ? LOOK_UNSURE_MS : LOOK_MS));
    ask_for_positions(cluster);
    /* The first replica to answer need not be the best. The others are waited for briefly if they
     * cannot be reached, and longer if one is connected or the first may hold an older history. */
    bool is_attached = heirs.best != NULL && position_of(cluster, heirs.best).is_attached;
    time_ms quiet_ms = cluster->now_ms - MAX(lineage->lost_ms, lineage->silent_ms);
    bool are_all_in = heirs.unheard == 0 || (is_attached && quiet_ms >= ASK_MS) ||
                      cluster->now_ms - lineage->lost_ms >= patience_ms;
    /* If it has restarted like me, a confirmed write may be left on the absent replica alone. */
    bool may_lack = !lineage->is_unsure || lineage->boot_id == BOOT_IN_DOUBT;
    bool has_no_heir = heirs.best == NULL ? heirs.classic == 0 : has_restarted(cluster, heirs.best);
    /* A mute node sends no PING, so it would never hear a replica that has returned or upgraded. */
    if (heirs.classic == 0 && heirs.absent != NULL &&
        (heirs.absent->is_eir || peer_is_failed(heirs.absent)))
        cluster->shown.is_mute = false;
    if (may_lack && heirs.unheard > 0 && has_no_heir && !is_out_of_patience(cluster)) {
        log_absent_replica(cluster, heirs.absent);
        return;
    }
    if (heirs.has_silent && has_no_heir) log_absent_replica(cluster, heirs.absent);
    bool may_ask = are_all_in && cluster->now_ms - lineage->asked_ms >= ASK_MS;
    if (heirs.best != NULL) {
        cluster->shown.is_mute = false; /* it has been upgraded, and needs to hear this node */
        if (may_ask) ask(cluster, heirs.best);
        return;
    }
    bool is_late = cluster->now_ms - lineage->lost_ms >= MUTE_MS;
    if (heirs.classic == 0 || !is_late || cluster->shown.is_mute) return;
    cluster->shown.is_mute = true;
    cluster_emit(cluster, EVENT_RESTART_AWAITS_VALKEY);
}

static void begin_loss(struct cluster *cluster, bool is_unsure)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(!cluster->shown.is_data_lost);
    lineage->is_unsure = is_unsure;
    cluster->shown.is_data_lost = true;
    lineage->is_absence_logged = false;
    lineage->silent_ms = 0;
    PEERS_EACH(cluster, peer) peer->election.was_silent = false;
    lineage->lost_ms = cluster->now_ms;
    lineage->asked_ms = cluster->now_ms - ASK_MS;
    lineage->questioned_ms = cluster->now_ms - LOOK_MS;
    position_reports_clear(cluster);
}

static void check(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    struct lineage_record data = data_at_hand(cluster);
    /* Deleting expired and stray keys after the load has moved the offset, under a new id. */
    if (cluster->facts.fork_offset > 0 && cluster->facts.fork_offset < data.offset)
        data.offset = lineage->loaded_offset = cluster->facts.fork_offset;
    enum lineage_verdict verdict = lineage_judge(&lineage->record, &data);
    ensure(!cluster->shown.is_data_checked);
    cluster->shown.is_data_checked = true;
    cluster_changed(cluster);
    if (!peer_is_owner(cluster->me)) return; /* a replica syncs; who owns nothing loses nothing */
    if (IS_PLANTED(cluster, PLANT_EMPTY_RESTART_ALLOWED)) return;
    bool is_foreign = cluster->facts.has_synced && !position_exists(cluster);
    if (is_foreign && lineage->record.has_keys) verdict = LINEAGE_BEHIND;
    begin_loss(cluster, !cluster->facts.lost_lineage && verdict == LINEAGE_INTACT);
    if (!lineage->is_unsure)
        cluster_emit(cluster, EVENT_RESTART_DATA_MISSING, .offset = (int64_t)data.offset,
                     .cause = data.has_keys ? "" : " and has no keys",
                     .other_offset = (int64_t)lineage->record.offset);
    else if (lineage->boot_id == BOOT_IN_DOUBT && find_heirs(cluster).known > 0)
        cluster_emit(cluster, EVENT_RESTART_UNCLEAN);
    else if (cluster->me->replica_count > 0)
        cluster_emit(cluster, EVENT_RESTART_CHECK_STARTED);
    if (lineage->is_boot_unsaved) cluster_save_now(cluster, SAVE_AND_WAIT);
    look_for_heir(cluster);
}

/* --- hooks --- */

/* `saved` is the boot id in nodes.conf. */
static bool may_lack_writes(const struct cluster_options *options, uint64_t saved)
{
    if (saved == BOOT_IN_DOUBT) return true;
    if (saved == 0 || options->boot_id == 0) return false;
    if (saved != options->boot_id) return !options->syncs_every_write;
    return options->has_interrupted_record;
}

void lineage_init(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    struct lineage kept = *lineage;
    *lineage = (struct lineage){ .record = kept.record, .boot_id = cluster->options.boot_id };
    if (peer_is_owner(cluster->me) && may_lack_writes(&cluster->options, kept.boot_id))
        lineage->boot_id = BOOT_IN_DOUBT;
    lineage->is_boot_unsaved = lineage->boot_id != kept.boot_id;
    /* Even without a record: the first writes may be on the replicas and nowhere else. */
    cluster->shown.is_data_checked = !peer_is_owner(cluster->me) || IS_CLASSIC(cluster);
    lineage->recorded_ms = cluster->now_ms - WRONG_MS; /* the first keys are recorded at once */
    cluster->shown.is_data_lost = cluster->shown.is_mute = false;
}

void lineage_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    ensure(before != NULL);
    if (IS_CLASSIC(cluster)) return;
    if (!cluster->shown.is_data_checked && !cluster->facts.is_loading) check(cluster);
    /* From now on the snapshot is behind the record, and a restart from it waits for replicas. */
    bool has_passed_snapshot =
        cluster->facts.unsaved_since != 0 && cluster->facts.unsaved_since != before->unsaved_since;
    /* It may have passed the snapshot as a replica, by a change that left the offset as it was. */
    has_passed_snapshot |= cluster->lineage.is_record_of_replica && cluster->facts.unsaved_since &&
                           cluster->facts.offset > cluster->lineage.record.offset;
    bool is_kept = cluster->shown.is_data_checked && !cluster->shown.is_data_lost;
    if (has_passed_snapshot && is_kept && peer_is_owner(cluster->me)) {
        record(cluster);
        if (find_heirs(cluster).known > 0) cluster_save_now(cluster, SAVE_WITH_MARKER);
    }
    keep_record(cluster);
}

void lineage_on_deadline(struct cluster *cluster)
{
    ensure(cluster->shown.is_data_checked);
    if (cluster->shown.is_data_lost) look_for_heir(cluster);
    keep_record(cluster);
}

static void on_position(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message)
{
    struct eir_position told;
    if (eir_position_read(message->payload, &told) || !position_is_spoken_by(sender)) return;
    if (!node_id_equal(&told.primary, &peer_shard_primary(cluster->me)->id)) return;
    bool is_question = told.purpose == POSITION_QUESTION && sender == cluster->me->primary;
    bool has_streamed = cluster->facts.link_active_ms > 0; /* in this run: see has_restarted */
    if (is_question && cluster->positions.has_facts)
        position_send(cluster, sender, POSITION_ANSWER, has_streamed);
    if (told.purpose != POSITION_ANSWER || !cluster->shown.is_data_lost) return;
    ensure(sender != cluster->me);
    struct position_report report = { sender, told.position, told.is_eligible };
    position_report_put(cluster, &report);
    look_for_heir(cluster);
}

/* My primary has lost its data and asks me, who has more, to take over. */
static void on_request(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message)
{
    struct eir_offset request;
    if (eir_offset_read(message->payload, &request)) return;
    if (sender != cluster->me->primary || !node_id_equal(&request.primary, &sender->id)) return;
    if (!position_exists(cluster)) return;
    if (peer_needs_in_sync(cluster->me)) return; /* it has asked by older metadata */
    /* A primary that knows positions has compared them. */
    if (!position_is_spoken_by(sender) && position_offset_shown(cluster) <= request.offset) return;
    if (election_is_standing(cluster)) return;
    cluster_emit(cluster, EVENT_PRIMARY_LOST_DATA, .node = event_peer(sender),
                 .offset = (int64_t)cluster->facts.offset, .other_offset = (int64_t)request.offset);
    election_start_manual(cluster, ELECTION_FORCED, TAKEOVER_LOST_DATA,
                          cluster->now_ms + cluster->options.manual_failover_timeout_ms);
}

void lineage_on_eir(struct cluster *cluster, struct peer *sender,
                    const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_EIR);
    if (message->eir_type == EIR_POSITION) on_position(cluster, sender, message);
    if (message->eir_type == EIR_LINEAGE) on_request(cluster, sender, message);
}

void lineage_on_role_changed(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(cluster->me != NULL);
    bool is_check_due = cluster->shown.is_data_lost || !cluster->shown.is_data_checked;
    if (is_check_due && peer_is_owner(cluster->me)) return;
    if (cluster->shown.is_data_lost) {
        cluster_emit(cluster, EVENT_RESTART_REPLACED);
        cluster_changed(cluster);
    }
    cluster->shown.is_data_lost = false;
    lineage->is_unsure = lineage->is_loss_known = false;
    cluster->shown.is_mute = false;
    cluster->shown.is_data_checked = true;
    lineage->restart_ms = 0;
    /* What was recorded was an owner's. A replica's data are its primary's: the next facts tell. */
    lineage->boot_id = cluster->options.boot_id;
    if (cluster->facts.is_loading)
        lineage->record = (struct lineage_record){ 0 };
    else
        record(cluster);
    lineage->is_record_of_replica = peer_is_owner(cluster->me);
}

void lineage_on_slots_restored(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    if (IS_CLASSIC(cluster) || cluster->shown.is_data_lost || !peer_has_slots(cluster->me))
        return;
    ensure(cluster->shown.is_data_checked); /* nothing was to be checked: it owned no slots */
    lineage->loaded_offset = 0;
    begin_loss(cluster, false);
    cluster_changed(cluster);
    look_for_heir(cluster);
}

void lineage_check_again(struct cluster *cluster)
{
    if (cluster->shown.is_data_lost || !peer_is_owner(cluster->me)) return;
    cluster_changed(cluster);
    cluster->shown.is_data_checked = cluster->positions.has_facts;
    if (!cluster->shown.is_data_checked) return; /* the check follows the load */
    cluster->lineage.loaded_offset = 0;
    begin_loss(cluster, position_exists(cluster) && cluster->facts.has_keys);
    cluster_deadline_set(cluster, DEADLINE_LINEAGE, cluster->now_ms);
}

void lineage_on_slots_committed(struct cluster *cluster)
{
    cluster->lineage.boot_id = BOOT_IN_DOUBT;
    lineage_check_again(cluster);
}

void lineage_await_replicas(struct cluster *cluster)
{
    ensure(!cluster->shown.is_data_checked);
    cluster->lineage.boot_id = BOOT_IN_DOUBT;
    cluster->lineage.is_boot_unsaved = true;
}

void lineage_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_removed);
    if (cluster->shown.is_data_lost) {
        cluster_deadline_set(cluster, DEADLINE_LINEAGE, cluster->now_ms + 1);
    }
}

void lineage_end_check(struct cluster *cluster, const char *why)
{
    if (cluster->shown.is_data_lost) serve_again(cluster, why);
}

void lineage_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer)
{
    ensure(answer != NULL);
    *answer = (struct cluster_answer){ .text = "OK" };
    if (!cluster->shown.is_data_lost) {
        *answer = (struct cluster_answer){ .is_error = true,
                                           .text = "ERR This node serves its slots already" };
        return;
    }
    serve_again(cluster, "CLUSTER SERVE-EMPTY was run");
}

bool lineage_serves(const struct cluster *cluster, const char **why_not)
{
    const struct lineage *lineage = &cluster->lineage;
    ensure(why_not != NULL);
    if (lineage->is_loss_known)
        *why_not = lineage_why_known_loss;
    else if (lineage->is_unsure && lineage->boot_id == BOOT_IN_DOUBT)
        *why_not = why_unclean;
    else if (cluster->shown.is_data_lost)
        *why_not = lineage->is_unsure ? why_unsure : why_lost;
    else if (!cluster->shown.is_data_checked && peer_is_owner(cluster->me))
        *why_not = why_unchecked;
    else
        return true;
    return false;
}

/* --- nodes.conf --- */

bool lineage_note_clean_stop(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(cluster->magic == CLUSTER_MAGIC);
    if (lineage->boot_id <= BOOT_IN_DOUBT || !peer_is_owner(cluster->me)) return false;
    lineage->boot_id = 0;
    return true;
}

void lineage_write_boot(const struct cluster *cluster, struct buffer *into)
{
    uint64_t boot_id = cluster->lineage.boot_id;
    if (boot_id != 0) buffer_printf(into, "%llu", (unsigned long long)boot_id);
}

bool lineage_read_boot(struct cluster *cluster, struct bytes text)
{
    return number_parse_unsigned(text, &cluster->lineage.boot_id);
}

void lineage_write_record(const struct cluster *cluster, struct buffer *into)
{
    const struct lineage_record *record = &cluster->lineage.record;
    if (!record->has_keys && record->offset == 0) return;
    char id[40];
    memset(id, '0', sizeof(id));
    if (!id_is_none(record->replication_id)) memcpy(id, record->replication_id, sizeof(id));
    ensure(id[0] != 0);
    buffer_printf(into, "%.40s:%llu:%d", id, (unsigned long long)record->offset,
                  record->has_keys ? 1 : 0);
}

bool lineage_read_record(struct cluster *cluster, struct bytes text)
{
    struct lineage_record *record = &cluster->lineage.record;
    struct node_id id;
    ensure(!record->has_keys);
    if (text.size < 44 || text.data[40] != ':' || text.data[text.size - 2] != ':') return false;
    if (!node_id_parse(bytes_of(text.data, 40), &id)) return false;
    struct bytes offset = bytes_of(text.data + 41, text.size - 43);
    if (!number_parse_unsigned(offset, &record->offset)) return false;
    char has_keys = text.data[text.size - 1];
    if (has_keys != '0' && has_keys != '1') return false;
    memcpy(record->replication_id, id.hex, 40);
    record->has_keys = has_keys == '1';
    return true;
}

void lineage_write_epoch(const struct cluster *cluster, struct buffer *into)
{
    const struct data_epoch *epoch = &cluster->lineage.record.epoch;
    char text[DATA_EPOCH_TEXT_MAX];
    ensure(epoch->shard_id[0] == 0); /* a value has no space in it */
    if (data_epoch_is_known(epoch)) buffer_append(into, data_epoch_print(epoch, text));
}

bool lineage_read_epoch(struct cluster *cluster, struct bytes text)
{
    return data_epoch_parse(text, &cluster->lineage.record.epoch);
}
