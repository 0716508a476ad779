/* Options of search. The first two have the names that Redis 8 gives them. */
#include "config/internal.h"

/* clang-format off */
static const struct config_word resp3_words[] = {
    { "auto", CONFIG_SEARCH_BY_CLIENT },
    { "maps", CONFIG_SEARCH_MAPS },
    { "arrays", CONFIG_SEARCH_ARRAYS },
    { NULL, 0 },
};

#define OF_QUERIES .flags = CONFIG_OURS, .area = CONFIG_AREA_CLIENTS

static const struct config_row rows[] = {
    { .name = "search-default-dialect", .kind = &config_int, CONFIG_FIELD(search.default_dialect),
      .preset = "0", .max = 4, OF_QUERIES,
      .text = "Dialect of a query that names none. 0 chooses none: a field then holds for the "
              "words behind it, and any other query that dialects 1 and 2 read differently is "
              "refused.",
      .more = "A loadmodule line for RediSearch turns 0 into 1, which is that module's default." },
    { .name = "search-timeout", .kind = &config_int, CONFIG_FIELD(search.timeout_ms),
      .preset = "30000", .max = INT32_MAX, OF_QUERIES,
      .text = "Milliseconds after which a query without TIMEOUT fails; 0: never.",
      .more = "The time includes its wait for an index that is being built." },
    { .name = "search-resp3-replies", .kind = &config_enum, CONFIG_FIELD(search.resp3_replies),
      .preset = "auto", .words = resp3_words, OF_QUERIES,
      .text = "Whether search commands answer in RESP3 with the maps of RediSearch, or with the "
              "flat arrays of valkey-search.",
      .more = "With auto, a client gets arrays if the name of its library begins with Glide." },
    { .name = "search-peers-have-module", .kind = &config_bool,
      CONFIG_FIELD(search.peers_have_module), .preset = "no", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Whether replicas that run Valkey have valkey-search, and so get FT.CREATE and "
              "FT.DROPINDEX for Eir's indexes.",
      .more = "Eir cannot find that out. With yes, the AOF has those commands too, and Valkey "
              "without the module cannot load it." },
};
/* clang-format on */

const struct config_table config_table_search = { rows, COUNT_OF(rows), "SEARCH", NULL };
