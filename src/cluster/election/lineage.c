/* Lineage: what nodes.conf records of a node's data, and the check of a restarted owner against it.
 *
 * A primary without persistence that crashes and is restarted by its supervisor within the node
 * timeout comes back empty, is still the owner of its slots, and every replica would sync from it
 * and drop the only copies there are. So the node keeps a record of its data (replication id,
 * offset, whether there were any keys) in nodes.conf, and holds what it has loaded against it.
 * Until the recovery has decided (recovery_rules.c) it serves nothing, feeds no replica, and shows
 * PAUSED, which releases the voters' promises.
 *
 * The record itself may be out of date: after a power loss, which also takes the end of an AOF, and
 * after a crash while it was being saved. So nodes.conf names the boot of the machine until the
 * owner stops cleanly, and the copy of an owner that finds another boot there is not complete.
 *
 * The record is a lower bound, written when it starts to matter (first keys, another id, epoch or
 * role, the first write after a snapshot) and every half minute while the offset moves. An owner
 * that has loaded an older snapshot is behind its record: it has lost writes that a replica may
 * still have. Keys without a replication id (loaded from an AOF alone) are
 * taken as whole: nothing says otherwise. */
#include "base/number.h"
#include "cluster/state/rules.h"

#define RECORD_MS      30000
#define WRONG_MS       1000 /* a record that is wrong, not only old, waits no longer */
#define BOOT_IN_DOUBT  1    /* equals no boot id, so the doubt outlasts another restart */
#define BOOT_REPLACED  UINT64_MAX /* the same, where a replica may have been promoted */
#define GAP_MIN_MS     1000
#define DELAYED_MS     1000 /* messages that were held up have all arrived by then */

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
    return memcmp(record->replication_id, data->replication_id, 40) != 0;
}

static void keep_record(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    struct lineage_record data = data_at_hand(cluster);
    if (!cluster->shown.is_data_checked || cluster->shown.is_data_lost || cluster->facts.is_loading)
        return;
    bool is_wrong = record_is_wrong(&lineage->record, &data);
    /* Replication PINGs move the offset past a snapshot that has every write. */
    bool is_saved = cluster->options.keeps_files && !cluster->options.has_aof &&
                    cluster->facts.unsaved_since == 0;
    if (!is_wrong && (is_saved || data.offset == lineage->record.offset)) return;
    time_ms due_ms = lineage->recorded_ms + (is_wrong ? WRONG_MS : RECORD_MS);
    if (due_ms <= cluster->now_ms)
        record(cluster);
    else
        cluster_deadline_set(cluster, DEADLINE_LINEAGE, due_ms);
}

/* --- the check --- */

void lineage_end_check(struct cluster *cluster, const char *why)
{
    struct lineage *lineage = &cluster->lineage;
    if (!cluster->shown.is_data_lost) return;
    bool were_files_doubted = cluster->options.keeps_files && !lineage_is_complete(cluster);
    cluster->shown.is_data_lost = false;
    cluster->shown.is_mute = false;
    cluster_emit(cluster,
                 lineage->is_unsure ? EVENT_RESTART_SERVES : EVENT_RESTART_SERVES_WITH_LOSS,
                 .cause = why);
    lineage->is_unsure = false;
    /* Above every earlier restart that is known, whatever the clock says. */
    uint64_t known_ms = MAX(lineage->record.epoch.restart_ms, cluster->facts.epoch.restart_ms);
    lineage->restart_ms = MAX((uint64_t)cluster->wall_ms, known_ms + 1);
    position_reports_clear(cluster);
    record(cluster);
    /* The doubt leaves nodes.conf before the first write. Otherwise a crash would bring it back,
     * and the shard would wait for absent replicas although these files have every write. */
    if (were_files_doubted) cluster_save_now(cluster, SAVE_BEFORE_REPLY);
    lease_restart(cluster); /* voters saw us paused */
    cluster_changed(cluster);
}

static bool is_boot_in_doubt(uint64_t boot_id)
{
    return boot_id == BOOT_IN_DOUBT || boot_id == BOOT_REPLACED;
}

bool lineage_is_complete(const struct cluster *cluster)
{
    return cluster->lineage.is_unsure && !is_boot_in_doubt(cluster->lineage.boot_id);
}

void lineage_doubt(struct cluster *cluster)
{
    if (is_boot_in_doubt(cluster->lineage.boot_id)) return;
    cluster->lineage.boot_id = BOOT_IN_DOUBT;
    cluster_save_later(cluster);
}

bool lineage_may_be_replaced(const struct cluster *cluster)
{
    return cluster->lineage.boot_id == BOOT_REPLACED;
}

/* Files that are as new as the record are no loss even without keys: those have expired. */
bool lineage_is_ahead_of(const struct cluster *cluster, const struct position *position)
{
    const struct lineage *lineage = &cluster->lineage;
    return cluster->shown.is_data_lost && !lineage->is_unsure && lineage->record.has_keys &&
           (!position->exists || position->offset < lineage->record.offset);
}

struct position lineage_position(const struct cluster *cluster)
{
    struct position position = position_of_me(cluster);
    if (cluster->shown.is_data_lost && cluster->lineage.loaded_offset > 0)
        position.offset = cluster->lineage.loaded_offset;
    return position;
}

static void begin_loss(struct cluster *cluster, bool is_unsure)
{
    ensure(!cluster->shown.is_data_lost);
    cluster->lineage.is_unsure = is_unsure;
    cluster->shown.is_data_lost = true;
    position_reports_clear(cluster);
    cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms); /* for the recovery */
}

/* A former primary of this shard counts too: it will follow, and has data. */
static bool has_other_copies(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    if (peer != cluster->me && peers_share_shard(peer, cluster->me)) return true;
    return cluster->me->replica_count > 0;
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
    /* The options vouch for an AOF. If there was none, only the record does, which may be old. */
    bool misses_aof =
        cluster->options.has_aof && cluster->facts.lacks_aof && !lineage->has_stopped_cleanly;
    COVERAGE_MARK("first-record-and-aof-lost",
                  misses_aof && lineage->is_boot_unsaved && !lineage->record.has_keys);
    COVERAGE_MARK("aof-tears-before-first-record",
                  cluster->facts.has_torn_aof && data.has_keys && lineage_has_record(cluster) &&
                      !lineage->record.has_keys && lineage->record.offset == 0);
    if (misses_aof) lineage_doubt(cluster);
    begin_loss(cluster, !cluster->facts.lost_lineage && verdict == LINEAGE_INTACT);
    if (!lineage->is_unsure)
        cluster_emit(cluster, EVENT_RESTART_DATA_MISSING, .offset = (int64_t)data.offset,
                     .cause = data.has_keys ? "" : " and has no keys",
                     .other_offset = (int64_t)lineage->record.offset);
    else if (!lineage_is_complete(cluster) && has_other_copies(cluster))
        cluster_emit(cluster, EVENT_RESTART_UNCLEAN);
    else if (cluster->me->replica_count > 0)
        cluster_emit(cluster, EVENT_RESTART_CHECK_STARTED);
    if (lineage->is_boot_unsaved) cluster_save_now(cluster, SAVE_AND_WAIT);
}

/* --- hooks --- */

/* `saved` is the boot id in nodes.conf. */
static bool may_lack_writes(const struct cluster_options *options, uint64_t saved)
{
    if (is_boot_in_doubt(saved)) return true;
    if (saved == 0 || options->boot_id == 0) return false;
    if (saved != options->boot_id) return !options->syncs_every_write;
    return options->has_interrupted_record;
}

void lineage_init(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    struct lineage kept = *lineage;
    *lineage = (struct lineage){ .record = kept.record,
                                 .others_keep_files = kept.others_keep_files,
                                 .start_epoch = cluster->me->config_epoch,
                                 .has_stopped_cleanly = kept.boot_id == 0,
                                 .boot_id = cluster->options.boot_id };
    lineage->has_crashed_safely =
        !lineage->has_stopped_cleanly && !may_lack_writes(&cluster->options, kept.boot_id);
    if (peer_is_owner(cluster->me) && may_lack_writes(&cluster->options, kept.boot_id))
        lineage->boot_id = kept.boot_id == BOOT_REPLACED ? BOOT_REPLACED : BOOT_IN_DOUBT;
    lineage->is_boot_unsaved = lineage->boot_id != kept.boot_id;
    /* Even without a record: the first writes may be on the replicas and nowhere else. */
    cluster->shown.is_data_checked = !peer_is_owner(cluster->me) || IS_CLASSIC(cluster);
    lineage->recorded_ms = cluster->now_ms - WRONG_MS; /* the first keys are recorded at once */
}

void lineage_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    if (IS_CLASSIC(cluster)) return;
    if (!cluster->shown.is_data_checked && !cluster->facts.is_loading) check(cluster);
    /* From now on the snapshot is behind the record, and a restart from it waits for replicas. */
    bool has_passed_snapshot =
        cluster->facts.unsaved_since != 0 && cluster->facts.unsaved_since != before->unsaved_since;
    /* It may have passed the snapshot as a replica, by a change that left the offset as it was. */
    has_passed_snapshot |= cluster->lineage.is_record_of_replica && cluster->facts.unsaved_since &&
                           cluster->facts.offset > cluster->lineage.record.offset;
    /* A record without keys says that there is nothing to lose. A shard that is emptied and filled
     * again and again comes here once in WRONG_MS, since only the loss of its keys waits. */
    has_passed_snapshot |= cluster->facts.unsaved_since && cluster->facts.has_keys &&
                           !cluster->lineage.record.has_keys;
    bool is_kept = cluster->shown.is_data_checked && !cluster->shown.is_data_lost;
    if (has_passed_snapshot && is_kept && peer_is_owner(cluster->me)) {
        record(cluster);
        if (has_other_copies(cluster)) cluster_save_now(cluster, SAVE_WITH_MARKER);
    }
    keep_record(cluster);
}

void lineage_on_deadline(struct cluster *cluster)
{
    ensure(cluster->shown.is_data_checked);
    keep_record(cluster);
}

void lineage_send_request(struct cluster *cluster, struct peer *replica)
{
    struct eir_offset request = { .primary = cluster->me->id };
    if (position_exists(cluster)) request.offset = cluster->facts.offset;
    struct buffer payload = { 0 };
    ensure(replica->primary == cluster->me);
    eir_offset_write(&request, &payload);
    send_eir(cluster, replica, EIR_LINEAGE, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* A primary gives up a replica that it has not heard for the node timeout and a second. What it has
 * sent meanwhile is read at once when the replica's pause or the partition ends. */
void lineage_on_header(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message)
{
    struct lineage *lineage = &cluster->lineage;
    if (sender != cluster->me->primary || !message->eir.is_present) return;
    time_ms gap_ms = cluster->now_ms - lineage->heard_ms;
    if (message->eir.incarnation != lineage->heard_incarnation)
        lineage->delayed_until_ms = 0;
    else if (gap_ms > MAX(cluster->options.node_timeout_ms, GAP_MIN_MS))
        lineage->delayed_until_ms = cluster->now_ms + DELAYED_MS;
    lineage->heard_incarnation = message->eir.incarnation;
    lineage->heard_ms = cluster->now_ms;
}

/* My primary has lost its data and asks me, who has more, to take over. */
void lineage_on_request(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message)
{
    struct eir_offset request;
    if (eir_offset_read(message->payload, &request)) return;
    if (sender != cluster->me->primary || !node_id_equal(&request.primary, &sender->id)) return;
    if (!position_exists(cluster)) return;
    if (peer_needs_in_sync(cluster->me)) return; /* it has asked by older metadata */
    if (election_is_standing(cluster)) return;
    /* The primary may have given this replica up since, and taken writes. If not, it asks again.
     * In consensus mode its config epoch shows that (group/promotion.c). */
    bool may_be_old = cluster->mode->kind != MODE_CONSENSUS &&
                      cluster->now_ms < cluster->lineage.delayed_until_ms;
    COVERAGE_MARK("request-to-take-over-may-be-old", may_be_old);
    if (may_be_old) return;
    cluster_emit(cluster, EVENT_PRIMARY_LOST_DATA, .node = event_peer(sender),
                 .offset = (int64_t)cluster->facts.offset, .other_offset = (int64_t)request.offset);
    election_start_recovery(cluster, message->config_epoch);
}

void lineage_on_role_changed(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    if (!IS_CLASSIC(cluster)) cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms);
    bool is_check_due = cluster->shown.is_data_lost || !cluster->shown.is_data_checked;
    if (is_check_due && peer_is_owner(cluster->me)) return;
    if (cluster->shown.is_data_lost) {
        cluster_emit(cluster, EVENT_RESTART_REPLACED);
        cluster_changed(cluster);
    }
    cluster->shown.is_data_lost = false;
    lineage->is_unsure = false;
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
}

void lineage_check_again(struct cluster *cluster)
{
    if (cluster->shown.is_data_lost || !peer_is_owner(cluster->me)) return;
    cluster_changed(cluster);
    cluster->shown.is_data_checked = cluster->positions.has_facts;
    if (!cluster->shown.is_data_checked) return; /* the check follows the load */
    cluster->lineage.loaded_offset = 0;
    begin_loss(cluster, position_exists(cluster) && cluster->facts.has_keys);
}

void lineage_on_slots_committed(struct cluster *cluster)
{
    lineage_doubt(cluster);
    lineage_check_again(cluster);
}

void lineage_await_replicas(struct cluster *cluster)
{
    ensure(!cluster->shown.is_data_checked);
    cluster->lineage.boot_id = BOOT_REPLACED;
    cluster->lineage.is_boot_unsaved = true;
}

bool lineage_serves(const struct cluster *cluster)
{
    const struct shown *shown = &cluster->shown;
    return !shown->is_data_lost && (shown->is_data_checked || !peer_is_owner(cluster->me));
}

/* --- nodes.conf --- */

bool lineage_note_clean_stop(struct cluster *cluster)
{
    struct lineage *lineage = &cluster->lineage;
    ensure(cluster->magic == CLUSTER_MAGIC);
    if (lineage->boot_id == 0 || is_boot_in_doubt(lineage->boot_id)) return false;
    if (!peer_is_owner(cluster->me)) return false;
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

/* A replication id alone counts too. It is recorded at the first start, and so is saved no later
 * than the node's slots. It shows that the data files are Eir's, even if the power fails before the
 * first keys are recorded. */
bool lineage_has_record(const struct cluster *cluster)
{
    const struct lineage_record *record = &cluster->lineage.record;
    return record->has_keys || record->offset > 0 || !id_is_none(record->replication_id);
}

void lineage_write_record(const struct cluster *cluster, struct buffer *into)
{
    const struct lineage_record *record = &cluster->lineage.record;
    if (!lineage_has_record(cluster)) return;
    char id[40];
    memset(id, '0', sizeof(id));
    if (!id_is_none(record->replication_id)) memcpy(id, record->replication_id, sizeof(id));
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

void lineage_write_files(const struct cluster *cluster, struct buffer *into)
{
    if (cluster->lineage.others_keep_files) buffer_append_text(into, "yes");
}

bool lineage_read_files(struct cluster *cluster, struct bytes text)
{
    cluster->lineage.others_keep_files = bytes_is_word(text, "yes");
    return cluster->lineage.others_keep_files;
}
