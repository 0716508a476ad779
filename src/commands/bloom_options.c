/* The options of BF.RESERVE and BF.INSERT. The two modules differ in their ranges, their errors and
 * in which word wins, so each has its own functions here. */
#include "base/number.h"
#include "commands/bloom.h"

#define REDIS_CAPACITY_MAX  (INT64_C(1) << 30)
#define REDIS_EXPANSION_MAX 32768
#define REDIS_RATE_MAX      0.25 /* a higher rate counts as this */

static bool refuse(struct call *call, const char *error)
{
    reply_error(call, error);
    return false;
}

static bool refuse_arity(struct call *call)
{
    reply_wrong_arity(call);
    return false;
}

static struct bloom_request request_of(const struct call *call, enum bloom_kind kind)
{
    const struct bloom_parameters *defaults = &bloom_rules_of(call)->defaults[kind];
    struct bloom_request request = { .shape = { .kind = kind,
                                                .expansion = defaults->expansion,
                                                .rate = defaults->rate,
                                                .ratio = defaults->ratio },
                                     .capacity = defaults->capacity,
                                     .first_item = call->argc };
    if (kind == BLOOM_REDIS) request.shape.flags = BLOOM_UNROUNDED | BLOOM_WIDE_HASH;
    return request;
}

/* valkey-bloom and Eir replicate a creation in a form that names its kind. So any other replayed
 * creation comes from RedisBloom. */
static enum bloom_kind kind_created(const struct call *call)
{
    return call_is_replayed(call) ? BLOOM_REDIS : bloom_rules_of(call)->kind;
}

/* ---- RedisBloom ---- */

static bool finish_redis(struct bloom_request *request)
{
    request->shape.rate = MIN(request->shape.rate, REDIS_RATE_MAX);
    if (request->shape.expansion == 0) request->shape.flags |= BLOOM_NON_SCALING;
    return true;
}

/* The index of the first argument that is this word, or 0. As in RedisBloom, the key counts too:
 * its replicas read a command in this way. */
static uint32_t find_word(const struct call *call, const char *word)
{
    for (uint32_t at = 1; at < call->argc; at++)
        if (call_arg_is(call, at, word)) return at;
    return 0;
}

static bool reserve_as_redis(struct call *call, struct bloom_request *request)
{
    struct bloom_shape *shape = &request->shape;
    int64_t number;
    if (call->argc > 7) return refuse_arity(call);
    if (!number_parse_double(call_arg(call, 2), &shape->rate))
        return refuse(call, "ERR bad error rate");
    if (shape->rate <= 0 || shape->rate >= 1)
        return refuse(call, "ERR error rate must be in the range (0.000000, 1.000000)");
    if (!call_integer_or(call, 3, "ERR bad capacity", &number)) return false;
    if (number < 1 || number > REDIS_CAPACITY_MAX)
        return refuse(call, "ERR capacity must be in the range [1, 1073741824]");
    request->capacity = (uint64_t)number;

    if (find_word(call, "nonscaling") != 0) shape->flags |= BLOOM_NON_SCALING;
    uint32_t at = find_word(call, "expansion");
    if (at == 0) return finish_redis(request);
    if (at + 1 == call->argc) return refuse(call, "ERR no expansion");
    if (!call_integer_or(call, at + 1, "ERR bad expansion", &number)) return false;
    if (number < 0 || number > REDIS_EXPANSION_MAX)
        return refuse(call, "ERR expansion must be in the range [0, 32768]");
    if (number > 0 && shape->flags & BLOOM_NON_SCALING)
        return refuse(call, "Nonscaling filters cannot expand");
    shape->expansion = (uint32_t)number;
    return finish_redis(request);
}

/* RedisBloom tells the options of BF.INSERT by their first letters. */
static bool begins_with(const struct call *call, uint32_t at, const char *letters)
{
    struct bytes word = call_arg(call, at);
    size_t size = strlen(letters);
    return word.size >= size && bytes_is_word(bytes_of(word.data, size), letters);
}

/* Takes the option at `at` and the value after it. */
static bool take_redis_pair(struct call *call, uint32_t at, struct bloom_request *request)
{
    struct bloom_shape *shape = &request->shape;
    bool is_capacity = begins_with(call, at, "c");
    int64_t number;
    if (!is_capacity && !begins_with(call, at, "e"))
        return refuse(call, "Unknown argument received");
    if (at + 1 == call->argc) return refuse_arity(call);
    struct bytes value = call_arg(call, at + 1);
    if (is_capacity) {
        if (!number_parse(value, &number) || number < 1 || number > REDIS_CAPACITY_MAX)
            return refuse(call, "Bad capacity");
        request->capacity = (uint64_t)number;
    } else if (begins_with(call, at, "er")) {
        if (!number_parse_double(value, &shape->rate) || shape->rate <= 0 || shape->rate >= 1)
            return refuse(call, "Bad error rate");
    } else {
        if (!number_parse(value, &number) || number < 0 || number > REDIS_EXPANSION_MAX)
            return refuse(call, "Bad expansion");
        shape->expansion = (uint32_t)number;
    }
    return true;
}

static bool insert_as_redis(struct call *call, struct bloom_request *request)
{
    if (call->argc < 4) return refuse_arity(call);
    uint32_t at = 2;
    for (; at < call->argc && !begins_with(call, at, "i"); at++) {
        if (begins_with(call, at, "noc"))
            request->must_exist = true;
        else if (begins_with(call, at, "n"))
            request->shape.flags |= BLOOM_NON_SCALING;
        else if (!take_redis_pair(call, at++, request))
            return false;
    }
    if (at + 1 >= call->argc) return refuse_arity(call);
    request->first_item = at + 1;
    return finish_redis(request);
}

/* ---- valkey-bloom ---- */

static bool take_fraction(struct call *call, uint32_t at, const char *name, double *value)
{
    if (!number_parse_double(call_arg(call, at), value))
        reply_error_format(call, "ERR bad %s", name);
    else if (*value <= 0 || *value >= 1)
        reply_error_format(call, "ERR (0 < %s range < 1)", name);
    else
        return true;
    return false;
}

static bool take_capacity(struct call *call, uint32_t at, uint64_t *capacity)
{
    int64_t number;
    if (!number_parse(call_arg(call, at), &number) || number < 0)
        return refuse(call, "ERR bad capacity");
    if (number == 0) return refuse(call, "ERR (capacity should be larger than 0)");
    *capacity = (uint64_t)number;
    return true;
}

static bool take_expansion(struct call *call, uint32_t at, uint32_t *expansion)
{
    int64_t number;
    if (!number_parse(call_arg(call, at), &number) || number < 1 || number > UINT32_MAX)
        return refuse(call, "ERR bad expansion");
    *expansion = (uint32_t)number;
    return true;
}

static bool take_seed(struct call *call, uint32_t at, struct bloom_request *request)
{
    if (call_arg(call, at).size != BLOOM_SEED_SIZE) return refuse(call, "ERR invalid seed");
    memcpy(request->shape.seed, call_arg(call, at).data, BLOOM_SEED_SIZE);
    request->has_seed = true;
    return true;
}

static bool reserve_as_valkey(struct call *call, struct bloom_request *request)
{
    if (call->argc > 6) return refuse_arity(call);
    if (!take_fraction(call, 2, "error rate", &request->shape.rate)) return false;
    if (!take_capacity(call, 3, &request->capacity)) return false;
    if (call->argc == 6 && call_arg_is(call, 4, "expansion"))
        return take_expansion(call, 5, &request->shape.expansion);
    if (call->argc == 5 && call_arg_is(call, 4, "nonscaling"))
        request->shape.expansion = 0;
    else if (call->argc > 4)
        return refuse(call, "ERROR");
    return true;
}

static bool take_valkey_pair(struct call *call, uint32_t at, struct bloom_request *request,
                             uint64_t *wanted)
{
    enum { CAPACITY, ERROR, EXPANSION, TIGHTENING, SEED, VALIDATE, OPTION_COUNT };
    static const char *const names[OPTION_COUNT] = { "capacity",   "error", "expansion",
                                                     "tightening", "seed",  "validatescaleto" };
    size_t option = 0;
    while (option < OPTION_COUNT && !call_arg_is(call, at, names[option])) option++;
    if (option == OPTION_COUNT) return refuse(call, "ERR unknown argument received");
    if (++at == call->argc) return refuse_arity(call);
    switch (option) {
    case CAPACITY: return take_capacity(call, at, &request->capacity);
    case ERROR: return take_fraction(call, at, "error rate", &request->shape.rate);
    case EXPANSION: return take_expansion(call, at, &request->shape.expansion);
    case TIGHTENING: return take_fraction(call, at, "tightening ratio", &request->shape.ratio);
    case SEED: return take_seed(call, at, request);
    default: return take_capacity(call, at, wanted);
    }
}

/* VALIDATESCALETO: whether a key with these options could grow to the wanted capacity. */
static bool can_scale_to(struct call *call, const struct bloom_request *request, uint64_t wanted)
{
    if (!bloom_scales(&request->shape))
        return refuse(call, "ERR cannot use NONSCALING and VALIDATESCALETO options together");
    struct bloom_limits limits = bloom_limits_of(call, BLOOM_VALKEY, 0);
    struct bloom_shape shape = request->shape;
    uint64_t capacity = request->capacity;
    enum bloom_fault obstacle = bloom_fit(&shape, &capacity);
    limits.memory_max = UINT64_MAX;
    if (!obstacle && bloom_capacity_max(&shape, capacity, &limits, &obstacle) >= wanted)
        return true;
    if (obstacle == BLOOM_RATE_TOO_LOW)
        return refuse(call, "ERR provided VALIDATESCALETO causes false positive to degrade to 0");
    if (obstacle != BLOOM_TOO_LARGE) return refuse(call, bloom_error(call, BLOOM_VALKEY, obstacle));
    reply_error_format(
        call, "ERR provided VALIDATESCALETO causes bloom object to exceed memory limit. See %s",
        bloom_is_limited_by_bulk(call, BLOOM_VALKEY) ? "proto-max-bulk-len"
                                                     : "bf.bloom-memory-usage-limit");
    return false;
}

static bool insert_as_valkey(struct call *call, struct bloom_request *request)
{
    uint64_t wanted = 0;
    uint32_t at = 2;
    for (; at < call->argc && !call_arg_is(call, at, "items"); at++) {
        if (call_arg_is(call, at, "nocreate"))
            request->must_exist = true;
        else if (call_arg_is(call, at, "nonscaling"))
            request->shape.expansion = 0;
        else if (!take_valkey_pair(call, at++, request, &wanted))
            return false;
    }
    if (at + 1 == call->argc) return refuse_arity(call);
    request->first_item = MIN(at + 1, call->argc);
    /* The primary has validated with its own defaults, which may not be ours. */
    return wanted == 0 || call_is_replayed(call) || can_scale_to(call, request, wanted);
}

/* ---- Which module's options a call has ---- */

/* A replayed BF.INSERT was run by the module of its key. If it creates the key, only valkey-bloom's
 * has a seed. */
static enum bloom_kind kind_of_insert(struct call *call)
{
    if (!call_is_replayed(call)) return bloom_rules_of(call)->kind;
    struct key key = call_key(call, 1);
    const struct entry *entry = keyspace_peek(call->keyspace, call->access, &key);
    if (entry != NULL && entry_type(entry) == VALUE_BLOOM)
        return bloom_shape(entry_value(entry))->kind;
    for (uint32_t at = 2; at < call->argc && !begins_with(call, at, "i"); at++)
        if (call_arg_is(call, at, "seed")) return BLOOM_VALKEY;
    return BLOOM_REDIS;
}

struct bloom_request bloom_request_default(const struct call *call)
{
    struct bloom_request request = request_of(call, kind_created(call));
    if (request.shape.kind == BLOOM_REDIS) (void)finish_redis(&request);
    return request;
}

bool bloom_reserve_parse(struct call *call, struct bloom_request *request)
{
    *request = request_of(call, kind_created(call));
    return (request->shape.kind == BLOOM_REDIS ? reserve_as_redis : reserve_as_valkey)(call,
                                                                                       request);
}

bool bloom_insert_parse(struct call *call, struct bloom_request *request)
{
    *request = request_of(call, kind_of_insert(call));
    return (request->shape.kind == BLOOM_REDIS ? insert_as_redis : insert_as_valkey)(call, request);
}
