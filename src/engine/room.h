/* What the memory limit means for commands that take much at once, and for work that is no command:
 * restoring a backup, and building an index. */
#ifndef EIR_ENGINE_ROOM_H
#define EIR_ENGINE_ROOM_H

#include "engine/engine.h"

/* From now on, so many bytes count as used, since indexes are about to take them. */
void engine_reserve_room(struct engine *engine, size_t bytes);

/* The container had room for so many more bytes when `used` were in use. With none, writes
 * are refused, whatever the data take. */
void engine_set_container_room(struct engine *engine, size_t bytes, size_t used);

/* So many of the bytes in use cannot be freed by eviction, by an estimate. */
void engine_set_unevictable(struct engine *engine, size_t bytes);

/* The size up to which the running command may build a value, or UINT64_MAX. The check before a
 * command is not enough, since a short one can ask for a large value. `kept` bytes of the value are
 * allocated already, and `replaced` other bytes are freed once it is built. */
uint64_t engine_value_size_max(const struct engine *engine, uint64_t kept, uint64_t replaced);

/* A command may take this much beyond any limit. */
#define ROOM_OVERRUN_MAX MIB

/* Whether the memory in use has taken all the room that the container had. */
bool engine_fills_container(const struct engine *engine);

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
