/* The CLUSTER subcommands for atomic slot migration: validation and status.
 *
 * The checks have Valkey's order and error texts. Of CLUSTER SYNCSLOTS, only a source's ESTABLISH
 * and the subcommands in a replication stream or AOF come here; an import job reads the rest from
 * its connection itself. */
#include "admin/cluster_moves.h"

#include "base/error_text.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/export.h"
#include "node/migrate/import.h"
#include "node/migrate/migrate.h"
#include "node/migrate/replica.h"

#define QUOTED(bytes) (int)MIN((bytes).size, 128), (bytes).data

static bool refuse(struct call *call, const char *text)
{
    reply_error(call, text);
    return false;
}

/* ---- ranges ---- */

static bool refuse_overlap(struct call *call, const struct slot_ranges *ranges, int first, int last)
{
    const struct job_range *other = ranges->items;
    ensure(other != NULL); /* the new slot range overlaps an earlier one, so there is one */
    while (other->last < first || other->first > last) other++;
    reply_error_format(call, "ERR Slot range %d-%d overlaps with previous range %u-%u.", first,
                       last, other->first, other->last);
    return false;
}

/* Reads pairs of slots from `at` on, up to the first argument that is not a number. */
static bool read_ranges(struct call *call, uint32_t *at, struct slot_ranges *ranges)
{
    struct slot_set seen = { { 0 } };
    int64_t first, last;
    for (; *at < call->argc && number_parse(call_arg(call, *at), &first); *at += 2) {
        if (*at + 1 == call->argc) return refuse(call, "ERR No end slot for final slot range");
        if (!number_parse(call_arg(call, *at + 1), &last) || MIN(first, last) < 0 ||
            MAX(first, last) >= SLOT_COUNT)
            return refuse(call, "ERR Invalid or out of range slot");
        if (first > last) {
            reply_error_format(call, "ERR Start slot number %d is greater than end slot number %d.",
                               (int)first, (int)last);
            return false;
        }
        for (unsigned slot = (unsigned)first; slot <= last; slot++) {
            if (slot_set_has(&seen, slot))
                return refuse_overlap(call, ranges, (int)first, (int)last);
            slot_set_add(&seen, slot);
        }
        slot_ranges_add(ranges, (unsigned)first, (unsigned)last);
    }
    return ranges->count > 0 || refuse(call, "ERR No slot ranges specified");
}

static bool find_owner(struct call *call, const struct slot_ranges *ranges, ptrdiff_t *owner)
{
    const struct node *node = node_of(call);
    SLOT_RANGES_EACH(ranges, slot)
    {
        if (cluster_slot_is_in_transfer(node->cluster, slot)) {
            reply_error_format(call, "ERR I am already migrating slot %u.", slot);
            return false;
        }
        if (cluster_slot_owners(node->cluster)[slot] >= 0) continue;
        reply_error_format(call, "ERR Slot %u has no node served.", slot);
        return false;
    }
    *owner = slot_ranges_owner(node, ranges);
    return *owner >= 0 || refuse(call, "ERR Requested slots span multiple shards");
}

static bool may_take_part(struct call *call)
{
    const char *error = slot_jobs_refusal(node_of(call));
    return error == NULL || refuse(call, error);
}

/* ---- MIGRATESLOTS ---- */

struct move_group {
    struct slot_ranges ranges;
    struct node_id target;
    /* The user and password for logging in to the target; borrowed. NULL: use this node's own
     * credentials. */
    const struct bytes *login;
};

static bool read_target(struct call *call, uint32_t *at, struct node_id *target)
{
    if (!call_arg_is(call, *at, "node") || *at + 1 >= call->argc)
        return refuse(call, "ERR syntax error");
    struct bytes name = call_arg(call, *at + 1);
    *at += 2;
    ptrdiff_t index =
        node_id_parse(name, target) ? cluster_peer_find(node_of(call)->cluster, target) : -1;
    if (index == 0) return refuse(call, "ERR Target node can not be this node.");
    if (index < 0)
        reply_error_format(call, "ERR %s node name: %.*s",
                           name.size == NODE_ID_SIZE ? "Unknown" : "Invalid", QUOTED(name));
    return index > 0;
}

static bool read_group(struct call *call, uint32_t *at, struct slot_set *named,
                       struct move_group *group)
{
    ptrdiff_t owner;
    /* valkey-cli 9.1 sends the zero byte that terminates SLOTSRANGE too, and Valkey accepts
     * that. */
    bool is_terminated = bytes_equal(call_arg(call, *at), BYTES("SLOTSRANGE\0"));
    if (!call_arg_is(call, (*at)++, "slotsrange") && !is_terminated)
        return refuse(call, "ERR syntax error");
    if (!read_ranges(call, at, &group->ranges) || !find_owner(call, &group->ranges, &owner))
        return false;
    if (owner != 0) return refuse(call, "ERR Slots are not served by this node.");
    SLOT_RANGES_EACH(&group->ranges, slot)
    {
        if (slot_jobs_with_slot(&node_of(call)->migrations->jobs.exports, slot) != NULL) {
            reply_error_format(call, "ERR I am already migrating slot %u.", slot);
            return false;
        }
        if (slot_set_has(named, slot)) return refuse(call, "ERR Slot ranges in migrations overlap");
        slot_set_add(named, slot);
    }
    if (!read_target(call, at, &group->target)) return false;
    if (!call_arg_is(call, *at, "auth")) return true;
    if (*at + 2 >= call->argc) return refuse(call, "ERR syntax error");
    group->login = call->argv + *at + 1;
    *at += 3;
    return true;
}

/* Starts a migration for every SLOTSRANGE group of the command, or for none. */
void cluster_migrateslots(struct call *call)
{
    for (uint32_t at = 2; at < call->argc; at++)
        if (call_arg_is(call, at, "auth")) call_hide_from(call, at + 1);
    if (node_of(call)->is_standby) {
        reply_error(call, error_standby_slots);
        return;
    }
    if (!may_take_part(call)) return;
    /* Allocate for the most SLOTSRANGE groups possible: a valid group has at least five arguments,
     * and at least one slot that no other group has. */
    struct move_group *groups =
        memory_alloc_zero((MIN(call->argc / 5, SLOT_COUNT) + 1) * sizeof(*groups));
    struct slot_set named = { { 0 } };
    size_t count = 0;
    bool is_valid = true;
    for (uint32_t at = 2; is_valid && at < call->argc;)
        is_valid = read_group(call, &at, &named, &groups[count++]);
    for (size_t i = 0; i < count; i++) {
        struct move_group *group = &groups[i];
        struct slot_job *job =
            is_valid ? slot_export_start(node_of(call), &group->target, &group->ranges) : NULL;
        if (job != NULL && group->login != NULL)
            slot_export_log_in_as(job, group->login[0], group->login[1]);
        memory_free(group->ranges.items);
    }
    memory_free(groups);
    if (is_valid) reply_ok(call);
}

/* CLUSTER CANCELSLOTMIGRATIONS. A migration cannot be cancelled once this node has allowed the
 * target to take the slots over, because the target may already serve them. */
void cluster_cancelslotmigrations(struct call *call)
{
    struct list *exports = &node_of(call)->migrations->jobs.exports;
    if (list_is_empty(exports)) {
        reply_error(call, "ERR No migrations ongoing");
        return;
    }
    LIST_EACH(exports, struct slot_job, job, running_link)
    {
        if (job->state != EXPORT_GRANTED) slot_job_decide(job, END_CANCELLED, "%s", "");
    }
    reply_ok(call);
}

/* ---- GETSLOTMIGRATIONS ---- */

static void reply_field(struct call *call, const char *name, struct bytes value)
{
    reply_text(call, name);
    reply_bytes(call, value);
}

static void reply_number(struct call *call, const char *name, int64_t value)
{
    reply_text(call, name);
    reply_integer(call, value);
}

static void reply_job(struct call *call, const struct slot_job *job)
{
    bool has_nodes = !node_id_is_none(&job->source);
    struct buffer ranges = { 0 };
    slot_ranges_print(&job->ranges, &ranges);
    reply_map(call, has_nodes ? 12 : 10);
    reply_field(call, "name", bytes_of(job->name.hex, NODE_ID_SIZE));
    reply_field(call, "operation", job->is_export ? BYTES("EXPORT") : BYTES("IMPORT"));
    reply_field(call, "slot_ranges", buffer_bytes(&ranges));
    if (has_nodes) {
        reply_field(call, "target_node", bytes_of(job->target.hex, NODE_ID_SIZE));
        reply_field(call, "source_node", bytes_of(job->source.hex, NODE_ID_SIZE));
    }
    reply_number(call, "create_time", job->created_wall_ms / 1000);
    reply_number(call, "last_update_time", job->changed_wall_ms / 1000);
    reply_number(call, "last_ack_time", job->heard_wall_ms / 1000);
    reply_field(call, "state", bytes_text(slot_job_state_text(job)));
    reply_field(call, "message", bytes_text(job->message != NULL ? job->message : ""));
    reply_number(call, "cow_size", 0); /* no copy-on-write memory, because Eir does not fork */
    reply_number(call, "remaining_repl_size", job->is_export ? (int64_t)job->waiting_bytes : 0);
    buffer_fini(&ranges);
}

void cluster_getslotmigrations(struct call *call)
{
    struct list *all = &node_of(call)->migrations->jobs.all;
    size_t count = 0;
    LIST_EACH(all, struct slot_job, job, link) count++;
    reply_array(call, count);
    LIST_EACH(all, struct slot_job, job, link) reply_job(call, job);
}

/* ---- SYNCSLOTS ---- */

struct move_offer {
    struct node_id name, source;
    struct slot_ranges ranges;
    /* The source's databases that are pinned to one of the migrating slots. */
    struct database_set pinned;
    uint32_t pinned_argc; /* arguments taken by a final "PINNED list": 2, or 0 if absent */
};

static bool is_stream(const struct call *call)
{
    return call->session->kind == SESSION_PRIMARY || call->session->kind == SESSION_LOADING;
}

/* A job's name need not be hexadecimal, but it must be printable because it is logged. */
static bool read_name(const struct call *call, uint32_t at, struct node_id *name)
{
    if (at >= call->argc || call_arg(call, at).size != NODE_ID_SIZE) return false;
    memcpy(name->hex, call_arg(call, at).data, NODE_ID_SIZE);
    for (size_t i = 0; i < NODE_ID_SIZE; i++)
        if (name->hex[i] <= ' ' || name->hex[i] > '~') return false;
    return true;
}

static bool read_offer(struct call *call, struct move_offer *offer)
{
    for (uint32_t at = 3; at < call->argc;) {
        struct bytes word = call_arg(call, at++);
        struct node_id *id = bytes_is_word(word, "name")     ? &offer->name
                             : bytes_is_word(word, "source") ? &offer->source
                                                             : NULL;
        if (bytes_is_word(word, "slotsrange") && offer->ranges.count == 0) {
            if (!read_ranges(call, &at, &offer->ranges)) return false;
        } else if (bytes_is_word(word, "pinned") && at + 1 == call->argc &&
                   database_set_parse(call_arg(call, at), &offer->pinned)) {
            offer->pinned_argc = 2;
            at++;
        } else if (id == NULL || !node_id_is_none(id) || !read_name(call, at++, id)) {
            return refuse(call, "ERR syntax error");
        }
    }
    bool is_complete = !node_id_is_none(&offer->name) && !node_id_is_none(&offer->source) &&
                       offer->ranges.count > 0;
    return is_complete || refuse(call, "ERR syntax error");
}

static bool can_keep_pinned(struct call *call, const struct move_offer *offer)
{
    const struct database_set *closed = &engine_permit(call->engine)->closed_databases;
    for (uint32_t db = 0; db < database_set_end(&offer->pinned); db++) {
        if (!database_set_contains(&offer->pinned, db)) continue;
        bool is_pinned = keyspace_is_pinned(call->keyspace, db);
        if (is_pinned && !database_set_contains(closed, db)) continue;
        reply_error_format(call, "ERR %s lacks database %u in cluster-pinned-databases",
                           is_pinned ? "A replica of the target" : "The target", db);
        return false;
    }
    return true;
}

static bool may_import(struct call *call, const struct move_offer *offer)
{
    const struct node *node = node_of(call);
    ptrdiff_t source = cluster_peer_find(node->cluster, &offer->source);
    ptrdiff_t owner;
    if (source < 0) return refuse(call, "ERR Target node does not know the source node");
    if (source == 0) return refuse(call, "ERR Source node is target node itself");
    if (!find_owner(call, &offer->ranges, &owner)) return false;
    if (owner != source)
        return refuse(call, "ERR Target node does not agree about current slot ownership");
    SLOT_RANGES_EACH(&offer->ranges, slot)
    {
        if (slot_jobs_with_slot(&node->migrations->jobs.imports, slot) != NULL)
            return refuse(call, "ERR Slot is already being imported on the target by a different "
                                "migration");
    }
    if (!can_keep_pinned(call, offer)) return false;
    return call_block(call, BLOCK_HOST, TIME_NEVER, NULL) ||
           refuse(call, "ERR A slot migration cannot begin in a transaction or a script");
}

static void establish(struct call *call)
{
    struct node *node = node_of(call);
    struct move_offer offer = { 0 };
    if (is_stream(call)) {
        if (read_offer(call, &offer)) slot_replica_begin_import(node, &offer.name, &offer.ranges);
    } else if (may_take_part(call) && read_offer(call, &offer) && may_import(call, &offer)) {
        struct slot_job *job =
            slot_import_start(node, call->session, &offer.name, &offer.source, &offer.ranges);
        job->pinned = offer.pinned;
        call_changed(call);
        if (offer.pinned_argc > 0) call_propagate(call, call->argc - offer.pinned_argc, call->argv);
        reply_ok(call);
    }
    memory_free(offer.ranges.items);
}

static void finish(struct call *call)
{
    struct node_id name = { { 0 } };
    struct bytes state = BYTES_EMPTY;
    struct bytes message = BYTES_EMPTY;
    bool is_valid = call->argc % 2 == 1;
    for (uint32_t at = 3; is_valid && at < call->argc; at += 2) {
        if (call_arg_is(call, at, "state"))
            state = call_arg(call, at + 1);
        else if (call_arg_is(call, at, "message"))
            message = call_arg(call, at + 1);
        else
            is_valid = call_arg_is(call, at, "name") && read_name(call, at + 1, &name);
    }
    enum slot_job_end end = bytes_is_word(state, "success")     ? END_SUCCESS
                            : bytes_is_word(state, "cancelled") ? END_CANCELLED
                                                                : END_REFUSED;
    if (!is_valid || state.size == 0 || node_id_is_none(&name))
        reply_syntax_error(call);
    else if (is_stream(call))
        slot_replica_finish_import(node_of(call), &name, end, message);
    else
        reply_error(call, "ERR No such slot migration job");
}

static void refuse_subcommand(struct call *call)
{
    static const char *const words[] = { "ACK",    "SNAPSHOT-EOF",     "REQUEST-PAUSE",
                                         "PAUSED", "REQUEST-FAILOVER", "FAILOVER-GRANTED" };
    for (size_t i = 0; i < COUNT_OF(words); i++) {
        if (!call_arg_is(call, 2, words[i])) continue;
        reply_error_format(call,
                           "ERR CLUSTER SYNCSLOTS %s should only be used by slot migration clients",
                           words[i]);
        return;
    }
    reply_syntax_error(call);
}

/* Runs CLUSTER SYNCSLOTS. A Valkey primary that imports slots forwards every subcommand from the
 * migration's source to its own replicas, which ignore most of them. The subcommand CAPA gets no
 * reply, except in a transaction or a script. */
void cluster_syncslots(struct call *call)
{
    bool is_alone =
        call->session->kind == SESSION_CLIENT && !(call->session->flags & SESSION_EXECUTING);
    /* SYNCSLOTS CONF carries the state of a Redis slot migration, which Eir ignores. */
    if (call_arg_is(call, 2, "conf")) call_note_redis_write(call);
    if (call_arg_is(call, 2, "establish"))
        establish(call);
    else if (call_arg_is(call, 2, "finish"))
        finish(call);
    else if (!is_stream(call) && !(is_alone && call_arg_is(call, 2, "capa")))
        refuse_subcommand(call);
}
