/* The subcommands of SENTINEL.
 *
 * While this node can name no primary, the replies are errors, on which clients ask the next
 * Sentinel. Nil or an empty list would not do: many take these as final, and go-redis hands the nil
 * on as a missing key. Nor would a record with the flag s_down: node-redis stays with the first
 * Sentinel that gives one. */
#include "base/ensure.h"
#include "node/sentinel/internal.h"

static bool has_our_name(const struct sentinel_call *call)
{
    return bytes_equal(call->argv[2], bytes_text(call->sentinel->name));
}

/* Checks that the master name in the request equals sentinel-name. If not, replies with an error
 * and returns false. */
static bool check_name(struct sentinel_call *call)
{
    if (has_our_name(call)) return true;
    resp_error(call->writer, "ERR No such master with that name");
    return false;
}

/* Returns the primary to name to a Sentinel client. If there is none, returns NULL and counts the
 * request as unanswered. */
static const struct sentinel_node *ask_primary(struct sentinel_call *call)
{
    const struct sentinel_node *primary = monitor_primary(&call->sentinel->monitor);
    call->sentinel->counters.unanswered += primary == NULL;
    return primary;
}

/* The error code when this node cannot name the primary. The client library Predis tries the next
 * Sentinel only after this code. */
#define CANNOT_TELL "IDONTKNOW"
/* The error code of SENTINEL MASTERS when the primary is unknown. redis-py uses that command, and
 * tries the next Sentinel only after an error that it treats as a failed connection. */
#define CANNOT_LIST "LOADING"

static void refuse_for_doubt(struct sentinel_call *call, const char *code)
{
    resp_error_format(call->writer, "%s This node cannot name the primary now: %s", code,
                      call->sentinel->monitor.view.doubt);
}

static void run_address(struct sentinel_call *call)
{
    const struct sentinel_reader *reader = &call->client->reader;
    if (!has_our_name(call)) {
        resp_null_array(call->writer);
        return;
    }
    const struct sentinel_node *primary = ask_primary(call);
    if (primary == NULL) {
        refuse_for_doubt(call, CANNOT_TELL);
        return;
    }
    resp_array(call->writer, 2);
    resp_bulk_text(call->writer, sentinel_host(primary, reader));
    resp_bulk_integer(call->writer, primary->ports[reader->is_tls]);
}

static void run_primary(struct sentinel_call *call)
{
    struct record_context context = sentinel_context(call->sentinel, call->client);
    if (!check_name(call)) return;
    if (ask_primary(call) == NULL)
        refuse_for_doubt(call, CANNOT_TELL);
    else
        records_write_primary(&context, call->writer);
}

static void run_primaries(struct sentinel_call *call)
{
    struct record_context context = sentinel_context(call->sentinel, call->client);
    if (ask_primary(call) == NULL) {
        refuse_for_doubt(call, CANNOT_LIST);
        return;
    }
    resp_array(call->writer, 1);
    records_write_primary(&context, call->writer);
}

/* Lists the members with this role. If this node is out of touch with the cluster, it replies with
 * an error, because it would show all other nodes as down, or show none at all. */
static void list_members(struct sentinel_call *call, enum sentinel_role role)
{
    struct record_context context = sentinel_context(call->sentinel, call->client);
    if (!check_name(call)) return;
    if (call->sentinel->monitor.is_listening)
        records_write_all(&context, role, call->writer);
    else
        refuse_for_doubt(call, CANNOT_TELL);
}

static void run_replicas(struct sentinel_call *call)
{
    list_members(call, ROLE_REPLICA);
}

static void run_sentinels(struct sentinel_call *call)
{
    list_members(call, ROLE_SENTINEL);
}

static void run_myid(struct sentinel_call *call)
{
    const struct sentinel_view *view = &call->sentinel->monitor.view;
    ensure(view->count > 0 && view->nodes[0].is_myself);
    resp_bulk(call->writer, bytes_of(view->nodes[0].id.hex, NODE_ID_SIZE));
}

static void run_ckquorum(struct sentinel_call *call)
{
    if (!check_name(call)) return;
    const struct sentinel_view *view = &call->sentinel->monitor.view;
    unsigned usable = 1;
    for (size_t i = 0; i < view->count; i++)
        usable += sentinel_lists_sentinel(&view->nodes[i]) && !view->nodes[i].is_down;
    if (!view->can_elect) {
        resp_error_format(call->writer,
                          "NOQUORUM %u usable Sentinels. Not enough available Sentinels to reach "
                          "the majority and authorize a failover",
                          usable);
        return;
    }
    struct buffer text = { 0 };
    buffer_printf(&text, "OK %u usable Sentinels. Quorum and failover authorization can be reached",
                  usable);
    resp_simple_bytes(call->writer, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- FAILOVER ---------------------------------------------------------------------------- */

static bool failover_runs(const struct sentinel *sentinel)
{
    if (sentinel->monitor.view.is_failing_over) return true;
    return sentinel->now_ms < sentinel->failover_until_ms &&
           sentinel->monitor.view.epoch == sentinel->failover_epoch;
}

/* Chooses the eligible replica with the highest offset. Any replica catches up before it takes
 * over, but this choice makes the pause of writes shortest. */
static const struct sentinel_node *choose_successor(const struct sentinel_view *view)
{
    const struct sentinel_node *best = NULL;
    for (size_t i = 0; i < view->count; i++) {
        const struct sentinel_node *node = &view->nodes[i];
        if (node->can_take_over && (best == NULL || node->offset > best->offset)) best = node;
    }
    return best;
}

/* Both forms of SENTINEL FAILOVER are a planned failover, as COORDINATED is in Valkey. */
static void run_failover(struct sentinel_call *call)
{
    const struct sentinel *sentinel = call->sentinel;
    if (!check_name(call)) return;
    const struct sentinel_node *successor = choose_successor(&sentinel->monitor.view);
    if (call->argc > 4 || (call->argc == 4 && !bytes_is_word(call->argv[3], "coordinated"))) {
        resp_error(call->writer, "ERR Unknown failover option specified");
    } else if (sentinel->password.size == 0) {
        resp_error(call->writer, "NOPERM SENTINEL FAILOVER needs sentinel-password, which is not "
                                 "set. Set it, or send CLUSTER FAILOVER to a replica");
    } else if (!client_knows_password(sentinel, call->client)) {
        resp_error(call->writer, "NOAUTH Authentication required.");
    } else if (failover_runs(sentinel)) {
        resp_error(call->writer, "INPROG Failover already in progress");
    } else if (successor == NULL) {
        resp_error(call->writer, "NOGOODSLAVE No suitable replica to promote");
    } else if (sentinel->monitor.is_in_doubt) {
        refuse_for_doubt(call, "ERR");
    } else {
        call->client->successor = successor->id;
        call->state = CLIENT_WANTS_FAILOVER;
    }
}

void sentinel_failover_reply(struct sentinel *sentinel, struct sentinel_client *client,
                             const char *error)
{
    ensure(monitor_primary(&sentinel->monitor) != NULL);
    if (error != NULL) {
        resp_error(&client->writer, error);
        return;
    }
    sentinel->failover_until_ms = sentinel->now_ms + sentinel->monitor.view.failover_timeout_ms;
    sentinel->failover_epoch = sentinel->monitor.view.epoch;
    sentinel->counters.failovers++;
    resp_ok(&client->writer);
}

/* ---- the rest ---------------------------------------------------------------------------- */

static void run_pending_scripts(struct sentinel_call *call)
{
    resp_array(call->writer, 0);
}

void sentinel_refuse_change(struct sentinel_call *call)
{
    resp_error(call->writer, "ERR This is the Sentinel port of an Eir node, which only reports on "
                             "its cluster. Manage the node through its client port");
}

/* Replies to HELP with the subcommands that the Sentinel port supports, omitting those that it
 * always refuses. */
void sentinel_run_help(struct sentinel_call *call)
{
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 1;
    resp_simple(call->writer, "Subcommands on the Sentinel port of an Eir node are:");
    const struct sentinel_command *row = call->command->subcommands;
    for (; row->name != NULL; row++) {
        if (row->run == sentinel_refuse_change) continue;
        resp_simple(call->writer, row->name);
        count++;
    }
    resp_end_array(call->writer, mark, count);
}

/* clang-format off */
const struct sentinel_command sentinel_subcommands[] = {
    { "ckquorum",                 .run = run_ckquorum, .arity = 3 },
    { "failover",                 .run = run_failover, .arity = -3 },
    { "get-master-addr-by-name",  .run = run_address, .arity = 3, .flags = NEEDS_PRIMARY },
    { "get-primary-addr-by-name", .run = run_address, .arity = 3, .flags = NEEDS_PRIMARY },
    { "help",                     .run = sentinel_run_help, .arity = 2 },
    { "master",                   .run = run_primary, .arity = 3, .flags = NEEDS_PRIMARY },
    { "masters",                  .run = run_primaries, .arity = 2, .flags = NEEDS_PRIMARY },
    { "myid",                     .run = run_myid, .arity = 2 },
    { "pending-scripts",          .run = run_pending_scripts, .arity = 2 },
    { "primaries",                .run = run_primaries, .arity = 2, .flags = NEEDS_PRIMARY },
    { "primary",                  .run = run_primary, .arity = 3, .flags = NEEDS_PRIMARY },
    { "replicas",                 .run = run_replicas, .arity = 3 },
    { "sentinels",                .run = run_sentinels, .arity = 3 },
    { "slaves",                   .run = run_replicas, .arity = 3 },
    /* The remaining subcommands are refused. With a real Sentinel, operators use them to configure
     * it, and other Sentinels to ask for its vote. */
    { "config",                   .run = sentinel_refuse_change, .arity = -2 },
    { "debug",                    .run = sentinel_refuse_change, .arity = -2 },
    { "flushconfig",              .run = sentinel_refuse_change, .arity = -2 },
    { "is-master-down-by-addr",   .run = sentinel_refuse_change, .arity = -2 },
    { "is-primary-down-by-addr",  .run = sentinel_refuse_change, .arity = -2 },
    { "monitor",                  .run = sentinel_refuse_change, .arity = -2 },
    { "remove",                   .run = sentinel_refuse_change, .arity = -2 },
    { "reset",                    .run = sentinel_refuse_change, .arity = -2 },
    { "set",                      .run = sentinel_refuse_change, .arity = -2 },
    { "simulate-failure",         .run = sentinel_refuse_change, .arity = -2 },
    { 0 },
};
/* clang-format on */
