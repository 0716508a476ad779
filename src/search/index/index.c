/* Removing documents, and the figures of an index. index_write.c adds documents, and index_tidy.c
 * removes what is dead. */
#include "search/index/index_inside.h"

#include "base/ensure.h"
#include "base/memory.h"

/* A higher WEIGHT counts as this, so that the lengths of all documents have an exact sum. */
#define TEXT_WEIGHT_MAX 1000000

static void add_field(struct search_index *index, uint32_t at)
{
    const struct search_field *field = &index->definition->fields[at];
    const struct hash_key *hash_key = &index->docs.rules.hash_key;
    index->fields[at] = (struct field_index){ 0 };
    dictionary_init(&index->fields[at].tags, hash_key, false);
    if (field->flags & FIELD_INDEXMISSING) index->has_missing_terms = true;
    if (field->type == FIELD_VECTOR) {
        index->fields[at].vectors = vector_store_create(&field->vector);
        index->has_vectors = true;
    } else if (field->type != FIELD_TEXT) {
        doc_columns_add(&index->docs.columns, at, field->type == FIELD_TAG ? hash_key : NULL);
    } else {
        unsigned text = field->text_index;
        uint64_t bit = (uint64_t)1 << text % 64;
        index->text_weights[text] = (uint32_t)MIN(MAX(field->weight, 1), TEXT_WEIGHT_MAX);
        if (!(field->flags & FIELD_NOINDEX)) index->text_fields.bits[text / 64] |= bit;
        if (!(field->flags & FIELD_NOSTEM)) index->stemmed_fields.bits[text / 64] |= bit;
    }
}

void search_index_extend(struct search_index *index, const struct search_definition *definition)
{
    ensure(definition->field_count >= index->field_count);
    if (index->writer != NULL) index_cancel_writing(index);
    index->definition = definition;
    index->fields = memory_realloc(index->fields, definition->field_count * sizeof(*index->fields));
    while (index->field_count < definition->field_count)
        add_field(index, (uint32_t)index->field_count++);
}

struct search_index *search_index_create(const struct search_definition *definition,
                                         const struct hash_key *hash_key)
{
    struct search_index *index = memory_alloc_zero(sizeof(*index));
    index->loops = index_loops_at(0);
    doc_table_init(&index->docs, hash_key);
    dictionary_init(&index->words, hash_key, true);
    if (definition->score_field.size > 0)
        doc_columns_add(&index->docs.columns, DOC_SCORE_FIELD, NULL);
    search_index_extend(index, definition);
    return index;
}

void search_index_destroy(struct search_index *index)
{
    if (index->writer != NULL) index_cancel_writing(index);
    doc_table_fini(&index->docs);
    counted_terms_fit(&index->counted_terms, 0, &index->record_bytes);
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
    buffer_fini(&index->next_numbers);
    memory_free(index->fields);
    memory_free(index);
}

/* ---- Documents ---- */

void index_kill(struct search_index *index, uint64_t hash, struct search_doc *doc)
{
    for (size_t i = 0; index->has_vectors && i < index->field_count; i++)
        if (index->fields[i].vectors != NULL) vector_store_kill(index->fields[i].vectors, doc->id);
    doc_table_kill(&index->docs, hash, doc);
}

bool search_index_remove(struct search_index *index, struct bytes key)
{
    bool was_writing = search_index_is_writing_key(index, key);
    if (was_writing) index_cancel_writing(index);
    uint64_t hash = doc_table_hash(&index->docs, key);
    struct search_doc *doc = doc_table_find(&index->docs, hash, key);
    if (doc == NULL) return was_writing;
    bool was_live = doc_table_is_live(&index->docs, doc);
    index_kill(index, hash, doc);
    return was_live || was_writing;
}

bool search_index_drop_slot(struct search_index *index, uint32_t slot)
{
    bool was_writing = index->writer != NULL && index_writing_slot(index) == slot;
    if (was_writing) index_cancel_writing(index);
    return doc_table_drop_slot(&index->docs, slot) || was_writing;
}

bool search_index_drop_slots(struct search_index *index, const uint8_t *slots)
{
    bool was_writing = index->writer != NULL &&
                       slot_docs_are_in((struct slot_docs){ index_writing_slot(index), 1 }, slots);
    if (was_writing) index_cancel_writing(index);
    return doc_table_drop_slots(&index->docs, slots) || was_writing;
}

bool search_index_is_empty(const struct search_index *index)
{
    return index->docs.slots.count == 0 && index->writer == NULL;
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
    uint64_t id = doc_pages_next(&docs->columns.pages, cursor);
    for (; id != ID_END && count > 0; id = doc_pages_next(&docs->columns.pages, id + 1), count--) {
        const struct search_doc *doc = doc_pages_doc(&docs->columns.pages, id);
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
    const struct slot_doc_counts *counts = &index->docs.slots;
    for (uint32_t i = 0; i < counts->count; i++)
        if (slot_docs_are_in(counts->items[i], slots)) count += counts->items[i].count;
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
    size_t fixed = sizeof(*index) + index->field_count * sizeof(*index->fields) +
                   search_index_writing_size(index);
    *stats = (struct search_index_stats){
        .document_count = live_count,
        .max_id = docs->last_id,
        .term_count = index->term_count,
        .record_count = index->record_count - docs->dead_record_count,
        .bytes = fixed + doc_bytes + docs->former_bytes + index->record_bytes + vector_bytes,
        .dead_bytes = dead + docs->former_bytes + dead_vector_bytes,
        .vector_bytes = vector_bytes,
        .graphs = graphs,
    };
}

/* Terms and postings go by a slot's records, since one tenant's documents may be far longer than
 * another's. Vectors and the rest go by its documents. */
size_t search_index_charge_slots(const struct search_index *index, uint64_t *slot_bytes)
{
    const struct slot_doc_counts *counts = &index->docs.slots;
    struct search_index_stats stats;
    search_index_stats_read(index, &stats);
    uint64_t record_count = 0;
    for (uint32_t i = 0; i < counts->count; i++) record_count += counts->items[i].record_count;
    size_t live = stats.bytes - MIN(stats.dead_bytes, stats.bytes);
    size_t of_records =
        record_count == 0
            ? 0
            : MIN(live, share_of(index->record_bytes, record_count, index->record_count));
    for (uint32_t i = 0; i < counts->count; i++) {
        struct slot_docs docs = counts->items[i];
        slot_bytes[docs.slot] += share_of(of_records, docs.record_count, record_count) +
                                 share_of(live - of_records, docs.count, stats.document_count);
    }
    return counts->count;
}
