/* The naive model of search (query_model.h). */
#include "query_model.h"

#include "base/hash.h"
#include "base/test_hooks.h"
#include "cluster/view.h"
#include "keyspace/keyspace.h"
#include "look.h"
#include "node/core/state.h"
#include "types/hash.h"
#include <stdarg.h>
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

static uint32_t version_at(struct deep *deep, unsigned who, unsigned hash, time_ms wall_ms)
{
    struct keyspace *keyspace = deep->nodes[who].node->keyspace;
    struct hash_name name = model_name(deep, hash);
    struct key key = keyspace_key(keyspace, 0, bytes_text(name.text));
    struct access access = { .wall_ms = wall_ms };
    const struct entry *entry = keyspace_peek(keyspace, &access, &key);
    if (entry == NULL) return VERSION_ABSENT;
    struct hash_item item;
    uint64_t version = 0;
    bool is_valid = hash_find(entry_value(entry), BYTES("n"), 0, &item) &&
                    number_parse_unsigned(item.value, &version);
    ensure(is_valid);
    return (uint32_t)version;
}

uint32_t model_version_at(struct deep *deep, unsigned who, unsigned hash)
{
    return version_at(deep, who, hash, node_shell_clock(deep, &deep->nodes[who]).wall_ms);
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
    buffer_printf(text, "HSET %s n %u s %u t t%u w t%u v ", model_name(deep, hash).text, version,
                  version, version % TAG_COUNT, version % TAG_COUNT);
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
        buffer_append_text(text, "\" LOAD 1 @s GROUPBY 1 @t REDUCE COUNT 0 AS count "
                                 "REDUCE SUM 1 @s AS sum");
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
    if (query->may_omit) buffer_append_text(text, " SOMESHARDS");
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
    const struct model_moment *moment = window->chosen[hash / HASHES_A_GROUP];
    *count = moment != NULL ? 1 : window->versions[hash].size / sizeof(uint32_t);
    return moment != NULL ? &moment->versions[hash] : (const void *)window->versions[hash].data;
}

static const struct model_moment *moments_of(const struct model_window *window, size_t *count)
{
    *count = window->moments.size / sizeof(struct model_moment);
    return (const void *)window->moments.data;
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

static void set_apart(struct model_window *window, group_set owned)
{
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        window->together[group] &= owned & 1u << group ? owned : ~owned;
}

void model_observe(struct deep *deep, struct model_window *window, unsigned who)
{
    if (!has_data(deep, who)) return;
    group_set owned = 0;
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        struct slot_view view = view_at(deep, who, group);
        if (view.owner == 0) owned |= 1u << group;
        if (view.state != SLOT_STABLE)
            observe_split_slot(deep, window, group);
        else if (view.owner == 0 && !is_replaced(deep, window, who, group))
            for (unsigned i = 0, hash = group * HASHES_A_GROUP; i < HASHES_A_GROUP; i++, hash++)
                model_allow(window, hash, model_version_at(deep, who, hash));
    }
    set_apart(window, owned);
}

/* A moment counts even while its node does not serve, since the query may go on when it does.
 * A replica's counts only as a moment: its versions are fresh only if a primary has had them too.
 */
void model_observe_moment(struct deep *deep, struct model_window *window, unsigned who,
                          time_ms wall_ms)
{
    ptrdiff_t owner = MAX(cluster_peer_primary(deep->nodes[who].node->cluster, 0), 0);
    model_observe(deep, window, who);
    struct model_moment moment = { 0 };
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        if (view_at(deep, who, hash / HASHES_A_GROUP).owner != owner) continue;
        moment.owned |= 1u << hash / HASHES_A_GROUP;
        moment.versions[hash] = version_at(deep, who, hash, wall_ms);
    }
    set_apart(window, moment.owned);
    size_t count;
    const struct model_moment *moments = moments_of(window, &count);
    while (count > 0 && memcmp(&moments[count - 1], &moment, sizeof(moment)) != 0) count--;
    if (count == 0) buffer_append(&window->moments, bytes_of(&moment, sizeof(moment)));
}

void model_open(struct deep *deep, struct model_window *window)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) model_forget(window, hash);
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        window->writers[group] = deep->ledger->writers[group].author;
        window->was_split[group] = false;
        window->together[group] = ~(group_set)0;
    }
    buffer_clear(&window->moments);
    for (unsigned who = 0; who < deep->node_count; who++) model_observe(deep, window, who);
}

void model_close(struct model_window *window)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) buffer_fini(&window->versions[hash]);
    buffer_fini(&window->moments);
}

/* ---- replies ---- */

/* One comparison of a reply with a window. Most choices of moments are wrong, so a misfit is not
 * yet a violation. */
struct check {
    struct deep *deep;
    struct model_window *window;
    const struct model_query *query;
    const struct resp_value *reply;
    bool is_of_moments;
    char why[200]; /* the first misfit; "": none */
};

[[gnu::format(printf, 2, 3)]] static void reject(struct check *check, const char *format, ...)
{
    if (check->why[0] != 0) return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(check->why, sizeof(check->why), format, arguments);
    va_end(arguments);
}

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

/* Returns the key of a row that is right in itself, or HASH_COUNT after a misfit. */
static unsigned check_row(struct check *check, size_t row)
{
    const struct model_query *query = check->query;
    const struct resp_value *reply = check->reply;
    bool is_group = query->order == GROUPED_BY_KEY;
    const struct resp_value *fields = &reply->items[is_group ? 1 + row : 2 + 2 * row];
    if (fields->count != (is_group ? 6 : query->order == BY_GRAPH ? 4 : 2)) {
        reject(check, "wrong reply: a row has %zu names and values", fields->count);
        return HASH_COUNT;
    }
    struct bytes key = is_group ? fields->items[1].text : reply->items[1 + 2 * row].text;
    unsigned hash = 0;
    while (hash < HASH_COUNT && !bytes_equal(key, bytes_text(model_name(check->deep, hash).text)))
        hash++;
    uint64_t version;
    if (hash == HASH_COUNT ||
        !number_parse_unsigned(fields->items[fields->count - 1].text, &version))
        reject(check, "wrong reply: a row has no known key, or no version");
    else if (is_group && !bytes_equal(fields->items[3].text, BYTES("1")))
        reject(check, "counted twice: the group of %s has %s documents", key.data,
               fields->items[3].text.data);
    else if (!is_allowed(check->window, hash, (uint32_t)version))
        reject(check, "stale row: no owner had version %u of %s then", (unsigned)version, key.data);
    else if (!matches(query, (uint32_t)version))
        reject(check, "wrong row: version %u of %s does not match", (unsigned)version, key.data);
    else if (!has_exact_distance(query, fields, (uint32_t)version))
        reject(check, "wrong distance: version %u of %s is not %s away", (unsigned)version,
               key.data, fields->items[1].text.data);
    else
        return hash;
    return HASH_COUNT;
}

static void check_total(struct check *check, int64_t total)
{
    const struct model_query *query = check->query;
    int64_t least = 0, most = 0, split = 0;
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        struct candidate candidate = candidate_of(check->window, query, hash);
        least += candidate.must_match;
        most += candidate.may_match;
        split += candidate.may_match && check->window->was_split[hash / HASHES_A_GROUP];
    }
    /* An aggregation counts each key once, also while it moves. */
    if (query->order == GROUPED_BY_KEY || query->order == GROUPED_BY_TAG) split = 0;
    if (model_is_knn(query)) {
        least = MIN(least, query->limit);
        most = MIN(most, query->limit);
    }
    if (total < least)
        reject(check, "short result: the total is %lld, but %lld keys matched all the time",
               (long long)total, (long long)least);
    else if (total > most && !exempt_if(EXEMPT_TOTAL_IN_MOVE_BY_KEYS, total <= most + split))
        reject(check, "counted twice: the total is %lld, but at most %lld keys matched",
               (long long)total, (long long)most);
}

struct range {
    uint64_t least, most;
};

/* The bounds of the number of keys that match with this tag, or of the sum of their versions. */
static struct range bound_group(const struct check *check, unsigned tag, bool is_sum)
{
    struct range all = { 0 };
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        size_t count;
        const uint32_t *versions = versions_of(check->window, hash, &count);
        struct range one = { UINT64_MAX, 0 };
        for (size_t i = 0; i < count; i++) {
            bool is_member = matches(check->query, versions[i]) && versions[i] % TAG_COUNT == tag;
            uint64_t share = !is_member ? 0 : is_sum ? versions[i] : 1;
            one = (struct range){ MIN(one.least, share), MAX(one.most, share) };
        }
        all = (struct range){ all.least + one.least, all.most + one.most };
    }
    return all;
}

static void check_group(struct check *check, unsigned tag, uint64_t count, uint64_t sum)
{
    struct range counts = bound_group(check, tag, false), sums = bound_group(check, tag, true);
    if (count < counts.least || count > counts.most)
        reject(check, "%s: t%u has %llu documents, not %llu to %llu",
               count < counts.least ? "short result" : "counted twice", tag,
               (unsigned long long)count, (unsigned long long)counts.least,
               (unsigned long long)counts.most);
    else if (sum < sums.least || sum > sums.most)
        reject(check, "wrong sum: t%u has %llu, not %llu to %llu", tag, (unsigned long long)sum,
               (unsigned long long)sums.least, (unsigned long long)sums.most);
}

static void check_groups(struct check *check)
{
    const struct resp_value *reply = check->reply;
    size_t row = 1;
    uint64_t total = 0;
    for (unsigned tag = 0; tag < TAG_COUNT; tag++) {
        char name[] = { 't', (char)('0' + tag), 0 };
        uint64_t count = 0, sum = 0;
        const struct resp_value *fields = &reply->items[row];
        row += row < reply->count && fields->count == 6 &&
               bytes_equal(fields->items[1].text, bytes_text(name)) &&
               number_parse_unsigned(fields->items[3].text, &count) &&
               number_parse_unsigned(fields->items[5].text, &sum);
        check_group(check, tag, count, sum);
        total += count;
    }
    if (row != reply->count) reject(check, "wrong reply: a group is unknown, or out of order");
    check_total(check, (int64_t)total);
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

static void check_rows(struct check *check)
{
    const struct model_query *query = check->query;
    const struct resp_value *reply = check->reply;
    size_t row_size = query->order == GROUPED_BY_KEY ? 1 : 2, count = (reply->count - 1) / row_size;
    if (reply->count != 1 + count * row_size || count > query->limit) {
        reject(check, "wrong reply: a query has got half a row, or too many rows");
        return;
    }
    struct candidate candidates[HASH_COUNT];
    for (unsigned hash = 0; hash < HASH_COUNT; hash++)
        candidates[hash] = candidate_of(check->window, query, hash);
    unsigned rows[HASH_COUNT];
    ensure(query->limit <= HASH_COUNT);
    for (size_t i = 0; i < count; i++) {
        rows[i] = check_row(check, i);
        if (rows[i] == HASH_COUNT) return;
        struct hash_name name = model_name(check->deep, rows[i]);
        if (candidates[rows[i]].is_row) reject(check, "counted twice: %s has two rows", name.text);
        candidates[rows[i]].is_row = true;
        if (i > 0 && must_precede(check->deep, candidates, rows[i], rows[i - 1]))
            reject(check, "wrong order: %s belongs before the previous row", name.text);
    }
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        if (!candidates[hash].must_match || candidates[hash].is_row) continue;
        bool is_due = count < query->limit;
        for (size_t i = 0; i < count && !is_due && query->order != BY_GRAPH; i++)
            is_due = must_precede(check->deep, candidates, hash, rows[i]);
        if (is_due)
            reject(check, "short result: %s matched all the time, but has no row",
                   model_name(check->deep, hash).text);
    }
    /* A query for all keys can miss none, and would only flatter the recall. */
    if (query->order == BY_GRAPH && count == query->limit && count < HASH_COUNT &&
        !check->is_of_moments)
        count_misses(check->deep, candidates, rows, count);
    check_total(check, reply->items[0].integer);
}

static bool fits(struct check *check)
{
    check->why[0] = 0;
    if (check->query->order == GROUPED_BY_TAG)
        check_groups(check);
    else
        check_rows(check);
    return check->why[0] == 0;
}

static void choose(struct model_window *window, group_set groups, const struct model_moment *moment)
{
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        if (groups & 1u << group) window->chosen[group] = moment;
}

/* Whether the groups of `left` have moments, one for each shard, with which the reply fits. A reply
 * that does not fit the first choices cannot fit more of them, which keeps the search short. */
static bool fits_moments(struct check *check, group_set left)
{
    if (left == 0) return true;
    struct model_window *window = check->window;
    group_set shard = window->together[__builtin_ctz(left)] & left;
    size_t count;
    const struct model_moment *moments = moments_of(window, &count);
    bool has_fit = false;
    for (size_t i = 0; i < count && !has_fit; i++) {
        if (!(moments[i].owned & shard)) continue;
        choose(window, shard, &moments[i]);
        has_fit = fits(check) && fits_moments(check, left & ~shard);
    }
    choose(window, shard, NULL);
    return has_fit;
}

void model_check(struct deep *deep, struct model_window *window, const struct model_query *query,
                 const struct resp_value *reply)
{
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        if (window->versions[hash].size > 0) continue;
        deep_violate(deep, "missing shard: a query has a result, but nobody served %s",
                     model_name(deep, hash).text);
        return;
    }
    if (reply->count == 0 || reply->items[0].type != RESP_INTEGER) {
        deep_violate(deep, "wrong reply: a query has got no total");
        return;
    }
    struct check check = { .deep = deep, .window = window, .query = query, .reply = reply };
    if (!fits(&check)) {
        deep_violate(deep, "%s", check.why);
        return;
    }
    group_set whole = 0;
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        if (!window->was_split[group]) whole |= 1u << group;
    check.is_of_moments = true;
    if (!fits_moments(&check, whole))
        deep_violate(deep, "mixed moments: no moment of each shard fits; the last try: %s",
                     check.why[0] != 0 ? check.why : "a shard has taken none");
}

void model_check_recall(struct deep *deep)
{
    const struct ledger_counts *counts = &deep->ledger->counts;
    if (counts->graph_misses > MISSES_FREE + counts->graph_rows / ROWS_A_MISS)
        deep_violate(deep, "low recall: %llu of %llu rows are not among the nearest",
                     (unsigned long long)counts->graph_misses,
                     (unsigned long long)counts->graph_rows);
}
