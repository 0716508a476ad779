/* What a primary sends once a sync is done: commands, taken from the bytes one by one, with the
 * place of each known to the byte.
 *
 *   input:  | applied | a transaction, handed out command by command | not yet whole |
 *           ^ 0       ^ start           ^ at                         ^ scanned to    ^ size
 *
 * PING, SELECT, MULTI and EXEC are dealt with here. A transaction comes out only when its EXEC is
 * there, and counts as applied, as a whole, with it: so the offset never stands inside one. */
#ifndef EIR_REPL_STREAM_H
#define EIR_REPL_STREAM_H

#include "base/database_set.h"
#include "repl/backlog.h"
#include "repl/read_index.h"
#include "resp/request.h"
#include "resp/run.h"

/* A transaction is kept until its EXEC comes; a primary that never sends one must not fill us. */
#define STREAM_TRANSACTION_MAX (4 * GIB)

struct stream {
    struct backlog *backlog; /* borrowed: gets what is applied */
    struct buffer input;
    size_t input_told; /* of its capacity, to memory_waits */
    size_t start;      /* applied up to here */
    size_t at;         /* the next command */
    int db;            /* selected at `at` */
    int db_count;      /* that this node has; 0: any number */
    struct database_set lacked; /* others that it lacks, or must not take from this primary */
    bool lacks_db;              /* the primary has selected such a one: its writes are skipped */
    bool is_refused;   /* a command between `start` and `at`, or the one there: stream_refuse */
    bool is_foreign;   /* it comes from outside this node's cluster, so its epochs are not ours */
    /* On a standby's primary, the digest of its slots: the stream must name no others. Else 0. */
    uint64_t slots;
    struct read_index read_index;
    bool is_in_transaction;
    bool has_item;  /* `request` holds the command at `at` */
    size_t scan_at; /* looking for EXEC: behind the last whole command */
    struct request_parser parser;
    struct request_parser scan_parser;
    struct request request; /* points into itself: a stream must not be moved after its init */
    struct request_run run; /* empty unless it is being executed */
    bool refused_in_run[RUN_REQUESTS];
};

void stream_init(struct stream *stream, struct backlog *backlog);
void stream_fini(struct stream *stream);

/* Behind a sync: the stream goes on here, with this database selected. */
void stream_begin(struct stream *stream, int db);
void stream_feed(struct stream *stream, struct bytes bytes);
/* Forgets what was received and not applied. */
void stream_drop(struct stream *stream);
/* Received bytes that are not applied. */
size_t stream_pending(const struct stream *stream);

enum stream_item {
    STREAM_NONE,    /* nothing whole */
    STREAM_COMMAND, /* stream->request; say stream_done when it has run */
    STREAM_GETACK,  /* the primary asks for an ACK of what is applied now; then stream_done */
    STREAM_HEARTBEAT,   /* a pair_heartbeat, which also asks for an ACK; then stream_done */
    STREAM_OTHER_SLOTS, /* what follows was written under other slots, and must not be applied */
    STREAM_BROKEN,  /* not a stream: stream->request.error says why, or is NULL */
};
/* The same item again until stream_done. */
enum stream_item stream_next(struct stream *stream);
void stream_done(struct stream *stream);

/* The usual case, quickly: commands for the engine that stand together, outside a transaction.
 * False: none of the usual shape comes next, and stream_next knows what does. */
bool stream_take_run(struct stream *stream);
/* So many bytes of the run have been executed. */
void stream_ran(struct stream *stream, size_t size);

/* The command that is being executed, alone or in a run, was not applied; `name` is its first
 * argument as handed out. The history diverges before it (backlog_diverge), or before its
 * transaction, and that stays out of the AOF, which could not be loaded with it. */
void stream_refuse(struct stream *stream, struct bytes name);

#endif
