/* The exchange of statistics between nodes, for the status page.
 *
 * The members' reports to the planner cannot be used instead: they exist only in consensus mode,
 * and make a node measure its keys. This exchange uses the bus links but bypasses the cluster core,
 * so it does not affect failure detection. A replica that is above its maxmemory also uses it, to
 * learn its primary's limit.
 *
 * Asking one node costs two system calls and a turn. So each round asks a fixed number of nodes,
 * those with the oldest statistics. A large cluster thus costs no more than a small one, but its
 * figures are older. Only the first round asks more nodes, to fill the status page. */
#include "node/bus/peer_stats.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/auth/admission.h"
#include "node/bus/own_stats.h"
#include "node/bus/peer_events.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/core/usage_meter.h"
#include "search/stored.h"

#define ROUND_SIZE       5 /* peers asked for statistics per round; each costs about 60 us */
#define FIRST_ROUND_SIZE 128
#define ROUND_PAUSE_MS   500
/* A node that syncs, moves slots or has a problem is asked for statistics this many times as often
 * as others. */
#define BUSY_WEIGHT 8
/* A node counts as silent when it has not answered requests for statistics for this long. The time
 * is measured from the first unanswered request to a later request, so it does not grow while
 * nobody asks. */
#define SILENT_MS 1900
/* All statistics are forgotten when nobody has looked at the status page for this long. */
#define IDLE_MS 15000
/* An open status page polls every second. After a longer gap than this the peers' statistics are
 * stale, so a request asks for them anew, and waits for a while. */
#define STALE_MS      1500
#define FIRST_WAIT_MS 500

/* The statistics of one peer. Rows are indexed like the known nodes; when that order changes, a row
 * whose id no longer matches is reset. */
struct row {
    struct node_id id;
    /* When the peer was last asked for its statistics, and when it last answered; 0: never. */
    time_ms asked_ms, answered_ms;
    time_ms awaited_ms; /* when the oldest unanswered request for statistics was sent; 0: none */
    uint64_t known_event_id;
    struct node_stats stats;
    struct buffer indexes; /* what stats.indexes borrows */
    struct usage_report usage;
    bool has_usage;
};

struct peer_table {
    struct row *rows; /* owned; the peers' statistics; NULL while nobody views the status page */
    size_t count;
    bool is_round_due;
    time_ms round_ms, first_round_ms;
    struct peer_events events;
    struct {
        struct node_id id; /* the primary that has told `maxmemory_bytes`; none before that */
        uint64_t maxmemory_bytes;
        time_ms asked_ms;
    } primary;
};

/* Returns the index of the peer at the other end of a bus link, or -1. */
static ptrdiff_t find_peer(const struct node *node, const struct link *link)
{
    struct node_id id;
    if (!cluster_link_peer(node->cluster, link->bus_link, &id)) return -1;
    return cluster_peer_find(node->cluster, &id);
}

static struct row *find_row(const struct node *node, const struct peer_table *table,
                            ptrdiff_t index)
{
    if (index < 0 || (size_t)index >= table->count) return NULL;
    struct row *row = &table->rows[index];
    return node_id_equal(&row->id, cluster_peer_id(node->cluster, (size_t)index)) ? row : NULL;
}

static void send_message(struct node *node, struct link *link, struct buffer *message)
{
    output_append(&link->output, buffer_bytes(message));
    buffer_fini(message);
    node_link_wants_send(node, link);
}

static void row_fini(struct row *row)
{
    buffer_fini(&row->indexes);
    usage_fini(&row->usage);
}

/* ---- asking ---- */

struct ranked_peer {
    struct link *link;
    struct row *row;
    time_ms urgency;
};

static void align_rows(const struct node *node, struct peer_table *table)
{
    size_t count = cluster_peer_count(node->cluster);
    ensure(table->rows != NULL || table->count == 0);
    for (size_t i = 0; i < table->count; i++)
        if (i >= count || !node_id_equal(&table->rows[i].id, cluster_peer_id(node->cluster, i)))
            row_fini(&table->rows[i]);
    if (count != table->count)
        table->rows = memory_realloc(table->rows, count * sizeof(struct row));
    for (size_t i = 0; i < count; i++) {
        const struct node_id *id = cluster_peer_id(node->cluster, i);
        if (i >= table->count || !node_id_equal(&table->rows[i].id, id))
            table->rows[i] = (struct row){ .id = *id };
    }
    table->count = count;
}

/* Valkey is sent nothing. */
static bool may_ask(const struct node *node, const struct link *link)
{
    bool is_outbound = node_link_is_outbound(link);
    return node_link_is_open_bus(link) && is_outbound && link->is_eir && !link->is_for_heartbeats &&
           !admission_holds(node, link);
}

static time_ms urgency_of(const struct row *row, time_ms now_ms)
{
    if (row->asked_ms == 0) return TIME_NEVER;
    const struct node_stats *stats = &row->stats;
    bool is_busy = stats->move_count > 0 || stats->is_loading || stats->problem[0] != 0 ||
                   stats->stream == STREAM_DOWN || stats->stream == STREAM_SYNCING ||
                   row->awaited_ms != 0;
    return (now_ms - row->asked_ms) * (is_busy ? BUSY_WEIGHT : 1);
}

/* Inserts a peer into a list of at most `size`, the most urgent first. Returns its new length. */
static size_t rank(struct ranked_peer *list, size_t count, size_t size,
                   struct ranked_peer candidate)
{
    size_t at = count;
    for (; at > 0 && list[at - 1].urgency < candidate.urgency; at--)
        if (at < size) list[at] = list[at - 1];
    if (at < size) list[at] = candidate;
    return MIN(count + 1, size);
}

static void ask_round(struct node *node, struct peer_table *table, size_t size)
{
    ensure(size <= FIRST_ROUND_SIZE);
    time_ms now_ms = node->clock.now_ms;
    size_t count = 0;
    struct ranked_peer chosen[FIRST_ROUND_SIZE];
    align_rows(node, table);
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        struct row *row = may_ask(node, link) ? find_row(node, table, find_peer(node, link)) : NULL;
        if (row == NULL) continue;
        count =
            rank(chosen, count, size, (struct ranked_peer){ link, row, urgency_of(row, now_ms) });
    }
    for (size_t i = 0; i < count; i++) {
        struct stats_question question = { .known_event_id = chosen[i].row->known_event_id };
        struct buffer message = { 0 };
        /* Usage comes first, so that it has arrived when the statistics have. */
        if (cluster_peer_slot_count(node->cluster, (size_t)(chosen[i].row - table->rows)) > 0)
            stats_write_usage_question(&message);
        else
            chosen[i].row->has_usage = false;
        stats_write_question(&question, &message);
        send_message(node, chosen[i].link, &message);
        chosen[i].row->asked_ms = now_ms;
        if (chosen[i].row->awaited_ms == 0) chosen[i].row->awaited_ms = now_ms;
    }
    table->is_round_due = false;
    table->round_ms = now_ms;
}

void peer_stats_refresh(struct node *node)
{
    node->peer_table->is_round_due = node->cluster != NULL;
}

bool peer_stats_are_ready(struct node *node)
{
    struct peer_table *table = node->peer_table;
    if (node->cluster == NULL) return true;
    if (table->rows == NULL || node->clock.now_ms - table->round_ms > STALE_MS) {
        ask_round(node, table, FIRST_ROUND_SIZE);
        table->first_round_ms = node->clock.now_ms;
    }
    if (node->clock.now_ms - table->first_round_ms >= FIRST_WAIT_MS) return true;
    for (size_t i = 0; i < table->count; i++)
        if (table->rows[i].awaited_ms >= table->first_round_ms) return false;
    return true;
}

struct peer_stats peer_stats_find(const struct node *node, size_t index)
{
    const struct row *row = find_row(node, node->peer_table, (ptrdiff_t)index);
    if (row == NULL) return (struct peer_stats){ .stats = NULL };
    bool is_silent = row->awaited_ms != 0 && row->asked_ms - row->awaited_ms >= SILENT_MS;
    if (is_silent || row->answered_ms == 0) return (struct peer_stats){ .is_silent = is_silent };
    return (struct peer_stats){ .stats = &row->stats,
                                .usage = row->has_usage ? &row->usage : NULL,
                                .age_ms = node->clock.now_ms - row->answered_ms };
}

const struct peer_events *peer_stats_events(struct node *node)
{
    struct peer_table *table = node->peer_table;
    struct row *own = find_row(node, table, 0);
    if (own == NULL) return &table->events;
    struct buffer records = { 0 };
    peer_events_write(node->events, own->known_event_id, &records);
    peer_events_merge(&table->events, &own->id, buffer_bytes(&records), &own->known_event_id);
    buffer_fini(&records);
    return &table->events;
}

bool peer_stats_ask_primary_limit(struct node *node, uint64_t *maxmemory_bytes)
{
    struct peer_table *table = node->peer_table;
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    if (primary < 0) return false;
    if (node->clock.now_ms - table->primary.asked_ms > STALE_MS) {
        table->primary.asked_ms = node->clock.now_ms;
        for (uint32_t place = 0; place < node->links.count; place++) {
            struct link *link = node->links.items[place];
            if (!may_ask(node, link) || find_peer(node, link) != primary) continue;
            /* Ask for no events, unless the status page would take the answer for a whole one. */
            const struct row *row = find_row(node, table, primary);
            struct stats_question question = { row != NULL ? row->known_event_id : UINT64_MAX };
            struct buffer message = { 0 };
            stats_write_question(&question, &message);
            send_message(node, link, &message);
        }
    }
    *maxmemory_bytes = table->primary.maxmemory_bytes;
    return node_id_equal(&table->primary.id, cluster_peer_id(node->cluster, (size_t)primary));
}

/* ---- receiving ---- */

static void answer(struct node *node, struct link *link, const struct stats_question *question)
{
    struct node_stats stats;
    own_stats_gather(node, &stats);
    struct buffer events = { 0 }, indexes = { 0 }, message = { 0 };
    stored_write_shares(node->catalog, node->keyspace, &indexes);
    stats.indexes = buffer_bytes(&indexes);
    peer_events_write(node->events, question->known_event_id, &events);
    stats_write_answer(&stats, buffer_bytes(&events), &message);
    buffer_fini(&events);
    buffer_fini(&indexes);
    send_message(node, link, &message);
}

/* A node that has not measured its keys yet does not answer. It is asked again in a later round. */
static void answer_usage(struct node *node, struct link *link)
{
    const struct usage_report *usage = usage_watch(node);
    if (usage == NULL) return;
    struct buffer message = { 0 };
    stats_write_usage(usage, &message);
    send_message(node, link, &message);
}

static void take_usage(struct row *row, struct bytes message)
{
    struct usage_report usage;
    if (stats_read_usage(message, &usage)) return;
    usage_fini(&row->usage);
    row->usage = usage;
    row->has_usage = true;
}

void peer_stats_receive(struct node *node, struct link *link, struct bytes message)
{
    if (node->debug->drops_messages && node->debug->dropped_type == -2) return;
    ptrdiff_t index = find_peer(node, link);
    if (index < 0) return;
    struct stats_question question;
    if (stats_read_question(message, &question) == ERR_NONE) {
        answer(node, link, &question);
        return;
    }
    if (stats_is_usage_question(message)) {
        answer_usage(node, link);
        return;
    }
    struct row *row = find_row(node, node->peer_table, index);
    if (row != NULL && may_ask(node, link)) take_usage(row, message);
    struct node_stats stats;
    struct bytes events;
    if (!may_ask(node, link) || stats_read_answer(message, &stats, &events)) return;
    if (index == cluster_peer_primary(node->cluster, 0)) {
        node->peer_table->primary.id = *cluster_peer_id(node->cluster, (size_t)index);
        node->peer_table->primary.maxmemory_bytes = stats.maxmemory_bytes;
    }
    if (row == NULL) return;
    peer_events_merge(&node->peer_table->events, &row->id, events, &row->known_event_id);
    buffer_clear(&row->indexes);
    buffer_append(&row->indexes, stats.indexes);
    row->stats = stats;
    row->stats.indexes = buffer_bytes(&row->indexes);
    row->answered_ms = node->clock.now_ms;
    row->awaited_ms = 0;
}

/* ---- the service ---- */

static void peer_stats_forget(struct node *node)
{
    struct peer_table *table = node->peer_table;
    peer_events_fini(&table->events);
    for (size_t i = 0; i < table->count; i++) row_fini(&table->rows[i]);
    memory_free(table->rows);
    table->rows = NULL;
    table->count = 0;
}

static void peer_stats_cron(struct node *node)
{
    struct peer_table *table = node->peer_table;
    time_ms passed_ms = node->clock.now_ms - table->round_ms;
    if (table->rows != NULL && passed_ms > IDLE_MS) peer_stats_forget(node);
    if (table->is_round_due && passed_ms >= ROUND_PAUSE_MS) ask_round(node, table, ROUND_SIZE);
}

const struct service peer_stats_service = {
    .name = "peer_stats",
    SERVICE_FIELD(peer_table),
    .destroy = peer_stats_forget,
    .turn[PHASE_CRON] = peer_stats_cron,
};
