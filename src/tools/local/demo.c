/* `demo`: a cluster loses a primary under a writing client, and keeps what it has acknowledged. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

#define WRITES_BEFORE  200
#define WRITES_AFTER   50
#define WRITE_PAUSE_US 500
#define RETRY_PAUSE_US 1000

/* A cluster client that remembers only the last node which answered. */
struct demo {
    struct local *local;
    struct cli_link *links; /* owned; a connection to each node */
    size_t current;
    char counter[40]; /* a key in the first slot of the node that is killed */
    int64_t acknowledged;
    time_ms acknowledged_ms, longest_gap_ms;
};

/* Follows redirects and retries. Returns a reply that is no error, or NULL after the timeout. */
static struct resp_value *call(struct demo *demo, const char *request)
{
    struct local *local = demo->local;
    const struct local_state *state = &local->state;
    time_ms deadline_ms = clock_now_ms() + local->options.timeout_ms;
    for (unsigned tries = 0; clock_now_ms() <= deadline_ms && !terminal_is_interrupted(); tries++) {
        struct resp_value *reply = local_is_running(&state->nodes[demo->current])
                                       ? ask_link(local, &demo->links[demo->current], request)
                                       : NULL;
        if (reply != NULL && reply->type != RESP_ERROR) return reply;
        const char *colon = reply != NULL && resp_value_is_error(reply, "MOVED")
                                ? strrchr(reply->text.data, ':')
                                : NULL;
        int64_t port;
        bool is_moved = colon != NULL && number_parse(bytes_text(colon + 1), &port) &&
                        port >= state->port && port < state->port + (int64_t)state->node_count;
        demo->current =
            is_moved ? (size_t)(port - state->port) : (demo->current + 1) % state->node_count;
        resp_value_destroy(reply);
        if (tries > 0) terminal_pause(RETRY_PAUSE_US);
    }
    local_fail(local, "no node answered %s within %lld s", request,
               (long long)(local->options.timeout_ms / 1000));
    return NULL;
}

static bool write_keys(struct demo *demo)
{
    struct local *local = demo->local;
    size_t count = (size_t)local->options.keys;
    local_say(local, "\n");
    struct local_step step = step_begin("Writing %zu key%s", count, plural(count));
    for (size_t i = 0; i < count; i++) {
        char request[80];
        (void)snprintf(request, sizeof(request), "SET key:%zu value:%zu", i, i);
        if (!ask_has(call(demo, request), "OK")) return false;
        if (i % 100 == 0) step_show(local, &step, i, count);
    }
    step_end(local, &step, "done");
    return true;
}

static bool count_up(struct demo *demo, int count)
{
    for (int i = 0; i < count; i++) {
        char request[80];
        (void)snprintf(request, sizeof(request), "SET %s %lld", demo->counter,
                       (long long)demo->acknowledged + 1);
        if (!ask_has(call(demo, request), "OK")) return false;
        time_ms now_ms = clock_now_ms();
        if (demo->acknowledged++ > 0)
            demo->longest_gap_ms = MAX(demo->longest_gap_ms, now_ms - demo->acknowledged_ms);
        demo->acknowledged_ms = now_ms;
        terminal_pause(WRITE_PAUSE_US);
    }
    return true;
}

static bool kill_under_writes(struct demo *demo, const struct local_node *victim)
{
    struct local *local = demo->local;
    char *slots = ask_slots(local, victim);
    uint64_t slot;
    bool has_slot = slots != NULL &&
                    number_parse_unsigned(bytes_of(slots, strcspn(slots, "- ")), &slot) &&
                    slot < SLOT_COUNT;
    memory_free(slots);
    if (!has_slot) return local_fail(local, "node %d has no slots", victim->index);
    for (unsigned i = 0; i == 0 || key_slot(bytes_text(demo->counter)) != slot; i++)
        (void)snprintf(demo->counter, sizeof(demo->counter), "counter:%u", i);

    if (!count_up(demo, WRITES_BEFORE)) return false;
    local_say(local,
              "One client writes without pause to slot %d, which is owned by node %d (port %d).\n"
              "Killing that node now: kill -9 %lld\n",
              (int)slot, victim->index, victim->port, (long long)victim->process.pid);
    if (!nodes_signal(local, victim, "KILL")) return false;
    while (local_is_running(victim))
        if (!count_up(demo, 1)) return false;
    if (!count_up(demo, WRITES_AFTER)) return false;
    json_integer(&local->result, "failover_ms", demo->longest_gap_ms);
    const struct local_node *successor = &local->state.nodes[demo->current];
    local_say(local, "Node %d (port %d) has taken over. The client could not write for %lld ms.\n",
              successor->index, successor->port, (long long)demo->longest_gap_ms);
    return true;
}

static bool check_data(struct demo *demo)
{
    int64_t found = 0, value = 0, keys = demo->local->options.keys;
    char request[80], expected[40];
    for (int64_t i = 0; i < keys; i++) {
        (void)snprintf(request, sizeof(request), "GET key:%lld", (long long)i);
        (void)snprintf(expected, sizeof(expected), "value:%lld", (long long)i);
        struct resp_value *reply = call(demo, request);
        if (reply == NULL) return false;
        found += bytes_equal(reply->text, bytes_text(expected));
        resp_value_destroy(reply);
    }
    (void)snprintf(request, sizeof(request), "GET %s", demo->counter);
    struct resp_value *reply = call(demo, request);
    if (reply == NULL) return false;
    if (!number_parse(reply->text, &value)) value = 0;
    resp_value_destroy(reply);
    local_say(demo->local,
              "Of %lld keys written before, %lld are there. The client's last acknowledged value "
              "is %lld; the cluster has %lld.\n",
              (long long)keys, (long long)found, (long long)demo->acknowledged, (long long)value);
    return (found == keys && value >= demo->acknowledged) ||
           local_fail(demo->local, "acknowledged writes are missing");
}

static bool survive(struct local *local, const struct local_node *victim)
{
    size_t count = local->state.node_count;
    struct demo demo = { .local = local, .links = memory_alloc(count * sizeof(struct cli_link)) };
    for (size_t i = 0; i < count; i++) ask_link_init(local, &local->state.nodes[i], &demo.links[i]);
    bool is_good = write_keys(&demo) && kill_under_writes(&demo, victim) && check_data(&demo);
    for (size_t i = 0; i < count; i++) cli_link_fini(&demo.links[i]);
    memory_free(demo.links);
    return is_good;
}

static bool is_replica_in_sync(struct local *local, const struct local_node *node)
{
    return ask_role(local, node).role == ROLE_REPLICA && ask_is_ready(local, node);
}

/* Chooses the wanted ports or, in steps of a hundred, the next that are all free. */
static bool choose_port(struct local *local)
{
    struct local_options *options = &local->options;
    int64_t count = options->shards * (1 + options->replicas);
    struct local_state plan = { .port = options->port };
    if (options->port == 0) return true;
    for (; plan.port < options->port + 2000 && plan.port + count - 1 <= LOCAL_PORT_MAX;
         plan.port += 100) {
        if (ports_find_taken(&plan, 0, (size_t)count) != 0) continue;
        options->port = plan.port;
        return true;
    }
    return local_fail(local, "no free ports near %lld", (long long)options->port);
}

bool local_demo(struct local *local)
{
    if (nodes_count_running(local) > 0) {
        struct local_state ports = { .port = local->state.port };
        size_t count = local->state.node_count;
        local_say(local, "Stopping the cluster of an earlier run.\n");
        if (!local_down(local)) return false;
        (void)ports_await(&ports, 0, count);
    }
    store_unlock(local);
    struct node_range victim;
    if (!choose_port(local) || !local_up(local) || !store_lock(local) || !store_load(local) ||
        !nodes_find(local, "primary:0", &victim) || !survive(local, victim.first))
        return false;
    struct local_step step = step_begin("Starting node %d again", victim.first->index);
    if (!nodes_start(local, victim.first) ||
        !nodes_await(local, &step, victim, is_replica_in_sync, "restart"))
        return false;
    step_end(local, &step, "it is a replica now, in sync");
    local_say(local, "\n");
    if (!local_status(local)) return false;
    char *line = local_connect_line(local);
    local_say(local,
              "\nThe cluster keeps running. Talk to it, look at it, stop it:\n"
              "  %s\n  %s status\n  %s down\n",
              line, local->command, local->command);
    memory_free(line);
    return true;
}
