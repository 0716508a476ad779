/* A running server: one loop, one node, and the effects between them.
 *
 * A turn: wait; gather everything that is ready into inputs; one call of node_turn; perform its
 * effects in their order; send once per connection. Nothing else touches the node. */
#include "server/server.h"

#include "admin/admin.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/slabs.h"
#include "os/append.h"
#include "os/clock.h"
#include "os/disk.h"
#include "os/memory_limit.h"
#include "os/orphans.h"
#include "os/pages.h"
#include "os/process.h"
#include "os/yield.h"
#include "server/face.h"
#include "server/heartbeat_responder.h"
#include "server/internal.h"
#include "server/log_file.h"
#include "server/manager.h"
#include <signal.h>
#include <stdio.h>

/* A wait that ends this much late means that we were stopped, or the machine slept. */
#define GAP_MS 200

static struct node_clock server_read_clock(void)
{
    time_us wall_us = clock_wall_us();
    return (struct node_clock){ .now_ms = clock_now_ms(),
                                .wall_ms = wall_us / 1000,
                                .rest_us = wall_us % 1000 };
}

/* What of the configuration the shell carries out; all of it or, told as failed, none. */
static void server_apply(struct server *server, uint32_t areas)
{
    const struct config *config = node_config(server->node);
    uint32_t failed = 0;
    if (areas & CONFIG_AREA_DIRECTORY && process_change_directory(config->dir))
        failed = CONFIG_AREA_DIRECTORY;
    else if (areas & CONFIG_AREA_TLS && !encryption_configure(server))
        failed = CONFIG_AREA_TLS;
    else if (areas & CONFIG_AREA_LISTEN && !listeners_open(server))
        failed = CONFIG_AREA_LISTEN;
    else if (areas & CONFIG_AREA_HTTP && !listeners_open_http(server, false))
        failed = CONFIG_AREA_HTTP;
    else if (!face_show(server->face, config, server->face->role))
        failed = CONFIG_AREA_PROCESS;
    io_threads_configure(server); /* it cannot fail, and a rollback comes here again */
    descriptors_review(server);
    if (failed == 0) connections_end_unreachable(server);
    server_add_input(server, NODE_APPLIED)->count = failed;
}

static void server_perform(struct server *server, const struct node_effect *effect)
{
    switch (effect->type) {
    case NODE_SEND: connection_send(server, effect->connection); break;
    case NODE_CONNECT: connection_open(server, effect); break;
    case NODE_CLOSE: connection_close(server, effect->connection); break;
    case NODE_CLOSE_FLUSHED: connection_close_flushed(server, effect->connection); break;
    case NODE_END_OUTPUT: connection_end_output(server, effect->connection); break;
    case NODE_CLOSE_AT_EXIT: connection_close_at_exit(server, effect->connection); break;
    case NODE_WATCH_PATH: connection_watch_path(server, effect->connection); break;
    case NODE_HOLD: connection_hold(server, effect->connection, true); break;
    case NODE_UNHOLD: connection_hold(server, effect->connection, false); break;
    case NODE_PREFER: connection_prefer(server, effect->connection); break;
    case NODE_RESPOND: connection_to_responder(server, effect); break;
    case NODE_RESOLVE:
        resolver_ask(server->resolver, TOKEN_OF_NODE | effect->token, effect->host);
        break;
    case NODE_FREE: worker_submit(server->freeing, effect->garbage_free, effect->garbage); break;
    case NODE_TOUCH: worker_submit(server->touching, slabs_touch, effect->region); break;
    case NODE_RUN: worker_queues_submit(server->queues, effect->work); break;
    case NODE_APPLY: server_apply(server, (uint32_t)effect->count); break;
    case NODE_STALL: break; /* server_stall has done that */
    case NODE_EXIT:
        server->wants_exit = true;
        server->exit_code = effect->count;
        break;
    }
}

/* DEBUG SLEEP stands for a long command, so its time passes before the lease is checked. */
static void server_stall(struct server *server)
{
    for (size_t i = 0; i < server->effects.count; i++) {
        if (server->effects.items[i].type != NODE_STALL) continue;
        process_stall(server->effects.items[i].count);
        node_mark(server->node, "DEBUG SLEEP");
    }
}

static void server_add_resolved(struct server *server)
{
    /* One a turn: the answer is borrowed from the server. The wake-up repeats for the rest. */
    if (server->resolved.addresses != NULL) { /* a turn can have several wake-ups */
        loop_wake(server->loop);
        return;
    }
    struct resolved resolved;
    if (!resolver_take(server->resolver, &resolved)) return;
    loop_wake(server->loop);
    if (!(resolved.token & TOKEN_OF_NODE)) {
        connection_resolved(server, &resolved);
        return;
    }
    if (resolved.count == 0) resolved_say_unknown(server, &resolved);
    /* Nodes that all begin with the same few of a seed's addresses might never meet the rest. */
    resolved_shuffle(&resolved, clock_entropy());
    server->resolved = resolved;
    struct node_input *input = server_add_input(server, NODE_RESOLVED);
    input->token = (uint32_t)resolved.token;
    input->count = resolved.count;
    input->has_failed = resolved.has_failed;
    input->addresses = (const char(*)[46])resolved.addresses;
}

static void server_add_ran(struct server *server)
{
    for (struct node_job *job; (job = worker_queues_take(server->queues)) != NULL;)
        server_add_input(server, NODE_RAN)->work = job;
}

static void server_add_signal(struct server *server, int signal)
{
    struct node_input *input = server_add_input(server, NODE_SIGNAL);
    input->count = signal == SIGINT ? NODE_INTERRUPT : NODE_TERMINATE;
}

static void server_add_event(struct server *server, const struct loop_event *event)
{
    switch (event->type) {
    case LOOP_ACCEPTED: connection_accepted(server, event); break;
    case LOOP_SIGNALLED:
        if (event->count == SIGCHLD)
            process_bury_strangers();
        else
            server_add_signal(server, (int)event->count);
        break;
    case LOOP_WOKEN:
        server_add_resolved(server);
        server_add_ran(server);
        break;
    case LOOP_CONNECTED:
    case LOOP_RECEIVED:
    case LOOP_SENT:
    case LOOP_ENDED:
    case LOOP_CLOSED:
        if (TAG_IS_LISTENER(event->tag))
            listener_lost(server, event);
        else if (event->tag == TAG_LINGERING)
            lingering_event(server, event);
        else
            connection_event(server, event);
        break;
    }
}

static int server_wait_ms(struct server *server)
{
    bool is_ending = server->is_ending;
    server->is_ending = false;
    /* Inputs that arose while effects were performed do not wait. */
    if (is_ending || server->input_count > 0 || node_is_busy(server->node)) return 0;
    time_ms deadline_ms = node_deadline(server->node);
    /* The clock of before the sends: late by what they took, which is well below a deadline's
     * grain, and a clock call less a turn. */
    time_ms now_ms = server->clock.now_ms;
    if (deadline_ms <= now_ms) return 0;
    return (int)MIN(deadline_ms - now_ms, 1000);
}

static void server_check_gap(struct server *server, time_ms before_ms, int wait_ms)
{
    time_ms late_ms = server->clock.now_ms - before_ms - wait_ms;
    if (late_ms < GAP_MS) return;
    /* It must be the first input of the turn: what follows may depend on it. */
    server_add_input(server, NODE_GAP);
    memmove(server->inputs + 1, server->inputs,
            (server->input_count - 1) * sizeof(struct node_input));
    server->inputs[0] = (struct node_input){ .type = NODE_GAP, .count = (size_t)late_ms };
}

/* The wait has sent the replies. With a snapshot's thread on another core, the kernel wakes their
 * readers on ours, where they would stand until its next tick. But a lone request is answered
 * first: that is quicker than whatever would run in its place. */
static void give_way_to_readers(const struct loop_event *events, size_t count)
{
    size_t requests = 0;
    for (size_t i = 0; i < count; i++) requests += events[i].type == LOOP_RECEIVED;
    if (requests != 1) thread_yield();
}

static void server_turn(struct server *server)
{
    struct loop_event events[EVENTS_A_TURN];
    int wait_ms = server_wait_ms(server);
    if (server->io != NULL) wait_ms = io_threads_before_wait(server, wait_ms);
    time_ms before_ms = server->clock.now_ms;
    crash_report_delays(server, false);
    size_t count = loop_wait(server->loop, wait_ms, events, EVENTS_A_TURN);
    if (node_makes_snapshots(server->node)) give_way_to_readers(events, count);
    crash_report_delays(server, true);
    server->clock = server_read_clock();
    server_check_gap(server, before_ms, wait_ms);
    for (size_t i = 0; i < count; i++) server_add_event(server, &events[i]);
    if (server->io != NULL) io_threads_before_turn(server);
    if (server->encryption.is_used) encryption_before_turn(server);

    node_turn(server->node, server->clock, server->inputs, server->input_count, &server->effects);
    server->input_count = 0;
    server->names_used = 0;
    if (server->resolved.addresses != NULL) resolved_fini(&server->resolved);
    server_stall(server);
    server->clock.now_ms = clock_now_ms();
    node_before_send(server->node, server->clock, &server->effects);
    listeners_follow_node(server); /* before the events go out, on which clients connect */
    for (size_t i = 0; i < server->effects.count; i++)
        server_perform(server, &server->effects.items[i]);
    node_effects_clear(&server->effects);
    connections_end_cut_hops(server);
    if (server->encryption.is_used) encryption_after_turn(server);
    if (server->io != NULL) io_threads_after_turn(server);
    if (server->lingering.size > 0) lingering_close_overdue(server);
    descriptors_after_turn(server);
    if (server->pages != NULL) pages_turn(server->pages, server->node, server->clock.now_ms);
    node_turn_done(server->node);

    enum face_role role = node_role_letter(server->node) == 'S' ? FACE_REPLICA : FACE_PRIMARY;
    if (role != server->face->role) (void)face_show(server->face, node_config(server->node), role);

    if (node_needs_patience(server->node) && !server->wants_exit)
        manager_ask_patience(server->manager, server->node, server->clock.now_ms,
                             &server->patience_asked_ms);
    /* A node that refused its snapshot loads nothing either, and is about to end. */
    if (!server->was_ready && !server->wants_exit && node_is_ready(server->node)) {
        server->was_ready = true;
        const struct config *config = node_config(server->node);
        if (config->port > 0) log_notice("Ready to accept connections tcp");
        if (config->unixsocket[0] != 0) log_notice("Ready to accept connections unix");
        if (config->tls_port > 0) log_notice("Ready to accept connections tls");
        log_file_end_start(server->log_file);
        manager_tell_ready(server->manager);
    }
}

static void server_wake(void *context)
{
    struct server *server = context;
    loop_wake(server->loop);
}

static void server_measure(struct node_measures *measures)
{
    measures->resident_bytes = process_resident();
    clock_cpu(false, &measures->cpu_user_us, &measures->cpu_system_us);
    clock_cpu(true, &measures->cpu_user_children_us, &measures->cpu_system_children_us);
    clock_cpu_of_caller(&measures->cpu_user_main_us, &measures->cpu_system_main_us);
}

/* In the middle of a turn, or before the first. */
static void server_on_progress(void *shell)
{
    struct server *server = shell;
    manager_ask_patience(server->manager, server->node, clock_now_ms(), &server->patience_asked_ms);
}

static bool server_create_node(struct server *server, struct config *config)
{
    process_executable(server->executable, sizeof(server->executable));
    process_system(server->system, sizeof(server->system));
    size_t installed = process_memory_total();
    size_t memory_total = memory_limit("", installed);
    struct node_options options = {
        .measure = server_measure,
        .raise_files = process_raise_file_limit,
        .wait_us = process_wait,
        .yield = thread_yield,
        .on_progress = server_on_progress,
        .shell = server,
        .rows = admin_rows,
        .system = server->system,
        .has_own_libraries = true,
        .loop = loop_backend_name(server->loop),
        .manager = manager_name(server->manager),
        .config = config,
        .disk = server->disk,
        .seed = clock_entropy(),
        .entropy = clock_entropy,
        .ticks = clock_ticks,
        .boot_id = process_boot_id(),
        .process_id = process_id(),
        .certificates = &server->encryption.keyring.shown,
        .io_stats = &server->io_stats,
        .executable = server->executable,
        .config_path = config->file,
        .memory_total = memory_total,
        .saves_events = true,
        .is_contained = memory_total < installed,
    };
    char why[256];
    server->clock = server_read_clock();
    enum err err = node_create(&options, server->clock, &server->node, why);
    if (err) log_warning("%s", why);
    return err == ERR_NONE;
}

static enum loop_choice loop_choice_of(enum config_loop word)
{
    switch (word) {
    case CONFIG_LOOP_EPOLL: return LOOP_EPOLL;
    case CONFIG_LOOP_URING: return LOOP_URING;
    case CONFIG_LOOP_AUTO: break;
    }
    return LOOP_AUTO;
}

static void report_loop(const struct loop *loop, enum config_loop word)
{
    const char *name = loop_backend_name(loop);
    const char *why = loop_why_epoll(loop);
    if (why[0] == 0)
        log_notice("Event loop: %s", name);
    else if (word == CONFIG_LOOP_URING)
        log_warning("Event loop: %s, because io_uring is unavailable (%s)", name, why);
    else
        log_notice("Event loop: %s (%s)", name, why);
}

/* Before the first key: regions that exist already stay as they are. */
static void settle_pages(const struct config *config)
{
    enum pages_policy policy = pages_policy();
    slabs_use_discard(pages_discard);
    if (config->large_pages) memory_use_pages(pages_resize);
    const char *what = "yes";
    if (!config->large_pages)
        what = "no (as configured)";
    else if (policy == PAGES_NEVER)
        what = "no (not available on this system)";
    else if (!memory_use_large_pages(pages_advise))
        what = "no (this build uses the C library's allocator)";
    log_notice("Large pages for keys: %s", what);
    if (!config->disable_thp || policy != PAGES_UNASKED) return;
    if (!config->large_pages)
        pages_refuse_all();
    else if (!pages_refuse_unasked())
        log_notice("Option disable-thp has no effect: this kernel cannot limit transparent huge "
                   "pages to those that large-pages requests");
}

/* The loop and the threads that every server has. */
static bool server_start_threads(struct server *server, const struct config *config)
{
    static const int signals[] = { SIGTERM, SIGINT, SIGCHLD };
    server->loop = loop_try_create(loop_choice_of(config->loop_backend));
    enum err err = ERR_NO_FILES;
    if (server->loop != NULL) err = loop_signals(server->loop, signals, COUNT_OF(signals));
    if (err) {
        log_warning("Failed to create the event loop: %s. Exiting.", err_text(err));
        return false;
    }
    report_loop(server->loop, config->loop_backend);
    server->freeing = worker_try_create("eir-free");
    server->touching = worker_try_create("eir-touch");
    if (server->touching != NULL && server->may_change_priority)
        worker_submit(server->touching, worker_lower_priority, NULL);
    server->resolver = resolver_create(server_wake, server);
    if (server->freeing != NULL && server->touching != NULL && server->resolver != NULL)
        return true;
    log_warning("Failed to start a thread: check the limits on threads and memory. Exiting.");
    return false;
}

static bool server_open(struct server *server, struct config *config)
{
    process_prepare_signals();
    server->may_change_priority = worker_may_change_priority();
    crash_report_begin(server);
    settle_pages(config);
    memory_use_background_thread(config->jemalloc_bg_thread); /* after signals: it inherits them */
    if (!descriptors_init(server, config) || !server_start_threads(server, config)) {
        config_destroy(config); /* no node has adopted it */
        return false;
    }
    server->disk = os_disk_create();
    server->queues = worker_queues_create(server);
    encryption_init(server);
    node_effects_init(&server->effects);
    orphans_remove();
    if (!server_create_node(server, config)) return false;
    log_file_set_node(server->log_file, server->node);
    (void)face_show(server->face, node_config(server->node), FACE_PRIMARY);
    io_threads_configure(server);
    descriptors_review(server);
    if (!encryption_configure(server)) {
        log_warning("Failed to configure TLS, for the reason above. Exiting.");
        return false;
    }
    if (!listeners_open(server) || !listeners_open_http(server, true)) return false;
    listeners_follow_node(server); /* the first turn may be long */
    bool is_reached = false;
    for (size_t i = 0; i < server->listener_count; i++)
        is_reached |= server->listeners[i].purpose != FOR_BUS;
    if (!is_reached) log_warning("Configured to not listen anywhere, exiting.");
    return is_reached;
}

static void server_close(struct server *server)
{
    pages_destroy(server->pages);
    heartbeat_responder_destroy(server->responder);
    io_threads_destroy(server);
    /* Listeners last, the bus listener last of all (see listeners_close). */
    for (size_t i = 0; i < server->connection_capacity; i++)
        if (server->connections[i].number != 0)
            connection_close(server, server->connections[i].number);
    encryption_fini(server);
    worker_queues_destroy(server->queues); /* before the node: jobs borrow from it */
    log_file_set_node(server->log_file, NULL);
    struct node *node = server->node;
    server->node = NULL; /* first: a crash from here on is reported without it */
    if (node != NULL) node_destroy(node);
    node_effects_fini(&server->effects);
    worker_destroy(server->freeing);
    worker_destroy(server->touching);
    resolver_destroy(server->resolver);
    resolved_fini(&server->resolved);
    listeners_close(server);
    if (server->loop != NULL) loop_destroy(server->loop);
    os_disk_destroy(server->disk);
    descriptors_fini(server);
    buffer_fini(&server->lingering);
    memory_free(server->connections);
    memory_free(server->inputs);
}

int server_run(struct config *config, struct log_file *log_file, struct face *face)
{
    struct server *server = memory_alloc_zero(sizeof(*server));
    server->log_file = log_file;
    server->face = face;
    server->manager = manager_of(config);
    bool is_open = server_open(server, config);
    server->exit_code = 1;
    if (is_open) {
        log_notice("Server initialized");
        if (!node_is_ready(server->node))
            server_on_progress(server); /* the first read may be slow */
        while (!server->wants_exit) server_turn(server);
        manager_tell_end(server->manager);
        const struct config *at_end = node_config(server->node);
        if (at_end->unixsocket[0] != 0) os_remove_file(at_end->unixsocket);
    }
    int code = server->exit_code;
    server_close(server);
    crash_watch_end();
    memory_free(server);
    return code;
}
