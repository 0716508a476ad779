/* Reports: what the planner needs to know of a member, and neither metadata nor gossip tell.
 *
 * A member sends its state to the leader when that changes, and now and then in case a message was
 * lost. Its load takes work to measure, so that is sent only when asked for. A cluster without a
 * shape, whose options ask for none, sends nothing. */
#include "base/release.h"
#include "cluster/group/leader.h"
#include "cluster/group/planning.h"

#define REPORT_PERIOD_MS       5000
#define CROWD_REPORT_PERIOD_MS 30000
#define ASK_PAUSE_MS           200
/* For so many reports traffic must be uneven before slots move. Each covers the last ten seconds.
 */
#define TRAFFIC_REPORTS 6

static uint32_t hash_text(const char *text)
{
    return (uint32_t)hash_bytes(&(struct hash_key){ { 0 } }, bytes_text(text)) | 1;
}

static uint32_t hash_pinned(const struct peer *peer)
{
    if (peer->texts == NULL || database_set_is_empty(&peer->texts->pinned)) return 0;
    struct bytes set = bytes_of((const char *)&peer->texts->pinned, sizeof(peer->texts->pinned));
    return (uint32_t)hash_bytes(&(struct hash_key){ { 0 } }, set) | 1;
}

time_ms member_reports_load_period_ms(const struct cluster *cluster)
{
    return cluster->peer_count > CROWD ? CROWD_REPORT_PERIOD_MS : REPORT_PERIOD_MS;
}

/* --- the rows --- */

static void note_period(struct period *period, uint64_t version, time_ms now_ms)
{
    if (period->version != version) *period = (struct period){ version, now_ms };
}

/* Rebuilds the table of members' reports with one row for each present member. One pass is enough,
 * since the old rows and the members are both sorted by node id. */
static void align_rows(struct planning *planning, const struct metadata *metadata)
{
    struct report_row *rows = memory_alloc_zero((metadata->member_count + 1) * sizeof(*rows));
    size_t old = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct node_id *node = &metadata->members[i].identity.node;
        ensure(planning->rows != NULL || planning->row_count == 0);
        while (old < planning->row_count && node_id_compare(&planning->rows[old].node, node) < 0)
            old++;
        if (old < planning->row_count && node_id_equal(&planning->rows[old].node, node))
            rows[i] = planning->rows[old];
        rows[i].node = *node;
    }
    memory_free(planning->rows);
    planning->rows = rows;
    planning->row_count = metadata->member_count;
}

void member_reports_on_commit(struct cluster *cluster)
{
    struct planning *planning = cluster->group->planning;
    const struct metadata *metadata = cluster->group->committed.metadata;
    note_period(&planning->pause, metadata->shape.pause_version, cluster->now_ms);
    note_period(&planning->resting, metadata->shape.resting_version, cluster->now_ms);
    uint64_t revision = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        revision = MAX(revision, metadata->shards[i].revision);
    if (planning->calm.version != revision || !node_id_equal(&metadata->leader, &cluster->me->id))
        planning->uneven_ms = 0;
    note_period(&planning->calm, revision, cluster->now_ms);
    if (IS_PLANTED(cluster, PLANT_LEADER_FORGETS_REST) &&
        !node_id_equal(&metadata->leader, &planning->told_leader))
        planning->resting.began_ms -= RESTING_MS;
    if (planning->rows != NULL) align_rows(planning, metadata);
    planning->is_due = true;
}

void member_reports_clear(struct cluster *cluster)
{
    struct planning *planning = cluster->group->planning;
    if (planning != NULL) {
        memory_free(planning->rows);
        memory_free(planning->slot_loads);
    }
    cluster->group->planning = memory_realloc(planning, sizeof(*planning));
    memset(cluster->group->planning, 0, sizeof(*planning));
}

struct report_row *member_reports_row(struct cluster *cluster, const struct node_id *node)
{
    struct planning *planning = cluster->group->planning;
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_member *member = metadata_find_member(metadata, node);
    if (member == NULL) return NULL;
    ensure(node != NULL);
    if (planning->rows == NULL) align_rows(planning, metadata);
    struct report_row *row = &planning->rows[member - metadata->members];
    ensure(planning->row_count == metadata->member_count && node_id_equal(&row->node, node));
    return row;
}

static uint64_t incarnation_of(const struct cluster *cluster, const struct peer *peer)
{
    return peer == cluster->me ? cluster->incarnation : peer->incarnation;
}

/* Returns what a member last reported for the planner. Returns NULL if there is no report, or if it
 * predates the member's restart or is more than 2.5 report periods old. */
static const struct report_row *find_row(const struct cluster *cluster, size_t index,
                                         const struct peer *peer)
{
    const struct report_row *rows = cluster->group->planning->rows;
    if (rows == NULL || peer == NULL || rows[index].state_ms == 0) return NULL;
    if (cluster->now_ms - rows[index].state_ms > member_reports_load_period_ms(cluster) * 5 / 2)
        return NULL;
    return rows[index].incarnation == incarnation_of(cluster, peer) ? &rows[index] : NULL;
}

const struct member_state *member_reports_find_state(const struct cluster *cluster,
                                                     size_t member_index)
{
    const struct node_id *node = &group_metadata(cluster)->members[member_index].identity.node;
    const struct report_row *row = find_row(cluster, member_index, peers_find(cluster, node));
    return row != NULL ? &row->state : NULL;
}

static uint64_t revision_of(const struct metadata *metadata, const struct metadata_member *member)
{
    return member->shard != NO_SHARD ? metadata->shards[member->shard].revision : 0;
}

static void take_slot_loads(struct planning *planning, const struct metadata *metadata,
                            uint16_t shard, const struct member_report *report)
{
    if (planning->slot_loads == NULL)
        planning->slot_loads = memory_alloc_zero(SLOT_COUNT * sizeof(*planning->slot_loads));
    struct cursor sizes = { .left = report->sizes }, times = { .left = report->times };
    unsigned first, last;
    for (unsigned next = 0; slot_set_next_range(&report->slots, &next, &first, &last);) {
        for (unsigned slot = first; slot <= last; slot++) {
            struct slot_load load = { (uint32_t)take_number(&sizes, 4) };
            if (report->has_traffic) load.cpu_us_per_s = (uint32_t)take_number(&times, 4);
            if (metadata->owners[slot] == shard) planning->slot_loads[slot] = load;
        }
    }
    ensure(cursor_end(&sizes) == ERR_NONE && cursor_end(&times) == ERR_NONE);
}

static void take_report(struct cluster *cluster, const struct peer *sender,
                        const struct member_report *report)
{
    struct planning *planning = cluster->group->planning;
    const struct metadata *metadata = group_metadata(cluster);
    struct report_row *row = member_reports_row(cluster, &sender->id);
    if (row == NULL) return;
    if (row->incarnation != incarnation_of(cluster, sender))
        *row = (struct report_row){ row->node, incarnation_of(cluster, sender) };
    row->state = report->state;
    row->state_ms = cluster->now_ms;
    if (report->state.flags & REPORT_HAS_NEW_LIMIT) row->load_ms = 0;
    const struct metadata_member *member = metadata_find_member(metadata, &sender->id);
    if (report->has_load && report->state.revision == revision_of(metadata, member)) {
        row->load = report->load;
        row->load_revision = report->state.revision;
        row->load_ms = cluster->now_ms;
        take_slot_loads(planning, metadata, member->shard, report);
    }
    planning->is_due = true;
    group_review_at(cluster, cluster->now_ms + (cluster->peer_count > CROWD ? TICK_MS : 0));
}

/* --- this node's reports --- */

static bool has_open_slot(const struct cluster *cluster)
{
    return peer_is_primary(cluster->me) && cluster->move_count > 0;
}

bool member_reports_is_busy(const struct cluster *cluster)
{
    if (cluster->facts.exports_slots || cluster->facts.imports_slots) return true;
    if (has_open_slot(cluster)) return true;
    return cluster->transfer.role != TRANSFER_NONE || manual_is_running(cluster) ||
           request_is_open(cluster, PURPOSE_PLACE) || !cluster->positions.has_facts ||
           (peer_is_primary(cluster->me) && !cluster->me->is_witness && !group_is_started(cluster));
}

bool member_reports_is_synced(const struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    return peer_is_replica(cluster->me) && position_is_attached(cluster) && facts->link_is_up &&
           !facts->is_in_full_sync && !facts->has_diverged;
}

static struct member_state own_state(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    const struct metadata_shard *shard = group_my_shard(cluster);
    struct member_state state = { .revision = shard != NULL ? shard->revision : 0,
                                  .release = hash_text(EIR_VERSION) };
    state.options = group_size_of_options(cluster);
    bool has_yield =
        cluster->facts.yield != 0 && cluster->facts.yield == cluster->group->pair.generation;
    if (member_reports_is_synced(cluster) || has_yield) state.flags |= REPORT_IS_SYNCED;
    if (member_reports_is_busy(cluster)) state.flags |= REPORT_IS_BUSY;
    if (peer_is_primary(cluster->me) && cluster->me->slot_count == 0 && cluster->facts.has_keys)
        state.flags |= REPORT_HAS_KEYS;
    if (has_open_slot(cluster)) state.flags |= REPORT_HAS_OPEN_SLOT;
    if (cluster->facts.saves_imports) state.flags |= REPORT_SAVES_IMPORTS;
    if (cluster->facts.disk_alarms > 0) state.flags |= REPORT_HAS_DISK_ALARM;
    if (options->rebalances) state.flags |= REPORT_REBALANCES;
    if (cluster->facts.maxmemory_bytes != cluster->group->planning->measured_maxmemory_bytes)
        state.flags |= REPORT_HAS_NEW_LIMIT;
    return state;
}

static void send_report(struct cluster *cluster, struct peer *receiver,
                        const struct member_report *report)
{
    if (receiver == cluster->me) {
        take_report(cluster, receiver, report);
        return;
    }
    struct buffer body = { 0 };
    member_report_write(report, &body);
    group_send(cluster, receiver,
               &(struct group_message){ .type = GROUP_REPORT, .body = buffer_bytes(&body) });
    buffer_fini(&body);
}

static bool state_equal(const struct member_state *a, const struct member_state *b)
{
    return a->revision == b->revision && a->flags == b->flags &&
           shape_size_equal(a->options, b->options);
}

void member_reports_review(struct cluster *cluster)
{
    struct planning *planning = cluster->group->planning;
    const struct metadata *metadata = group_metadata(cluster);
    if (metadata == NULL || !cluster->me->is_member) return;
    struct member_state state = own_state(cluster);
    bool is_wanted = metadata->shape.wanted.shards > 0 || cluster->options.rebalances ||
                     cluster->group->pair.role == PAIR_STANDBY ||
                     (state.options.shards > 0 &&
                      !shape_size_equal(state.options, metadata->shape.spent_options));
    if (!is_wanted && planning->told_ms == 0) return;
    bool is_news = planning->told_ms == 0 || !state_equal(&state, &planning->told) ||
                   !node_id_equal(&metadata->leader, &planning->told_leader);
    if (!is_news && cluster->now_ms - planning->told_ms < member_reports_load_period_ms(cluster))
        return;
    planning->told = state;
    planning->told_leader = metadata->leader;
    planning->told_ms = is_wanted ? cluster->now_ms : 0;
    send_report(cluster, peers_find(cluster, &metadata->leader),
                &(struct member_report){ .state = state });
}

void member_reports_on_facts(struct cluster *cluster)
{
    const struct planning *planning = cluster->group->planning;
    if (planning->told_ms == 0 || group_metadata(cluster) == NULL) return;
    struct member_state state = own_state(cluster);
    if (!state_equal(&state, &planning->told)) group_review_soon(cluster);
}

static void answer(struct cluster *cluster, struct peer *asker, bool wants_load)
{
    struct planning *planning = cluster->group->planning;
    struct member_state state = own_state(cluster);
    send_report(cluster, asker, &(struct member_report){ .state = state });
    if (!wants_load || !cluster->positions.has_facts) return;
    unsigned at = 0;
    while (at < planning->asker_count && !node_id_equal(&planning->askers[at], &asker->id)) at++;
    if (at == ASKERS_MAX) return;
    if (planning->asker_count == 0) planning->measured_revision = state.revision;
    planning->askers[at] = asker->id;
    planning->asker_count = MAX(planning->asker_count, at + 1);
    effects_add(cluster, CLUSTER_MEASURE_LOAD)->needs_save = false;
}

static void put_slot_loads(const struct slot_set *slots, const struct cluster_load *load,
                           struct buffer *sizes, struct buffer *times)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(slots, slot)) continue;
        uint64_t size = MIN(load->slot_bytes[slot], (uint64_t)(UINT32_MAX - 1) * SLOT_SIZE_UNIT);
        put_number(sizes, (size + SLOT_SIZE_UNIT - 1) / SLOT_SIZE_UNIT, 4);
        put_number(times, load->slot_cpu != NULL ? load->slot_cpu[slot] : 0, 4);
    }
}

void group_on_load(struct cluster *cluster, const struct cluster_event *event)
{
    struct planning *planning = cluster->group->planning;
    const struct cluster_load *load = event->load;
    unsigned asker_count = planning->asker_count;
    planning->asker_count = 0;
    if (cluster->group->standing != STANDING_IN || group_metadata(cluster) == NULL) return;
    struct member_report report = { .state = own_state(cluster), .has_load = true };
    /* Drop the load report if the shard's revision has changed: slots may have arrived while this
     * node measured. Whoever still needs the load asks again. */
    if (report.state.revision != planning->measured_revision) return;
    if (peer_has_slots(cluster->me) && load->slot_bytes == NULL) return;
    planning->measured_maxmemory_bytes = cluster->facts.maxmemory_bytes;
    report.state.flags &= (uint8_t)~REPORT_HAS_NEW_LIMIT;
    report.load = (struct member_load){ MIN(load->used_bytes, LOAD_BYTES_MAX),
                                        MIN(load->limit_bytes, LOAD_BYTES_MAX), load->largest,
                                        load->busiest };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_owner(cluster, slot) == cluster->me) slot_set_add(&report.slots, slot);
    struct buffer sizes = { 0 }, times = { 0 };
    put_slot_loads(&report.slots, load, &sizes, &times);
    report.sizes = buffer_bytes(&sizes);
    for (unsigned i = 0; i < asker_count; i++) {
        struct peer *asker = peers_find(cluster, &planning->askers[i]);
        /* Only for 0.6: it would refuse the report. */
        report.has_traffic =
            asker == cluster->me || (asker != NULL && asker->release > RELEASE_OLDEST);
        report.times = report.has_traffic ? buffer_bytes(&times) : BYTES_EMPTY;
        send_report(cluster, asker, &report);
    }
    buffer_fini(&sizes);
    buffer_fini(&times);
}

void member_reports_on_message(struct cluster *cluster, struct peer *sender,
                               const struct group_message *message)
{
    struct member_report report;
    if (group_metadata(cluster) == NULL || !sender->is_member) return;
    if (message->type == GROUP_REPORT_ASK)
        answer(cluster, sender, message->token != 0);
    else if (member_report_read(message->body, &report) == ERR_NONE)
        take_report(cluster, sender, &report);
}

bool member_reports_ask(struct cluster *cluster, bool wants_loads, time_ms since_ms)
{
    const struct metadata *metadata = group_metadata(cluster);
    bool is_any_missing = false;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        struct peer *peer = peers_find(cluster, &member->identity.node);
        if (group_peer_is_silent(cluster, peer)) continue;
        const struct report_row *known = find_row(cluster, i, peer);
        uint64_t revision = revision_of(metadata, member);
        bool lacks_load = wants_loads && !member->is_witness &&
                          (known == NULL || known->load_ms == 0 || known->load_ms < since_ms ||
                           known->load_revision != revision);
        if (!lacks_load && known != NULL && known->state.revision == revision) continue;
        is_any_missing = true;
        struct report_row *row = member_reports_row(cluster, &peer->id);
        /* The leader also asks itself for a report, and its immediate answer runs the planner
         * again. To avoid an endless loop, a request made in this very millisecond does not count
         * as answered, and so is not repeated. */
        bool is_answered = row->asked_ms <= row->load_ms && row->asked_ms < cluster->now_ms;
        bool is_new = row->asked_ms == 0 || (lacks_load && is_answered);
        COVERAGE_MARK("own-load-is-outdated-at-once", peer == cluster->me && lacks_load &&
                                                          !is_new &&
                                                          row->load_ms == cluster->now_ms);
        if (!is_new && cluster->now_ms - row->asked_ms < ASK_PAUSE_MS) continue;
        if (peer == cluster->me) answer(cluster, peer, lacks_load);
        group_send(cluster, peer,
                   &(struct group_message){ .type = GROUP_REPORT_ASK, .token = lacks_load });
        row->asked_ms = cluster->now_ms;
    }
    return is_any_missing;
}

bool member_reports_ask_anew(struct cluster *cluster, time_ms since_ms)
{
    struct planning *planning = cluster->group->planning;
    for (size_t i = 0; i < planning->row_count; i++) {
        struct report_row *row = &planning->rows[i];
        if (row->state_ms < since_ms) row->state.revision = UINT64_MAX;
    }
    return member_reports_ask(cluster, false, since_ms);
}

/* --- the planner's input --- */

static enum planner_health health_of(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == NULL) return HEALTH_LOST;
    /* Measure the peer's downtime even if it is only suspected, not marked FAIL. Gossip leaves out
     * a node without an address, so a member that joined recently would never hear of that node's
     * FAIL flag, and never count it as lost. */
    time_ms since_ms = peer_is_failed(peer)    ? peer->failed_ms
                       : peer_is_suspect(peer) ? peer->ping_sent_ms
                                               : 0;
    bool is_silent = group_peer_is_silent(cluster, peer);
    /* A silent replica normally gets time to restart. If a different node now answers at its
     * address, it counts as lost at once. */
    if (is_silent && peer_is_replica(peer) && (peer->flags & NODE_NOADDR)) return HEALTH_LOST;
    time_ms lost_ms = MIN(LOSS_PATIENCE_MS, 4 * cluster->options.node_timeout_ms);
    if (is_silent && since_ms != 0 && cluster->now_ms - since_ms >= lost_ms) return HEALTH_LOST;
    bool is_down =
        is_silent || !peer_is_healthy(peer) || group_peer_says(cluster, peer, GROUP_IS_STOPPING);
    return is_down ? HEALTH_DOWN : HEALTH_UP;
}

static struct planner_member describe(const struct cluster *cluster, size_t index, bool is_to_act,
                                      bool *versions_differ)
{
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_member *entry = &metadata->members[index];
    const struct peer *peer = peers_find(cluster, &entry->identity.node);
    struct planner_member member = { .health = health_of(cluster, peer) };
    if (entry->is_succeeded) member.health = HEALTH_LOST;
    member.is_voter = voter_config_find(group_config(cluster), &entry->identity) >= 0;
    if (peer == NULL) return member;
    /* For the planner, a primary that has restarted since it became primary counts as down: it may
     * be waiting for its replicas or for an operator before it serves again. */
    const struct tenure *tenure =
        entry->is_witness ? NULL : &metadata->shards[entry->shard].primary;
    if (member.health == HEALTH_UP && tenure != NULL && node_id_equal(&tenure->node, &peer->id) &&
        tenure->incarnation != incarnation_of(cluster, peer))
        member.health = HEALTH_DOWN;
    const char *zone = peer->texts != NULL ? peer->texts->zone : "";
    member.zone = zone[0] != 0 ? hash_text(zone) : 0;
    member.host = hash_text(peer->address.ip);
    member.pinned = hash_pinned(peer);
    member.refuses_failover = (peer->flags & NODE_NOFAILOVER) != 0;
    const struct report_row *row = find_row(cluster, index, peer);
    uint64_t revision = revision_of(metadata, entry);
    if (row == NULL || row->state.revision != revision) {
        member.is_busy = is_to_act;
        member.is_synced = !group_peer_says(cluster, peer, GROUP_IS_UNSYNCED);
        return member;
    }
    *versions_differ |= row->state.release != cluster->group->planning->told.release &&
                        cluster->group->planning->told_ms != 0;
    member.is_synced = (row->state.flags & REPORT_IS_SYNCED) != 0;
    member.has_open_slot = (row->state.flags & REPORT_HAS_OPEN_SLOT) != 0;
    member.saves_imports = (row->state.flags & REPORT_SAVES_IMPORTS) != 0;
    member.has_disk_alarm = (row->state.flags & REPORT_HAS_DISK_ALARM) != 0;
    member.has_keys = (row->state.flags & REPORT_HAS_KEYS) != 0;
    member.is_busy = (row->state.flags & REPORT_IS_BUSY) != 0 ||
                     (row->step_revision == revision && cluster->now_ms < row->step_until_ms);
    member.is_synced |= IS_PLANTED(cluster, PLANT_SYNC_NOT_AWAITED);
    member.load = row->load;
    if (IS_PLANTED(cluster, PLANT_REPLICAS_ROOM_IGNORED) && peer_is_replica(peer))
        member.load.limit_bytes = LOAD_BYTES_MAX;
    member.has_load = row->load_ms != 0 && row->load_revision == revision &&
                      cluster->now_ms - row->load_ms <= 2 * member_reports_load_period_ms(cluster);
    return member;
}

uint32_t member_reports_pause_left_s(const struct cluster *cluster)
{
    uint32_t pause_s = group_metadata(cluster)->shape.pause_s;
    if (IS_PLANTED(cluster, PLANT_PAUSE_IGNORED)) return 0;
    if (pause_s == PAUSE_FOR_EVER) return pause_s;
    time_ms passed_s = (cluster->now_ms - cluster->group->planning->pause.began_ms) / 1000;
    return pause_s - (uint32_t)MIN(passed_s, (time_ms)pause_s);
}

/* Whether the cluster has been unchanged for two node timeouts, which is longer than the gaps of
 * most rolling restarts. A new leader begins this wait anew. */
static bool is_calm(const struct cluster *cluster)
{
    time_ms since_ms = MAX(cluster->group->planning->calm.began_ms, cluster->group->stable_ms);
    return cluster->now_ms - since_ms >= 2 * cluster->options.node_timeout_ms;
}

struct plan *member_reports_plan(const struct cluster *cluster, bool is_to_act)
{
    const struct planning *planning = cluster->group->planning;
    struct planner_input input = { .metadata = group_metadata(cluster),
                                   .slot_loads = planning->slot_loads,
                                   .pause_left_s = member_reports_pause_left_s(cluster),
                                   .rotation = planning->rotation,
                                   .is_calm = is_calm(cluster) };
    input.has_traffic_lasted =
        planning->uneven_ms != 0 &&
        cluster->now_ms - planning->uneven_ms >= (time_ms)TRAFFIC_REPORTS * REPORT_PERIOD_MS;
    size_t count = input.metadata->member_count;
    struct planner_member *members = memory_alloc((count + 1) * sizeof(*members));
    for (size_t i = 0; i < count; i++)
        members[i] = describe(cluster, i, is_to_act, &input.versions_differ);
    input.members = members;
    input.TEST_FIELD(first_slots_fill) = IS_PLANTED(cluster, PLANT_FIRST_SLOTS_FILL);
    input.TEST_FIELD(leaving_changes) = IS_PLANTED(cluster, PLANT_LEAVING_CHANGES);
    input.TEST_FIELD(ignores_pins) = IS_PLANTED(cluster, PLANT_PINS_IGNORED);
    input.TEST_FIELD(primaries_swing) = IS_PLANTED(cluster, PLANT_PRIMARIES_SWING);
    struct plan *plan = planner_plan(&input);
    memory_free(members);
    return plan;
}
