/* Finding each term's idf when it is first needed, and applying the formula to a batch. */
#include "search/index/scoring.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/index/stop_word_count.h"
#include <float.h>

/* A term reads its positions by cursors of their own, since its first one has left the document. */
struct term_positions {
    struct postings_cursor cursor;
    struct stop_word_count *stops;
    uint64_t id;
    uint32_t count; /* of that document's */
};

void scoring_fini(struct scoring *scoring)
{
    operand_positions_fini(&scoring->positions);
    doc_frequency_fini(&scoring->frequency);
    memory_free(scoring->stem);
}

static double weight_of(const struct query_node *node)
{
    return MIN(node->weight, FLT_MAX);
}

/* The root's share is added to no other, so it keeps its precision. */
static bool is_root(const struct scoring *scoring, const struct query_node *node)
{
    return node == scoring->request->query;
}

static double round_share(double share)
{
    return (float)MIN(share, FLT_MAX);
}

/* False: some are too large for their column. */
static bool gather_size_items(struct iterator_context *context, unsigned column,
                              struct id_batch batch, uint32_t *sizes)
{
    uint64_t items[BATCH_MAX];
    uint32_t carries = 0;
    doc_pages_gather(&context->index->docs.columns.pages, column, batch, items);
    for (uint32_t i = 0; i < batch.count; i++) {
        sizes[i] = (uint32_t)items[i];
        carries |= sizes[i] + 1;
    }
    context_spend(context, 2 + batch.count / 8);
    return carries <= SIZE_ITEM_MAX;
}

/* Writes the lengths or the highest frequencies of the documents. */
static void gather_sizes(struct iterator_context *context, unsigned column, struct id_batch batch,
                         double *sizes)
{
    uint32_t items[BATCH_MAX];
    bool are_exact = gather_size_items(context, column, batch, items);
    for (uint32_t i = 0; i < batch.count; i++) sizes[i] = (int32_t)items[i];
    for (uint32_t i = 0; !are_exact && i < batch.count; i++) {
        if (items[i] < SIZE_ITEM_MAX) continue;
        const struct search_doc *doc =
            doc_table_doc(&context->index->docs, context->snapshot, batch_id(batch, i));
        if (doc == NULL) continue;
        struct doc_size size = doc_size_of(doc);
        sizes[i] = (double)(column == COLUMN_LENGTH ? size.length : size.frequency_max);
    }
}

void scoring_keep_lengths(struct iterator_context *context, struct batch_question *question)
{
    struct scoring *scoring = context->scoring;
    struct id_batch batch = question->batch;
    if (scoring->formula.scorer != SCORER_BM25STD) return;
    if (!gather_size_items(context, COLUMN_LENGTH, batch, question->offsets)) return;
    scoring->lengths = question->offsets;
    scoring->measured = batch.offsets;
}

/* `values` has the frequencies of the ids at these places, and gets their shares. */
static void apply_rule(struct iterator_context *context, const struct share_rule *rule,
                       struct id_batch batch, const uint8_t *places, uint32_t count, double *values)
{
    const struct scoring *scoring = context->scoring;
    uint32_t offsets[BATCH_MAX];
    double lengths[BATCH_MAX];
    if (rule->per_length == 0) {
        memset(lengths, 0, count * sizeof(*lengths));
    } else if (scoring->measured == batch.offsets) {
        for (uint32_t i = 0; i < count; i++) lengths[i] = scoring->lengths[places[i]];
    } else if (count == batch.count) {
        gather_sizes(context, COLUMN_LENGTH, batch, lengths);
    } else {
        for (uint32_t i = 0; i < count; i++) offsets[i] = batch.offsets[places[i]];
        gather_sizes(context, COLUMN_LENGTH, (struct id_batch){ batch.base, offsets, count },
                     lengths);
    }
    context->reader.loops->share(rule, values, lengths, count);
    context_spend(context, 1 + count / 16);
}

/* ---- Terms ---- */

enum term_role scoring_role(const struct search_iterator *term)
{
    ensure(term->term.is_own);
    struct bytes text = term_text(term_of_postings(term->term.cursor.postings));
    return bytes_equal(text, term->node->text) ? TERM_TEXT : TERM_STEM;
}

/* Counts the documents of all shards that have the node's own text, once. */
static bool count_whole_word(struct iterator_context *context, const struct query_node *node,
                             struct word_score *word)
{
    struct scoring *scoring = context->scoring;
    const struct search_statistics *statistics = scoring->request->statistics;
    if (!isnan(word->whole_word_count)) return true;
    struct term_group whole = { &word->whole_word, 1, NULL, node };
    if (statistics != NULL)
        word->whole_word_count = (double)statistics->doc_counts[node->term_number][TERM_TEXT];
    else if (word->whole_word == NULL)
        word->whole_word_count = 0;
    else if (doc_frequency_step(&scoring->frequency, context, whole))
        word->whole_word_count = scoring->frequency.result;
    return !isnan(word->whole_word_count);
}

/* Most words of an affix are in no match, and never need their own. Such a word is taken to be as
 * common on the other shards as it is here. */
static bool find_idf(struct iterator_context *context, struct word_score *word,
                     struct term_group group, enum term_role role, double *idf)
{
    struct scoring *scoring = context->scoring;
    const struct search_statistics *statistics = scoring->request->statistics;
    const struct score_formula *formula = &scoring->formula;
    double count_min = 0;
    /* A rare form such as "gaming" must not outrank the "game" that was sought. */
    if (word->has_stem && role != TERM_TEXT && formula->scorer == SCORER_BM25STD &&
        !formula->is_of_0_6) {
        if (!count_whole_word(context, group.node, word)) return false;
        count_min = word->whole_word_count + 1;
    }
    double count;
    if (statistics != NULL && group.node->match == MATCH_EXACT)
        count = (double)statistics->doc_counts[group.node->term_number][role];
    else if (doc_frequency_step(&scoring->frequency, context, group))
        count = scoring->frequency.result * (formula->doc_count / MAX(formula->own_doc_count, 1));
    else
        return false;
    *idf = score_idf(formula, MAX(count, count_min));
    return true;
}

static bool find_term_idf(struct iterator_context *context, struct search_iterator *term)
{
    struct word_score *word = term->word;
    if (score_prefers_whole_word(&context->scoring->formula, term->node)) {
        if (!count_whole_word(context, term->node, word)) return false;
        if (word->whole_word_count > 0) {
            term->term.idf = score_idf(&context->scoring->formula, word->whole_word_count);
            return true;
        }
    }
    struct term_group own = { &term->term.cursor.postings, 1, NULL, term->node };
    return find_idf(context, word, own, scoring_role(term), &term->term.idf);
}

static bool note_positions(struct iterator_context *context, struct search_iterator *term,
                           uint64_t id)
{
    struct term_positions *own = term->term.positions;
    if (own == NULL) {
        own = term->term.positions = context_alloc(context, sizeof(*own));
        *own = (struct term_positions){ .cursor.postings = term->term.cursor.postings,
                                        .stops = stop_word_count_create(context) };
    }
    if (own->id != id) own->count = 0;
    own->id = id;
    struct postings_cursor *cursor = &own->cursor;
    postings_seek(cursor, (struct posting){ id, 0 }, &context->reader);
    while (cursor->posting.id == id && own->count < WORD_POSITIONS_MAX) {
        if (!stop_word_count_step(own->stops, context, cursor->posting)) return false;
        operand_positions_add(&context->scoring->positions, term->word->operand,
                              position_without_stop_words(own->stops, cursor->posting.place));
        own->count++;
        postings_seek(cursor, (struct posting){ id, cursor->posting.place + 1 }, &context->reader);
        if (!context_spend(context, 1)) return false;
    }
    return true;
}

bool scoring_share_term(struct iterator_context *context, struct search_iterator *term,
                        struct batch_question *question)
{
    const struct scoring *scoring = context->scoring;
    if (scoring->has_positions && term->node->kind == QUERY_WORD &&
        !note_positions(context, term, batch_id(question->batch, 0)))
        return false;
    if (!term->term.is_own) {
        memset(question->shares, 0, question->hit_count * sizeof(double));
        return true;
    }
    if (isnan(term->term.idf) && !find_term_idf(context, term)) return false;

    const struct word_score *word = term->word;
    struct share_rule rule = score_rule(&scoring->formula, term->term.idf);
    if (!word->has_stem && word->whole_word_count > 0)
        score_prefer_whole_word(&rule, term->term.idf,
                                term->term.cursor.postings == word->whole_word);
    /* As in RediSearch, the weight of a word does not apply to what only its stem finds. */
    if (term->node->weight != 1 && (!word->has_stem || scoring_role(term) == TERM_TEXT))
        rule.weight = weight_of(term->node);
    apply_rule(context, &rule, question->batch, question->hits, question->hit_count,
               question->shares);
    return true;
}

/* ---- Words ---- */

/* Only the best of an affix's words counts, or a short affix would outweigh all other clauses. */
bool scoring_takes_best(const struct scoring *scoring, const struct search_iterator *any)
{
    return scoring->formula.scorer == SCORER_DISMAX ||
           (any->word != NULL && any->node->match != MATCH_EXACT);
}

void scoring_begin_word(struct iterator_context *context, const struct word_score *word,
                        uint32_t count)
{
    struct scoring *scoring = context->scoring;
    if (word->stem.count == 0) return;
    if (scoring->stem == NULL) scoring->stem = memory_alloc(sizeof(*scoring->stem));
    memset(scoring->stem->frequencies, 0, count * sizeof(double));
    memset(scoring->stem->matches, false, sizeof(scoring->stem->matches));
}

bool scoring_add_stem(struct iterator_context *context, const struct search_iterator *word,
                      struct batch_question *question)
{
    struct word_score *score = word->word;
    if (score->stem.count == 0) return true;
    const struct stem_counts *stem = context->scoring->stem;
    uint8_t places[BATCH_MAX + 1];
    double values[BATCH_MAX + 1];
    uint32_t count = 0;
    for (uint32_t i = 0; i < question->batch.count; i++) {
        places[count] = (uint8_t)i;
        values[count] = stem->frequencies[i];
        count += stem->matches[i];
    }
    if (count == 0) return true;
    if (isnan(score->stem_idf) &&
        !find_idf(context, score, score->stem, TERM_STEM_GROUP, &score->stem_idf))
        return false;
    struct share_rule rule = score_rule(&context->scoring->formula, score->stem_idf);
    apply_rule(context, &rule, question->batch, places, count, values);
    bool takes_best = scoring_takes_best(context->scoring, word);
    for (uint32_t i = 0; i < count; i++) {
        double *sum = &question->shares[places[i]];
        *sum = takes_best ? MAX(*sum, values[i]) : *sum + values[i];
    }
    return true;
}

/* ---- Other clauses ---- */

void scoring_share_all(struct iterator_context *context, struct batch_question *question)
{
    struct share_rule rule = score_rule(&context->scoring->formula, 1);
    for (uint32_t i = 0; i < question->hit_count; i++) question->shares[i] = 1;
    apply_rule(context, &rule, question->batch, question->hits, question->hit_count,
               question->shares);
}

double scoring_constant_share(const struct scoring *scoring, const struct query_node *node)
{
    /* Before KNN, the star only says that there is no filter. */
    if (node->kind == QUERY_NOT || node->kind == QUERY_VECTOR_RANGE || node->kind == QUERY_ALL)
        return 0;
    double share = score_filter(&scoring->formula) * weight_of(node);
    return is_root(scoring, node) ? share : round_share(share);
}

void scoring_end(struct scoring *scoring, const struct search_iterator *iterator,
                 struct batch_question *question)
{
    if (question->hit_count == 0) scoring->positions.count = question->position_count;
    /* An AND without a node only adds INKEYS to the root. */
    if (iterator->kind == ITERATOR_TERM || iterator->node == NULL) return;
    double weight = iterator->word == NULL ? weight_of(iterator->node) : 1;
    double *shares = question->shares;
    if (is_root(scoring, iterator->node)) {
        for (uint32_t i = 0; weight != 1 && i < question->hit_count; i++) shares[i] *= weight;
        return;
    }
    for (uint32_t i = 0, count = question->hit_count; i < count; i++) {
        /* A minimum after the conversion needs no branch. */
        float share = (float)(shares[i] * weight);
        shares[i] = share < FLT_MAX ? share : FLT_MAX;
    }
}

/* ---- Documents ---- */

static void gather_doc_scores(struct iterator_context *context, struct id_batch batch,
                              double *scores)
{
    const struct doc_table *docs = &context->index->docs;
    uint64_t items[BATCH_MAX];
    doc_columns_gather(&docs->columns, DOC_SCORE_FIELD, batch, items);
    for (uint32_t i = 0; i < batch.count; i++) {
        double own = items[i] == ITEM_NONE ? NAN : numeric_real_of_key(items[i]);
        if (items[i] == ITEM_IN_RECORD)
            own = doc_first_number(doc_table_doc(docs, context->snapshot, batch_id(batch, i)),
                                   DOC_SCORE_FIELD)
                      .real;
        scores[i] = (float)(isnan(own) ? context->index->definition->score : own);
    }
    context_spend(context, batch.count / 4);
}

void scoring_total(struct iterator_context *context, const struct score_formula *formula,
                   struct id_batch batch, double *sums)
{
    const struct search_definition *definition = context->index->definition;
    enum search_scorer scorer = formula->scorer;
    double values[BATCH_MAX];
    if (scorer == SCORER_DISMAX) return;
    if (definition->score_field.size > 0) {
        gather_doc_scores(context, batch, values);
        for (uint32_t i = 0; i < batch.count; i++) sums[i] *= values[i];
    } else if (definition->score != 1) {
        for (uint32_t i = 0; i < batch.count; i++) sums[i] *= (float)definition->score;
    }
    if (scorer != SCORER_TFIDF && scorer != SCORER_TFIDF_DOCNORM) return;
    gather_sizes(context, scorer == SCORER_TFIDF ? COLUMN_FREQUENCY_MAX : COLUMN_LENGTH, batch,
                 values);
    for (uint32_t i = 0; i < batch.count; i++) sums[i] /= MAX(values[i], 1);
}
