/* The subcommands add-node and del-node. */
#include "tools/cluster/check.h"
#include "tools/cluster/join.h"
#include "tools/cluster/run.h"

#include <stdio.h>

/* --- add-node --- */

static struct remote_node *primary_with_fewest_replicas(struct view *view)
{
    struct remote_node *found = NULL;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server->self.is_replica || server->self.slots.count == 0) continue;
        if (found == NULL || server->replica_count < found->replica_count) found = server;
    }
    return found;
}

/* Chooses the primary for the new replica. */
static struct remote_node *choose_primary(struct cluster_run *run)
{
    struct view *view = &run->view;
    const char *id = run->options->primary_id;
    struct remote_node *primary =
        id != NULL ? view_find(view, id) : primary_with_fewest_replicas(view);
    if (primary != NULL && primary->self.is_replica) primary = NULL;
    if (id == NULL && primary != NULL)
        console_print(view->console, CONSOLE_PLAIN, "Automatically selected primary %s\n",
                      primary->address);
    if (primary == NULL)
        console_print(view->console, CONSOLE_BAD, "[ERR] No such primary ID %s\n",
                      id != NULL ? id : "");
    return primary;
}

/* A new primary needs the cluster's functions, or FCALL would fail on its slots. If the cluster
 * does not support functions, there is nothing to copy. */
static bool copy_functions(struct remote_node *from, struct remote_node *to)
{
    struct bytes ask_dump[] = { BYTES("FUNCTION"), BYTES("DUMP") };
    struct bytes ask_list[] = { BYTES("FUNCTION"), BYTES("LIST") };
    console_print(from->console, CONSOLE_TITLE, ">>> Getting functions from cluster\n");
    struct resp_value *dump = server_try_read(from, 2, ask_dump);
    if (dump == NULL || dump->type != RESP_BULK) {
        bool is_alive = dump != NULL;
        resp_value_destroy(dump);
        return is_alive;
    }
    console_print(from->console, CONSOLE_TITLE,
                  ">>> Send FUNCTION LIST to %s to verify there is no functions in it\n",
                  to->address);
    struct resp_value *list = server_try_read(to, 2, ask_list);
    bool is_good = list != NULL && list->count == 0;
    if (list != NULL && !is_good)
        console_print(to->console, CONSOLE_BAD,
                      "[ERR] Node %s already has functions. Remove them with FUNCTION FLUSH.\n",
                      to->address);
    resp_value_destroy(list);
    if (is_good) {
        struct bytes restore[] = { BYTES("FUNCTION"), BYTES("RESTORE"), dump->text };
        console_print(to->console, CONSOLE_TITLE, ">>> Send FUNCTION RESTORE to %s\n", to->address);
        struct resp_value *value = server_try(to, 3, restore);
        is_good = value != NULL && value->type != RESP_ERROR;
        if (value != NULL && !is_good) server_print_error(to, value);
        resp_value_destroy(value);
    }
    resp_value_destroy(dump);
    return is_good;
}

static bool add(struct cluster_run *run, struct remote_node *server)
{
    struct view *view = &run->view;
    struct remote_node *primary = run->options->is_replica ? choose_primary(run) : NULL;
    if (run->options->is_replica && primary == NULL) return false;
    if (!join_is_empty(server)) {
        check_warn_if_excluded(view->console, server);
        return false;
    }
    if (primary == server) return false;
    bool needs_functions = primary == NULL && server_can_own_slots(server);
    if (needs_functions && !copy_functions(view->servers[0], server)) return false;
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Send CLUSTER MEET to node %s to make it join the cluster.\n",
                  server->address);
    if (!join_meet(view->servers[0], server)) return false;
    size_t count = view->servers[0]->known_count + 1;
    if (!join_wait(view, count, run->options->timeout_ms, primary == NULL)) return false;
    if (primary == NULL) return true;
    console_print(view->console, CONSOLE_TITLE, ">>> Configure node as replica of %s.\n",
                  primary->address);
    return join_replicate(server, primary->self.id) && view_settle(view);
}

int subcommand_add_node(struct cluster_run *run)
{
    struct view *view = &run->view;
    char host[MEMBER_HOST_MAX];
    uint16_t port;
    struct findings findings;
    if (!address_read(bytes_text(run->options->words[1]), host, &port)) {
        console_fail(run->view.console, "[ERR] Invalid address: %s\n", run->options->words[1]);
        return 1;
    }
    console_print(view->console, CONSOLE_TITLE, ">>> Adding node %s to cluster %s\n",
                  run->options->words[0], run->options->words[1]);
    if (!view_load(view, host, port) || !cluster_is_healthy(view, true, &findings)) return 1;
    struct remote_node *server = view_add(view, run->host, run->port, NULL);
    if (server == NULL || !add(run, server)) return 1;
    console_print(view->console, CONSOLE_GOOD, "[OK] New node added correctly.\n");
    return 0;
}

/* --- del-node --- */

/* Reassigns the replicas of the removed node, so that none is left with an unknown primary. */
static bool move_replicas(struct view *view, const struct member *gone)
{
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *replica = view->servers[i];
        if (!replica->self.is_replica || strcmp(replica->self.primary_id, gone->id) != 0) continue;
        struct remote_node *primary = primary_with_fewest_replicas(view);
        if (primary == NULL) return false;
        console_print(view->console, CONSOLE_TITLE, ">>> %s as replica of %s\n", replica->address,
                      primary->address);
        if (!join_replicate(replica, primary->self.id)) return false;
        ++primary->replica_count;
    }
    return true;
}

/* Sends CLUSTER FORGET. "Unknown node" counts as success: the server may never have known the id,
 * for example if it has replaced the removed node. */
static bool forget_at(struct remote_node *server, const char *id)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("FORGET"), bytes_text(id) };
    struct resp_value *value = server_try(server, COUNT_OF(argv), argv);
    if (value == NULL) return false;
    bool is_good = value->type != RESP_ERROR ||
                   bytes_starts_with(bytes_text(value->text.data), BYTES("ERR Unknown node"));
    if (!is_good) server_print_error(server, value);
    resp_value_destroy(value);
    return is_good;
}

static bool forget(struct view *view, const struct remote_node *gone, const char *id)
{
    bool is_good = true;
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Sending CLUSTER FORGET messages to the cluster...\n");
    for (size_t i = 0; i < view->count; ++i)
        if (view->servers[i] != gone && !forget_at(view->servers[i], id)) is_good = false;
    return is_good;
}

static const struct member *find_absent(const struct view *view, const char *id)
{
    for (size_t i = 0; i < view->absent.count; ++i)
        if (strcmp(view->absent.items[i].id, id) == 0) return &view->absent.items[i];
    return NULL;
}

/* Whether the tool has failed to reach a running node other than `gone`. Nodes that are down do not
 * count, or they would keep each other from being removed. */
static bool has_missed_running_node(const struct view *view, const struct member *gone)
{
    bool has_missed = false;
    for (size_t i = 0; i < view->absent.count; ++i) {
        const struct member *absent = &view->absent.items[i];
        if (absent != gone && absent->is_heard)
            has_missed |= view_reports_missed(view, absent, NEEDS_HEARD);
    }
    return has_missed;
}

int subcommand_del_node(struct cluster_run *run)
{
    struct view *view = &run->view;
    const char *id = run->options->words[1];
    console_print(view->console, CONSOLE_TITLE, ">>> Removing node %s from cluster %s\n", id,
                  run->options->words[0]);
    if (!view_load(view, run->host, run->port)) return 1;
    struct remote_node *server = view_find(view, id);
    const struct member *gone = server != NULL ? &server->self : find_absent(view, id);
    if (gone == NULL) {
        console_print(view->console, CONSOLE_BAD, "[ERR] No such node ID %s\n", id);
        return 1;
    }
    char address[ADDRESS_TEXT_MAX];
    reach_print_address(&view->route, gone, address);
    if (server != NULL) memcpy(address, server->address, sizeof(address));
    if (gone->slots.count > 0) {
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] Node %s is not empty! Reshard data away and try again.\n", address);
        return 1;
    }
    if (has_missed_running_node(view, gone) || !move_replicas(view, gone)) return 1;
    bool is_good = forget(view, server, id);
    if (server == NULL) {
        console_print(view->console, CONSOLE_TITLE,
                      ">>> WARNING: Could not connect to node %s, unable to send CLUSTER RESET.\n",
                      gone->host[0] != 0 ? address : id);
    } else {
        console_print(view->console, CONSOLE_TITLE,
                      ">>> Sending CLUSTER RESET SOFT to the deleted node.\n");
        is_good &= server_command(server, "CLUSTER", "RESET", "SOFT", NULL);
    }
    if (!is_good) return 1;
    console_print(view->console, CONSOLE_GOOD, "[OK] Node %s removed from the cluster.\n", id);
    return 0;
}
