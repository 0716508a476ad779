/* `up` and `add`: the subcommands of eir-cli --cluster local that create nodes. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/directory.h"
#include "os/process.h"
#include "os/terminal.h"
#include "tools/common/info_reply.h"
#include <stdlib.h>

#define VERSION_TIMEOUT_MS 10000

/* Finds the server program. By default it is in this tool's directory, as in an installation, or
 * one level up, as in a build directory. */
static char *find_server(const char *given)
{
    if (given != NULL && (strchr(given, '/') != NULL || directory_has_entry(given)))
        return store_absolute(given);
    char own[4096];
    process_executable(own, sizeof(own));
    char *found = NULL;
    for (int level = 0; level < 2 && given == NULL && found == NULL; level++) {
        char *slash = strrchr(own, '/');
        if (slash == NULL || (level == 1 && strcmp(slash, "/tools") != 0)) break;
        *slash = '\0';
        found = program_find("eir-server", own[0] != '\0' ? own : "/.");
    }
    if (found == NULL) found = program_find(given != NULL ? given : "eir-server", getenv("PATH"));
    char *server = found != NULL ? store_absolute(found) : NULL;
    memory_free(found);
    return server;
}

/* Finds the server executable, and checks whether it can form a cluster by itself. */
static bool choose_server(struct local *local, struct local_state *plan)
{
    const char *given = local->options.server;
    plan->server = find_server(given);
    if (plan->server == NULL)
        return given != NULL ? local_fail(local, "cannot run %s: it is not in PATH", given)
                             : local_fail(local, "no eir-server beside eir-cli or in PATH; name "
                                                 "one with --server");
    if (plan->form != FORM_AUTO) return true;
    struct word_list argv = { 0 };
    struct buffer output = { 0 };
    words_add(&argv, plan->server, "--version", (char *)NULL);
    enum err err = program_run(argv.items, NULL, VERSION_TIMEOUT_MS, &output);
    bool is_eir = strstr(strrchr(plan->server, '/'), "eir-server") != NULL;
    for (size_t i = 0; i + 3 <= output.size; i++)
        is_eir |= bytes_is_word(bytes_of(output.data + i, 3), "eir");
    plan->form = is_eir ? FORM_SEEDS : FORM_COMMANDS;
    buffer_fini(&output);
    words_fini(&argv);
    if (!err || err == ERR_INVALID) return true;
    return local_fail(local, "cannot run %s: %s", plan->server,
                      err == ERR_UNREACHABLE ? "--version does not end" : err_text(err));
}

static int64_t count_possible_nodes(const struct local_state *state)
{
    int64_t highest_other = MAX(state->http_port, state->plain_port);
    return MIN(LOCAL_PORT_MAX - state->port, UINT16_MAX - highest_other) + 1;
}

/* Plans the new cluster, and makes the checks that can refuse it before anything is changed. */
static bool make_plan(struct local *local, size_t count, struct local_state *plan)
{
    const struct local_options *options = &local->options;
    *plan = (struct local_state){ .shards = options->shards,
                                  .replicas = options->replicas,
                                  .port = options->port,
                                  .http_port = options->http_port,
                                  .boot_id = (int64_t)process_boot_id(),
                                  .form = local_form_find(bytes_text(options->form)),
                                  .is_standalone = options->is_standalone,
                                  .has_proxy = options->has_proxy,
                                  .pins_database_0 = options->has_proxy,
                                  .has_tls = options->has_tls,
                                  .is_forming = true };
    if (options->is_foreground) plan->supervisor = program_self();
    for (size_t i = 0; i < options->server_options.count; i++)
        words_add(&plan->options, options->server_options.items[i], (char *)NULL);
    if (nodes_count_running(local) > 0 || program_state(local->state.supervisor) != PROGRAM_ENDED)
        return local_fail(local, "a cluster runs already in %s; `%s down` stops it",
                          local->directory, local->command);
    char *fault = options->host != NULL ? mapping_read_host(&plan->mapping, options->host) : NULL;
    if (fault != NULL) {
        local_fail(local, "%s", fault);
        memory_free(fault);
        return false;
    }
    if (plan->port == 0 && !ports_choose(local, plan, count)) return false;
    plan->plain_port =
        options->proxy_port != 0 ? options->proxy_port : plan->port + LOCAL_PLAIN_OFFSET;
    if ((int64_t)count > count_possible_nodes(plan))
        return local_fail(local,
                          "%zu nodes do not fit: the last port is %d, for HTTP and the proxy %d",
                          count, LOCAL_PORT_MAX, UINT16_MAX);
    int taken = ports_await(plan, 0, count);
    if (taken != 0)
        return local_fail(
            local, "port %d is in use; choose others with --port, or free ones with --port 0",
            taken);
    return choose_server(local, plan);
}

static bool create(struct local *local)
{
    size_t count = (size_t)(local->options.shards * (1 + local->options.replicas));
    enum err err = directory_create_private(local->directory);
    if (err) return local_fail(local, "cannot create %s: %s", local->directory, err_text(err));
    if (!store_lock(local) || !store_load(local)) return false;
    struct local_state plan;
    bool is_good = make_plan(local, count, &plan) &&
                   (local->state.node_count == 0 ||
                    (nodes_check_options(local, &plan) && store_remove(local))) &&
                   store_check_unused(local, 0, count, plan.has_tls);
    if (!is_good) {
        local_state_fini(&plan);
        return false;
    }
    local->state = plan;
    return store_add_nodes(local, count) && (!plan.has_tls || certificates_create(local));
}

static bool start_all(struct local *local, const struct local_step *step, struct node_range range)
{
    if (!ask_prepare(local)) return false;
    for (struct local_node *node = range.first; node != range.end; node++) {
        if (terminal_is_interrupted() || !nodes_start(local, node)) return false;
        local_note_change(local, node);
    }
    return nodes_await(local, step, range, ask_answers, "start");
}

bool up_start_and_form(struct local *local)
{
    struct local_state *state = &local->state;
    struct local_step step = step_begin(
        "Starting %zu node%s (%lld shard%s, %lld replica%s each) on ports %lld-%d",
        state->node_count, plural(state->node_count), (long long)state->shards,
        plural((size_t)state->shards), (long long)state->replicas, plural((size_t)state->replicas),
        (long long)state->port, state->nodes[state->node_count - 1].port);
    if (!start_all(local, &step, local_nodes_from(local, 0))) return false;
    ports_release(local);
    step_end(local, &step, "all answer");
    if (!form_cluster(local)) return false;
    state->is_forming = false;
    return store_save(local);
}

char *local_connect_line(const struct local *local)
{
    const struct local_state *state = &local->state;
    struct word_list words = { 0 };
    words_add(&words, local->cli->cluster.program, (char *)NULL);
    bool is_plain = local_state_has_plain_port(state);
    if (!is_plain) words_add(&words, "-c", (char *)NULL);
    words_add(&words, "-p", (char *)NULL);
    words_adopt(&words, word_format("%d", (int)(is_plain ? state->plain_port : state->port)));
    certificates_add_cli_options(local, &words);
    char *line = words_quote(&words);
    words_fini(&words);
    return line;
}

static void say_ports(struct local *local, const char *name, int64_t first)
{
    local_say(local, "%s:", name);
    for (size_t i = 0; i < local->state.node_count; i++)
        local_say(local, " %d", (int)first + (int)i);
    local_say(local, "\n");
}

/* Prints the proxy's address with the first pinned database, since only such a database takes every
 * transaction and script. The node is asked, because --option may have pinned others, or none. */
static void say_proxy_address(struct local *local)
{
    const struct local_state *state = &local->state;
    struct resp_value *info = ask_node(local, &state->nodes[0], "INFO cluster");
    struct bytes pinned = info_reply_find(info, "eir_pinned_databases");
    int size = 0;
    while ((size_t)size < pinned.size && pinned.data[size] >= '0' && pinned.data[size] <= '9')
        size++;
    const char *scheme = state->has_tls ? "rediss" : "redis";
    char *address = mapping_address(&state->mapping, state->plain_port);
    if (size > 0)
        local_say(local, "Address for any client: %s://%s/%.*s\n", scheme, address, size,
                  pinned.data);
    memory_free(address);
    if (info != NULL) resp_value_destroy(info);
}

bool local_up(struct local *local)
{
    const struct local_state *state = &local->state;
    bool has_existed = directory_has_entry(local->directory);
    terminal_catch_interrupt();
    if (!create(local)) {
        if (!has_existed) store_remove_directory(local);
        return false;
    }
    if (!up_start_and_form(local)) {
        /* The failed nodes' logs stay until `down` or the next `up`. */
        (void)nodes_end(local, local_nodes_from(local, 0), 0);
        return false;
    }
    store_unlock(local);
    if (state->is_standalone) {
        say_ports(local, "primary-port", state->plain_port);
        say_ports(local, "sentinel-port", state->port + LOCAL_SENTINEL_OFFSET);
    }
    if (state->has_proxy) {
        say_ports(local, "proxy-port", state->plain_port);
        say_proxy_address(local);
    }
    if (state->http_port != 0) say_ports(local, "http-port", state->http_port);
    char *line = local_connect_line(local);
    local_say(local, "Connect with: %s\n", line);
    memory_free(line);
    if (!local->options.is_foreground) return true;
    if (local->options.is_json) status_print_result(local, true);
    /* Print "Ready to accept connections" as a server does, because Testcontainers' modules for
     * Redis and Valkey wait for those words. */
    local_say(local, "* Ready to accept connections\n");
    return local_supervise(local);
}

/* Finds a running member of the local cluster. A node with cluster_state:ok is preferred, because
 * one that `del-node` has removed from the cluster still runs. */
static const struct local_node *find_member(struct local *local, size_t count)
{
    const struct local_node *any = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        if (!local_is_present(node)) continue;
        if (ask_has(ask_node(local, node, "CLUSTER INFO"), "cluster_state:ok")) return node;
        if (any == NULL) any = node;
    }
    return any;
}

static bool has_joined(struct local *local, const struct local_node *node)
{
    const struct local_node *member = find_member(local, (size_t)node->index);
    struct resp_value *id = ask_node(local, node, "CLUSTER MYID");
    bool is_known = member != NULL && id != NULL && id->text.size == MEMBER_ID_SIZE &&
                    ask_has(ask_node(local, member, "CLUSTER NODES"), id->text.data);
    resp_value_destroy(id);
    return is_known && ask_has(ask_node(local, node, "CLUSTER INFO"), "cluster_state:ok");
}

bool local_add(struct local *local)
{
    const struct local_state *state = &local->state;
    size_t first = state->node_count;
    int64_t count, most = count_possible_nodes(state) - (int64_t)first;
    if (!number_parse(bytes_text(local->options.argument), &count) || count < 1 || count > most)
        return local_fail(local, "the number of nodes must be from 1 to %lld", (long long)most);
    if (!ask_prepare(local)) return false;
    if (find_member(local, first) == NULL)
        return local_fail(local, "no node runs%s; `%s start all` starts them",
                          local_state_has_isolated(state) ? " that is not isolated" : "",
                          local->command);
    if (!announce_check_ports(local, first, (size_t)count)) return false;
    int taken = ports_await(state, first, (size_t)count);
    if (taken != 0) return local_fail(local, "port %d is in use", taken);
    int port = (int)state->port + (int)first;
    struct local_step step = step_begin("Adding %d node%s on ports %d-%d", (int)count,
                                        plural((size_t)count), port, port + (int)count - 1);
    if (!store_check_unused(local, first, (size_t)count, false) ||
        !store_add_nodes(local, (size_t)count))
        return false;
    struct node_range added = local_nodes_from(local, first);
    if (!start_all(local, &step, added)) return false;
    if (local_state_has_isolated(state) && !isolation_tell_all(local)) return false;
    store_unlock(local);
    const struct local_node *member = find_member(local, first);
    if (member != NULL && state->form != FORM_SEEDS)
        for (const struct local_node *node = added.first; node != added.end; node++)
            resp_value_destroy(
                ask_node(local, member, "CLUSTER MEET " LOCAL_HOST " %d", node->port));
    if (!nodes_await(local, &step, added, has_joined, "joining")) return false;
    step_end(local, &step, "all have joined");
    return true;
}
