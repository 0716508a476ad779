/* Explicit eviction for the restore of a backup, during which automatic eviction is off. */
#ifndef EIR_ENGINE_ROOM_H
#define EIR_ENGINE_ROOM_H

#include "engine/engine.h"

/* Evicts keys until memory is within maxmemory, as far as the policy allows. It has no time limit,
 * or a restore would load keys faster than they are evicted. The work is bounded by what was loaded
 * since the last call. */
void engine_evict_excess(struct engine *engine, struct engine_clock clock);

#endif
