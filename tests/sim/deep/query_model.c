/* The naive model of search (query_model.h). */
#include "query_model.h"

#include "base/hash.h"
#include "base/test_hooks.h"
#include "cluster/view.h"
#include "keyspace/keyspace.h"
#include "look.h"
#include "node/core/state.h"
#include "types/hash.h"
#include <stdio.h>
#include <stdlib.h>

/* The dimension of the field g, and the number of values of each of its elements. Both are so small
 * that a float holds every distance exactly. */
#define GRAPH_DIMENSION 4
#define ELEMENT_VALUES  200
/* A history may have so many misses by chance, and one more for so many rows. */
#define MISSES_FREE 10
#define ROWS_A_MISS 20

/* ---- keys and commands ---- */

struct hash_name model_name(const struct deep *deep, unsigned hash)
{
    struct hash_name name = { "doc" };
    strcpy(name.text + 3, deep->ledger->keys[hash / HASHES_A_GROUP * KEYS_A_GROUP]);
    name.text[strlen(name.text) - 1] = (char)('a' + hash % HASHES_A_GROUP);
    return name;
}

uint32_t model_version_at(struct deep *deep, unsigned who, unsigned hash)
{
    struct keyspace *keyspace = deep->nodes[who].node->keyspace;
    struct hash_name name = model_name(deep, hash);
    struct key key = keyspace_key(keyspace, 0, bytes_text(name.text));
    const struct entry *entry = keyspace_peek(keyspace, &(struct access){ 0 }, &key);
    if (entry == NULL) return VERSION_ABSENT;
    struct hash_item item;
    uint64_t version = 0;
    bool is_valid = hash_find(entry_value(entry), BYTES("n"), 0, &item) &&
                    number_parse_unsigned(item.value, &version);
    ensure(is_valid);
    return (uint32_t)version;
}

/* Every fourth version has the vector of the one before it. So some keys have equal vectors, and
 * some writes leave a key's vector as it is. */
static int64_t graph_element(uint32_t version, unsigned index)
{
    uint64_t bits = hash_integer(version - (version % 4 == 3));
    return (int64_t)((bits >> 16 * index & 0xffff) % ELEMENT_VALUES);
}

static void print_vector(uint32_t version, bool is_of_graph, struct buffer *text)
{
    buffer_append_byte(text, '"');
    for (unsigned i = 0; i < (is_of_graph ? GRAPH_DIMENSION : 1); i++) {
        float element = (float)(is_of_graph ? graph_element(version, i) : version);
        uint32_t bits;
        memcpy(&bits, &element, sizeof(bits));
        buffer_printf(text, "\\x%02x\\x%02x\\x%02x\\x%02x", bits & 255, bits >> 8 & 255,
                      bits >> 16 & 255, bits >> 24);
    }
    buffer_append_byte(text, '"');
}

void model_print_write(const struct deep *deep, unsigned hash, uint32_t version,
                       struct buffer *text)
{
    if (version == VERSION_ABSENT) {
        buffer_printf(text, "DEL %s", model_name(deep, hash).text);
        return;
    }
    buffer_printf(text, "HSET %s n %u t t%u w t%u v ", model_name(deep, hash).text, version,
                  version % TAG_COUNT, version % TAG_COUNT);
    print_vector(version, false, text);
    buffer_append_text(text, " g ");
    print_vector(version, true, text);
}

static void print_filter(const struct model_query *query, struct buffer *text)
{
    if (query->filter == FILTER_ALL)
        buffer_append_text(text, "*");
    else if (query->filter == FILTER_FROM)
        buffer_printf(text, "(@n:[%u +inf])", query->operand);
    else if (query->filter == FILTER_WORD)
        buffer_printf(text, "(@w:t%u)", query->operand % TAG_COUNT);
    else
        buffer_printf(text, "(%s@t:{t%u})", query->filter == FILTER_TAG ? "" : "-",
                      query->operand % TAG_COUNT);
}

static void print_aggregation(const struct model_query *query, struct buffer *text)
{
    buffer_append_text(text, "FT.AGGREGATE i \"");
    print_filter(query, text);
    if (query->order == GROUPED_BY_TAG)
        buffer_append_text(text, "\" GROUPBY 1 @t REDUCE COUNT 0 AS count");
    else
        buffer_printf(text,
                      "\" LOAD 1 @__key GROUPBY 1 @__key REDUCE COUNT 0 AS count "
                      "REDUCE MAX 1 @n AS n LIMIT 0 %u",
                      query->limit);
}

void model_print_query(const struct model_query *query, struct buffer *text)
{
    if (query->order == GROUPED_BY_KEY || query->order == GROUPED_BY_TAG) {
        print_aggregation(query, text);
        return;
    }
    buffer_append_text(text, "FT.SEARCH i \"");
    print_filter(query, text);
    if (query->order == BY_NEAREST) buffer_printf(text, "=>[KNN %u @v $v]", query->limit);
    /* Without the policy, a shard would scan its few vectors. */
    bool is_of_graph = query->order == BY_GRAPH;
    if (is_of_graph)
        buffer_printf(text, "=>[KNN %u @g $v HYBRID_POLICY BATCHES AS d]", query->limit);
    buffer_printf(text, "\" RETURN %s LIMIT 0 %u", is_of_graph ? "2 d n" : "1 n", query->limit);
    if (query->order == BY_NEWEST) buffer_append_text(text, " SORTBY n DESC");
    if (!model_is_knn(query)) return;
    buffer_append_text(text, " PARAMS 2 v ");
    print_vector(query->operand, is_of_graph, text);
}

static bool matches(const struct model_query *query, uint32_t version)
{
    if (version == VERSION_ABSENT) return false;
    if (query->filter == FILTER_ALL) return true;
    if (query->filter == FILTER_FROM) return version >= query->operand;
    return (version % TAG_COUNT == query->operand % TAG_COUNT) != (query->filter == FILTER_NOT_TAG);
}

static int64_t graph_distance_of(uint32_t version, uint32_t other)
{
    int64_t sum = 0;
    for (unsigned i = 0; i < GRAPH_DIMENSION; i++) {
        int64_t gap = graph_element(version, i) - graph_element(other, i);
        sum += gap * gap;
    }
    return sum;
}

/* Rows come by rising rank, and those of equal rank by key. */
static int64_t rank_of(const struct model_query *query, uint32_t version)
{
    if (query->order == BY_KEY || query->order == GROUPED_BY_KEY) return 0;
    if (query->order == BY_GRAPH) return graph_distance_of(version, query->operand);
    return query->order == BY_NEWEST ? -(int64_t)version : llabs((int64_t)version - query->operand);
}

/* ---- windows ---- */

static const uint32_t *versions_of(const struct model_window *window, unsigned hash, size_t *count)
{
    *count = window->versions[hash].size / sizeof(uint32_t);
    return (const void *)window->versions[hash].data;
}

static bool is_allowed(const struct model_window *window, unsigned hash, uint32_t version)
{
    size_t count;
    const uint32_t *versions = versions_of(window, hash, &count);
    while (count > 0 && versions[count - 1] != version) count--;
    return count > 0;
}

void model_allow(struct model_window *window, unsigned hash, uint32_t version)
{
    if (!is_allowed(window, hash, version))
        buffer_append(&window->versions[hash], bytes_of(&version, sizeof(version)));
}

void model_forget(struct model_window *window, unsigned hash)
{
    buffer_clear(&window->versions[hash]);
}

static bool has_data(struct deep *deep, unsigned who)
{
    if (!deep->nodes[who].has_loaded || deep->nodes[who].membership == FOREIGNER) return false;
    if (!look_is_primary(deep, who)) return false;
    struct cluster_status status;
    cluster_status(deep->nodes[who].node->cluster, &status);
    return status.serves;
}

static struct slot_view view_at(struct deep *deep, unsigned who, unsigned group)
{
    struct slot_view view;
    cluster_slot_view(deep->nodes[who].node->cluster, deep->ledger->slots[group], &view);
    return view;
}

/* This is the rule of ledger_served. */
static bool is_replaced(struct deep *deep, const struct model_window *window, unsigned who,
                        unsigned group)
{
    struct author author = look_author(deep, who), latest = window->writers[group];
    if (who == latest.who || author.config_epoch >= latest.config_epoch) return false;
    return !exempt_if(EXEMPT_NO_LEASE_GUARANTEE, !author.has_lease_guarantee);
}

/* A key that the source of a move lacks is the target's, as after ASK. The target may already call
 * the slot its own. */
static void observe_split_slot(struct deep *deep, struct model_window *window, unsigned group)
{
    window->was_split[group] = true;
    node_set sources = 0, targets = 0;
    bool is_migrating = false;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!has_data(deep, who)) continue;
        struct slot_view view = view_at(deep, who, group);
        if (view.state == SLOT_IMPORTING) targets |= NODE_BIT(who);
        if (view.owner != 0 || is_replaced(deep, window, who, group)) continue;
        sources |= NODE_BIT(who);
        is_migrating |= view.state == SLOT_MIGRATING;
    }
    for (unsigned hash = group * HASHES_A_GROUP; hash < (group + 1) * HASHES_A_GROUP; hash++) {
        bool has_left = false;
        for (unsigned who = 0; who < deep->node_count; who++) {
            if (!(sources & NODE_BIT(who))) continue;
            uint32_t version = model_version_at(deep, who, hash);
            has_left |= version == VERSION_ABSENT;
            if (version != VERSION_ABSENT || view_at(deep, who, group).state != SLOT_MIGRATING)
                model_allow(window, hash, version);
        }
        for (unsigned who = 0; who < deep->node_count && is_migrating; who++) {
            if (!(targets & NODE_BIT(who))) continue;
            uint32_t version = model_version_at(deep, who, hash);
            bool is_other_copy = !has_left && version != VERSION_ABSENT &&
                                 deep->ledger->failed != 0 && !is_allowed(window, hash, version);
            COVERAGE_MARK("key-differs-at-source-and-target", is_other_copy);
            if (has_left || exempt_if(EXEMPT_TWO_COPIES_OF_MOVED_KEY, is_other_copy))
                model_allow(window, hash, version);
        }
    }
}

void model_observe(struct deep *deep, struct model_window *window, unsigned who)
{
    if (!has_data(deep, who)) return;
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        struct slot_view view = view_at(deep, who, group);
        if (view.state != SLOT_STABLE)
            observe_split_slot(deep, window, group);
        else if (view.owner == 0 && !is_replaced(deep, window, who, group))
            for (unsigned i = 0, hash = group * HASHES_A_GROUP; i < HASHES_A_GROUP; i++, hash++)
                model_allow(window, hash, model_version_at(deep, who, hash));
    }
}

void model_open(struct deep *deep, struct model_window *window)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) model_forget(window, hash);
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        window->writers[group] = deep->ledger->writers[group].author;
        window->was_split[group] = false;
    }
    for (unsigned who = 0; who < deep->node_count; who++) model_observe(deep, window, who);
}

void model_close(struct model_window *window)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) buffer_fini(&window->versions[hash]);
}

/* ---- replies ---- */

/* What a key's versions mean for one query. The ranks are those of the matching versions. */
struct candidate {
    bool may_match, must_match;
    int64_t best, worst;
    bool is_row;
};

static struct candidate candidate_of(const struct model_window *window,
                                     const struct model_query *query, unsigned hash)
{
    size_t count;
    const uint32_t *versions = versions_of(window, hash, &count);
    struct candidate candidate = { .must_match = true, .best = INT64_MAX, .worst = INT64_MIN };
    for (size_t i = 0; i < count; i++) {
        candidate.must_match &= matches(query, versions[i]);
        if (!matches(query, versions[i])) continue;
        candidate.may_match = true;
        candidate.best = MIN(candidate.best, rank_of(query, versions[i]));
        candidate.worst = MAX(candidate.worst, rank_of(query, versions[i]));
    }
    return candidate;
}

/* Whether `one` comes before `other`, whichever of their versions the shards have seen. */
static bool must_precede(const struct deep *deep, const struct candidate *candidates, unsigned one,
                         unsigned other)
{
    if (candidates[one].worst != candidates[other].best)
        return candidates[one].worst < candidates[other].best;
    return strcmp(model_name(deep, one).text, model_name(deep, other).text) < 0;
}

static bool has_exact_distance(const struct model_query *query, const struct resp_value *fields,
                               uint32_t version)
{
    double distance;
    return query->order != BY_GRAPH || (number_parse_double(fields->items[1].text, &distance) &&
                                        distance == (double)rank_of(query, version));
}

/* Returns the key of a row that is right in itself, or HASH_COUNT after a violation. */
static unsigned check_row(struct deep *deep, const struct model_window *window,
                          const struct model_query *query, const struct resp_value *reply,
                          size_t row)
{
    bool is_group = query->order == GROUPED_BY_KEY;
    const struct resp_value *fields = &reply->items[is_group ? 1 + row : 2 + 2 * row];
    if (fields->count != (is_group ? 6 : query->order == BY_GRAPH ? 4 : 2)) {
        deep_violate(deep, "wrong reply: a row has %zu names and values", fields->count);
        return HASH_COUNT;
    }
    struct bytes key = is_group ? fields->items[1].text : reply->items[1 + 2 * row].text;
    unsigned hash = 0;
    while (hash < HASH_COUNT && !bytes_equal(key, bytes_text(model_name(deep, hash).text))) hash++;
    uint64_t version;
    if (hash == HASH_COUNT ||
        !number_parse_unsigned(fields->items[fields->count - 1].text, &version))
        deep_violate(deep, "wrong reply: a row has no known key, or no version");
    else if (is_group && !bytes_equal(fields->items[3].text, BYTES("1")))
        deep_violate(deep, "counted twice: the group of %s has %s documents", key.data,
                     fields->items[3].text.data);
    else if (!is_allowed(window, hash, (uint32_t)version))
        deep_violate(deep, "stale row: no owner had version %u of %s during the query",
                     (unsigned)version, key.data);
    else if (!matches(query, (uint32_t)version))
        deep_violate(deep, "wrong row: version %u of %s does not match", (unsigned)version,
                     key.data);
    else if (!has_exact_distance(query, fields, (uint32_t)version))
        deep_violate(deep, "wrong distance: version %u of %s is not %s away", (unsigned)version,
                     key.data, fields->items[1].text.data);
    else
        return hash;
    return HASH_COUNT;
}

static void check_total(struct deep *deep, const struct model_window *window,
                        const struct model_query *query, int64_t total)
{
    int64_t least = 0, most = 0, split = 0;
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        struct candidate candidate = candidate_of(window, query, hash);
        least += candidate.must_match;
        most += candidate.may_match;
        split += candidate.may_match && window->was_split[hash / HASHES_A_GROUP];
    }
    /* An aggregation counts each key once, also while it moves. */
    if (query->order == GROUPED_BY_KEY || query->order == GROUPED_BY_TAG) split = 0;
    if (model_is_knn(query)) least = MIN(least, query->limit);
    if (total < least)
        deep_violate(deep, "short result: the total is %lld, but %lld keys matched all the time",
                     (long long)total, (long long)least);
    else if (total > most && !exempt_if(EXEMPT_TOTAL_IN_MOVE_BY_KEYS, total <= most + split))
        deep_violate(deep, "counted twice: the total is %lld, but at most %lld keys matched",
                     (long long)total, (long long)most);
}

/* Counts the keys that have matched with this tag all the time, and at some time. */
static void bound_group(const struct model_window *window, const struct model_query *query,
                        unsigned tag, uint64_t *least, uint64_t *most)
{
    *least = *most = 0;
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        size_t count, member_count = 0;
        const uint32_t *versions = versions_of(window, hash, &count);
        for (size_t i = 0; i < count; i++)
            member_count += matches(query, versions[i]) && versions[i] % TAG_COUNT == tag;
        *least += member_count == count;
        *most += member_count > 0;
    }
}

static void check_groups(struct deep *deep, const struct model_window *window,
                         const struct model_query *query, const struct resp_value *reply)
{
    size_t row = 1;
    uint64_t total = 0;
    for (unsigned tag = 0; tag < TAG_COUNT; tag++) {
        char name[] = { 't', (char)('0' + tag), 0 };
        uint64_t count = 0, least, most;
        const struct resp_value *fields = &reply->items[row];
        row += row < reply->count && fields->count == 4 &&
               bytes_equal(fields->items[1].text, bytes_text(name)) &&
               number_parse_unsigned(fields->items[3].text, &count);
        bound_group(window, query, tag, &least, &most);
        if (count < least || count > most)
            deep_violate(deep, "%s: %s has %llu documents, not %llu to %llu",
                         count < least ? "short result" : "counted twice", name,
                         (unsigned long long)count, (unsigned long long)least,
                         (unsigned long long)most);
        total += count;
    }
    if (row != reply->count) deep_violate(deep, "wrong reply: a group is unknown, or out of order");
    check_total(deep, window, query, (int64_t)total);
}

/* A row is a miss if there were `count` nearer keys all the time. */
static void count_misses(struct deep *deep, const struct candidate *candidates,
                         const unsigned *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t nearer_count = 0;
        for (unsigned hash = 0; hash < HASH_COUNT; hash++)
            nearer_count +=
                candidates[hash].must_match && candidates[hash].worst < candidates[rows[i]].best;
        deep->ledger->counts.graph_misses += nearer_count >= count;
    }
    deep->ledger->counts.graph_rows += count;
}

void model_check_recall(struct deep *deep)
{
    const struct ledger_counts *counts = &deep->ledger->counts;
    if (counts->graph_misses > MISSES_FREE + counts->graph_rows / ROWS_A_MISS)
        deep_violate(deep, "low recall: %llu of %llu rows are not among the nearest",
                     (unsigned long long)counts->graph_misses,
                     (unsigned long long)counts->graph_rows);
}

static void check_rows(struct deep *deep, const struct model_window *window,
                       const struct model_query *query, const struct resp_value *reply)
{
    size_t row_size = query->order == GROUPED_BY_KEY ? 1 : 2, count = (reply->count - 1) / row_size;
    if (reply->count != 1 + count * row_size || count > query->limit) {
        deep_violate(deep, "wrong reply: a query has got half a row, or too many rows");
        return;
    }
    struct candidate candidates[HASH_COUNT];
    for (unsigned hash = 0; hash < HASH_COUNT; hash++)
        candidates[hash] = candidate_of(window, query, hash);
    unsigned rows[HASH_COUNT];
    ensure(query->limit <= HASH_COUNT);
    for (size_t i = 0; i < count; i++) {
        rows[i] = check_row(deep, window, query, reply, i);
        if (rows[i] == HASH_COUNT) return;
        struct hash_name name = model_name(deep, rows[i]);
        if (candidates[rows[i]].is_row)
            deep_violate(deep, "counted twice: %s has two rows", name.text);
        candidates[rows[i]].is_row = true;
        if (i > 0 && must_precede(deep, candidates, rows[i], rows[i - 1]))
            deep_violate(deep, "wrong order: %s belongs before the previous row", name.text);
    }
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        if (!candidates[hash].must_match || candidates[hash].is_row) continue;
        bool is_due = count < query->limit;
        for (size_t i = 0; i < count && !is_due && query->order != BY_GRAPH; i++)
            is_due = must_precede(deep, candidates, hash, rows[i]);
        if (is_due)
            deep_violate(deep, "short result: %s matched all the time, but has no row",
                         model_name(deep, hash).text);
    }
    /* A query for all keys can miss none, and would only flatter the recall. */
    if (query->order == BY_GRAPH && count == query->limit && count < HASH_COUNT)
        count_misses(deep, candidates, rows, count);
    check_total(deep, window, query, reply->items[0].integer);
}

void model_check(struct deep *deep, const struct model_window *window,
                 const struct model_query *query, const struct resp_value *reply)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++)
        if (window->versions[hash].size == 0)
            deep_violate(deep, "missing shard: a query has a result, but nobody served %s",
                         model_name(deep, hash).text);
    if (reply->count == 0 || reply->items[0].type != RESP_INTEGER)
        deep_violate(deep, "wrong reply: a query has got no total");
    else if (query->order == GROUPED_BY_TAG)
        check_groups(deep, window, query, reply);
    else
        check_rows(deep, window, query, reply);
}
