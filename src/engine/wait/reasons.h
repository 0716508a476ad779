/* Wait reasons: every cause for which a client's request is delayed, as a row in one table.
 *
 * To add a reason, add a value here and a row in reasons.c, and call wait_set and wait_lift
 * (waits.h) from the service that owns it. CLIENT LIST, INFO and /metrics derive from the row. */
#ifndef EIR_ENGINE_WAIT_REASONS_H
#define EIR_ENGINE_WAIT_REASONS_H

#include <stdint.h>

/* The wait reasons, in the order in which a request is checked against them. */
enum wait_reason {
    WAIT_NONE,
    WAIT_SCRIPT,
    WAIT_END_OF_TURN,
    WAIT_QUIESCE,
    WAIT_KEY_MIGRATION,
    WAIT_SLOT_THROTTLE,
    WAIT_SLOT_HANDOVER,
    WAIT_SLOT_UNDECIDED,
    WAIT_ASK_BARRIER,
    WAIT_LEASE,
    WAIT_VOTERS,
    WAIT_AOF_BACKLOG,
    WAIT_SNAPSHOT_BACKLOG,
    WAIT_SHUTDOWN,
    WAIT_FAILOVER,
    WAIT_CLIENT_PAUSE,
    WAIT_BACKUP_CUT,
    WAIT_INDEXING,
    WAIT_COPIES,
    WAIT_BARRIER,
    /* The reasons above delay a command's start. Those below block a command that has started. */
    WAIT_PROXY,
    WAIT_READ_INDEX,
    WAIT_KEYS,
    WAIT_ACKS,
    WAIT_DEFERRED_REPLY,
    WAIT_REASON_COUNT
};

/* A value of `stops` that makes every command wait, including those that have no flag. */
#define STOPS_ALL UINT32_MAX

/* What a wait reason pauses besides clients' requests. Each level includes the one before it. */
enum wait_pause {
    PAUSES_NOTHING,
    /* Pauses expiry, eviction, the import of keys, and the deletion of migrated keys. */
    PAUSES_DATA,
    PAUSES_STREAM, /* also pauses the replication stream, including its PINGs */
};

/* What happens to waiting requests at the deadline of their wait reason. */
enum wait_timeout {
    TIMEOUT_LIFTS,  /* the wait reason is lifted at its deadline, and the waiting requests run */
    TIMEOUT_ADMITS, /* waiting requests run, but the wait reason stays until its owner lifts it */
    TIMEOUT_FAILS,  /* waiting requests get the wait reason's error until the reason is lifted */
};

struct wait_row {
    /* The wait reason's name in CLIENT LIST, INFO and /metrics. It never changes once released. */
    const char *name;
    const char *summary; /* explains the wait reason to operators, in one sentence */
    /* The command flags that this wait reason blocks: while it is set, such commands leave the fast
     * path and wait. CMD_WRITE also covers scripts and transactions that may write. */
    uint32_t stops;
    /* The name of the function that decides whether a request waits, if that depends on its keys or
     * slot. If NULL, every command with one of the flags in `stops` waits, unless it gets a
     * redirect or an error. */
    const char *decided_by;
    enum wait_pause pauses;
    enum wait_timeout timeout;
    const char *error; /* the reply to requests whose wait times out (TIMEOUT_FAILS) */
};

const struct wait_row *wait_row(enum wait_reason reason);

#endif
