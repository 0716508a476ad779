/* The simulated operator (operator.h). Its connections bypass the virtual network: a reply is read
 * directly from the node's output. */
#include "operator.h"

#include "cluster/recovery_view.h"
#include "cluster/state/order.h"
#include "cluster/state/position.h"
#include "cluster/view.h"
#include "commits.h"
#include "ledger.h"
#include "linear.h"
#include "look.h"
#include "node/core/state.h"
#include "trace.h"
#include <stdarg.h>
#include <stdio.h>

#define CALL_MS 6000
/* How often the simulated operator tries a command, which may fail while a leader is being
 * elected. */
#define TRIES     5
#define JOIN_MS   30000
#define RESCUE_MS 20000
/* The time that the cluster gets to become healthy. It exceeds repl-timeout, because replication
 * links to a host that has lost power stay open until that timeout. */
#define HEAL_MS 90000

static void converse(struct deep *deep, unsigned who, const char *command, time_ms timeout_ms,
                     struct buffer *reply)
{
    struct deep_node *shell = &deep->nodes[who];
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    uint32_t incarnation = shell->incarnation;
    struct buffer request = { 0 };
    unsigned db = deep->options.pins ? ledger_database(command) : 0;
    if (db > 0) buffer_printf(&request, "CLIENT REPLY SKIP\r\nSELECT %u\r\n", db);
    buffer_append_text(&request, command);
    struct node_input input = {
        .type = NODE_RECEIVED,
        .connection =
            node_accept(shell->node, CONNECTION_CLIENT, &names, node_shell_clock(deep, shell)),
        .bytes = buffer_bytes(&request),
    };
    node_shell_turn(deep, shell, &input, 1);
    buffer_fini(&request);
    for (time_ms waited_ms = 0;; waited_ms++) {
        if (shell->node == NULL || shell->incarnation != incarnation) return;
        const struct output *output = node_output(shell->node, input.connection);
        if (output != NULL && node_shell_runs(shell)) output_copy(output, reply);
        if (reply->size > 0 || waited_ms >= timeout_ms) break;
        deep_run(deep, 1);
    }
    input = (struct node_input){ .type = NODE_CLOSED, .connection = input.connection };
    if (node_shell_runs(shell)) node_shell_turn(deep, shell, &input, 1);
}

static const char *ask(struct deep *deep, unsigned who, time_ms timeout_ms, const char *format,
                       va_list arguments)
{
    char command[1024];
    int size = vsnprintf(command, sizeof(command) - 2, format, arguments);
    ensure(size > 0 && (size_t)size < sizeof(command) - 2);
    memcpy(command + size, "\r\n", 3);
    struct buffer reply = { 0 };
    if (who != DEEP_NOBODY && node_shell_runs(&deep->nodes[who]))
        converse(deep, who, command, timeout_ms, &reply);
    buffer_append_byte(&reply, 0);
    bool is_data = strncmp(command, "APPEND", 6) == 0 || strncmp(command, "SET ", 4) == 0;
    if (!is_data || reply.data[0] == '-')
        trace_note(deep, "n%d: %.150s-> %.100s", (int)who, command, reply.data);
    buffer_fini(&deep->answer);
    deep->answer = reply;
    return reply.data;
}

const char *operator_ask(struct deep *deep, unsigned who, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const char *reply = ask(deep, who, 0, format, arguments);
    va_end(arguments);
    return reply;
}

bool operator_call(struct deep *deep, unsigned who, const char *format, ...)
{
    time_ms timeout_ms = CALL_MS + (deep->wants_consensus ? ORDER_TIMEOUT_MS : 0);
    va_list arguments;
    va_start(arguments, format);
    const char *reply = ask(deep, who, timeout_ms, format, arguments);
    va_end(arguments);
    return reply[0] != 0 && reply[0] != '-';
}

bool operator_lacked_quorum(const struct deep *deep)
{
    return bytes_starts_with(buffer_bytes(&deep->answer), BYTES("-NOQUORUM"));
}

void operator_set_consensus(struct deep *deep, bool is_on)
{
    deep->wants_consensus = is_on;
    deep->has_switched = true;
    for (unsigned who = 0; who < deep->node_count; who++)
        operator_ask(deep, who, "CONFIG SET cluster-consensus %s", is_on ? "yes" : "no");
}

/* ---- members ---- */

static unsigned start_node(struct deep *deep, const char *own_lines)
{
    char config[400];
    snprintf(config, sizeof(config), "%s", own_lines);
    if (deep->options.has_seeds)
        snprintf(config, sizeof(config),
                 "cluster-shards %u\ncluster-replicas-per-shard %u\n"
                 "cluster-seeds node0:7000 node1:7000\n%s",
                 deep->options.shards, deep->options.replicas, own_lines);
    /* A node with a cluster-member-name forms a cluster only if all nodes in its cluster-seeds are
     * new, so list every initial node there. */
    unsigned count = deep->options.shards * (1 + deep->options.replicas);
    for (unsigned who = 0; who < count && deep->options.has_names; who++) {
        size_t size = strlen(config);
        snprintf(config + size, sizeof(config) - size, "%s node%u:7000%s",
                 who == 0 ? "cluster-seeds" : "", who, who + 1 == count ? "\n" : "");
    }
    return deep_add_node(deep, config);
}

unsigned operator_start_node(struct deep *deep)
{
    return start_node(deep, "");
}

static bool has_loaded(struct deep *deep, unsigned who)
{
    return deep->nodes[who].has_loaded;
}

static void meet(struct deep *deep, unsigned who)
{
    deep_await(deep, has_loaded, who, JOIN_MS);
    operator_ask(deep, who == 0 ? 1 : 0, "CLUSTER MEET %s 7000", deep->nodes[who].ip);
}

static void await_known(struct deep *deep, unsigned who)
{
    if (!deep_await(deep, look_is_known, who, JOIN_MS))
        deep_violate(deep, "no join: n%u and the members do not get to know each other", who);
}

void operator_introduce(struct deep *deep, unsigned who)
{
    if (!deep->options.has_seeds) meet(deep, who);
    await_known(deep, who);
}

bool operator_replicate(struct deep *deep, unsigned who, unsigned primary)
{
    for (int tries = 1;; tries++) {
        if (operator_call(deep, who, "CLUSTER REPLICATE %.40s", ID_OF(deep, primary))) return true;
        if (tries == TRIES || !operator_lacked_quorum(deep)) return false;
    }
}

void operator_forget(struct deep *deep, struct node_id id)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        for (int tries = 0; tries < TRIES && deep->nodes[who].membership == MEMBER; tries++)
            if (operator_call(deep, who, "CLUSTER FORGET %.40s", id.hex) ||
                !operator_lacked_quorum(deep))
                break;
}

void operator_create_cluster(struct deep *deep)
{
    unsigned shards = deep->options.shards;
    ensure(shards > 0);
    unsigned count = shards * (deep->options.replicas + 1);
    for (unsigned i = 0; i < count; i++) operator_start_node(deep);
    if (deep->options.has_witness) start_node(deep, "cluster-voter-only yes\n");
    if (deep->options.has_seeds) return;
    for (unsigned who = 0; who < shards; who++) {
        deep_await(deep, has_loaded, who, JOIN_MS);
        operator_ask(deep, who, "CLUSTER SET-CONFIG-EPOCH %u", who + 1);
        operator_ask(deep, who, "CLUSTER ADDSLOTSRANGE %u %u", who * SLOT_COUNT / shards,
                     (who + 1) * SLOT_COUNT / shards - 1);
    }
    for (unsigned who = 1; who < deep->node_count; who++) meet(deep, who);
    for (unsigned who = 0; who < deep->node_count; who++) await_known(deep, who);
    for (unsigned who = shards; who < count; who++)
        if (!operator_replicate(deep, who, who % shards))
            deep_violate(deep, "no join: n%u does not become a replica", who);
}

/* Once all nodes of a shard report lost data, sends CLUSTER SERVE-EMPTY to the one with the newest
 * data, as the nodes advise. Sends nothing if the faults should not have lost the shard's
 * synchronous writes. That bug then shows as a shard that does not recover. */
static void accept_sync_loss(struct deep *deep, unsigned group)
{
    unsigned best = DEEP_NOBODY;
    struct position newest = { 0 };
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(commits_shard(deep, group) & NODE_BIT(who))) continue;
        if (!deep->nodes[who].has_loaded) return;
        const struct cluster *cluster = deep->nodes[who].node->cluster;
        if (cluster_recovery_wait(cluster).reason != RECOVERY_DATA_LOST) return;
        struct position position;
        cluster_own_position(cluster, &position);
        if (position_compare(&position, &newest) < 0) continue;
        best = who;
        newest = position;
    }
    if (best == DEEP_NOBODY) return;
    for (unsigned other = 0; other < GROUP_COUNT && deep->ledger->has_lost_voters; other++)
        if (commits_shard(deep, other) & NODE_BIT(best))
            linear_excuse(deep, other, EXEMPT_SYNC_LOSS_ACCEPTED);
    if (linear_is_excused(deep, group)) operator_ask(deep, best, "CLUSTER SERVE-EMPTY");
}

/* Sends CLUSTER SERVE-EMPTY if the node waits because its shard's data are known to be lost. That
 * is row 2 of the recovery table (docs/internals/elections.md), the only case that waits while all
 * nodes run. The later check of all writes shows whether every node had indeed lost the data. */
static void accept_known_loss(struct deep *deep, unsigned who)
{
    const struct deep_options *options = &deep->options;
    bool may_wait = options->saves || options->has_aof || options->accept_loss == LOSS_NO;
    if (!options->has_names || !may_wait || !deep_is_up(deep, who)) return;
    const struct cluster *cluster = deep->nodes[who].node->cluster;
    if (cluster_recovery_wait(cluster).reason != RECOVERY_DATA_LOST) return;
    if (exempt_if(EXEMPT_OPERATOR_SERVES_EMPTY, !look_has_in_sync_set(deep, who)))
        operator_ask(deep, who, "CLUSTER SERVE-EMPTY");
}

/* A node may take a while to shut down, so the start is retried. */
static bool is_healthy_once_started(struct deep *deep)
{
    for (unsigned group = 0; group < GROUP_COUNT && deep->options.sync_copies > 0; group++)
        if (group == 0 || commits_shard(deep, group) != commits_shard(deep, group - 1))
            accept_sync_loss(deep, group);
    for (unsigned who = 0; who < deep->node_count; who++) {
        deep_start(deep, who);
        accept_known_loss(deep, who);
    }
    return look_is_healthy(deep);
}

void operator_abandon(struct deep *deep)
{
    commits_note_abandonment(deep);
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        linear_excuse(deep, group, EXEMPT_OPERATOR_ABANDONS);
    for (unsigned who = 0; who < deep->node_count; who++)
        operator_ask(deep, who, "CLUSTER ABANDON");
}

/* Sends CLUSTER ABANDON, as an operator would, if most voters are lost and the remaining members
 * have not recovered without them. This is needed with cluster-sync-copies, where nodes never leave
 * consensus mode by themselves. */
static void abandon_unless_rescued(struct deep *deep)
{
    if (deep->options.sync_copies == 0 || !deep->ledger->has_lost_voters) return;
    deep_run_until(deep, is_healthy_once_started, RESCUE_MS);
    /* Abandon the consensus group if most voters are still lost after the wait for its recovery.
     * That can happen because the newest commit may name a voter that never received that
     * commit. */
    if (commits_are_on(deep) && commits_have_lost_majority(deep)) operator_abandon(deep);
}

bool operator_heal(struct deep *deep)
{
    trace_note(deep, "healing");
    deep->lag_ms = 0;
    deep_heal(deep);
    abandon_unless_rescued(deep);
    if (deep_run_until(deep, is_healthy_once_started, HEAL_MS)) return true;
    unsigned who;
    const char *why = look_why_unhealthy(deep, &who);
    if (why != NULL) deep_violate(deep, "no recovery: n%u %s", who, why);
    return false;
}

bool operator_spread_replicas(struct deep *deep)
{
    node_set owners = look_owners(deep);
    unsigned poor = DEEP_NOBODY, spare = DEEP_NOBODY;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        if (owners & NODE_BIT(who) && look_replicas(deep, who) == 0) poor = who;
        unsigned primary = look_primary_of(deep, who);
        if (primary != DEEP_NOBODY && look_replicas(deep, primary) != NODE_BIT(who)) spare = who;
    }
    return poor != DEEP_NOBODY && spare != DEEP_NOBODY && operator_replicate(deep, spare, poor);
}
