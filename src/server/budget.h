/* How the limit of open files is divided among its users.
 *
 * The kernel always hands out the lowest free descriptor. So nothing has to be counted: each kind
 * of connection has a ceiling on the numbers of its descriptors, and what lies above stays free for
 * the others, whichever thread has a socket and whatever phase it is in.
 *
 *   0                                CLIENT          CALLER          LINK          limit
 *   | clients, hops, and all others  | inbound bus   | outbound links | files, log  |
 */
#ifndef EIR_SERVER_BUDGET_H
#define EIR_SERVER_BUDGET_H

#include <stddef.h>

#define BUDGET_EACH_THREAD ((size_t)3) /* an I/O thread's descriptors: epoll, eventfd, io_uring */

enum budget_use {
    BUDGET_CLIENT, /* a client's connection, or one that this node opens on a client's behalf */
    BUDGET_CALLER, /* descriptors of connections accepted on the bus port */
    BUDGET_LINK,   /* opened by this node: to the bus, its primary, or the target of a migration */
    BUDGET_USE_COUNT
};

struct budget_needs {
    size_t maxclients;
    bool has_bus;
    size_t peer_count;
    size_t threads_to_start;
};

struct budget {
    size_t limit;
    /* For each purpose of file descriptors, the number below which its descriptors must stay. */
    size_t ceilings[BUDGET_USE_COUNT];
    /* The most rejected TLS clients kept open to finish the handshake and be sent their error. */
    size_t refused_max;
    /* A bus connection from an unknown peer is closed once this many newer such connections
     * exist. */
    size_t callers_max;
};

/* Returns the limit of open files to ask the system for. */
size_t budget_wanted(const struct budget_needs *needs);
struct budget budget_divide(const struct budget_needs *needs, size_t limit);

#endif
