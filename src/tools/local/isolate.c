/* `isolate` and `heal`: a network partition between the nodes, which needs no privileges.
 *
 * Each node is told the ports that it cannot reach (debug-unreachable-ports). Clients are not
 * affected. A node that is down or paused is told when it is started. */
#include "tools/local/settled.h"

static bool may_be_cut(struct local *local, const struct local_node *node)
{
    struct word_list request = { 0 };
    words_add(&request, "CONFIG", "GET", "debug-unreachable-ports", (char *)NULL);
    struct resp_value *reply = ask_words(local, node, &request);
    bool may_be = reply == NULL || (reply->count == 2 && reply->items[1].text.size > 0);
    resp_value_destroy(reply);
    words_fini(&request);
    return may_be;
}

static bool tell(struct local *local, const struct local_node *node)
{
    struct word_list pairs = { 0 };
    arguments_add_isolation(&local->state, node, &pairs);
    bool is_told = nodes_configure(local, node, &pairs);
    words_fini(&pairs);
    return is_told;
}

bool isolation_tell(struct local *local, const struct local_node *node)
{
    /* A server other than Eir, or without debug commands, refuses debug-unreachable-ports. But it
     * has no isolation to end either. */
    bool is_needless = !local_state_has_isolated(&local->state) && !may_be_cut(local, node);
    return is_needless || tell(local, node);
}

static bool follows_isolated(struct local *local, const struct local_node *node)
{
    int64_t index = ask_role(local, node).primary_port - local->state.port;
    return index >= 0 && index < (int64_t)local->state.node_count &&
           local->state.nodes[index].is_isolated;
}

/* Tells each node which nodes it must not reach. The replicas of an isolated primary are told last.
 * If the primary lost them while it still reached the voters, it would report that no replica can
 * take over, and the failover would then take the whole node timeout. */
bool isolation_tell_all(struct local *local)
{
    struct number_list last = { 0 };
    bool is_good = true, has_isolated = local_state_has_isolated(&local->state);
    for (size_t i = 0; i < local->state.node_count && is_good; i++) {
        const struct local_node *node = &local->state.nodes[i];
        if (has_isolated && follows_isolated(local, node))
            number_list_add(&last, i);
        else
            is_good = isolation_tell(local, node);
    }
    for (size_t i = 0; i < last.count && is_good; i++)
        is_good = isolation_tell(local, &local->state.nodes[last.items[i]]);
    number_list_fini(&last);
    return is_good;
}

bool local_isolate(struct local *local)
{
    struct node_range range;
    if (!nodes_find(local, local->options.argument, &range) || !ask_prepare(local)) return false;
    /* First test that each server accepts debug-unreachable-ports, by setting it to its current
     * value: a saved option that a server refuses would break its restart. Then save the new value
     * before cutting any link, so that `status` shows the isolation even if the tool is
     * interrupted. */
    for (size_t i = 0; i < local->state.node_count; i++)
        if (!tell(local, &local->state.nodes[i])) return false;
    for (struct local_node *node = range.first; node != range.end; node++) node->is_isolated = true;
    if (!store_save(local) || !isolation_tell_all(local)) return false;
    for (const struct local_node *node = range.first; node != range.end; node++) {
        local_note_change(local, node);
        local_say(local, "node %d (port %d) is cut off from the other nodes\n", node->index,
                  node->port);
    }
    return true;
}

bool isolation_heal(struct local *local)
{
    struct node_range all = local_nodes_from(local, 0);
    for (struct local_node *node = all.first; node != all.end; node++) {
        if (node->is_isolated) local_note_change(local, node);
        node->is_isolated = false;
    }
    /* Send debug-unreachable-ports to all nodes even if none was isolated: a test may have set that
     * option itself. */
    return isolation_tell_all(local) && store_save(local);
}

bool local_heal(struct local *local)
{
    if (!ask_prepare(local) || !isolation_heal(local)) return false;
    store_unlock(local);
    struct local_step step =
        step_begin("Reconnecting %zu node%s", local->changed.count, plural(local->changed.count));
    return wait_for_sync(local, &step, local_nodes_from(local, 0));
}
