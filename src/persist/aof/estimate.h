/* How large a base of the append log would be. */
#ifndef EIR_PERSIST_AOF_ESTIMATE_H
#define EIR_PERSIST_AOF_ESTIMATE_H

#include "keyspace/keyspace.h"

/* From a sample of the keys, in a few milliseconds at most. Changes none of them. */
uint64_t aof_estimate_base_size(struct keyspace *keyspace, bool is_snapshot, bool is_compressed);

#endif
