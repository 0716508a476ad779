/* Health reports: tells other nodes of this node's problems, stores their reports, and logs the
 * resulting health of the cluster.
 *
 * Like a PONG, a report is sent on the bus link that its receiver opened. It is valid until the
 * next report or until that link closes, so it needs no repetition or expiry. On a new link it
 * precedes the first PONG. A PONG without a report thus means "no problem", and a healthy cluster
 * sends no reports. */
#include "node/bus/health_watch.h"

#include "base/memory.h"
#include "cluster/admission_view.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/group_view.h"
#include "cluster/health_view.h"
#include "cluster/plan_view.h"
#include "cluster/view.h"
#include "node/aof/aof.h"
#include "node/auth/admission.h"
#include "node/auth/secret.h"
#include "node/bus/analyzers.h"
#include "node/bus/bus.h"
#include "node/bus/metadata_file.h"
#include "node/bus/nodes_conf.h"
#include "node/bus/replica_acks.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/core/usage_meter.h"
#include "node/repl/follow.h"
#include <stdio.h>

/* A health report says when its problem is expected to end. A change of that time by less than this
 * causes no new report. */
#define BOUND_SLACK_MS 500

struct heard_report {
    connection_number connection;
    struct health_report report;
};

/* Records since when a primary has been short of a replica. */
struct lack {
    struct node_id id;
    time_ms since_ms;
};

struct health_watch {
    struct health_report own, told;
    /* The health reports from other nodes, at most one for each outbound link; owned. */
    struct heard_report *heard;
    size_t heard_count;
    struct replica_acks acks;
    struct lack *lacks; /* owned; the primaries that lack a replica, in node order */
    size_t lack_count;
    /* These identify the version of the cluster metadata from which `wants_replicas` was
     * computed. */
    uint64_t shape_group, shape_version;
    unsigned admission; /* last seen flags that make the node refuse requests (admission_of) */
    /* State that one evaluation of the cluster's health passes on to the next; see struct
     * health_facts. */
    time_ms timeout_ms, quorum_ms, assigned_ms;
    bool wants_replicas, lacks_quorum, was_ok, has_been_ok;
    bool has_logged_ok;
    bool is_nearly_full;
    time_ms full_since_ms;
    bool is_new;          /* the cluster had not formed when `own` was last updated */
    struct buffer logged; /* the description of the last logged outage; empty once that is over */
};

/* ---- this node's report ---- */

static void find_own_report(const struct node *node, struct health_report *report)
{
    *report = (struct health_report){ .kind = PROBLEM_LOADING, .until_ms = TIME_NEVER };
    if (node_is_starting(node)) return;
    cluster_health_report(node->cluster, report);
    report->cannot_save = nodes_conf_error(node) || metadata_file_error(node);
    if (report->kind != PROBLEM_NONE) return;
    const struct permit *permit = engine_permit(node->engine);
    bool has_slots = cluster_peer_slot_count(node->cluster, 0) > 0;
    const char *text = has_slots ? engine_why_no_writes(node->engine) : NULL;
    if (has_slots && permit->lacks_slots != NULL) {
        report->kind = PROBLEM_NOT_SERVING;
        text = permit->lacks_slots;
    } else if (node->lease.is_refusing && !permit_has_lease(permit, node->clock.now_ms)) {
        report->kind = PROBLEM_NO_LEASE;
        text = NULL;
    } else if (text != NULL) {
        report->kind = PROBLEM_REFUSES_WRITES;
    } else if (permit->misconf != NULL || report->cannot_save) {
        report->kind = PROBLEM_CANNOT_SAVE;
    } else if (node->follow->is_standby_stopped) {
        report->kind = PROBLEM_STANDBY_STOPPED;
    } else if (aof_print_lag(node, report->text, sizeof(report->text))) {
        report->kind = PROBLEM_AOF_BEHIND;
    } else if (node->bus->facts.lacks_memory) {
        report->kind = PROBLEM_LACKS_MEMORY;
    } else if (node->health->is_nearly_full) {
        report->kind = PROBLEM_NEARLY_FULL;
    }
    if (text != NULL) (void)snprintf(report->text, sizeof(report->text), "%s", text);
}

static void update_own_report(const struct node *node, struct health_watch *watch)
{
    struct health_report before = watch->own;
    if (!watch->is_nearly_full) watch->full_since_ms = node->clock.now_ms;
    watch->is_nearly_full =
        cluster_peer_slot_count(node->cluster, 0) > 0 && usage_is_nearly_full(node);
    find_own_report(node, &watch->own);
    watch->own.unacked = before.unacked;
    bool goes_on = before.kind == watch->own.kind ||
                   (problem_kind_refuses(before.kind) && problem_kind_refuses(watch->own.kind));
    /* The wait for the other seeds is no outage. If it counted, the moment in which a new cluster
     * elects its voters would be logged as one. */
    if (watch->is_new && !cluster_is_new(node->cluster)) goes_on = false;
    watch->is_new = cluster_is_new(node->cluster);
    watch->own.since_ms = goes_on ? before.since_ms : node->clock.now_ms;
    if (watch->own.kind == PROBLEM_NEARLY_FULL) watch->own.since_ms = watch->full_since_ms;
}

/* Frees the message. */
static void send_message(struct node *node, struct link *link, struct buffer *message)
{
    if (admission_holds(node, link))
        secret_queue(node, link, buffer_bytes(message));
    else
        output_append(&link->output, buffer_bytes(message));
    buffer_fini(message);
    node_link_wants_send(node, link);
}

static void send_report(struct node *node, struct link *link, const struct health_report *report)
{
    struct buffer message = { 0 };
    health_report_write(report, node->clock.now_ms, &message);
    send_message(node, link, &message);
}

static bool is_worth_telling(const struct node *node, const struct health_watch *watch)
{
    enum problem_kind kind = watch->own.kind;
    bool has_lasted = node->clock.now_ms - watch->own.since_ms > watch->timeout_ms;
    /* A problem that is only a warning may come and go, so report it only if it lasts. For example,
     * a node at its memory limit refuses one write and accepts the next. */
    if (!problem_kind_refuses(kind)) return has_lasted;
    /* Tell other nodes that a primary is not being replaced only if that problem lasts, so that
     * sending health reports never delays a failover. */
    if (kind == PROBLEM_NOT_REPLACED) return has_lasted;
    /* A replica that has been loading its data for long reports that, so that other nodes know why
     * it acknowledges no writes. */
    if (cluster_peer_slot_count(node->cluster, 0) == 0)
        return problem_kind_is_of_shard(kind) || (kind == PROBLEM_LOADING && has_lasted);
    /* A primary reports the cluster as down only if that lasts, or if the cluster has never been
     * up. Otherwise each failover would make every primary send such a report to every node. */
    return kind != PROBLEM_SEES_DOWN || has_lasted || !watch->has_been_ok;
}

static bool is_same_problem(const struct health_report *a, const struct health_report *b)
{
    return a->kind == b->kind && node_id_equal(&a->awaited, &b->awaited) &&
           strcmp(a->text, b->text) == 0 && a->cannot_save == b->cannot_save &&
           MAX(a->until_ms, b->until_ms) - MIN(a->until_ms, b->until_ms) < BOUND_SLACK_MS;
}

static bool are_same_replicas(const struct unacked_replicas *a, const struct unacked_replicas *b)
{
    bool are_same = a->count == b->count;
    for (unsigned i = 0; are_same && i < a->count; i++)
        are_same = node_id_equal(&a->items[i].id, &b->items[i].id) &&
                   a->items[i].is_syncing == b->items[i].is_syncing;
    return are_same;
}

static bool is_empty(const struct health_report *report)
{
    return report->kind == PROBLEM_NONE && report->unacked.count == 0;
}

static void tell_changes(struct node *node, struct health_watch *watch)
{
    struct health_report rest = { .since_ms = watch->own.since_ms, .until_ms = TIME_NEVER };
    /* A node at its limit refuses writes on and off, but is nearly full all the time. */
    if (watch->is_nearly_full && node->clock.now_ms - watch->full_since_ms > watch->timeout_ms) {
        rest.kind = PROBLEM_NEARLY_FULL;
        rest.since_ms = watch->full_since_ms;
    }
    if (watch->own.cannot_save && problem_kind_refuses(watch->own.kind))
        rest.kind = PROBLEM_CANNOT_SAVE;
    const struct health_report *report = is_worth_telling(node, watch) ? &watch->own : &rest;
    bool is_news_to_all = !is_same_problem(report, &watch->told);
    if (!is_news_to_all && are_same_replicas(&watch->own.unacked, &watch->told.unacked)) return;
    if (is_news_to_all) watch->told = *report;
    watch->told.unacked = watch->own.unacked;
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (node_link_is_open_bus(link) && link->takes_health)
            send_report(node, link, &watch->told);
    }
}

void health_watch_greet(struct node *node, struct link *link, const struct cluster_message *message)
{
    if (link->takes_health || node_link_is_outbound(link) || message->type > MESSAGE_MEET) return;
    if (!message->eir.is_present) return;
    if (node_id_is_none(&message->sender) || cluster_peer_find(node->cluster, &message->sender) < 0)
        return;
    struct health_watch *watch = node->health;
    update_own_report(node, watch);
    tell_changes(node, watch);
    link->takes_health = true;
    if (!is_empty(&watch->told)) send_report(node, link, &watch->told);
    struct buffer greeting = { 0 };
    analyzers_write_greeting(node, &greeting);
    if (greeting.size > 0) send_message(node, link, &greeting);
}

/* ---- the others' reports ---- */

void health_watch_receive(struct node *node, const struct link *link, struct bytes message)
{
    struct health_watch *watch = node->health;
    struct heard_report heard = { .connection = link->number };
    if (!node_link_is_outbound(link) ||
        health_report_read(message, node->clock.now_ms, &heard.report))
        return;
    size_t at = 0;
    while (at < watch->heard_count && watch->heard[at].connection != link->number) at++;
    if (at == watch->heard_count)
        watch->heard = memory_realloc(watch->heard, ++watch->heard_count * sizeof(heard));
    watch->heard[at] = heard;
}

/* Returns the index of a health report's sender, or -1 if the report is no longer valid. */
static ptrdiff_t find_sender(const struct node *node, const struct heard_report *heard)
{
    const struct link *link = node_link_find(node, heard->connection);
    struct node_id id;
    if (is_empty(&heard->report) || link == NULL ||
        !cluster_link_peer(node->cluster, link->bus_link, &id))
        return -1;
    return cluster_peer_find(node->cluster, &id);
}

static void drop_ended_reports(const struct node *node, struct health_watch *watch)
{
    for (size_t at = watch->heard_count; at-- > 0;)
        if (find_sender(node, &watch->heard[at]) < 0)
            watch->heard[at] = watch->heard[--watch->heard_count];
}

void health_watch_facts_init(const struct node *node, struct health_facts *facts)
{
    const struct health_watch *watch = node->health;
    health_facts_init(facts, node->cluster);
    facts->now_ms = node->clock.now_ms;
    facts->nodes[0].report = &watch->own;
    for (size_t at = 0; at < watch->heard_count; at++) {
        ptrdiff_t index = find_sender(node, &watch->heard[at]);
        if (index > 0) facts->nodes[index].report = &watch->heard[at].report;
    }
}

/* ---- replicas ---- */

struct link_views {
    struct follower_view *items; /* owned; the state of each attached replica */
    size_t count;
};

static void add_link_view(void *context, const struct follower_view *view)
{
    struct link_views *views = context;
    views->items = memory_realloc(views->items, (views->count + 1) * sizeof(*view));
    views->items[views->count++] = *view;
}

/* Emits an event when a replica stops or resumes acknowledging writes. The warning is delayed,
 * because a replica that has just returned counts as overdue until its first acknowledgement. Other
 * events report a replica that is down or syncing. */
static void log_replica(struct node *node, struct replica_ack *entry,
                        const struct health_facts *facts)
{
    enum problem_kind kind = health_judge_replica(facts, entry->index);
    struct event_node name = facts->nodes[entry->index].name;
    if (kind != PROBLEM_NOT_REPLICATING) entry->excused_ms = facts->now_ms;
    if (entry->is_logged && !entry->is_overdue) {
        node_emit(node, EVENT_REPLICA_REPLICATES_AGAIN, .node = name);
        entry->is_logged = false;
    } else if (!entry->is_logged && facts->now_ms - entry->excused_ms > ACK_TIMEOUT_MIN_MS) {
        const char *remedy = problem_remedy(&(struct health_problem){ .kind = kind });
        node_emit(node, EVENT_REPLICA_NOT_REPLICATING, .node = name,
                  .duration_ms = facts->now_ms - entry->acked_ms, .name = bytes_text(remedy));
        entry->is_logged = true;
    }
}

static void review_replicas(struct node *node, struct health_watch *watch,
                            const struct health_facts *health)
{
    struct link_views links = { 0 };
    primary_each(node->primary, health->now_ms, add_link_view, &links);
    struct ack_facts facts = { .health = health,
                               .node_timeout_ms = node->config->cluster_node_timeout_ms,
                               .is_serving = !problem_kind_refuses(watch->own.kind),
                               .offset = backlog_lineage(node->backlog)->offset,
                               .links = links.items,
                               .link_count = links.count };
    replica_acks_review(&watch->acks, &facts, &watch->own.unacked);
    memory_free(links.items);
    for (unsigned i = 0; i < watch->acks.count; i++)
        log_replica(node, &watch->acks.items[i], health);
}

/* Whether the operator wants each shard to have replicas. The answer is cached for each version of
 * the metadata, because it can take a walk over all slots. Classic mode records no wanted number,
 * so the answer is false there. A dead replica still shows in that mode, because it is never
 * removed automatically. */
static bool wants_replicas(const struct node *node, struct health_watch *watch)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (group.metadata == NULL) return false;
    if (group.group_number != watch->shape_group || group.version != watch->shape_version)
        watch->wants_replicas = cluster_wanted_size(node->cluster).replicas > 0;
    watch->shape_group = group.group_number;
    watch->shape_version = group.version;
    return watch->wants_replicas;
}

/* Returns since when the primary `id` has had no replica. Primaries are usually looked up in the
 * order in which they are stored, so the search resumes at `at`, just after the previous match. */
static time_ms find_lack_ms(const struct health_watch *watch, const struct node_id *id, size_t *at,
                            time_ms now_ms)
{
    for (size_t tried = 0; tried < watch->lack_count; tried++) {
        const struct lack *lack = &watch->lacks[(*at)++ % watch->lack_count];
        if (node_id_equal(&lack->id, id)) return lack->since_ms;
    }
    return now_ms;
}

static void date_lacks(const struct node *node, struct health_watch *watch,
                       struct health_facts *facts)
{
    struct lack *lacks = NULL;
    size_t count = 0, at = 0;
    for (size_t i = 0; i < facts->node_count; i++) {
        if (!health_lacks_replica(facts, i)) continue;
        const struct node_id *id = cluster_peer_id(node->cluster, i);
        facts->nodes[i].lacking_ms = find_lack_ms(watch, id, &at, facts->now_ms);
        if (lacks == NULL) lacks = memory_alloc(facts->node_count * sizeof(*lacks));
        lacks[count++] = (struct lack){ *id, facts->nodes[i].lacking_ms };
    }
    memory_free(watch->lacks);
    watch->lacks = lacks;
    watch->lack_count = count;
}

/* ---- the verdict ---- */

void health_watch_judge(struct node *node, struct health *health)
{
    struct health_watch *watch = node->health;
    update_own_report(node, watch);
    drop_ended_reports(node, watch);
    struct health_facts facts;
    health_watch_facts_init(node, &facts);
    review_replicas(node, watch, &facts);
    facts.wants_replicas = wants_replicas(node, watch);
    date_lacks(node, watch, &facts);
    analyzers_add_facts(node, &facts);
    /* If the quorum turns out to be lost, count the loss from now. The previous health check may be
     * long ago, if this process was paused. */
    if (!watch->lacks_quorum) watch->quorum_ms = facts.now_ms;
    facts.quorum_ms = watch->quorum_ms;
    facts.assigned_ms = MAX(watch->assigned_ms, node->started.now_ms);
    facts.was_ok = watch->was_ok;
    facts.has_been_ok = watch->has_been_ok;
    health_judge(&facts, health);
    watch->timeout_ms = facts.timeout_ms;
    watch->lacks_quorum = facts.lacks_quorum;
    if (health->slots_assigned == SLOT_COUNT) watch->assigned_ms = facts.now_ms;
    watch->was_ok = health->is_ok;
    watch->has_been_ok |= health->is_ok;
    health_facts_fini(&facts);
}

time_ms health_watch_wall_ms(const struct node *node, time_ms at_ms)
{
    ensure(at_ms != TIME_NEVER);
    return node->clock.wall_ms + (at_ms - node->clock.now_ms);
}

/* Logs the start and the end of an outage. An outage that ends within the heartbeat timeout is not
 * logged here: other events report it, as they do the formation of a cluster. */
static void log_outage(struct node *node, struct health_watch *watch, const struct health *health)
{
    if (health->slots_refused == 0 && !health->is_excluded && watch->logged.size > 0) {
        node_emit(node, EVENT_OUTAGE_ENDED);
        buffer_fini(&watch->logged);
    }
    if (health->slots_fail == 0 && !health->is_excluded) return;
    if (node->clock.now_ms - health->problems->since_ms <= watch->timeout_ms) return;
    struct buffer text = { 0 };
    health_print_summary(health, &text);
    buffer_append_byte(&text, 0);
    struct bytes remedy = bytes_text(problem_remedy(health->problems));
    /* An outage is logged again only when its text changes. Include the advice to the operator in
     * that text, so that new advice is logged too. */
    buffer_append(&text, remedy);
    if (!bytes_equal(buffer_bytes(&text), buffer_bytes(&watch->logged)))
        node_emit(node, EVENT_OUTAGE, .cause = text.data, .name = remedy);
    buffer_fini(&watch->logged);
    watch->logged = text;
}

/* ---- the service ---- */

static void review(struct node *node)
{
    if (node->cluster == NULL) return;
    struct health_watch *watch = node->health;
    struct health health;
    health_watch_judge(node, &health);
    tell_changes(node, watch);
    if (health.is_ok != watch->has_logged_ok)
        node_emit(node, EVENT_CLUSTER_STATE_CHANGED,
                  .name = health.is_ok ? BYTES("ok") : BYTES("fail"));
    watch->has_logged_ok = health.is_ok;
    log_outage(node, watch, &health);
    health_fini(&health);
}

/* Packs the flags that change when this node begins or ceases to refuse requests. They are cheap to
 * read in every turn. */
static unsigned admission_of(const struct node *node)
{
    const struct permit *permit = engine_permit(node->engine);
    return (unsigned)(permit->is_cluster_down | (permit->not_serving != NULL) << 1 |
                      permit->is_replica << 2 | node->lease.is_refusing << 3 |
                      node->has_begun << 4);
}

static void review_changes(struct node *node)
{
    if (node->cluster == NULL) return;
    struct health_watch *watch = node->health;
    if (admission_of(node) == watch->admission && watch->was_ok == watch->has_logged_ok) return;
    watch->admission = admission_of(node);
    review(node);
}

static void health_watch_destroy(struct node *node)
{
    memory_free(node->health->heard);
    memory_free(node->health->lacks);
    buffer_fini(&node->health->logged);
}

const struct service health_watch_service = {
    .name = "health_watch",
    SERVICE_FIELD(health),
    .destroy = health_watch_destroy,
    .turn[PHASE_CRON] = review,
    .turn[PHASE_AFTER_CLIENTS] = review_changes,
};
