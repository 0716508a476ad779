/* Which replies tell of writes that are not safe yet.
 *
 * While this is switched on, writes are numbered, and the folders above say up to which number they
 * are safe: on the disk today, and with replicas too if somebody wants that. A request that writes,
 * or looks at a key whose last write is not safe, runs as always and its reply goes into the output
 * as always; the session only remembers where it stands there. Holding it back is for the node.
 *
 * With UNCOMMITTED_WRITES no keys are remembered, readers go free, and plain requests stay plain.
 */
#ifndef EIR_ENGINE_WAIT_UNCOMMITTED_H
#define EIR_ENGINE_WAIT_UNCOMMITTED_H

#include "engine/session.h"

struct call;

enum uncommitted_tracking { UNCOMMITTED_NOTHING, UNCOMMITTED_WRITES, UNCOMMITTED_READS_AND_WRITES };

/* Or several in a row, of one turn. */
struct uncommitted_reply {
    uint64_t from, to; /* in all the output that the session ever had */
    uint64_t write;    /* the last one that it tells of */
    time_ms since_ms;
    uint64_t turn;
    uint32_t count;
};

static inline uint64_t session_output_end(const struct session *session)
{
    return session->bytes_out - session->sent_suspended + session->output.size;
}

/* Replies that are unsafe stay so when it is switched off. */
void engine_track_uncommitted(struct engine *engine, enum uncommitted_tracking tracking);
/* The number of the last write; with `of_whole_requests`, of the last one whose request is over. */
uint64_t engine_last_write(const struct engine *engine, bool of_whole_requests);
void engine_writes_are_safe(struct engine *engine, uint64_t write);
uint64_t engine_safe_write(const struct engine *engine);

/* The first of its replies that is still unsafe, or NULL. */
const struct uncommitted_reply *session_first_uncommitted(const struct engine *engine,
                                                          struct session *session);
/* When that reply was written; TIME_NEVER: there is none. */
time_ms session_uncommitted_since_ms(const struct engine *engine, const struct session *session);
/* Each unsafe reply becomes this error. All output before the first one must be sent. */
void session_fail_uncommitted(struct engine *engine, struct session *session, const char *error);

/* ---- for the engine ---- */

struct uncommitted *uncommitted_create(void);
void uncommitted_destroy(struct uncommitted *uncommitted);
/* These two while OBSERVER_UNCOMMITTED is set. */
void uncommitted_note_call(struct engine *engine, const struct call *call, struct session *caller);
void uncommitted_note_evicted(struct engine *engine, struct bytes key);
/* Behind every call of a row that writes. */
void uncommitted_note_write(struct engine *engine, const struct call *call, struct session *caller);
/* A request with `uncommitted_write` is over; its reply began at `from`. */
void uncommitted_note_reply(struct engine *engine, struct session *session, uint64_t from);

#endif
