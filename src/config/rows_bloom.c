/* Options of Bloom filters: Eir's own, and those of RedisBloom and valkey-bloom. */
#include "base/number.h"
#include "config/internal.h"

/* The value is kept as text, so that CONFIG GET shows it as it was set. */
static const char *check_fraction(struct bytes text)
{
    double value;
    bool is_fraction = number_parse_double(text, &value) && value > 0 && value < 1;
    return is_fraction ? NULL : "argument must be a number between 0 and 1, both excluded";
}

/* clang-format off */
static const struct config_word module_words[] = {
    { "redisbloom", CONFIG_BLOOM_REDIS },
    { "valkey-bloom", CONFIG_BLOOM_VALKEY },
    { NULL, 0 },
};

static const struct config_word peer_words[] = {
    { "no", CONFIG_BLOOM_NONE },
    { "redisbloom", CONFIG_BLOOM_REDIS },
    { "valkey-bloom", CONFIG_BLOOM_VALKEY },
    { NULL, 0 },
};

#define OF_FILTERS .flags = CONFIG_OURS, .area = CONFIG_AREA_ENCODING
#define FRACTION   .kind = &config_text, .check = check_fraction

static const struct config_row rows[] = {
    { .name = "bf.module", .kind = &config_enum, CONFIG_FIELD(bloom.module),
      .preset = "redisbloom", .words = module_words, OF_FILTERS,
      .text = "The module whose kind new Bloom filters have, and whose options, replies and "
              "errors the BF commands have.",
      .more = "A loadmodule line for valkey-bloom sets it too. Existing keys keep their kind." },
    { .name = "bf.peers-have-module", .kind = &config_enum, CONFIG_FIELD(bloom.peers_have_module),
      .preset = "no", .words = peer_words, .flags = CONFIG_OURS, .area = CONFIG_AREA_REPLICATION,
      .text = "The Bloom module of replicas that run Valkey or Redis, which may then get filters "
              "of its kind.",
      .more = "Eir cannot find that out. A replica that lacks the named module loses them." },
    { .name = "bf.bloom-memory-usage-limit", .kind = &config_memory,
      CONFIG_FIELD(bloom.size_max_bytes), .preset = "0", .max = INT64_MAX, OF_FILTERS,
      .text = "Size in bytes beyond which clients cannot create or grow a Bloom filter of either "
              "kind.",
      .more = "With 0, it is 128 MB for valkey-bloom's kind, as in that module. For RedisBloom's "
              "kind it is 512 MB, or `maxmemory` if that is more." },
    { .name = "bf-error-rate", FRACTION, CONFIG_FIELD(bloom.redis.rate), .preset = "0.01",
      OF_FILTERS,
      .text = "Default rate of false positives of RedisBloom's kind; more than 0.25 counts as "
              "0.25." },
    { .name = "bf-expansion-factor", .kind = &config_int, CONFIG_FIELD(bloom.redis.expansion),
      .preset = "2", .max = 32768, OF_FILTERS,
      .text = "Default expansion of RedisBloom's kind; with 0, filters do not grow." },
    { .name = "bf-initial-size", .kind = &config_int, CONFIG_FIELD(bloom.redis.capacity),
      .preset = "100", .min = 1, .max = 1 << 30, OF_FILTERS,
      .text = "Default capacity of RedisBloom's kind." },
    { .name = "bf.bloom-capacity", .kind = &config_int, CONFIG_FIELD(bloom.valkey.capacity),
      .preset = "100", .min = 1, .max = INT64_MAX, OF_FILTERS,
      .text = "Default capacity of valkey-bloom's kind." },
    { .name = "bf.bloom-expansion", .kind = &config_int, CONFIG_FIELD(bloom.valkey.expansion),
      .preset = "2", .max = UINT32_MAX, OF_FILTERS,
      .text = "Default expansion of valkey-bloom's kind; with 0, filters do not grow." },
    { .name = "bf.bloom-fp-rate", FRACTION, CONFIG_FIELD(bloom.valkey.rate), .preset = "0.01",
      OF_FILTERS, .text = "Default rate of false positives of valkey-bloom's kind." },
    { .name = "bf.bloom-tightening-ratio", FRACTION, CONFIG_FIELD(bloom.ratio), .preset = "0.5",
      OF_FILTERS,
      .text = "Default ratio between the rates of a sub-filter and the one before it, in "
              "valkey-bloom's kind." },
    { .name = "bf.bloom-use-random-seed", .kind = &config_bool,
      CONFIG_FIELD(bloom.has_random_seed), .preset = "yes", OF_FILTERS,
      .text = "Whether each new filter of valkey-bloom's kind hashes with a seed of its own." },
    { .name = "bf.bloom-defrag-enabled", .kind = &config_bool,
      CONFIG_FIELD(bloom.is_defragmented), .preset = "yes", OF_FILTERS,
      .text = "Whether Bloom filters are defragmented.",
      .unused = "they are defragmented like all other values" },
};
/* clang-format on */

const struct config_table config_table_bloom = { rows, COUNT_OF(rows), "BLOOM FILTERS", NULL };
