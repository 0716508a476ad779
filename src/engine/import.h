/* Commands of a slot migration: which slot a write concerns, and running one for a slot that is
 * still another node's. */
#ifndef EIR_ENGINE_IMPORT_H
#define EIR_ENGINE_IMPORT_H

#include "engine/engine.h"

/* Of an element of the stream. -1: it is no write with keys of one slot. */
int32_t engine_slot_written(struct engine *engine, const struct request *request);
/* The name in its row, whatever it was renamed to; empty: unknown. */
const char *engine_name_written(const struct engine *engine, const struct request *request);

enum import_result { IMPORT_DONE, IMPORT_FOREIGN, IMPORT_NO_ROOM, IMPORT_FAILED };

/* Runs it as a replica would, with a session of that kind, and propagates it as it came. Only
 * SELECT and writes to these slots (a bit each) are taken. After IMPORT_FAILED, `error` has the
 * reply. */
enum import_result engine_import(struct engine *engine, struct session *session,
                                 const struct request *request, const uint8_t *slots,
                                 struct buffer *error);
/* Imports have taken so much more memory, or less. Nothing is evicted for it until they have ended,
 * and what a failed one brought has been freed: until then its size is only estimated. */
void engine_count_imported(struct engine *engine, int64_t bytes);
void engine_end_imports(struct engine *engine);
/* The source is a client and has a user, which the session that applies its commands has not.
 * False: `lack` says which right is missing, and ACL LOG has it. */
bool engine_import_is_allowed(struct engine *engine, struct session *source,
                              const struct session *applier, const struct request *request,
                              struct buffer *lack);
/* What a blocked session has received is the caller's; the session is not blocked any more. */
void engine_take_input(struct engine *engine, struct session *session, struct buffer *into);

#endif
