/* Joining nodes into a cluster. It takes a few rounds of gossip, and nothing signals the end, so
 * this polls until every node knows every other. */
#include "tools/cluster/join.h"

#include "base/number.h"
#include "os/clock.h"
#include "os/connect.h"
#include "os/terminal.h"
#include <stdio.h>

#define JOIN_HINT_MS  15000
#define JOIN_PAUSE_US 100000
#define IP_TEXT_MAX   64
#define REPLICATE_MS  10000

bool join_is_empty(struct remote_node *server)
{
    int64_t keys = server_database_size(server);
    if (keys < 0) return false;
    if (keys == 0 && server->known_count == 1 && server->self.slots.count == 0) return true;
    console_print(
        server->console, CONSOLE_BAD,
        "[ERR] Node %s is not empty. Either the node already knows other nodes (check with "
        "CLUSTER NODES) or contains some key in database 0.\n",
        server->address);
    return false;
}

/* CLUSTER MEET takes only numeric addresses, and needs the bus port if that is not the default. */
bool join_meet(struct remote_node *member, struct remote_node *newcomer)
{
    char ip[IP_TEXT_MAX];
    char port[NUMBER_TEXT_MAX];
    char bus_port[NUMBER_TEXT_MAX];
    if (member->has_no_password != newcomer->has_no_password)
        console_print(member->console, CONSOLE_WARNING,
                      "*** Node %s has no password. A node of Eir that has one admits it only by a "
                      "cluster-secret or a certificate.\n",
                      member->has_no_password ? member->address : newcomer->address);
    struct node_address address = server_ask_inner_address(newcomer);
    if (address.host[0] == '\0')
        address = (struct node_address){ newcomer->link.host, newcomer->link.port };
    enum err err = connect_resolve(address.host, ip, sizeof(ip));
    if (err) {
        console_print(member->console, CONSOLE_BAD, "[ERR] Cannot resolve %s: %s\n", address.host,
                      err_text(err));
        return false;
    }
    snprintf(port, sizeof(port), "%u", address.port);
    snprintf(bus_port, sizeof(bus_port), "%u", newcomer->self.bus_port);
    return server_command(member, "CLUSTER", "MEET", ip, port,
                          newcomer->self.bus_port > 0 ? bus_port : NULL, NULL);
}

static bool disagrees(const struct view *view, const struct remote_node *server)
{
    return memcmp(server->digest, view->servers[0]->digest, SHA1_SIZE) != 0;
}

/* Measures the remaining work: nodes not yet known by each node, plus nodes that still disagree. */
static size_t steps_left(const struct view *view, size_t count)
{
    size_t left = 0;
    for (size_t i = 0; i < view->count; ++i)
        left +=
            count - MIN(view->servers[i]->known_count, count) + disagrees(view, view->servers[i]);
    return left;
}

static void print_stuck(const struct view *view, size_t count, time_ms timeout_ms)
{
    console_print(view->console, CONSOLE_BAD,
                  "\n[ERR] No progress for %lld ms (--cluster-timeout). Is the cluster bus port of "
                  "every node open?\n",
                  (long long)timeout_ms);
    for (size_t i = 0; i < view->count; ++i) {
        const struct remote_node *server = view->servers[i];
        if (server->known_count < count)
            console_print(view->console, CONSOLE_BAD,
                          "[ERR] %s (bus port %u) knows %zu of %zu nodes.\n", server->address,
                          server->self.bus_port, server->known_count, count);
        else if (disagrees(view, server))
            console_print(view->console, CONSOLE_BAD,
                          "[ERR] %s (bus port %u) does not agree with %s about the slots.\n",
                          server->address, server->self.bus_port, view->servers[0]->address);
    }
}

bool join_wait(struct view *view, size_t count, time_ms timeout_ms, bool is_quiet)
{
    time_ms start = clock_now_ms();
    /* A large cluster takes long to join, so the timeout restarts at each progress. Progress means
     * that fewer steps are left than ever before. */
    time_ms progressed = 0;
    size_t least_left = SIZE_MAX;
    time_ms dots = 0;
    bool has_hint = false;
    if (!is_quiet) console_print(view->console, CONSOLE_PLAIN, "Waiting for the cluster to join\n");
    while (view_refresh(view)) {
        time_ms waited = clock_now_ms() - start;
        size_t left = steps_left(view, count);
        if (left == 0) {
            if (!is_quiet) console_print(view->console, CONSOLE_PLAIN, "\n");
            return true;
        }
        if (left < least_left) progressed = waited;
        least_left = MIN(least_left, left);
        if (waited - progressed > timeout_ms) {
            print_stuck(view, count, timeout_ms);
            break;
        }
        if (waited > JOIN_HINT_MS && !has_hint) {
            console_print(
                view->console, CONSOLE_WARNING,
                "\n[WARNING] Some nodes cannot reach each other yet. Check that their cluster "
                "bus ports (client port + 10000, or cluster-port) are open, and that all have the "
                "same password and cluster-secret.\n");
            has_hint = true;
        }
        for (; dots < waited / 1000 && !is_quiet; ++dots)
            console_print(view->console, CONSOLE_PLAIN, ".");
        terminal_pause(JOIN_PAUSE_US);
    }
    console_print(view->console, CONSOLE_BAD,
                  "\n[ERR] Not all nodes joined. Inspect them with '--cluster check %s'.\n",
                  view->servers[0]->address);
    return false;
}

bool join_replicate(struct remote_node *replica, const char *primary_id)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("REPLICATE"), bytes_text(primary_id) };
    time_ms deadline = clock_now_ms() + REPLICATE_MS;
    for (;;) {
        struct resp_value *value = server_try(replica, 3, argv);
        if (value == NULL) return false;
        bool is_good = value->type != RESP_ERROR;
        bool is_early = !is_good && strstr(value->text.data, "Unknown node") != NULL &&
                        clock_now_ms() < deadline;
        if (!is_good && !is_early) server_print_error(replica, value);
        resp_value_destroy(value);
        if (!is_early) return is_good;
        terminal_pause(JOIN_PAUSE_US);
    }
}
