/* Bloom filters in snapshots and payloads: values of the module types MBbloom-- and bloomfltr. */
#ifndef EIR_PERSIST_RDB_BLOOM_H
#define EIR_PERSIST_RDB_BLOOM_H

#include "persist/rdb_module.h"

#define RDB_REDIS_BLOOM_ID  UINT64_C(0x3016e5a289bef800)
#define RDB_VALKEY_BLOOM_ID UINT64_C(0x6e5a2899f96dac00)

/* Returns the codec for a module id, or NULL unless the id stands for a Bloom filter in an encoding
 * that Eir reads. */
const struct rdb_codec *rdb_bloom_codec(uint64_t id);

bool rdb_bloom_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);

#endif
