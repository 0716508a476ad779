/* The commands that create a Bloom filter and add items to it.
 *
 * What they replicate does not depend on the receiver's options, and the module of the key's kind
 * runs it too. A creation goes with all its parameters: for RedisBloom as the header of
 * BF.LOADCHUNK, for valkey-bloom as the BF.INSERT that it sends itself. Then follow the items that
 * were added, and no others: a replica has no limits, and would add those that were refused. */
#include "base/memory.h"
#include "base/number.h"
#include "commands/bloom.h"
#include "commands/rows.h"
#include "types/bloom_codec.h"

/* ---- Creating ---- */

/* Clients can read a seed by DUMP. It is therefore hashed with the secret of the process, and tells
 * nothing about the generator. */
static void choose_seed(struct call *call, char seed[BLOOM_SEED_SIZE])
{
    memcpy(seed, bloom_fixed_seed, BLOOM_SEED_SIZE);
    if (!bloom_rules_of(call)->has_random_seed) return;
    for (size_t at = 0; at < BLOOM_SEED_SIZE; at += sizeof(uint64_t)) {
        uint64_t word = prng_next(keyspace_prng(call->keyspace));
        word = hash_bytes(&keyspace_value_rules(call->keyspace)->hash_key,
                          bytes_of(&word, sizeof(word)));
        memcpy(seed + at, &word, sizeof(word));
    }
}

static void propagate_as_redis(struct call *call, const struct bloom *bloom)
{
    struct buffer header = { 0 };
    bloom_header_write(bloom, &header);
    struct bytes argv[] = { BYTES("BF.LOADCHUNK"), call_arg(call, 1), BYTES("1"),
                            buffer_bytes(&header) };
    call_propagate(call, COUNT_OF(argv), argv);
    buffer_fini(&header);
}

static void propagate_as_valkey(struct call *call, const struct bloom *bloom)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    char capacity[NUMBER_TEXT_MAX], expansion[NUMBER_TEXT_MAX];
    char rate[NUMBER_DOUBLE_MAX], ratio[NUMBER_DOUBLE_MAX];
    struct bytes argv[] = {
        BYTES("BF.INSERT"),
        call_arg(call, 1),
        BYTES("CAPACITY"),
        bytes_of(capacity, number_print_unsigned(bloom_sums(bloom)->capacity, capacity)),
        BYTES("ERROR"),
        bytes_of(rate, number_print_double(shape->rate, rate)),
        BYTES("TIGHTENING"),
        bytes_of(ratio, number_print_double(shape->ratio, ratio)),
        BYTES("SEED"),
        bytes_of(shape->seed, BLOOM_SEED_SIZE),
        bloom_scales(shape) ? BYTES("EXPANSION") : BYTES("NONSCALING"),
        bytes_of(expansion, number_print_unsigned(shape->expansion, expansion)),
    };
    call_propagate(call, COUNT_OF(argv) - !bloom_scales(shape), argv);
}

/* Puts an empty filter under the key. NULL: the call is answered. */
static struct entry *create(struct call *call, const struct key *key, struct bloom_request *request)
{
    enum bloom_kind kind = request->shape.kind;
    if (!call_may_create(call, bloom_module_type(kind))) return NULL;
    if (kind == BLOOM_VALKEY && !request->has_seed) choose_seed(call, request->shape.seed);
    struct bloom_limits limits = bloom_limits_of(call, kind, 0);
    struct bloom *bloom = NULL;
    /* A replayed creation must give the key that its sender has, whatever rate that keeps. */
    enum bloom_fault fault =
        call_is_replayed(call) ? BLOOM_OK : bloom_fit(&request->shape, &request->capacity);
    if (!fault) fault = bloom_create(&request->shape, request->capacity, &limits, &bloom);
    if (fault) {
        reply_error(call, bloom_error(call, kind, fault));
        return NULL;
    }
    /* RedisBloom's own stream leaves parameters to the receiver's options. Noting that gets the AOF
     * rewritten, so that later options cannot give the key other bits. */
    if (kind == BLOOM_REDIS) call_note_redis_write(call);
    (kind == BLOOM_REDIS ? propagate_as_redis : propagate_as_valkey)(call, bloom);
    return keyspace_put_value(call->keyspace, call->access, key, VALUE_BLOOM, bloom,
                              &(struct put){ .expiry_ms = EXPIRY_NONE });
}

static void reserve(struct call *call)
{
    struct bloom_request request;
    struct key key = call_key(call, 1);
    struct entry *entry;
    if (!bloom_reserve_parse(call, &request)) return;
    if (!call_find_for_write(call, &key, VALUE_BLOOM, &entry)) return;
    if (entry != NULL) {
        reply_error(call, "ERR item exists");
    } else if (create(call, &key, &request) != NULL) {
        bloom_notify(call, "bloom.reserve", &key);
        reply_ok(call);
    }
}

/* ---- Adding ---- */

/* One command's additions to a key. */
struct adding {
    struct call *call;
    struct key key;
    struct entry *entry; /* borrowed */
    struct bloom *bloom; /* borrowed; the entry's value */
    bool is_created;
    uint32_t added_count;
};

/* Finds the key, or creates it by `request`; with NULL, by the defaults. False: answered. */
static inline bool adding_begin(struct adding *adding, struct call *call,
                                struct bloom_request *request)
{
    *adding = (struct adding){ .call = call, .key = call_key(call, 1) };
    if (!call_find_for_write(call, &adding->key, VALUE_BLOOM, &adding->entry)) return false;
    if (adding->entry == NULL) {
        struct bloom_request wanted = request != NULL ? *request : bloom_request_default(call);
        if (wanted.must_exist)
            reply_error(call, BLOOM_NOT_FOUND);
        else
            adding->entry = create(call, &adding->key, &wanted);
        if (adding->entry == NULL) return false;
        adding->is_created = true;
    }
    adding->bloom = entry_value(adding->entry);
    return true;
}

static enum bloom_fault grow(struct adding *adding)
{
    enum bloom_kind kind = bloom_shape(adding->bloom)->kind;
    uint64_t size = bloom_size(kind, bloom_sums(adding->bloom));
    struct bloom_limits limits = bloom_limits_of(adding->call, kind, size);
    return bloom_grow(adding->bloom, &limits);
}

static const char *adding_error(const struct adding *adding, enum bloom_fault fault)
{
    return bloom_error(adding->call, bloom_shape(adding->bloom)->kind, fault);
}

static inline enum bloom_fault add_item(struct adding *adding, struct bytes item, bool *is_added)
{
    enum bloom_addition addition = bloom_add(adding->bloom, item);
    *is_added = false;
    if (addition == BLOOM_MUST_GROW) {
        enum bloom_fault fault = grow(adding);
        /* RedisBloom also replicates an addition that has met a full filter. */
        if (fault == BLOOM_FULL && call_is_replayed(adding->call)) return BLOOM_OK;
        if (fault) return fault;
        addition = bloom_add(adding->bloom, item);
        ensure(addition == BLOOM_ADDED);
    }
    *is_added = addition == BLOOM_ADDED;
    adding->added_count += *is_added;
    return BLOOM_OK;
}

/* In RedisBloom, an addition that changes nothing still ends the transactions that watch the key.
 */
static inline void adding_end(struct adding *adding)
{
    struct call *call = adding->call;
    if (adding->added_count > 0 || !bloom_speaks_valkey(call))
        call_edited(call, &adding->key, adding->entry, adding->bloom);
    if (adding->added_count == 0)
        call_propagate_nothing(call);
    else
        bloom_notify(call, "bloom.add", &adding->key);
    if (adding->is_created) bloom_notify(call, "bloom.reserve", &adding->key);
}

static void add(struct call *call)
{
    struct adding adding;
    bool is_added;
    if (!adding_begin(&adding, call, NULL)) return;
    enum bloom_fault fault = add_item(&adding, call_arg(call, 2), &is_added);
    if (adding.is_created && is_added) call_propagate(call, call->argc, call->argv);
    adding_end(&adding);
    if (fault)
        reply_error(call, adding_error(&adding, fault));
    else
        bloom_reply_bool(call, is_added);
}

/* Adds the arguments from `first` on. An item's error is an element of the reply. It is the last
 * one, except that RedisBloom goes on after a filter that it could not create. */
static void add_all(struct adding *adding, uint32_t first)
{
    struct call *call = adding->call;
    struct bytes *added = memory_alloc((2 + call->argc - first) * sizeof(*added));
    struct output_mark start = resp_begin(call->writer);
    enum bloom_fault fault = BLOOM_OK;
    uint32_t at = first;
    for (bool goes_on = true; goes_on && at < call->argc; at++) {
        bool is_added;
        if (at + BLOOM_ITEMS_AHEAD < call->argc)
            bloom_prefetch(adding->bloom, call_arg(call, at + BLOOM_ITEMS_AHEAD));
        fault = add_item(adding, call_arg(call, at), &is_added);
        if (is_added) added[1 + adding->added_count] = call_arg(call, at);
        if (!fault)
            bloom_reply_bool(call, is_added);
        else if (call_is_replayed(call))
            reply_error(call, adding_error(adding, fault)); /* tells the node that it diverged */
        else
            resp_error(call->writer, adding_error(adding, fault));
        goes_on = !fault || (fault != BLOOM_FULL && !bloom_speaks_valkey(call));
    }
    resp_end_array(call->writer, start, at - first);
    added[0] = BYTES("BF.MADD");
    added[1] = call_arg(call, 1);
    if (adding->added_count > 0) call_propagate(call, 2 + adding->added_count, added);
    memory_free(added);
    adding_end(adding);
    call_changed_many(call, adding->added_count);
}

static void madd(struct call *call)
{
    struct adding adding;
    if (adding_begin(&adding, call, NULL)) add_all(&adding, 2);
}

static void insert(struct call *call)
{
    struct bloom_request request;
    struct adding adding;
    if (bloom_insert_parse(call, &request) && adding_begin(&adding, call, &request))
        add_all(&adding, request.first_item);
}

#define ADDS                                                                                       \
    .flags = CMD_WRITE | CMD_DENY_OOM | CMD_FAST, .key_flags = KEY_RW | KEY_ACCESS | KEY_UPDATE,   \
    BLOOM_ROW

/* clang-format off */
const struct command bloom_add_commands[] = {
    { .name = "bf.add", .run = add, .arity = 3, ADDS, .member = 2, .args = "key item",
      .complexity = "O(K) where K is the number of hashes of all sub-filters",
      .summary = "Adds an item to a Bloom filter. Creates the key if it doesn't exist.",
      .is_ours = true },
    { .name = "bf.insert", .run = insert, .arity = -2, ADDS,
      .args = "key [CAPACITY=capacity:integer] [ERROR=rate:double] [EXPANSION=expansion:integer] "
          "[NONSCALING] [NOCREATE] [TIGHTENING=ratio:double] [SEED=seed] "
          "[VALIDATESCALETO=wanted:integer] [ITEMS=item...]",
      .complexity = "O(N*K) for N items",
      .summary = "Adds items to a Bloom filter. Creates the key with these options if it doesn't "
          "exist.",
      .more = "TIGHTENING, SEED and VALIDATESCALETO need `bf.module valkey-bloom`, and so does "
          "leaving out ITEMS.", .is_ours = true },
    { .name = "bf.madd", .run = madd, .arity = -3, ADDS, .member = 2, .args = "key item...",
      .complexity = "O(N*K) for N items",
      .summary = "Adds items to a Bloom filter. Creates the key if it doesn't exist.",
      .is_ours = true },
    { .name = "bf.reserve", .run = reserve, .arity = -4, ADDS,
      .args = "key rate:double capacity:integer [scaling(EXPANSION=expansion:integer|NONSCALING)]",
      .complexity = "O(1)",
      .summary = "Creates an empty Bloom filter with a rate of false positives and a capacity.",
      .is_ours = true },
    { 0 },
};
/* clang-format on */
