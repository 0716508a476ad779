/* Replicating JSON writes between servers that interpret some commands and paths differently, such
 * as Eir and valkey-json. */
#ifndef EIR_COMMANDS_JSON_REPLICATION_H
#define EIR_COMMANDS_JSON_REPLICATION_H

#include "commands/json_request.h"

enum json_writer json_writer_of(const struct call *call);
/* Whether the call replays a write of valkey-json, and must fail if Eir cannot tell which result
 * the write had on that server. */
bool json_may_be_unclear(const struct call *call);

/* Propagates a JSON write to replicas and the AOF, either as it was sent or as simple writes with
 * the same result. Call it before the plan is applied or the key is deleted. */
void json_propagate(struct json_request *request);
/* Like json_propagate, for a write that makes `text` the whole document and removes the expiry. */
void json_propagate_root(struct json_request *request, struct bytes text);
/* Propagates an executed JSON.MSET as one write of the whole document for each of its keys,
 * starting with the key in argument `key_index`. */
void json_propagate_documents(struct call *call, uint32_t key_index);

/* Whether a write that valkey-json has run may have had another result there than it would have in
 * Eir. The matches of the write's path must be selected already. */
bool json_is_unclear(const struct json_request *request, enum json_purpose purpose);

#endif
