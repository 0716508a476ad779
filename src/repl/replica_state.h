/* The state of the replica core, which replica.c changes and replica_view.c shows. */
#ifndef EIR_REPL_REPLICA_STATE_H
#define EIR_REPL_REPLICA_STATE_H

#include "base/prng.h"
#include "repl/attempt_log.h"
#include "repl/replica.h"
#include "repl/resync.h"
#include "repl/stream.h"
#include "repl/transfer.h"

/* A replica that is asked to lead in our place (FAILOVER). */
enum hand_over {
    HAND_OVER_NONE,
    HAND_OVER_PLANNED, /* it has not heard of it: everything can be taken back */
    HAND_OVER_ASKED,   /* on the link at hand */
    HAND_OVER_UNKNOWN, /* a link broke behind the question: it may lead, or not */
};

struct replica {
    struct replica_options options;
    struct backlog *backlog; /* borrowed */
    struct prng prng;
    enum replica_state state;
    char *host; /* owned; NULL when idle */
    uint16_t port;
    bool asks_in_full;       /* no history worth continuing */
    bool has_diverged;       /* the data are not what id and offset say */
    bool is_version_refused; /* in the last handshake */
    bool is_draining;
    bool is_drained;
    bool has_synced;
    bool is_unchecked; /* see struct replica_view */
    enum hand_over hand_over;
    unsigned quick_tries;
    bool was_connected; /* by the link at hand */
    char error[512];    /* why the last try failed; empty once one has succeeded */
    struct attempt_log attempt_log;

    uint64_t link; /* 0: none */
    uint64_t links_so_far;
    struct output *output; /* borrowed while the link is up */
    struct buffer line;    /* an answer that is not yet whole */
    unsigned awaited;      /* handshake: bits 1 << enum handshake_step */

    char sync_id[REPL_ID_SIZE]; /* of the full sync under way */
    int64_t sync_offset;
    struct transfer transfer;
    struct buffer early; /* the stream that has come before the snapshot is loaded */
    bool is_loading;     /* REPL_LOAD_BEGIN was said, and neither END's answer nor ABORT came */

    struct unpacker *unpacker; /* owned while the link is up; the stream passes through it */
    struct stream stream;
    struct resync resync; /* after a divergence */
    struct resync reload; /* after a snapshot that could not be loaded */

    int64_t durable_offset;
    time_ms due_ms; /* WAITING: next try; afterwards: see whether to give the link up */
    time_ms silent_since_ms;
    time_ms drain_until_ms;
    time_ms beat_ms; /* next ACK, or newline while loading */
    time_ms settling_until_ms;
    time_ms last_io_ms;
    time_ms link_down_ms;
    time_ms connected_ms;
    time_ms transfer_last_ms;
};

#endif
