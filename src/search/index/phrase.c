/* A phrase first intersects the batch with one block of each of its two rarest words, and compares
 * their positions modulo 64. Only the documents that are left are read word by word. Their places
 * wait in the hits, behind those that have matched. */
#include "search/index/phrase.h"

/* Each word in turn seeks the position that it would have. One that is found further on moves the
 * phrase's first position, and the words begin again. */
static enum iterator_answer ask_doc(struct iterator_context *context,
                                    struct search_iterator *phrase, uint64_t id)
{
    for (;;) {
        uint32_t at = phrase->group.at;
        uint64_t wanted = phrase->group.position + at;
        struct postings_cursor *cursor = &phrase->group.children[at]->term.cursor;
        postings_seek(cursor, (struct posting){ id, place_of(wanted, 0) }, &context->reader);
        struct posting found = cursor->posting;
        uint64_t position = place_position(found.place);
        unsigned field = place_field(found.place);
        if (at == 0) phrase->group.phrase.field = field;
        /* Positions run on into the next field, but a phrase does not. */
        position += !text_fields_have(&phrase->node->text_fields, field) ||
                    (position == wanted && field != phrase->group.phrase.field);
        bool fits = found.id == id && position == wanted;
        if (found.id != id || (fits && at + 1 == phrase->group.count)) {
            phrase->next = fits ? id + 1 : found.id;
            phrase->group.at = 0;
            phrase->group.position = 0;
            return fits ? ANSWER_YES : ANSWER_NO;
        }
        phrase->group.at = fits ? at + 1 : 0;
        phrase->group.position = position - at;
        if (!context_spend(context, 2)) return ANSWER_OPEN;
    }
}

/* One of the two rarest words, in its present block. */
struct rare_word {
    struct postings_cursor *cursor;
    struct id_batch docs;
    uint32_t at;                   /* in the phrase */
    uint8_t places[BATCH_MAX + 1]; /* in `docs` */
};

/* Clears in each mask the bits of the positions, modulo 64, at which the phrase cannot begin. */
static void mask_starts(struct iterator_context *context, const struct rare_word *word,
                        uint32_t count, uint64_t *masks)
{
    struct postings_cursor *cursor = word->cursor;
    postings_read_entries(cursor, &context->reader);
    const uint32_t *starts = cursor->starts;
    uint32_t skipped = cursor->docs.count - word->docs.count, occurrence_count = 0;
    /* The last document may have more in the next block. */
    bool goes_on = cursor->bound.id == batch_last(word->docs) && cursor->bound.place != PLACE_MAX;
    if (goes_on && word->places[count - 1] == word->docs.count - 1) count--;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t doc_at = skipped + word->places[i];
        uint32_t first = starts[postings_first_entry(cursor, doc_at)];
        uint32_t last = starts[postings_first_entry(cursor, doc_at + 1)] - 1;
        /* Most have one or two, which then need no branch. */
        uint64_t mask = (uint64_t)1 << (postings_position(cursor, first) - word->at) % 64 |
                        (uint64_t)1 << (postings_position(cursor, last) - word->at) % 64;
        for (uint32_t occurrence = first + 1; occurrence < last; occurrence++)
            mask |= (uint64_t)1 << (postings_position(cursor, occurrence) - word->at) % 64;
        masks[i] &= mask;
        occurrence_count += last - first;
    }
    context_spend(context, (count + occurrence_count) / 8);
}

/* Keeps of the batch what both words have, and writes the places in it. */
static uint32_t intersect_words(const struct index_loops *loops, struct id_batch batch,
                                struct rare_word words[2], uint8_t *places)
{
    uint32_t offsets[BATCH_ROOM];
    uint8_t kept[BATCH_MAX + 1];
    struct id_batch both = { batch.base, offsets };
    both.count = batch_intersect(loops, batch, words[1].docs, places, words[1].places);
    for (uint32_t i = 0; i < both.count; i++) offsets[i] = batch.offsets[places[i]];
    uint32_t count = batch_intersect(loops, both, words[0].docs, kept, words[0].places);
    for (uint32_t i = 0; count < both.count && i < count; i++) {
        places[i] = places[kept[i]];
        words[1].places[i] = words[1].places[kept[i]];
    }
    return count;
}

static void filter_by_blocks(struct iterator_context *context, struct search_iterator *phrase,
                             struct batch_question *question)
{
    struct id_batch batch = question->batch;
    uint32_t at = question->at;
    struct rare_word words[2];
    for (size_t i = 0; i < 2; i++) {
        words[i].at = phrase->group.phrase.rare_at[i];
        words[i].cursor = &phrase->group.children[words[i].at]->term.cursor;
        words[i].docs = postings_docs_from(words[i].cursor, batch_id(batch, at), &context->reader);
        if (words[i].docs.count > 0) continue;
        phrase->next = ID_END;
        question->at = batch.count;
        return;
    }
    question->at = batch_seek(context->reader.loops, batch,
                              MIN(batch_last(words[0].docs), batch_last(words[1].docs)) + 1);
    uint8_t places[BATCH_MAX + 1];
    struct id_batch part = { batch.base, batch.offsets + at, question->at - at };
    uint32_t count = intersect_words(context->reader.loops, part, words, places);
    context_spend(context, 5 + count / 8);
    if (count == 0) return;

    uint64_t masks[BATCH_MAX];
    memset(masks, 0xff, count * sizeof(*masks));
    for (size_t i = 0; i < 2; i++) mask_starts(context, &words[i], count, masks);
    uint32_t end = question->pending_at = question->hit_count;
    for (uint32_t i = 0; i < count; i++) {
        question->hits[end] = (uint8_t)(at + places[i]);
        end += masks[i] != 0;
    }
    question->pending_end = end;
}

bool phrase_ask(struct iterator_context *context, struct search_iterator *phrase,
                struct batch_question *question)
{
    do {
        if (question->pending_at == question->pending_end) {
            if (question->at == question->batch.count) return true;
            filter_by_blocks(context, phrase, question);
            continue;
        }
        uint8_t place = question->hits[question->pending_at];
        uint64_t id = batch_id(question->batch, place);
        enum iterator_answer answer = id < phrase->next ? ANSWER_NO : ask_doc(context, phrase, id);
        if (answer == ANSWER_OPEN) return false;
        question->pending_at++;
        question->hits[question->hit_count] = place;
        question->hit_count += answer == ANSWER_YES;
    } while (context_spend(context, 1));
    return false;
}
