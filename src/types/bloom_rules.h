/* The options of Bloom filters, as value_rules holds them. */
#ifndef EIR_TYPES_BLOOM_RULES_H
#define EIR_TYPES_BLOOM_RULES_H

#include "base/units.h"

/* The module whose hash, sizes and formats a key has. A filter does not hold its items, so a key
 * cannot change its kind. */
enum bloom_kind { BLOOM_REDIS, BLOOM_VALKEY, BLOOM_KIND_COUNT };

/* RedisBloom has no option for the ratio. */
#define BLOOM_REDIS_RATIO 0.5

/* What a new key is made from. */
struct bloom_parameters {
    uint64_t capacity;
    double rate;        /* of false positives */
    double ratio;       /* each filter's rate is this many times that of the one before */
    uint32_t expansion; /* the same for capacities; 0: the key does not grow */
};

struct bloom_rules {
    enum bloom_kind kind; /* bf.module: the kind of new keys, and the forms of commands */
    bool has_random_seed; /* bf.bloom-use-random-seed */
    uint64_t size_max;    /* bf.bloom-memory-usage-limit; 0: bloom_client_limits chooses */
    uint64_t maxmemory;   /* 0: none */
    struct bloom_parameters defaults[BLOOM_KIND_COUNT];
};

#endif
