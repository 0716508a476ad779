/* Adding a document: its records are written under the next id, which then becomes live.
 *
 * Scans may run between the steps of a large document, since they ignore later ids. A sweep may
 * not: it would take those records for dead ones. */
#include "search/index/index_inside.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/table_inline.h"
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
    uint64_t records_before; /* the index's count */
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

bool index_stem_pair(const struct search_index *index, struct search_term *word,
                     struct tree_pair *pair)
{
    if (index_marks_stems(index) || index_is_marked(term_text(word))) return false;
    struct bytes stem = words_indexed_stem(index->definition->language, term_text(word));
    if (stem.size == 0) return false;
    *pair = (struct tree_pair){ .key = dictionary_hash(&index->words, stem), .pointer = word };
    return true;
}

static struct search_term *find_or_add_term(struct search_index *index, uint64_t hash,
                                            struct bytes text, int64_t *work)
{
    *work -= 8 + (int64_t)text.size / 4;
    struct search_term *term = dictionary_find(&index->words, hash, text);
    if (term != NULL) return term;

    *work -= 80;
    term = dictionary_add(&index->words, hash, text, BYTES_EMPTY, &index->record_bytes);
    index->term_count++;
    struct tree_pair stem;
    if (index_stem_pair(index, term, &stem))
        pair_tree_insert(&index->stems, term_compare, stem, &index->record_bytes);
    return term;
}

static void add_posting(struct search_index *index, struct search_term *term, uint64_t place)
{
    struct posting posting = { index->docs.last_id + 1, place };
    postings_append(&term->postings, posting, &index->record_bytes);
    index->record_count++;
}

static void add_word(struct search_index *index, struct search_term *word, uint64_t place,
                     bool is_counted)
{
    struct postings *postings = &word->postings;
    uint64_t weight = is_counted ? index->text_weights[index_field_of(index, place)] : 0;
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
        terms[i] = find_or_add_term(index, batch->words[i].hash, text, work);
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
        add_word(index, find_or_add_term(index, hash, text, work), place, is_counted);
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
    return find_or_add_term(index, dictionary_hash(&index->words, text), text, work);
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
        add_marked(index, BYTES_EMPTY, writer->position << index->field_bits | field->text_index,
                   work);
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
        uint64_t place = writer->position++ << index->field_bits | field->text_index;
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

static bool may_be_cut(struct bytes value, char separator)
{
    if (value.size == 0 || separator == 0) return value.size == 0;
    return (uint8_t)value.data[0] <= ' ' || (uint8_t)value.data[value.size - 1] <= ' ' ||
           bytes_index_of(value, separator) >= 0;
}

/* A SORTABLE field keeps the capitals of each new tag, so that facets need not read the keys. Other
 * fields save that memory. */
static struct search_term *find_or_add_tag(struct search_index *index,
                                           const struct search_value *value, struct bytes text,
                                           int64_t *work)
{
    struct field_index *own = &index->fields[value->field];
    uint64_t hash = dictionary_hash(&own->tags, text);
    *work -= 8 + (int64_t)text.size / 4;
    struct search_term *term = dictionary_find(&own->tags, hash, text);
    if (term != NULL) return term;

    *work -= 80;
    index->term_count++;
    bool keeps_spelling = (index->definition->fields[value->field].flags & FIELD_SORTABLE) &&
                          value->text.size == text.size && !bytes_equal(value->text, text);
    return dictionary_add(&own->tags, hash, text, keeps_spelling ? value->text : BYTES_EMPTY,
                          &index->record_bytes);
}

static bool add_tags(struct search_index *index, struct doc_writer *writer,
                     const struct search_value *value, bool is_first, int64_t *work)
{
    const struct search_field *field = &index->definition->fields[value->field];
    struct field_index *own = &index->fields[value->field];
    if (!writer->is_in_value) {
        own->has_cut_values |= !is_first || may_be_cut(value->text, field->separator);
        writer->rest = value->text;
    }
    bool keeps_case = field->flags & FIELD_CASESENSITIVE;
    while (words_next_tag(field->separator, keeps_case, &writer->rest, &index->scratch)) {
        struct bytes text = buffer_bytes(&index->scratch);
        if (text.size > 0 || (field->flags & FIELD_INDEXEMPTY)) {
            struct search_term *term = find_or_add_tag(index, value, text, work);
            own->has_other_spellings |= !bytes_equal(term_spelling(term), value->text);
            if (term->postings.last_id <= index->docs.last_id) add_posting(index, term, 0);
        }
        if (--*work <= 0) return false;
    }
    return true;
}

static void add_number(struct search_index *index, const struct search_value *value, int64_t *work)
{
    struct tree_pair pair = index_number_pair(value->number, index->docs.last_id + 1);
    index->record_count +=
        pair_tree_insert(&index->fields[value->field].numbers, NULL, pair, &index->record_bytes);
    *work -= 40;
}

static bool add_value(struct search_index *index, struct doc_writer *writer, int64_t *work)
{
    const struct search_value *value = &writer->document->values[writer->value_at];
    const struct search_field *field = &index->definition->fields[value->field];
    if (field->flags & FIELD_NOINDEX) return true;
    bool is_first = writer->value_at == 0 || value[-1].field != value->field;
    if (field->type == FIELD_TAG) return add_tags(index, writer, value, is_first, work);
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

static uint64_t digest_values(const struct search_index *index,
                              const struct search_document *document, int64_t *work)
{
    uint64_t digest = 0;
    if (document->language != NULL)
        digest = hash_bytes(&index->docs.rules.hash_key, bytes_text(document->language));
    for (size_t i = 0; i < document->value_count; i++) {
        const struct search_value *value = &document->values[i];
        bool is_number = index->definition->fields[value->field].type == FIELD_NUMERIC;
        struct bytes bytes =
            is_number ? bytes_of(&value->number.real, sizeof(double)) : value->text;
        /* With its remainder, but without the padding behind that. */
        if (value->number.remainder != 0)
            bytes = bytes_of(&value->number, sizeof(double) + sizeof(value->number.remainder));
        digest = digest_value(index, digest, value->field, bytes);
        *work -= 2 + (int64_t)bytes.size / 32;
    }
    for (size_t i = 0; i < document->misfit_count; i++)
        digest = digest_value(index, digest, DOC_SCORE_FIELD + 1 + document->misfits[i].field,
                              BYTES_EMPTY);
    if (!document->has_score) return digest;
    return digest_value(index, digest, DOC_SCORE_FIELD, bytes_of(&document->score, sizeof(float)));
}

static bool can_keep_id(const struct search_index *index, const struct search_doc *doc,
                        const struct doc_facts *facts)
{
    if (doc->digest != facts->digest || doc->slot != facts->slot) return false;
    if (!doc_table_is_live(&index->docs, doc)) return false;
    /* An open scan must go on seeing the document as expired, or as not expired. */
    return doc->expiry_ms == facts->expiry_ms || list_is_empty(&index->docs.snapshots) ||
           MIN(doc->expiry_ms, facts->expiry_ms) >= index->last_scan_ms;
}

static void add_document(struct search_index *index, struct doc_writer *writer,
                         struct search_doc *old, int64_t *work)
{
    writer->facts.size = index->next_size;
    writer->facts.record_count = index->record_count - writer->records_before;
    if (index->has_vectors) put_vectors(index, writer->document, old == NULL ? 0 : old->id, work);
    doc_table_add(&index->docs, &writer->facts, old, writer->document, index->definition->fields);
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
    index->expiry_min_ms = MIN(index->expiry_min_ms, facts->expiry_ms);
    if (index->docs.by_key != NULL) table_prefetch_bucket(index->docs.by_key, facts->hash);
    facts->digest = digest_values(index, document, work);
    *work -= 30 + (int64_t)key.size / 16;
    struct search_doc *old = doc_table_find(&index->docs, facts->hash, key);
    if (old != NULL && can_keep_id(index, old, facts)) {
        old->expiry_ms = facts->expiry_ms;
        return;
    }
    writer.document = document;
    writer.records_before = index->record_count;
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
    index->docs.dead_record_count += index->record_count - writer->records_before;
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

size_t search_index_writing_size(const struct search_index *index)
{
    return index->writer == NULL ? 0 : slow_writer_of(index)->size;
}
