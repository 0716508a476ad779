/* Balancing connections over the main thread and the I/O threads: a pure decision. */
#ifndef EIR_SERVER_IO_BALANCE_H
#define EIR_SERVER_IO_BALANCE_H

#include "base/units.h"

#define IO_BALANCE_PERIOD_MS 100

/* The load of one thread in the last period. The main thread has the index 0. */
struct io_load {
    unsigned busy_percent; /* the share of one CPU core that the thread has used */
    /* How many of the thread's connections sent something, and could be moved to another thread. */
    unsigned active_count;
};

struct io_balance {
    unsigned used_count; /* only I/O threads with an index below this may have connections */
    time_ms calm_ms;     /* for how long fewer I/O threads would have sufficed for the load */
};

/* How many active connections shall move between two threads in the next period; usually none. */
struct io_move {
    unsigned from, to, count;
};

/* Decides which connections move between threads. `loads` has at least `limit` entries. If
 * `used_count` falls, the connections of the threads beyond it are to return to the main thread. */
struct io_move io_balance_step(struct io_balance *balance, const struct io_load *loads,
                               unsigned limit, time_ms period_ms);

#endif
