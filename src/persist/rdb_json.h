/* JSON documents in snapshots and payloads: values of the module type ReJSON-RL. */
#ifndef EIR_PERSIST_RDB_JSON_H
#define EIR_PERSIST_RDB_JSON_H

#include "persist/internal.h"

/* A module's id has its name in the upper 54 bits, and the encoding in the lower ten. */
#define RDB_MODULE_ENCODING_MASK UINT64_C(1023)
#define RDB_JSON_ID              UINT64_C(0x45e25238df912c00)

/* Returns the codec for a module id, or NULL unless the id stands for a JSON document in an
 * encoding that Eir reads. */
const struct rdb_codec *rdb_json_codec(uint64_t id);

uint8_t rdb_json_number(const struct entry *entry, const struct value_reader *reader);
bool rdb_json_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);

#endif
