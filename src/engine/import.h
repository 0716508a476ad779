/* Slot import: finding the slot of a write, and applying a write to a slot that another node still
 * owns. */
#ifndef EIR_ENGINE_IMPORT_H
#define EIR_ENGINE_IMPORT_H

#include "engine/engine.h"

/* Returns the slot of a record of the replication stream, or -1 unless it is a write whose keys are
 * all in one slot. */
int32_t engine_slot_written(struct engine *engine, int32_t db, const struct request *request);
/* Returns where the keys of such a record stand, or NULL if it has none. The result is borrowed
 * until the engine's next search for keys. */
const struct key_places *engine_keys_written(struct engine *engine, const struct request *request);
/* Returns the command's original name, regardless of rename-command; empty if it is unknown. */
const char *engine_name_written(const struct engine *engine, const struct request *request);

enum import_result { IMPORT_DONE, IMPORT_FOREIGN, IMPORT_NO_ROOM, IMPORT_FAILED };

/* Runs the request as a replica would, in a SESSION_PRIMARY session, and propagates it unchanged.
 * Only SELECT and writes to the slots in the bitmap are accepted. After IMPORT_FAILED, `error`
 * holds the reply. `source` is as in struct call. */
enum import_result engine_import(struct engine *engine, struct session *session,
                                 const struct request *request, struct buffer *source,
                                 const uint8_t *slots, struct buffer *error);
/* Adds `bytes` to the estimated memory of slot imports. Being only an estimate, that memory causes
 * no eviction until all imports have ended and the data of failed ones are freed. */
void engine_count_imported(struct engine *engine, int64_t bytes);
void engine_end_imports(struct engine *engine);
/* Checks the request against the ACL user of the source's connection, since the session that
 * applies it has no user. If it is denied, `denial` names the missing permission, and ACL LOG gets
 * an entry. */
bool engine_import_is_allowed(struct engine *engine, struct session *source,
                              const struct session *applier, const struct request *request,
                              struct buffer *denial);
/* Moves a blocked session's unread input to the caller, and unblocks the session. */
void engine_take_input(struct engine *engine, struct session *session, struct buffer *into);

#endif
