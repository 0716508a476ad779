/* The user interface to the cluster's shape (its numbers of shards and replicas): the commands that
 * change it, CLUSTER PLAN, and fields of CLUSTER INFO.
 *
 * This file checks the arguments. The cluster core decides whether a command can be carried out. */
#include "admin/cluster_shape.h"

#include "admin/cluster_orders.h"
#include "admin/info.h"
#include "base/number.h"
#include "base/text.h"
#include "cluster/plan_view.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "keyspace/pinned.h"
#include "node/bus/bus.h"
#include "node/bus/pending_orders.h"
#include "node/core/state.h"
#include "node/repl/replication.h"
#include <stdio.h>

/* ---- orders ---- */

static bool read_number(struct call *call, uint32_t index, const char *what, int64_t min,
                        int64_t max, int64_t *value)
{
    if (number_parse(call_arg(call, index), value) && *value >= min && *value <= max) return true;
    reply_error_format(call, "ERR The number of %s must be an integer from %lld to %lld", what,
                       (long long)min, (long long)max);
    return false;
}

void cluster_run_scale(struct call *call)
{
    bool has_replicas = call->argc == 6 && call_arg_is(call, 4, "replicas");
    if (!call_arg_is(call, 2, "shards") || (call->argc != 4 && !has_replicas)) {
        reply_syntax_error(call);
        return;
    }
    int64_t shards, replicas = -1;
    if (!read_number(call, 3, "shards", 1, SHAPE_SHARDS_MAX, &shards)) return;
    if (has_replicas && !read_number(call, 5, "replicas", 0, SHAPE_REPLICAS_MAX, &replicas)) return;
    struct cluster_order order = order_of(call, ORDER_SCALE);
    order.shards = (unsigned)shards;
    order.replicas = (int)replicas;
    give_order(call, &order);
}

static void change_draining(struct call *call, enum cluster_order_type type)
{
    struct cluster_order order = order_of(call, type);
    order.id = *cluster_peer_id(node_of(call)->cluster, 0);
    if (call->argc > 3)
        reply_wrong_arity(call);
    else if (call->argc == 2 || call_node_id(call, 2, &order.id))
        give_order(call, &order);
}

void cluster_run_drain(struct call *call)
{
    change_draining(call, ORDER_DRAIN);
}

void cluster_run_undrain(struct call *call)
{
    change_draining(call, ORDER_UNDRAIN);
}

void cluster_run_pause_plan(struct call *call)
{
    if (call->argc > 3) {
        reply_wrong_arity(call);
        return;
    }
    int64_t seconds = PAUSE_FOR_EVER;
    if (call->argc == 3 && !read_number(call, 2, "seconds", 0, INT32_MAX, &seconds)) return;
    struct cluster_order order = order_of(call, ORDER_PAUSE_PLAN);
    order.pause_s = (uint32_t)seconds;
    give_order(call, &order);
}

void cluster_run_pin(struct call *call)
{
    change_slots(call, ORDER_PIN, true);
}

void cluster_run_unpin(struct call *call)
{
    change_slots(call, ORDER_UNPIN, true);
}

/* ---- CLUSTER PLAN ---- */

static void write_text(struct resp_writer *writer, const char *name, const char *text)
{
    resp_bulk(writer, bytes_text(name));
    resp_bulk(writer, bytes_text(text));
}

static void write_number(struct resp_writer *writer, const char *name, int64_t number)
{
    resp_bulk(writer, bytes_text(name));
    resp_integer(writer, number);
}

static void write_id(struct resp_writer *writer, const char *name, const struct node_id *id)
{
    resp_bulk(writer, bytes_text(name));
    resp_bulk(writer, node_id_is_none(id) ? BYTES("") : bytes_of(id->hex, NODE_ID_SIZE));
}

/* Writes slots as CLUSTER NODES does: "0-99 200". */
static void write_slots(struct resp_writer *writer, const char *name, const struct slot_set *slots)
{
    struct buffer text = { 0 };
    unsigned slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last)) {
        buffer_printf(&text, "%s%u", text.size > 0 ? " " : "", first);
        if (last > first) buffer_printf(&text, "-%u", last);
    }
    resp_bulk(writer, bytes_text(name));
    resp_bulk(writer, text.size > 0 ? buffer_bytes(&text) : BYTES(""));
    buffer_fini(&text);
}

static void write_list_head(struct resp_writer *writer, const char *name, size_t count)
{
    resp_bulk(writer, bytes_text(name));
    resp_array(writer, count);
}

static void write_step(struct resp_writer *writer, const struct plan_step *step)
{
    resp_map(writer, 8);
    write_text(writer, "action", step_action_name(step->action));
    write_id(writer, "node", &step->node);
    write_id(writer, "target", &step->target);
    write_slots(writer, "slots", &step->slots);
    write_number(writer, "slot-count", slot_set_count(&step->slots));
    write_number(writer, "bytes", (int64_t)MIN(step->bytes, INT64_MAX));
    write_text(writer, "reason", step_reason_text(step));
    write_number(writer, "hypothetical", step->is_hypothetical);
}

static int64_t pause_seconds(const struct plan *plan)
{
    if (plan->state != SHAPE_PAUSED) return 0;
    return plan->pause_left_s == PAUSE_FOR_EVER ? -1 : (int64_t)plan->pause_left_s;
}

static void write_note(struct resp_writer *writer, const char *note, const struct slot_name *name)
{
    struct buffer text = { 0 };
    buffer_append_text(&text, note);
    if (name != NULL && name->size > 0) {
        buffer_append_text(&text, ", for ");
        text_append_quoted(&text, bytes_of(name->text, name->size));
    }
    resp_bulk(writer, buffer_bytes(&text));
    buffer_fini(&text);
}

static void write_plan(struct resp_writer *writer, const struct plan *plan, bool shows_names)
{
    resp_map(writer, 17);
    write_text(writer, "state", shape_state_name(plan->state));
    write_text(writer, "reason", plan->reason);
    write_number(writer, "declared", plan->is_declared);
    write_number(writer, "shards", plan->shards);
    write_number(writer, "wanted-shards", plan->wanted.shards);
    write_number(writer, "wanted-replicas", plan->wanted.replicas);
    write_number(writer, "degraded-shards", plan->degraded_shards);
    write_number(writer, "spares", plan->spares);
    write_number(writer, "missing-nodes", plan->missing_nodes);
    write_number(writer, "slots-to-move", plan->slots_to_move);
    write_number(writer, "rebalance", plan->is_rebalancing);
    write_number(writer, "pause-seconds", pause_seconds(plan));
    write_list_head(writer, "steps", plan->step_count);
    for (size_t i = 0; i < plan->step_count; i++) write_step(writer, &plan->steps[i]);
    write_list_head(writer, "draining", plan->draining_count);
    for (size_t i = 0; i < plan->draining_count; i++) {
        resp_map(writer, 2);
        write_id(writer, "node", &plan->draining[i].id);
        write_number(writer, "can-go", plan->draining[i].can_go);
    }
    write_slots(writer, "pinned", &plan->pinned);
    write_slots(writer, "hot-slots", &plan->hot);
    write_list_head(writer, "notes", plan->note_count);
    for (size_t i = 0; i < plan->note_count; i++)
        write_note(writer, plan->notes[i], shows_names ? &plan->note_names[i] : NULL);
}

/* Tells in the plan which pinned database each hot slot holds. The planner knows only slots, but an
 * operator knows an application by its database. */
static void name_pinned_databases(const struct node *node, struct plan *plan)
{
    for (unsigned slot = 0; slot < SLOT_COUNT && plan->note_count < PLAN_NOTES_MAX; slot++) {
        if (!slot_set_has(&plan->hot, slot)) continue;
        int32_t db = keyspace_pinned_in_slot(node->keyspace, slot);
        if (db < 0) continue;
        snprintf(plan->notes[plan->note_count++], PLAN_TEXT_MAX,
                 "slot %u holds pinned database %d, which cannot be divided among shards", slot,
                 db);
    }
}

/* Replies to CLUSTER PLAN. If asking the members for new reports has failed, a plan from their old
 * reports is of more use than the error. */
static void reply_plan(struct node *node, struct resp_writer *writer,
                       const struct cluster_answer *survey, bool shows_names)
{
    struct plan *plan = cluster_plan(node->cluster);
    if (plan != NULL) name_pinned_databases(node, plan);
    if (plan != NULL)
        write_plan(writer, plan, shows_names);
    else if (survey->is_error)
        resp_error_bytes(writer, bytes_text(survey->text));
    else
        resp_error_bytes(writer, BYTES("ERR CLUSTER PLAN needs consensus mode and its metadata. "
                                       "See CLUSTER CONSENSUS"));
    plan_destroy(plan);
}

static void reply_plan_with_names(struct node *node, struct resp_writer *writer,
                                  const struct cluster_answer *survey)
{
    reply_plan(node, writer, survey, true);
}

static void reply_plan_without_names(struct node *node, struct resp_writer *writer,
                                     const struct cluster_answer *survey)
{
    reply_plan(node, writer, survey, false);
}

/* As in USAGE, a hash tag or a key is for who may read the whole database. A slot's name may come
 * from any of them. */
static bool may_name_slots(const struct call *call)
{
    struct bytes prefix = BYTES("");
    struct acl_prefix_right right = { call->entry, ACL_EVERY_DATABASE, &prefix, 1, ACL_READS };
    return acl_caller_has_right(call, &right);
}

void cluster_run_plan(struct call *call)
{
    struct node *node = node_of(call);
    struct cluster_order order = order_of(call, ORDER_SURVEY);
    struct cluster_answer answer;
    order.ticket = pending_order_begin(call, &answer);
    bus_order(node, &order, &answer);
    if (call->session->kind != SESSION_PRIMARY) repl_perform(node);
    pending_order_end_with(call, &answer,
                           may_name_slots(call) ? reply_plan_with_names : reply_plan_without_names);
}

/* ---- CLUSTER INFO ---- */

void info_shape(const struct node *node, struct info_sink *sink)
{
    struct plan *plan = cluster_plan(node->cluster);
    const char *state = plan != NULL ? shape_state_name(plan->state) : "none";
    /* clang-format off */
    const struct info_row row = {
        "eir_shape_state", TEXT(state), INT(1), .label = { "state", state },
        GAUGE("eir_shape_state",
              "ok, changing, waiting, degraded or paused, as in CLUSTER PLAN, but a wait for "
              "memory may show as changing; none without consensus mode, and then the other values "
              "of the shape are absent"),
    };
    info_add(sink, &row, 1);
    if (plan == NULL) return;
    const struct info_row rows[] = {
        { "eir_shards_wanted", INT(plan->wanted.shards),
          GAUGE("eir_shards_wanted", "Shards that the cluster should have") },
        { "eir_replicas_wanted", INT(plan->wanted.replicas),
          GAUGE("eir_replicas_wanted", "Replicas that each shard should have") },
        { "eir_shards_degraded", INT(plan->degraded_shards),
          GAUGE("eir_shards_degraded", "Shards with fewer working nodes than wanted") },
        { "eir_spares", INT(plan->spares), GAUGE("eir_spares", "Nodes that no shard uses") },
        { "eir_nodes_missing", INT(plan->missing_nodes),
          GAUGE("eir_nodes_missing", "Nodes that the wanted shape lacks") },
        { "eir_slots_to_move", INT(plan->slots_to_move),
          GAUGE("eir_slots_to_move", "Slots to move until the cluster has grown or shrunk") },
    };
    /* clang-format on */
    info_add(sink, rows, COUNT_OF(rows));
    plan_destroy(plan);
}
