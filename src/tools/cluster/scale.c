/* The subcommands scale and drain. Each gives one order, and then only watches CLUSTER PLAN: the
 * cluster does the work, and goes on with it if this tool ends. */
#include "tools/cluster/atomic_move.h"
#include "tools/cluster/contact.h"
#include "tools/cluster/run.h"
#include "tools/cluster/shape.h"
#include "tools/cluster/standby_report.h"
#include "tools/common/plural.h"

#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

/* The pause between polls of CLUSTER PLAN, which is costly because it queries all members. */
#define POLL_US 200000
/* After this long without progress, the tool asks another node for CLUSTER PLAN. The present node
 * may be cut off from the cluster, and show an outdated plan. */
#define STAY_MS 2000

enum progress {
    PROGRESS_UNKNOWN,  /* the node has not told its plan */
    PROGRESS_REPLACED, /* the plan lacks the order: a later one has undone it */
    PROGRESS_NONE,
    PROGRESS_MADE,
    PROGRESS_DONE,
};

struct scale_watch {
    struct cluster_run *run;
    struct contact contact;
    int64_t shards, replicas; /* the counts that `scale` asks for; replicas is -1 if unchanged */
    char node[MEMBER_ID_SIZE + 1]; /* the id of the node to drain; empty for scale */
    struct resp_value *plan; /* owned: the last reply to CLUSTER PLAN; NULL before the first */
    struct buffer status;    /* owned: the last line of progress, or why there is none */
    enum progress progress;  /* of the last poll */
    int64_t slots_to_move;   /* as the last plan had it */
    time_ms explain_ms;      /* when to look for failed slot migrations, unless slots move before */
};

static void show(struct scale_watch *watch, struct bytes line)
{
    if (bytes_equal(line, buffer_bytes(&watch->status))) return;
    buffer_clear(&watch->status);
    buffer_append(&watch->status, line);
    console_print(watch->run->view.console, CONSOLE_PLAIN, "%.*s\n", (int)line.size, line.data);
}

/* --- The order --- */

static bool is_transient(const struct resp_value *error)
{
    static const char *const codes[] = { "NOQUORUM", "LOADING", "TRYAGAIN", "CLUSTERDOWN", "BUSY" };
    for (size_t i = 0; i < COUNT_OF(codes); ++i)
        if (resp_value_is_error(error, codes[i])) return true;
    return false;
}

/* The commands of scale and drain are idempotent, so one whose outcome is unknown is sent again. */
static bool give_order(struct scale_watch *watch, size_t argc, const struct bytes *argv)
{
    time_ms deadline = clock_now_ms() + watch->run->options->timeout_ms;
    for (;;) {
        struct resp_value *reply = contact_try(&watch->contact, argc, argv);
        bool is_taken = reply != NULL && reply->type != RESP_ERROR;
        bool is_refused = reply != NULL && !is_taken && !is_transient(reply);
        if (is_refused) {
            buffer_clear(&watch->status);
            buffer_append(&watch->status, reply->text);
        } else if (!is_taken) {
            show(watch, reply != NULL ? reply->text : BYTES("a node does not answer"));
        }
        resp_value_destroy(reply);
        if (is_taken) return true;
        if (is_refused || clock_now_ms() > deadline) {
            console_print(watch->run->view.console, CONSOLE_BAD, "[ERR] %s: %.*s\n",
                          is_refused ? "The cluster refuses"
                                     : "The command was not confirmed, and may still take effect",
                          (int)watch->status.size, watch->status.data);
            return false;
        }
        contact_leave(&watch->contact);
        terminal_pause(POLL_US);
    }
}

/* --- Watching --- */

static enum progress judge_scale(const struct scale_watch *watch, struct buffer *line)
{
    const struct resp_value *plan = watch->plan;
    int64_t shards = field_integer(plan, "wanted-shards");
    int64_t replicas = field_integer(plan, "wanted-replicas");
    if (shards != watch->shards || (watch->replicas >= 0 && replicas != watch->replicas)) {
        buffer_printf(line, "the wanted shape has changed to SHARDS %lld REPLICAS %lld",
                      (long long)shards, (long long)replicas);
        return PROGRESS_REPLACED;
    }
    shape_print(plan, line);
    if (shape_is(plan, "ok")) return PROGRESS_DONE;
    return shape_is(plan, "changing") ? PROGRESS_MADE : PROGRESS_NONE;
}

static enum progress judge_drain(const struct scale_watch *watch, struct buffer *line)
{
    const struct resp_value *draining = resp_value_find(watch->plan, "draining");
    for (size_t i = 0; draining != NULL && i < draining->count; ++i) {
        if (strcmp(field_text(&draining->items[i], "node"), watch->node) != 0) continue;
        if (field_integer(&draining->items[i], "can-go") != 0) return PROGRESS_DONE;
        shape_print(watch->plan, line);
        return shape_is(watch->plan, "changing") ? PROGRESS_MADE : PROGRESS_NONE;
    }
    buffer_append_text(line, "the node is not draining any more");
    return PROGRESS_REPLACED;
}

static enum progress look(struct scale_watch *watch)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("PLAN") };
    struct resp_value *reply = contact_try(&watch->contact, COUNT_OF(argv), argv);
    if (reply == NULL || reply->type == RESP_ERROR) {
        show(watch, reply != NULL ? reply->text : BYTES("a node does not answer"));
        resp_value_destroy(reply);
        contact_leave(&watch->contact);
        return PROGRESS_UNKNOWN;
    }
    resp_value_destroy(watch->plan);
    watch->plan = reply;
    struct buffer line = { 0 };
    enum progress progress = (watch->node[0] != '\0' ? judge_drain : judge_scale)(watch, &line);
    if (progress != PROGRESS_DONE) show(watch, buffer_bytes(&line));
    buffer_fini(&line);
    return progress;
}

/* Prints why slots do not move. The plan does not say so: only the source of a migration knows. */
static void explain_stall(struct scale_watch *watch, time_ms now_ms)
{
    if (watch->plan == NULL || watch->contact.server == NULL) return;
    int64_t slots = field_integer(watch->plan, "slots-to-move");
    if (slots == 0 || slots != watch->slots_to_move) watch->explain_ms = now_ms + STAY_MS;
    watch->slots_to_move = slots;
    if (now_ms < watch->explain_ms) return;
    const struct cli_link *link = &watch->contact.server->link;
    struct view view;
    view_init(&view, &watch->run->view.options, &watch->contact.muted);
    view.is_urgent = true;
    bool is_loaded = view_load(&view, link->host, link->port), is_explained = false;
    for (size_t i = 0; is_loaded && i < view.count; ++i)
        is_explained |= atomic_print_last_failure(view.servers[i], watch->run->view.console);
    view_fini(&view);
    watch->explain_ms = is_explained ? TIME_NEVER : clock_now_ms() + STAY_MS;
}

/* Waits until the cluster has finished scaling. Moving slots may take arbitrarily long, so the
 * timeout restarts whenever the cluster makes progress. */
static bool await_goal(struct scale_watch *watch)
{
    time_ms progress_ms = clock_now_ms(), switch_ms = progress_ms;
    for (;; terminal_pause(POLL_US)) {
        watch->progress = look(watch);
        time_ms now_ms = clock_now_ms();
        if (watch->progress == PROGRESS_DONE) return true;
        explain_stall(watch, now_ms);
        if (watch->progress == PROGRESS_MADE) progress_ms = switch_ms = now_ms;
        if (now_ms - progress_ms > watch->run->options->timeout_ms) return false;
        if (now_ms - switch_ms < STAY_MS) continue;
        contact_leave(&watch->contact);
        switch_ms = now_ms;
    }
}

/* Ends the subcommand: frees its state `watch`, and returns its exit status. */
static int finish(struct scale_watch *watch, bool is_good)
{
    if (watch->run->view.console->is_json) {
        struct json json = { 0 };
        json_open(&json, NULL, '{');
        json_boolean(&json, "ok", is_good);
        if (watch->node[0] != '\0') json_text(&json, "node", watch->node);
        buffer_append_byte(&watch->status, '\0');
        if (!is_good) json_text(&json, "error", watch->status.data);
        if (watch->plan != NULL) {
            json_open(&json, "shape", '{');
            shape_write(watch->plan, &json);
            json_close(&json, '}');
        }
        json_close(&json, '}');
        console_print_json(watch->run->view.console, &json);
        json_fini(&json);
    }
    resp_value_destroy(watch->plan);
    buffer_fini(&watch->status);
    contact_fini(&watch->contact);
    return is_good ? 0 : 1;
}

static void print_failure(struct scale_watch *watch, const char *what)
{
    const char *state = "stays";
    if (watch->progress == PROGRESS_UNKNOWN) state = "may still be";
    if (watch->progress == PROGRESS_REPLACED) state = "is no longer";
    console_print(watch->run->view.console, CONSOLE_BAD,
                  "[ERR] %s (%.*s). The command %s in force; CLUSTER PLAN shows its state.\n", what,
                  (int)watch->status.size, watch->status.data, state);
}

/* --- scale --- */

/* Parses positional argument `index`, if present, as a number of shards or replicas. On entry
 * `*count` is -1, unless an option has already set it; the argument is then an error. */
static bool read_count(const struct cluster_options *options, size_t index, int64_t *count)
{
    if (index >= options->word_count) return true;
    return *count < 0 && number_parse(bytes_text(options->words[index]), count) && *count >= 0;
}

/* Waits until the running nodes agree on the cluster's configuration. Otherwise the user's next
 * subcommand would refuse to work, because some node has an older view. Nodes that are down are
 * ignored. */
static void await_agreement(struct scale_watch *watch)
{
    const struct cli_link *link = &watch->contact.server->link;
    struct view view;
    view_init(&view, &watch->run->view.options, &watch->contact.muted);
    if (view_load(&view, link->host, link->port)) (void)view_settle(&view);
    view_fini(&view);
}

static void print_shape(struct console *console, const struct resp_value *plan)
{
    long long shards = field_integer(plan, "shards"), spares = field_integer(plan, "spares");
    long long replicas = field_integer(plan, "wanted-replicas");
    console_print(console, CONSOLE_GOOD,
                  "[OK] The cluster has %lld shard%s with %lld replica%s each, and %lld spare%s.\n",
                  shards, plural(shards), replicas, plural(replicas), spares, plural(spares));
}

int subcommand_scale(struct cluster_run *run)
{
    const struct cluster_options *options = run->options;
    struct console *console = run->view.console;
    struct scale_watch watch = { .run = run,
                                 .shards = options->shards,
                                 .replicas = options->replicas };
    if (!read_count(options, 1, &watch.shards) || !read_count(options, 2, &watch.replicas) ||
        watch.shards < 1) {
        console_fail(console,
                     "[ERR] Give the number of shards, and optionally of replicas per shard, once "
                     "each: after the address, or by --cluster-shards and --cluster-replicas\n");
        return 1;
    }
    if (!contact_init(&watch.contact, &run->view, run->host, run->port)) return 1;
    char shards[NUMBER_TEXT_MAX], replicas[NUMBER_TEXT_MAX];
    struct bytes argv[] = {
        BYTES("CLUSTER"),  BYTES("SCALE"),
        BYTES("SHARDS"),   bytes_of(shards, number_print(watch.shards, shards)),
        BYTES("REPLICAS"), bytes_of(replicas, number_print(watch.replicas, replicas))
    };
    console_print(console, CONSOLE_TITLE, ">>> Scaling to %lld shard%s\n", (long long)watch.shards,
                  plural(watch.shards));
    if (!give_order(&watch, watch.replicas < 0 ? 4 : 6, argv)) return finish(&watch, false);
    if (watch.contact.server != NULL) standby_warn_of_scaling(watch.contact.server, console);
    if (!await_goal(&watch)) {
        print_failure(&watch, "The shape is not reached");
        return finish(&watch, false);
    }
    await_agreement(&watch);
    print_shape(console, watch.plan);
    return finish(&watch, true);
}

/* --- drain --- */

static const struct member *find_member(const struct members *members, const char *id)
{
    for (size_t i = 0; i < members->count; ++i)
        if (strcmp(members->items[i].id, id) == 0) return &members->items[i];
    return NULL;
}

int subcommand_drain(struct cluster_run *run)
{
    struct console *console = run->view.console;
    struct scale_watch watch = { .run = run };
    if (!contact_init(&watch.contact, &run->view, run->host, run->port)) return 1;
    /* Always pass a node id to CLUSTER DRAIN, because this tool may have to send the command again
     * to a different node. */
    const char *id =
        run->options->word_count > 1 ? run->options->words[1] : watch.contact.server->self.id;
    const struct member *member = find_member(&watch.contact.members, id);
    if (member == NULL) {
        console_print(console, CONSOLE_BAD, "[ERR] No such node ID %s\n", id);
        buffer_append_text(&watch.status, "no such node");
        return finish(&watch, false);
    }
    char address[ADDRESS_TEXT_MAX];
    reach_print_address(&watch.contact.route, member, address);
    memcpy(watch.node, member->id, sizeof(watch.node));
    console_print(console, CONSOLE_TITLE, ">>> Draining node %s (%s)\n", watch.node, address);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("DRAIN"), bytes_text(watch.node) };
    if (!give_order(&watch, COUNT_OF(argv), argv)) return finish(&watch, false);
    if (!await_goal(&watch)) {
        print_failure(&watch, "The node cannot go yet");
        return finish(&watch, false);
    }
    console_print(console, CONSOLE_GOOD, "[OK] Node %s (%s) is drained, and can go.\n", watch.node,
                  address);
    return finish(&watch, true);
}
