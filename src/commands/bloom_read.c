/* The commands that ask a Bloom filter about items, and about itself. */
#include "base/buffer.h"
#include "commands/bloom.h"
#include "commands/rows.h"

#include <inttypes.h>

/* ---- Items ---- */

/* `*bloom` is NULL if there is no filter. To RedisBloom, a key of another type has no items. */
static inline bool find_for_items(struct call *call, const struct bloom **bloom)
{
    struct key key = call_key(call, 1);
    struct entry *entry = keyspace_find_for_read(call->keyspace, call->access, &key);
    *bloom = entry != NULL && entry_type(entry) == VALUE_BLOOM ? entry_value(entry) : NULL;
    return *bloom != NULL || !bloom_speaks_valkey(call) || call_is_type(call, entry, VALUE_BLOOM);
}

static void exists(struct call *call)
{
    const struct bloom *bloom;
    if (!find_for_items(call, &bloom)) return;
    bloom_reply_bool(call, bloom != NULL && bloom_contains(bloom, call_arg(call, 2)));
}

static void mexists(struct call *call)
{
    const struct bloom *bloom;
    if (!find_for_items(call, &bloom)) return;
    reply_array(call, call->argc - 2);
    for (uint32_t at = 2; at < call->argc; at++) {
        if (bloom != NULL && at + BLOOM_ITEMS_AHEAD < call->argc)
            bloom_prefetch(bloom, call_arg(call, at + BLOOM_ITEMS_AHEAD));
        bloom_reply_bool(call, bloom != NULL && bloom_contains(bloom, call_arg(call, at)));
    }
}

static void card(struct call *call)
{
    struct key key = call_key(call, 1);
    struct entry *entry;
    if (!call_find_for_read(call, &key, VALUE_BLOOM, &entry)) return;
    reply_integer(call, entry == NULL ? 0 : (int64_t)bloom_sums(entry_value(entry))->count);
}

/* ---- BF.INFO ---- */

enum field { CAPACITY, SIZE, FILTERS, ITEMS, RATE, EXPANSION, RATIO, CAPACITY_MAX, FIELD_COUNT };

static const struct {
    const char *name, *label;
} fields[FIELD_COUNT] = {
    [CAPACITY] = { "capacity", "Capacity" },
    [SIZE] = { "size", "Size" },
    [FILTERS] = { "filters", "Number of filters" },
    [ITEMS] = { "items", "Number of items inserted" },
    [RATE] = { "error", "Error rate" },
    [EXPANSION] = { "expansion", "Expansion rate" },
    [RATIO] = { "tightening", "Tightening ratio" },
    [CAPACITY_MAX] = { "maxscaledcapacity", "Max scaled capacity" },
};

static bool is_shown(const struct call *call, const struct bloom *bloom, enum field field)
{
    if (field == RATIO || field == CAPACITY_MAX)
        return bloom_speaks_valkey(call) && bloom_scales(bloom_shape(bloom));
    return field != RATE || bloom_speaks_valkey(call);
}

static uint64_t capacity_max(const struct call *call, const struct bloom *bloom)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    struct bloom_limits limits = bloom_limits_of(call, shape->kind, 0);
    enum bloom_fault obstacle;
    limits.memory_max = UINT64_MAX;
    return bloom_capacity_max(shape, bloom_filter_at(bloom, 0)->capacity, &limits, &obstacle);
}

static void reply_field(struct call *call, const struct bloom *bloom, enum field field)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    const struct bloom_sums *sums = bloom_sums(bloom);
    switch (field) {
    case CAPACITY: reply_integer(call, (int64_t)sums->capacity); break;
    case SIZE: reply_integer(call, (int64_t)bloom_size(shape->kind, sums)); break;
    case FILTERS: reply_integer(call, (int64_t)sums->filter_count); break;
    case ITEMS: reply_integer(call, (int64_t)sums->count); break;
    case RATE: reply_double(call, shape->rate); break;
    case RATIO: reply_double(call, shape->ratio); break;
    case CAPACITY_MAX: reply_integer(call, (int64_t)capacity_max(call, bloom)); break;
    default:
        if (bloom_scales(shape))
            reply_integer(call, shape->expansion);
        else
            reply_null(call);
    }
}

static void reply_all_fields(struct call *call, const struct bloom *bloom)
{
    size_t count = 0;
    for (enum field field = 0; field < FIELD_COUNT; field++) count += is_shown(call, bloom, field);
    if (bloom_speaks_valkey(call))
        reply_array(call, 2 * count);
    else
        reply_map(call, count);
    for (enum field field = 0; field < FIELD_COUNT; field++) {
        if (!is_shown(call, bloom, field)) continue;
        reply_simple(call, fields[field].label);
        reply_field(call, bloom, field);
    }
}

/* valkey-bloom gives the bare value. RedisBloom gives an array of it, or in RESP3 a map. */
static void reply_named_field(struct call *call, const struct bloom *bloom)
{
    enum field field = 0;
    while (field < FIELD_COUNT && !call_arg_is(call, 2, fields[field].name)) field++;
    if (field == FIELD_COUNT || !is_shown(call, bloom, field)) {
        reply_error(call, bloom_speaks_valkey(call) ? "ERR invalid information value"
                                                    : "Invalid information value");
        return;
    }
    if (!bloom_speaks_valkey(call) && call->writer->protocol == 2) {
        reply_array(call, 1);
    } else if (!bloom_speaks_valkey(call)) {
        reply_map(call, 1);
        reply_simple(call, fields[field].label);
    }
    reply_field(call, bloom, field);
}

const struct bloom *bloom_find_existing(struct call *call)
{
    struct key key = call_key(call, 1);
    struct entry *entry;
    if (!call_find_for_read(call, &key, VALUE_BLOOM, &entry)) return NULL;
    if (entry == NULL) reply_error(call, BLOOM_NOT_FOUND);
    return entry == NULL ? NULL : entry_value(entry);
}

static void info(struct call *call)
{
    if (call->argc > 3) {
        reply_wrong_arity(call);
        return;
    }
    const struct bloom *bloom = bloom_find_existing(call);
    if (bloom != NULL) (call->argc == 2 ? reply_all_fields : reply_named_field)(call, bloom);
}

static void debug(struct call *call)
{
    const struct bloom *bloom = bloom_find_existing(call);
    if (bloom == NULL) return;
    const struct bloom_shape *shape = bloom_shape(bloom);
    bool is_wide = shape->kind == BLOOM_VALKEY || shape->flags & BLOOM_WIDE_HASH;
    struct buffer line = { 0 };
    reply_array(call, 1 + bloom_sums(bloom)->filter_count);
    buffer_printf(&line, "size:%" PRIu64, bloom_sums(bloom)->count);
    reply_bytes(call, buffer_bytes(&line));
    for (size_t i = 0; i < bloom_sums(bloom)->filter_count; i++) {
        const struct bloom_filter *filter = bloom_filter_at(bloom, i);
        buffer_clear(&line);
        buffer_printf(&line,
                      "bytes:%" PRIu64 " bits:%" PRIu64 " hashes:%" PRIu32
                      " hashwidth:%d capacity:%" PRIu64 " size:%" PRIu64 " ratio:%g",
                      filter->size, filter->bit_count, filter->hash_count, is_wide ? 64 : 32,
                      filter->capacity, filter->count, filter->rate);
        reply_bytes(call, buffer_bytes(&line));
    }
    buffer_fini(&line);
}

#define READS .flags = CMD_READ | CMD_FAST, BLOOM_ROW

/* clang-format off */
const struct command bloom_read_commands[] = {
    { .name = "bf.card", .run = card, .arity = 2, READS, .args = "key", .complexity = "O(1)",
      .summary = "Returns the number of items that were added to a Bloom filter.",
      .is_ours = true },
    { .name = "bf.debug", .run = debug, .arity = 2, READS, .args = "key",
      .complexity = "O(N) where N is the number of sub-filters",
      .summary = "Returns the sizes of the sub-filters of a Bloom filter.",
      .is_ours = true },
    { .name = "bf.exists", .run = exists, .arity = 3, READS, .member = 2, .args = "key item",
      .complexity = "O(K) where K is the number of hashes of all sub-filters",
      .summary = "Determines whether a Bloom filter probably has an item.",
      .is_ours = true },
    { .name = "bf.info", .run = info, .arity = -2, READS,
      .args = "key [field(CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION|ERROR|TIGHTENING|"
          "MAXSCALEDCAPACITY)]", .complexity = "O(1)",
      .summary = "Returns the capacity, size and parameters of a Bloom filter.",
      .more = "The last three fields need `bf.module valkey-bloom`.", .is_ours = true },
    { .name = "bf.mexists", .run = mexists, .arity = -3, READS, .member = 2, .args = "key item...",
      .complexity = "O(N*K) for N items",
      .summary = "Determines for each item whether a Bloom filter probably has it.",
      .is_ours = true },
    { 0 },
};
/* clang-format on */
