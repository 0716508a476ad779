/* `up --foreground`: restarts nodes that exit by themselves, and stops all nodes on SIGTERM.
 *
 * Other invocations of the tool may kill, start and add nodes meanwhile, so the cluster's state is
 * read again at each poll. A node that they have stopped stays down: a test that kills a node wants
 * to see it missing. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include "os/terminal.h"

#define ROUND_US 200000
/* A restart waits long enough for a replica to take over first, as after a real crash. */
#define RESTART_DELAY_MS 1000
/* A node that has ended again after RESTARTS_MAX restarts, each time within STABLE_MS of its start,
 * is given up. */
#define RESTARTS_MAX 3
#define STABLE_MS    10000
/* The time that nodes get to shut down. It is well below the 10 s after which container runtimes
 * follow SIGTERM with SIGKILL. */
#define GRACE_MS 3000
#define LOCK_MS  2000

struct supervised_node {
    time_ms ended_ms; /* when the node's exit was noticed; 0: the node runs */
    time_ms restarted_ms;
    unsigned restarts;
};

static void report_end(struct local *local, const struct local_node *node)
{
    struct buffer log = { 0 };
    local_say(local, "Node %d (port %d) has ended by itself; the end of its log:\n", node->index,
              node->port);
    store_read_log(local, node->index, 5, &log);
    local_write(local, buffer_bytes(&log));
    buffer_fini(&log);
}

static void watch_node(struct local *local, struct local_node *node, struct supervised_node *watch)
{
    time_ms now_ms = clock_now_ms();
    if (node->stays_down || local_is_running(node)) {
        watch->ended_ms = 0;
        return;
    }
    if (watch->ended_ms == 0) {
        watch->ended_ms = now_ms;
        if (now_ms - watch->restarted_ms > STABLE_MS) watch->restarts = 0;
        report_end(local, node);
    }
    if (now_ms - watch->ended_ms < RESTART_DELAY_MS) return;
    if (watch->restarts++ == RESTARTS_MAX) {
        local_say(local, "Node %d keeps ending, and stays down until `%s start %d`.\n", node->index,
                  local->command, node->index);
        *watch = (struct supervised_node){ 0 };
        node->stays_down = true;
        (void)store_save(local);
        return;
    }
    bool has_started = nodes_start(local, node);
    if (has_started) local_say(local, "Node %d (port %d) restarted.\n", node->index, node->port);
    watch->restarted_ms = clock_now_ms();
    watch->ended_ms = has_started ? 0 : watch->restarted_ms;
}

/* Reads the local cluster's state again. Returns false if the state is gone, unreadable or of
 * another cluster. The previous state is then kept, so that its nodes can still be ended. */
static bool refresh(struct local *local, bool *has_failed)
{
    struct local_state before = local->state;
    local->state = (struct local_state){ 0 };
    *has_failed = !store_load(local);
    bool is_ours = local->state.supervisor.pid == before.supervisor.pid &&
                   local->state.supervisor.start_time == before.supervisor.start_time;
    local_state_fini(is_ours ? &before : &local->state);
    if (!is_ours) local->state = before;
    return is_ours;
}

bool local_supervise(struct local *local)
{
    struct supervised_node *watches =
        memory_alloc_zero(LOCAL_PORT_MAX * sizeof(struct supervised_node));
    bool is_ours = true, has_failed = false;
    for (; is_ours && !terminal_is_interrupted(); terminal_pause(ROUND_US)) {
        /* Reap ended processes. Process 1 of a container also inherits those that other runs of the
         * tool have started. */
        process_bury_strangers();
        if (store_try_lock(local, 0) == ERR_LOCKED) continue;
        is_ours = refresh(local, &has_failed);
        for (size_t i = 0; is_ours && i < local->state.node_count; i++)
            watch_node(local, &local->state.nodes[i], &watches[i]);
        store_unlock(local);
    }
    memory_free(watches);
    /* The nodes are stopped even if another process of this tool keeps the cluster's lock. */
    if (is_ours && store_try_lock(local, LOCK_MS) != ERR_NOT_FOUND)
        (void)refresh(local, &has_failed);
    size_t count = nodes_count_running(local);
    bool has_ended = nodes_end(local, local_nodes_from(local, 0), GRACE_MS);
    process_bury_strangers();
    if (has_ended) local_say(local, "%zu node%s stopped.\n", count, plural(count));
    return has_ended && !has_failed;
}
