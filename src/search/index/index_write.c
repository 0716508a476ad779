/* Adding a document: its records are written under the next id, which then becomes live.
 *
 * Scans may run between the steps of a large document, since they ignore later ids. A sweep may
 * not: it would take those records for dead ones. */
#include "search/index/index_inside.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/table_inline.h"
#include "search/index/index_change.h"
#include "search/index/index_terms.h"
#include "search/words.h"

/* Words are looked up in batches, stage by stage, so that their cache misses overlap. */
#define WORD_BATCH_MAX 32
/* Positions run on from one field into the next, but leave this gap between the values of one JSON
 * field, so that no phrase spans two elements of an array. */
#define VALUE_GAP   100
#define SCRATCH_MAX KIB
/* A document of more bytes is written in steps. A value counts as so many, and a vector as none. */
#define ONE_STEP_SIZE_MAX (8 * KIB)
#define VALUE_SIZE        8
/* A TAG field keeps so many distinct pieces, and one more for so many documents. Beyond that they
 * are identities, which nobody counts, and which would take much memory. */
#define TAG_VALUES_MIN     4096
#define DOCS_PER_TAG_VALUE 8

struct word_batch {
    struct {
        uint64_t hash, place;
        size_t start, size; /* in `texts` */
        bool is_counted;    /* in the length of its document */
    } words[WORD_BATCH_MAX];
    size_t count, texts_size;
    char texts[WORD_BATCH_MAX * 16];
};

/* How far the records of one document have been written. */
struct doc_writer {
    const struct search_document *document; /* borrowed */
    struct doc_facts facts;
    size_t value_at;
    uint64_t position;
    bool is_in_value, is_cutting; /* the second, if that value is a text */
    struct bytes rest;            /* of tags */
    struct word_cutter cutter;
};

/* The writer of a large document has its own copy. */
struct slow_writer {
    struct doc_writer writer;
    struct search_document copy;
    size_t size;
    char key[];
};

/* ---- Records ---- */

static void add_posting(struct search_index *index, struct search_term *term, uint64_t place)
{
    struct posting posting = { index->docs.last_id + 1, place };
    postings_append(&term->postings, posting, &index->record_bytes);
    index->record_count++;
    index->next_record_count++;
}

static void add_word(struct search_index *index, struct search_term *word, uint64_t place,
                     bool is_counted)
{
    struct postings *postings = &word->postings;
    uint64_t weight = is_counted ? index->text_weights[place_field(place)] : 0;
    uint64_t before = postings->last_id > index->docs.last_id ? postings->last_frequency : 0;
    postings->last_frequency = (uint32_t)MIN(before + weight, UINT32_MAX);
    index->next_size.length += weight;
    index->next_size.frequency_max = MAX(index->next_size.frequency_max, before + weight);
    add_posting(index, word, place);
}

static void flush_words(struct search_index *index, struct word_batch *batch, int64_t *work)
{
    for (size_t i = 0; i < batch->count && index->words.table != NULL; i++) {
        const struct table_cell *cell = table_propose(index->words.table, batch->words[i].hash);
        if (cell == NULL) cell = table_propose_chained(index->words.table, batch->words[i].hash);
        if (cell == NULL) continue;
        const struct search_term *likely = table_cell_entry(cell);
        __builtin_prefetch(likely);
        __builtin_prefetch(likely->text + 4);
    }
    struct search_term *terms[WORD_BATCH_MAX];
    for (size_t i = 0; i < batch->count; i++) {
        struct bytes text = bytes_of(batch->texts + batch->words[i].start, batch->words[i].size);
        terms[i] = index_find_or_add_word(index, batch->words[i].hash, text, work);
        postings_prefetch_end(&terms[i]->postings);
    }
    for (size_t i = 0; i < batch->count; i++)
        add_word(index, terms[i], batch->words[i].place, batch->words[i].is_counted);
    batch->count = batch->texts_size = 0;
}

static inline void batch_word(struct search_index *index, struct word_batch *batch,
                              struct bytes text, uint64_t place, bool is_counted, int64_t *work)
{
    uint64_t hash = dictionary_hash(&index->words, text);
    if (batch->count == WORD_BATCH_MAX || text.size > sizeof(batch->texts) - batch->texts_size)
        flush_words(index, batch, work);
    if (text.size > sizeof(batch->texts)) {
        add_word(index, index_find_or_add_word(index, hash, text, work), place, is_counted);
        return;
    }
    if (index->words.table != NULL) table_prefetch_bucket(index->words.table, hash);
    batch->words[batch->count].hash = hash;
    batch->words[batch->count].place = place;
    batch->words[batch->count].is_counted = is_counted;
    batch->words[batch->count].start = batch->texts_size;
    batch->words[batch->count++].size = text.size;
    memcpy(batch->texts + batch->texts_size, text.data, text.size);
    batch->texts_size += text.size;
}

static struct search_term *find_or_add_word(struct search_index *index, struct bytes text,
                                            int64_t *work)
{
    return index_find_or_add_word(index, dictionary_hash(&index->words, text), text, work);
}

static void add_marked(struct search_index *index, struct bytes text, uint64_t place, int64_t *work)
{
    add_posting(index, find_or_add_word(index, text, work), place);
}

/* A stem is a marked term, at the place of its word, if `stems` does not lead to that word: since
 * the document has a language of its own, or since the stemmer needs the accents that it lost. */
static void add_stem(struct search_index *index, struct search_language *stemmer,
                     const struct word *word, uint64_t place, int64_t *work)
{
    struct bytes stem = words_accented_stem(stemmer, word);
    *work -= 30;
    if (stem.size == 0) return;
    buffer_clear(&index->scratch);
    buffer_append_byte(&index->scratch, MARK_STEM);
    buffer_append(&index->scratch, stem);
    stem = bytes_from(buffer_bytes(&index->scratch), 1);
    if (!index_marks_stems(index) && bytes_equal(stem, words_indexed_stem(stemmer, word->text)))
        return;
    add_marked(index, buffer_bytes(&index->scratch), place, work);
}

/* False: the work is used up. So it is in the next functions. */
static bool add_words(struct search_index *index, struct doc_writer *writer,
                      const struct search_value *value, int64_t *work)
{
    const struct search_field *field = &index->definition->fields[value->field];
    if (value->text.size == 0 && (field->flags & FIELD_INDEXEMPTY)) {
        /* An empty value is the empty word, which takes no position. */
        add_marked(index, BYTES_EMPTY, place_of(writer->position, field->text_index), work);
        return true;
    }
    struct search_language *language = index->definition->language;
    bool is_stemmed = !(field->flags & FIELD_NOSTEM), marks_all_stems = index_marks_stems(index);
    struct search_term *stop_words = NULL;
    struct word_batch batch;
    batch.count = batch.texts_size = 0;
    if (!writer->is_in_value) word_cutter_init(&writer->cutter, language, value->text);
    struct word word;
    bool has_word;
    while ((has_word = word_cutter_next(&writer->cutter, &word))) {
        uint64_t place = place_of(writer->position++, field->text_index);
        batch_word(index, &batch, word.text, place, !word.is_stop_word, work);
        if (word.kind == WORD_BIGRAM) {
            batch_word(index, &batch, word.character, place, false, work);
        } else if (word.is_stop_word) {
            if (stop_words == NULL) stop_words = find_or_add_word(index, STOP_WORDS_TERM, work);
            add_posting(index, stop_words, place);
        } else if (is_stemmed && (marks_all_stems || word_has_lost_accents(&word))) {
            add_stem(index, words_language_for_stems(language, writer->document->language), &word,
                     place, work);
        }
        if (*work <= 0) break;
    }
    writer->is_cutting = has_word;
    if (!has_word) word_cutter_fini(&writer->cutter);
    flush_words(index, &batch, work);
    return !has_word;
}

static void add_missing_fields(struct search_index *index, const struct search_document *document,
                               int64_t *work)
{
    size_t end = 0, misfit = 0;
    for (size_t field = 0; field < index->field_count; field++) {
        size_t start = end;
        while (end < document->value_count && document->values[end].field == field) end++;
        unsigned flags = index->definition->fields[field].flags;
        char room[MISSING_TERM_SIZE];
        if (misfit < document->misfit_count && document->misfits[misfit].field == field) {
            misfit++;
            index->has_misfits = index->fields[field].has_misfits = true;
            add_marked(index, index_misfit_term(field, room), 0, work);
        } else if (start == end && (flags & FIELD_INDEXMISSING)) {
            add_marked(index, index_missing_term(field, room), 0, work);
        }
    }
}

static bool add_tags(struct search_index *index, struct doc_writer *writer,
                     const struct search_value *value, int64_t *work)
{
    const struct search_field *field = &index->definition->fields[value->field];
    if (!writer->is_in_value) writer->rest = value->text;
    while (words_next_tag(field->separator, field->flags & FIELD_CASESENSITIVE, &writer->rest,
                          &index->scratch)) {
        struct bytes text = buffer_bytes(&index->scratch);
        if (index_takes_tag(field, text)) {
            struct search_term *term = index_find_or_add_tag(index, value->field, text, work);
            if (term->postings.last_id <= index->docs.last_id) add_posting(index, term, 0);
        }
        if (--*work <= 0) return false;
    }
    return true;
}

static void add_number(struct search_index *index, const struct search_value *value, int64_t *work)
{
    struct tree_pair pair = index_number_pair(value->number, index->docs.last_id + 1);
    bool is_new =
        pair_tree_insert(&index->fields[value->field].numbers, NULL, pair, &index->record_bytes);
    index->record_count += is_new;
    index->next_record_count += is_new;
    *work -= 40;
}

static bool add_value(struct search_index *index, struct doc_writer *writer, int64_t *work)
{
    const struct search_value *value = &writer->document->values[writer->value_at];
    const struct search_field *field = &index->definition->fields[value->field];
    if (field->flags & FIELD_NOINDEX) return true;
    bool is_first = writer->value_at == 0 || value[-1].field != value->field;
    if (field->type == FIELD_TAG) return add_tags(index, writer, value, work);
    if (search_type_has_numbers(field->type)) add_number(index, value, work);
    if (field->type != FIELD_TEXT) return true;
    if (!is_first && !writer->is_in_value) writer->position += VALUE_GAP;
    return add_words(index, writer, value, work);
}

static bool add_records(struct search_index *index, struct doc_writer *writer, int64_t *work)
{
    const struct search_document *document = writer->document;
    index->version++;
    while (writer->value_at < document->value_count) {
        writer->is_in_value = !add_value(index, writer, work);
        writer->value_at += !writer->is_in_value;
        if (--*work <= 0) return false;
    }
    if (index->has_missing_terms || document->misfit_count > 0)
        add_missing_fields(index, document, work);
    buffer_trim(&index->scratch, SCRATCH_MAX);
    return true;
}

static void put_vectors(struct search_index *index, const struct search_document *document,
                        uint64_t old_id, int64_t *work)
{
    size_t end = 0;
    for (size_t field = 0; field < index->field_count; field++) {
        size_t start = end;
        while (end < document->value_count && document->values[end].field == field) end++;
        if (index->fields[field].vectors == NULL) continue;
        vector_store_put(index->fields[field].vectors, old_id, index->docs.last_id + 1,
                         start == end ? NULL : &document->values[start], end - start, work);
    }
}

/* ---- Documents ---- */

/* Each value is hashed with the digest of those before it in the key. The rest of that key is
 * secret, so a client cannot make a change that goes unnoticed, and chance does once in 2^64. */
static uint64_t digest_value(const struct search_index *index, uint64_t digest, uint32_t field,
                             struct bytes value)
{
    struct hash_key key = index->docs.rules.hash_key;
    key.words[0] ^= digest;
    key.words[1] ^= field;
    return hash_bytes(&key, value);
}

/* Leaves no pieces if the value is too long. */
static void cut_pieces(const struct search_definition *definition,
                       const struct search_value *values, size_t count, struct tag_pieces *pieces)
{
    pieces->is_list = count > 1;
    char separator = pieces->is_list ? 0 : definition->fields[values->field].separator;
    size_t size = 0;
    pieces->count = 0;
    for (size_t i = 0; i < count; i++) {
        struct bytes rest = values[i].text, piece = rest;
        size += rest.size + 1;
        do {
            if (size > TAG_VALUE_SIZE_MAX || pieces->count == TAG_PIECES_MAX || rest.data == NULL) {
                pieces->count = 0;
                return;
            }
            if (separator != 0) bytes_next_part(&rest, separator, &piece);
            pieces->items[pieces->count++] = piece;
        } while (separator != 0 && rest.data != NULL);
    }
}

/* Adds one field's values to `next_numbers`, as far as a record has them. True: they can change in
 * place. */
static bool keep_values(struct search_index *index, const struct search_value *values, size_t count,
                        int64_t *work)
{
    struct doc_table *docs = &index->docs;
    uint32_t field = values->field;
    enum search_field_type type = index->definition->fields[field].type;
    if (search_type_has_numbers(type)) {
        for (size_t i = 0; i < count; i++)
            doc_numbers_append(&index->next_numbers, field, values[i].number);
        *work -= 2 * (int64_t)count;
        return count <= CHANGED_NUMBERS_MAX;
    }
    struct tag_values *tags = type == FIELD_TAG ? doc_columns_tags(&docs->columns, field) : NULL;
    if (tags == NULL) return false;
    size_t count_max = TAG_VALUES_MIN + table_count(docs->by_key) / DOCS_PER_TAG_VALUE;
    struct tag_pieces pieces;
    struct tag_ordinals ordinals;
    cut_pieces(index->definition, values, count, &pieces);
    tag_values_hold(tags, &pieces, count_max, &ordinals, &docs->bytes);
    for (size_t i = 0; i < ordinals.count; i++)
        doc_numbers_append(&index->next_numbers, field, numeric_of_double(ordinals.items[i]));
    if (ordinals.is_list)
        doc_numbers_append(&index->next_numbers, field, numeric_of_double(ORDINAL_NONE));
    *work -= 6 * (int64_t)ordinals.count;
    return ordinals.items[0] != ORDINAL_UNKNOWN;
}

static struct bytes bytes_to_digest(const struct search_index *index,
                                    const struct search_value *value)
{
    if (index->definition->fields[value->field].type != FIELD_NUMERIC) return value->text;
    /* With its remainder, but without the padding behind that. */
    return bytes_of(&value->number, sizeof(double) + sizeof(value->number.remainder));
}

/* Sets the numbers of the facts, and their digest of all that cannot change in place. */
static void read_values(struct search_index *index, const struct search_document *document,
                        struct doc_facts *facts, int64_t *work)
{
    uint64_t digest = 0;
    if (document->language != NULL)
        digest = hash_bytes(&index->docs.rules.hash_key, bytes_text(document->language));
    buffer_clear(&index->next_numbers);
    const struct search_value *values = document->values;
    size_t end = 0;
    for (uint32_t field = 0; field < index->field_count; field++) {
        size_t start = end;
        while (end < document->value_count && values[end].field == field) end++;
        if (start == end && (index->definition->fields[field].flags & FIELD_INDEXMISSING))
            digest = digest_value(index, digest, 2 * SEARCH_FIELDS_MAX + field, BYTES_EMPTY);
        if (start == end || keep_values(index, values + start, end - start, work)) continue;
        for (size_t i = start; i < end; i++) {
            struct bytes bytes = bytes_to_digest(index, &values[i]);
            digest = digest_value(index, digest, field, bytes);
            *work -= 2 + (int64_t)bytes.size / 32;
        }
    }
    for (size_t i = 0; i < document->misfit_count; i++)
        digest = digest_value(index, digest, SEARCH_FIELDS_MAX + document->misfits[i].field,
                              BYTES_EMPTY);
    if (document->has_score)
        doc_numbers_append(&index->next_numbers, DOC_SCORE_FIELD,
                           numeric_of_double((double)document->score));
    const uint8_t *numbers = (const uint8_t *)index->next_numbers.data;
    facts->numbers = (struct doc_numbers){ numbers, numbers + index->next_numbers.size };
    facts->digest = digest;
}

static void add_document(struct search_index *index, struct doc_writer *writer,
                         struct search_doc *old, int64_t *work)
{
    writer->facts.size = index->next_size;
    writer->facts.record_count = index->next_record_count;
    if (index->has_vectors) put_vectors(index, writer->document, old == NULL ? 0 : old->id, work);
    doc_table_add(&index->docs, &writer->facts, old);
    counted_terms_fit(&index->counted_terms, index->record_count, &index->record_bytes);
    buffer_trim(&index->next_numbers, SCRATCH_MAX);
}

static size_t size_to_cut(const struct search_index *index, const struct search_document *document)
{
    size_t size = 0;
    for (size_t i = 0; i < document->value_count; i++) {
        const struct search_value *value = &document->values[i];
        if (index->fields[value->field].vectors == NULL) size += VALUE_SIZE + value->text.size;
    }
    return size;
}

static void begin_slowly(struct search_index *index, const struct doc_writer *writer, int64_t *work)
{
    struct bytes key = writer->facts.key;
    struct slow_writer *slow = memory_alloc(sizeof(*slow) + key.size);
    memcpy(&slow->writer, writer, offsetof(struct doc_writer, rest));
    slow->size = sizeof(*slow) + key.size + search_document_copy(&slow->copy, writer->document);
    if (key.size > 0) memcpy(slow->key, key.data, key.size);
    slow->writer.document = &slow->copy;
    slow->writer.facts.key = bytes_of(slow->key, key.size);
    index->writer = &slow->writer;
    *work -= (int64_t)slow->size / 32;
}

void search_index_put(struct search_index *index, struct bytes key, uint32_t slot,
                      const struct search_document *document, int64_t *work)
{
    ensure(index->writer == NULL);
    struct doc_writer writer; /* its cutter is large, so it is not cleared as a whole */
    writer.facts = (struct doc_facts){
        .key = key,
        .hash = doc_table_hash(&index->docs, key),
        .slot = slot,
        .expiry_ms = document->expiry_ms == EXPIRY_NONE ? TIME_NEVER : document->expiry_ms,
    };
    struct doc_facts *facts = &writer.facts;
    if (index->docs.by_key != NULL) table_prefetch_bucket(index->docs.by_key, facts->hash);
    read_values(index, document, facts, work);
    *work -= 30 + (int64_t)key.size / 16;
    struct search_doc *old = doc_table_find(&index->docs, facts->hash, key);
    if (old != NULL && old->digest == facts->digest && old->slot == slot &&
        doc_table_is_live(&index->docs, old) && index_change_is_cheap(index, old, facts)) {
        index_change(index, old, facts, work);
        buffer_trim(&index->next_numbers, SCRATCH_MAX);
        return;
    }
    writer.document = document;
    index->next_record_count = 0;
    writer.value_at = writer.position = 0;
    writer.is_in_value = writer.is_cutting = false;
    index->next_size = (struct doc_size){ 0 };
    if (size_to_cut(index, document) > ONE_STEP_SIZE_MAX) {
        begin_slowly(index, &writer, work);
        return;
    }
    int64_t unlimited = SEARCH_ANY_WORK;
    add_records(index, &writer, &unlimited);
    *work -= SEARCH_ANY_WORK - unlimited;
    add_document(index, &writer, old, work);
}

/* ---- A document that takes several steps ---- */

static struct slow_writer *slow_writer_of(const struct search_index *index)
{
    ensure(index->writer != NULL);
    return CONTAINER_OF(index->writer, struct slow_writer, writer);
}

static void end_writing(struct search_index *index)
{
    struct slow_writer *slow = slow_writer_of(index);
    search_document_fini(&slow->copy);
    memory_free(slow);
    index->writer = NULL;
}

void search_index_write_on(struct search_index *index, int64_t *work)
{
    struct doc_writer *writer = &slow_writer_of(index)->writer;
    if (!add_records(index, writer, work)) return;
    add_document(index, writer, doc_table_find(&index->docs, writer->facts.hash, writer->facts.key),
                 work);
    end_writing(index);
}

/* It may run while the index is destroyed, and so must not read the definition. */
void index_cancel_writing(struct search_index *index)
{
    struct doc_writer *writer = &slow_writer_of(index)->writer;
    if (writer->is_cutting) word_cutter_fini(&writer->cutter);
    index->docs.dead_record_count += index->next_record_count;
    doc_columns_release(&index->docs.columns, writer->facts.numbers, &index->docs.bytes);
    index->docs.last_id++;
    end_writing(index);
}

uint32_t index_writing_slot(const struct search_index *index)
{
    return slow_writer_of(index)->writer.facts.slot;
}

bool search_index_is_writing(const struct search_index *index)
{
    return index->writer != NULL;
}

bool search_index_is_writing_key(const struct search_index *index, struct bytes key)
{
    return index->writer != NULL && bytes_equal(index->writer->facts.key, key);
}

struct bytes search_index_writing_key(const struct search_index *index)
{
    return slow_writer_of(index)->writer.facts.key;
}

size_t search_index_writing_size(const struct search_index *index)
{
    return index->writer == NULL ? 0 : slow_writer_of(index)->size;
}
