/* Requests that wait for pictures. For the files of the engine. */
#ifndef EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H
#define EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H

#include "engine/call.h"

/* What all who wait may still have encoded in this turn: their number must not lengthen it. */
struct edits {
    uint64_t turn;
    size_t pieces;
};

/* Of a request that is permitted, while pictures are open. True: ask again in the next turn. */
bool edits_must_wait(const struct call *call);

#endif
