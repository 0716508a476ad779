/* Where reads run, and why a replica sends them back (node/proxy/read_index.c). */
#ifndef EIR_NODE_CORE_READ_COUNTS_H
#define EIR_NODE_CORE_READ_COUNTS_H

#include <stdint.h>

enum read_return {
    RETURN_NONE,
    RETURN_BEHIND,
    RETURN_DECLINED,
    RETURN_LINK,
    RETURN_SLOTS,
    RETURN_STATE,
    RETURN_INDEX,
    READ_RETURN_COUNT
};

struct read_counts {
    uint64_t sent, repeated; /* by this node to replicas; and of those, to the primary after all */
    uint64_t keys_served, queries_served;
    uint64_t returned[READ_RETURN_COUNT]; /* at RETURN_NONE: all of them */
    enum read_return last_return;
    uint64_t confirmations; /* by this primary */
};

struct read_return_row {
    const char *name; /* in INFO and /metrics */
    const char *text; /* a clause in lower case */
};

static inline struct read_return_row read_return_row(enum read_return reason)
{
    static const struct read_return_row rows[READ_RETURN_COUNT] = {
        [RETURN_NONE] = { "", "" },
        [RETURN_BEHIND] = { "behind", "the primary's confirmation is late" },
        [RETURN_DECLINED] = { "declined", "the primary declines to confirm" },
        [RETURN_LINK] = { "link", "the replica does not get the primary's writes" },
        [RETURN_SLOTS] = { "slots", "slots are moving" },
        [RETURN_STATE] = { "state", "the replica's state, users or options forbid it" },
        [RETURN_INDEX] = { "index", "the replica's index is not ready" },
    };
    return rows[reason];
}

#endif
