/* The options of FT.SEARCH. They are read before the query, which depends on several of them. */
#include "search/query/request.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/query/parser.h"
#include <stdlib.h>

#define DEFAULT_LIMIT          10
#define DEFAULT_FRAGMENT_COUNT 3
#define DEFAULT_FRAGMENT_WORDS 20

struct request_reader {
    struct arguments arguments;
    struct query_parser parser;
    const char *language; /* NULL: that of the index */
    bool is_verbatim;
    bool has_no_content;
    size_t sort_at; /* the place of SORTBY's field among the arguments; 0: there is none */
    struct node_list filters;
    struct search_marked_fields *marked; /* of the HIGHLIGHT or SUMMARIZE that came last */
    unsigned seen;                       /* a bit for each row of the table below */
};

/* Each of these would change the rows or their order. */
static const char *const refused_options[] = {
    "EXPLAINSCORE", "WITHPAYLOADS", "PAYLOAD", "EXPANDER", "NOSTOPWORDS", NULL,
};
/* The total is always exact, and shards are always checked. search_request_peek reads the rest. */
static const char *const idle_options[] = {
    "WITHCOUNT", "WITHOUTCOUNT", "ALLSHARDS", "SOMESHARDS", "CONSISTENT", "INCONSISTENT", NULL,
};

static bool read_list(struct request_reader *reader, const char *keyword, size_t max,
                      const struct bytes **list, size_t *count)
{
    if (!arguments_list(&reader->arguments, keyword, max, list, count)) return false;
    if (arguments_total_size(*list, *count) <= SEARCH_LIST_BYTES_MAX) return true;
    return arguments_fail(&reader->arguments, "Bad arguments for %s: they exceed %zu bytes",
                          keyword, (size_t)SEARCH_LIST_BYTES_MAX);
}

/* ---- RETURN ---- */

static int compare_returned(const void *a, const void *b)
{
    const struct search_returned *left = *(struct search_returned *const *)a;
    const struct search_returned *right = *(struct search_returned *const *)b;
    int order = bytes_compare(left->name, right->name);
    return order != 0 ? order : (left > right) - (left < right);
}

/* A row is a map, so only the first field of each name is kept. */
static void drop_repeated_names(struct search_request *request)
{
    size_t count = request->returned_count;
    if (count < 2) return;
    struct search_returned **sorted = memory_alloc(count * sizeof(void *));
    for (size_t i = 0; i < count; i++) sorted[i] = &request->returned[i];
    qsort(sorted, count, sizeof(void *), compare_returned);
    for (size_t i = 1; i < count; i++) {
        if (bytes_equal(sorted[i - 1]->name, sorted[i]->name)) sorted[i]->identifier.data = NULL;
    }
    memory_free(sorted);

    request->returned_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (request->returned[i].identifier.data != NULL)
            request->returned[request->returned_count++] = request->returned[i];
    }
}

static bool read_return(struct request_reader *reader)
{
    struct query_parser *parser = &reader->parser;
    struct search_request *request = parser->request;
    const struct bytes *list;
    size_t count;
    if (!read_list(reader, "RETURN", SEARCH_RETURNED_MAX, &list, &count)) return false;
    if (count == 0) reader->has_no_content = true;

    request->returned = parser_alloc_zero(parser, count * sizeof(*request->returned));
    for (size_t i = 0; i < count; i++) {
        struct search_returned *field = &request->returned[request->returned_count++];
        field->name = field->identifier = parser_keep(parser, list[i]);
        if (i + 1 == count || !bytes_is_word(list[i + 1], "AS")) continue;
        i += 2;
        if (i == count)
            return arguments_fail(&reader->arguments, "Bad arguments for RETURN: AS needs a name");
        field->name = parser_keep(parser, list[i]);
    }
    drop_repeated_names(request);
    return true;
}

static const struct search_field *find_field(struct request_reader *reader, const char *keyword,
                                             struct bytes name, enum search_field_type type)
{
    struct search_error reason;
    const struct search_field *field =
        query_find_field(reader->parser.definition, name, type, &reason);
    if (field == NULL)
        arguments_fail(&reader->arguments, "Bad arguments for %s: %s", keyword, reason.text);
    return field;
}

/* ---- HIGHLIGHT and SUMMARIZE, and the options that follow them ---- */

static bool read_highlight(struct request_reader *reader)
{
    struct search_highlight *highlight = &reader->parser.request->highlight;
    *highlight = (struct search_highlight){ .fields.is_wanted = true,
                                            .open = BYTES("<b>"),
                                            .close = BYTES("</b>") };
    reader->marked = &highlight->fields;
    return true;
}

static bool read_summarize(struct request_reader *reader)
{
    struct search_summary *summary = &reader->parser.request->summary;
    *summary = (struct search_summary){ .fields.is_wanted = true,
                                        .fragment_count = DEFAULT_FRAGMENT_COUNT,
                                        .fragment_words = DEFAULT_FRAGMENT_WORDS,
                                        .separator = BYTES("... ") };
    reader->marked = &summary->fields;
    return true;
}

/* Fails unless the option follows the one that it belongs to. */
static bool check_follows(struct request_reader *reader, const char *keyword, bool follows)
{
    return follows || arguments_fail(&reader->arguments, "Unknown argument `%s`", keyword);
}

static bool read_marked_fields(struct request_reader *reader)
{
    struct search_marked_fields *fields = reader->marked;
    const struct bytes *list;
    if (fields == NULL || fields->names != NULL) return check_follows(reader, "FIELDS", false);
    if (!read_list(reader, "FIELDS", SEARCH_FIELDS_MAX, &list, &fields->count)) return false;
    fields->names = parser_alloc_zero(&reader->parser, fields->count * sizeof(*list));
    for (size_t i = 0; i < fields->count; i++) {
        /* A field with NOINDEX has no words to mark, but can be summarized. */
        ptrdiff_t index = search_definition_find_field(reader->parser.definition, list[i]);
        if (index < 0 || reader->parser.definition->fields[index].type != FIELD_TEXT) {
            return arguments_fail(&reader->arguments,
                                  "Bad arguments for FIELDS: `%s` is no TEXT field",
                                  search_shown(list[i]).text);
        }
        fields->names[i] = parser_keep(&reader->parser, list[i]);
    }
    return true;
}

static bool read_mark(struct request_reader *reader, const char *keyword, struct bytes *mark)
{
    if (!arguments_text(&reader->arguments, keyword, mark)) return false;
    if (mark->size > SEARCH_MARK_SIZE_MAX) {
        return arguments_fail(&reader->arguments, "Bad arguments for %s: it exceeds %d bytes",
                              keyword, SEARCH_MARK_SIZE_MAX);
    }
    *mark = parser_keep(&reader->parser, *mark);
    return true;
}

static bool read_tags(struct request_reader *reader)
{
    struct search_highlight *highlight = &reader->parser.request->highlight;
    return check_follows(reader, "TAGS", highlight->fields.is_wanted) &&
           read_mark(reader, "TAGS", &highlight->open) &&
           read_mark(reader, "TAGS", &highlight->close);
}

static bool read_fragment_count(struct request_reader *reader)
{
    struct search_summary *summary = &reader->parser.request->summary;
    return check_follows(reader, "FRAGS", summary->fields.is_wanted) &&
           arguments_integer(&reader->arguments, "FRAGS", 0, UINT16_MAX, &summary->fragment_count);
}

static bool read_fragment_words(struct request_reader *reader)
{
    struct search_summary *summary = &reader->parser.request->summary;
    return check_follows(reader, "LEN", summary->fields.is_wanted) &&
           arguments_integer(&reader->arguments, "LEN", 0, UINT16_MAX, &summary->fragment_words);
}

static bool read_fragment_separator(struct request_reader *reader)
{
    struct search_summary *summary = &reader->parser.request->summary;
    return check_follows(reader, "SEPARATOR", summary->fields.is_wanted) &&
           read_mark(reader, "SEPARATOR", &summary->separator);
}

/* ---- The other options ---- */

static bool read_parameters(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    struct query_parser *parser = &reader->parser;
    const struct bytes *list;
    size_t count;
    if (!read_list(reader, "PARAMS", 2 * SEARCH_PARAMETERS_MAX, &list, &count)) return false;
    if (count == 0 || count % 2 != 0)
        return arguments_fail(arguments, "Parameters must be specified in PARAM VALUE pairs");

    parser->parameter_count = count / 2;
    parser->parameters = memory_alloc(parser->parameter_count * sizeof(*parser->parameters));
    for (size_t i = 0; i < parser->parameter_count; i++)
        parser->parameters[i] = (struct query_parameter){ list[2 * i], list[2 * i + 1] };
    struct bytes duplicate;
    if (parser_sort_parameters(parser, &duplicate)) return true;
    return arguments_fail(arguments, "Duplicate parameter `%s`", search_shown(duplicate).text);
}

static bool read_keys(struct request_reader *reader)
{
    struct search_request *request = reader->parser.request;
    const struct bytes *list;
    if (!read_list(reader, "INKEYS", SEARCH_KEYS_MAX, &list, &request->key_count)) return false;
    request->has_keys = true;
    request->keys = parser_alloc_zero(&reader->parser, request->key_count * sizeof(*list));
    for (size_t i = 0; i < request->key_count; i++)
        request->keys[i] = parser_keep(&reader->parser, list[i]);
    return true;
}

static bool read_fields(struct request_reader *reader)
{
    const struct bytes *list;
    size_t count;
    if (!read_list(reader, "INFIELDS", SEARCH_FIELDS_MAX, &list, &count)) return false;
    struct text_fields named = { 0 }, *scope = &reader->parser.scope.fields;
    for (size_t i = 0; i < count; i++) {
        const struct search_field *field = find_field(reader, "INFIELDS", list[i], FIELD_TEXT);
        if (field == NULL) return false;
        text_fields_add(&named, field->text_index);
    }
    if (count > 0) *scope = text_fields_select(*scope, named, true);
    return true;
}

static bool read_filter_bound(struct arguments *arguments, struct query_bound *bound)
{
    struct bytes text;
    if (!arguments_text(arguments, "FILTER", &text)) return false;
    if (query_bound_parse(text, bound)) return true;
    return arguments_fail(arguments, "Bad arguments for FILTER: `%s` is no number",
                          search_shown(text).text);
}

static bool read_filter(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    struct bytes name;
    struct query_bound min, max;
    if (!arguments_text(arguments, "FILTER", &name)) return false;
    const struct search_field *field = find_field(reader, "FILTER", name, FIELD_NUMERIC);
    if (field == NULL || !read_filter_bound(arguments, &min) || !read_filter_bound(arguments, &max))
        return false;
    node_list_add(&reader->filters, query_range(&reader->parser, field, min, max));
    return !reader->parser.has_failed;
}

static bool read_geo_filter(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    struct bytes name, unit;
    struct geo_point center;
    double radius;
    if (!arguments_text(arguments, "GEOFILTER", &name)) return false;
    const struct search_field *field = find_field(reader, "GEOFILTER", name, FIELD_GEO);
    if (field == NULL || !arguments_double(arguments, "GEOFILTER", &center.longitude) ||
        !arguments_double(arguments, "GEOFILTER", &center.latitude) ||
        !arguments_double(arguments, "GEOFILTER", &radius) ||
        !arguments_text(arguments, "GEOFILTER", &unit))
        return false;
    struct search_circle circle;
    const char *fault = search_circle_init(&circle, center, radius, unit);
    if (fault != NULL) return arguments_fail(arguments, "%s", fault);
    node_list_add(&reader->filters, query_circle(&reader->parser, field, &circle));
    return !reader->parser.has_failed;
}

static bool read_slop(struct request_reader *reader)
{
    struct bytes text;
    if (!arguments_text(&reader->arguments, "SLOP", &text)) return false;
    if (query_slop_parse(text, &reader->parser.proximity.slop)) return true;
    return arguments_fail(&reader->arguments, "Bad arguments for SLOP: `%s` is no count",
                          search_shown(text).text);
}

static bool read_scorer(struct request_reader *reader)
{
    static const char *const names[] = {
        [SCORER_TFIDF] = "TFIDF",     [SCORER_TFIDF_DOCNORM] = "TFIDF.DOCNORM",
        [SCORER_BM25STD] = "BM25STD", [SCORER_BM25] = "BM25",
        [SCORER_DISMAX] = "DISMAX",   [SCORER_DOCSCORE] = "DOCSCORE",
    };
    struct bytes name;
    if (!arguments_text(&reader->arguments, "SCORER", &name)) return false;
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (!bytes_equal(name, bytes_text(names[i]))) continue;
        reader->parser.request->scorer = (enum search_scorer)i;
        reader->parser.request->has_named_scorer = true;
        return true;
    }
    return arguments_fail(&reader->arguments, "No such scorer %s", search_shown(name).text);
}

static bool read_sort(struct request_reader *reader)
{
    struct bytes name;
    reader->sort_at = reader->arguments.at;
    if (!arguments_text(&reader->arguments, "SORTBY", &name)) return false;
    if (!arguments_accept(&reader->arguments, "ASC"))
        reader->parser.request->is_descending = arguments_accept(&reader->arguments, "DESC");
    return true;
}

static bool read_limit(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    struct search_request *request = reader->parser.request;
    if (!arguments_integer(arguments, "LIMIT", 0, SEARCH_ROWS_MAX, &request->offset) ||
        !arguments_integer(arguments, "LIMIT", 0, SEARCH_ROWS_MAX, &request->limit))
        return false;
    if (request->offset + request->limit <= SEARCH_ROWS_MAX) return true;
    return arguments_fail(arguments, "LIMIT exceeds maximum of %d", SEARCH_ROWS_MAX);
}

static bool read_dialect(struct request_reader *reader)
{
    uint64_t dialect;
    if (!arguments_integer(&reader->arguments, "DIALECT", 1, 4, &dialect)) return false;
    reader->parser.request->dialect = (unsigned)dialect;
    reader->parser.rules = dialect == 1 ? RULES_DIALECT_1 : RULES_DIALECT_2;
    return true;
}

static bool read_timeout(struct request_reader *reader)
{
    uint64_t timeout_ms;
    if (!arguments_milliseconds(&reader->arguments, "TIMEOUT", &timeout_ms)) return false;
    reader->parser.request->timeout_ms = (time_ms)timeout_ms;
    return true;
}

static bool read_language(struct request_reader *reader)
{
    return arguments_language(&reader->arguments, &reader->language);
}

#define COUNTED (-1) /* a count follows the keyword, and then so many values */

static const struct request_option {
    const char *keyword;
    bool (*read)(struct request_reader *reader);
    int value_count;
    bool may_repeat;
} valued_options[] = {
    { "LIMIT", read_limit, 2, true },
    { "DIALECT", read_dialect, 1, true },
    { "PARAMS", read_parameters, COUNTED, false },
    { "RETURN", read_return, COUNTED, false },
    { "SORTBY", read_sort, 1, false },
    { "TIMEOUT", read_timeout, 1, true },
    { "FILTER", read_filter, 3, true },
    { "INKEYS", read_keys, COUNTED, false },
    { "INFIELDS", read_fields, COUNTED, false },
    { "LANGUAGE", read_language, 1, true },
    { "GEOFILTER", read_geo_filter, 5, true },
    { "SLOP", read_slop, 1, true },
    { "SCORER", read_scorer, 1, true },
    { "HIGHLIGHT", read_highlight, 0, false },
    { "SUMMARIZE", read_summarize, 0, false },
    { "FIELDS", read_marked_fields, COUNTED, true },
    { "TAGS", read_tags, 2, false },
    { "FRAGS", read_fragment_count, 1, false },
    { "LEN", read_fragment_words, 1, false },
    { "SEPARATOR", read_fragment_separator, 1, false },
};

/* Returns the option whose keyword is next, and reads that; or NULL. */
static const struct request_option *accept_valued_option(struct arguments *arguments)
{
    for (size_t i = 0; i < sizeof(valued_options) / sizeof(valued_options[0]); i++)
        if (arguments_accept(arguments, valued_options[i].keyword)) return &valued_options[i];
    return NULL;
}

static bool read_option(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    const struct request_option *row = accept_valued_option(arguments);
    if (row != NULL) {
        unsigned bit = 1u << (row - valued_options);
        if ((reader->seen & bit) && !row->may_repeat)
            return arguments_fail(arguments, "Multiple %s are not allowed", row->keyword);
        reader->seen |= bit;
        return row->read(reader);
    }
    if (arguments_accept(arguments, "NOCONTENT")) {
        reader->has_no_content = true;
    } else if (arguments_accept(arguments, "VERBATIM")) {
        reader->is_verbatim = true;
    } else if (arguments_accept(arguments, "INORDER")) {
        reader->parser.proximity.is_in_order = true;
    } else if (arguments_accept(arguments, "WITHSCORES")) {
        reader->parser.request->has_scores = true;
    } else if (arguments_accept(arguments, "WITHSORTKEYS")) {
        reader->parser.request->has_sort_keys = true;
    } else if (arguments_accept_any(arguments, idle_options) < 0) {
        int refused = arguments_accept_any(arguments, refused_options);
        if (refused >= 0) return arguments_refuse(arguments, refused_options[refused]);
        return arguments_fail_unknown(arguments);
    }
    return true;
}

/* ---- The whole request ---- */

static bool find_order(struct search_request *request, const struct search_definition *definition,
                       struct bytes name)
{
    for (size_t i = 0; i < request->distance_count; i++) {
        if (!bytes_equal(request->distances[i]->distance_name, name)) continue;
        request->order = ORDER_BY_DISTANCE;
        request->order_index = (uint32_t)i;
        return true;
    }
    ptrdiff_t index = search_definition_find_field(definition, name);
    if (index < 0 || definition->fields[index].type == FIELD_VECTOR) return false;
    request->order = ORDER_BY_FIELD;
    request->order_index = (uint32_t)index;
    return true;
}

/* Whether a clause says which of its matches are better. */
static bool is_ranked(const struct query_node *node)
{
    if (node->kind == QUERY_NOT) return false;
    if (node->kind == QUERY_WORD || node->kind == QUERY_OPTIONAL || node->weight != 1) return true;
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        if (is_ranked(child)) return true;
    return false;
}

/* A mere filter goes by key. Its scores would differ only by the lengths of texts that it does not
 * ask about. */
static void choose_default_order(struct request_reader *reader)
{
    struct search_request *request = reader->parser.request;
    if (request->has_knn) return;
    if (!request->has_scores && !request->has_named_scorer &&
        reader->parser.definition->score_field.size == 0 && !is_ranked(request->query))
        return;
    request->order = ORDER_BY_SCORE;
    request->is_descending = true;
}

/* SORTBY is resolved last, since it may name a distance of the query. */
static bool resolve_sort(struct request_reader *reader)
{
    if (reader->sort_at == 0) {
        choose_default_order(reader);
        return true;
    }
    struct query_parser *parser = &reader->parser;
    struct bytes name = reader->arguments.argv[reader->sort_at];
    if (find_order(parser->request, parser->definition, name)) return true;
    if (bytes_starts_with(name, BYTES("@")) &&
        find_order(parser->request, parser->definition, bytes_from(name, 1)))
        return true;
    reader->arguments.at = reader->sort_at + 1;
    return arguments_fail(&reader->arguments,
                          "Property `%s` not loaded nor in schema as TEXT, TAG, NUMERIC or GEO",
                          search_shown(name).text);
}

static void collect_text_fields(struct query_parser *parser)
{
    for (size_t i = 0; i < parser->definition->field_count; i++) {
        const struct search_field *field = &parser->definition->fields[i];
        if (field->type != FIELD_TEXT || (field->flags & FIELD_NOINDEX)) continue;
        unsigned index = field->text_index;
        text_fields_add(&parser->scope.fields, index);
        if (field->flags & FIELD_NOSTEM) text_fields_add(&parser->unstemmed_fields, index);
        if (field->flags & FIELD_INDEXEMPTY) text_fields_add(&parser->empty_fields, index);
    }
}

static bool read_query(struct request_reader *reader, struct bytes text)
{
    struct query_parser *parser = &reader->parser;
    if (!reader->is_verbatim)
        parser->stemmer = words_language_for_stems(parser->definition->language, reader->language);
    parser->lexer = (struct lexer){ .text = text.size > 0 ? text : BYTES_EMPTY,
                                    .language = parser->definition->language,
                                    .has_single_quotes = parser->rules == RULES_DIALECT_2 ||
                                                         parser->rules == RULES_UNCHOSEN };

    node_list_add(&reader->filters, query_parse(parser));
    parser->request->query = parser_join(parser, QUERY_AND, reader->filters);
    return !parser->has_failed;
}

static bool read_request(struct request_reader *reader)
{
    struct arguments *arguments = &reader->arguments;
    struct bytes query;
    if (!arguments_text(arguments, "FT.SEARCH", &query)) return false;
    if (query.size > SEARCH_QUERY_SIZE_MAX)
        return arguments_fail(arguments, "Query exceeds %zu bytes", (size_t)SEARCH_QUERY_SIZE_MAX);
    if (arguments->count > SEARCH_ARGUMENTS_MAX)
        return search_fail(arguments->error, "Query exceeds %d arguments", SEARCH_ARGUMENTS_MAX);

    collect_text_fields(&reader->parser);
    while (arguments_left(arguments) > 0) {
        if (!read_option(reader)) return false;
    }
    reader->parser.request->has_content = !reader->has_no_content;
    return read_query(reader, query) && resolve_sort(reader);
}

static struct search_request *create(const struct search_definition *definition,
                                     const struct bytes *argv, size_t argc,
                                     unsigned default_dialect, const struct vsim_clause *vsim,
                                     struct search_error *error)
{
    struct search_request *request = memory_alloc_zero(sizeof(*request));
    request->limit = DEFAULT_LIMIT;
    request->scorer = SCORER_BM25STD;
    request->timeout_ms = -1;
    struct request_reader reader = {
        .arguments = { .argv = argv, .count = argc, .first_number = 2, .error = error },
        .parser = { .definition = definition,
                    .request = request,
                    .error = error,
                    .proximity.slop = QUERY_ANY_SLOP,
                    .rules = default_dialect == 0   ? RULES_UNCHOSEN
                             : default_dialect == 1 ? RULES_DIALECT_1
                                                    : RULES_BOTH },
    };
    bool is_read = read_request(&reader);
    if (is_read && vsim != NULL) query_add_vsim(&reader.parser, vsim);
    memory_free(reader.parser.parameters);
    buffer_fini(&reader.parser.unescaped);
    buffer_fini(&reader.parser.lowered);
    if (is_read && !reader.parser.has_failed) return request;
    search_request_destroy(request);
    return NULL;
}

struct search_request *search_request_create(const struct search_definition *definition,
                                             const struct bytes *argv, size_t argc,
                                             unsigned default_dialect, struct search_error *error)
{
    return create(definition, argv, argc, default_dialect, NULL, error);
}

struct search_request *search_request_create_vsim(const struct search_definition *definition,
                                                  const struct bytes *argv, size_t argc,
                                                  const struct vsim_clause *vsim,
                                                  struct search_error *error)
{
    return create(definition, argv, argc, 2, vsim, error);
}

void search_request_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                         bool *takes_some_shards)
{
    struct search_error ignored;
    struct search_request request = { .timeout_ms = *timeout_ms };
    struct request_reader reader = {
        .arguments = { .argv = argv, .count = argc, .at = MIN(argc, 1), .error = &ignored },
        .parser.request = &request,
    };
    struct arguments *arguments = &reader.arguments;
    for (bool goes_on = true; goes_on && arguments_left(arguments) > 0;) {
        const struct request_option *row = accept_valued_option(arguments);
        const struct bytes *list;
        size_t count;
        if (row == NULL) {
            struct bytes word = argv[arguments->at++];
            if (bytes_is_word(word, "SOMESHARDS")) *takes_some_shards = true;
            if (bytes_is_word(word, "ALLSHARDS")) *takes_some_shards = false;
        } else if (row->read == read_timeout) {
            goes_on = read_timeout(&reader);
        } else if (row->value_count == COUNTED) {
            goes_on = arguments_list(arguments, row->keyword, argc, &list, &count);
        } else {
            arguments->at += MIN((size_t)row->value_count, arguments_left(arguments));
        }
    }
    *timeout_ms = request.timeout_ms;
}

void search_request_destroy(struct search_request *request)
{
    if (request == NULL) return;
    search_request_destroy(request->second);
    arena_fini(&request->arena);
    memory_free(request->statistics);
    memory_free(request);
}

bool search_request_uses_statistics(const struct search_request *request)
{
    if (request->scorer == SCORER_DISMAX || request->scorer == SCORER_DOCSCORE) return false;
    return request->has_scores || (request->order == ORDER_BY_SCORE && request->limit > 0);
}

void search_request_set_statistics(struct search_request *request, struct bytes statistics)
{
    ensure(request->statistics == NULL);
    if (statistics.size != search_statistics_size(request)) return;
    request->statistics = memcpy(memory_alloc(statistics.size), statistics.data, statistics.size);
}
