/* Records of slot migrations. Every job ends in slot_job_end, which logs and counts it. */
#include "node/migrate/jobs.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/codec/stats.h"
#include "cluster/view.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/snapshot/snapshots.h"
#include <stdarg.h>
#include <stdio.h>

/* ---- ranges ---- */

void slot_ranges_add(struct slot_ranges *ranges, unsigned first, unsigned last)
{
    ensure(first <= last && last < SLOT_COUNT);
    size_t count = ranges->count++;
    /* Double the array when the count reaches a power of two, because it is full then. */
    if ((count & (count - 1)) == 0)
        ranges->items = memory_realloc(ranges->items, MAX(2 * count, 1) * sizeof(*ranges->items));
    ranges->items[count] = (struct job_range){ (uint16_t)first, (uint16_t)last };
}

void slot_ranges_print(const struct slot_ranges *ranges, struct buffer *into)
{
    for (uint32_t i = 0; i < ranges->count; i++)
        buffer_printf(into, "%s%u-%u", i > 0 ? " " : "", ranges->items[i].first,
                      ranges->items[i].last);
}

ptrdiff_t slot_ranges_owner(const struct node *node, const struct slot_ranges *ranges)
{
    const int16_t *owners = cluster_slot_owners(node->cluster);
    int16_t owner = owners[ranges->items[0].first];
    SLOT_RANGES_EACH(ranges, slot)
    {
        if (owners[slot] != owner) return -1;
    }
    return owner;
}

/* ---- all jobs ---- */

static void job_destroy(struct slot_job *job)
{
    list_remove(&job->link);
    memory_free(job->ranges.items);
    memory_free(job->slots);
    memory_free(job->message);
    memory_free(job);
}

void slot_jobs_init(struct slot_jobs *jobs)
{
    list_init(&jobs->all);
    list_init(&jobs->exports);
    list_init(&jobs->imports);
}

void slot_jobs_fini(struct slot_jobs *jobs)
{
    LIST_EACH(&jobs->all, struct slot_job, job, link) job_destroy(job);
}

const char *slot_jobs_why_unsettled(const struct node *node)
{
    if (node_is_replica(node)) return "ERR Slot migration can only be used on primary nodes.";
    if (node->config->cluster_voter_only) return "ERR A witness holds no slots";
    /* Refuse to migrate slots while this primary does not serve clients: its data may be stale, and
     * a replica may have newer data. */
    const char *not_serving = engine_permit(node->engine)->not_serving;
    if (not_serving != NULL) return not_serving;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.state == SLOT_MIGRATING) return "ERR Slots are being manually migrated";
        if (view.state != SLOT_STABLE) return "ERR Slots are being manually imported";
    }
    return NULL;
}

const char *slot_jobs_refusal(const struct node *node)
{
    if (config_hides_cluster(node->config))
        return "ERR cluster-client-mode standalone allows one shard: slots cannot be moved";
    /* A standby gets the end of a restore only once it has the active cluster's slots. */
    if (restore_mark_is_closed(&engine_permit(node->engine)->restore_mark) && !node->is_standby)
        return error_restoring;
    return slot_jobs_why_unsettled(node);
}

struct slot_job *slot_jobs_with_slot(const struct list *running, unsigned slot)
{
    LIST_EACH(running, struct slot_job, job, running_link)
    {
        if (slot_set_has(job->slots, slot)) return job;
    }
    return NULL;
}

struct slot_job *slot_jobs_in_state(const struct list *running, enum slot_job_state state)
{
    LIST_EACH(running, struct slot_job, job, running_link)
    {
        if (job->state == state) return job;
    }
    return NULL;
}

size_t slot_jobs_waiting_bytes(const struct list *running)
{
    size_t bytes = 0;
    LIST_EACH(running, struct slot_job, job, running_link)
    {
        bytes += job->waiting_bytes - job->spilled_bytes;
    }
    return bytes;
}

static enum move_phase phase_of(const struct slot_job *job)
{
    if (job->state < EXPORT_COPYING) return MOVE_WAITING;
    if (job->state == EXPORT_COPYING) return MOVE_COPYING;
    return job->state < EXPORT_PAUSED ? MOVE_CATCHING_UP : MOVE_HANDING_OVER;
}

void slot_jobs_add_stats(const struct slot_jobs *jobs, struct node_stats *stats)
{
    LIST_EACH(&jobs->exports, struct slot_job, job, running_link)
    {
        if (stats->move_count == STATS_MOVES_MAX) return;
        struct move_stats *move = &stats->moves[stats->move_count++];
        *move = (struct move_stats){ .target = job->target,
                                     .phase = phase_of(job),
                                     .keys_copied = job->keys_copied,
                                     .keys_total = job->keys_total };
        for (uint32_t i = 0; i < job->ranges.count; i++)
            move_stats_add_slots(move, job->ranges.items[i].first, job->ranges.items[i].last);
    }
}

void slot_jobs_trim(struct slot_jobs *jobs, size_t ended_max)
{
    for (struct list_link *link = jobs->all.head.previous; jobs->ended_count > ended_max;) {
        struct slot_job *job = CONTAINER_OF(link, struct slot_job, link);
        link = link->previous;
        if (job->state != SLOT_JOB_ENDED) continue;
        job_destroy(job);
        jobs->ended_count--;
    }
}

/* ---- one job ---- */

/* Returns the other node of a slot migration, for an event. A replica is not told where its primary
 * imports from, so it takes the slots' current owner as the source, unless they have already
 * moved. */
static struct event_node event_partner(const struct node *node, const struct slot_job *job)
{
    const struct node_id *partner = job->is_export ? &job->target : &job->source;
    if (!node_id_is_none(partner)) return cluster_event_node(node->cluster, partner);
    ptrdiff_t owner = node->cluster != NULL ? slot_ranges_owner(node, &job->ranges) : -1;
    if (owner <= 0 || owner == cluster_peer_primary(node->cluster, 0))
        return (struct event_node){ 0 };
    return cluster_event_node(node->cluster, cluster_peer_id(node->cluster, (size_t)owner));
}

static void emit(struct node *node, const struct slot_job *job, enum event_kind kind)
{
    struct event_slots slots = { 0 };
    for (uint32_t i = 0; i < job->ranges.count; i++)
        event_slots_add(&slots, job->ranges.items[i].first, job->ranges.items[i].last);
    node_emit(node, kind, .name = bytes_of(job->name.hex, NODE_ID_SIZE), .slots = slots,
              .node = event_partner(node, job), .cause = job->message);
}

static enum event_kind kind_of_end(const struct slot_job *job)
{
    if (job->end == END_SUCCESS)
        return job->is_export ? EVENT_EXPORT_SUCCEEDED : EVENT_IMPORT_SUCCEEDED;
    if (job->end == END_CANCELLED)
        return job->is_export ? EVENT_EXPORT_CANCELLED : EVENT_IMPORT_CANCELLED;
    return job->is_export ? EVENT_EXPORT_FAILED : EVENT_IMPORT_FAILED;
}

struct slot_job *slot_job_create(struct node *node, enum slot_job_state state,
                                 const struct node_id *name, const struct node_id *partner,
                                 struct slot_ranges *ranges)
{
    ensure(ranges->count > 0);
    struct slot_jobs *jobs = &node->migrations->jobs;
    struct slot_job *job = memory_alloc_zero(sizeof(*job));
    job->name = *name;
    job->is_export = state < IMPORT_ESTABLISHED;
    if (partner != NULL) {
        const struct node_id *me = cluster_peer_id(node->cluster, 0);
        job->source = job->is_export ? *me : *partner;
        job->target = job->is_export ? *partner : *me;
    }
    job->state = state;
    job->ranges = *ranges;
    *ranges = (struct slot_ranges){ 0 };
    job->slots = memory_alloc_zero(sizeof(*job->slots));
    SLOT_RANGES_EACH(&job->ranges, slot) slot_set_add(job->slots, slot);
    job->created_wall_ms = job->changed_wall_ms = node->clock.wall_ms;
    job->changed_ms = node->clock.now_ms;
    slot_job_heard(node, job);
    list_prepend(&jobs->all, &job->link);
    list_append(job->is_export ? &jobs->exports : &jobs->imports, &job->running_link);
    if (node->has_begun)
        emit(node, job, job->is_export ? EVENT_EXPORT_STARTED : EVENT_IMPORT_STARTED);
    return job;
}

void slot_job_move(const struct node *node, struct slot_job *job, enum slot_job_state next)
{
    ensure(next > job->state);
    job->state = next;
    job->changed_ms = node->clock.now_ms;
    job->changed_wall_ms = node->clock.wall_ms;
    log_verbose("Slot migration %.40s is in state %s", job->name.hex, slot_job_state_text(job));
}

void slot_job_heard(const struct node *node, struct slot_job *job)
{
    job->heard_ms = node->clock.now_ms;
    job->heard_wall_ms = node->clock.wall_ms;
}

void slot_job_decide(struct slot_job *job, enum slot_job_end end, const char *format, ...)
{
    if (slot_job_is_decided(job)) return;
    char text[400];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    /* Replace unprintable characters in the migration's message. It may quote the other node, and
     * must stay on one line in the log or in an error. */
    for (char *at = text; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = '?';
    job->end = end;
    job->message = memory_copy_text(text);
}

void slot_job_end(struct node *node, struct slot_job *job)
{
    ensure(slot_job_is_decided(job));
    struct slot_jobs *jobs = &node->migrations->jobs;
    slot_job_move(node, job, SLOT_JOB_ENDED);
    list_remove(&job->running_link);
    memory_free(job->slots);
    job->slots = NULL;
    job->waiting_bytes = 0;
    /* Keep no record of a migration that is replayed from the AOF: it ended before this start. */
    if (!node->has_begun) {
        job_destroy(job);
        return;
    }
    if (!job->is_export && job->end == END_SUCCESS) snapshots_slots_imported(node);
    jobs->ended_count++;
    jobs->ends[job->is_export][job->end]++;
    emit(node, job, kind_of_end(job));
}

const char *slot_job_end_text(enum slot_job_end end)
{
    static const char *const texts[END_COUNT] = {
        [END_SUCCESS] = "success",     [END_CANCELLED] = "cancelled",
        [END_REFUSED] = "refused",     [END_CONNECTION] = "connection_lost",
        [END_TIMEOUT] = "timeout",     [END_FLUSHED] = "flushed",
        [END_OWNER] = "owner_changed", [END_MEMORY] = "memory",
        [END_PROTOCOL] = "protocol",
    };
    return texts[end];
}

const char *slot_job_state_text(const struct slot_job *job)
{
    static const char *const texts[] = {
        [EXPORT_CONNECTING] = "connecting",
        [EXPORT_AUTHENTICATING] = "reading-auth-response",
        [EXPORT_ESTABLISHING] = "reading-establish-response",
        [EXPORT_QUEUED] = "waiting-to-snapshot",
        [EXPORT_COPYING] = "snapshotting",
        [EXPORT_STREAMING] = "replicating",
        [EXPORT_CATCHING_UP] = "waiting-to-pause",
        [EXPORT_PAUSED] = "failover-paused",
        [EXPORT_GRANTED] = "failover-granted",
        [IMPORT_ESTABLISHED] = "waiting-for-ack",
        [IMPORT_COPYING] = "receiving-snapshot",
        [IMPORT_COPIED] = "waiting-for-paused",
        [IMPORT_STREAMING] = "waiting-for-paused",
        [IMPORT_COMPLETE] = "failover-requested",
        [IMPORT_REQUESTED] = "failover-requested",
        [IMPORT_CLAIMING] = "failover-requested",
        [IMPORT_CLEANING] = "cleaning-up",
        [IMPORT_ON_PRIMARY] = "occurring-on-primary",
    };
    if (job->state != SLOT_JOB_ENDED) return texts[job->state];
    return job->end > END_CANCELLED ? "failed" : slot_job_end_text(job->end);
}

/* ---- messages between source and target ---- */

void slot_job_write_syncslots(struct buffer *into, const char *subcommand, int64_t number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SYNCSLOTS"), bytes_text(subcommand),
                            bytes_of(text, number_print(number, text)) };
    resp_write_command(into, number < 0 ? 3 : 4, argv);
}

static void write_slot(struct buffer *into, unsigned slot)
{
    char text[NUMBER_TEXT_MAX];
    buffer_printf(into, "$%zu\r\n%u\r\n", number_print(slot, text), slot);
}

/* Writes CLUSTER SYNCSLOTS ESTABLISH, which begins a slot migration. The argument PINNED is added
 * if the migration has pinned databases. Valkey rejects that argument, which
 * keeps such a database from being migrated to them. */
void slot_job_write_establish(struct buffer *into, const struct slot_job *job)
{
    struct buffer pinned = { 0 };
    database_set_print(&job->pinned, &pinned);
    uint32_t argc = 8 + 2 * job->ranges.count + (pinned.size > 0 ? 2 : 0);
    buffer_printf(into,
                  "*%u\r\n$7\r\nCLUSTER\r\n$9\r\nSYNCSLOTS\r\n$9\r\nESTABLISH\r\n$6\r\nSOURCE\r\n"
                  "$40\r\n%.40s\r\n$4\r\nNAME\r\n$40\r\n%.40s\r\n$10\r\nSLOTSRANGE\r\n",
                  argc, job->source.hex, job->name.hex);
    for (uint32_t i = 0; i < job->ranges.count; i++) {
        write_slot(into, job->ranges.items[i].first);
        write_slot(into, job->ranges.items[i].last);
    }
    if (pinned.size > 0)
        buffer_printf(into, "$6\r\nPINNED\r\n$%zu\r\n%.*s\r\n", pinned.size, (int)pinned.size,
                      pinned.data);
    buffer_fini(&pinned);
}

bool slot_job_is_syncslots(const struct bytes *argv, uint32_t argc)
{
    return argc >= 3 && bytes_is_word(argv[0], "cluster") && bytes_is_word(argv[1], "syncslots");
}
