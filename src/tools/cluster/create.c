/* The subcommand create: forms a cluster from empty nodes. */
#include "tools/cluster/check.h"
#include "tools/cluster/join.h"
#include "tools/cluster/layout.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include <stdio.h>

/* The fewest primaries that allow a failover: two can elect a replica of the third. */
#define PRIMARIES_MIN 3

static bool add_nodes(struct cluster_run *run)
{
    struct view *view = &run->view;
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    for (size_t i = 0; i < run->options->word_count; ++i) {
        if (address_read(bytes_text(run->options->words[i]), host, &port)) continue;
        console_fail(run->view.console, "Invalid address format: %s\n", run->options->words[i]);
        return false;
    }
    for (size_t i = 0; i < run->options->word_count; ++i) {
        (void)address_read(bytes_text(run->options->words[i]), host, &port);
        struct remote_node *server = view_add(view, host, port, NULL);
        if (server == NULL || !join_is_empty(server)) return false;
        struct remote_node *same = view_find(view, server->self.id);
        if (same == server) continue;
        console_print(view->console, CONSOLE_BAD, "[ERR] %s and %s are the same node.\n",
                      same->address, server->address);
        return false;
    }
    return true;
}

static bool accept_count(struct cluster_run *run)
{
    size_t replicas = (size_t)MAX(run->options->replicas, 0);
    size_t primaries = run->view.count / (replicas + 1);
    if (primaries >= PRIMARIES_MIN) return true;
    console_print(
        run->view.console, CONSOLE_TITLE,
        "Requested to create a cluster with %zu primaries and %zu replicas per primary.\n",
        primaries, replicas);
    if (primaries > 0)
        return console_confirm(run->view.console,
                               "Valkey cluster requires at least 3 primary nodes for automatic "
                               "failover. Are you sure?",
                               false);
    console_print(run->view.console, CONSOLE_BAD, "[ERR] At least %zu nodes are required.\n",
                  replicas + 1);
    return false;
}

/* --- The plan --- */

static void print_plan(struct view *view, struct layout *layout)
{
    struct console *console = view->console;
    for (size_t i = 0; i < layout->primary_count; ++i) {
        const struct layout_node *node = &layout->nodes[layout->primaries[i]];
        console_print(console, CONSOLE_PLAIN, "Primary[%zu] -> Slots %zu - %zu\n", i, node->first,
                      node->last);
    }
    for (size_t i = 0; i < layout->replica_count; ++i) {
        size_t replica = layout->replicas[i];
        if (layout->extra_count > 0 && i == layout->replica_count - layout->extra_count)
            console_print(console, CONSOLE_PLAIN, "Adding extra replicas...\n");
        console_print(console, CONSOLE_PLAIN, "Adding replica %s to %s\n",
                      view->servers[replica]->address,
                      view->servers[layout->nodes[replica].primary]->address);
    }
    if (layout_cost(layout) == 0) return;
    console_print(console, CONSOLE_TITLE,
                  ">>> Trying to optimize replicas allocation for anti-affinity\n");
    layout_improve(layout);
    if (layout_cost(layout) == 0)
        console_print(console, CONSOLE_GOOD, "[OK] Perfect anti-affinity obtained!\n");
    else if (layout_shared_primaries(layout) > 0)
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] Some replicas are in the same host as their primary\n");
    else
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] Some replicas of the same primary are in the same host\n");
}

/* Prints the planned roles. No node has been configured yet. */
static void print_nodes(struct view *view, const struct layout *layout)
{
    for (size_t i = 0; i < layout->count; ++i) {
        const struct layout_node *node = &layout->nodes[i];
        const struct remote_node *server = view->servers[i];
        bool is_primary = node->primary == LAYOUT_NONE;
        console_print(view->console, CONSOLE_PLAIN, "%c: %s %s\n", is_primary ? 'M' : 'S',
                      server->self.id, server->address);
        if (is_primary)
            console_print(view->console, CONSOLE_PLAIN, "   slots:[%zu-%zu] (%zu slots) master\n",
                          node->first, node->last, node->last - node->first + 1);
        else
            console_print(view->console, CONSOLE_PLAIN, "   replicates %s\n",
                          view->servers[node->primary]->self.id);
    }
}

/* --- Building the cluster --- */

static bool give_slots(struct view *view, const struct layout *layout)
{
    for (size_t i = 0; i < layout->primary_count; ++i) {
        const struct layout_node *node = &layout->nodes[layout->primaries[i]];
        char first[NUMBER_TEXT_MAX];
        char last[NUMBER_TEXT_MAX];
        snprintf(first, sizeof(first), "%zu", node->first);
        snprintf(last, sizeof(last), "%zu", node->last);
        if (!server_command(view->servers[layout->primaries[i]], "CLUSTER", "ADDSLOTSRANGE", first,
                            last, NULL))
            return false;
    }
    console_print(view->console, CONSOLE_TITLE, ">>> Nodes configuration updated\n");
    return true;
}

/* Assigns distinct epochs up front, so that the nodes need not resolve epoch collisions one by
 * one. */
static bool give_epochs(struct view *view)
{
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Assign a different config epoch to each node\n");
    for (size_t i = 0; i < view->count; ++i) {
        char epoch[NUMBER_TEXT_MAX];
        snprintf(epoch, sizeof(epoch), "%zu", i + 1);
        struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SET-CONFIG-EPOCH"), bytes_text(epoch) };
        /* An error of SET-CONFIG-EPOCH is ignored: a node that was in a cluster keeps its epoch. */
        struct resp_value *value = server_try(view->servers[i], 3, argv);
        if (value == NULL) return false;
        resp_value_destroy(value);
    }
    return true;
}

static bool introduce(struct view *view)
{
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Sending CLUSTER MEET messages to join the cluster\n");
    for (size_t i = 1; i < view->count; ++i)
        if (!join_meet(view->servers[0], view->servers[i])) return false;
    return true;
}

/* Resets all connected nodes after the cluster could not be created. That loses nothing, because
 * the nodes were empty before. */
static void undo(struct view *view)
{
    for (size_t i = 0; i < view->count; ++i)
        if (view->servers[i]->link.channel.fd >= 0)
            (void)server_command(view->servers[i], "CLUSTER", "RESET", "SOFT", NULL);
    console_print(view->console, CONSOLE_BAD,
                  "[ERR] No cluster was created; the nodes were reset to empty.\n");
}

static bool build(struct view *view, const struct layout *layout, time_ms timeout_ms)
{
    if (!give_slots(view, layout) || !give_epochs(view) || !introduce(view)) {
        undo(view);
        return false;
    }
    if (!join_wait(view, view->count, timeout_ms, false)) return false;
    bool is_good = true;
    for (size_t i = 0; i < layout->replica_count; ++i) {
        size_t replica = layout->replicas[i];
        const char *primary_id = view->servers[layout->nodes[replica].primary]->self.id;
        if (join_replicate(view->servers[replica], primary_id)) continue;
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] %s is not a replica yet. Run on it: CLUSTER REPLICATE %s\n",
                      view->servers[replica]->address, primary_id);
        is_good = false;
    }
    struct findings findings;
    return view_settle(view) && cluster_is_healthy(view, true, &findings) && is_good;
}

int subcommand_create(struct cluster_run *run)
{
    struct view *view = &run->view;
    if (!add_nodes(run) || !accept_count(run)) return 1;
    struct layout layout;
    const char **hosts = memory_alloc(view->count * sizeof(*hosts));
    for (size_t i = 0; i < view->count; ++i) hosts[i] = view->servers[i]->link.host;
    layout_init(&layout, hosts, view->count, (size_t)MAX(run->options->replicas, 0));
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Performing hash slots allocation on %zu node(s)...\n", view->count);
    print_plan(view, &layout);
    print_nodes(view, &layout);
    bool is_good = true; /* declining the plan exits with status 0 */
    if (console_confirm(view->console, "Can I set the above configuration?", false))
        is_good = build(view, &layout, run->options->timeout_ms);
    layout_fini(&layout);
    memory_free(hosts);
    return is_good ? 0 : 1;
}
