/* What maxmemory means for work that is no command: restoring a backup, and building an index. */
#ifndef EIR_ENGINE_ROOM_H
#define EIR_ENGINE_ROOM_H

#include "engine/engine.h"

/* From now on, so many bytes count as used, since indexes are about to take them. */
void engine_reserve_room(struct engine *engine, size_t bytes);

/* The process is near its container's limit, whatever its data take. So there is no room. */
void engine_set_exhausted(struct engine *engine, bool is_exhausted);

/* The error for a command that is refused at the limit. */
const char *engine_oom_error(const struct engine *engine);

/* Whether this node obeys maxmemory, is above it by more than `slack` bytes, and may evict nothing.
 */
bool engine_lacks_room(const struct engine *engine, size_t slack);

/* The same in any role, and it is enough that less than `reserve` bytes are left. */
bool engine_is_nearly_full(const struct engine *engine, size_t reserve);

/* Evicts keys until memory is within maxmemory, as far as the policy allows. It has no time limit,
 * or a restore would load keys faster than they are evicted. The work is bounded by what was loaded
 * since the last call. Automatic eviction is off during a restore. */
void engine_evict_excess(struct engine *engine, struct engine_clock clock);

#endif
