/* Keys and slots that are on their way to another server: who would write to them waits.
 *
 * A copy has left, and the original goes when the other side says that it has it. A write in
 * between would be acknowledged and then deleted with the original. Readers never wait. The node
 * owns the holds and lends them to the permit while there are any, so that at other times no
 * request looks at them. */
#ifndef EIR_ENGINE_WAIT_MIGRATION_LOCKS_H
#define EIR_ENGINE_WAIT_MIGRATION_LOCKS_H

#include "base/number_map.h"
#include "engine/call.h"

enum slot_hold {
    HOLD_NONE,
    HOLD_LOOSELY, /* to slow its writers down: a write that slips through does no harm */
    HOLD_FIRMLY,  /* also whoever might write to it without saying so: scripts, FLUSHALL */
    HOLD_KINDS,
};

/* All zero holds nothing. */
struct holds {
    /* By the hash of the name alone: MOVE, COPY and transactions reach into other databases. */
    struct number_map keys;
    bool stops_asks; /* whoever would get ASK waits, readers too (node/migrate/ask_barrier.h) */
    uint8_t slots[SLOT_COUNT];        /* enum slot_hold */
    uint32_t slot_counts[HOLD_KINDS]; /* that of HOLD_NONE means nothing */
    bool stops_all;                   /* every write: a failover is about to begin */
    bool has_waiting_slots; /* with the verdict SLOT_WAIT, which stops only who names their keys */
};

void holds_fini(struct holds *holds);
/* A key is held firmly, and by one holder: a second one is a writer, and waits. */
void holds_set_key(struct holds *holds, struct engine *engine, struct bytes key, bool is_held);
void holds_set_asks(struct holds *holds, struct engine *engine, bool are_stopped);
void holds_set_slot(struct holds *holds, struct engine *engine, unsigned slot, enum slot_hold hold);
void holds_set_all(struct holds *holds, struct engine *engine, bool is_held);
void holds_set_waiting_slots(struct holds *holds, struct engine *engine, bool has_any);

/* For refusal.c: must this call wait? `flags` are those of all that it stands for. */
bool holds_stop(const struct holds *holds, const struct call *call, uint32_t flags);

#endif
