/* What the files of the Bloom filter commands share. */
#ifndef EIR_COMMANDS_BLOOM_H
#define EIR_COMMANDS_BLOOM_H

#include "engine/call.h"
#include "types/bloom.h"

#define BLOOM_NOT_FOUND "ERR not found"

static inline const struct bloom_rules *bloom_rules_of(const struct call *call)
{
    return &keyspace_value_rules(call->keyspace)->bloom;
}

/* Whether options, replies and errors have the forms of valkey-bloom, and not of RedisBloom. */
static inline bool bloom_speaks_valkey(const struct call *call)
{
    return bloom_rules_of(call)->kind == BLOOM_VALKEY;
}

/* Answers that an item is present or was added, or not. */
static inline void bloom_reply_bool(struct call *call, bool value)
{
    if (bloom_speaks_valkey(call))
        reply_integer(call, value);
    else
        reply_bool(call, value);
}

/* Only valkey-bloom publishes keyspace events. */
static inline void bloom_notify(struct call *call, const char *event, const struct key *key)
{
    if (call->notified != 0 && bloom_speaks_valkey(call))
        call_notify(call, NOTIFY_GENERIC, event, key);
}

/* A command with many items prefetches the one that is this many places ahead. */
#define BLOOM_ITEMS_AHEAD 4

/* What all rows have in common. */
#define BLOOM_ROW .acl = ACL_BLOOM, .keys = KEY_AT(1), .group = GROUP_MODULE, .since = "1.0.0"

/* ---- bloom_read.c ---- */

/* The filter under the first argument, for reading. NULL: the call is answered. */
const struct bloom *bloom_find_existing(struct call *call);

/* ---- bloom_limits.c ---- */

/* What this call may let a key grow to that has `size` now (bloom_size; 0 for a new key). */
struct bloom_limits bloom_limits_of(const struct call *call, enum bloom_kind kind, uint64_t size);
/* Whether the `size_max` of those limits is proto-max-bulk-len, and not the filters' own option. */
bool bloom_is_limited_by_bulk(const struct call *call, enum bloom_kind kind);
/* The error for a fault other than BLOOM_MALFORMED, whose text depends on the command. */
const char *bloom_error(const struct call *call, enum bloom_kind kind, enum bloom_fault fault);

/* ---- bloom_options.c ---- */

/* What a command says about the key that it may create. */
struct bloom_request {
    struct bloom_shape shape;
    uint64_t capacity;
    bool has_seed;
    bool must_exist;     /* NOCREATE */
    uint32_t first_item; /* the index of that argument; argc if there is none */
};

/* A request without options, for a key of the kind that this call creates. */
struct bloom_request bloom_request_default(const struct call *call);
/* These read the arguments of BF.RESERVE and BF.INSERT. False: the call is answered. */
bool bloom_reserve_parse(struct call *call, struct bloom_request *request);
bool bloom_insert_parse(struct call *call, struct bloom_request *request);

#endif
