/* Eviction on a node that is closed for a restore, where the engine evicts nothing by itself. */
#ifndef EIR_ENGINE_ROOM_H
#define EIR_ENGINE_ROOM_H

#include "engine/engine.h"

/* Evicts as much as the memory exceeds maxmemory, as far as the policy allows. It has no budget of
 * time, or a load would outrun it; the work is bounded by what was loaded since the last call. */
void engine_evict_excess(struct engine *engine, struct engine_clock clock);

#endif
