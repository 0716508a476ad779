/* What the nodes of a shard know of each other's positions (base/position.h).
 *
 * Bus headers have room for the offset only, and Valkey ranks by it. So a
 * replica shows 0 there until it is attached to its primary (shown.c), and whole positions travel
 * in EIR_POSITION when they are needed: between siblings before an election, and to a primary that
 * has restarted. */
#include "cluster/state/rules.h"

struct position position_of_me(const struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    struct position position = { .exists = position_exists(cluster),
                                 .is_offset_only = IS_CLASSIC(cluster),
                                 .is_attached = position_is_attached(cluster),
                                 .has_keys = facts->has_keys,
                                 .has_diverged = facts->has_diverged,
                                 .epoch = facts->epoch,
                                 .offset = facts->offset };
    memcpy(position.history_id, facts->history_id, sizeof(position.history_id));
    ensure(position.exists || !position.is_attached || position.is_offset_only);
    return position;
}

struct position position_of(const struct cluster *cluster, const struct peer *peer)
{
    ensure(peer != cluster->me);
    const struct position_report *report = position_report_find(cluster, peer);
    return report != NULL ? report->position : position_from_offset(peer->offset);
}

struct ranked_copy ranked_copy_of(struct position position, const struct node_id *id)
{
    struct ranked_copy copy = { .position = position };
    static_assert(sizeof(copy.id) == sizeof(id->hex), "a copy is named by its node's id");
    memcpy(copy.id, id->hex, sizeof(copy.id));
    return copy;
}

void position_send(struct cluster *cluster, struct peer *peer, enum position_purpose purpose,
                   bool is_eligible)
{
    ensure(peer->is_eir);
    struct eir_position message = { .primary = peer_shard_primary(cluster->me)->id,
                                    .purpose = (uint8_t)purpose,
                                    .is_eligible = is_eligible,
                                    .position = position_of_me(cluster),
                                    .is_loading = !cluster->positions.has_facts,
                                    .may_recover = election_is_eligible(cluster),
                                    .keeps_files = cluster->options.keeps_files,
                                    .needed_offset = peer->former_offset,
                                    .priority = position_priority(cluster) };
    struct buffer payload = { 0 };
    eir_position_write(&message, &payload);
    send_eir(cluster, peer, EIR_POSITION, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* --- reports --- */

const struct position_report *position_report_find(const struct cluster *cluster,
                                                   const struct peer *peer)
{
    const struct positions *positions = &cluster->positions;
    for (uint32_t i = 0; i < positions->report_count; i++)
        if (positions->reports[i].peer == peer) return &positions->reports[i];
    return NULL;
}

void position_report_remove(struct cluster *cluster, const struct peer *peer)
{
    struct positions *positions = &cluster->positions;
    const struct position_report *report = position_report_find(cluster, peer);
    if (report == NULL) return;
    ensure(positions->report_count > 0);
    positions->reports[report - positions->reports] = positions->reports[--positions->report_count];
}

void position_report_put(struct cluster *cluster, struct peer *peer,
                         const struct eir_position *told)
{
    struct positions *positions = &cluster->positions;
    struct position_report report = {
        peer, told->position, told->is_eligible, told->may_recover, told->is_loading, told->priority
    };
    peer->loading_ms = told->is_loading ? cluster->now_ms : 0;
    position_report_remove(cluster, peer);
    ensure(positions->report_count < cluster->peer_count);
    positions->reports =
        memory_realloc(positions->reports, (positions->report_count + 1) * sizeof(report));
    positions->reports[positions->report_count++] = report;
}

void position_report_review(struct cluster *cluster, const struct peer *peer)
{
    const struct position_report *report = position_report_find(cluster, peer);
    if (report == NULL || peer->offset <= report->position.offset) return;
    COVERAGE_MARK("report-outlives-its-failure", !report->is_eligible);
    position_report_remove(cluster, peer);
}

void position_reports_clear(struct cluster *cluster)
{
    memory_free(cluster->positions.reports);
    cluster->positions.reports = NULL;
    cluster->positions.report_count = 0;
}

/* --- my own data --- */

bool position_has_caught_up(const struct cluster *cluster)
{
    return cluster->positions.has_caught_up || cluster->positions.handed_over_ms != 0;
}

void position_on_facts(struct cluster *cluster)
{
    struct positions *positions = &cluster->positions;
    const struct cluster_facts *facts = &cluster->facts;
    ensure(!facts->link_is_up || !facts->is_in_full_sync);
    positions->has_facts = !facts->is_loading && !facts->is_offloaded;
    ensure(!facts->is_offloaded || !facts->has_synced);
    if (facts->link_is_up) positions->attachment = ATTACHMENT_SYNCED;
    if (facts->is_in_full_sync) positions->attachment = ATTACHMENT_NONE;
    /* This replica has caught up once it reaches the offset that its primary has announced on the
     * bus. That announcement is no older than the replication link, because primary_check.c has
     * waited for a new bus header. */
    const struct peer *primary = cluster->me->primary;
    if (primary != NULL && positions->attachment == ATTACHMENT_SYNCED)
        positions->has_caught_up |= facts->offset >= primary->offset;
}
