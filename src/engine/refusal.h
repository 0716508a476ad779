/* Admission of a command: the error, redirect or wait that applies to it. Internal to the
 * engine. */
#ifndef EIR_ENGINE_REFUSAL_H
#define EIR_ENGINE_REFUSAL_H

#include "engine/call.h"

struct permit;

struct refusal {
    enum wait_reason wait; /* why the request must wait and be retried, if it gets no error */
    time_ms until_ms;
    int32_t slot;
    bool is_crossing; /* the keys are in several slots */
    bool is_redirect; /* the error is a redirect: it is sent unchanged, even for EXEC */
    char text[512];   /* the complete error reply; empty: the request may run */
};
void refusal_find(struct engine *engine, const struct call *call, struct refusal *refusal);
/* The slot that a request names, and whether its keys may be touched here. */
struct slot_keys {
    int32_t slot; /* the slot of the request's keys; -1: the request has no keys */
    uint32_t count;
    bool is_crossing;
    bool is_pinned;   /* the request uses a pinned database, whose keys are all in one slot */
    bool has_channel; /* the request names a shard channel; it hashes even in a pinned database */
    bool is_closed;   /* the request may write to a database that is closed to writes */
};
/* The database that is selected after this request, if `db` was before it. */
uint32_t database_after(const struct keyspace *keyspace, uint32_t db,
                        const struct command_entry *entry, const struct bytes *argv, uint32_t argc);
/* Finds the slot of a request of valid arity in database `db`. In a pinned database, scripts and
 * commands over the whole database, such as SCAN, have its slot even without keys. */
struct slot_keys refusal_slot_of(struct engine *engine, uint32_t db,
                                 const struct command_entry *entry, const struct bytes *argv,
                                 uint32_t argc);
/* Like refusal_slot_of, but takes a call. For EXEC, the keys of the whole transaction count. */
struct slot_keys refusal_slot_of_call(const struct call *call);
bool refusal_serves(struct engine *engine, const struct call *call, const struct slot_keys *keys);
/* Returns the flags of the commands that the server's present state may refuse or delay. A command
 * with none of them is checked only for its slot. The slow path and the fast path both use this
 * mask, so they cannot disagree: a condition that is missing here has no effect on either. */
uint32_t refusal_stops(const struct engine *engine);
/* Whether the server's state lets a read run now, apart from its slot and the lease. */
bool engine_takes_reads(const struct engine *engine);
/* For a client blocked on keys of this slot: the error or redirect, if it may no longer wait
 * here. */
void refusal_of_waiting(struct engine *engine, const struct session *session, uint32_t flags,
                        int32_t slot, struct refusal *refusal);

/* In standalone client mode, returns why the cluster's state forbids a read or a write on this
 * node, or NULL if it is allowed. */
const char *refusal_why_unserved(const struct permit *permit, bool is_write);
/* Sets the error for a read or write that standalone client mode refuses for the reason `why`. */
void refusal_set_unserved(struct refusal *refusal, bool is_write, const char *why);

#endif
