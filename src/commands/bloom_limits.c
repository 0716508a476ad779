/* How large a command may let a Bloom filter grow, and the errors beyond that. */
#include "base/error_text.h"
#include "commands/bloom.h"
#include "engine/room.h"

/* A write that a primary, an AOF or the source of a slot has accepted must be applied, whatever
 * this node's limits are. */
struct bloom_limits bloom_limits_of(const struct call *call, enum bloom_kind kind, uint64_t size)
{
    if (call_is_replayed(call)) return BLOOM_LIMITS_WIDEST;
    const struct engine_settings *settings = engine_settings(call->engine);
    struct bloom_limits limits = bloom_client_limits(bloom_rules_of(call), kind);
    limits.memory_max = engine_value_size_max(call->engine, size, 0);
    /* A slot migration sends a key of valkey-bloom's kind as one bulk string. */
    if (kind == BLOOM_VALKEY)
        limits.size_max = MIN(limits.size_max, (uint64_t)settings->bulk_size_max);
    return limits;
}

bool bloom_is_limited_by_bulk(const struct call *call, enum bloom_kind kind)
{
    return bloom_limits_of(call, kind, 0).size_max <
           bloom_client_limits(bloom_rules_of(call), kind).size_max;
}

const char *bloom_error(const struct call *call, enum bloom_kind kind, enum bloom_fault fault)
{
    const char *redis_error = "ERR problem inserting into filter";
    switch (fault) {
    case BLOOM_FULL: return "ERR non scaling filter is full";
    case BLOOM_TOO_LARGE:
        return bloom_is_limited_by_bulk(call, kind) ? error_bloom_beyond_bulk
                                                    : error_bloom_too_large;
    case BLOOM_NOT_STORABLE: return error_bloom_not_storable;
    case BLOOM_RATE_NOT_KEPT: return error_bloom_rate_not_kept;
    case BLOOM_NO_MEMORY: return engine_oom_error(call->engine);
    case BLOOM_TOO_MANY_HASHES: return error_bloom_too_many_filters;
    case BLOOM_RATE_TOO_LOW:
        return bloom_speaks_valkey(call) ? "ERR false positive degrades to 0 on scale out"
                                         : redis_error;
    case BLOOM_CAPACITY_TOO_HIGH:
        return bloom_speaks_valkey(call) ? "ERR bad capacity" : redis_error;
    default: ensure_unreachable();
    }
}
