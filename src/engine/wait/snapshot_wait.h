/* Writes that wait for a point-in-time snapshot (WAIT_SNAPSHOT). Internal to the engine. */
#ifndef EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H
#define EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H

#include "engine/call.h"

/* How much of large collections a snapshot may still encode in this turn for writes that wait for
 * it. All those writes share the budget, so that their number does not lengthen the turn. */
struct snapshot_wait {
    uint64_t turn;
    size_t pieces;
};

/* Whether a permitted request must wait a turn while a snapshot encodes a collection that it
 * changes. It is called only while a snapshot iterator is open. */
bool snapshot_must_wait(const struct call *call);

#endif
