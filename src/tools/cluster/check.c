/* The cluster health checks. Subcommands that change a cluster run them first, and refuse to work
 * on a broken one. */
#include "tools/cluster/check.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/atomic_move.h"
#include "tools/cluster/json.h"
#include "tools/common/info_reply.h"

void check_start(struct view *view, bool lists_nodes)
{
    console_print(view->console, CONSOLE_TITLE, ">>> Performing Cluster Check (using node %s)\n",
                  view->servers[0]->address);
    for (size_t i = 0; lists_nodes && i < view->count; ++i)
        view_print_server(view, view->servers[i], 0);
}

bool check_agreement(struct view *view, struct findings *findings)
{
    findings->disagree = !view_agrees(view);
    if (findings->disagree) {
        ++findings->error_count;
        console_print(view->console, CONSOLE_BAD, "[ERR] Nodes don't agree about configuration!\n");
    } else {
        console_print(view->console, CONSOLE_GOOD,
                      "[OK] All nodes agree about slots configuration.\n");
    }
    return !findings->disagree;
}

/* Reports one node's importing slots, or its migrating slots. */
static void check_open_at(struct view *view, const struct remote_node *server, bool is_importing,
                          struct findings *findings)
{
    struct slot_bitmap slots = { 0 };
    for (size_t i = 0; i < server->self.open_count; ++i) {
        const struct open_slot *open = &server->self.open[i];
        if (open->is_importing != is_importing) continue;
        slot_set_add(&slots, open->slot);
        slot_set_add(&findings->open, open->slot);
    }
    if (slots.count == 0) return;
    struct buffer list = { 0 };
    slot_set_print_list(&slots, &list);
    buffer_append_byte(&list, '\0');
    console_print(view->console, CONSOLE_WARNING, "[WARNING] Node %s has slots in %s state %s.\n",
                  server->address, is_importing ? "importing" : "migrating", list.data);
    buffer_fini(&list);
    ++findings->error_count;
}

bool check_open_slots(struct view *view, struct findings *findings)
{
    console_print(view->console, CONSOLE_TITLE, ">>> Check for open slots...\n");
    for (size_t i = 0; i < view->count; ++i) {
        check_open_at(view, view->servers[i], false, findings);
        check_open_at(view, view->servers[i], true, findings);
    }
    if (findings->open.count == 0) return true;
    struct buffer list = { 0 };
    slot_set_print_list(&findings->open, &list);
    buffer_append_byte(&list, '\0');
    console_print(view->console, CONSOLE_WARNING, "[WARNING] The following slots are open: %s.\n",
                  list.data);
    buffer_fini(&list);
    return false;
}

bool check_coverage(struct view *view, struct findings *findings)
{
    console_print(view->console, CONSOLE_TITLE, ">>> Check slots coverage...\n");
    struct slot_bitmap covered;
    view_covered(view, &covered);
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
        if (!slot_set_has(&covered, slot) && !slot_set_has(&view->unchecked, slot))
            slot_set_add(&findings->uncovered, slot);
    if (covered.count == SLOT_COUNT) {
        console_print(view->console, CONSOLE_GOOD, "[OK] All %d slots covered.\n", SLOT_COUNT);
        return true;
    }
    ++findings->error_count;
    if (findings->uncovered.count > 0)
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] Not all %d slots are covered by nodes.\n\n", SLOT_COUNT);
    else
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] %zu slots could not be checked: their nodes refuse the login.\n\n",
                      view->unchecked.count);
    return false;
}

/* Returns, per server of the view, the slots in which it has keys although another node owns them.
 * The caller frees the array. `is_complete` is false if a server could not be searched. */
static struct slot_bitmap *find_orphans(struct view *view, bool *is_complete)
{
    struct slot_bitmap *orphans = memory_alloc_zero(view->count * sizeof(*orphans));
    struct slot_bitmap covered;
    view_covered(view, &covered);
    *is_complete = true;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (server->self.is_replica) continue;
        struct slot_bitmap foreign = covered;
        for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
            if (slot_set_has(&server->self.slots, slot)) slot_set_remove(&foreign, slot);
        /* Keys of a slot being imported are not orphaned: clients reach them through ASK. */
        for (size_t j = 0; j < server->self.open_count; ++j)
            slot_set_remove(&foreign, server->self.open[j].slot);
        /* Keys that an atomic slot move has copied are not orphaned. Moving slots are excluded
         * before and after the search for keys, because a move may end or begin meanwhile. */
        atomic_remove_moving_slots(server, &foreign);
        if (!server_find_keys(server, &foreign, &orphans[i])) *is_complete = false;
        if (orphans[i].count > 0) atomic_remove_moving_slots(server, &orphans[i]);
    }
    return orphans;
}

static bool holds(const struct view *view, const struct slot_bitmap *orphans, size_t index,
                  size_t slot)
{
    return slot_set_has(&view->servers[index]->self.slots, slot) ||
           slot_set_has(&orphans[index], slot);
}

/* Reports a slot that has several owners. As in valkey-cli, a node that merely holds keys of the
 * slot counts as an owner too. */
static void check_slot(struct view *view, const struct slot_bitmap *orphans, size_t slot,
                       struct findings *findings)
{
    size_t owner_count = 0;
    for (size_t i = 0; i < view->count; ++i) owner_count += holds(view, orphans, i, slot);
    if (owner_count < 2) return;
    slot_set_add(&findings->contested, slot);
    ++findings->error_count;
    console_print(view->console, CONSOLE_WARNING, "[WARNING] Slot %zu has %zu owners:\n", slot,
                  owner_count);
    for (size_t i = 0; i < view->count; ++i)
        if (holds(view, orphans, i, slot))
            console_print(view->console, CONSOLE_PLAIN, "    %s\n", view->servers[i]->address);
}

bool check_owners(struct view *view, struct findings *findings)
{
    console_print(view->console, CONSOLE_TITLE, ">>> Check for multiple slot owners...\n");
    bool is_complete;
    struct slot_bitmap *orphans = find_orphans(view, &is_complete);
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) check_slot(view, orphans, slot, findings);
    memory_free(orphans);
    if (findings->contested.count > 0 || !is_complete) return false;
    console_print(view->console, CONSOLE_GOOD, "[OK] No multiple owners found.\n");
    return true;
}

bool check_orphaned_keys(struct view *view, struct findings *findings)
{
    bool is_complete;
    struct slot_bitmap *orphans = find_orphans(view, &is_complete);
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) {
        for (size_t i = 0; i < view->count; ++i) {
            if (!slot_set_has(&orphans[i], slot)) continue;
            slot_set_add(&findings->contested, slot);
            console_print(view->console, CONSOLE_WARNING,
                          "[WARNING] Slot %zu has keys at %s, which does not own it.\n", slot,
                          view->servers[i]->address);
        }
    }
    memory_free(orphans);
    /* A user who may not count keys can still check everything else. */
    if (!is_complete)
        console_print(view->console, CONSOLE_WARNING,
                      "[WARNING] Not every primary could be searched for orphaned keys.\n");
    if (findings->contested.count == 0) return true;
    ++findings->error_count;
    console_print(view->console, CONSOLE_BAD,
                  "[ERR] Clients cannot reach these keys. '--cluster fix %s "
                  "--cluster-search-multiple-owners' moves them to the owners.\n",
                  view->servers[0]->address);
    return false;
}

static bool tells_pinned(struct remote_node *server)
{
    (void)server_pinned(server);
    return !server->hides_pinned && (server->self.is_replica || server_can_own_slots(server));
}

bool check_pinned(struct view *view)
{
    struct remote_node *first = NULL;
    bool agree = true, has_any = false;
    for (size_t i = 0; i < view->count; ++i)
        has_any |= !database_set_is_empty(server_pinned(view->servers[i]));
    for (size_t i = 0; has_any && i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (!tells_pinned(server)) continue;
        if (first == NULL) first = server;
        agree = agree && database_set_equal(&first->pinned, &server->pinned);
    }
    if (agree) return true;
    console_print(view->console, CONSOLE_BAD,
                  "[ERR] Nodes differ in cluster-pinned-databases. Restart them with one value:\n");
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (!tells_pinned(server)) continue;
        struct buffer text = { 0 };
        database_set_print(&server->pinned, &text);
        if (text.size == 0) buffer_append_text(&text, "none");
        console_print(view->console, CONSOLE_PLAIN, "    %s: %.*s\n", server->address,
                      (int)text.size, text.data);
        buffer_fini(&text);
    }
    return false;
}

/* ---- whether it serves ---- */

/* How long the check waits for a node to stop refusing requests. A brief refusal is normal while a
 * node joins, or during a planned failover. */
#define REFUSAL_WATCH_MS 2000
#define REFUSAL_PAUSE_US 100000

/* One node's answer to whether the cluster is serving requests. */
struct opinion {
    struct remote_node *server;
    /* Owned; the node's reply to CLUSTER HEALTH. NULL if the node lacks that command or denies
     * it. */
    struct resp_value *health;
    bool refuses;
};

static struct resp_value *ask_cluster(struct remote_node *server, const char *subcommand)
{
    struct bytes argv[] = { BYTES("CLUSTER"), bytes_text(subcommand) };
    return server_try(server, COUNT_OF(argv), argv);
}

/* Asks a primary whether it refuses requests for its slots. In Valkey and earlier releases of Eir,
 * no other node knows that. */
static bool refuses_by_info(struct remote_node *server)
{
    if (server->self.is_replica || server->self.slots.count == 0) return false;
    struct resp_value *info = ask_cluster(server, "INFO");
    bool refuses = info_reply_equals(info, "cluster_state", "fail") ||
                   info_reply_equals(info, "eir_serves", "0");
    resp_value_destroy(info);
    return refuses;
}

static struct opinion ask_opinion(struct remote_node *server)
{
    struct resp_value *health = ask_cluster(server, "HEALTH");
    const struct resp_value *problems = health != NULL ? resp_value_find(health, "problems") : NULL;
    if (problems == NULL) {
        resp_value_destroy(health);
        return (struct opinion){ server, NULL, refuses_by_info(server) };
    }
    bool refuses = problems->count > 0 && field_integer(problems->items, "refuses") != 0;
    return (struct opinion){ server, health, refuses };
}

/* Asks the nodes about the cluster's health. Returns the first answer that reports unserved slots,
 * or else any answer; an answer with reasons is preferred. Only owners of slots are asked, if there
 * are any: another node may be cut off or still loading while all slots are served. */
static struct opinion find_worst_opinion(struct view *view)
{
    bool has_owner = false;
    for (size_t i = 0; i < view->count; ++i) has_owner |= view->servers[i]->self.slots.count > 0;
    struct opinion worst = { 0 };
    for (size_t i = 0; i < view->count && !(worst.refuses && worst.health != NULL); ++i) {
        if (has_owner && view->servers[i]->self.slots.count == 0) continue;
        struct opinion opinion = ask_opinion(view->servers[i]);
        bool is_worse = opinion.refuses != worst.refuses ? opinion.refuses : worst.health == NULL;
        resp_value_destroy(is_worse ? worst.health : opinion.health);
        if (is_worse) worst = opinion;
    }
    return worst;
}

/* A node's suggested remedy says HOST:PORT, which this tool replaces by an address that works. */
static void print_remedy(const struct view *view, const char *remedy, struct buffer *into)
{
    static const char any_address[] = "HOST:PORT";
    const char *blank = strstr(remedy, any_address);
    if (blank == NULL)
        buffer_append_text(into, remedy);
    else
        buffer_printf(into, "%.*s%s%s", (int)(blank - remedy), remedy, view->servers[0]->address,
                      blank + strlen(any_address));
    buffer_append_byte(into, '\0');
}

static void report_problem(struct view *view, const struct resp_value *problem, struct json *json)
{
    static const char *const texts[] = { "kind", "slots", "node", "reason", "remedy" };
    bool refuses = field_integer(problem, "refuses") != 0;
    const char *slots = field_text(problem, "slots"), *reason = field_text(problem, "reason");
    struct buffer remedy = { 0 };
    print_remedy(view, field_text(problem, "remedy"), &remedy);
    if (refuses && slots[0] != '\0')
        console_print(view->console, CONSOLE_BAD, "[ERR] Slots %s are not served. %s. %s.\n", slots,
                      reason, remedy.data);
    else
        console_print(view->console, CONSOLE_WARNING, "[WARNING] %s. %s.\n", reason, remedy.data);
    buffer_fini(&remedy);
    json_open(json, NULL, '{');
    for (size_t i = 0; i < COUNT_OF(texts); ++i)
        json_text(json, texts[i], field_text(problem, texts[i]));
    json_boolean(json, "refuses", refuses);
    json_integer(json, "since", field_integer(problem, "since"));
    if (field_integer(problem, "until") != 0)
        json_integer(json, "until", field_integer(problem, "until"));
    else
        json_null(json, "until");
    json_close(json, '}');
}

bool check_is_exclusion(const struct resp_value *problem)
{
    const char *kind = field_text(problem, "kind");
    return strcmp(kind, "removed") == 0 || strcmp(kind, "not-admitted") == 0 ||
           strcmp(kind, "duplicate") == 0;
}

void check_warn_if_excluded(struct console *console, struct remote_node *server)
{
    struct resp_value *health = ask_cluster(server, "HEALTH");
    const struct resp_value *problems = health != NULL ? resp_value_find(health, "problems") : NULL;
    if (problems != NULL && problems->count > 0 && check_is_exclusion(problems->items))
        console_print(console, CONSOLE_WARNING, "[WARNING] %s. %s.\n",
                      field_text(problems->items, "reason"), field_text(problems->items, "remedy"));
    resp_value_destroy(health);
}

bool check_service(struct view *view, struct json *json)
{
    /* If the node named on the command line has no slots, ask it whether it was removed from the
     * cluster. The owners of slots, which are asked next, know nothing of a node that they have
     * removed. */
    if (view->servers[0]->self.slots.count == 0)
        check_warn_if_excluded(view->console, view->servers[0]);
    struct slot_bitmap covered;
    view_covered(view, &covered);
    /* Nodes may refuse requests only briefly, so give them time to recover. Skip that wait if some
     * slots have no owner, because the check then fails anyway. */
    time_ms until_ms = clock_now_ms() + (covered.count == SLOT_COUNT ? REFUSAL_WATCH_MS : 0);
    struct opinion worst = find_worst_opinion(view);
    while (worst.refuses && clock_now_ms() < until_ms) {
        terminal_pause(REFUSAL_PAUSE_US);
        resp_value_destroy(worst.health);
        worst = find_worst_opinion(view);
    }
    if (worst.health != NULL) {
        const struct resp_value *problems = resp_value_find(worst.health, "problems");
        json_text(json, "health", field_text(worst.health, "state"));
        json_open(json, "problems", '[');
        for (size_t i = 0; i < problems->count; ++i)
            report_problem(view, &problems->items[i], json);
        json_close(json, ']');
    } else if (worst.refuses) {
        console_print(view->console, CONSOLE_BAD, "[ERR] Node %s does not serve its slots.\n",
                      worst.server->address);
    }
    resp_value_destroy(worst.health);
    return !worst.refuses;
}

bool cluster_is_healthy(struct view *view, bool lists_nodes, struct findings *findings)
{
    *findings = (struct findings){ 0 };
    check_start(view, lists_nodes);
    bool agrees = check_agreement(view, findings);
    bool is_settled = check_open_slots(view, findings);
    return check_coverage(view, findings) && agrees && is_settled;
}

void findings_write(const struct findings *findings, struct json *json)
{
    json_boolean(json, "agree", !findings->disagree);
    json_slots(json, "open_slots", &findings->open);
    json_slots(json, "uncovered_slots", &findings->uncovered);
    json_slots(json, "contested_slots", &findings->contested);
}
