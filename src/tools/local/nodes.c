/* The processes of the nodes: naming, starting, signalling and waiting for them. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/process.h"
#include "os/terminal.h"

#define KILL_TIMEOUT_MS   10000
#define FAILURE_LOG_LINES 15
#define CHECK_TIMEOUT_MS  10000

static bool find_by_role(struct local *local, struct bytes role, int64_t number,
                         struct node_range *range)
{
    enum local_role wanted = bytes_equal(role, BYTES("primary")) ? ROLE_PRIMARY : ROLE_REPLICA;
    int64_t count = 0;
    for (size_t i = 0; i < local->state.node_count; i++) {
        struct local_node *node = &local->state.nodes[i];
        /* An isolated node is skipped, because it may still take itself for a primary. */
        if (node->is_isolated) continue;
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
        /* A node may also be named by its published port, which is the port that clients know. */
        for (struct local_node *node = range->first; node != range->end; node++) {
            if (number <= 0 || number != mapping_port(&local->state.mapping, node->port)) continue;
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

/* Does the server program support --check-config? A server that does not would reject the option as
 * an error. */
static bool can_check(const char *server)
{
    struct word_list argv = { 0 };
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
    /* Checking the server options with TLS on needs certificates, and new ones are made only after
     * this check. So turn TLS on only if the stopped cluster has left its certificates. */
    struct local_state checked = *plan;
    checked.has_tls = plan->has_tls && local->state.has_tls;
    if (plan->options.count == 0 || !can_check(plan->server)) return true;
    /* Run --check-config in an empty directory beside the nodes' directories. Relative paths in the
     * options then resolve as for a new node, and the check sees no files left by a stopped
     * cluster. */
    char *directory = store_path(local, "check");
    const char *place = directory_create_private(directory) ? local->directory : directory;
    struct local_node first = { .port = (uint16_t)plan->port };
    struct word_list argv =
        arguments_list(local, &checked, &first, &(struct node_place){ .directory = place });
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

/* Whether the server program is a script. A script is given no configuration file: a server takes
 * that file only as the first argument, and a wrapper script may put other arguments there. */
static bool is_script(const char *program)
{
    struct file *file = NULL;
    struct disk *disk = os_disk_create();
    char start[2];
    size_t got = 0;
    if (!disk_open(disk, program, DISK_READ, &file)) {
        if (file_read(file, 0, start, sizeof(start), &got)) got = 0;
        file_close(file);
    }
    os_disk_destroy(disk);
    return bytes_equal(bytes_of(start, got), BYTES("#!"));
}

struct launch {
    struct local *local;
    struct local_node *node;
    bool has_failed; /* saving the state failed, and the error was printed */
};

static bool record(struct program process, void *context)
{
    struct launch *launch = context;
    launch->node->process = process;
    launch->node->is_paused = launch->node->stays_down = false;
    launch->has_failed = !store_save(launch->local);
    return !launch->has_failed;
}

static bool launch(struct local *local, struct local_node *node, const char *directory)
{
    if (!directory_is_real(directory))
        return local_fail(local, "%s is not the directory that was made there", directory);
    /* The node's ports must be free, or another process would answer in the node's place. */
    int taken = ports_await(&local->state, (size_t)node->index, 1);
    if (taken != 0) return local_fail(local, "port %d is in use", taken);
    /* A node gets a configuration file so that CONFIG REWRITE works. */
    char *config_file = word_format("%s/eir.conf", directory);
    struct node_place place = { .directory = directory,
                                .config_file =
                                    is_script(local->state.server) ? NULL : config_file };
    bool is_prepared = store_write_password(local, directory, &place.has_password_file) &&
                       (place.config_file == NULL ||
                        store_prepare_config(local, config_file, &place.is_rewritten));
    struct word_list argv =
        is_prepared ? arguments_list(local, &local->state, node, &place) : (struct word_list){ 0 };
    memory_free(config_file);
    if (!is_prepared) return false;
    struct launch context = { .local = local, .node = node };
    enum err err =
        program_start(&(struct program_start){ .argv = argv.items,
                                               .directory = directory,
                                               .log = "log",
                                               .ends_with_caller = local->options.is_foreground,
                                               .record = record,
                                               .context = &context });
    words_fini(&argv);
    if (context.has_failed) return false;
    return !err || local_fail(local, "cannot run %s with its log in %s: %s", local->state.server,
                              directory, err_text(err));
}

bool nodes_start(struct local *local, struct local_node *node)
{
    char *directory = store_node_path(local, node->index);
    bool has_started = launch(local, node, directory);
    memory_free(directory);
    return has_started;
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
    /* SIGCONT follows SIGTERM, because a paused process does not see SIGTERM. */
    if (grace_ms > 0 && signal_all(local, range, "TERM") && signal_all(local, range, "CONT") &&
        nodes_await_end(range, grace_ms))
        return true;
    if (!signal_all(local, range, "KILL")) return false;
    return nodes_await_end(range, KILL_TIMEOUT_MS) ||
           local_fail(local, "a node still runs %d s after SIGKILL", KILL_TIMEOUT_MS / 1000);
}

static void note_forgotten(struct program process, struct bytes log, void *context)
{
    const struct bytes prefix = BYTES("node-");
    struct bytes directory;
    int64_t index;
    if (!bytes_next_part(&log, '/', &directory) || !bytes_equal(log, BYTES("log")) ||
        !bytes_starts_with(directory, prefix) ||
        !number_parse(bytes_from(directory, prefix.size), &index))
        return;
    struct local_node node = { .index = (int)index, .process = process };
    buffer_append(context, bytes_of(&node, sizeof(node)));
}

/* The record of these nodes is gone, but each still has its deleted log open. */
bool nodes_end_forgotten(struct local *local, size_t *count)
{
    struct buffer found = { 0 };
    program_each_without_log(local->directory, note_forgotten, &found);
    struct local_node *nodes = (struct local_node *)found.data;
    *count = found.size / sizeof(*nodes);
    bool have_ended =
        *count == 0 || nodes_end(local, (struct node_range){ nodes, nodes + *count }, 0);
    buffer_fini(&found);
    return have_ended;
}

bool nodes_check_running(struct local *local, struct node_range range)
{
    for (const struct local_node *node = range.first; node != range.end; node++) {
        if (local_is_running(node)) continue;
        if (node->stays_down) return local_fail(local, "node %d has been ended", node->index);
        struct buffer log = { 0 };
        store_read_log(local, node->index, FAILURE_LOG_LINES, &log);
        local_fail(local, "node %d ended by itself; the end of its log:\n%.*s", node->index,
                   (int)log.size, log.size > 0 ? log.data : "");
        buffer_fini(&log);
        return false;
    }
    return true;
}

static bool is_passing(const struct resp_value *reply)
{
    return reply == NULL || resp_value_is_error(reply, "LOADING") ||
           resp_value_is_error(reply, "BUSY") || resp_value_is_error(reply, "TRYAGAIN");
}

bool nodes_order(struct local *local, const struct local_node *node,
                 const struct word_list *request)
{
    time_ms deadline_ms = clock_now_ms() + local->options.timeout_ms;
    struct resp_value *reply = NULL;
    bool runs;
    while ((runs = program_state(node->process) == PROGRAM_RUNNING) &&
           is_passing(reply = ask_words(local, node, request)) && clock_now_ms() < deadline_ms) {
        resp_value_destroy(reply);
        reply = NULL;
        terminal_pause(LOCAL_POLL_US);
    }
    bool is_done = !runs || (reply != NULL && reply->type != RESP_ERROR);
    if (!is_done)
        local_fail(local, "node %d has not done %s %s: %s", node->index, request->items[0],
                   request->items[1], reply != NULL ? reply->text.data : "it does not answer");
    resp_value_destroy(reply);
    return is_done;
}

bool nodes_configure(struct local *local, const struct local_node *node,
                     const struct word_list *pairs)
{
    struct word_list request = { 0 };
    words_add(&request, "CONFIG", "SET", (char *)NULL);
    for (size_t i = 0; i < pairs->count; i++) words_add(&request, pairs->items[i], (char *)NULL);
    bool is_done = pairs->count == 0 || nodes_order(local, node, &request);
    words_fini(&request);
    return is_done;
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

bool nodes_await(struct local *local, const struct local_step *step, struct node_range range,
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
        is_good = !terminal_is_interrupted() &&
                  (count == 0 || (nodes_check_running(local, range) && ask_check_access(local)));
        if (is_good && count > 0 && clock_now_ms() > deadline_ms) {
            report_timeout(local, what, waiting, count);
            is_good = false;
        }
        if (is_good && count > 0) terminal_pause(LOCAL_POLL_US);
    }
    memory_free(waiting);
    return is_good;
}
