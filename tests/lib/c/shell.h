/* The shell around a whole node in unit tests and fuzzers, in virtual time. The test advances the
 * clock, and the jobs of all worker queues run unless the memory disk is stalled. */
#ifndef EIR_TESTS_LIB_C_SHELL_H
#define EIR_TESTS_LIB_C_SHELL_H

#include "admin/admin.h"
#include "base/log.h"
#include "base/slabs.h"
#include "lib/c/jobs.h"
#include "lib/memory_disk.h"
#include "node/core/state.h"
#include <stdio.h>

#define SHELL_CLIENTS 4

struct shell {
    struct memory_disk *disk; /* borrowed; the in-memory disk with the node's files */
    struct node *node;
    struct node_effects effects;
    struct list jobs;
    time_ms now_ms;
    connection_number clients[SHELL_CLIENTS];
    struct buffer heard[SHELL_CLIENTS];
    struct list stalled;    /* background syncs that are held back */
    bool are_syncs_stalled; /* background syncs are held back while this is set */
    bool is_in_turn;
    bool has_exited;
    /* An optional callback that gets each of the node's effects before the shell performs it. If it
     * returns true, the shell skips that effect. */
    bool (*intercept)(struct shell *shell, struct node_effect *effect);
};

static inline uint64_t shell_no_ticks(void)
{
    return 0;
}

static inline struct node_clock shell_clock(const struct shell *shell)
{
    return (struct node_clock){ .now_ms = shell->now_ms, .wall_ms = 1700000000000 + shell->now_ms };
}

static inline void shell_deliver(struct shell *shell, connection_number connection)
{
    const struct output *output = node_output(shell->node, connection);
    for (int who = 0; who < SHELL_CLIENTS && output != NULL; who++) {
        if (shell->clients[who] != connection) continue;
        size_t size = MIN(output->size, node_sendable(shell->node, connection));
        output_copy(output, &shell->heard[who]);
        shell->heard[who].size -= output->size - size;
        node_sent(shell->node, connection, size);
    }
}

/* Runs a turn, and leaves its effects in `shell->effects` without performing them. */
static inline void shell_decide(struct shell *shell, const struct node_input *inputs, size_t count)
{
    shell->is_in_turn = true;
    node_turn(shell->node, shell_clock(shell), inputs, count, &shell->effects);
    shell->is_in_turn = false;
}

static inline void shell_turn_of(struct shell *shell, const struct node_input *inputs, size_t count)
{
    shell_decide(shell, inputs, count);
    jobs_gather(&shell->jobs, &shell->effects);
    for (size_t i = 0; i < shell->effects.count; i++) {
        struct node_effect *effect = &shell->effects.items[i];
        if (shell->intercept != NULL && shell->intercept(shell, effect)) continue;
        if (effect->type == NODE_SEND || effect->type == NODE_CLOSE_FLUSHED)
            shell_deliver(shell, effect->connection);
        if (effect->type == NODE_FREE) effect->garbage_free(effect->garbage);
        if (effect->type == NODE_TOUCH) slabs_touch(effect->region);
        if (effect->type == NODE_EXIT) shell->has_exited = true;
    }
    node_effects_clear(&shell->effects);
}

static inline void shell_turn(struct shell *shell, const struct node_input *input)
{
    shell_turn_of(shell, input, input != NULL);
}

/* Runs one of the node's background jobs, even if the simulated disk is stalled. Returns false if
 * no job is queued. */
static inline bool shell_step(struct shell *shell)
{
    struct node_input input;
    list_prepend_all(&shell->jobs, &shell->stalled);
    LIST_EACH(&shell->jobs, struct node_job, job, link)
    {
        if (!shell->are_syncs_stalled || job->queue != QUEUE_AOF_SYNC) continue;
        list_remove(&job->link);
        list_append(&shell->stalled, &job->link);
    }
    if (shell->has_exited || !jobs_run_next(&shell->jobs, &input)) return false;
    shell_turn(shell, &input);
    return true;
}

/* Advances the clock. The node runs only at the deadlines that it asks for. */
static inline void shell_pass(struct shell *shell, time_ms duration_ms)
{
    time_ms end_ms = shell->now_ms + duration_ms;
    while (!shell->has_exited) {
        if (!memory_disk_is_stalled(shell->disk) && shell_step(shell)) continue;
        time_ms due_ms = node_is_busy(shell->node) ? 0 : node_deadline(shell->node);
        due_ms = MAX(due_ms, shell->now_ms + 1);
        if (due_ms > end_ms) break;
        shell->now_ms = due_ms;
        shell_turn(shell, NULL);
    }
    shell->now_ms = end_ms;
}

static inline void shell_say(struct shell *shell, int who, const char *lines)
{
    struct node_input input = { .type = NODE_RECEIVED, .connection = shell->clients[who] };
    input.bytes = bytes_text(lines);
    shell_turn(shell, &input);
}

/* Returns the replies since the last call; valid until the next node_turn. */
static inline const char *shell_heard(struct shell *shell, int who)
{
    buffer_append_byte(&shell->heard[who], '\0');
    shell->heard[who].size = 0;
    return shell->heard[who].data;
}

static inline const char *shell_ask(struct shell *shell, int who, const char *lines)
{
    shell_say(shell, who, lines);
    shell_pass(shell, 5);
    return shell_heard(shell, who);
}

static inline void shell_configure(struct config *config, const char *lines)
{
    struct config_error error;
    config_error_init(&error);
    ensure(config_parse(config, NULL, bytes_text(lines), &error));
    config_error_fini(&error);
}

/* Returns node options for shell_init, with a configuration parsed from `lines`. The node that is
 * created with them owns that configuration. */
static inline struct node_options shell_options(const char *lines)
{
    struct config *config = config_create();
    shell_configure(config, lines);
    return (struct node_options){ .config = config,
                                  .rows = admin_rows,
                                  .seed = 1,
                                  .ticks = shell_no_ticks,
                                  .executable = "eir-server",
                                  .config_path = "" };
}

/* Creates the node, without clients and before its first turn. */
static inline void shell_init(struct shell *shell, struct memory_disk *disk,
                              struct node_options options)
{
    *shell = (struct shell){ .disk = disk, .now_ms = 100000 };
    list_init(&shell->jobs);
    list_init(&shell->stalled);
    options.disk = memory_disk_disk(disk);
    char why[256];
    enum err err = node_create(&options, shell_clock(shell), &shell->node, why);
    if (err) (void)fprintf(stderr, "%s\n", why);
    ensure(!err);
}

/* The replies to a client stay unread unless its connection is put into `shell->clients`. */
static inline connection_number shell_connect(struct shell *shell)
{
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    return node_accept(shell->node, CONNECTION_CLIENT, &names, shell_clock(shell));
}

/* Starts a node with an AOF and clients, and runs it until it has loaded its data or has exited.
 * aof-inline-writes is off unless the configuration in `lines` turns it on, because a stalled
 * in-memory disk cannot block the event loop. */
static inline void shell_start_with(struct shell *shell, struct memory_disk *disk,
                                    const char *lines, bool saves_events)
{
    struct node_options options = shell_options("appendonly yes\naof-inline-writes no\nsave \"\"");
    shell_configure(options.config, lines);
    options.saves_events = saves_events;
    shell_init(shell, disk, options);
    for (int who = 0; who < SHELL_CLIENTS; who++) shell->clients[who] = shell_connect(shell);
    while (!shell->node->has_begun && !shell->has_exited) shell_pass(shell, 1);
}

static inline void shell_start(struct shell *shell, struct memory_disk *disk, const char *lines)
{
    shell_start_with(shell, disk, lines, false);
}

static inline void shell_kill(struct shell *shell)
{
    jobs_drop(&shell->jobs);
    jobs_drop(&shell->stalled);
    node_destroy(shell->node);
    node_effects_fini(&shell->effects);
    for (int who = 0; who < SHELL_CLIENTS; who++) buffer_fini(&shell->heard[who]);
    memory_disk_process_end(shell->disk);
}

#endif
