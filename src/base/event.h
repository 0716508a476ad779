/* Events: what has happened on a node, as a value with a kind and the facts that belong to it.
 *
 * The cores and the node's services emit events; node/core/events.c logs them and keeps the recent
 * ones. event_table.def gives each kind its log level and its sentence, so the log, CLUSTER EVENTS,
 * the crash report and the simulators show the same text. A reader that needs the facts rather than
 * the text reads the fields. (`struct cluster_event` and its like are the inputs of a core.) */
#ifndef EIR_BASE_EVENT_H
#define EIR_BASE_EVENT_H

#include "base/bytes.h"
#include "base/log.h"
#include "base/units.h"

enum event_kind {
#define EVENT(kind, level, sentence) kind,
#include "base/event_table.def"
#undef EVENT
    EVENT_KIND_COUNT
};

#define EVENT_ID_SIZE    40
#define EVENT_TEXT_MAX   512 /* the size limit of an event's texts; event_copy cuts longer ones */
#define EVENT_USER_MAX   128 /* the size limit of the user's name in an event's record */
#define EVENT_RANGES_MAX 8

/* A node as it was known when the event happened. Either the id or the address may be missing. */
struct event_node {
    /* The node id: EVENT_ID_SIZE characters without a terminator. NULL or empty: the id is
     * unknown. */
    const char *id;
    const char *host; /* the node's host; NULL or empty: unknown */
    uint16_t port;    /* the node's client port; 0: unknown */
    bool is_primary;
};

/* A set of slots has up to 8,192 ranges; an event keeps the first few, and the number of slots. */
struct event_slots {
    uint16_t count;
    uint16_t range_count;
    struct {
        uint16_t first, last;
    } ranges[EVENT_RANGES_MAX];
};

/* An event uses only the fields that its sentence in event_table.def names; the others are zero.
 * Texts are borrowed, except in a result of event_copy. */
struct event {
    enum event_kind kind;
    struct event_node node;  /* the node that the event is about; unset if that is this node */
    struct event_node other; /* a second node involved, such as the reporting or replaced node */
    struct event_slots slots;
    uint64_t epoch;
    uint64_t cluster_id;
    int64_t offset, other_offset; /* the replication offsets that the event reports */
    time_ms duration_ms;
    /* For EVENT_FAILOVER: how long the old primary had been silent when the failover began, which
     * was `duration_ms` ago. Negative if unknown. */
    time_ms silence_ms;
    int64_t count, total;
    const char *cause; /* why the event happened: a lower-case clause, or another node's error */
    /* What the event names: a job, a replication history, an option, or a client's address. */
    struct bytes name, other_name;
    /* Text that a client may have chosen, such as a channel or user name. Stored event records
     * leave it out. */
    struct bytes quote;
    struct bytes user;     /* the ACL user who has caused the event */
    bool is_cause_private; /* the event's `cause` may contain text supplied by a client */
};

/* Adds the range `first` to `last` to an event's slots. Ranges must be added in ascending order. */
void event_slots_add(struct event_slots *slots, unsigned first, unsigned last);

/* Copies an event with its texts into one block, which memory_free() frees. */
struct event *event_copy(const struct event *event);

enum log_level event_level(enum event_kind kind);
/* The sentence with the event's facts filled in, owned by the caller. It is one line of valid
 * UTF-8 whatever the texts hold: other bytes appear as \xHH. */
char *event_text(const struct event *event);
/* Like event_text, but fills the event's facts into a sentence that the caller gives. */
char *event_format(const struct event *event, const char *sentence);
/* Whether the text is one line of valid UTF-8 without control characters. */
bool event_text_is_plain(struct bytes text);

#endif
