/* Reading the clauses of FT.HYBRID, and making its requests with the parser of FT.SEARCH. */
#include "search/query/hybrid.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/number.h"
#include "search/query/parser.h"
#include <math.h>

/* The defaults are those of Redis 8.4. */
#define DEFAULT_K        10
#define DEFAULT_WINDOW   20
#define DEFAULT_CONSTANT 60
#define DEFAULT_ALPHA    0.3
#define DEFAULT_BETA     0.7
/* FILTER count expression POLICY policy BATCH_SIZE size */
#define FILTER_COUNT_MAX 5

/* ---- Options ---- */

static bool read_amount(struct arguments *arguments, const char *keyword, double *amount)
{
    if (!arguments_double(arguments, keyword, amount)) return false;
    return (*amount >= 0 && isfinite(*amount)) ||
           arguments_fail(arguments, "Bad arguments for %s: it is negative or infinite", keyword);
}

/* Checks the value, and keeps its text for the parser of queries. */
static bool read_tuning(struct arguments *arguments, const char *keyword, bool is_count,
                        struct bytes *text)
{
    uint64_t count;
    double amount;
    *text = arguments_peek(arguments, 0);
    return is_count ? arguments_integer(arguments, keyword, 0, UINT32_MAX, &count)
                    : read_amount(arguments, keyword, &amount);
}

static bool read_score_name(struct arguments *arguments, struct hybrid_clauses *clauses,
                            enum hybrid_score score)
{
    struct bytes name, *names = clauses->score_names;
    if (names[score].size > 0)
        return arguments_fail(arguments, "Multiple YIELD_SCORE_AS are not allowed in one clause");
    if (!arguments_text(arguments, "YIELD_SCORE_AS", &name)) return false;
    if (name.size == 0 || name.size > SEARCH_DISTANCE_NAME_SIZE_MAX)
        return arguments_fail(arguments, "Name of a score must have 1 to %d bytes",
                              SEARCH_DISTANCE_NAME_SIZE_MAX);
    bool is_taken = bytes_equal(name, BYTES("__key")) ||
                    (score != HYBRID_COMBINED && bytes_equal(name, BYTES("__score")));
    for (size_t i = 0; i < HYBRID_SCORE_COUNT; i++) is_taken |= bytes_equal(names[i], name);
    names[score] = name;
    return !is_taken || arguments_fail(arguments, "Property `%s` specified more than once",
                                       search_shown(name).text);
}

typedef bool (*option_reader)(struct arguments *arguments, struct hybrid_clauses *clauses);

/* Reads a count, and options that have so many arguments in all. */
static bool read_counted(struct arguments *arguments, const char *keyword,
                         option_reader read_option, struct hybrid_clauses *clauses)
{
    const struct bytes *list;
    size_t count;
    if (!arguments_list(arguments, keyword, SEARCH_ARGUMENTS_MAX, &list, &count)) return false;
    struct arguments inner = *arguments;
    inner.count = arguments->at;
    inner.at -= count;
    while (arguments_left(&inner) > 0)
        if (!read_option(&inner, clauses)) return false;
    return true;
}

static bool number_follows(const struct arguments *arguments, uint64_t max)
{
    uint64_t number;
    return number_parse_unsigned(arguments_peek(arguments, 0), &number) && number <= max;
}

/* ---- The clauses ---- */

static bool expect(struct arguments *arguments, const char *keyword)
{
    if (arguments_accept(arguments, keyword)) return true;
    arguments->at += arguments_left(arguments) > 0;
    return arguments_fail(arguments, "The %s keyword is expected", keyword);
}

static bool read_search(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    bool is_read =
        expect(arguments, "SEARCH") && arguments_text(arguments, "SEARCH", &clauses->query);
    while (is_read) {
        if (arguments_accept(arguments, "SCORER"))
            is_read = clauses->has_scorer = arguments_text(arguments, "SCORER", &clauses->scorer);
        else if (arguments_accept(arguments, "YIELD_SCORE_AS"))
            is_read = read_score_name(arguments, clauses, HYBRID_TEXT);
        else
            break;
    }
    return is_read;
}

/* SHARD_K_RATIO trades exactness for speed on other servers, and is only checked. */
static bool read_method_option(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    struct vsim_clause *vsim = &clauses->vsim;
    double ignored;
    if (arguments_accept(arguments, "YIELD_SCORE_AS"))
        return read_score_name(arguments, clauses, HYBRID_VECTOR);
    if (vsim->is_range) {
        if (arguments_accept(arguments, "RADIUS"))
            return read_amount(arguments, "RADIUS", &vsim->radius);
        if (arguments_accept(arguments, "EPSILON"))
            return read_tuning(arguments, "EPSILON", false, &vsim->epsilon);
    } else {
        if (arguments_accept(arguments, "K"))
            return arguments_integer(arguments, "K", 1, SEARCH_ROWS_MAX,
                                     &clauses->rule.windows[HYBRID_VECTOR]);
        if (arguments_accept(arguments, "EF_RUNTIME"))
            return read_tuning(arguments, "EF_RUNTIME", true, &vsim->ef_runtime);
        if (arguments_accept(arguments, "SHARD_K_RATIO"))
            return read_amount(arguments, "SHARD_K_RATIO", &ignored);
    }
    return arguments_fail_unknown(arguments);
}

static bool read_method(struct arguments *arguments, struct hybrid_clauses *clauses, bool is_range)
{
    clauses->vsim.is_range = is_range;
    clauses->vsim.radius = NAN;
    if (!read_counted(arguments, is_range ? "RANGE" : "KNN", read_method_option, clauses))
        return false;
    return !is_range || !isnan(clauses->vsim.radius) ||
           arguments_fail(arguments, "Bad arguments for RANGE: RADIUS is missing");
}

static bool read_filter_option(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    static const char *const policies[] = { "BATCHES", "ADHOC", "ADHOC_BF", NULL };
    struct bytes ignored;
    if (!clauses->has_filter)
        return clauses->has_filter = arguments_text(arguments, "FILTER", &clauses->filter);
    if (arguments_accept(arguments, "BATCH_SIZE"))
        return read_tuning(arguments, "BATCH_SIZE", true, &ignored);
    if (!arguments_accept(arguments, "POLICY")) return arguments_fail_unknown(arguments);
    int policy = arguments_accept_any(arguments, policies);
    clauses->vsim.policy = policy == 0 ? POLICY_GRAPH : POLICY_SCAN;
    return policy >= 0 ||
           arguments_fail(arguments, "Bad arguments for POLICY: ADHOC or BATCHES is expected");
}

/* Redis 8.4 has no count before the expression, and later releases have one. */
static bool read_filter(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    if (!number_follows(arguments, FILTER_COUNT_MAX)) return read_filter_option(arguments, clauses);
    if (!read_counted(arguments, "FILTER", read_filter_option, clauses)) return false;
    return clauses->has_filter ||
           arguments_fail(arguments, "Bad arguments for FILTER: a value is missing");
}

/* A second FILTER is left for the steps. */
static bool read_vsim(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    static const char *const methods[] = { "KNN", "RANGE", NULL };
    struct vsim_clause *vsim = &clauses->vsim;
    if (!expect(arguments, "VSIM") || !arguments_text(arguments, "VSIM", &vsim->field))
        return false;
    if (!bytes_starts_with(vsim->field, BYTES("@")))
        return arguments_fail(arguments, "Bad arguments for VSIM: `%s` does not begin with @",
                              search_shown(vsim->field).text);
    vsim->field = bytes_from(vsim->field, 1);
    bool is_read = arguments_text(arguments, "VSIM", &vsim->vector);
    for (int method = -1; is_read;) {
        if (method < 0 && (method = arguments_accept_any(arguments, methods)) >= 0)
            is_read = read_method(arguments, clauses, method == 1);
        else if (!clauses->has_filter && arguments_accept(arguments, "FILTER"))
            is_read = read_filter(arguments, clauses);
        else if (arguments_accept(arguments, "YIELD_SCORE_AS"))
            is_read = read_score_name(arguments, clauses, HYBRID_VECTOR);
        else
            break;
    }
    return is_read;
}

static bool read_combine_option(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    struct hybrid_rule *rule = &clauses->rule;
    if (arguments_accept(arguments, "YIELD_SCORE_AS"))
        return read_score_name(arguments, clauses, HYBRID_COMBINED);
    if (arguments_accept(arguments, "WINDOW"))
        return arguments_integer(arguments, "WINDOW", 1, SEARCH_ROWS_MAX,
                                 &rule->windows[HYBRID_TEXT]);
    if (!rule->is_linear && arguments_accept(arguments, "CONSTANT"))
        return read_amount(arguments, "CONSTANT", &rule->constant);
    if (rule->is_linear && arguments_accept(arguments, "ALPHA"))
        return read_amount(arguments, "ALPHA", &rule->alpha);
    if (rule->is_linear && arguments_accept(arguments, "BETA"))
        return read_amount(arguments, "BETA", &rule->beta);
    return arguments_fail_unknown(arguments);
}

/* redis-py leaves out the count if there are no options. */
static bool read_combine(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    struct hybrid_rule *rule = &clauses->rule;
    if (arguments_accept(arguments, "FUNCTION")) return arguments_refuse(arguments, "FUNCTION");
    rule->is_linear = arguments_accept(arguments, "LINEAR");
    if (!rule->is_linear && !arguments_accept(arguments, "RRF"))
        return arguments_fail(arguments, "Bad arguments for COMBINE: RRF or LINEAR is expected");
    rule->alpha = rule->beta = NAN;
    if (number_follows(arguments, UINT64_MAX) &&
        !read_counted(arguments, "COMBINE", read_combine_option, clauses))
        return false;
    if (!isnan(rule->alpha) != !isnan(rule->beta))
        return arguments_fail(arguments, "Bad arguments for LINEAR: it needs both ALPHA and BETA");
    if (isnan(rule->alpha)) {
        rule->alpha = DEFAULT_ALPHA;
        rule->beta = DEFAULT_BETA;
    }
    return !arguments_accept(arguments, "YIELD_SCORE_AS") ||
           read_score_name(arguments, clauses, HYBRID_COMBINED);
}

bool hybrid_read_clauses(struct arguments *arguments, struct hybrid_clauses *clauses)
{
    ensure(arguments->at == 0);
    *clauses = (struct hybrid_clauses){ .filter = BYTES("*"), .rule.constant = DEFAULT_CONSTANT };
    bool is_read = read_search(arguments, clauses) && read_vsim(arguments, clauses) &&
                   (!arguments_accept(arguments, "COMBINE") || read_combine(arguments, clauses));
    clauses->argument_count = arguments->at;
    return is_read;
}

/* ---- Keywords that are all optional ----
 *
 * RedisVL sends `~@text:(a | b) filter`, which matches all that the filter does. A document without
 * any of the keywords would get a rank by its length or its key, and with it a share of the
 * combined score. So where a query has nothing but optional clauses and filters, one of the
 * optional clauses must match. A filter may have words too, if the vector's FILTER repeats them. */

/* A digest of the words that are neither optional nor negated, in any order. 0: there are none. */
static uint64_t digest_words(const struct query_node *node)
{
    if (node->kind == QUERY_OPTIONAL || node->kind == QUERY_NOT) return 0;
    uint64_t sum = node->kind == QUERY_WORD ? crc64(1, node->text) : 0;
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        sum += digest_words(child);
    return sum;
}

/* Moves the optional operands of an AND, and of the plain ANDs in it, to the list. An OR with one
 * operand stands for each, since that has a weight of its own too. */
static void take_optional(struct query_node *all, struct node_list *taken)
{
    for (struct query_node **link = &all->first_child, *child; (child = *link) != NULL;) {
        bool is_plain = child->kind == QUERY_AND && child->weight == 1;
        if (is_plain) take_optional(child, taken);
        if (child->kind != QUERY_OPTIONAL && !(is_plain && child->first_child == NULL)) {
            link = &child->next;
            continue;
        }
        *link = child->next;
        child->next = NULL;
        if (is_plain) continue;
        child->kind = QUERY_OR;
        node_list_add(taken, child);
    }
}

static void require_keyword(struct query_parser *parser, struct query_node *node,
                            uint64_t filter_digest)
{
    if (node->kind == QUERY_OPTIONAL) node->kind = QUERY_OR;
    if (node->kind == QUERY_OR) {
        for (struct query_node *child = node->first_child; child != NULL; child = child->next)
            require_keyword(parser, child, filter_digest);
    }
    if (node->kind != QUERY_AND) return;
    uint64_t digest = digest_words(node);
    if (digest != 0 && digest != filter_digest) return;
    struct node_list optional = { 0 };
    take_optional(node, &optional);
    struct query_node *any = parser_join(parser, QUERY_OR, optional);
    if (any == NULL) return;
    any->next = node->first_child;
    node->first_child = any;
}

/* ---- The requests ---- */

static bool check_score_names(const struct search_definition *definition,
                              const struct hybrid_clauses *clauses, struct search_error *error)
{
    for (size_t i = 0; i < HYBRID_SCORE_COUNT; i++) {
        struct bytes name = clauses->score_names[i];
        if (name.size > 0 && search_definition_find_field(definition, name) >= 0)
            return search_fail(error, "Property `%s` already exists in schema",
                               search_shown(name).text);
    }
    return true;
}

/* An option without effect fills the place of the clauses, so that errors name the right places. */
static void write_options(const struct hybrid_clauses *clauses, struct bytes *options)
{
    size_t count = clauses->argument_count;
    ensure(count >= 5);
    for (size_t i = 0; i < count; i++) options[i] = BYTES("WITHCOUNT");
    options[0] = clauses->query;
    if (clauses->has_scorer) {
        options[2] = BYTES("SCORER");
        options[3] = clauses->scorer;
    }
}

struct search_request *hybrid_request_create(const struct search_definition *definition,
                                             struct hybrid_clauses *clauses, struct bytes *options,
                                             size_t count, struct search_error *error)
{
    if (!check_score_names(definition, clauses, error)) return NULL;
    write_options(clauses, options);
    struct search_request *text = search_request_create(definition, options, count, 2, error);
    if (text == NULL) return NULL;
    options[0] = clauses->filter;
    if (text->dialect == 1)
        search_fail(error, "FT.HYBRID does not have DIALECT 1");
    else if (text->has_knn)
        search_fail(error, "SEARCH cannot have KNN, which belongs to VSIM");
    else
        text->second =
            search_request_create_vsim(definition, options, count, &clauses->vsim, error);
    if (text->second == NULL) {
        search_request_destroy(text);
        return NULL;
    }
    require_keyword(&(struct query_parser){ .request = text, .error = error }, text->query,
                    digest_words(text->second->query));
    text->order = ORDER_BY_SCORE;
    text->is_descending = text->has_scores = true;
    text->distance_count = 0;
    clauses->rule.metric = definition->fields[text->second->distances[0]->field].vector.metric;
    return text;
}

/* The defaults grow with the page, so that no limit which the client has not set cuts it short. */
void hybrid_choose_windows(struct hybrid_rule *rule, struct search_request *request,
                           uint64_t row_count)
{
    uint64_t window = rule->windows[HYBRID_TEXT], k = rule->windows[HYBRID_VECTOR];
    row_count = MIN(row_count, SEARCH_ROWS_MAX);
    if (window == 0) window = MAX(MAX(k, row_count), DEFAULT_WINDOW);
    if (k == 0) k = request->second->has_knn ? MAX(row_count, DEFAULT_K) : window;
    request->limit = rule->windows[HYBRID_TEXT] = window;
    request->second->limit = request->second->k = rule->windows[HYBRID_VECTOR] = MIN(k, window);
}
