/* Writes that wait for a point-in-time snapshot (WAIT_SNAPSHOT). Internal to the engine. */
#ifndef EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H
#define EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H

#include "engine/call.h"

/* The encoding budget left in this turn. All waiting requests share it, so that their number does
 * not lengthen the turn. */
struct snapshot_wait {
    uint64_t turn;
    size_t pieces;
};

/* Called for a permitted request while a snapshot iterator is open. True: ask again next turn. */
bool snapshot_must_wait(const struct call *call);

#endif
