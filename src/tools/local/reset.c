/* The subcommand `reset`: provides a healthy, empty cluster for the next test, at the same
 * addresses.
 *
 * It first tries to empty the running nodes, which is quick and keeps the clients' connections. But
 * a failed test may leave anything behind: an endless script, a pause, another password, a shard
 * that waits for an operator. If emptying fails, the nodes are replaced by new ones. */
#include "tools/local/settled.h"

#include "base/memory.h"

/* How long `reset` waits for the nodes while it empties them. This is longer than a node takes to
 * come back, and longer than a new cluster takes to form. */
#define PATIENCE_MS 5000

static bool empty(struct local *local, const struct local_node *node, bool is_primary)
{
    static const struct {
        const char *command, *argument;
        bool is_replicated;
    } requests[] = { { "FLUSHALL", "SYNC", true },
                     { "FUNCTION", "FLUSH", true },
                     { "SCRIPT", "FLUSH", false } };
    bool is_good = true;
    for (size_t i = 0; i < COUNT_OF(requests) && is_good; i++) {
        struct word_list request = { 0 };
        words_add(&request, requests[i].command, requests[i].argument, (char *)NULL);
        is_good = (requests[i].is_replicated && !is_primary) || nodes_order(local, node, &request);
        words_fini(&request);
    }
    return is_good;
}

static bool drop_index(struct local *local, const struct local_node *node, const char *name)
{
    struct word_list request = { 0 };
    words_add(&request, "FT.DROPINDEX", name, (char *)NULL);
    struct resp_value *reply = ask_words(local, node, &request);
    bool is_done = reply != NULL && reply->type != RESP_ERROR;
    resp_value_destroy(reply);
    words_fini(&request);
    return is_done;
}

/* With several shards, a flush only empties the search indexes. Those of database 0 are dropped
 * here, and any others make the tool replace the nodes. */
static bool drop_indexes(struct local *local, const struct local_node *node)
{
    struct resp_value *names = ask_node(local, node, "FT._LIST LOCAL");
    if (names == NULL) return true; /* the server has no search */
    for (size_t i = 0; i < names->count && drop_index(local, node, names->items[i].text.data);) i++;
    resp_value_destroy(names);
    return ask_has(ask_node(local, node, "INFO search"), "search_number_of_indexes:0") ||
           local_fail(local, "node %d keeps a search index", node->index);
}

/* Does the node's directory have the file or directory that this option names? */
static bool has_file(struct local *local, const struct local_node *node, const char *option)
{
    struct resp_value *reply = ask_node(local, node, "CONFIG GET %s", option);
    bool has = reply != NULL && reply->count == 2 &&
               store_node_has(local, node->index, reply->items[1].text.data);
    resp_value_destroy(reply);
    return has;
}

/* A flushed node must have no keys on disk either, or a restart would load them. An AOF that is in
 * use has recorded the FLUSHALL already. */
static bool empty_files(struct local *local, const struct local_node *node)
{
    if (has_file(local, node, "appenddirname") &&
        !ask_has(ask_node(local, node, "INFO persistence"), "aof_enabled:1"))
        return local_fail(local, "node %d has an AOF that it no longer writes", node->index);
    return !has_file(local, node, "dbfilename") || ask_has(ask_node(local, node, "SAVE"), "OK") ||
           local_fail(local, "node %d has not replaced its snapshot", node->index);
}

static bool empty_all(struct local *local, const struct local_step *step)
{
    /* All nodes are brought back before the flush, or an absent one would return with its keys. */
    if (!isolation_heal(local) || !verbs_launch(local, local_nodes_from(local, 0)) ||
        !wait_until_settled(local, step))
        return false;
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        struct role_reply role = ask_role(local, node);
        bool is_primary = role.role == ROLE_PRIMARY && !ask_is_spare(local, node, role);
        if (role.role == ROLE_UNKNOWN || !empty(local, node, is_primary)) return false;
        if (is_primary && !drop_indexes(local, node)) return false;
    }
    /* A data loss in an earlier test is acknowledged, so that the next test does not see it. Errors
     * are ignored, since only Eir has the command. */
    resp_value_destroy(ask_node(local, &local->state.nodes[0], "CLUSTER ACKNOWLEDGE-LOSS"));
    local->denial[0] = '\0';
    /* Wait until the replicas have caught up with the emptied primaries, before emptying the nodes'
     * files. */
    if (!wait_until_settled(local, step)) return false;
    for (size_t i = 0; i < local->state.node_count; i++)
        if (!empty_files(local, &local->state.nodes[i])) return false;
    return nodes_count_running(local) == local->state.node_count;
}

/* Replaces all nodes by new ones, as the subcommand `up` first made them. Nodes that `add` has
 * added are not made again. */
static bool replace_all(struct local *local)
{
    struct local_state *state = &local->state;
    size_t count = MIN((size_t)(state->shards * (1 + state->replicas)), state->node_count);
    local->changed.count = 0;
    local->denial[0] = '\0';
    state->is_forming = true;
    return nodes_end(local, local_nodes_from(local, 0), 0) && store_remove_nodes(local) &&
           store_check_unused(local, 0, count, false) && store_add_nodes(local, count) &&
           up_start_and_form(local);
}

/* Whether the server options may define ACL users. If so, recreating the nodes does not help when
 * they refuse the tool's login, since the new nodes get the same users. */
static bool has_own_users(const struct local_state *state)
{
    for (size_t i = 0; i < state->options.count; i++) {
        struct bytes name = server_option_name(state->options.items[i]);
        if (bytes_is_word(name, "user") || bytes_is_word(name, "aclfile") ||
            bytes_is_word(name, "include"))
            return true;
    }
    return false;
}

static bool check_login(struct local *local)
{
    if (!has_own_users(&local->state)) return true;
    for (size_t i = 0; i < local->state.node_count; i++)
        (void)ask_answers(local, &local->state.nodes[i]);
    return ask_check_access(local);
}

/* The reset holds the cluster's lock throughout, so that no other run of the tool takes a node away
 * meanwhile. */
bool local_reset(struct local *local)
{
    struct local_step step = step_begin("Resetting the cluster");
    if (!ask_prepare(local) || !check_login(local)) return false;
    time_ms timeout_ms = local->options.timeout_ms;
    local->options.timeout_ms = MIN(timeout_ms, PATIENCE_MS);
    local->is_quiet = true;
    bool is_emptied = !local->state.is_forming && empty_all(local, &step);
    local->is_quiet = false;
    local->options.timeout_ms = timeout_ms;
    if (!is_emptied) {
        char *why =
            local->failure != NULL ? local->failure : memory_copy_text("a node is not ready");
        local->failure = NULL;
        bool is_good = (!has_own_users(&local->state) || ask_check_access(local)) &&
                       store_load(local) && local_has_nodes(local);
        if (is_good)
            local_say(local, "%sReplacing the nodes, because %s\n",
                      local->has_open_line ? "\n" : "", why);
        json_text(&local->result, "reason", why);
        memory_free(why);
        if (!is_good || !replace_all(local)) return false;
    }
    json_boolean(&local->result, "replaced", !is_emptied);
    step_end(local, &step, is_emptied ? "all nodes run, and are empty" : "all nodes are new");
    return true;
}
