/* `reset`: a whole and empty cluster for the next test, at the same addresses. */
#include "tools/local/internal.h"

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
        struct words request = { 0 };
        words_add(&request, requests[i].command, requests[i].argument, (char *)NULL);
        is_good = (requests[i].is_replicated && !is_primary) || nodes_order(local, node, &request);
        words_fini(&request);
    }
    return is_good;
}

bool local_reset(struct local *local)
{
    struct step step = step_begin("Resetting the cluster");
    /* A node that stayed away would bring its keys back later. The lock is kept, so that no other
     * run takes a node away meanwhile; the supervisor cannot restart one then. */
    if (!ask_prepare(local) || !isolation_heal(local) ||
        !verbs_launch(local, local_nodes_from(local, 0)) || !wait_until_settled(local, &step))
        return false;
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        struct role_reply role = ask_role(local, node);
        if (role.role == ROLE_UNKNOWN) return local_fail(local, "node %zu does not answer", i);
        if (!empty(local, node, role.role == ROLE_PRIMARY && !ask_is_spare(local, node, role)))
            return false;
    }
    /* What an earlier test has lost is no concern of the next. Other servers lack the command. */
    resp_value_destroy(ask_node(local, &local->state.nodes[0], "CLUSTER ACKNOWLEDGE-LOSS"));
    if (!wait_until_settled(local, &step)) return false;
    step_end(local, &step, "all nodes run, and are empty");
    return true;
}
