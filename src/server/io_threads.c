/* The I/O threads in an iteration of the main loop: their reports come in before the turn, like the
 * loop's own events, and their orders go out after it. */
#include "server/internal.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/cpu_limit.h"
#include "os/process.h"

/* The input from all I/O threads in one iteration is bounded, as the main loop bounds its own
 * input. */
#define INPUT_BYTES_MAX (2 * MIB)
/* Each message from an I/O thread counts for this many bytes plus its data against the input limit
 * of one iteration. So that limit also bounds the number of messages. */
#define REPORT_BYTES_EACH 512
/* The process aborts when an I/O thread hangs for this long, so that a replica takes over. The hang
 * alone would cause no failover, because another thread still answers the heartbeats. */
#define STALLED_MS_MAX 30000

/* Returns how many threads the limit of open files allows, after setting aside the descriptors that
 * clients and the node's own files may need. */
static size_t count_by_files(const struct config *config)
{
    size_t taken = (size_t)config->maxclients + NODE_FILES_RESERVED;
    size_t limit = process_raise_file_limit(taken + BUDGET_EACH_THREAD * NODE_IO_THREADS_MAX);
    return 1 + (limit - MIN(limit, taken)) / BUDGET_EACH_THREAD;
}

/* Returns how many threads to use for io-threads. With more threads than the cores or the CPU quota
 * allow, the whole process would be throttled, including the thread that answers heartbeats. */
static unsigned find_limit(const struct config *config)
{
    size_t asked = (size_t)config->io_threads;
    const struct {
        size_t count;
        const char *why;
    } bounds[] = {
        { NODE_IO_THREADS_MAX, "the most that Eir uses" },
        { config->io_threads_always_active ? asked : cpu_limit(""),
          "the number of CPUs that this process may use" },
        { count_by_files(config),
          "for lack of file descriptors: increase 'ulimit -n', or lower maxclients" },
    };
    size_t least = 0;
    for (size_t i = 1; i < COUNT_OF(bounds); i++)
        if (bounds[i].count < bounds[least].count) least = i;
    if (asked <= bounds[least].count) return (unsigned)asked;
    log_notice("io-threads %zu is lowered to %zu, %s", asked, bounds[least].count,
               bounds[least].why);
    return (unsigned)bounds[least].count;
}

void io_threads_configure(struct server *server)
{
    const struct config *config = node_config(server->node);
    if (server->io == NULL && config->io_threads == 1) return;
    if (server->io == NULL) {
        server->io = memory_alloc_zero(sizeof(*server->io));
        server->io->started_count = server->io->balance.used_count = 1;
        server->io->period_start_ms = server->clock.now_ms;
        server->io->peers[0].cpu_ns = clock_cpu_of_thread(pthread_self());
    }
    struct io_threads *io = server->io;
    if (io->asked_count == config->io_threads &&
        io->is_always_active == config->io_threads_always_active)
        return;
    io->asked_count = config->io_threads;
    io->is_always_active = config->io_threads_always_active;
    io->limit = server->io_stats.thread_count = find_limit(config);
    io->move.count = 0;
    if (io->is_always_active || io->balance.used_count > io->limit)
        io->balance.used_count = io->limit;
    io_moves_recall_unused(server);
}

void io_threads_destroy(struct server *server)
{
    struct io_threads *io = server->io;
    if (io == NULL) return;
    for (size_t i = 0; i < server->connection_capacity; i++)
        if (server->connections[i].thread != 0) io_connection_gone(server, &server->connections[i]);
    for (unsigned i = 1; i < io->started_count; i++) {
        io_thread_destroy(io->peers[i].thread);
        buffer_fini(&io->peers[i].overflow);
    }
    buffer_fini(&io->leaving);
    memory_free(io);
    server->io = NULL;
}

int io_threads_before_wait(struct server *server, int wait_ms)
{
    struct io_threads *io = server->io;
    if (io->leaving.size > 0) wait_ms = MIN(wait_ms, 1);
    for (unsigned i = 1; i < io->started_count && wait_ms > 0; i++) {
        /* While the queue to an I/O thread is full, wake up every millisecond to retry. The thread
         * may take messages, such as IO_CLOSE, without sending anything back that would wake the
         * main thread. */
        if (io->peers[i].overflow.size > 0) wait_ms = 1;
        if (!io_queue_may_sleep(io->peers[i].reports)) wait_ms = 0;
    }
    return wait_ms;
}

/* ---- reports ---- */

static void take_report(struct server *server, struct connection *connection,
                        const struct io_message *report)
{
    struct loop_event event = { .handle = LOOP_HANDLE_NONE, .tag = connection->number };
    switch ((enum io_message_type)report->type) {
    case IO_RECEIVED:
        event.type = LOOP_RECEIVED;
        event.bytes = io_message_bytes(report);
        connection->received_in = server->io->iteration;
        server->io_stats.reads++;
        break;
    case IO_SENT:
        event.type = LOOP_SENT;
        event.count = report->value;
        server->io_stats.writes++;
        break;
    case IO_ENDED: event.type = LOOP_ENDED; break;
    case IO_CLOSED:
        event.type = LOOP_CLOSED;
        event.cause = (enum err)report->value;
        io_connection_gone(server, connection);
        break;
    case IO_TLS_ENDED:
        connection->has_said_goodbye = report->value != 0;
        number_list_add(&server->encryption.ending, connection->number);
        return;
    /* The TLS layer has produced protocol output by itself. That is rare, so the connection returns
     * to the main thread to send it. */
    case IO_TLS_WROTE:
        connection->must_return = true;
        io_order_send(server, connection);
        return;
    default: ensure_unreachable();
    }
    connection_event(server, &event);
}

/* Takes the reports of one I/O thread, and returns what is left of `budget`, in bytes. */
static ptrdiff_t take_reports(struct server *server, struct io_peer *peer, ptrdiff_t budget)
{
    (void)io_queue_look(peer->reports);
    for (const struct io_message *report; budget > 0 && (report = io_queue_peek(peer->reports));) {
        struct connection *connection = connection_find(server, report->connection);
        /* As in the main loop, the end of a connection is reported one turn after its last bytes,
         * so that their requests still run. */
        bool is_end = report->type == IO_ENDED || report->type == IO_CLOSED;
        if (is_end && connection != NULL && connection->received_in == server->io->iteration) break;
        if (report->type == IO_RETURNED)
            io_moves_on_return(server, connection, io_socket_of(report));
        else if (connection != NULL)
            take_report(server, connection, report);
        budget -= REPORT_BYTES_EACH + report->size;
        io_queue_pop(peer->reports);
    }
    return budget;
}

/* Checks for stalled I/O threads. Only time in which the main thread runs counts towards a stall,
 * because the whole process may have been stopped. */
static void check_stalls(struct server *server)
{
    struct io_threads *io = server->io;
    time_ms passed_ms = server->clock.now_ms - io->period_start_ms;
    if (passed_ms < IO_BALANCE_PERIOD_MS) return;
    for (unsigned i = 1; i < io->started_count; i++) {
        struct io_peer *peer = &io->peers[i];
        bool is_stalled = io_queue_is_stalled(peer->orders);
        peer->stalled_ms = is_stalled ? peer->stalled_ms + MIN(passed_ms, 1000) : 0;
        if (peer->stalled_ms >= STALLED_MS_MAX)
            log_warning("I/O thread %u has not run for %d seconds, and its clients hang. Aborting",
                        i, STALLED_MS_MAX / 1000);
        ensure(peer->stalled_ms < STALLED_MS_MAX);
    }
}

void io_threads_before_turn(struct server *server)
{
    struct io_threads *io = server->io;
    io->iteration++;
    unsigned count = io->started_count - 1;
    ptrdiff_t budget = INPUT_BYTES_MAX;
    bool is_active = false;
    for (unsigned i = 0; i < count; i++) {
        struct io_peer *peer =
            &io->peers[1 + (io->iteration + i) % count]; /* rotate which thread is read first */
        budget = take_reports(server, peer, budget);
        is_active |= peer->connection_count > 0;
    }
    server->io_stats.is_active = is_active;
    check_stalls(server);
    io_moves_before_turn(server);
}

void io_threads_after_turn(struct server *server)
{
    struct io_threads *io = server->io;
    for (unsigned i = 1; i < io->started_count; i++) {
        struct io_peer *peer = &io->peers[i];
        io_queue_release(peer->reports);
        if (peer->overflow.size > 0) io_orders_retry(server, peer);
        if (!io_queue_has_unpublished(peer->orders)) continue;
        /* Submit the main thread's sends first, because a write must go to the replicas before its
         * reply goes to the client. With io_uring those sends are only queued so far, and an I/O
         * thread could send the reply ahead of them. */
        loop_flush(server->loop);
        io_queue_publish(peer->orders);
    }
}
