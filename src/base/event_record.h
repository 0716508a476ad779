/* The record of an event (event.h): what a node keeps of it, and shows in CLUSTER EVENTS.
 *
 * A record is finished text, so it outlives the version that made it: a kind may be reworded or
 * unknown by the time it is read. It holds neither the event's `quote` nor what its cause quotes,
 * and so no key or argument. Only the field `user` names a user. */
#ifndef EIR_BASE_EVENT_RECORD_H
#define EIR_BASE_EVENT_RECORD_H

#include "base/event.h"

#define EVENT_RECORD_TEXT_MAX 1024 /* an event's text is truncated to this size */

/* The steps of a failover on the new primary, in Unix ms. A step that does not apply, or has not
 * happened yet, is 0. */
struct event_timeline {
    time_ms last_heard_ms; /* the last sign of life of the old primary */
    time_ms detected_ms;   /* when the old primary was marked FAIL, or a failover was requested */
    time_ms elected_ms;
    time_ms first_write_ms;
};

/* A record's texts are single lines of valid UTF-8, "" where they do not apply, and never NULL. */
struct event_record {
    uint64_t id; /* the event's number; it grows on each node, even across restarts; below 2^53 */
    time_ms wall_ms;
    enum log_level level; /* the event's log level: NOTICE or WARNING */
    uint64_t epoch;       /* the epoch that the event is about; 0: none */
    struct event_timeline timeline;
    const char *kind; /* the name of the event's row: "vote-refused" for EVENT_VOTE_REFUSED */
    const char *message;
    const char *cause;
    const char *node, *other; /* the event's nodes, each by id or, if unknown, as HOST:PORT */
    const char *slots;        /* slot ranges, as in "0-99,200"; ends with ",..." if truncated */
    /* At most EVENT_USER_MAX bytes. It is for administrators, so the status page leaves it out. */
    const char *user;
};

/* A new or copied record is one block that includes its texts: memory_free() frees it. */
struct event_record *event_record_create(const struct event *event, uint64_t id, time_ms wall_ms);
struct event_record *event_record_copy(const struct event_record *record);

/* Returns the record's log level as text: "notice" or "warning". */
const char *event_record_level(const struct event_record *record);

#endif
