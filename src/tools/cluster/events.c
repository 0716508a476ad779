/* The subcommand events: CLUSTER EVENTS of all nodes, merged by time into the cluster's history.
 *
 * It is most needed when nodes are down, so it does without a complete view: it shows what the
 * nodes that answer have, and names the others. With --follow it polls them, finds new members and
 * reconnects. A node's ids only grow, also over restarts, which tells new events from shown ones.
 */
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/common/json.h"
#include "tools/common/since.h"
#include <stdio.h>
#include <stdlib.h>

#define TRY_MS  2000 /* the timeout for each node, unless -t sets one: enough for one lost SYN */
#define POLL_US 500000
/* How many events each poll asks a node for. If all of them are new, the rest are fetched too. */
#define POLL_COUNT "16"
/* An attempt to reach a node delays the polling of all other nodes. So the pause before the next
 * attempt is ten times as long as the last attempt took, up to a limit. The pause ends early when
 * the node is no longer marked FAIL. */
#define RETRY_RATIO     10
#define RETRY_MAX_MS    5000
#define RETRY_FAILED_MS 60000

struct event_source {
    char id[MEMBER_ID_SIZE + 1];
    struct member member; /* holds the node's addresses; port 0: the node has none */
    char address[ADDRESS_TEXT_MAX];
    bool is_listed;  /* the node was in the cluster's member list when the tool last fetched it */
    bool is_failed;  /* the node was marked FAIL when the tool last fetched the member list */
    bool is_heard;   /* The node answers on the bus, according to the last list of members. */
    bool is_reached; /* the last attempt to reach the node succeeded */
    struct remote_node *server; /* owned; the connection to the node, or NULL if there is none */
    struct resp_value *reply;   /* owned: the node's events from the current poll */
    int64_t last_id;
    time_ms retry_ms;
    char problem[160]; /* why the node gave no events; empty if it has answered */
    bool is_problem_shown;
};

struct event_entry {
    const struct event_source *source;
    const struct resp_value *map;
    int64_t time_ms, id;
};

struct history {
    struct view *view;
    /* A silent console for the connections to the nodes, because losing a connection is no
     * error. */
    struct console muted;
    struct route route;
    struct event_source *sources;
    size_t count;
    size_t round;
    time_ms since_ms; /* events before this Unix time are not shown */
    bool shows_notices;
};

/* ---- asking -------------------------------------------------------------------------------- */

static void set_address(const struct history *history, struct event_source *source,
                        const struct member *member)
{
    source->member = *member;
    /* The copied member neither owns nor needs the list of migrating and importing slots. */
    source->member.open = NULL;
    source->member.open_count = 0;
    reach_print_address(&history->route, member, source->address);
}

static struct event_source *find_or_add(struct history *history, const char *id)
{
    for (size_t i = 0; i < history->count; ++i)
        if (strcmp(history->sources[i].id, id) == 0) return &history->sources[i];
    history->sources =
        memory_realloc(history->sources, (history->count + 1) * sizeof(*history->sources));
    struct event_source *source = &history->sources[history->count++];
    *source = (struct event_source){ .address = "address unknown" };
    memcpy(source->id, id, sizeof(source->id));
    return source;
}

/* Updates the nodes to ask for events from one node's list of members. That node may not know its
 * own address, so only the other members' addresses are taken. */
static void adopt_members(struct history *history, struct members *members)
{
    for (size_t i = 0; i < history->count; ++i) history->sources[i].is_listed = false;
    for (size_t i = 0; i < members->count; ++i) {
        const struct member *member = &members->items[i];
        /* Skip a node in a handshake, because its id is made up. */
        if (!member->is_reachable && !member->is_failed && !member->is_myself) continue;
        struct event_source *source = find_or_add(history, member->id);
        source->is_listed = true;
        if (source->is_failed && !member->is_failed) source->retry_ms = 0;
        source->is_failed = member->is_failed;
        source->is_heard = member->is_heard;
        if (source->server == NULL && member->is_reachable && !member->is_myself)
            set_address(history, source, member);
    }
    members_fini(members);
}

/* Asks a different node for the list of members in each round of polling, since any one node may be
 * cut off. */
static void refresh_members(struct history *history)
{
    for (size_t i = 0; i < history->count; ++i) {
        struct event_source *source = &history->sources[(history->round + i) % history->count];
        struct members members;
        if (source->server == NULL || !server_refresh(source->server, &members)) continue;
        adopt_members(history, &members);
        return;
    }
}

static void give_up(struct event_source *source, const char *problem)
{
    if (strcmp(source->problem, problem) != 0) source->is_problem_shown = false;
    (void)snprintf(source->problem, sizeof(source->problem), "%s", problem);
    server_destroy(source->server);
    source->server = NULL;
}

static bool connect_source(struct history *history, struct event_source *source)
{
    struct cli_options options = history->view->options;
    if (options.timeout_ms == 0) options.timeout_ms = TRY_MS;
    struct reachability reach = { &history->route, &options, &history->muted };
    enum reach_failure failure = REACH_NO_ANSWER;
    if (source->member.port != 0)
        source->server = reach_member(reach, &source->member, NULL, &failure);
    if (source->server != NULL)
        memcpy(source->address, source->server->address, sizeof(source->address));
    else if (failure == REACH_OTHER_NODE)
        give_up(source, "another node answers at its address");
    else
        give_up(source, "it cannot be reached, or refuses the login");
    return source->server != NULL;
}

static void fetch(struct event_source *source)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("EVENTS"), BYTES(POLL_COUNT) };
    bool is_poll = source->last_id > 0;
    struct resp_value *reply = server_try(source->server, is_poll ? 3 : 2, argv);
    if (is_poll && reply != NULL && reply->type == RESP_ARRAY && reply->count > 0 &&
        field_integer(&reply->items[0], "id") > source->last_id) {
        resp_value_destroy(reply);
        reply = server_try(source->server, 2, argv);
    }
    source->is_reached = reply != NULL;
    if (reply != NULL && reply->type == RESP_ARRAY) {
        source->reply = reply;
        source->problem[0] = '\0';
        return;
    }
    char problem[sizeof(source->problem)] = "it does not answer";
    if (reply != NULL)
        (void)snprintf(problem, sizeof(problem), "it replied: %s",
                       reply->type == RESP_ERROR ? reply->text.data : "not an array");
    bool is_old = strstr(problem, "nknown subcommand") != NULL;
    give_up(source, is_old ? "it runs Valkey, or a release without CLUSTER EVENTS" : problem);
    if (reply != NULL) source->retry_ms = clock_now_ms() + RETRY_MAX_MS;
    resp_value_destroy(reply);
}

static void ask(struct history *history, struct event_source *source)
{
    time_ms began_ms = clock_now_ms();
    if (source->server == NULL && (!source->is_listed || began_ms < source->retry_ms)) return;
    if (source->server != NULL || connect_source(history, source)) fetch(source);
    time_ms now_ms = clock_now_ms();
    time_ms pause_ms =
        MIN(RETRY_RATIO * (now_ms - began_ms), source->is_failed ? RETRY_FAILED_MS : RETRY_MAX_MS);
    if (source->server == NULL) source->retry_ms = MAX(source->retry_ms, now_ms + pause_ms);
}

/* ---- merging ------------------------------------------------------------------------------- */

static int compare_entries(const void *left, const void *right)
{
    const struct event_entry *a = left, *b = right;
    if (a->time_ms != b->time_ms) return a->time_ms < b->time_ms ? -1 : 1;
    if (a->source != b->source) return strcmp(a->source->id, b->source->id);
    return (a->id > b->id) - (a->id < b->id);
}

static bool is_wanted(const struct history *history, const struct resp_value *map)
{
    return field_integer(map, "time") >= history->since_ms &&
           (history->shows_notices || strcmp(field_text(map, "level"), "notice") != 0);
}

/* Returns the events in the nodes' latest replies that were not printed yet. The caller frees the
 * array. */
static struct event_entry *merge(struct history *history, size_t *count)
{
    size_t total = 1;
    for (size_t i = 0; i < history->count; ++i)
        if (history->sources[i].reply != NULL) total += history->sources[i].reply->count;
    struct event_entry *entries = memory_alloc(total * sizeof(*entries));
    *count = 0;
    for (size_t i = 0; i < history->count; ++i) {
        struct event_source *source = &history->sources[i];
        for (size_t at = 0; source->reply != NULL && at < source->reply->count; ++at) {
            const struct resp_value *map = &source->reply->items[at];
            int64_t id = field_integer(map, "id");
            if (id <= source->last_id) continue;
            source->last_id = id;
            if (!is_wanted(history, map)) continue;
            entries[(*count)++] =
                (struct event_entry){ source, map, field_integer(map, "time"), id };
        }
    }
    qsort(entries, *count, sizeof(*entries), compare_entries);
    return entries;
}

/* ---- showing ------------------------------------------------------------------------------- */

/* Returns a time field of a reply, or 0 if the value is not positive or is so large that printing
 * it could overflow. */
static time_ms time_of(const struct resp_value *map, const char *field)
{
    int64_t value = field_integer(map, field);
    return value > 0 && value < (int64_t)1 << 47 ? value : 0;
}

static void append_timeline(struct buffer *line, const struct resp_value *map)
{
    static const char *const steps[][2] = { { "last-heard", "last heard" },
                                            { "detected", "detected" },
                                            { "elected", "elected" },
                                            { "first-write", "first write" } };
    time_ms first_ms = 0;
    for (size_t i = 0; i < COUNT_OF(steps); ++i) {
        time_ms at_ms = time_of(map, steps[i][0]);
        if (at_ms == 0) continue;
        if (first_ms == 0) {
            char text[40];
            clock_print_iso(at_ms, text);
            buffer_printf(line, "    %s %s", steps[i][1], text);
            first_ms = at_ms;
        } else {
            buffer_printf(line, ", %s %+lld ms", steps[i][1], (long long)(at_ms - first_ms));
        }
    }
    if (first_ms != 0) buffer_append_byte(line, '\n');
}

static void print_entry(struct console *console, const struct event_entry *entry)
{
    char time[40];
    clock_print_iso(time_of(entry->map, "time"), time);
    const char *level = field_text(entry->map, "level");
    struct buffer line = { 0 };
    buffer_printf(&line, "%s %s %-7s %s: %s", time, entry->source->address, level,
                  field_text(entry->map, "kind"), field_text(entry->map, "message"));
    const char *user = field_text(entry->map, "user");
    if (user[0] != '\0') buffer_printf(&line, " as user %s", user);
    for (size_t i = 0; i < line.size; ++i)
        if (line.data[i] == '\n') line.data[i] = '?';
    buffer_append_byte(&line, '\n');
    append_timeline(&line, entry->map);
    console_print(console, strcmp(level, "warning") == 0 ? CONSOLE_WARNING : CONSOLE_PLAIN, "%.*s",
                  (int)line.size, line.data);
    buffer_fini(&line);
}

static void json_entry(struct json *json, const struct event_entry *entry)
{
    static const char *const fields[] = { "id",      "time",        "level",      "kind",
                                          "message", "node",        "other",      "slots",
                                          "epoch",   "cause",       "last-heard", "detected",
                                          "elected", "first-write", "user" };
    json_open(json, NULL, '{');
    json_text(json, "reporter", entry->source->id);
    json_text(json, "address", entry->source->address);
    for (size_t i = 0; i < COUNT_OF(fields); ++i) {
        const struct resp_value *value = resp_value_find(entry->map, fields[i]);
        if (value == NULL) continue;
        if (value->type == RESP_INTEGER)
            json_integer(json, fields[i], value->integer);
        else
            json_text(json, fields[i], field_text(entry->map, fields[i]));
    }
    json_close(json, '}');
}

static void print_document(const struct history *history, const struct event_entry *entries,
                           size_t count)
{
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    json_open(&json, "events", '[');
    for (size_t i = 0; i < count; ++i) json_entry(&json, &entries[i]);
    json_close(&json, ']');
    json_open(&json, "missing", '[');
    for (size_t i = 0; i < history->count; ++i) {
        const struct event_source *source = &history->sources[i];
        if (source->problem[0] == '\0') continue;
        json_open(&json, NULL, '{');
        json_text(&json, "id", source->id);
        json_text(&json, "address", source->address);
        json_text(&json, "reason", source->problem);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    json_close(&json, '}');
    console_print_json(history->view->console, &json);
    json_fini(&json);
}

static void print_lines(struct console *console, const struct event_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; ++i) {
        struct json json = { 0 };
        if (console->is_json) {
            json_entry(&json, &entries[i]);
            json_print(&json);
        } else {
            print_entry(console, &entries[i]);
        }
        json_fini(&json);
    }
}

/* Asks every node for its events, and prints them merged. Returns whether any node has answered. */
static bool show_round(struct history *history, bool is_document)
{
    for (size_t i = 0; i < history->count; ++i) ask(history, &history->sources[i]);
    size_t count;
    struct event_entry *entries = merge(history, &count);
    if (is_document)
        print_document(history, entries, count);
    else
        print_lines(history->view->console, entries, count);
    memory_free(entries);
    fflush(stdout);

    bool has_answer = false;
    for (size_t i = 0; i < history->count; ++i) {
        struct event_source *source = &history->sources[i];
        has_answer |= source->reply != NULL;
        resp_value_destroy(source->reply);
        source->reply = NULL;
        if (source->problem[0] == '\0' || source->is_problem_shown) continue;
        console_error("[WARNING] No events from node %s (%s): %s.\n", source->id, source->address,
                      source->problem);
        source->is_problem_shown = true;
    }
    return has_answer;
}

static bool read_filters(const struct cluster_options *options, struct history *history)
{
    struct console *console = history->view->console;
    struct bytes level = bytes_text(options->level != NULL ? options->level : "notice");
    history->shows_notices = bytes_is_word(level, "notice");
    if (!history->shows_notices && !bytes_is_word(level, "warning")) {
        console_fail(console, "[ERR] --level takes notice or warning, not '%s'\n", options->level);
        return false;
    }
    if (options->since == NULL) return true;
    struct since since;
    if (!since_read(bytes_text(options->since), clock_wall_ms(), &since)) {
        console_fail(console,
                     "[ERR] --since takes an age such as 90s, 15m, 2h or 1d, or a time such as "
                     "2026-03-01T16:50, not '%s'\n",
                     options->since);
        return false;
    }
    history->since_ms = since.wall_ms;
    /* Convert the local time to UTC. The time zone's offset depends on the UTC time, because of
     * daylight saving, so estimate that time first and then look up the offset again. */
    for (int i = 0; since.is_local && i < 2; ++i)
        history->since_ms = since.wall_ms - clock_zone_offset_ms(history->since_ms);
    return true;
}

int subcommand_events(struct cluster_run *run)
{
    struct view *view = &run->view;
    struct history history = { .view = view, .muted = { .is_muted = true } };
    if (!read_filters(run->options, &history)) return 1;
    struct members members;
    struct remote_node *entry = server_create(&view->options, view->console, run->host, run->port);
    if (entry == NULL || !server_refresh(entry, &members)) {
        server_destroy(entry);
        return 1;
    }
    history.route = reach_route(entry, &members, &view->options);
    struct member named = { .port = run->port };
    memcpy(named.id, entry->self.id, sizeof(named.id));
    memcpy(named.host, run->host, sizeof(named.host));
    set_address(&history, find_or_add(&history, named.id), &named);
    server_destroy(entry);
    adopt_members(&history, &members);

    bool follows = run->options->follows;
    bool has_answer = show_round(&history, view->console->is_json && !follows);
    while (follows && has_answer && !ferror(stdout)) {
        terminal_pause(POLL_US);
        history.round++;
        refresh_members(&history);
        show_round(&history, false);
    }
    /* A node that has never answered does not fail the command, because a node that is down is
     * often the reason to ask for events. */
    bool has_missed = false;
    for (size_t i = 0; i < history.count; ++i) {
        has_missed |= history.sources[i].is_heard && !history.sources[i].is_reached;
        server_destroy(history.sources[i].server);
    }
    memory_free(history.sources);
    return has_answer && !has_missed && !ferror(stdout) ? 0 : 1;
}
