/* Setting data aside: before a node discards its data, it saves them to a separate snapshot, which
 * nothing loads or replaces. That happens when the cluster has removed the node, or its shard has
 * gone on without the node's writes.
 *
 * One snapshot holds what the RDB file and all parts of the AOF held, and no file that is in use is
 * renamed. It is written in the foreground, since such a node serves nobody. Until it is on disk
 * the cluster core does not act on a removal, so a failure or a crash loses nothing. A node that
 * stays in its shard tries to save only once, because the shard needs it as a replica. */
#include "node/bus/set_aside.h"

#include "node/core/events.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "repl/backlog.h"
#include <stdio.h>

#define RETRY_MS 10000

struct set_aside {
    bool is_wanted;
    bool is_given_up;
    /* This node must save its data before it acts on its own removal from the cluster. */
    bool is_required;
    time_ms retry_ms;
    unsigned count;
    /* The replication position of the data that this node last saved to a separate file before
     * discarding them. It keeps the same data from being saved twice when a node is both given up
     * by its shard and removed from the cluster. */
    char saved_id[REPL_ID_SIZE];
    int64_t saved_offset;
};

/* Whether the node keeps data on disk. If not, it saves a copy before discarding its data only when
 * they have writes that no other node has. */
static bool has_files(const struct node *node)
{
    return node->has_data_files || node->config->appendonly || node->config->save.count > 0;
}

static void set_aside_take_effect(struct node *node, const struct cluster_effect *effect)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    if (effect->type != CLUSTER_SET_ASIDE) return;
    aside->is_wanted = true;
    aside->is_given_up |= effect->may_fail;
    aside->is_required |= !effect->may_fail && has_files(node);
}

static void emit_outcome(struct node *node, bool is_required, struct bytes name, enum err err)
{
    if (!err && is_required)
        node_emit(node, EVENT_DATA_SET_ASIDE, .name = name);
    else if (!err)
        node_emit(node, EVENT_GIVEN_UP_DATA_SAVED, .name = name);
    else if (is_required)
        node_emit(node, EVENT_SET_ASIDE_FAILED, .name = name, .cause = err_text(err));
    else
        node_emit(node, EVENT_GIVEN_UP_DATA_DROPPED, .cause = err_text(err));
}

void set_aside_name(const struct node *node, char name[SET_ASIDE_NAME_SIZE])
{
    (void)snprintf(name, SET_ASIDE_NAME_SIZE, "removed-%llu.rdb",
                   (unsigned long long)node->clock.wall_ms);
}

static bool save(struct node *node, struct set_aside *aside)
{
    const char *id = backlog_lineage(node->backlog)->id;
    int64_t offset = backlog_lineage(node->backlog)->offset;
    if (offset > 0 && offset == aside->saved_offset &&
        memcmp(id, aside->saved_id, REPL_ID_SIZE) == 0)
        return true;
    char name[SET_ASIDE_NAME_SIZE];
    set_aside_name(node, name);
    enum err err = snapshots_save_as(node, name);
    emit_outcome(node, aside->is_required, bytes_text(name), err);
    if (err) return false;
    memcpy(aside->saved_id, id, REPL_ID_SIZE);
    aside->saved_offset = offset;
    return true;
}

static void set_aside_cron(struct node *node)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    if (!aside->is_wanted || node->clock.now_ms < aside->retry_ms) return;
    if (node_is_loading(node) || !node_keyspace_is_consistent(node)) return;
    if ((aside->is_given_up || aside->is_required) && !save(node, aside) && aside->is_required) {
        aside->retry_ms = node->clock.now_ms + RETRY_MS;
        return;
    }
    aside->is_wanted = aside->is_given_up = aside->is_required = false;
    aside->count++;
}

static void set_aside_add_facts(const struct node *node, struct cluster_facts *facts,
                                const struct cluster_facts *told)
{
    const struct set_aside *aside = service_state(node, &set_aside_service);
    ensure(told->set_aside_count <= aside->count);
    facts->set_aside_count = aside->count;
}

const struct service set_aside_service = {
    .name = "set_aside",
    .size = sizeof(struct set_aside),
    .take_effect = set_aside_take_effect,
    .turn[PHASE_CRON] = set_aside_cron,
    .add_facts = set_aside_add_facts,
};
