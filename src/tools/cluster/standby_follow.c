/* Pairing two clusters. All checks precede the first change, so a refusal changes nothing.
 *
 * The active cluster is paired first: that is harmless if the tool dies, and its refusal comes
 * before the standby's keys are deleted. */
#include "tools/cluster/standby_follow.h"

#include "base/digest.h"
#include "base/number.h"
#include "os/clock.h"
#include "tools/cluster/standby_compare.h"
#include "tools/cluster/standby_report.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

/* A node may refuse a change because of a commit that it shows only this much later. */
#define APPLY_MS 1000

static struct node_address address_of(const struct remote_site *site)
{
    return (struct node_address){ site->server->link.host, site->server->link.port };
}

static bool refuse(struct console *console, const struct remote_node *server, const char *why)
{
    console_print(console, CONSOLE_BAD, "[ERR] %s %s.\n", server->address, why);
    return false;
}

static bool roles_fit(const struct remote_site *standby, const struct remote_site *active)
{
    struct console *console = standby->console;
    const struct site_status *ours = &standby->status, *theirs = &active->status;
    bool is_pair = ours->role != SITE_NONE && strcmp(ours->pair, theirs->pair) == 0;
    if (ours->role == SITE_STANDBY && !is_pair)
        return refuse(console, standby->server,
                      "is in another pair. If its active cluster is lost, it has the only copy: "
                      "promote it, and let the new cluster follow it. Otherwise run 'standby end' "
                      "there first");
    if (ours->role != SITE_NONE && !is_pair)
        return refuse(console, standby->server,
                      "is in another pair. Run 'standby end' there first");
    if (theirs->role == SITE_YIELDING && !is_pair)
        return refuse(console, active->server, "is in the middle of a switch");
    /* Without contact, a cluster has not learnt that the other has taken over. It will follow once
     * the addresses are right. */
    bool is_outdated = theirs->role != SITE_STANDBY && theirs->generation >= ours->generation;
    if (is_pair && ours->role != SITE_STANDBY && !is_outdated)
        return refuse(console, standby->server,
                      "is the active cluster of this pair. Name the standby first, or swap the "
                      "roles with 'standby switch'");
    if (theirs->role == SITE_STANDBY) return refuse(console, active->server, "is a standby itself");
    if (is_pair || theirs->role == SITE_NONE) return true;
    /* The same address means that an earlier run was interrupted, or the standby formed anew. */
    struct node_address address = address_of(standby);
    if (strcmp(theirs->host, address.host) == 0 && theirs->port == address.port) return true;
    console_print(console, CONSOLE_BAD,
                  "[ERR] %s already has a standby, %s:%u. Run 'standby end' first.\n",
                  active->server->address, theirs->host, theirs->port);
    return false;
}

/* Any node of the standby may become a primary or the leader, and will then need the link. */
static bool links_work(struct view *view, const struct remote_site *standby,
                       const struct remote_site *active)
{
    console_print(view->console, CONSOLE_TITLE, ">>> Checking the link in both directions\n");
    for (size_t i = 0; i < view->count; i++)
        if (!site_is_reached(active, address_of(active), view->servers[i])) return false;
    return site_is_reached(standby, address_of(standby), active->server);
}

static bool is_settled(struct view *view)
{
    if (view_reports_any_missed(view, NEEDS_HEARD)) return false;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (server->self.open_count > 0)
            return refuse(view->console, server, "has an open slot. Run '--cluster fix' first");
        if (site_status_of(server).role != SITE_NONE)
            return refuse(view->console, server, "disagrees about the cluster's role. Try again");
    }
    return true;
}

/* Sets `has_data` if the node has keys, functions or search indexes. Returns false if it does not
 * tell. */
static bool find_data(struct remote_node *server, bool *has_data)
{
    struct resp_value *info = server_ask(server, "INFO", NULL);
    if (info == NULL) return false;
    *has_data |= (info->text.size > 0 && strstr(info->text.data, ":keys=") != NULL) ||
                 info_reply_unsigned(info, "number_of_libraries") > 0;
    resp_value_destroy(info);
    info = server_ask(server, "INFO", "search", NULL);
    if (info == NULL) return false;
    *has_data |= info_reply_unsigned(info, "search_number_of_indexes") > 0;
    resp_value_destroy(info);
    return true;
}

/* Each command has an invalid argument, so it does nothing but reveal a missing permission. */
static bool may_flush(struct remote_node *server)
{
    struct bytes requests[][3] = { { BYTES("FLUSHALL"), BYTES("-"), BYTES("-") },
                                   { BYTES("FUNCTION"), BYTES("FLUSH"), BYTES("-") } };
    bool may = true;
    for (size_t i = 0; may && i < COUNT_OF(requests); i++) {
        struct resp_value *reply = server_try(server, COUNT_OF(requests[i]), requests[i]);
        may = reply != NULL && !bytes_starts_with(reply->text, BYTES("NOPERM"));
        if (reply != NULL && !may) server_print_error(server, reply);
        resp_value_destroy(reply);
    }
    return may;
}

/* As for a restore, --cluster-flush names the cluster. So swapped arguments delete nothing. */
static bool may_replace_data(struct view *view)
{
    struct remote_node *entry = view->servers[0];
    struct resp_value *info = server_ask(entry, "CLUSTER", "INFO", NULL);
    char id[MEMBER_ID_SIZE + 1] = "";
    bytes_to_text(info_reply_find(info, "eir_cluster_id"), id, sizeof(id));
    bool serves = info_reply_equals(info, "cluster_state", "ok");
    resp_value_destroy(info);
    if (!serves) return refuse(view->console, entry, "is not serving. See '--cluster check'");

    const char *flush = view->options.cluster.flush;
    if (flush != NULL && strcmp(flush, id) != 0)
        return refuse(view->console, entry,
                      "is not the cluster that --cluster-flush names. Name the standby first");
    bool has_data = false;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (server->self.slots.count == 0) continue;
        if (!(flush != NULL ? may_flush(server) : find_data(server, &has_data))) return false;
    }
    if (has_data)
        console_print(
            view->console, CONSOLE_BAD,
            "[ERR] The cluster of %s has keys or functions, or indexes. Are the arguments swapped? "
            "The standby comes first.\nTo delete all data of %s, add --cluster-flush %s\n",
            entry->address, entry->address, id);
    return !has_data;
}

static bool flush_all(struct view *view)
{
    if (view->options.cluster.flush == NULL) return true;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (server->self.slots.count == 0) continue;
        console_print(view->console, CONSOLE_TITLE,
                      ">>> Deleting the keys, functions and indexes of %s\n", server->address);
        if (!server_command(server, "FLUSHALL", "ASYNC", NULL) ||
            !server_command(server, "FUNCTION", "FLUSH", NULL))
            return false;
    }
    return true;
}

static bool pair(struct remote_site *site, const char *id, const char *role,
                 struct node_address other)
{
    char port[NUMBER_TEXT_MAX];
    snprintf(port, sizeof(port), "%u", other.port);
    return site_change(site, "PAIR", id, role, other.host, port, NULL) == SITE_CHANGED;
}

/* Two runs at once may each have given its id to one cluster. Only the active one can change it. */
static bool explain_half_paired(struct remote_site *standby, struct remote_site *active,
                                const char *id)
{
    struct site_wait wait = site_wait_begin(standby);
    wait.until_ms = MIN(wait.until_ms, clock_now_ms() + APPLY_MS);
    struct site_status now;
    while ((now = site_poll(standby)).role == SITE_NONE && site_wait_more(&wait, "", "")) continue;
    if (now.role == SITE_STANDBY &&
        site_is_reached(active, (struct node_address){ now.host, now.port }, standby->server) &&
        pair(active, now.pair, "ACTIVE", address_of(standby)))
        return refuse(standby->console, standby->server,
                      "was paired by this or another run meanwhile. See 'standby status'");
    if (now.pair[0] != '\0' && strcmp(now.pair, id) != 0)
        return refuse(standby->console, active->server,
                      "has recorded a standby that joined another pair meanwhile. Run 'standby "
                      "end' at this address");
    return refuse(standby->console, active->server,
                  "has recorded its standby. Repeat this command to finish, or run 'standby end' "
                  "there");
}

static bool has_stopped(struct view *view)
{
    bool is_stopped = false;
    for (size_t i = 0; i < view->count; i++)
        is_stopped |= site_status_of(view->servers[i]).is_stopped;
    return is_stopped;
}

/* A promotion of the cluster that is already active gives the pair a new mark. That overrules the
 * copies that exist now, once, and on whichever nodes hold them. */
static bool end_stop(struct view *view, struct remote_site *standby, struct remote_site *active)
{
    struct console *console = view->console;
    struct site_status ours = site_poll(standby), theirs = site_poll(active);
    if (ours.role != SITE_STANDBY || theirs.role != SITE_ACTIVE ||
        ours.generation != theirs.generation)
        return refuse(console, active->server,
                      "and its standby do not agree about their roles yet");
    if (!console->says_yes) {
        standby_explain_stop(console, standby->server->address, standby->server->address,
                             active->server->address);
        return refuse(console, standby->server, "has the addresses, but stays stopped");
    }
    if (site_change(active, "PROMOTE", NULL) != SITE_CHANGED) return false;
    struct site_wait wait = site_wait_begin(standby);
    while (has_stopped(view))
        if (!site_wait_more(&wait, standby->server->address, "a shard is still stopped"))
            return refuse(console, standby->server,
                          "will follow once it has learnt of the order. See 'standby status'");
    console_print(console, CONSOLE_GOOD,
                  "[OK] %s follows %s again. Each stopped primary first saves its copy as "
                  "removed-TIME.rdb in its directory.\n",
                  standby->server->address, active->server->address);
    return true;
}

bool standby_follow(struct view *view, struct remote_site *standby, struct remote_site *active)
{
    bool is_new = standby->status.role == SITE_NONE;
    if (!roles_fit(standby, active) || !links_work(view, standby, active)) return false;
    if (is_new && (!is_settled(view) || !may_replace_data(view))) return false;
    (void)sites_compare(view, true, &active->server, 1);
    if (site_lacks_nodes(standby, active) && is_new && !view->console->says_yes)
        return refuse(view->console, standby->server,
                      "has too few nodes. To pair it all the same and start them later, add "
                      "--cluster-yes");

    char *id = standby->status.pair;
    if (is_new) {
        uint64_t random[] = { clock_entropy(), clock_entropy(), clock_entropy() };
        digest_hex((const uint8_t *)random, SITE_PAIR_SIZE / 2, id);
    }
    if (!pair(active, id, "ACTIVE", address_of(standby))) return false;
    if ((is_new && !flush_all(view)) || !pair(standby, id, "STANDBY", address_of(active)))
        return explain_half_paired(standby, active, id);
    if (!is_new && has_stopped(view)) return end_stop(view, standby, active);
    if (!is_new) {
        /* The roles may be changing, in a switch or because the sites have contact again. */
        console_print(
            view->console, CONSOLE_GOOD,
            "[OK] %s and %s have each other's address. 'standby status' shows the roles.\n",
            standby->server->address, active->server->address);
        return true;
    }
    site_await_role(standby, view, SITE_STANDBY);
    console_print(view->console, CONSOLE_GOOD,
                  "[OK] %s follows %s. 'standby status' shows the progress.\n",
                  standby->server->address, active->server->address);
    return true;
}
