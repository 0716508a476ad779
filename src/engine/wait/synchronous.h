/* Synchronous commands: which requests are synchronous, and whether one may run now.
 *
 * A request is synchronous if its session is, and if it reads or writes data. Its reply then
 * depends on a barrier (uncommitted.h), whatever it says: an error or a null also tells of data. */
#ifndef EIR_ENGINE_WAIT_SYNCHRONOUS_H
#define EIR_ENGINE_WAIT_SYNCHRONOUS_H

#include "engine/session.h"

struct call;
struct refusal;

/* While a session has this many bytes of withheld replies, its next synchronous request waits. */
#define SYNCHRONOUS_WITHHELD_MAX (4 * MIB)

/* A reply that awaits synchronous replication may fail when the TTL that its command set runs out,
 * but not before this time. Otherwise a TTL of 1 ms would fail even among healthy nodes. */
#define SYNCHRONOUS_EXPIRY_MIN_MS 100

/* Notes that the command has set a key's expiry, in Unix time. If the client may be using the key
 * as a lock, a reply that still waits for synchronous replication expires with the key
 * (uncommitted.h). Such a use is assumed when the reply depends on the key's old value, or the
 * command is part of a script or a transaction. */
void synchronous_note_expiry(const struct call *call, time_ms expiry_ms, bool is_conditional);

/* Applies cluster-sync-default to new sessions, and to open sessions that have not sent CLIENT
 * SYNC. */
void engine_set_synchronous_default(struct engine *engine, bool is_default);

/* ---- for the engine ---- */

/* Applies cluster-sync-default to a session that is new or reset. */
void synchronous_session_begin(const struct engine *engine, struct session *session);
/* Decides whether a request of a synchronous session may run, after all other checks have passed.
 * If it may not, `refusal` gets an error or a wait reason. */
void synchronous_admit(const struct call *call, struct refusal *refusal);

#endif
