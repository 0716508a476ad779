/* Replaying commands from an AOF. Only commands that may change data are run, so that a SHUTDOWN or
 * REPLICAOF that got into the file does nothing. */
#ifndef EIR_ENGINE_REPLAY_H
#define EIR_ENGINE_REPLAY_H

#include "engine/engine.h"

enum replay_result { REPLAY_DONE, REPLAY_UNKNOWN_COMMAND, REPLAY_WRONG_ARITY, REPLAY_OTHER_MODE };

/* Replays one command of an AOF. `session` must be of kind SESSION_LOADING. `source` is as in
 * struct call. */
enum replay_result engine_replay(struct engine *engine, struct session *session,
                                 const struct bytes *argv, uint32_t argc, struct buffer *source);
/* Replays many commands as a batch. Returns false, having run none, if any of them must go through
 * engine_replay. */
bool engine_replay_run(struct engine *engine, struct session *session,
                       const struct request_run *run);

#endif
