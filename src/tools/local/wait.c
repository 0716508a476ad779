/* Waiting for the cluster: until it has formed, until it has settled, and until a node is in sync.
 */
#include "tools/local/settled.h"

#include "os/clock.h"
#include "os/terminal.h"

/* The time allowed from the start of a container until `up` has written cluster.json. */
#define APPEARANCE_MS 5000
/* How long to wait until a primary reports a replica that could take over from it. That takes only
 * a few messages. If an option forbids the replica to take over, a longer wait would not help. */
#define SUCCESSOR_MS 3000
/* While other nodes are down, the subcommand `start` waits this long for a node to get in sync. The
 * timeout restarts while data are being copied. It is long enough for the failover of a silent
 * primary, which takes 2 s with Eir, and the node timeout of 5 s plus an election with other
 * servers. */
#define WITHOUT_OTHERS_MS 8000

static bool is_being_made(const struct local_state *state)
{
    return state->is_forming && program_state(state->supervisor) != PROGRAM_ENDED;
}

/* Whether a new cluster may be about to appear in the directory. That is so even if the directory
 * has a stopped cluster, because a restarted container still has the files of its last run. */
static bool may_be_replaced(const struct local *local)
{
    const struct local_state *state = &local->state;
    return state->node_count == 0 ||
           (nodes_count_running(local) == 0 && program_state(state->supervisor) == PROGRAM_ENDED);
}

bool wait_for_formation(struct local *local)
{
    time_ms start_ms = clock_now_ms();
    /* A running `--cluster local up` holds the directory's lock until the cluster has formed, so
     * taking the lock waits for that. */
    while (store_lock(local) && store_load(local)) {
        time_ms waited_ms = clock_now_ms() - start_ms;
        bool is_awaited =
            is_being_made(&local->state) || (may_be_replaced(local) && waited_ms < APPEARANCE_MS);
        if (!is_awaited || waited_ms >= local->options.timeout_ms) return true;
        store_unlock(local);
        terminal_pause(LOCAL_POLL_US);
    }
    return false;
}

/* The problem that keeps the tool waiting for the local cluster, and since when problems of that
 * kind have lasted. */
struct wait_state {
    struct obstacle obstacle;
    enum obstacle_kind last_kind;
    time_ms since_ms;
};

static time_ms watch_note(struct wait_state *watch)
{
    if (watch->since_ms == 0 || watch->obstacle.kind != watch->last_kind)
        watch->since_ms = clock_now_ms();
    watch->last_kind = watch->obstacle.kind;
    return clock_now_ms() - watch->since_ms;
}

static bool is_over(struct wait_state *watch)
{
    time_ms lasted_ms = watch_note(watch);
    return watch->obstacle.kind == OBSTACLE_NONE ||
           (watch->obstacle.kind == OBSTACLE_SUCCESSOR && lasted_ms >= SUCCESSOR_MS);
}

static bool may_go_on(struct local *local, const struct local_step *step,
                      const struct wait_state *watch, const char *what)
{
    if (!ask_check_access(local)) return false;
    if (clock_now_ms() - step->start_ms >= local->options.timeout_ms)
        return local_fail(local, "%s after %g s: %s; see `%s status`", what,
                          (double)local->options.timeout_ms / 1000, watch->obstacle.text,
                          local->command);
    step_show_text(local, step, watch->obstacle.text);
    terminal_pause(LOCAL_POLL_US);
    return !terminal_is_interrupted();
}

bool wait_until_settled(struct local *local, const struct local_step *step)
{
    for (struct wait_state watch = { 0 };;) {
        /* Reload the state each time, because other runs of the tool may start and end nodes. */
        if (!store_load(local)) return false;
        if (local->state.node_count == 0) return local_fail(local, "the cluster has been removed");
        settled_judge(local, &watch.obstacle);
        if (is_over(&watch)) return true;
        if (!may_go_on(local, step, &watch, "the cluster has not settled")) return false;
    }
}

/* Does the node need others that are down? Then `start` does not wait for it: starting the nodes
 * one by one must work, although the first cannot serve alone. */
static bool needs_others(const struct local *local, const struct local_node *node,
                         enum obstacle_kind kind, time_ms copied_ms)
{
    size_t present = 0, count = local->state.node_count;
    for (size_t i = 0; i < count; i++) present += local_is_present(&local->state.nodes[i]);
    if (!local_is_present(node)) return true;
    if (present == count) return false;
    if (kind != OBSTACLE_OTHER) return kind == OBSTACLE_SHARD;
    return 2 * present <= count || clock_now_ms() - copied_ms >= WITHOUT_OTHERS_MS;
}

/* Waits until a node is in sync. `copied_ms` is when the wait began, or when data were last seen
 * being copied; the wait may give up some time after that. A command uses one `copied_ms` for all
 * its nodes, since a full wait for each node would outlast the command's timeout. */
static bool wait_until_in_sync(struct local *local, const struct local_step *step, int index,
                               time_ms *copied_ms, bool *is_in_sync)
{
    for (struct wait_state watch = { 0 };;) {
        if (!store_load(local)) return false;
        if ((size_t)index >= local->state.node_count)
            return local_fail(local, "the cluster has been removed");
        struct local_node *node = &local->state.nodes[index];
        bool was_started = local->options.verb != VERB_HEAL && local_has_changed(local, index);
        if (was_started && !nodes_check_running(local, (struct node_range){ node, node + 1 }))
            return false;
        settled_judge_node(local, node, &watch.obstacle);
        *is_in_sync = is_over(&watch);
        if (*is_in_sync || needs_others(local, node, watch.obstacle.kind, *copied_ms)) return true;
        if (watch.obstacle.kind == OBSTACLE_DATA) *copied_ms = clock_now_ms();
        if (!may_go_on(local, step, &watch, "a node is not in sync")) return false;
    }
}

bool wait_for_sync(struct local *local, const struct local_step *step, struct node_range range)
{
    bool are_in_sync = true;
    time_ms copied_ms = clock_now_ms();
    int first = range.first->index, end = first + (int)(range.end - range.first);
    for (int i = first; i < end && (size_t)i < local->state.node_count; i++) {
        /* Nodes that were already running are waited for too: one may still be in a full sync, for
         * example after an earlier `start` has timed out. */
        const struct local_node *node = &local->state.nodes[i];
        if (!local_has_changed(local, i) && !local_is_present(node) && !node->is_isolated) continue;
        bool is_in_sync = false;
        if (!wait_until_in_sync(local, step, i, &copied_ms, &is_in_sync)) return false;
        are_in_sync &= is_in_sync;
    }
    json_boolean(&local->result, "in_sync", are_in_sync);
    step_end(local, step,
             are_in_sync ? "all answer, and are in sync"
                         : "all answer, but cannot get in sync while nodes are missing");
    return true;
}

bool local_wait(struct local *local)
{
    struct local_step step = step_begin("Waiting for the cluster");
    if (!wait_for_formation(local) || !local_has_nodes(local)) return false;
    store_unlock(local);
    if (!ask_prepare(local) || !wait_until_settled(local, &step)) return false;
    step_end(local, &step, "it has settled");
    return true;
}
