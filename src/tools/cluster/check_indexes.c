/* Adds up the search indexes of the primaries with slots, and names those that lack one. */
#include "tools/cluster/check_indexes.h"

#include "base/memory.h"
#include "base/number.h"
#include "index_format/record.h"
#include "index_format/share.h"
#include "os/terminal.h"

/* A change reaches the shards one after another, so a difference must last this long. */
#define LOOK_COUNT    4
#define LOOK_PAUSE_US 150000

struct index_census {
    struct view *view;
    /* Owned, by server. NULL: it has no slots, or has not told what it has. */
    struct resp_value **replies;
    struct buffer shares; /* sorted; their names lie in the replies */
};

static void census_fini(struct index_census *census)
{
    for (size_t i = 0; i < census->view->count; i++) resp_value_destroy(census->replies[i]);
    memory_free(census->replies);
    buffer_fini(&census->shares);
}

static void add_shares(struct index_census *census, size_t shard)
{
    const struct resp_value *reply = census->replies[shard];
    for (size_t i = 0; i < reply->count; i++) {
        const struct resp_value *map = &reply->items[i], *name = resp_value_find(map, "name");
        if (name == NULL) continue;
        struct index_share share = { .name = name->text,
                                     .db = (uint32_t)field_integer(map, "db"),
                                     .is_pinned = field_integer(map, "pinned") != 0,
                                     .digest = (uint64_t)field_integer(map, "digest"),
                                     .document_count = (uint64_t)field_integer(map, "documents"),
                                     .bytes = (uint64_t)field_integer(map, "bytes"),
                                     .shard = shard };
        buffer_append(&census->shares, bytes_of(&share, sizeof(share)));
    }
}

/* A primary that does not know the command has no index that Eir could query. */
static struct index_census census_take(struct view *view)
{
    struct index_census census = { view, memory_alloc_zero(view->count * sizeof(void *)) };
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("INDEXES") };
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (server->self.is_replica || server->self.slots.count == 0) continue;
        struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
        if (reply != NULL && reply->type == RESP_ERROR &&
            !bytes_starts_with(reply->text, BYTES("ERR unknown subcommand"))) {
            resp_value_destroy(reply);
            continue;
        }
        census.replies[i] = reply;
        if (reply != NULL) add_shares(&census, i);
    }
    index_shares_sort((void *)census.shares.data, census.shares.size / sizeof(struct index_share));
    return census;
}

/* `at` begins at 0. False: there is no further index. */
static bool census_next(const struct index_census *census, size_t *at, struct index_total *total)
{
    const struct index_share *shares = (const void *)census->shares.data;
    size_t count = census->shares.size / sizeof(*shares);
    if (*at == count) return false;
    *total = index_total_of_first(shares + *at, count - *at);
    *at += total->share_count;
    return true;
}

static enum index_holding holding_of(const struct index_census *census,
                                     const struct index_total *total, size_t shard)
{
    return census->replies[shard] != NULL ? index_total_holding(total, shard) : INDEX_HELD;
}

/* A primary without search is a stage of moving in or of an upgrade, and so only gets a warning. */
static bool has_search(const struct index_census *census, size_t shard)
{
    return census->replies[shard]->type != RESP_ERROR;
}

static bool census_agrees(const struct index_census *census)
{
    struct index_total total;
    for (size_t at = 0; census_next(census, &at, &total);)
        for (size_t i = 0; i < census->view->count; i++)
            if (holding_of(census, &total, i) != INDEX_HELD && has_search(census, i)) return false;
    return true;
}

static void report_shards(const struct index_census *census, const struct index_total *total,
                          enum index_holding holding, const char *name, struct json *json)
{
    json_open(json, holding == INDEX_MISSING ? "missing_at" : "differs_at", '[');
    for (size_t i = 0; i < census->view->count; i++) {
        if (holding_of(census, total, i) != holding) continue;
        const struct remote_node *server = census->view->servers[i];
        struct console *console = census->view->console;
        if (!has_search(census, i))
            console_print(console, CONSOLE_WARNING,
                          "[WARNING] The search index %s cannot be queried across shards while "
                          "the primary %s is not Eir 0.6 or later.\n",
                          name, server->address);
        else if (holding == INDEX_MISSING)
            console_print(console, CONSOLE_BAD,
                          "[ERR] The shard of %s lacks the search index %s. Repeat its FT.CREATE, "
                          "or drop it.\n",
                          server->address, name);
        else
            console_print(console, CONSOLE_BAD,
                          "[ERR] The shard of %s has another definition of the search index %s. "
                          "Repeat its last change, or drop it.\n",
                          server->address, name);
        json_text(json, NULL, server->address);
    }
    json_close(json, ']');
}

static void report_index(const struct index_census *census, const struct index_total *total,
                         struct json *json)
{
    struct buffer name = { 0 };
    char memory[NUMBER_TEXT_MAX];
    const struct index_share *first = total->shares;
    index_record_describe(&(struct index_record){ .db = first->db, .argv = &first->name }, &name);
    buffer_append_byte(&name, '\0');
    number_print_human(total->bytes, memory);
    console_print(census->view->console, CONSOLE_PLAIN,
                  "Search index %s -> %llu documents | %s | %zu shards.\n", name.data,
                  (unsigned long long)total->document_count, memory, total->share_count);
    json_open(json, NULL, '{');
    json_bytes(json, "name", first->name);
    json_integer(json, "db", first->db);
    json_integer(json, "documents", (int64_t)total->document_count);
    json_integer(json, "bytes", (int64_t)total->bytes);
    report_shards(census, total, INDEX_MISSING, name.data, json);
    report_shards(census, total, INDEX_DIFFERS, name.data, json);
    json_close(json, '}');
    buffer_fini(&name);
}

bool check_indexes(struct view *view, struct json *json)
{
    struct index_census census = census_take(view);
    for (int looks = 1; looks < LOOK_COUNT && !census_agrees(&census); looks++) {
        census_fini(&census);
        terminal_pause(LOOK_PAUSE_US);
        census = census_take(view);
    }
    if (census.shares.size > 0) {
        struct index_total total;
        json_open(json, "indexes", '[');
        for (size_t at = 0; census_next(&census, &at, &total);) report_index(&census, &total, json);
        json_close(json, ']');
    }
    bool agrees = census_agrees(&census);
    census_fini(&census);
    return agrees;
}
