/* Finding the query's words in a text, choosing fragments, and writing them.
 *
 * A word is marked if any term that the query seeks in its field stands for it. A phrase must be
 * complete, but SLOP is not checked again. Exact words, stems and the first words of phrases are
 * looked up in a sorted list, so that a long query costs little more for each word than a short
 * one. */
#include "search/highlight.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/query/term_match.h"
#include <stdlib.h>

/* Cutting, stemming and looking up one word take about 0.4 us. */
#define WORD_WORK      40
#define BYTES_PER_WORK 2
/* A fragment is better if it has more of the query's terms, up to so many. */
#define TERMS_COUNTED_MAX 16

enum sought_kind { SOUGHT_WORD, SOUGHT_STEM, SOUGHT_PHRASE };

/* A text under which a term of the query finds words. */
struct sought_text {
    struct bytes text;
    const struct query_node *node;
    enum sought_kind kind;
};

/* A phrase whose first words are the latest of the text. */
struct open_phrase {
    const struct query_node *node, *next_word;
    size_t first; /* among the words of the text */
};

/* A word of the text; a stop word too. */
struct text_word {
    size_t start, end;
    const struct query_node *term; /* that finds it, or NULL */
};

struct text_fragment {
    size_t first, end; /* of its words */
    size_t term_count, hit_count;
};

struct highlighter {
    const struct search_definition *definition;
    const struct search_request *request;
    struct search_language *stemmer; /* the definition owns it */
    const struct search_field *wanted[SEARCH_TEXT_FIELDS_MAX];
    size_t wanted_count;
    bool is_marked[SEARCH_TEXT_FIELDS_MAX], is_summarized[SEARCH_TEXT_FIELDS_MAX];
    struct buffer sought;    /* struct sought_text, sorted */
    struct buffer inexact;   /* struct sought_text of affixes, patterns and fuzzy terms */
    struct buffer words;     /* struct text_word of one text */
    struct buffer phrases;   /* struct open_phrase */
    struct buffer fragments; /* struct text_fragment of one text */
    struct buffer word;
    int64_t work;
};

#define ITEMS(list, type)      ((struct type *)(void *)(list).data)
#define ITEM_COUNT(list, type) ((list).size / sizeof(struct type))
#define APPEND(list, item)     buffer_append(&(list), bytes_of((const char *)&(item), sizeof(item)))

/* ---- The query ---- */

/* A negated word is no reason why a row was found, so it is not marked. */
static void collect_terms(struct highlighter *highlighter, const struct query_node *node,
                          bool is_negated)
{
    is_negated ^= node->kind == QUERY_NOT;
    if (node->kind == QUERY_PHRASE) {
        struct sought_text phrase = { node->first_child->text, node, SOUGHT_PHRASE };
        if (!is_negated) APPEND(highlighter->sought, phrase);
        return;
    }
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        collect_terms(highlighter, child, is_negated);
    if (node->kind != QUERY_WORD || is_negated) return;
    struct sought_text word = { node->text, node, SOUGHT_WORD };
    struct sought_text stem = { node->stem, node, SOUGHT_STEM };
    if (node->match == MATCH_EXACT)
        APPEND(highlighter->sought, word);
    else
        APPEND(highlighter->inexact, word);
    if (node->stem.size > 0) APPEND(highlighter->sought, stem);
}

static int compare_sought(const void *a, const void *b)
{
    const struct sought_text *left = a, *right = b;
    return bytes_compare(left->text, right->text);
}

static void choose_fields(const struct search_definition *definition,
                          const struct search_marked_fields *wish, bool *is_chosen)
{
    if (!wish->is_wanted) return;
    if (wish->count == 0) memset(is_chosen, true, SEARCH_TEXT_FIELDS_MAX * sizeof(bool));
    for (size_t i = 0; i < wish->count; i++) {
        ptrdiff_t field = search_definition_find_field(definition, wish->names[i]);
        ensure(field >= 0 && definition->fields[field].type == FIELD_TEXT);
        is_chosen[definition->fields[field].text_index] = true;
    }
}

struct highlighter *highlighter_create(const struct search_definition *definition,
                                       const struct search_request *request)
{
    if (!request->highlight.fields.is_wanted && !request->summary.fields.is_wanted) return NULL;
    struct highlighter *highlighter = memory_alloc(sizeof(*highlighter));
    *highlighter = (struct highlighter){ .definition = definition,
                                         .request = request,
                                         .stemmer = definition->language,
                                         .work = SEARCH_HIGHLIGHT_WORK_MAX };
    choose_fields(definition, &request->highlight.fields, highlighter->is_marked);
    choose_fields(definition, &request->summary.fields, highlighter->is_summarized);
    for (size_t i = 0; i < definition->field_count; i++)
        if (highlighter_wants(highlighter, &definition->fields[i]))
            highlighter->wanted[highlighter->wanted_count++] = &definition->fields[i];
    collect_terms(highlighter, request->query, false);
    if (highlighter->sought.size > 0)
        qsort(highlighter->sought.data, ITEM_COUNT(highlighter->sought, sought_text),
              sizeof(struct sought_text), compare_sought);
    return highlighter;
}

void highlighter_destroy(struct highlighter *highlighter)
{
    if (highlighter == NULL) return;
    buffer_fini(&highlighter->sought);
    buffer_fini(&highlighter->inexact);
    buffer_fini(&highlighter->words);
    buffer_fini(&highlighter->phrases);
    buffer_fini(&highlighter->fragments);
    buffer_fini(&highlighter->word);
    memory_free(highlighter);
}

bool highlighter_wants(const struct highlighter *highlighter, const struct search_field *field)
{
    return highlighter != NULL && field->type == FIELD_TEXT &&
           (highlighter->is_marked[field->text_index] ||
            highlighter->is_summarized[field->text_index]);
}

const struct search_field *highlighter_find(const struct highlighter *highlighter,
                                            struct bytes identifier)
{
    for (size_t i = 0; highlighter != NULL && i < highlighter->wanted_count; i++)
        if (bytes_equal(highlighter->wanted[i]->identifier, identifier))
            return highlighter->wanted[i];
    return NULL;
}

void highlighter_set_language(struct highlighter *highlighter, const char *name)
{
    highlighter->stemmer = words_language_for_stems(highlighter->definition->language, name);
}

/* ---- The words of a text ---- */

static bool is_sought_in(const struct query_node *node, const struct search_field *field)
{
    return node->text_fields.bits[field->text_index / 64] >> field->text_index % 64 & 1;
}

/* Returns the place of the first sought text that is not below this one. */
static size_t find_sought(struct highlighter *highlighter, struct bytes text)
{
    const struct sought_text *sought = ITEMS(highlighter->sought, sought_text);
    size_t low = 0;
    for (size_t high = ITEM_COUNT(highlighter->sought, sought_text); low < high;
         highlighter->work--) {
        size_t middle = (low + high) / 2;
        if (bytes_compare(sought[middle].text, text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the next term from `*at` on that has this text and kind, or NULL. */
static const struct query_node *next_sought(struct highlighter *highlighter,
                                            const struct search_field *field, struct bytes text,
                                            enum sought_kind kind, size_t *at)
{
    const struct sought_text *sought = ITEMS(highlighter->sought, sought_text);
    size_t count = ITEM_COUNT(highlighter->sought, sought_text);
    while (*at < count && bytes_equal(sought[*at].text, text)) {
        const struct sought_text *one = &sought[(*at)++];
        if (is_sought_in(one->node, field) && one->kind == kind) return one->node;
        highlighter->work -= 1 + (int64_t)text.size / 64;
    }
    return NULL;
}

static const struct query_node *find_exact(struct highlighter *highlighter,
                                           const struct search_field *field, struct bytes text,
                                           enum sought_kind kind)
{
    size_t at = find_sought(highlighter, text);
    return next_sought(highlighter, field, text, kind, &at);
}

/* A word is its own stem too. */
static const struct query_node *find_by_stem(struct highlighter *highlighter,
                                             const struct search_field *field,
                                             const struct word *word)
{
    if (word->kind != WORD_SPACED || word->is_stop_word || (field->flags & FIELD_NOSTEM))
        return NULL;
    const struct query_node *term = find_exact(highlighter, field, word->text, SOUGHT_STEM);
    if (term != NULL) return term;
    term = find_exact(highlighter, field, words_accented_stem(highlighter->stemmer, word),
                      SOUGHT_STEM);
    if (term != NULL || !word_has_lost_accents(word)) return term;
    return find_exact(highlighter, field, words_indexed_stem(highlighter->stemmer, word->text),
                      SOUGHT_STEM);
}

static const struct query_node *find_term(struct highlighter *highlighter,
                                          const struct search_field *field, struct bytes word)
{
    const struct search_language *language = highlighter->definition->language;
    const struct query_node *term = find_exact(highlighter, field, word, SOUGHT_WORD);
    const struct sought_text *inexact = ITEMS(highlighter->inexact, sought_text);
    size_t count = ITEM_COUNT(highlighter->inexact, sought_text);
    for (size_t i = 0; term == NULL && i < count && --highlighter->work > 0; i++) {
        const struct query_node *node = inexact[i].node;
        if (is_sought_in(node, field) &&
            term_matches_word(language, node, word, &highlighter->work))
            term = node;
    }
    return term;
}

/* Of a bigram, only the second character is new. If the query seeks the bigram, that marks the
 * first one too. */
static void add_word(struct highlighter *highlighter, const struct search_field *field,
                     const struct word *word)
{
    size_t count = ITEM_COUNT(highlighter->words, text_word);
    struct text_word *last = count > 0 ? &ITEMS(highlighter->words, text_word)[count - 1] : NULL;
    struct text_word added = { .start = last != NULL ? MAX(word->start, last->end) : word->start,
                               .end = word->end,
                               .term = find_term(highlighter, field, word->text) };
    if (added.term == NULL) added.term = find_by_stem(highlighter, field, word);
    if (word->kind == WORD_BIGRAM) {
        ensure(last != NULL);
        if (last->term == NULL) last->term = added.term;
        if (added.term == NULL) added.term = find_term(highlighter, field, word->character);
    }
    /* One character may fold into several words, as a fraction does. */
    if (last != NULL && added.start == added.end) {
        if (last->term == NULL) last->term = added.term;
        return;
    }
    APPEND(highlighter->words, added);
}

static void open_phrases(struct highlighter *highlighter, const struct search_field *field,
                         struct bytes text, size_t first)
{
    size_t at = find_sought(highlighter, text);
    for (const struct query_node *node;
         (node = next_sought(highlighter, field, text, SOUGHT_PHRASE, &at)) != NULL;) {
        struct open_phrase phrase = { node, node->first_child, first };
        APPEND(highlighter->phrases, phrase);
    }
}

/* Takes the word that was just added, and marks each phrase that it completes. */
static void follow_phrases(struct highlighter *highlighter, const struct search_field *field,
                           const struct word *word)
{
    struct text_word *words = ITEMS(highlighter->words, text_word);
    size_t last = ITEM_COUNT(highlighter->words, text_word) - 1, first = last, kept_count = 0;
    while (first > 0 && words[first].start > word->start) first--;
    bool is_bigram = word->kind == WORD_BIGRAM;
    open_phrases(highlighter, field, word->text, first);
    if (is_bigram) open_phrases(highlighter, field, word->character, last);

    struct open_phrase *phrases = ITEMS(highlighter->phrases, open_phrase);
    for (size_t i = 0; i < ITEM_COUNT(highlighter->phrases, open_phrase); i++) {
        struct open_phrase phrase = phrases[i];
        struct bytes wanted = phrase.next_word->text;
        highlighter->work -= 1 + (int64_t)wanted.size / 64;
        if (!bytes_equal(wanted, word->text) &&
            !(is_bigram && bytes_equal(wanted, word->character)))
            continue;
        phrase.next_word = phrase.next_word->next;
        if (phrase.next_word != NULL) {
            phrases[kept_count++] = phrase;
            continue;
        }
        for (size_t at = phrase.first; at <= last; at++, highlighter->work--)
            if (words[at].term == NULL) words[at].term = phrase.node;
    }
    highlighter->phrases.size = kept_count * sizeof(*phrases);
}

static void cut_words(struct highlighter *highlighter, const struct search_field *field,
                      struct bytes text)
{
    highlighter->words.size = highlighter->phrases.size = 0;
    struct word_cutter cutter;
    word_cutter_init(&cutter, highlighter->definition->language, text);
    for (struct word word; highlighter->work > 0 && word_cutter_next(&cutter, &word);) {
        add_word(highlighter, field, &word);
        follow_phrases(highlighter, field, &word);
        highlighter->work -= WORD_WORK;
    }
    word_cutter_fini(&cutter);
}

/* ---- Fragments ---- */

static void count_hits(const struct text_word *words, struct text_fragment *fragment)
{
    const struct query_node *seen[TERMS_COUNTED_MAX];
    for (size_t i = fragment->first; i < fragment->end; i++) {
        if (words[i].term == NULL) continue;
        fragment->hit_count++;
        size_t at = 0;
        while (at < fragment->term_count && seen[at] != words[i].term) at++;
        if (at == fragment->term_count && at < TERMS_COUNTED_MAX)
            seen[fragment->term_count++] = words[i].term;
    }
}

/* Each fragment has the first hit that no earlier one has, and those that follow within its length.
 * The words that are left to it are shared between both sides. */
static void find_fragments(struct highlighter *highlighter)
{
    const struct text_word *words = ITEMS(highlighter->words, text_word);
    size_t count = ITEM_COUNT(highlighter->words, text_word);
    size_t length = MIN(MAX(highlighter->request->summary.fragment_words, 1), count);
    highlighter->fragments.size = 0;
    for (size_t hit = 0, taken = 0; hit < count;) {
        if (words[hit].term == NULL) {
            hit++;
            continue;
        }
        size_t last = MIN(hit + length, count) - 1;
        while (words[last].term == NULL) last--;
        size_t before = (length - (last + 1 - hit)) / 2;
        size_t first = MAX(MIN(hit - MIN(before, hit), count - length), taken);
        struct text_fragment fragment = { .first = first, .end = MIN(first + length, count) };
        ensure(fragment.first <= hit);
        ensure(fragment.end > last);
        count_hits(words, &fragment);
        APPEND(highlighter->fragments, fragment);
        hit = taken = fragment.end;
    }
    struct text_fragment beginning = { .end = length };
    if (highlighter->fragments.size == 0 && length > 0) APPEND(highlighter->fragments, beginning);
}

static int by_place(const void *first, const void *second)
{
    const struct text_fragment *a = first, *b = second;
    return (a->first > b->first) - (a->first < b->first);
}

static int by_merit(const void *first, const void *second)
{
    const struct text_fragment *a = first, *b = second;
    if (a->term_count != b->term_count) return a->term_count > b->term_count ? -1 : 1;
    if (a->hit_count != b->hit_count) return a->hit_count > b->hit_count ? -1 : 1;
    return by_place(a, b);
}

/* ---- Writing. Tags and separators are the client's and may be long, so they count as work ---- */

static void append_charged(struct highlighter *highlighter, struct bytes text, struct buffer *into)
{
    highlighter->work -= (int64_t)text.size / BYTES_PER_WORK;
    if (highlighter->work > 0 && text.size > 0) buffer_append(into, text);
}

/* A summary has one space for each run of white space, so a line break can separate fragments. */
static void append_between(struct bytes text, bool is_summary, struct buffer *into)
{
    bool is_in_space = false;
    for (size_t i = 0; is_summary && i < text.size; i++) {
        bool is_space = text.data[i] == ' ' || (text.data[i] >= '\t' && text.data[i] <= '\r');
        if (!is_space || !is_in_space) buffer_append_byte(into, is_space ? ' ' : text.data[i]);
        is_in_space = is_space;
    }
    if (!is_summary && text.size > 0) buffer_append(into, text);
}

/* Marked characters that touch share one pair of tags. */
static bool are_marked_together(const struct text_word *first)
{
    return first[0].term != NULL && first[1].term != NULL && first[0].end == first[1].start;
}

/* A summary's fragment reaches from its first word to its last, and else the whole text is one. */
static void write_fragment(struct highlighter *highlighter, const struct search_field *field,
                           struct bytes text, struct text_fragment fragment, struct buffer *into)
{
    const struct text_word *words = ITEMS(highlighter->words, text_word);
    bool is_summary = highlighter->is_summarized[field->text_index];
    size_t at = is_summary ? words[fragment.first].start : 0;
    for (size_t i = fragment.first; i < fragment.end; i++) {
        bool is_marked = words[i].term != NULL && highlighter->is_marked[field->text_index];
        append_between(bytes_of(text.data + at, words[i].start - at), is_summary, into);
        if (is_marked && (i == fragment.first || !are_marked_together(&words[i - 1])))
            append_charged(highlighter, highlighter->request->highlight.open, into);
        buffer_append(into, bytes_of(text.data + words[i].start, words[i].end - words[i].start));
        if (is_marked && (i + 1 == fragment.end || !are_marked_together(&words[i])))
            append_charged(highlighter, highlighter->request->highlight.close, into);
        at = words[i].end;
    }
    if (is_summary)
        append_charged(highlighter, highlighter->request->summary.separator, into);
    else if (at < text.size)
        buffer_append(into, bytes_from(text, at));
}

static void write_summary(struct highlighter *highlighter, const struct search_field *field,
                          struct bytes text, struct buffer *into)
{
    find_fragments(highlighter);
    struct text_fragment *fragments = ITEMS(highlighter->fragments, text_fragment);
    size_t count = ITEM_COUNT(highlighter->fragments, text_fragment);
    if (count > highlighter->request->summary.fragment_count) {
        qsort(fragments, count, sizeof(*fragments), by_merit);
        count = highlighter->request->summary.fragment_count;
        qsort(fragments, count, sizeof(*fragments), by_place);
    }
    for (size_t i = 0; i < count; i++) write_fragment(highlighter, field, text, fragments[i], into);
}

bool highlighter_write(struct highlighter *highlighter, const struct search_field *field,
                       struct bytes text, struct buffer *into)
{
    ensure(highlighter_wants(highlighter, field));
    highlighter->work -= (int64_t)text.size / BYTES_PER_WORK;
    cut_words(highlighter, field, text);
    if (highlighter->work <= 0) return false;
    struct text_fragment whole = { .end = ITEM_COUNT(highlighter->words, text_word) };
    if (highlighter->is_summarized[field->text_index])
        write_summary(highlighter, field, text, into);
    else
        write_fragment(highlighter, field, text, whole, into);
    return highlighter->work > 0;
}

int64_t highlighter_work_done(const struct highlighter *highlighter)
{
    return highlighter == NULL ? 0 : SEARCH_HIGHLIGHT_WORK_MAX - highlighter->work;
}
