/* JSON documents in snapshots and payloads: values of the module type ReJSON-RL. */
#ifndef EIR_PERSIST_RDB_JSON_H
#define EIR_PERSIST_RDB_JSON_H

#include "persist/rdb_module.h"

#define RDB_JSON_ID UINT64_C(0x45e25238df912c00)

/* Returns the codec for a module id, or NULL unless the id stands for a JSON document in an
 * encoding that Eir reads. */
const struct rdb_codec *rdb_json_codec(uint64_t id);

bool rdb_json_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);

#endif
