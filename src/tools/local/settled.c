/* Whether the cluster has settled, and whether one node is in sync: what verbs wait for.
 *
 * Both are judged from what each node says of the others, since a client may ask any of them. A
 * node is *present* if it runs and is not isolated. Nothing here is printed. */
#include "tools/local/settled.h"

#include "base/memory.h"
#include "tools/common/info_reply.h"
#include <stdarg.h>
#include <stdio.h>

/* One node's replies to CLUSTER NODES and CLUSTER INFO. */
struct node_view {
    char id[MEMBER_ID_SIZE + 1]; /* the node's id; empty if it is not known */
    struct members members;      /* the node's CLUSTER NODES; empty if it is absent or silent */
    const struct member *self;
    struct resp_value *info; /* owned: the node's reply to CLUSTER INFO; may be NULL */
};

struct cluster_survey {
    struct local *local;
    struct node_view *views; /* owned; what each node has reported, by node index */
    struct obstacle *obstacle;
};

/* Records why the local cluster has not yet reached a stable state, and returns false. */
static bool note_obstacle(struct cluster_survey *survey, enum obstacle_kind kind,
                          const char *format, ...) __attribute__((format(printf, 3, 4)));

static bool note_obstacle(struct cluster_survey *survey, enum obstacle_kind kind,
                          const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    survey->obstacle->kind = kind;
    (void)vsnprintf(survey->obstacle->text, sizeof(survey->obstacle->text), format, arguments);
    va_end(arguments);
    return false;
}

static void survey_init(struct cluster_survey *survey, struct local *local,
                        struct obstacle *obstacle)
{
    *obstacle = (struct obstacle){ .kind = OBSTACLE_NONE };
    *survey = (struct cluster_survey){ .local = local, .obstacle = obstacle };
    survey->views = memory_alloc_zero(local->state.node_count * sizeof(struct node_view));
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        struct node_view *view = &survey->views[i];
        if (local_is_present(node) && ask_members(local, node, &view->members)) {
            view->self = members_find_myself(&view->members);
            view->info = ask_node(local, node, "CLUSTER INFO");
            memcpy(view->id, view->self->id, sizeof(view->id));
        } else {
            store_read_id(local, node->index, view->id);
        }
    }
}

static void survey_fini(struct cluster_survey *survey)
{
    for (size_t i = 0; i < survey->local->state.node_count; i++) {
        members_fini(&survey->views[i].members);
        resp_value_destroy(survey->views[i].info);
    }
    memory_free(survey->views);
}

static bool has_slots(const struct member *member)
{
    struct slot_range range;
    return slot_set_find_range(&member->slots, 0, &range);
}

static int index_of(const struct cluster_survey *survey, const char *id)
{
    for (size_t i = 0; i < survey->local->state.node_count && id[0] != '\0'; i++)
        if (strcmp(survey->views[i].id, id) == 0) return (int)i;
    return -1;
}

/* Is the node alone, as after CLUSTER RESET or `--cluster del-node`? */
static bool is_outside(const struct cluster_survey *survey, int index)
{
    const struct node_view *view = &survey->views[index];
    return survey->local->state.node_count > 1 && view->members.count == 1 &&
           !has_slots(view->self);
}

/* Whether no other node lists this node as a member any more. An unknown id in a list counts as
 * this node's, because CLUSTER RESET HARD changes a node's id. */
static bool was_removed(const struct cluster_survey *survey, int index)
{
    bool has_cluster = false;
    for (int i = 0; i < (int)survey->local->state.node_count; i++) {
        const struct members *members = &survey->views[i].members;
        has_cluster |= members->count > 1;
        for (size_t j = 0; j < members->count && i != index; j++) {
            int listed = index_of(survey, members->items[j].id);
            if (listed == index || listed < 0) return false;
        }
    }
    return has_cluster;
}

static bool has_same_address(const struct member *one, const struct member *other)
{
    return one->port == other->port && strcmp(one->host, other->host) == 0 &&
           strcmp(one->hostname, other->hostname) == 0;
}

static bool is_seen_by_all(struct cluster_survey *survey, int index)
{
    const struct member *self = survey->views[index].self;
    for (int i = 0; i < (int)survey->local->state.node_count; i++) {
        const struct node_view *view = &survey->views[i];
        if (i == index || view->self == NULL || is_outside(survey, i)) continue;
        const struct member *seen = ask_find_member(&view->members, self->id);
        const struct member *back = ask_find_member(&survey->views[index].members, view->id);
        if (seen == NULL || !seen->is_heard || back == NULL || !back->is_heard)
            return note_obstacle(survey, OBSTACLE_OTHER,
                                 "the nodes %d and %d do not hear each other yet", index, i);
        if (strcmp(seen->primary_id, self->primary_id) != 0 ||
            memcmp(&seen->slots, &self->slots, sizeof(self->slots)) != 0)
            return note_obstacle(survey, OBSTACLE_OTHER,
                                 "node %d does not know the role and the slots of node %d", i,
                                 index);
        if (survey->local->state.mapping.host != NULL && !has_same_address(seen, self))
            return note_obstacle(survey, OBSTACLE_OTHER,
                                 "node %d does not know the address of node %d", i, index);
    }
    return true;
}

static bool follows_primary(struct cluster_survey *survey, int index)
{
    struct local *local = survey->local;
    int primary = index_of(survey, survey->views[index].self->primary_id);
    if (primary >= 0 && survey->views[primary].self == NULL)
        return note_obstacle(survey, OBSTACLE_OTHER,
                             "node %d is a replica of node %d, which is missing", index, primary);
    /* The primary's offset is read first, and the replica need only reach it: under a load of
     * writes the two offsets are never equal. */
    int64_t wanted = primary >= 0 ? ask_role(local, &local->state.nodes[primary]).offset : 0;
    struct role_reply role = ask_role(local, &local->state.nodes[index]);
    if (strcmp(role.link, "connected") == 0 && role.offset >= wanted) return true;
    bool is_copying = strcmp(role.link, "sync") == 0 || strcmp(role.link, "connected") == 0;
    return note_obstacle(survey, is_copying ? OBSTACLE_DATA : OBSTACLE_OTHER,
                         "node %d is not in sync with its primary", index);
}

static bool is_replica_of(const struct cluster_survey *survey, int index, int primary)
{
    const struct member *self = survey->views[index].self;
    return self != NULL && strcmp(self->primary_id, survey->views[primary].id) == 0;
}

static int64_t count_replicas(const struct cluster_survey *survey, int primary)
{
    int64_t count = 0;
    for (int i = 0; i < (int)survey->local->state.node_count; i++)
        count += is_replica_of(survey, i, primary);
    return count;
}

static bool feeds_replicas(struct cluster_survey *survey, int primary)
{
    for (int i = 0; i < (int)survey->local->state.node_count; i++)
        if (is_replica_of(survey, i, primary) && !follows_primary(survey, i)) return false;
    return true;
}

/* Could each replica of this primary take over? The caller has checked that they have its data. */
static bool has_successors(struct cluster_survey *survey, int primary)
{
    const struct node_view *view = &survey->views[primary];
    int64_t count = count_replicas(survey, primary);
    int64_t successors = info_reply_integer(view->info, "eir_successors", -1);
    bool is_set_short = info_reply_integer(view->info, "eir_sync_copies", -1) > 0 &&
                        info_reply_integer(view->info, "eir_in_sync_copies", -1) <= count;
    if (!has_slots(view->self) || ((successors < 0 || successors >= count) && !is_set_short))
        return true;
    return note_obstacle(survey, OBSTACLE_SUCCESSOR, "a replica of node %d cannot take over",
                         primary);
}

/* Is there a shard of which no node is present? No failover can help then. */
static bool lacks_shard(const struct cluster_survey *survey, const struct members *members)
{
    for (size_t i = 0; i < members->count; i++) {
        const struct member *primary = &members->items[i];
        bool is_lacking = has_slots(primary) && index_of(survey, primary->id) >= 0;
        for (size_t j = 0; j < survey->local->state.node_count && is_lacking; j++) {
            const struct member *self = survey->views[j].self;
            is_lacking = self == NULL || (strcmp(self->id, primary->id) != 0 &&
                                          strcmp(self->primary_id, primary->id) != 0);
        }
        if (is_lacking) return true;
    }
    return false;
}

static bool serves(struct cluster_survey *survey, int index)
{
    struct local *local = survey->local;
    const struct node_view *view = &survey->views[index];
    if (view->self == NULL)
        return note_obstacle(survey, OBSTACLE_DATA, "node %d does not answer", index);
    if (!ask_answers(local, &local->state.nodes[index]))
        return note_obstacle(survey, OBSTACLE_DATA, "node %d is loading its data, or busy", index);
    if (view->self->is_replica && !follows_primary(survey, index)) return false;
    if (!ask_info_is_ok(local, view->info) || info_reply_integer(view->info, "eir_serves", -1) == 0)
        return note_obstacle(survey, OBSTACLE_OTHER, "node %d does not see all slots served",
                             index);
    return is_seen_by_all(survey, index);
}

void settled_judge_node(struct local *local, const struct local_node *node,
                        struct obstacle *obstacle)
{
    struct cluster_survey survey;
    survey_init(&survey, local, obstacle);
    const struct member *self = survey.views[node->index].self;
    bool has_left = !local_has_changed(local, node->index) && is_outside(&survey, node->index);
    if (!has_left && serves(&survey, node->index)) {
        int primary = self->is_replica ? index_of(&survey, self->primary_id) : node->index;
        if (primary >= 0 && feeds_replicas(&survey, primary))
            (void)has_successors(&survey, primary);
    }
    if (obstacle->kind == OBSTACLE_OTHER &&
        lacks_shard(&survey, &survey.views[node->index].members))
        obstacle->kind = OBSTACLE_SHARD;
    survey_fini(&survey);
}

/* Have all present nodes stopped sending clients to this absent node? */
static bool is_given_up(struct cluster_survey *survey, const struct local_node *node)
{
    struct local *local = survey->local;
    if (!local_is_running(node) && !node->stays_down &&
        program_state(local->state.supervisor) != PROGRAM_ENDED)
        return note_obstacle(survey, OBSTACLE_OTHER, "node %d is about to be restarted",
                             node->index);
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct member *seen =
            ask_find_member(&survey->views[i].members, survey->views[node->index].id);
        if (seen != NULL && has_slots(seen))
            return note_obstacle(
                survey, OBSTACLE_OTHER,
                "no replica has taken over from node %d, which needs one, and most voters",
                node->index);
        /* Require the FAIL flag only at nodes that know the absent node's address. A node that
         * joined later does not know it, and so redirects no client there. */
        if (seen != NULL && seen->is_reachable && !seen->is_failed)
            return note_obstacle(survey, OBSTACLE_OTHER,
                                 "node %zu has not marked node %d as failed", i, node->index);
    }
    return true;
}

static bool moves_nothing(struct cluster_survey *survey, int index)
{
    const struct node_view *view = &survey->views[index];
    bool is_moving = view->self->open_count > 0 ||
                     info_reply_integer(view->info, "eir_slots_to_move", -1) > 0 ||
                     strstr(view->info->text.data, "eir_shape_state:changing") != NULL;
    return !is_moving || note_obstacle(survey, OBSTACLE_OTHER,
                                       "node %d sees slots or replicas being moved", index);
}

/* A restore that was interrupted leaves a node at LOADING, although it answers PING. */
static bool restores_nothing(struct cluster_survey *survey, int index)
{
    const struct local_node *node = &survey->local->state.nodes[index];
    return !ask_has(ask_node(survey->local, node, "INFO persistence"), "eir_restore_mark:load") ||
           note_obstacle(survey, OBSTACLE_OTHER, "node %d is in the middle of a restore", index);
}

/* Returns false if the node is a spare that is about to join a shard with too few replicas. A spare
 * joins by itself if it was started with the wanted numbers of shards and replicas, or else when
 * the planner tells it to. Servers other than Eir have no spares. */
static bool has_no_place_to_take(struct cluster_survey *survey, int index)
{
    const struct local_state *state = &survey->local->state;
    const struct node_view *view = &survey->views[index];
    if (state->form != FORM_SEEDS || view->self->is_replica || has_slots(view->self)) return true;
    if (info_reply_integer(view->info, "eir_spares", -1) == 0 ||
        strstr(view->info->text.data, "eir_shape_state:paused") != NULL)
        return true;
    int64_t wanted = info_reply_integer(view->info, "eir_replicas_wanted", -1);
    if (wanted < 0) wanted = state->replicas;
    for (int i = 0; i < (int)state->node_count; i++) {
        const struct member *other = survey->views[i].self;
        if (other != NULL && has_slots(other) && count_replicas(survey, i) < wanted)
            return note_obstacle(survey, OBSTACLE_OTHER,
                                 "node %d lacks a replica, and node %d is still a spare", i, index);
    }
    return true;
}

static bool has_settled(struct cluster_survey *survey)
{
    const struct local_state *state = &survey->local->state;
    size_t present = 0;
    for (size_t i = 0; i < state->node_count; i++) {
        /* The cluster counts as settled without a node that was removed from it, except for
         * `--cluster local reset`: the test that runs after a reset expects all nodes. */
        if (is_outside(survey, (int)i) &&
            (survey->local->options.verb == VERB_RESET || !was_removed(survey, (int)i)))
            return note_obstacle(survey, OBSTACLE_OTHER, "node %zu is not in the cluster", i);
        present += local_is_present(&state->nodes[i]);
        if (!local_is_present(&state->nodes[i]) && !is_given_up(survey, &state->nodes[i]))
            return false;
    }
    if (present == 0)
        return note_obstacle(survey, OBSTACLE_OTHER, "every node is down, paused or isolated");
    for (int i = 0; i < (int)state->node_count; i++) {
        if (!local_is_present(&state->nodes[i]) || is_outside(survey, i)) continue;
        if (!serves(survey, i) || !restores_nothing(survey, i) || !moves_nothing(survey, i) ||
            !has_no_place_to_take(survey, i))
            return false;
    }
    for (int i = 0; i < (int)state->node_count; i++)
        if (survey->views[i].self != NULL && !has_successors(survey, i)) return false;
    return true;
}

void settled_judge(struct local *local, struct obstacle *obstacle)
{
    struct cluster_survey survey;
    survey_init(&survey, local, obstacle);
    (void)has_settled(&survey);
    survey_fini(&survey);
}
