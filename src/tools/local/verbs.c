/* The subcommands of eir-cli --cluster local that act on existing nodes. */
#include "tools/local/settled.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include <ctype.h>
#include <stdio.h>

#define STOP_GRACE_MS   10000
#define KILL_TIMEOUT_MS 10000

/* Waits until the paused nodes' processes have stopped. A process stops only when it next gets the
 * CPU, and a `status` command that follows should show it as paused. */
static void await_pause(struct node_range range)
{
    time_ms deadline_ms = clock_now_ms() + KILL_TIMEOUT_MS;
    for (const struct local_node *node = range.first; node != range.end; node++)
        while (program_state(node->process) == PROGRAM_RUNNING && clock_now_ms() < deadline_ms)
            process_wait(1000);
}

/* Waits until a resumed node runs, which it does only when it next gets the CPU. Then sends it the
 * settings that other subcommands gave the nodes while it was paused. */
static bool catch_up(struct local *local, const struct local_node *node)
{
    time_ms deadline_ms = clock_now_ms() + KILL_TIMEOUT_MS;
    while (program_state(node->process) == PROGRAM_STOPPED && clock_now_ms() < deadline_ms)
        process_wait(1000);
    struct word_list pairs = { 0 };
    arguments_add_addresses(&local->state, node, &pairs);
    bool is_good =
        ask_prepare(local) && isolation_tell(local, node) && nodes_configure(local, node, &pairs);
    words_fini(&pairs);
    return is_good;
}

static bool send_signal(struct local *local, const char *name, bool is_pause)
{
    struct node_range range;
    if (!nodes_find(local, local->options.argument, &range)) return false;
    bool is_job_control = strcmp(name, "STOP") == 0 || strcmp(name, "CONT") == 0;
    const struct local_node *missing = NULL;
    for (struct local_node *node = range.first; node != range.end; node++) {
        if (!local_is_running(node)) {
            if (missing == NULL) missing = node;
            continue;
        }
        if (!nodes_signal(local, node, name)) return false;
        if (strcmp(name, "CONT") == 0 && !catch_up(local, node)) return false;
        local_note_change(local, node);
        if (is_job_control) node->is_paused = is_pause;
        node->stays_down |= !is_job_control;
        local_say(local, "SIG%s sent to node %d (port %d, process %lld)\n", name, node->index,
                  node->port, (long long)node->process.pid);
    }
    /* Wait for a killed node to end, so that the next command finds it gone. */
    if (strcmp(name, "KILL") == 0) (void)nodes_await_end(range, KILL_TIMEOUT_MS);
    if (is_pause) await_pause(range);
    if (!store_save(local)) return false;
    bool is_for_all = strcmp(local->options.argument, "all") == 0;
    return missing == NULL || is_for_all ||
           local_fail(local, "node %d does not run", missing->index);
}

bool local_kill(struct local *local)
{
    char *upper = memory_copy_text(local->options.signal);
    for (char *at = upper; *at != '\0'; at++) *at = (char)toupper((unsigned char)*at);
    const char *name = bytes_starts_with(bytes_text(upper), BYTES("SIG")) ? upper + 3 : upper;
    bool is_good = program_signal_number(name) != 0
                       ? send_signal(local, name, false)
                       : local_fail(local, "no signal is called '%s'", local->options.signal);
    memory_free(upper);
    return is_good;
}

bool local_pause(struct local *local)
{
    return send_signal(local, "STOP", true);
}

/* Stops the nodes one after the other, so that each primary can fail over first. */
static bool stop_nodes(struct local *local, struct node_range range)
{
    for (struct local_node *node = range.first; node != range.end; node++) {
        node->stays_down = true;
        if (!store_save(local) ||
            !nodes_end(local, (struct node_range){ node, node + 1 }, STOP_GRACE_MS))
            return false;
        local_note_change(local, node);
        local_say(local, "node %d (port %d) has ended\n", node->index, node->port);
    }
    return true;
}

bool verbs_launch(struct local *local, struct node_range range)
{
    for (struct local_node *node = range.first; node != range.end; node++) {
        if (!node->is_paused && program_state(node->process) == PROGRAM_RUNNING) continue;
        local_note_change(local, node);
        node->is_paused = false;
        bool is_good = local_is_running(node) ? nodes_signal(local, node, "CONT") &&
                                                    store_save(local) && catch_up(local, node)
                                              : nodes_start(local, node);
        if (!is_good) return false;
    }
    return true;
}

static bool start_nodes(struct local *local, struct node_range range)
{
    struct local_step step = step_begin("Starting");
    if (!ask_prepare(local) || !verbs_launch(local, range)) return false;
    /* The `restart` command keeps the local cluster locked against other commands: if two nodes of
     * a shard restarted at once, the shard would lose its keys. */
    if (local->options.verb != VERB_RESTART) store_unlock(local);
    size_t count = local->changed.count;
    (void)snprintf(step.text, sizeof(step.text), "Starting %zu node%s", count, plural(count));
    for (size_t i = 0; i < count; i++) {
        struct local_node *node = &local->state.nodes[local->changed.items[i]];
        if (!nodes_await(local, &step, (struct node_range){ node, node + 1 }, ask_answers, "start"))
            return false;
    }
    return wait_for_sync(local, &step, range);
}

bool local_stop(struct local *local)
{
    struct node_range range;
    return nodes_find(local, local->options.argument, &range) && stop_nodes(local, range);
}

bool local_start(struct local *local)
{
    struct node_range range;
    return nodes_find(local, local->options.argument, &range) && start_nodes(local, range);
}

bool local_restart(struct local *local)
{
    struct node_range range;
    return nodes_find(local, local->options.argument, &range) && stop_nodes(local, range) &&
           start_nodes(local, range);
}

bool local_logs(struct local *local)
{
    struct node_range range;
    if (!nodes_find(local, local->options.argument, &range)) return false;
    json_open(&local->result, "logs", '[');
    for (const struct local_node *node = range.first; node != range.end; node++) {
        struct buffer log = { 0 };
        store_read_log(local, node->index, local->options.lines, &log);
        local_write(local, buffer_bytes(&log));
        if (local->options.is_json) {
            json_open(&local->result, NULL, '{');
            json_integer(&local->result, "node", node->index);
            json_bytes(&local->result, "text", buffer_bytes(&log));
            json_close(&local->result, '}');
        }
        buffer_fini(&log);
    }
    json_close(&local->result, ']');
    return true;
}

bool local_down(struct local *local)
{
    size_t count;
    if (!nodes_end_forgotten(local, &count)) return false;
    if (count > 0)
        local_say(local, "%zu node%s stopped, whose files were gone.\n", count, plural(count));
    if (local->state.node_count == 0) {
        if (count == 0) local_say(local, "There is no cluster in %s.\n", local->directory);
        return true;
    }
    count = nodes_count_running(local);
    /* The nodes are killed at once: their data are removed, so no failover or save is needed. */
    if (!nodes_end(local, local_nodes_from(local, 0), 0) || !store_remove(local)) return false;
    store_remove_directory(local);
    local_say(local, "%zu node%s stopped, %s data removed.\n", count, plural(count),
              count == 1 ? "its" : "their");
    return true;
}
