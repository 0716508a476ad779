/* Adding and removing documents, and the figures of an index. index_tidy.c removes what is dead. */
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
/* A higher WEIGHT counts as this, so that the lengths of all documents have an exact sum. */
#define TEXT_WEIGHT_MAX 1000000

struct word_batch {
    struct {
        uint64_t hash, place;
        size_t start, size; /* in `texts` */
        bool is_counted;    /* in the length of its document */
    } words[WORD_BATCH_MAX];
    size_t count, texts_size;
    char texts[WORD_BATCH_MAX * 16];
};

struct search_index *search_index_create(const struct search_definition *definition,
                                         const struct hash_key *hash_key)
{
    struct search_index *index = memory_alloc_zero(sizeof(*index));
    index->definition = definition;
    index->expiry_min_ms = TIME_NEVER;
    index->field_count = definition->field_count;
    index->fields = memory_alloc_zero(index->field_count * sizeof(*index->fields));
    doc_table_init(&index->docs, hash_key);
    dictionary_init(&index->words, hash_key, true);
    for (size_t i = 0; i < index->field_count; i++) {
        const struct search_field *field = &definition->fields[i];
        dictionary_init(&index->fields[i].tags, hash_key, false);
        if (field->flags & FIELD_INDEXMISSING) index->has_missing_terms = true;
        if (field->type == FIELD_VECTOR) {
            index->fields[i].vectors = vector_store_create(&field->vector);
            index->has_vectors = true;
        }
        if (field->type != FIELD_TEXT) continue;
        unsigned text = field->text_index;
        index->text_weights[text] = (uint32_t)MIN(MAX(field->weight, 1), TEXT_WEIGHT_MAX);
        while (text >> index->field_bits != 0) index->field_bits++;
        if (!(field->flags & FIELD_NOSTEM))
            index->stemmed_fields.bits[text / 64] |= (uint64_t)1 << text % 64;
    }
    return index;
}

void search_index_destroy(struct search_index *index)
{
    doc_table_fini(&index->docs);
    dictionary_fini(&index->words, &index->record_bytes);
    pair_tree_clear(&index->stems, NULL, &index->record_bytes);
    pair_tree_clear(&index->retired_terms, term_destroy, &index->record_bytes);
    for (size_t i = 0; i < index->field_count; i++) {
        struct field_index *field = &index->fields[i];
        dictionary_fini(&field->tags, &index->record_bytes);
        pair_tree_clear(&field->numbers, NULL, &index->record_bytes);
        if (field->vectors != NULL) vector_store_destroy(field->vectors);
    }
    ensure(index->record_bytes == 0);
    buffer_fini(&index->scratch);
    memory_free(index->fields);
    memory_free(index);
}

/* ---- Records. They are written before their document is added, under the next id ---- */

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

static void add_words(struct search_index *index, const struct search_value *value,
                      const char *language_name, uint64_t *position, int64_t *work)
{
    const struct search_field *field = &index->definition->fields[value->field];
    if (value->text.size == 0 && (field->flags & FIELD_INDEXEMPTY)) {
        /* An empty value is the empty word, which takes no position. */
        add_marked(index, BYTES_EMPTY, *position << index->field_bits | field->text_index, work);
        return;
    }
    struct search_language *language = index->definition->language;
    bool is_stemmed = !(field->flags & FIELD_NOSTEM), marks_all_stems = index_marks_stems(index);
    struct search_term *stop_words = NULL;
    struct word_batch batch;
    batch.count = batch.texts_size = 0;
    struct word_cutter cutter;
    word_cutter_init(&cutter, language, value->text);
    for (struct word word; word_cutter_next(&cutter, &word);) {
        uint64_t place = (*position)++ << index->field_bits | field->text_index;
        batch_word(index, &batch, word.text, place, !word.is_stop_word, work);
        if (word.kind == WORD_BIGRAM) {
            batch_word(index, &batch, word.character, place, false, work);
        } else if (word.is_stop_word) {
            if (stop_words == NULL) stop_words = find_or_add_word(index, STOP_WORDS_TERM, work);
            add_posting(index, stop_words, place);
        } else if (is_stemmed && (marks_all_stems || word_has_lost_accents(&word))) {
            add_stem(index, words_language_for_stems(language, language_name), &word, place, work);
        }
    }
    word_cutter_fini(&cutter);
    flush_words(index, &batch, work);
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

static void add_tags(struct search_index *index, const struct search_value *value, bool is_first,
                     int64_t *work)
{
    const struct search_field *field = &index->definition->fields[value->field];
    struct field_index *own = &index->fields[value->field];
    own->has_cut_values |= !is_first || may_be_cut(value->text, field->separator);
    struct bytes rest = value->text;
    bool keeps_case = field->flags & FIELD_CASESENSITIVE;
    while (words_next_tag(field->separator, keeps_case, &rest, &index->scratch)) {
        struct bytes text = buffer_bytes(&index->scratch);
        if (text.size == 0 && !(field->flags & FIELD_INDEXEMPTY)) continue;
        struct search_term *term = find_or_add_tag(index, value, text, work);
        own->has_other_spellings |= !bytes_equal(term_spelling(term), value->text);
        if (term->postings.last_id <= index->docs.last_id) add_posting(index, term, 0);
    }
}

static void add_number(struct search_index *index, const struct search_value *value, int64_t *work)
{
    struct tree_pair pair = index_number_pair(value->number, index->docs.last_id + 1);
    index->record_count +=
        pair_tree_insert(&index->fields[value->field].numbers, NULL, pair, &index->record_bytes);
    *work -= 40;
}

static void add_records(struct search_index *index, const struct search_document *document,
                        int64_t *work)
{
    uint64_t position = 0;
    index->next_size = (struct doc_size){ 0 };
    for (size_t i = 0; i < document->value_count; i++) {
        const struct search_value *value = &document->values[i];
        const struct search_field *field = &index->definition->fields[value->field];
        if (field->flags & FIELD_NOINDEX) continue;
        bool is_first = i == 0 || value[-1].field != value->field;
        if (field->type == FIELD_TAG) add_tags(index, value, is_first, work);
        if (search_type_has_numbers(field->type)) add_number(index, value, work);
        if (field->type != FIELD_TEXT) continue;
        if (!is_first) position += VALUE_GAP;
        add_words(index, value, document->language, &position, work);
    }
    if (index->has_missing_terms || document->misfit_count > 0)
        add_missing_fields(index, document, work);
    buffer_trim(&index->scratch, SCRATCH_MAX);
    index->version++;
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

void search_index_put(struct search_index *index, struct bytes key, uint32_t slot,
                      const struct search_document *document, int64_t *work)
{
    struct doc_facts facts = {
        .key = key,
        .hash = doc_table_hash(&index->docs, key),
        .slot = slot,
        .expiry_ms = document->expiry_ms == EXPIRY_NONE ? TIME_NEVER : document->expiry_ms,
    };
    index->expiry_min_ms = MIN(index->expiry_min_ms, facts.expiry_ms);
    if (index->docs.by_key != NULL) table_prefetch_bucket(index->docs.by_key, facts.hash);
    facts.digest = digest_values(index, document, work);
    *work -= 30 + (int64_t)key.size / 16;
    struct search_doc *old = doc_table_find(&index->docs, facts.hash, key);
    if (old != NULL && can_keep_id(index, old, &facts)) {
        old->expiry_ms = facts.expiry_ms;
        return;
    }
    uint64_t records_before = index->record_count;
    add_records(index, document, work);
    facts.size = index->next_size;
    facts.record_count = index->record_count - records_before;
    if (index->has_vectors) put_vectors(index, document, old == NULL ? 0 : old->id, work);
    doc_table_add(&index->docs, &facts, old, document, index->definition->fields);
}

void index_kill(struct search_index *index, uint64_t hash, struct search_doc *doc)
{
    for (size_t i = 0; index->has_vectors && i < index->field_count; i++)
        if (index->fields[i].vectors != NULL) vector_store_kill(index->fields[i].vectors, doc->id);
    doc_table_kill(&index->docs, hash, doc);
}

bool search_index_remove(struct search_index *index, struct bytes key)
{
    uint64_t hash = doc_table_hash(&index->docs, key);
    struct search_doc *doc = doc_table_find(&index->docs, hash, key);
    if (doc == NULL) return false;
    bool was_live = doc_table_is_live(&index->docs, doc);
    index_kill(index, hash, doc);
    return was_live;
}

void search_index_drop_slot(struct search_index *index, uint32_t slot)
{
    doc_table_drop_slot(&index->docs, slot);
}

bool search_index_has(const struct search_index *index, struct bytes key)
{
    const struct doc_table *docs = &index->docs;
    const struct search_doc *doc = doc_table_find(docs, doc_table_hash(docs, key), key);
    return doc != NULL && doc_table_is_live(docs, doc);
}

/* It goes by ids. Whoever deleted in the order of a hash table would leave the last keys crowded in
 * a few buckets, of this table and of the keyspace's. */
uint64_t search_index_scan_keys(const struct search_index *index, uint64_t cursor, size_t count,
                                search_visit visit, void *context)
{
    const struct doc_table *docs = &index->docs;
    uint64_t id = id_trie_next(&docs->ids, cursor);
    for (; id != ID_END && count > 0; id = id_trie_next(&docs->ids, id + 1), count--) {
        const struct search_doc *doc = *id_trie_find(&docs->ids, id);
        if (doc_table_is_live(docs, doc)) visit(context, doc_key(doc));
    }
    return id == ID_END ? 0 : id;
}

/* ---- Graphs ---- */

struct vector_store *search_index_vectors(const struct search_index *index, size_t field)
{
    return index->fields[field].vectors;
}

bool search_index_has_graph_work(const struct search_index *index, struct graph_policy policy)
{
    for (size_t i = 0; index->has_vectors && i < index->field_count; i++) {
        const struct vector_store *store = index->fields[i].vectors;
        if (store != NULL && vector_store_has_graph_work(store, policy)) return true;
    }
    return false;
}

/* The fields take turns, so that steady writes to one do not starve the others. */
void search_index_build_graphs(struct search_index *index, struct graph_policy policy,
                               int64_t *work)
{
    for (size_t i = 0; *work > 0 && i < index->field_count; i++) {
        index->graph_field = (index->graph_field + 1) % index->field_count;
        struct vector_store *store = index->fields[index->graph_field].vectors;
        if (store != NULL) vector_store_build(store, policy, work);
    }
}

/* ---- Figures ---- */

static size_t share_of(size_t bytes, uint64_t part, uint64_t whole)
{
    return part >= whole ? bytes : (size_t)((double)bytes * (double)part / (double)whole);
}

uint64_t search_index_count_in_slots(const struct search_index *index, const uint8_t *slots)
{
    uint64_t count = 0;
    for (size_t slot = 0; slot < index->docs.slot_capacity; slot++)
        if (slots[slot / 8] >> slot % 8 & 1) count += index->docs.slot_counts[slot];
    return count;
}

/* What is dead is estimated by shares: a record or a document counts as an average one. So each
 * deletion shows at once, although nobody knows yet which terms and blocks it will free. */
void search_index_stats_read(const struct search_index *index, struct search_index_stats *stats)
{
    const struct doc_table *docs = &index->docs;
    size_t vector_bytes = 0, dead_vector_bytes = 0;
    struct graph_totals graphs = { 0 };
    for (size_t i = 0; index->has_vectors && i < index->field_count; i++) {
        if (index->fields[i].vectors == NULL) continue;
        vector_store_graph_stats_add(index->fields[i].vectors, &graphs);
        vector_bytes += vector_store_bytes(index->fields[i].vectors);
        dead_vector_bytes += vector_store_dead_bytes(index->fields[i].vectors);
    }
    vector_bytes += graphs.bytes;
    dead_vector_bytes += graphs.dead_bytes;
    uint64_t keyed_count = table_count(docs->by_key);
    uint64_t live_count = keyed_count - docs->dropped_count;
    if (docs->dropped_count > 0)
        dead_vector_bytes +=
            share_of(vector_bytes - dead_vector_bytes, docs->dropped_count, keyed_count);

    size_t doc_bytes = docs->bytes + table_memory(docs->by_key);
    size_t dead = share_of(index->record_bytes, docs->dead_record_count, index->record_count);
    dead +=
        share_of(doc_bytes + index->record_bytes - dead,
                 docs->dropped_count + docs->tombstone_count, keyed_count + docs->tombstone_count);
    size_t fixed = sizeof(*index) + index->field_count * sizeof(*index->fields);
    *stats = (struct search_index_stats){
        .document_count = live_count,
        .max_id = docs->last_id,
        .term_count = index->term_count,
        .record_count = index->record_count - docs->dead_record_count,
        .bytes =
            fixed + doc_bytes + docs->tombstone_tree_bytes + index->record_bytes + vector_bytes,
        .dead_bytes = dead + docs->tombstone_tree_bytes + dead_vector_bytes,
        .vector_bytes = vector_bytes,
        .graphs = graphs,
    };
}
