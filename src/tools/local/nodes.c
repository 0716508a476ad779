/* The processes of the nodes: naming, starting, signalling and waiting for them. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/directory.h"
#include "os/process.h"
#include "os/socket.h"
#include "os/terminal.h"

#define KILL_TIMEOUT_MS 10000
/* The kernel closes the listeners of an io_uring some time after its process has ended. */
#define PORT_TIMEOUT_MS   2000
#define FAILURE_LOG_LINES 15
#define CHECK_TIMEOUT_MS  10000

static bool find_by_role(struct local *local, struct bytes role, int64_t number,
                         struct node_range *range)
{
    enum local_role wanted = bytes_equal(role, BYTES("primary")) ? ROLE_PRIMARY : ROLE_REPLICA;
    int64_t count = 0;
    for (size_t i = 0; i < local->state.node_count; i++) {
        struct local_node *node = &local->state.nodes[i];
        struct role_reply reply = ask_role(local, node);
        if (reply.role != wanted || ask_is_spare(local, node, reply) || count++ != number) continue;
        *range = (struct node_range){ node, node + 1 };
        return true;
    }
    return local_fail(local, "only %lld %s %.*s", (long long)count,
                      count == 1 ? "node is" : "nodes are", (int)role.size, role.data);
}

bool nodes_find(struct local *local, const char *name, struct node_range *range)
{
    *range = local_nodes_from(local, 0);
    if (strcmp(name, "all") == 0) return true;
    int64_t number;
    struct bytes rest = bytes_text(name), role;
    if (number_parse(rest, &number)) {
        for (struct local_node *node = range->first; node != range->end; node++) {
            if (number != node->index && number != node->port) continue;
            *range = (struct node_range){ node, node + 1 };
            return true;
        }
    } else if (bytes_next_part(&rest, ':', &role) && number_parse(rest, &number) && number >= 0 &&
               (bytes_equal(role, BYTES("primary")) || bytes_equal(role, BYTES("replica")))) {
        return ask_prepare(local) && find_by_role(local, role, number, range);
    }
    return local_fail(
        local, "no node is called '%s': use a number, a port, primary:N, replica:N or all", name);
}

size_t nodes_count_running(const struct local *local)
{
    size_t count = 0;
    for (size_t i = 0; i < local->state.node_count; i++)
        count += local_is_running(&local->state.nodes[i]);
    return count;
}

static bool is_taken(int64_t port)
{
    struct socket_address address = { .ip = LOCAL_HOST, .port = (uint16_t)port };
    int fd;
    if (socket_listen(&address, 1, &fd)) return true;
    connect_close(fd);
    return false;
}

int nodes_find_taken_port(const struct local_state *state, size_t first, size_t count)
{
    for (int64_t index = (int64_t)first; index < (int64_t)(first + count); index++) {
        int64_t port = state->port + index;
        int64_t ports[] = { port, port + LOCAL_BUS_OFFSET,
                            local_state_has_plain_port(state) ? port + LOCAL_PLAIN_OFFSET : 0,
                            state->is_standalone ? port + LOCAL_SENTINEL_OFFSET : 0,
                            state->http_port != 0 ? state->http_port + index : 0 };
        for (size_t i = 0; i < COUNT_OF(ports); i++)
            if (ports[i] != 0 && is_taken(ports[i])) return (int)ports[i];
    }
    return 0;
}

int nodes_await_ports(const struct local_state *state, size_t first, size_t count)
{
    for (time_ms deadline_ms = clock_now_ms() + PORT_TIMEOUT_MS;; terminal_pause(LOCAL_POLL_US)) {
        int port = nodes_find_taken_port(state, first, count);
        if (port == 0 || clock_now_ms() >= deadline_ms || terminal_is_interrupted()) return port;
    }
}

static void add_number(struct words *argv, const char *name, int64_t number)
{
    words_add(argv, name, (char *)NULL);
    words_adopt(argv, word_format("%lld", (long long)number));
}

static void add_user_option(struct words *argv, const char *option)
{
    option += strspn(option, "-");
    size_t name_size = strcspn(option, "=");
    words_adopt(argv, word_format("--%.*s", (int)name_size, option));
    struct bytes rest = bytes_text(option + name_size + (option[name_size] == '=')), value;
    if (rest.size == 0) words_add(argv, "", (char *)NULL);
    for (bool has_value = rest.size > 0; has_value && bytes_next_part(&rest, ' ', &value);)
        words_adopt(argv, bytes_copy_text(value));
}

/* Of two values of an option, the server takes the later one. */
static struct words list_arguments(const struct local *local, const struct local_state *state,
                                   const struct local_node *node, const char *directory)
{
    struct words argv = { 0 };
    words_add(&argv, state->server, (char *)NULL);
    add_number(&argv, "--port", node->port);
    words_add(&argv, "--bind", LOCAL_HOST, "--dir", directory, "--cluster-enabled", "yes", "--save",
              "", "--cluster-node-timeout", "5000", (char *)NULL);
    if (state->form == FORM_SEEDS) {
        words_add(&argv, "--cluster-seeds", (char *)NULL);
        words_adopt(&argv, word_format(LOCAL_HOST ":%lld", (long long)state->port));
        add_number(&argv, "--cluster-shards", state->shards);
        add_number(&argv, "--cluster-replicas-per-shard", state->replicas);
    }
    if (state->is_standalone) {
        words_add(&argv, "--cluster-client-mode", "standalone", (char *)NULL);
        add_number(&argv, "--primary-port", node->port + LOCAL_PLAIN_OFFSET);
        add_number(&argv, "--sentinel-port", node->port + LOCAL_SENTINEL_OFFSET);
    }
    if (state->has_proxy) {
        add_number(&argv, "--proxy-port", node->port + LOCAL_PLAIN_OFFSET);
        words_add(&argv, "--proxy-split-databases", "0", "--cluster-pinned-databases", "1-15",
                  (char *)NULL);
    }
    if (state->has_tls) {
        add_number(&argv, "--port", 0);
        add_number(&argv, "--tls-port", node->port);
        words_add(&argv, "--tls-cluster", "yes", "--tls-replication", "yes", (char *)NULL);
        certificates_add_options(local, "--tls-ca-cert-file", "--tls-cert-file", "--tls-key-file",
                                 &argv);
    }
    if (state->http_port != 0) words_add(&argv, "--http-bind", LOCAL_HOST, (char *)NULL);
    for (size_t i = 0; i < state->options.count; i++)
        add_user_option(&argv, state->options.items[i]);
    words_add(&argv, "--daemonize", "no", (char *)NULL); /* or the node would escape `down` */
    if (state->http_port != 0) add_number(&argv, "--http-port", state->http_port + node->index);
    return argv;
}

/* Another server would take that option for a mistake. */
static bool can_check(const char *server)
{
    struct words argv = { 0 };
    struct buffer help = { 0 };
    words_add(&argv, server, "--help", (char *)NULL);
    enum err err = program_run(argv.items, NULL, CHECK_TIMEOUT_MS, &help);
    buffer_append_byte(&help, '\0');
    bool knows_it = !err && strstr(help.data, "--check-config") != NULL;
    buffer_fini(&help);
    words_fini(&argv);
    return knows_it;
}

bool nodes_check_options(struct local *local, const struct local_state *plan)
{
    /* New certificates are made later, so only those of the stopped cluster can be named. */
    struct local_state checked = *plan;
    checked.has_tls = plan->has_tls && local->state.has_tls;
    if (plan->options.count == 0 || !can_check(plan->server)) return true;
    /* A new node starts in an empty directory at this depth, to which relative paths refer. The
     * files of the stopped cluster must not count. */
    char *directory = store_path(local, "check");
    const char *place = directory_create_private(directory) ? local->directory : directory;
    struct local_node first = { .port = (uint16_t)plan->port };
    struct words argv = list_arguments(local, &checked, &first, place);
    struct buffer said = { 0 };
    words_add(&argv, "--check-config", (char *)NULL);
    enum err err = program_run(argv.items, place, CHECK_TIMEOUT_MS, &said);
    struct bytes why =
        err == ERR_INVALID ? bytes_trim(buffer_bytes(&said)) : bytes_text(err_text(err));
    if (err)
        local_fail(local, "the server refuses its options, so the stopped cluster stays:\n%.*s",
                   (int)why.size, why.data);
    buffer_fini(&said);
    words_fini(&argv);
    (void)!directory_remove(directory);
    memory_free(directory);
    return !err;
}

static bool launch(struct local *local, struct local_node *node, const char *directory)
{
    if (!directory_is_real(directory))
        return local_fail(local, "%s is not the directory that was made there", directory);
    /* Whoever has the port would answer in the node's place. */
    int taken = nodes_await_ports(&local->state, (size_t)node->index, 1);
    if (taken != 0) return local_fail(local, "port %d is in use", taken);
    struct words argv = list_arguments(local, &local->state, node, directory);
    enum err err =
        program_start(argv.items, directory, "log", local->options.is_foreground, &node->process);
    words_fini(&argv);
    return !err || local_fail(local, "cannot run %s with its log in %s: %s", local->state.server,
                              directory, err_text(err));
}

bool nodes_start(struct local *local, struct local_node *node)
{
    char *directory = store_node_path(local, node->index);
    bool has_started = launch(local, node, directory);
    memory_free(directory);
    if (!has_started) return false;
    node->is_paused = node->stays_down = false;
    if (store_save(local)) return true;
    (void)nodes_signal(local, node, "KILL"); /* no later run would find it */
    return false;
}

bool nodes_signal(struct local *local, const struct local_node *node, const char *name)
{
    enum err err = program_signal(node->process, program_signal_number(name));
    if (!err || err == ERR_NOT_FOUND) return true;
    return local_fail(local, "cannot send SIG%s to node %d: %s", name, node->index, err_text(err));
}

bool nodes_await_end(struct node_range range, time_ms timeout_ms)
{
    time_ms deadline_ms = clock_now_ms() + timeout_ms;
    for (const struct local_node *node = range.first; node != range.end; node++) {
        while (local_is_running(node)) {
            if (clock_now_ms() >= deadline_ms) return false;
            process_wait(1000);
        }
    }
    return true;
}

static bool signal_all(struct local *local, struct node_range range, const char *name)
{
    bool is_good = true;
    for (const struct local_node *node = range.first; node != range.end; node++)
        is_good &= nodes_signal(local, node, name);
    return is_good;
}

bool nodes_end(struct local *local, struct node_range range, time_ms grace_ms)
{
    /* A paused process does not see SIGTERM. */
    if (grace_ms > 0 && signal_all(local, range, "TERM") && signal_all(local, range, "CONT") &&
        nodes_await_end(range, grace_ms))
        return true;
    if (!signal_all(local, range, "KILL")) return false;
    return nodes_await_end(range, KILL_TIMEOUT_MS) ||
           local_fail(local, "a node still runs %d s after SIGKILL", KILL_TIMEOUT_MS / 1000);
}

static bool check_running(struct local *local, struct node_range range)
{
    for (const struct local_node *node = range.first; node != range.end; node++) {
        if (local_is_running(node)) continue;
        struct buffer log = { 0 };
        store_read_log(local, node->index, FAILURE_LOG_LINES, &log);
        local_fail(local, "node %d ended by itself; the end of its log:\n%.*s", node->index,
                   (int)log.size, log.size > 0 ? log.data : "");
        buffer_fini(&log);
        return false;
    }
    return true;
}

static void report_timeout(struct local *local, const char *what, const int *waiting, size_t count)
{
    struct buffer list = { 0 };
    for (size_t i = 0; i < count; i++) buffer_printf(&list, "%s%d", i > 0 ? ", " : "", waiting[i]);
    local_fail(local, "%s: still waiting for node %.*s after %lld s; see `%s logs %d`", what,
               (int)list.size, list.data, (long long)(local->options.timeout_ms / 1000),
               local->command, waiting[0]);
    buffer_fini(&list);
}

bool nodes_await(struct local *local, const struct step *step, struct node_range range,
                 node_condition *condition, const char *what)
{
    time_ms deadline_ms = clock_now_ms() + local->options.timeout_ms;
    size_t total = (size_t)(range.end - range.first), count = total;
    int *waiting = memory_alloc((total + 1) * sizeof(int));
    for (size_t i = 0; i < total; i++) waiting[i] = range.first[i].index;
    bool is_good = true;
    while (is_good && count > 0) {
        size_t left = 0;
        for (size_t i = 0; i < count; i++)
            if (!condition(local, &local->state.nodes[waiting[i]])) waiting[left++] = waiting[i];
        count = left;
        step_show(local, step, total - count, total);
        is_good = !terminal_is_interrupted() && (count == 0 || check_running(local, range));
        if (is_good && count > 0 && clock_now_ms() > deadline_ms) {
            report_timeout(local, what, waiting, count);
            is_good = false;
        }
        if (is_good && count > 0) terminal_pause(LOCAL_POLL_US);
    }
    memory_free(waiting);
    return is_good;
}
