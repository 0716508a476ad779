/* The terms of a query on TEXT fields: bare words, phrases and parameters.
 *
 * The text of each is cut as a document is. A parameter's value goes straight to the analyzer and
 * never reaches the lexer, so nothing in it can act as syntax. */
#include "base/number.h"
#include "search/query/parser.h"

/* ---- Reading a term ---- */

static bool text_follows(const struct lexer *lexer, size_t ahead)
{
    int byte = lexer_peek(lexer, ahead);
    return byte == '"' || byte == '$' || (byte == '\'' && lexer->has_single_quotes) ||
           lexer_is_word(lexer, ahead);
}

bool query_term_follows(const struct query_parser *parser)
{
    return text_follows(&parser->lexer, lexer_peek(&parser->lexer, 0) == '*' ? 1 : 0);
}

/* Takes a parameter that has only quotes around it. */
static bool accept_quoted_parameter(struct query_parser *parser, struct bytes *value)
{
    struct lexer *lexer = &parser->lexer, ahead = *lexer;
    char quote[] = { (char)lexer_peek(lexer, 0), 0 };
    ahead.at++;
    if (!lexer_accept(&ahead, "$")) return false;
    struct bytes name = lexer_name(&ahead);
    if (name.size == 0 || !lexer_accept(&ahead, quote)) return false;
    /* A phrase may be a price, or the name of a variable. */
    if (quote[0] == '"' && parser_find_parameter(parser, name) == NULL) return false;
    lexer->at++;
    parser_parameter(parser, value);
    lexer->at = ahead.at;
    return true;
}

bool query_read_pattern(struct query_parser *parser, struct bytes *pattern)
{
    struct lexer *lexer = &parser->lexer;
    size_t offset = lexer->at - 1;
    if (lexer_peek(lexer, 0) != '\'') return false;
    if (!accept_quoted_parameter(parser, pattern) && !lexer_quoted(lexer, pattern)) return false;
    if (pattern->size > SEARCH_PATTERN_SIZE_MAX)
        parser_fail(parser, offset, "Pattern exceeds %d bytes", SEARCH_PATTERN_SIZE_MAX);
    return true;
}

static bool read_term(struct query_parser *parser, struct text_term *term)
{
    struct lexer *lexer = &parser->lexer;
    *term = (struct text_term){ .offset = lexer->at, .scope = parser->scope };
    bool is_suffix = lexer_accept(lexer, "*");
    if (lexer_is_word(lexer, 0)) {
        term->text = lexer_word(lexer);
    } else if (lexer_peek(lexer, 0) == '$') {
        term->form = TERM_PARAMETER;
        term->is_value = true;
        parser_parameter(parser, &term->text);
    } else {
        term->form = TERM_QUOTED;
        if (parser->rules == RULES_UNCHOSEN && lexer_peek(lexer, 0) == '\'') {
            parser_fail(parser, lexer->at,
                        "Ambiguous query: single quotes make a phrase only from dialect 2 on. Add "
                        "DIALECT or double quotes, or set search-default-dialect,");
        }
        term->is_value =
            lexer_peek(lexer, 0) == '"' && accept_quoted_parameter(parser, &term->text);
        if (term->is_value)
            parser->request->new_in_0_7 = "a parameter in quotes";
        else if (!lexer_quoted(lexer, &term->text))
            parser_fail_syntax(parser);
    }
    if (term->form == TERM_BARE && bytes_equal(term->text, BYTES("w")) && !is_suffix &&
        parser->rules != RULES_DIALECT_1 && query_read_pattern(parser, &term->text))
        term->match = MATCH_PATTERN;
    else
        term->match = term_match_of_stars(is_suffix, lexer_accept(lexer, "*"));
    return !parser->has_failed;
}

/* ---- The words of a term ---- */

/* Cuts a term one word ahead, since what a word matches depends on whether another follows. */
struct term_cutter {
    struct query_parser *parser;
    const struct text_term *term;
    struct word_cutter cutter;
    struct word next;
    bool has_next, has_bigram;
    bool has_node; /* one of the earlier words was not dropped */
    size_t count;  /* of the words that were taken */
};

static void advance(struct term_cutter *words)
{
    words->has_next = word_cutter_next(&words->cutter, &words->next);
}

/* Returns the word's copy in the parser's room, which lasts until the next one is taken. */
static struct word take_word(struct term_cutter *words)
{
    struct word word = words->next;
    struct buffer *room = &words->parser->lowered;
    buffer_clear(room);
    buffer_append(room, word.text);
    buffer_append(room, word.accented);
    word.accented = bytes_from(buffer_bytes(room), word.text.size);
    word.text.data = room->data;
    words->count++;
    words->has_bigram |= word.kind == WORD_BIGRAM;
    advance(words);
    return word;
}

/* Whether the next word must stand directly behind this one. A script without spaces does not show
 * its words, so "any of the words" means any of its bigrams. */
static bool is_followed(const struct term_cutter *words, const struct word *word)
{
    if (!words->has_next) return false;
    if (words->term->form == TERM_QUOTED) return true;
    if (words->term->takes_any_word &&
        (word->kind != WORD_SPACED || words->next.kind != WORD_SPACED))
        return false;
    return words->next.is_joined;
}

/* A star applies to the word at its end of the term. A script without spaces needs none, since it
 * is found anywhere in a run, and one edit would turn a bigram into almost any other. */
static enum term_match match_of(const struct term_cutter *words, const struct word *word)
{
    enum term_match match = words->term->match;
    if (word->kind != WORD_SPACED) return MATCH_EXACT;
    if (match == MATCH_FUZZY) return match;
    return term_match_of_stars((match == MATCH_SUFFIX || match == MATCH_INFIX) && words->count == 1,
                               (match == MATCH_PREFIX || match == MATCH_INFIX) && !words->has_next);
}

static struct query_node *word_node(struct query_parser *parser, const struct text_term *term,
                                    struct bytes text, enum term_match match)
{
    struct query_node *node = parser_node(parser, QUERY_WORD);
    if (node == NULL) return NULL;
    node->text = parser_keep(parser, text);
    node->text_fields = term->scope.fields;
    node->match = match;
    node->edit_count = match == MATCH_FUZZY ? term->edit_count : 0;
    return node;
}

/* A word that need not stand next to another. Only such a word has a stem, or can be dropped. In a
 * parameter it keeps its stem beside stars and percent signs, so that these only find more. */
static struct query_node *single_word(struct term_cutter *words, const struct word *word)
{
    struct query_parser *parser = words->parser;
    const struct text_term *term = words->term;
    enum term_match match = match_of(words, word);
    bool is_quoted = term->form == TERM_QUOTED, is_typed = term->form == TERM_PARAMETER;
    bool is_whole = match == MATCH_EXACT || (is_typed && (match == MATCH_FUZZY || words->has_next));
    if (word->is_stop_word && is_whole && !is_quoted && !term->scope.is_named) return NULL;

    struct query_node *node = word_node(parser, term, word->text, match);
    if (node == NULL) return NULL;
    /* What a person has typed may be the beginning of a stop word, or a misspelled one. */
    node->skips_stop_words = match != MATCH_EXACT && !is_typed && !term->scope.is_named;
    if (word->is_stop_word) {
        if (match == MATCH_EXACT) parser->request->new_in_0_7 = "a stop word in a filter";
        /* It may be complete, and the results must not vanish until the next word begins. */
        if (is_typed && !term->scope.is_named && words->has_node && !term->takes_any_word)
            return parser_wrap(parser, QUERY_OPTIONAL, node);
    } else if ((match == MATCH_EXACT || is_typed) && word->kind == WORD_SPACED && !is_quoted &&
               parser->stemmer != NULL &&
               !text_fields_are_empty(
                   text_fields_select(term->scope.fields, parser->unstemmed_fields, false))) {
        node->stem = parser_keep(parser, words_stem(parser->stemmer, word->accented));
        /* Only for 0.6: it makes two terms of this, so its statistics have another size. */
        if (match == MATCH_EXACT && term->scope.is_named &&
            !text_fields_are_empty(
                text_fields_select(term->scope.fields, parser->unstemmed_fields, true)))
            parser->request->new_in_0_7 = "one clause for fields with and without NOSTEM";
    }
    return node;
}

/* Takes the next word, with those that must follow it. */
static struct query_node *adjacent_words(struct term_cutter *words)
{
    struct query_parser *parser = words->parser;
    struct word word = take_word(words);
    if (word.kind == WORD_RUN_START && words->has_next) word = take_word(words);
    if (!is_followed(words, &word)) return single_word(words, &word);

    struct node_list list = { 0 };
    bool are_exact = true;
    for (;; word = take_word(words)) {
        enum term_match match = match_of(words, &word);
        are_exact &= match == MATCH_EXACT;
        if (word.is_stop_word) parser->request->new_in_0_7 = "a stop word in a phrase";
        node_list_add(&list, word_node(parser, words->term, word.text, match));
        if (parser->has_failed || !is_followed(words, &word)) break;
    }
    /* A phrase reads one term for each word. The window of SLOP can read any number. */
    struct query_node *node = parser_join(parser, are_exact ? QUERY_PHRASE : QUERY_AND, list);
    if (node == NULL) return NULL;
    if (are_exact)
        node->text_fields = words->term->scope.fields;
    else
        node->proximity =
            (struct query_proximity){ .is_in_order = true, .counts_stop_words = true };
    return node;
}

static struct query_node *all_words(struct query_parser *parser, const struct text_term *term)
{
    struct bytes text = term->text;
    /* In a query, `a\_b` is the one word `a_b`. In a parameter it may be part of a path. */
    if (!term->is_value && bytes_index_of(text, '\\') >= 0) {
        buffer_clear(&parser->unescaped);
        lexer_unescape(text, &parser->unescaped);
        text = buffer_bytes(&parser->unescaped);
    }
    struct term_cutter words = { .parser = parser, .term = term };
    word_cutter_init(&words.cutter, parser->definition->language, text);
    struct node_list list = { 0 };
    advance(&words);
    while (words.has_next && !parser->has_failed) {
        node_list_add(&list, adjacent_words(&words));
        words.has_node = list.first != NULL;
    }
    word_cutter_fini(&words.cutter);

    bool is_phrase = term->form == TERM_QUOTED;
    if (term->form != TERM_BARE && words.count == 0)
        return parser_nothing(parser, term->offset, "no word");
    if (words.has_bigram || (words.count != 1 && !(is_phrase && term->match == MATCH_EXACT)))
        parser->request->new_in_0_7 = "a term that is cut into words";
    return parser_join(parser, term->takes_any_word ? QUERY_OR : QUERY_AND, list);
}

/* ---- Terms ---- */

static struct query_node *empty_term(struct query_parser *parser, const struct text_term *term)
{
    struct text_fields fields = text_fields_select(term->scope.fields, parser->empty_fields, true);
    if (term->match == MATCH_EXACT && !text_fields_are_empty(fields)) {
        struct query_node *node = word_node(parser, term, BYTES_EMPTY, MATCH_EXACT);
        if (node != NULL) node->text_fields = fields;
        return node;
    }
    if (term->match == MATCH_EXACT && !term->is_value)
        return parser_fail_empty(parser, term->offset);
    return parser_nothing(parser, term->offset, "no word");
}

static struct query_node *pattern(struct query_parser *parser, const struct text_term *term)
{
    buffer_clear(&parser->lowered);
    words_append_folded(parser->definition->language, term->text, &parser->lowered);
    struct bytes folded = buffer_bytes(&parser->lowered);
    if (folded.size == 0) return parser_nothing(parser, term->offset, "no word");
    /* Folding can make a text longer. */
    if (folded.size > SEARCH_PATTERN_SIZE_MAX) {
        return parser_fail(parser, term->offset, "Pattern exceeds %d bytes",
                           SEARCH_PATTERN_SIZE_MAX);
    }
    struct query_node *node = word_node(parser, term, folded, MATCH_PATTERN);
    if (node != NULL) node->skips_stop_words = !term->scope.is_named;
    return node;
}

static struct query_node *term_without_field(struct query_parser *parser,
                                             const struct text_term *term)
{
    /* The second reading of a query is only compared with the first, so it must not fail. */
    bool is_compared = parser->rules == RULES_UNCHOSEN && parser->binding == BINDING_DIALECT_1;
    if (!term->scope.is_named || is_compared) return parser_node(parser, QUERY_NONE);
    return parser_nothing(parser, term->offset, "no field within INFIELDS or the outer field");
}

static struct query_node *build(struct query_parser *parser, struct text_term term)
{
    struct built_term *last = &parser->last_term;
    parser->text_term_count++;
    *last = (struct built_term){ .term = term,
                                 .earlier_term = parser->request->last_term,
                                 .earlier_node_count = parser->node_count };
    if (text_fields_are_empty(term.scope.fields))
        last->node = term_without_field(parser, &term);
    else if (term.text.size == 0)
        last->node = empty_term(parser, &term);
    else
        last->node =
            term.match == MATCH_PATTERN ? pattern(parser, &term) : all_words(parser, &term);
    last->node_count = parser->node_count;
    return last->node;
}

static bool is_bare_word(const struct text_term *term, struct bytes word)
{
    return term->form == TERM_BARE && term->match == MATCH_EXACT && bytes_equal(term->text, word);
}

/* Such a word is no operator, as in `@state:OR @zip:[1 9]`. */
static bool is_first_of_field(const struct query_parser *parser, const struct text_term *term)
{
    return term->scope.is_named && parser->text_term_count == term->scope.earlier_term_count;
}

/* Whether a clause that names a field stands next, perhaps behind brackets and signs. */
static bool field_follows(const struct query_parser *parser)
{
    struct lexer ahead = parser->lexer;
    while (lexer_skip(&ahead) == '(' || lexer_peek(&ahead, 0) == '-') ahead.at++;
    return lexer_peek(&ahead, 0) == '@';
}

/* RedisVL writes AND between its clauses, and counts on that being a stop word. */
static bool is_conjunction(const struct query_parser *parser, const struct text_term *term)
{
    struct lexer ahead = parser->lexer;
    return is_bare_word(term, BYTES("AND")) && term->offset > 0 &&
           ahead.text.data[term->offset - 1] == ' ' && lexer_skip(&ahead) != LEXER_END &&
           lexer_peek(&ahead, 0) != ')' &&
           (!term->scope.is_named || (!is_first_of_field(parser, term) && field_follows(parser)));
}

struct query_node *query_parse_term(struct query_parser *parser)
{
    struct text_term term;
    if (!read_term(parser, &term)) return NULL;
    /* As stop words these would vanish, and the query would ask the opposite. */
    if ((is_bare_word(&term, BYTES("OR")) || is_bare_word(&term, BYTES("NOT"))) &&
        !is_first_of_field(parser, &term) && field_follows(parser))
        return parser_fail(parser, term.offset, "Syntax error: write | for OR, and - for NOT,");
    if (!is_conjunction(parser, &term)) return build(parser, term);
    if (!words_is_stop_word(parser->definition->language, BYTES("and")))
        parser->request->new_in_0_7 = "AND between clauses";
    return NULL;
}

struct query_node *query_parse_fuzzy(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    struct text_term term = { .match = MATCH_FUZZY, .offset = lexer->at, .scope = parser->scope };
    while (term.edit_count < SEARCH_EDITS_MAX && lexer_accept(lexer, "%")) term.edit_count++;
    if (lexer_skip_space(lexer) == '$') {
        term.form = TERM_PARAMETER;
        term.is_value = true;
        parser_parameter(parser, &term.text);
    } else if ((term.text = lexer_word(lexer)).size == 0) {
        return parser_fail_syntax(parser);
    }
    for (unsigned i = 0; i < term.edit_count; i++)
        if (!parser_expect(parser, "%")) return NULL;
    return build(parser, term);
}

/* The attribute stands behind the term, so the term's nodes are given up and built anew. */
struct query_node *query_take_any_word(struct query_parser *parser, struct query_node *node,
                                       size_t offset)
{
    struct built_term last = parser->last_term;
    if (last.term.form != TERM_PARAMETER || node != last.node ||
        parser->node_count != last.node_count)
        return parser_fail(parser, offset, "Syntax error: $operator must follow one parameter,");
    if (node == NULL || last.term.takes_any_word) return node;

    parser->request->new_in_0_7 = "$operator";
    parser->request->last_term = last.earlier_term;
    parser->node_count = last.earlier_node_count;
    last.term.takes_any_word = true;
    struct query_node *any = build(parser, last.term);
    if (any != NULL) any->weight = node->weight;
    return any;
}

bool query_slop_parse(struct bytes text, uint32_t *slop)
{
    uint64_t count = QUERY_ANY_SLOP;
    if (!bytes_equal(text, BYTES("-1")) && !number_parse_unsigned(text, &count)) return false;
    *slop = (uint32_t)MIN(count, QUERY_ANY_SLOP);
    return true;
}
