/* Writes that wait for a point-in-time snapshot (WAIT_SNAPSHOT). Internal to the engine. */
#ifndef EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H
#define EIR_ENGINE_WAIT_SNAPSHOT_WAIT_H

#include "engine/call.h"

/* A write to a large collection waits until a running snapshot has encoded that collection. This is
 * the turn's budget for such encoding, shared so that more writes do not lengthen the turn. */
struct snapshot_wait {
    uint64_t turn;
    size_t pieces;
};

/* Whether a permitted request must wait a turn while a snapshot encodes a collection that it
 * changes. It is called only while a snapshot iterator is open. */
bool snapshot_must_wait(const struct call *call);

#endif
