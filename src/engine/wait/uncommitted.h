/* Which replies tell of writes that are not safe yet.
 *
 * While this is switched on, writes are numbered, and the folders above say up to which number they
 * are safe: on the disk today, and with replicas too if somebody wants that. A request that writes,
 * or looks at a key whose last write is not safe, runs as always and its reply goes into the output
 * as always; the session only remembers where it stands there. Holding it back is for the node.
 *
 * With UNSAFE_WRITES no keys are remembered, readers go free, and plain requests stay plain. */
#ifndef EIR_ENGINE_WAIT_UNCOMMITTED_H
#define EIR_ENGINE_WAIT_UNCOMMITTED_H

#include "engine/session.h"

struct call;

enum unsafe_tracking { UNSAFE_NOTHING, UNSAFE_WRITES, UNSAFE_READS_AND_WRITES };

/* Or several in a row, of one turn. */
struct unsafe_reply {
    uint64_t from, to; /* in all the output that the session ever had */
    uint64_t write;    /* the last one that it tells of */
    time_ms since_ms;
    uint64_t turn;
    uint32_t count;
};

static inline uint64_t session_output_end(const struct session *session)
{
    return session->bytes_out - session->sent_midway + session->output.size;
}

/* Replies that are unsafe stay so when it is switched off. */
void engine_track_unsafe(struct engine *engine, enum unsafe_tracking tracking);
/* The number of the last write; with `of_whole_requests`, of the last one whose request is over. */
uint64_t engine_last_write(const struct engine *engine, bool of_whole_requests);
void engine_writes_are_safe(struct engine *engine, uint64_t write);
uint64_t engine_safe_write(const struct engine *engine);

/* The first of its replies that is still unsafe, or NULL. */
const struct unsafe_reply *session_first_unsafe(const struct engine *engine,
                                                struct session *session);
/* Each unsafe reply becomes this error. All output before the first one must be sent. */
void session_fail_unsafe(struct engine *engine, struct session *session, const char *error);

/* ---- for the engine ---- */

struct unsafe *unsafe_create(void);
void unsafe_destroy(struct unsafe *unsafe);
/* These two while OBSERVER_UNSAFE is set. */
void unsafe_note_call(struct engine *engine, const struct call *call, struct session *caller);
void unsafe_note_evicted(struct engine *engine, struct bytes key);
/* Behind every call of a row that writes. */
void unsafe_note_write(struct engine *engine, const struct call *call, struct session *caller);
/* A request with `unsafe_write` is over; its reply began at `from`. */
void unsafe_note_reply(struct engine *engine, struct session *session, uint64_t from);

#endif
