/* Compares the users, clocks and sizes of two sites.
 *
 * The tool asks both sites itself, with ordinary commands. So it works with any release, and the
 * login between the sites learns nothing about users. */
#include "tools/cluster/standby_compare.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"

/* Keys expire by the clock of the site that is active, so a switch shifts every lifetime by the
 * difference. Synchronized clocks differ by far less than this. */
#define CLOCKS_DIFFER_MS 2000

static struct resp_value *ask_list(struct remote_node *server, size_t argc,
                                   const struct bytes *argv)
{
    struct resp_value *reply = server_try(server, argc, argv);
    if (reply == NULL || reply->type != RESP_ERROR) return reply;
    resp_value_destroy(reply);
    return NULL;
}

static void warn_of_silence(struct console *console, const struct remote_node *server,
                            const char *what, const char *command)
{
    console_print(console, CONSOLE_WARNING,
                  "[WARNING] The sites' %s were not compared: %s refuses %s, or does not answer.\n",
                  what, server->address, command);
}

/* ---- users ---- */

struct node_users {
    const char *address;
    struct resp_value *list;  /* owned: the reply to ACL LIST, or NULL */
    struct resp_value *login; /* owned: the reply to CONFIG GET standby-user, or NULL */
};

static struct node_users users_read(struct remote_node *server)
{
    struct bytes list[] = { BYTES("ACL"), BYTES("LIST") };
    struct bytes login[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("standby-user") };
    struct node_users users = { server->address, .list = ask_list(server, COUNT_OF(list), list) };
    if (users.list != NULL) users.login = ask_list(server, COUNT_OF(login), login);
    return users;
}

static void users_fini(struct node_users *users)
{
    resp_value_destroy(users->list);
    resp_value_destroy(users->login);
}

/* Returns the user as which the node logs in at the other site; empty if it does not tell. */
static struct bytes login_of(const struct node_users *users)
{
    if (users->login == NULL || users->login->count != 2) return BYTES("");
    struct bytes name = users->login->items[1].text;
    return name.size > 0 ? name : BYTES("default");
}

/* Returns the name in a line of ACL LIST, if that is a user who can log in; otherwise nothing. */
static struct bytes enabled_user(struct bytes line)
{
    struct bytes kind, name, state;
    bool is_on = bytes_next_part(&line, ' ', &kind) && bytes_next_part(&line, ' ', &name) &&
                 bytes_next_part(&line, ' ', &state) && bytes_equal(kind, BYTES("user")) &&
                 bytes_equal(state, BYTES("on"));
    return is_on ? name : BYTES("");
}

static struct bytes find_user(const struct node_users *users, struct bytes name)
{
    for (size_t i = 0; i < users->list->count; i++)
        if (bytes_equal(enabled_user(users->list->items[i].text), name))
            return users->list->items[i].text;
    return BYTES("");
}

static void add_name(struct buffer *names, struct bytes name)
{
    struct buffer quoted = { 0 };
    console_write_key(&quoted, name);
    buffer_printf(names, "%s%s", names->size > 0 ? ", " : "", quoted.data);
    buffer_fini(&quoted);
}

/* Each kind of finding is printed for the first node that shows it. */
struct user_findings {
    bool lacks, differs, has_other_login;
};

static void compare_users(struct console *console, const struct node_users *active,
                          const struct node_users *standby, struct user_findings *found)
{
    struct buffer lacking = { 0 }, differing = { 0 };
    struct bytes login = login_of(standby);
    for (size_t i = 0; i < active->list->count; i++) {
        struct bytes line = active->list->items[i].text, name = enabled_user(line);
        /* No application needs the user with which the standby logs in. */
        bool is_link = bytes_equal(name, login) && !bytes_equal(name, BYTES("default"));
        if (name.size == 0 || is_link) continue;
        struct bytes same = find_user(standby, name);
        if (!bytes_equal(same, line)) add_name(same.size == 0 ? &lacking : &differing, name);
    }
    if (lacking.size > 0 && !found->lacks)
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] The standby's node %s lacks users of the active cluster: %.*s. "
                      "Users are not copied, so create them there.\n",
                      standby->address, (int)lacking.size, lacking.data);
    if (differing.size > 0 && !found->differs)
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] These users have other passwords or permissions at %s than at "
                      "%s: %.*s.\n",
                      standby->address, active->address, (int)differing.size, differing.data);
    bool has_other_login =
        login.size > 0 && login_of(active).size > 0 && !bytes_equal(login, login_of(active));
    if (has_other_login && !found->has_other_login)
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] The sites differ in standby-user. So a site learns of a promotion "
                      "or a cancelled switch only if it can reach the other itself.\n");
    found->lacks |= lacking.size > 0;
    found->differs |= differing.size > 0;
    found->has_other_login |= has_other_login;
    buffer_fini(&lacking);
    buffer_fini(&differing);
}

/* Returns the users of each node. Those of a witness and of a silent node have no list. */
static struct node_users *users_read_all(struct remote_node *const *servers, size_t count,
                                         struct remote_node **silent)
{
    struct node_users *all = memory_alloc_zero(count * sizeof(*all));
    for (size_t i = 0; i < count; i++) {
        if (!servers[i]->self.is_replica && !server_can_own_slots(servers[i])) continue;
        all[i] = users_read(servers[i]);
        if (all[i].list == NULL) *silent = servers[i];
    }
    return all;
}

static bool lacks_users(struct view *view, bool is_view_standby, struct remote_node *const *others,
                        size_t other_count)
{
    struct user_findings found = { 0 };
    struct remote_node *silent = NULL;
    struct node_users *ours = users_read_all(view->servers, view->count, &silent);
    struct node_users *theirs = users_read_all(others, other_count, &silent);
    for (size_t i = 0; i < view->count; i++)
        for (size_t k = 0; k < other_count; k++)
            if (ours[i].list != NULL && theirs[k].list != NULL)
                compare_users(view->console, is_view_standby ? &theirs[k] : &ours[i],
                              is_view_standby ? &ours[i] : &theirs[k], &found);
    for (size_t i = 0; i < view->count; i++) users_fini(&ours[i]);
    for (size_t k = 0; k < other_count; k++) users_fini(&theirs[k]);
    memory_free(ours);
    memory_free(theirs);
    if (silent != NULL) warn_of_silence(view->console, silent, "users", "ACL LIST");
    return found.lacks;
}

/* ---- clocks ---- */

/* A node's clock less this tool's monotonic one lies between these bounds, so that a slow answer is
 * never taken for a wrong clock. */
struct clock_offset {
    time_ms least_ms, most_ms;
};

static bool read_clock(struct remote_node *server, struct clock_offset *offset)
{
    time_ms asked_ms = clock_now_ms();
    struct resp_value *reply = ask_list(server, 1, &BYTES("TIME"));
    int64_t seconds, micros;
    bool is_read = reply != NULL && reply->count == 2 &&
                   number_parse(reply->items[0].text, &seconds) &&
                   number_parse(reply->items[1].text, &micros) && seconds >= 0 &&
                   seconds < INT64_MAX / 4000 && micros >= 0 && micros < 1000000;
    resp_value_destroy(reply);
    if (!is_read) return false;
    time_ms wall_ms = seconds * 1000 + micros / 1000;
    *offset = (struct clock_offset){ wall_ms - clock_now_ms(), wall_ms - asked_ms };
    return true;
}

/* The nodes of a site whose clocks are furthest ahead and behind; NULL if none has told. */
struct clock_range {
    const struct remote_node *fastest, *slowest;
    time_ms fastest_ms, slowest_ms;
};

static struct clock_range read_clocks(struct remote_node *const *servers, size_t count,
                                      struct remote_node **silent)
{
    struct clock_range range = { .fastest_ms = INT64_MIN, .slowest_ms = INT64_MAX };
    for (size_t i = 0; i < count; i++) {
        struct clock_offset offset;
        if (!read_clock(servers[i], &offset)) {
            *silent = servers[i];
            continue;
        }
        if (offset.least_ms > range.fastest_ms) range.fastest = servers[i];
        if (offset.most_ms < range.slowest_ms) range.slowest = servers[i];
        range.fastest_ms = MAX(range.fastest_ms, offset.least_ms);
        range.slowest_ms = MIN(range.slowest_ms, offset.most_ms);
    }
    return range;
}

static bool clocks_differ(struct view *view, struct remote_node *const *others, size_t other_count)
{
    struct remote_node *silent = NULL;
    struct clock_range ours = read_clocks(view->servers, view->count, &silent);
    struct clock_range theirs = read_clocks(others, other_count, &silent);
    if (silent != NULL) warn_of_silence(view->console, silent, "clocks", "TIME");
    if (ours.fastest == NULL || theirs.fastest == NULL) return false;
    time_ms ahead_ms = ours.fastest_ms - theirs.slowest_ms;
    time_ms behind_ms = theirs.fastest_ms - ours.slowest_ms;
    if (MAX(ahead_ms, behind_ms) <= CLOCKS_DIFFER_MS) return false;
    bool is_ahead = ahead_ms > behind_ms;
    console_print(view->console, CONSOLE_WARNING,
                  "[WARNING] The clock of %s is %.0f s %s that of %s. After a switch or a "
                  "promotion, keys would expire that much too early or too late.\n",
                  (is_ahead ? ours.fastest : ours.slowest)->address,
                  (double)MAX(ahead_ms, behind_ms) / 1000, is_ahead ? "ahead of" : "behind",
                  (is_ahead ? theirs.slowest : theirs.fastest)->address);
    return true;
}

struct site_differences sites_compare(struct view *view, bool is_view_standby,
                                      struct remote_node *const *others, size_t other_count)
{
    struct site_differences differences = { 0 };
    differences.lacks_users = lacks_users(view, is_view_standby, others, other_count);
    differences.clocks_differ = clocks_differ(view, others, other_count);
    return differences;
}

const char *site_differences_text(struct site_differences differences)
{
    if (differences.lacks_users && differences.clocks_differ)
        return "the standby lacks users, and the sites' clocks differ";
    if (differences.lacks_users) return "the standby lacks users";
    return differences.clocks_differ ? "the sites' clocks differ" : NULL;
}

/* ---- nodes ---- */

static size_t count_shards(const struct members *members)
{
    size_t count = 0;
    for (size_t i = 0; i < members->count; i++) count += members->items[i].slots.count > 0;
    return count;
}

/* The planner takes replicas for a new shard only while each shard keeps one. */
bool site_lacks_nodes(const struct remote_site *standby, const struct remote_site *active)
{
    const struct members *members = &standby->members;
    size_t shards = count_shards(&active->members), least = 1;
    for (size_t i = 0; i < members->count; i++)
        if (members->items[i].is_replica) least = 2;
    if (count_shards(members) >= shards || members->count >= shards * least) return false;
    size_t missing = shards * least - members->count;
    console_print(standby->console, CONSOLE_WARNING,
                  "[WARNING] The standby needs %zu more node%s to copy the %zu shards of the "
                  "active cluster.\n",
                  missing, missing == 1 ? "" : "s", shards);
    return true;
}
