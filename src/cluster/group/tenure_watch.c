/* What a node remembers of each shard, for the day on which its primary is absent: whether the
 * primary has failed or was stopped, and which other copies have missed writes.
 *
 * A replica cannot tell either by itself. A clean exit closes the links as a crash does, and its
 * own clock does not show whether anything was written in its absence. Only voters are asked
 * (voter_answers.c), but every member watches the tenures, since it may be a voter by then.
 *
 *   eir-tenures  VERSION[,ID:TENURE:STATE:ASKED]...
 *   eir-ages     ID:AGE[,ID:AGE]...
 *
 * AGE is AGE_OF_MISSED_WRITES for a node that has missed writes. Other nodes are not listed.
 *
 * VERSION is the mark of a running process, and 0 after a clean stop. It stands for all tenures up
 * to that version of the metadata which are not listed: they run. So the file of a healthy cluster
 * does not grow with its shards, and a start that finds the mark knows that its last process has
 * crashed while they ran. */
#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/group/recovery.h"
#include "cluster/state/lease_grant.h"

#define LOOK_MS 250

/* --- tenures --- */

static enum tenure_state find_state(const struct cluster *cluster, const struct peer *primary,
                                    const struct tenure *tenure)
{
    enum tenure_state state = primary->group.watch.report.state;
    bool has_spoken = primary->group.status_ms != 0 && primary->incarnation >= tenure->incarnation;
    /* A primary also counts as stopped on purpose if it announces a stop after a restart: the
     * operator may stop the new process before it serves. */
    if (has_spoken && group_peer_says(cluster, primary, GROUP_IS_STOPPING) &&
        !IS_PLANTED(cluster, PLANT_STOP_IS_FAILURE))
        return TENURE_STOPPED;
    if (primary->incarnation != tenure->incarnation)
        return state == TENURE_RUNS ? TENURE_FAILED : state;
    if (!has_spoken) return state;
    /* The primary counts as silent only if this node does not hear from it either. Its FAIL flag is
     * not enough, because that may rest on outdated reports of other nodes. */
    bool is_silent = !peer_is_healthy(primary) && group_peer_is_silent(cluster, primary);
    return primary->evidence.has_crashed || is_silent ? TENURE_FAILED : TENURE_RUNS;
}

void tenure_watch_note_ask(struct peer *primary, time_ms asked_ms)
{
    struct tenure_report *report = &primary->group.watch.report;
    if (asked_ms < (time_ms)STAMP_NUMBER_MAX) report->asked_ms = MAX(report->asked_ms, asked_ms);
}

static void watch_tenure(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct peer *primary = peers_find(cluster, &shard->primary.node);
    if (primary == NULL || primary == cluster->me) return;
    struct member_watch *watch = &primary->group.watch;
    if (watch->tenure != shard->primary.version) {
        bool has_crashed = shard->primary.version <= cluster->group->watch.crashed_version;
        watch->tenure = shard->primary.version;
        watch->report = (struct tenure_report){ .state = has_crashed ? TENURE_RAN_UNTIL_CRASH
                                                                     : TENURE_UNKNOWN };
        cluster_save_later(cluster);
    }
    watch->is_tenure_process = primary->incarnation == shard->primary.incarnation;
    if (watch->is_tenure_process && primary->lease.grant != NULL)
        tenure_watch_note_ask(primary, lease_grant_asked_ms(primary->lease.grant));
    enum tenure_state state = find_state(cluster, primary, &shard->primary);
    if (state != watch->report.state) cluster_save_later(cluster);
    watch->report.state = state;
}

void tenure_watch_on_status(struct cluster *cluster, const struct peer *sender)
{
    /* If the sender says that it is stopping, record that at once: its restart could erase this
     * status before tenure_watch_review next runs. */
    if (!group_peer_says(cluster, sender, GROUP_IS_STOPPING)) return;
    const struct metadata *metadata = group_metadata(cluster);
    if (cluster->group->standing != STANDING_IN || metadata == NULL) return;
    const struct metadata_shard *shard = metadata_shard_of(metadata, &sender->id);
    if (shard != NULL) watch_tenure(cluster, shard);
}

/* --- missed writes --- */

static bool has_stream(const struct cluster *cluster, const struct peer *replica)
{
    if (replica == cluster->me) return cluster->facts.link_is_up;
    return peer_is_heard(replica) && (replica->eir_flags & EIR_LINK_UP) != 0;
}

/* Returns the offset of the last write that the primary has named in its tenure; 0: unknown.
 * Without heartbeats only its headers name an offset, in which PINGs count as writes. */
static uint64_t find_named_offset(const struct cluster *cluster, const struct peer *primary)
{
    if (primary->lease.tenure_token == 0) return 0;
    if (primary == cluster->me)
        return lineage_serves(cluster) ? successor_written_offset(cluster) : 0;
    if (!primary->group.watch.is_tenure_process) return 0;
    if (!primary->has_heartbeats) return primary->offset;
    struct heartbeat_offsets named;
    (void)promise_last_grant(primary, &named);
    return MAX(named.present, named.successor != HEARTBEAT_NO_SUCCESSOR ? named.successor : 0);
}

/* Follows the writes of a replica's primary. Returns whether it has named new ones. */
static bool follow_writes(const struct cluster *cluster, struct peer *replica)
{
    struct copy_watch *copy = &replica->group.watch.copy;
    const struct peer *primary = replica->primary;
    if (primary == NULL) return false;
    uint64_t tenure = primary->group.watch.tenure;
    const struct metadata_shard *mine = primary == cluster->me ? group_my_shard(cluster) : NULL;
    if (mine != NULL) tenure = mine->primary.version;
    if (tenure != copy->tenure) {
        copy->tenure = tenure;
        copy->written_offset = primary == cluster->me ? cluster->facts.offset : primary->offset;
        copy->inherited_offset = primary->group.watch.copy.written_offset;
        copy->streamed_incarnation = 0;
    }
    uint64_t before = copy->written_offset, named = find_named_offset(cluster, primary);
    /* The last header of a promoted replica may be seconds old. So the first offset that it names
     * shows new writes only where it lies beyond those of its predecessor. */
    uint64_t inherited = before != 0 ? MIN(named, copy->inherited_offset) : 0;
    COVERAGE_MARK("successor-names-inherited-writes", inherited > before && inherited == named);
    before = MAX(before, inherited);
    if (named != 0) copy->inherited_offset = 0;
    copy->written_offset = MAX(before, named);
    return before != 0 && copy->written_offset > before;
}

/* A node has missed the writes that its primary has named while the node had no stream. The news
 * of both comes late, so a node that has followed this tenure is also judged by the offset that it
 * shows afterwards. A replica that has kept running may lack the last moment, as in any
 * failover. */
static bool has_missed_writes(const struct cluster *cluster, struct peer *peer)
{
    struct copy_watch *copy = &peer->group.watch.copy;
    bool is_me = peer == cluster->me, has_new_writes = follow_writes(cluster, peer);
    uint64_t incarnation = is_me ? cluster->incarnation : peer->incarnation;
    if (peer_is_owner(peer) || IS_PLANTED(cluster, PLANT_AGE_NOT_COUNTED)) return false;
    if (has_stream(cluster, peer)) {
        copy->streamed_incarnation = incarnation;
        return false;
    }
    uint64_t offset = is_me ? position_offset_shown(cluster) : peer->offset;
    if (copy->streamed_incarnation != 0 && copy->written_offset != 0 && offset != 0) {
        if (offset >= copy->written_offset) return false;
        if (incarnation != copy->streamed_incarnation) return true;
    }
    return copy->has_missed_writes || has_new_writes;
}

static void watch_copy(struct cluster *cluster, struct peer *peer)
{
    bool has_missed = has_missed_writes(cluster, peer);
    if (has_missed != peer->group.watch.copy.has_missed_writes) cluster_save_later(cluster);
    peer->group.watch.copy.has_missed_writes = has_missed;
}

/* --- tenures and missed writes --- */

void tenure_watch_review(struct cluster *cluster)
{
    struct tenure_watch *watch = &cluster->group->watch;
    const struct metadata *metadata = group_metadata(cluster);
    if (metadata == NULL) return;
    bool is_due = cluster->now_ms - watch->looked_ms >= LOOK_MS;
    if (!is_due && watch->version == group_version(cluster)) return;
    time_ms known_ms = MAX(watch->looked_ms, cluster->group->began_ms + 1);
    watch->looked_ms = cluster->now_ms;
    watch->version = group_version(cluster);
    for (size_t i = 0; i < metadata->shard_count; i++) watch_tenure(cluster, &metadata->shards[i]);
    /* Forget any crash of this node's previous process: it has now been noted for each tenure (the
     * period of one primary) that was running at the crash. */
    watch->crashed_version = 0;
    PEERS_EACH(cluster, peer)
    {
        /* Assume that a newly known peer has missed writes. It may be a former member that returns
         * after a long time, and this node remembers nothing of removed members. */
        if (peer->created_ms >= known_ms) peer->group.watch.copy.has_missed_writes = true;
        watch_copy(cluster, peer);
        if (peer_is_replica(peer)) peer->group.watch.tenure = 0;
    }
}

void tenure_watch_forget(struct cluster *cluster)
{
    cluster->group->watch = (struct tenure_watch){ 0 };
    PEERS_EACH(cluster, peer) peer->group.watch = (struct member_watch){ 0 };
}

/* --- nodes.conf --- */

void group_write_tenures(const struct cluster *cluster, struct buffer *into)
{
    const struct group *group = cluster->group;
    if (group->standing != STANDING_IN) return;
    bool has_stopped = group->has_exited && !IS_PLANTED(cluster, PLANT_STOPPED_VOTER_CRASHED);
    uint64_t mark = MAX(group->watch.crashed_version, has_stopped ? 0 : group->watch.version);
    buffer_printf(into, "%llu", (unsigned long long)mark);
    PEERS_EACH(cluster, peer)
    {
        const struct member_watch *watch = &peer->group.watch;
        bool runs = watch->report.state == TENURE_RUNS;
        if (watch->tenure == 0 || (runs && !has_stopped)) continue;
        buffer_printf(into, ",%.40s:%llu:%u:%lld", peer->id.hex, (unsigned long long)watch->tenure,
                      runs ? TENURE_RAN_UNTIL_STOP : watch->report.state,
                      (long long)watch->report.asked_ms);
    }
}

void group_write_ages(const struct cluster *cluster, struct buffer *into)
{
    PEERS_EACH(cluster, peer)
    {
        if (!peer->group.watch.copy.has_missed_writes || (peer->flags & NODE_HANDSHAKE)) continue;
        buffer_printf(into, "%s%.40s:%u", into->size > 0 ? "," : "", peer->id.hex,
                      (unsigned)AGE_OF_MISSED_WRITES);
    }
}

static bool take_below(struct bytes *text, uint64_t limit, uint64_t *number)
{
    return number_parse_unsigned(conf_take_field(text, ':'), number) && *number < limit;
}

bool group_read_tenures(struct cluster *cluster, struct bytes text)
{
    struct bytes mark = conf_take_field(&text, ',');
    if (!number_parse_unsigned(mark, &cluster->group->watch.crashed_version)) return false;
    while (text.size > 0) {
        struct bytes entry = conf_take_field(&text, ',');
        struct node_id id;
        uint64_t tenure, state, asked_ms;
        if (!node_id_parse(conf_take_field(&entry, ':'), &id)) return false;
        if (!take_below(&entry, STAMP_NUMBER_MAX, &tenure)) return false;
        if (!take_below(&entry, TENURE_STATE_COUNT, &state) || state == TENURE_RUNS) return false;
        if (!take_below(&entry, STAMP_NUMBER_MAX, &asked_ms) || entry.size > 0) return false;
        struct peer *peer = peers_find(cluster, &id);
        if (peer == NULL) continue;
        peer->group.watch.tenure = tenure;
        peer->group.watch.report =
            (struct tenure_report){ (enum tenure_state)state, (time_ms)asked_ms };
    }
    return true;
}

bool group_read_ages(struct cluster *cluster, struct bytes text)
{
    while (text.size > 0) {
        struct bytes entry = conf_take_field(&text, ',');
        struct node_id id;
        uint64_t age_ms;
        if (!node_id_parse(conf_take_field(&entry, ':'), &id)) return false;
        if (!number_parse_unsigned(entry, &age_ms) || age_ms > UINT32_MAX) return false;
        struct peer *peer = peers_find(cluster, &id);
        if (peer != NULL) peer->group.watch.copy.has_missed_writes = age_ms != 0;
    }
    return true;
}
