/* Loading the view of a cluster. One node lists the others, and then each is asked directly: only a
 * node itself knows its open slots, and the checks look for disagreement between nodes. */
#include "tools/cluster/view.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"

/* The longest wait for the nodes to agree. Gossip needs about a second, or more on a busy
 * machine. */
#define SETTLE_MS       15000
#define SETTLE_PAUSE_US 50000
#define FAILED_MS       2000 /* the timeout for a node marked FAIL: enough for one lost SYN */

void view_init(struct view *view, const struct cli_options *options, struct console *console)
{
    *view = (struct view){ .console = console, .options = *options, .database = options->database };
    view->options.socket_path = NULL; /* use TCP, since a Unix socket reaches only one node */
    view->options.database = 0;
    view->options.protocol = 2;
}

void view_fini(struct view *view)
{
    for (size_t i = 0; i < view->count; ++i) server_destroy(view->servers[i]);
    memory_free(view->servers);
    members_fini(&view->absent);
}

static void adopt(struct view *view, struct remote_node *server)
{
    view->servers = memory_realloc(view->servers, (view->count + 1) * sizeof(struct remote_node *));
    view->servers[view->count++] = server;
}

struct remote_node *view_add(struct view *view, const char *host, uint16_t port,
                             struct members *others)
{
    struct remote_node *server = server_create(&view->options, view->console, host, port);
    if (server == NULL) return NULL;
    if (!server_refresh(server, others)) {
        server_destroy(server);
        return NULL;
    }
    adopt(view, server);
    return server;
}

static void count_replicas(struct view *view)
{
    for (size_t i = 0; i < view->count; ++i) view->servers[i]->replica_count = 0;
    for (size_t i = 0; i < view->count; ++i) {
        const struct member *self = &view->servers[i]->self;
        struct remote_node *primary = self->is_replica ? view_find(view, self->primary_id) : NULL;
        if (primary != NULL) ++primary->replica_count;
    }
}

static void add_absent(struct view *view, struct member *member)
{
    struct members *absent = &view->absent;
    if (!member->is_replica && member->slots.count > 0) ++view->unreachable_primaries;
    absent->items = memory_realloc(absent->items, (absent->count + 1) * sizeof(*absent->items));
    absent->items[absent->count++] = *member;
    member->open = NULL; /* the copy in `absent` now owns the array of open slots */
    member->open_count = 0;
}

/* Connects to a member and adds it to the tool's view of the cluster. A node marked FAIL gets a
 * short timeout, because the waits would add up when a whole zone is unreachable. */
static bool add_member(struct view *view, const struct member *member)
{
    struct cli_options options = view->options;
    if ((member->is_failed || view->is_urgent) && options.timeout_ms == 0)
        options.timeout_ms = FAILED_MS;
    size_t refused_count = view->console->refused_login_count;
    struct reachability reach = { &view->route, &options, view->console };
    struct remote_node *server = reach_member(reach, member, NULL, NULL);
    if (view->console->refused_login_count > refused_count)
        for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
            if (slot_set_has(&member->slots, slot)) slot_set_add(&view->unchecked, slot);
    if (server == NULL) return false;
    server->options.timeout_ms = view->options.timeout_ms;
    adopt(view, server);
    return true;
}

bool view_load(struct view *view, const char *host, uint16_t port)
{
    struct members members;
    const struct remote_node *entry = view_add(view, host, port, &members);
    if (entry == NULL) return false;
    view->route = reach_route(entry, &members, &view->options);
    time_ms lost_ms = 0;
    for (size_t i = 0; i < members.count; ++i) {
        struct member *member = &members.items[i];
        if (member->is_myself || (view->is_urgent && member->slots.count == 0)) continue;
        bool is_spared =
            view->patience_ms > 0 && (member->is_failed || lost_ms >= view->patience_ms);
        time_ms begun_ms = clock_now_ms();
        if (member->is_reachable && !is_spared && add_member(view, member)) continue;
        add_absent(view, member);
        lost_ms += clock_now_ms() - begun_ms;
    }
    members_fini(&members);
    count_replicas(view);
    return true;
}

bool view_reports_missed(const struct view *view, const struct member *absent, enum view_need need)
{
    /* Two kinds of node are not expected to answer: a node in a handshake is no member yet, and a
     * node without an address has lost that address to another node. */
    bool may_run =
        absent->is_reachable && (need == NEEDS_HEARD ? absent->is_heard : !absent->is_failed);
    if (!may_run && absent->slots.count == 0) return false;
    char address[ADDRESS_TEXT_MAX] = "address unknown";
    if (absent->is_reachable) reach_print_address(&view->route, absent, address);
    console_print(view->console, CONSOLE_BAD, "[ERR] Node %s (%s) was not reached.\n", absent->id,
                  address);
    return true;
}

bool view_reports_any_missed(const struct view *view, enum view_need need)
{
    bool has_missed = false;
    for (size_t i = 0; i < view->absent.count; ++i)
        has_missed |= view_reports_missed(view, &view->absent.items[i], need);
    return has_missed;
}

bool view_refresh(struct view *view)
{
    bool is_complete = true;
    for (size_t i = 0; i < view->count; ++i)
        if (!server_refresh(view->servers[i], NULL)) is_complete = false;
    count_replicas(view);
    return is_complete;
}

struct remote_node *view_find(const struct view *view, const char *id)
{
    for (size_t i = 0; i < view->count; ++i)
        if (strcmp(view->servers[i]->self.id, id) == 0) return view->servers[i];
    return NULL;
}

bool view_agrees(const struct view *view)
{
    for (size_t i = 1; i < view->count; ++i)
        if (memcmp(view->servers[i]->digest, view->servers[0]->digest, SHA1_SIZE) != 0)
            return false;
    return true;
}

bool view_settle(struct view *view)
{
    time_ms deadline = clock_now_ms() + SETTLE_MS;
    while (view_refresh(view)) {
        if (view_agrees(view)) return true;
        if (clock_now_ms() > deadline) break;
        terminal_pause(SETTLE_PAUSE_US);
    }
    console_print(view->console, CONSOLE_WARNING,
                  "[WARNING] The nodes do not agree about the slots yet. Run '--cluster "
                  "check' again later.\n");
    return false;
}

void view_covered(const struct view *view, struct slot_bitmap *covered)
{
    *covered = (struct slot_bitmap){ 0 };
    for (size_t i = 0; i < view->count; ++i) {
        const struct slot_bitmap *slots = &view->servers[i]->self.slots;
        struct slot_range range;
        for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1)
            slot_set_add_range(covered, range.first, range.last);
    }
}

void view_print_server(const struct view *view, const struct remote_node *server, int indent)
{
    const struct member *self = &server->self;
    struct buffer slots = { 0 };
    slot_set_print(&self->slots, &slots);
    buffer_append_byte(&slots, '\0');
    console_print(view->console, CONSOLE_PLAIN, "%*s%c: %s %s\n%*s   slots:%s (%zu slots) %s\n",
                  indent, "", self->is_replica ? 'S' : 'M', self->id, server->address, indent, "",
                  slots.data, self->slots.count, self->is_replica ? "slave" : "master");
    buffer_fini(&slots);
    if (self->is_replica)
        console_print(view->console, CONSOLE_PLAIN, "%*s   replicates %s\n", indent, "",
                      self->primary_id);
    else if (server->replica_count > 0)
        console_print(view->console, CONSOLE_PLAIN, "%*s   %zu additional replica(s)\n", indent, "",
                      server->replica_count);
}
