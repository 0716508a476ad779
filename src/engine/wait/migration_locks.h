/* Migration locks: writes wait for keys and slots that are being moved to another server.
 *
 * A copy has been sent, and the original is deleted when the target confirms it. A write in between
 * would be acknowledged and then deleted with the original. Reads never wait for a lock. Locking
 * sets the wait reason and the last unlock lifts it, so at other times no request is checked. */
#ifndef EIR_ENGINE_WAIT_MIGRATION_LOCKS_H
#define EIR_ENGINE_WAIT_MIGRATION_LOCKS_H

#include "base/number_map.h"
#include "engine/call.h"
#include "engine/wait/reasons.h"

enum slot_lock {
    SLOT_UNLOCKED,
    /* Writes to the migrating slot are slowed down. This is best effort: a write that is not slowed
     * down does no harm. */
    SLOT_THROTTLED,
    /* Writes to the slot wait. So do requests that may write to undeclared keys, such as scripts
     * and FLUSHALL. */
    SLOT_LOCKED,
    SLOT_LOCK_KINDS,
};

/* Locks or unlocks a key for MIGRATE. Locks never nest: a second MIGRATE of the key waits. */
void migration_lock_key(struct engine *engine, struct bytes key, bool is_locked);
void migration_lock_slot(struct engine *engine, unsigned slot, enum slot_lock lock);

/* --- for the engine ------------------------------------------------------------------------ */

/* The keys and slots that migrations have locked. A zeroed struct locks nothing. */
struct migration_locks {
    /* The hashes of the locked keys' names. A name is locked in all databases, because MOVE, COPY
     * and transactions can write outside the client's selected database. */
    struct number_map keys;
    uint8_t slots[SLOT_COUNT]; /* how each slot is locked: an enum slot_lock */
    /* The number of slots with each kind of lock. The entry for SLOT_UNLOCKED has no meaning. */
    uint32_t slot_counts[SLOT_LOCK_KINDS];
};

/* The wait reasons that migration_locks_find can return, as a bit mask for testing `waits.set`. */
#define MIGRATION_LOCK_REASONS                                                                     \
    (1u << WAIT_QUIESCE | 1u << WAIT_KEY_MIGRATION | 1u << WAIT_SLOT_THROTTLE |                    \
     1u << WAIT_SLOT_HANDOVER | 1u << WAIT_SLOT_UNDECIDED)

void migration_locks_fini(struct migration_locks *locks);
/* Why the call must wait, or WAIT_NONE. For EXEC, `flags` include those of the queued commands. */
enum wait_reason migration_locks_find(const struct call *call, uint32_t flags);

#endif
