/* An estimate of the size of a new AOF base. */
#ifndef EIR_PERSIST_AOF_ESTIMATE_H
#define EIR_PERSIST_AOF_ESTIMATE_H

#include "keyspace/keyspace.h"

/* Estimates the size of a new AOF base file from a sample of the keys. It takes at most a few
 * milliseconds, and modifies no key. */
uint64_t aof_estimate_base_size(struct keyspace *keyspace, bool is_snapshot, bool is_compressed);

#endif
