/* Finding a term in a batch, and counting its occurrences there.
 *
 * Until the answer is complete, the hits are all documents that have the term, their marks say
 * whether it is in one of the clause's fields, and their shares are its frequencies. */
#include "search/index/term_iterator.h"

#include "base/ensure.h"
#include "search/index/index_change.h"
#include "search/index/scoring.h"

/* The documents of the cursor's block that are in the batch. */
struct block_hits {
    uint32_t count;
    uint8_t docs[BATCH_MAX + 1]; /* their places in the block */
    const uint8_t *places;       /* in the batch */
    bool *marks;
    double *frequencies;
};

static uint32_t weight_in_stem(uint32_t weight)
{
    return MAX(weight / 5, 1u);
}

static void count_in_one_field(struct iterator_context *context, const struct search_iterator *term,
                               const struct block_hits *hits)
{
    const struct postings_cursor *cursor = &term->term.cursor;
    const uint32_t *starts = cursor->starts;
    uint32_t weight = context->index->text_weights[cursor->first_field], count = hits->count;
    double *restrict frequencies = hits->frequencies;
    if (count == cursor->docs.count) {
        for (uint32_t i = 0; i < count; i++)
            frequencies[i] = (int32_t)(starts[i + 1] - starts[i]) * (double)weight;
    } else {
        for (uint32_t i = 0; i < count; i++)
            frequencies[i] =
                (int32_t)(starts[hits->docs[i] + 1] - starts[hits->docs[i]]) * (double)weight;
    }
    if (!term->term.is_in_stem ||
        !text_fields_have(&context->index->stemmed_fields, cursor->first_field))
        return;
    struct stem_counts *stem = context->scoring->stem;
    double stem_weight = weight_in_stem(weight);
    for (uint32_t i = 0; i < count; i++) {
        stem->frequencies[hits->places[i]] +=
            (int32_t)(starts[hits->docs[i] + 1] - starts[hits->docs[i]]) * stem_weight;
        stem->matches[hits->places[i]] |= hits->marks[i];
    }
}

/* A frequency is that in all fields, whichever the clause names. */
static void count_in_fields(struct iterator_context *context, const struct search_iterator *term,
                            const struct block_hits *hits)
{
    const struct search_index *index = context->index;
    const struct postings_cursor *cursor = &term->term.cursor;
    for (uint32_t i = 0; i < hits->count; i++) {
        uint64_t frequency = 0;
        bool is_found = false;
        for (uint32_t entry = cursor->first_entries[hits->docs[i]];
             entry < cursor->first_entries[hits->docs[i] + 1]; entry++) {
            unsigned field = cursor->fields[entry];
            uint64_t count = cursor->starts[entry + 1] - cursor->starts[entry];
            bool matches = text_fields_have(term->term.fields, field);
            is_found |= matches;
            frequency += count * index->text_weights[field];
            if (!term->term.is_in_stem || !text_fields_have(&index->stemmed_fields, field))
                continue;
            struct stem_counts *stem = context->scoring->stem;
            stem->frequencies[hits->places[i]] +=
                (double)(int64_t)(count * weight_in_stem(index->text_weights[field]));
            stem->matches[hits->places[i]] |= matches;
        }
        hits->marks[i] = is_found;
        hits->frequencies[i] = (double)(int64_t)frequency;
    }
    context_spend(context, hits->count / 4);
}

static void count_hits(struct iterator_context *context, struct search_iterator *term,
                       const struct block_hits *hits)
{
    ensure(term->term.takes_all_fields || term->term.fields != NULL);
    struct postings_cursor *cursor = &term->term.cursor;
    bool is_counted = term->is_scored && term->term.fields != NULL;
    if (!cursor->has_one_field && (is_counted || !term->term.takes_all_fields)) {
        postings_read_entries(cursor, &context->reader);
        count_in_fields(context, term, hits);
        return;
    }
    bool is_found =
        term->term.takes_all_fields || text_fields_have(term->term.fields, cursor->first_field);
    memset(hits->marks, is_found, hits->count);
    if (is_counted) {
        postings_read_entries(cursor, &context->reader);
        count_in_one_field(context, term, hits);
    } else if (term->is_scored) {
        for (uint32_t i = 0; i < hits->count; i++) hits->frequencies[i] = 1;
    }
}

static void take_block(struct iterator_context *context, struct search_iterator *term,
                       struct batch_question *question)
{
    uint32_t at = question->at, first = question->hit_count;
    struct id_batch rest = { question->batch.base, question->batch.offsets + at,
                             question->batch.count - at };
    struct block_hits hits;
    uint8_t places[BATCH_MAX + 1];
    hits.count =
        batch_intersect(context->reader.loops, rest, term->term.cursor.docs, places, hits.docs);
    context_spend(context, 3 + hits.count / 8);
    if (hits.count == 0) return;

    /* The occurrences of one document may go on from the last block. */
    bool goes_on = first > 0 && question->hits[first - 1] == at + places[0];
    first -= goes_on;
    bool was_found = goes_on && question->marks[first];
    double frequency = goes_on && term->is_scored ? question->shares[first] : 0;
    uint8_t *into = question->hits + first;
    for (uint32_t i = 0; i < hits.count; i++) into[i] = (uint8_t)(at + places[i]);
    hits.places = into;
    hits.marks = question->marks + first;
    hits.frequencies = question->shares + first;
    count_hits(context, term, &hits);
    question->marks[first] |= was_found;
    if (term->is_scored) question->shares[first] += frequency;
    question->hit_count = first + hits.count;
}

/* Moves `at` and `place` to where the next block begins. */
static void pass_block(struct iterator_context *context, struct search_iterator *term,
                       struct batch_question *question)
{
    const struct postings_cursor *cursor = &term->term.cursor;
    struct id_batch batch = question->batch;
    struct posting from = cursor->bound.id == ID_END ? cursor->bound : postings_after_block(cursor);
    question->at = batch_seek(context->reader.loops, batch, from.id);
    if (question->at < batch.count) {
        question->place = batch_id(batch, question->at) == from.id ? from.place : 0;
        return;
    }
    uint32_t next = batch_seek(context->reader.loops, cursor->docs, batch_last(batch) + 1);
    term->next = next < cursor->docs.count ? batch_id(cursor->docs, next) : from.id;
}

static void keep_found(struct iterator_context *context, const struct search_iterator *term,
                       struct batch_question *question)
{
    uint32_t count = question->hit_count;
    if (!term->term.takes_all_fields && memchr(question->marks, false, count) != NULL) {
        count = 0;
        for (uint32_t i = 0; i < question->hit_count; i++) {
            question->hits[count] = question->hits[i];
            if (term->is_scored) question->shares[count] = question->shares[i];
            count += question->marks[i];
        }
        memset(question->marks, true, count);
    }
    if (term->node->kind == QUERY_TAG && index_has_versions(context->index, term->node->field))
        count = index_keep_tagged(context->index, context->snapshot, term->node->field,
                                  term_of_postings(term->term.cursor.postings), question->batch,
                                  question->hits, count, context->reader.work);
    question->hit_count = count;
}

bool term_ask(struct iterator_context *context, struct search_iterator *term,
              struct batch_question *question)
{
    while (question->at < question->batch.count) {
        struct posting from = { batch_id(question->batch, question->at), question->place };
        postings_enter(&term->term.cursor, from, &context->reader);
        take_block(context, term, question);
        pass_block(context, term, question);
        if (question->at < question->batch.count && !context_spend(context, 0)) return false;
    }
    keep_found(context, term, question);
    return !term->is_scored || question->hit_count == 0 ||
           scoring_share_term(context, term, question);
}
