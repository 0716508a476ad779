/* Reports between the nodes of a cluster with proxy-port, by which a node notices lost Pub/Sub
 * messages.
 *
 * The bus drops a PUBLISH when it has no link, and loses the messages on a link that breaks. Both
 * ends count the messages of each link, and the sender reports how many messages it has published
 * besides those of the present link. That must be the number which the receiver has had on earlier
 * links. So a link can be replaced without a false alarm, and a message costs one increment.
 *
 * A node that stops says that its report is the last. So is the report of a node that is proved to
 * have crashed, or is removed, while this one holds its idle lease (idle_lease.h). If a node ends
 * in any other way, messages may be lost. Valkey sends no reports, so each beginning
 * and end of its links counts as a gap in the messages. */
#include "node/publish/proxy_reports.h"

#include "base/digest.h"
#include "base/memory.h"
#include "base/number_map.h"
#include "base/test_hooks.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "engine/pubsub/pubsub.h"
#include "node/core/commit.h"
#include "node/core/state.h"
#include "node/publish/gap_notices.h"
#include "node/publish/idle_lease.h"

/* A peer that leaves a PING unanswered for this long counts as silent: the answer is not merely in
 * transit. */
#define LATE_MS 1000

/* Another node, and the last proxy report that it has sent. These reports reveal lost Pub/Sub
 * messages. A node that was never heard counts as stopped. */
struct reporter {
    struct list_link link;
    struct node_id id;
    struct proxy_report report;
    /* The bus link on which the peer's last proxy report arrived. It is reset to 0 when its count
     * of PUBLISH messages is added to `elsewhere_count`, the total for other links. */
    connection_number connection;
    /* A silent peer may mean lost Pub/Sub messages. This is the part of the peer's current silence
     * that has already been reported as such a loss, or needs no report. */
    time_ms noted_ms;
    /* When this node learned through others that the peer is running, although it seems stopped or
     * failed from here; 0: never. */
    time_ms seen_running_ms;
    /* Identifies the peer's process that has reported a PUBLISH which this node missed, while
     * subscribers have yet to be disconnected for that; otherwise 0. */
    uint64_t notice_run;
    time_ms notice_ms; /* when the peer last reported a PUBLISH that this node has missed */
    struct idle_lease lease;
    bool has_crashed; /* `report.is_last` rests on the signs of a crash, not on its word */
};

struct proxy_reports {
    struct list reporters;
    struct number_map by_id;
    uint64_t publication_count; /* how many pub/sub messages this process has published */
    struct gap_notices notices;
    const char *why_gap;

    /* This node's last request for idle leases, and the first one since a pause; 0: none. */
    time_ms asked_ms, first_asked_ms;
    time_ms idle_from_ms; /* when this node may grant an idle lease again */
    /* The end of the grants to nodes that have been removed, which can release nothing. */
    time_ms removed_until_ms;
    bool has_granted; /* since this node has last published */
    bool has_answer;
    bool is_report_due; /* all nodes get a report at the end of this turn */
    bool has_lost_link; /* in this turn, so the cluster core may have proved a crash */
};

static uint64_t key_of(const struct node_id *id)
{
    return crc64(0, bytes_of(id->hex, NODE_ID_SIZE));
}

static struct reporter *find_reporter(const struct node *node, const struct node_id *id)
{
    return number_map_find(&node->proxy_reports->by_id, key_of(id));
}

static void note_gap(struct node *node, const char *why)
{
    node->proxy_reports->why_gap = why;
}

const char *proxy_reports_take_gap(struct node *node)
{
    const char *why = node->proxy_reports->why_gap;
    node->proxy_reports->why_gap = NULL;
    return why;
}

static struct planned_failover own_failover(const struct node *node)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    const struct node_id *me = cluster_peer_id(node->cluster, 0);
    const struct metadata_shard *shard =
        group.metadata != NULL ? metadata_shard_of(group.metadata, me) : NULL;
    if (shard == NULL || group.paused_tenure == 0 || !node_id_equal(&shard->primary.node, me))
        return (struct planned_failover){ 0 };
    return (struct planned_failover){ group.paused_tenure, shard->primary.version };
}

struct planned_failover proxy_reports_failover(const struct node *node, size_t index)
{
    if (index == 0) return own_failover(node);
    const struct reporter *reporter = find_reporter(node, cluster_peer_id(node->cluster, index));
    return reporter != NULL ? reporter->report.failover : (struct planned_failover){ 0 };
}

/* ---- idle leases ---- */

static void hold_publishers(struct node *node)
{
    time_ms until_ms = node->proxy_reports->removed_until_ms;
    LIST_EACH(&node->proxy_reports->reporters, struct reporter, reporter, link)
    {
        until_ms = MAX(until_ms, idle_lease_revoked_until_ms(&reporter->lease));
    }
    ensure(until_ms <= node->clock.now_ms + IDLE_LEASE_MS);
    commit_on_idle_leases(node, until_ms);
}

static void revoke_leases(struct node *node)
{
    struct proxy_reports *reports = node->proxy_reports;
    reports->idle_from_ms = node->clock.now_ms + IDLE_LEASE_MS;
    if (!reports->has_granted) return;
    reports->has_granted = false;
    LIST_EACH(&reports->reporters, struct reporter, reporter, link)
    {
        reports->is_report_due |= idle_lease_revoke(&reporter->lease);
    }
    hold_publishers(node);
}

static void ask_for_leases(struct node *node)
{
    struct proxy_reports *reports = node->proxy_reports;
    time_ms age_ms = reports->asked_ms != 0 ? node->clock.now_ms - reports->asked_ms : TIME_NEVER;
    if (age_ms < IDLE_LEASE_MS / IDLE_LEASE_REQUESTS) return;
    if (age_ms >= IDLE_LEASE_MS / 2) reports->first_asked_ms = node->clock.now_ms;
    reports->asked_ms = node->clock.now_ms;
    reports->is_report_due = true;
}

bool proxy_reports_await_leases(struct node *node, time_ms patience_ms)
{
    const struct proxy_reports *reports = node->proxy_reports;
    ask_for_leases(node);
    if (node->clock.now_ms - reports->first_asked_ms >= patience_ms) return false;
    LIST_EACH(&reports->reporters, struct reporter, reporter, link)
    {
        if (reporter->connection != 0 &&
            reporter->lease.answered < (uint64_t)reports->first_asked_ms)
            return true;
    }
    return false;
}

bool proxy_reports_take_answer(struct node *node)
{
    bool has_answer = node->proxy_reports->has_answer;
    node->proxy_reports->has_answer = false;
    return has_answer;
}

/* Notes that a peer's process has ended, or is no member any more. If this node holds its idle
 * lease, the last report has counted every message that the process has acknowledged. Otherwise the
 * subscribers are closed now, for the reason `why`, so that later ones can stay. */
static void note_end(struct node *node, struct reporter *reporter, const char *why)
{
    bool was_idle = idle_lease_is_held(&reporter->lease, node->clock.now_ms) &&
                    !TEST_HOOK(node->options.cluster_plant == PLANT_IGNORES_IDLE_LEASE);
    idle_lease_release(&reporter->lease);
    if (reporter->report.is_last) return;
    COVERAGE_MARK("crash-under-idle-lease", was_idle);
    if (!was_idle) note_gap(node, why);
    reporter->report.is_last = reporter->has_crashed = true;
}

static void note_crashes(struct node *node)
{
    for (size_t index = 1; index < cluster_peer_count(node->cluster); index++) {
        if (!cluster_peer_has_crashed(node->cluster, index)) continue;
        struct reporter *reporter = find_reporter(node, cluster_peer_id(node->cluster, index));
        if (reporter == NULL) continue;
        /* While its link is open, the last report of a clean stop may still be on the way. */
        if (reporter->connection == 0) note_end(node, reporter, "a node has crashed");
        idle_lease_forget_holder(&reporter->lease);
    }
    hold_publishers(node);
}

/* ---- sending ---- */

void proxy_reports_count_publication(struct node *node)
{
    node->proxy_reports->publication_count++;
    revoke_leases(node);
}

/* Whether this node tells its peers how many messages it has published, by which proxies detect
 * lost ones. A node without proxy-port does so only if other nodes do, so most clusters exchange no
 * such reports. */
static bool sends_reports(const struct node *node)
{
    return node->cluster != NULL && (node->config->standalone.proxy_port != 0 ||
                                     !list_is_empty(&node->proxy_reports->reporters));
}

static struct idle_report idle_report_for(const struct node *node, const struct link *link)
{
    static const struct idle_lease none;
    struct node_id id;
    const struct reporter *reporter =
        cluster_link_peer(node->cluster, link->bus_link, &id) ? find_reporter(node, &id) : NULL;
    return idle_lease_report(reporter != NULL ? &reporter->lease : &none,
                             (uint64_t)node->proxy_reports->asked_ms);
}

static void report_if_changed(struct node *node, struct link *link,
                              struct planned_failover failover)
{
    if (!gap_notices_may_use(node, link)) return;
    ensure(link->publication_count <= node->proxy_reports->publication_count);
    struct proxy_report report = {
        .run = node->run_stamp,
        .elsewhere_count = node->proxy_reports->publication_count - link->publication_count,
        .failover = failover,
        .is_last = node->stop.is_finished,
        .idle = idle_report_for(node, link),
    };
    struct buffer message = { 0 };
    proxy_report_write(&report, &message);
    uint64_t digest = crc64(0, buffer_bytes(&message)) | 1;
    if (digest != link->report_digest) {
        link->report_digest = digest;
        output_append(&link->output, buffer_bytes(&message));
        node_link_wants_send(node, link);
    }
    buffer_fini(&message);
}

static void report_to_all(struct node *node)
{
    struct planned_failover failover = own_failover(node);
    node->proxy_reports->is_report_due = false;
    for (uint32_t place = 0; place < node->links.count; place++)
        report_if_changed(node, node->links.items[place], failover);
}

/* ---- receiving ---- */

/* Stops tracking a node's bus link. The count of PUBLISH messages received on that link is added to
 * the count for the node's earlier links. */
static void leave_link(struct reporter *reporter, const struct link *link)
{
    reporter->report.elsewhere_count += link->publication_count;
    reporter->connection = 0;
}

static struct reporter *find_or_add_reporter(struct node *node, const struct node_id *id)
{
    struct proxy_reports *reports = node->proxy_reports;
    struct reporter *reporter = find_reporter(node, id);
    if (reporter != NULL) return reporter;
    reporter = memory_alloc(sizeof(*reporter));
    *reporter = (struct reporter){ .id = *id, .report.is_last = true };
    list_append(&reports->reporters, &reporter->link);
    number_map_put(&reports->by_id, key_of(id), reporter);
    return reporter;
}

/* Resolves a pending notice that a node has published messages while its bus link was down. If
 * `run` is the process that the notice came from, its report shows whether messages were missed.
 * Another process of that node cannot tell, so messages then count as missed. */
static void settle_notice(struct node *node, struct reporter *reporter, uint64_t run)
{
    if (reporter->notice_run != 0 && reporter->notice_run != run)
        note_gap(node, "a node has published while its bus link was down");
    reporter->notice_run = 0;
}

static void take_notice(struct node *node, const struct gap_notice *notice)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &notice->publisher);
    struct reporter *reporter = find_or_add_reporter(node, &notice->publisher);
    /* Ignore the notice of a missed PUBLISH if the publishing process has sent this node reports
     * before, and is not marked FAIL. The message counts in its reports, or its silence, will
     * reveal any lost message. */
    bool has_failed = index > 0 && cluster_peer_flags(node->cluster, (size_t)index) & NODE_FAIL;
    /* The notice may overtake the report that revokes the lease, which a crash would then lose. */
    if (reporter->report.run == notice->run) idle_lease_release(&reporter->lease);
    if (reporter->report.run == notice->run && !has_failed && !reporter->has_crashed) return;
    settle_notice(node, reporter, notice->run);
    reporter->notice_run = notice->run;
    reporter->notice_ms = node->clock.now_ms;
    if (reporter->seen_running_ms == 0) reporter->seen_running_ms = node->clock.now_ms;
}

/* Whether a node other than `except` seems stopped or failed. Such a node may still have published
 * messages. Only a gap notice, the bus message that warns of missed Pub/Sub messages, would reveal
 * that, and a notice is lost when its link breaks. */
static bool misses_another(const struct node *node, const struct reporter *except)
{
    for (size_t index = 1; index < cluster_peer_count(node->cluster); index++) {
        const struct reporter *other = find_reporter(node, cluster_peer_id(node->cluster, index));
        if (other == except) continue;
        if (cluster_peer_flags(node->cluster, index) & NODE_FAIL) return true;
        if (other != NULL && other->report.is_last) return true;
    }
    return false;
}

/* Takes the part of the peer's latest report that is about idle leases, and answers at once. */
static void take_idle_report(struct node *node, struct reporter *reporter)
{
    struct proxy_reports *reports = node->proxy_reports;
    const struct proxy_report *report = &reporter->report;
    struct idle_lease *lease = &reporter->lease, before = *lease;
    time_ms now_ms = node->clock.now_ms;
    idle_lease_take_answer(lease, &report->idle, node->run_stamp, now_ms);
    idle_lease_take_request(lease, &report->idle, report->run, now_ms >= reports->idle_from_ms,
                            now_ms);
    if (report->is_last) idle_lease_forget_holder(lease);
    reports->has_granted |= lease->is_granted;
    reports->has_answer |= lease->answered != before.answered;
    if (idle_lease_revoked_until_ms(lease) != idle_lease_revoked_until_ms(&before))
        hold_publishers(node);
    if (lease->request == before.request && lease->released == before.released) return;
    struct link *link = node_link_to_peer(node, &reporter->id);
    if (link != NULL) report_if_changed(node, link, own_failover(node));
}

/* Processes a peer's report of its PUBLISH count, once the cluster core knows which node is on this
 * link. The report is kept until then, because the peer sends it only once. */
static void take_pending_report(struct node *node, struct link *link)
{
    struct proxy_report report = link->pending_report;
    struct node_id id;
    if (report.run == 0 || !cluster_link_peer(node->cluster, link->bus_link, &id)) return;
    link->pending_report = (struct proxy_report){ 0 };
    struct reporter *reporter = find_or_add_reporter(node, &id);
    bool has_reconnected =
        report.run == reporter->report.run && reporter->connection != link->number;
    if (has_reconnected && misses_another(node, reporter))
        note_gap(node, "a bus link was down while another node was away");
    if (reporter->connection != 0 && reporter->connection != link->number)
        leave_link(reporter, node_link_find(node, reporter->connection));
    bool has_restarted = reporter->report.run != 0 && report.run != reporter->report.run;
    if (has_restarted) note_end(node, reporter, "a node has crashed");
    if (report.elsewhere_count != (has_restarted ? 0 : reporter->report.elsewhere_count))
        note_gap(node, "a node has published while its bus link was down");
    if (link->has_dropped_publication) note_gap(node, "a node has published before it was known");
    link->has_dropped_publication = false;
    settle_notice(node, reporter, report.run);
    reporter->report = report;
    reporter->seen_running_ms = 0;
    reporter->connection = link->number;
    reporter->has_crashed = false;
    take_idle_report(node, reporter);
}

void proxy_reports_receive(struct node *node, struct link *link, struct bytes message)
{
    struct gap_notice notice;
    struct node_id sender;
    if (!gap_notice_read(message, &notice) &&
        cluster_link_peer(node->cluster, link->bus_link, &sender)) {
        if (node_id_equal(&sender, &notice.publisher))
            gap_notices_forward(node, &notice);
        else
            take_notice(node, &notice);
    }
    struct proxy_report report;
    if (node_link_is_outbound(link) || proxy_report_read(message, &report)) return;
    link->pending_report = report;
    take_pending_report(node, link);
}

static time_ms silent_for_ms(const struct node *node, size_t index)
{
    time_ms since_ms = cluster_peer_silent_ms(node->cluster, index);
    return since_ms == 0 ? 0 : node_waited_ms(node, since_ms);
}

/* Notes when gossip shows that a peer which seems stopped or failed still answers other nodes'
 * PINGs. Such a peer may publish messages behind a partition, and if it runs Valkey, it
 * sends no notice that this node has missed them. */
static void read_gossip(struct node *node, const struct gossip *entry)
{
    if (entry->ping_sent_s != 0 || entry->flags & (NODE_PFAIL | NODE_FAIL)) return;
    ptrdiff_t index = cluster_peer_find(node->cluster, &entry->id);
    if (index <= 0 || silent_for_ms(node, (size_t)index) < LATE_MS) return;
    struct reporter *reporter = find_or_add_reporter(node, &entry->id);
    bool has_failed = cluster_peer_flags(node->cluster, (size_t)index) & NODE_FAIL;
    if (reporter->seen_running_ms == 0 && (reporter->report.is_last || has_failed))
        reporter->seen_running_ms = node->clock.now_ms;
}

/* Records that a node is running because it was heard, even if its first report has not been
 * processed yet. A node in a handshake is skipped: its id is made up, and the end of the handshake
 * must not look like a removal. */
static void note_running(struct node *node, const struct node_id *id)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, id);
    if (index < 0 || cluster_peer_flags(node->cluster, (size_t)index) & NODE_HANDSHAKE) return;
    struct reporter *reporter = find_or_add_reporter(node, id);
    if (reporter->report.run == 0) reporter->report.is_last = false;
}

void proxy_reports_on_message(struct node *node, struct link *link,
                              const struct cluster_message *message)
{
    struct node_id id;
    if (message->type == MESSAGE_PUBLISH && !node_link_is_outbound(link)) {
        link->publication_count++;
        if (!link->is_of_member && sends_reports(node))
            link->has_dropped_publication |= !cluster_link_peer(node->cluster, link->bus_link, &id);
    }
    take_pending_report(node, link);
    if (message->is_light || !sends_reports(node)) return;
    if (!cluster_link_peer(node->cluster, link->bus_link, &id)) return;
    for (uint32_t i = 0; i < message->gossip_count; i++) read_gossip(node, &message->gossip[i]);
    if (!link->is_of_member && !node_link_is_outbound(link) && !link->is_eir)
        note_gap(node, "a Valkey node has opened a new bus link");
    if (!link->is_of_member && link->is_eir) note_running(node, &id);
    link->is_of_member = true;
    report_if_changed(node, link, own_failover(node));
}

void proxy_reports_on_released(struct node *node, const struct link *link)
{
    node->proxy_reports->has_lost_link = true;
    if (node_link_is_outbound(link)) return;
    if (link->is_of_member && !link->is_eir)
        note_gap(node, "the bus link of a Valkey node has closed");
    LIST_EACH(&node->proxy_reports->reporters, struct reporter, reporter, link)
    {
        if (reporter->connection == link->number) leave_link(reporter, link);
    }
}

/* ---- the service ---- */

static void remove_reporter(struct proxy_reports *reports, struct reporter *reporter)
{
    number_map_remove(&reports->by_id, key_of(&reporter->id));
    list_remove(&reporter->link);
    memory_free(reporter);
}

static void review_reporter(struct node *node, struct reporter *reporter)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &reporter->id);
    if (index < 0) {
        const char *why = "a node was removed that has not stopped";
        note_end(node, reporter, why);
        if (reporter->seen_running_ms != 0) note_gap(node, why);
        struct proxy_reports *reports = node->proxy_reports;
        (void)idle_lease_revoke(&reporter->lease);
        reports->removed_until_ms =
            MAX(reports->removed_until_ms, idle_lease_revoked_until_ms(&reporter->lease));
        remove_reporter(reports, reporter);
        hold_publishers(node);
        return;
    }
    time_ms silent_ms = silent_for_ms(node, (size_t)index);
    if (silent_ms < LATE_MS) reporter->noted_ms = 0;
    if (silent_ms < LATE_MS && reporter->notice_run == 0) reporter->seen_running_ms = 0;
    /* A restarted peer may connect to other nodes before it connects to this one. So allow a grace
     * period before reporting that its Pub/Sub messages may have been missed. */
    time_ms grace_ms = MAX(node->config->standalone.proxy_timeout_ms, LATE_MS);
    if (reporter->seen_running_ms != 0 &&
        node_waited_ms(node, reporter->seen_running_ms) >= grace_ms) {
        /* Keep a recent notice of missed PUBLISH messages in force. Disconnected clients subscribe
         * again at once, and may miss further messages that the same notice covers. */
        if (node_waited_ms(node, reporter->notice_ms) > GAP_NOTICE_MS) reporter->notice_run = 0;
        reporter->seen_running_ms = reporter->notice_run != 0 ? node->clock.now_ms : 0;
        note_gap(node, "a node is silent on the bus, and answers other nodes");
    }
    if (silent_ms < LATE_MS || reporter->report.is_last) return;
    /* Keep reporting possibly missed Pub/Sub messages only while the silent node is PFAIL: a failed
     * node publishes nothing more, but a node that only this node suspects may go on publishing. */
    bool is_suspected = cluster_peer_flags(node->cluster, (size_t)index) & NODE_PFAIL;
    if (reporter->noted_ms != 0 && !is_suspected) reporter->noted_ms = silent_ms;
    if (silent_ms - reporter->noted_ms < node->config->standalone.proxy_timeout_ms) return;
    reporter->noted_ms = silent_ms;
    note_gap(node, "a node is silent on the bus");
}

static void proxy_reports_cron(struct node *node)
{
    if (!sends_reports(node)) return;
    if (engine_pubsub(node->engine)->proxied_count > 0) ask_for_leases(node);
    report_to_all(node);
    LIST_EACH(&node->proxy_reports->reporters, struct reporter, reporter, link)
    review_reporter(node, reporter);
}

static void proxy_reports_end_turn(struct node *node)
{
    if (!sends_reports(node)) return;
    struct proxy_reports *reports = node->proxy_reports;
    if (reports->has_lost_link) note_crashes(node);
    reports->has_lost_link = false;
    gap_notices_send(node, &reports->notices, reports->publication_count);
    if (reports->is_report_due || node->stop.is_finished) report_to_all(node);
}

static void proxy_reports_create(struct node *node)
{
    list_init(&node->proxy_reports->reporters);
}

static void proxy_reports_destroy(struct node *node)
{
    LIST_EACH(&node->proxy_reports->reporters, struct reporter, reporter, link)
    remove_reporter(node->proxy_reports, reporter);
    number_map_fini(&node->proxy_reports->by_id);
}

const struct service proxy_reports_service = {
    .name = "proxy_reports",
    SERVICE_FIELD(proxy_reports),
    .create = proxy_reports_create,
    .destroy = proxy_reports_destroy,
    .turn[PHASE_CRON] = proxy_reports_cron,
    .turn[PHASE_REPLIES] = proxy_reports_end_turn,
};
