/* JSON writes between servers that do not read all commands and paths alike. */
#ifndef EIR_COMMANDS_JSON_REPLICATION_H
#define EIR_COMMANDS_JSON_REPLICATION_H

#include "commands/json_request.h"

enum json_writer json_writer_of(const struct call *call);
/* Whether this is a write of valkey-json that must fail if its result there is not known. */
bool json_may_be_unclear(const struct call *call);

/* Before the request's plan is applied, or its key is deleted: sends replicas and the AOF the
 * command, or else its effect. */
void json_propagate(struct json_request *request);
/* Like json_propagate, for a write that makes `text` the whole document and removes the expiry. */
void json_propagate_root(struct json_request *request, struct bytes text);
/* After the writes of a JSON.MSET, propagates the whole document of each key from argument
 * `key_index` on. */
void json_propagate_documents(struct call *call, uint32_t key_index);

/* For a write of valkey-json whose matches are selected: whether it may have had another result
 * there than it would have here. */
bool json_is_unclear(const struct json_request *request, enum json_purpose purpose);

#endif
