/* The ports of a cluster: whether they are free, and the search of `up --port 0`. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/socket.h"
#include "os/terminal.h"

/* How long to wait for a port to become free. With io_uring, the kernel closes a process's
 * listening sockets only some time after the process has ended. */
#define PORT_TIMEOUT_MS 2000

/* `--port 0` allocates ports in blocks, so that `add` finds free ports after those of the existing
 * nodes. The blocks and their bus ports lie below 32768, where Linux's ephemeral ports begin: an
 * outgoing connection could otherwise take the port of a node that is down. Five blocks fill a
 * hundred ports, and the next two hundred are their proxy and sentinel ports. */
#define SEARCH_START 10000
/* The end of the range that is searched for free ports. It is below the usual bus ports: 16379, and
 * 17000 for `--cluster local up`. */
#define SEARCH_END      16000
#define BLOCK_SIZE      20
#define BLOCKS_IN_A_ROW (LOCAL_PLAIN_OFFSET / BLOCK_SIZE)
#define ROW_SIZE        (LOCAL_SENTINEL_OFFSET + LOCAL_PLAIN_OFFSET)
#define BLOCK_COUNT     ((SEARCH_END - SEARCH_START) / ROW_SIZE * BLOCKS_IN_A_ROW)

static struct socket_address address_of(int64_t port)
{
    return (struct socket_address){ .ip = LOCAL_HOST, .port = (uint16_t)port };
}

static int find_taken(const struct local_state *state, size_t first, size_t count,
                      bool minds_recent_use)
{
    for (int64_t index = (int64_t)first; index < (int64_t)(first + count); index++) {
        int64_t port = state->port + index;
        int64_t ports[] = { port, port + LOCAL_BUS_OFFSET,
                            local_state_has_plain_port(state) ? state->plain_port + index : 0,
                            state->is_standalone ? port + LOCAL_SENTINEL_OFFSET : 0,
                            state->http_port != 0 ? state->http_port + index : 0 };
        for (size_t i = 0; i < COUNT_OF(ports); i++) {
            struct socket_address address = address_of(ports[i]);
            if (ports[i] != 0 && !socket_is_free(&address, minds_recent_use)) return (int)ports[i];
        }
    }
    return 0;
}

int ports_find_taken(const struct local_state *state, size_t first, size_t count)
{
    return find_taken(state, first, count, false);
}

int ports_await(const struct local_state *state, size_t first, size_t count)
{
    for (time_ms deadline_ms = clock_now_ms() + PORT_TIMEOUT_MS;; terminal_pause(LOCAL_POLL_US)) {
        int port = ports_find_taken(state, first, count);
        if (port == 0 || clock_now_ms() >= deadline_ms || terminal_is_interrupted()) return port;
    }
}

void ports_release(struct local *local)
{
    for (size_t i = 0; i < local->reservation_count; i++) connect_close(local->reservations[i]);
    memory_free(local->reservations);
    local->reservations = NULL;
    local->reservation_count = 0;
}

/* Reserves ports against other runs of this tool, until the nodes listen. */
static bool reserve(struct local *local, int64_t port, size_t block_count)
{
    local->reservations = memory_alloc(block_count * sizeof(int));
    for (; local->reservation_count < block_count; local->reservation_count++) {
        struct socket_address address =
            address_of(port + (int64_t)local->reservation_count * BLOCK_SIZE);
        if (socket_reserve(&address, &local->reservations[local->reservation_count])) return false;
    }
    return true;
}

bool ports_choose(struct local *local, struct local_state *plan, size_t count)
{
    size_t block_count = (count + BLOCK_SIZE - 1) / BLOCK_SIZE;
    unsigned start = (unsigned)(clock_entropy() % BLOCK_COUNT);
    for (unsigned i = 0; i < 2 * BLOCK_COUNT && block_count <= BLOCK_COUNT; i++) {
        unsigned block = (start + i) % BLOCK_COUNT;
        int64_t port = SEARCH_START + block / BLOCKS_IN_A_ROW * ROW_SIZE +
                       block % BLOCKS_IN_A_ROW * BLOCK_SIZE;
        /* Test only the ports that derive from the candidate range. Ports that the user has set
         * explicitly are left out, because choosing another range would not change them. */
        struct local_state tried = { .port = port,
                                     .plain_port = port + LOCAL_PLAIN_OFFSET,
                                     .has_proxy = plan->has_proxy,
                                     .is_standalone = plan->is_standalone };
        /* The search for free ports makes two passes. The first skips ports that were in use a
         * moment ago: they may belong to a test that has just killed all its nodes, and will
         * restart them there. */
        if (reserve(local, port, block_count) &&
            find_taken(&tried, 0, block_count * BLOCK_SIZE, i < BLOCK_COUNT) == 0) {
            plan->port = port;
            return true;
        }
        ports_release(local);
    }
    return local_fail(local, "there are no free ports for %zu node%s between %d and %d", count,
                      plural(count), SEARCH_START, SEARCH_END);
}
