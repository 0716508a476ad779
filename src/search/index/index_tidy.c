/* Giving back the memory of dead documents, in slices between which anything may happen.
 *
 * Nobody knows in which postings a dead document stands, so a sweep reads them all. It begins only
 * when a fixed share is dead, and so costs a constant for each record that was ever written. */
#include "search/index/index_inside.h"

#include "base/ensure.h"
#include "search/index/index_change.h"
#include "search/index/index_terms.h"

/* A sweep begins when a sixth of the records is dead, and the walk for dropped slots at a sixteenth
 * of the documents. Together they stay below the quarter at which writers wait. */
#define DEAD_RECORDS_SHARE 6
#define DROPPED_DOCS_SHARE 16

/* ---- Documents of dropped slots ---- */

static bool has_dropped_docs_to_kill(const struct search_index *index)
{
    const struct doc_table *docs = &index->docs;
    return index->next_dropped_id != 0 ||
           docs->dropped_count * DROPPED_DOCS_SHARE > table_count(docs->by_key);
}

static void kill_next_if_dropped(struct search_index *index, int64_t *work)
{
    struct doc_table *docs = &index->docs;
    uint64_t id = doc_pages_next(&docs->columns.pages, index->next_dropped_id);
    *work -= 8;
    if (id == ID_END || docs->dropped_count == 0) {
        index->next_dropped_id = 0;
        return;
    }
    index->next_dropped_id = id + 1;
    struct search_doc *doc = doc_pages_doc(&docs->columns.pages, id);
    if (doc->is_tombstone || doc_table_is_live(docs, doc)) return;
    *work -= 30 + (int64_t)doc_key(doc).size / 16;
    index_kill(index, doc_table_hash(docs, doc_key(doc)), doc);
}

/* ---- The sweep ---- */

static void count_swept(struct search_index *index, uint64_t count)
{
    ensure(count <= index->docs.dead_record_count);
    index->docs.dead_record_count -= count;
    index->record_count -= count;
    counted_terms_fit(&index->counted_terms, index->record_count, &index->record_bytes);
}

/* Sweeps one block. True: the dictionary is done. Nobody else removes the term that it is at. */
static bool sweep_terms(struct search_index *index, struct search_dictionary *dictionary,
                        int64_t *work)
{
    struct index_sweep *sweep = &index->sweep;
    if (sweep->term == NULL) {
        struct pair_run run = pair_tree_first(&dictionary->order);
        if (run.count == 0) return true;
        sweep->term = run.pairs[0].pointer;
    }
    struct search_term *term = sweep->term;
    uint64_t count = term->postings.count;
    bool is_done = postings_sweep(&term->postings, &index->docs.columns.pages, &sweep->from,
                                  &index->record_bytes, work);
    count_swept(index, count - term->postings.count);
    index->version++;
    if (!is_done) return false;

    struct pair_run run = dictionary_after(dictionary, term);
    sweep->term = run.count == 0 ? NULL : run.pairs[0].pointer;
    sweep->from = (struct posting){ 0 };
    if (run.count > 1) __builtin_prefetch(run.pairs[1].pointer);
    *work -= 10;
    if (term->postings.count == 0) {
        *work -= 80 + term->size / 4;
        index_retire_term(index, dictionary, term);
    }
    return sweep->term == NULL;
}

/* Sweeps up to the next dead number, or to the end of a leaf. True: the tree is done. */
static bool sweep_numbers(struct search_index *index, struct pair_tree *numbers, int64_t *work)
{
    struct pair_run run = pair_tree_after(numbers, NULL, index->sweep.last_number);
    *work -= 8;
    for (size_t i = 0; i < run.count; i++) {
        struct tree_pair pair = index->sweep.last_number = run.pairs[i];
        *work -= 1;
        if (doc_pages_has(&index->docs.columns.pages, index_id_of_pair(pair))) continue;
        pair_tree_remove(numbers, NULL, pair, &index->record_bytes);
        count_swept(index, 1);
        *work -= 15;
        break;
    }
    return run.count == 0;
}

static bool has_records_to_sweep(const struct search_index *index)
{
    if (index->writer != NULL) return false;
    return index->sweep.is_running ||
           index->docs.dead_record_count * DEAD_RECORDS_SHARE > index->record_count;
}

static void sweep_some(struct search_index *index, int64_t *work)
{
    size_t at = index->sweep.field;
    index->sweep.is_running = true;
    *work -= 1;
    if (at == index->field_count) {
        if (sweep_terms(index, &index->words, work)) index->sweep = (struct index_sweep){ 0 };
        return;
    }
    struct field_index *field = &index->fields[at];
    bool is_done = search_type_has_numbers(index->definition->fields[at].type)
                       ? sweep_numbers(index, &field->numbers, work)
                       : sweep_terms(index, &field->tags, work);
    if (is_done) index->sweep = (struct index_sweep){ .is_running = true, .field = at + 1 };
}

/* ---- All of it ---- */

static struct vector_store *find_untidy_vectors(const struct search_index *index)
{
    for (size_t i = 0; index->has_vectors && i < index->field_count; i++) {
        struct vector_store *store = index->fields[i].vectors;
        if (store != NULL && vector_store_is_untidy(store)) return store;
    }
    return NULL;
}

bool search_index_is_untidy(const struct search_index *index)
{
    return doc_table_can_free_version(&index->docs) || doc_table_can_free_tombstone(&index->docs) ||
           index_can_free_term(index) || has_dropped_docs_to_kill(index) ||
           has_records_to_sweep(index) || find_untidy_vectors(index) != NULL;
}

/* Documents go first, so that one sweep finds all their records. */
void search_index_tidy(struct search_index *index, int64_t *work)
{
    while (*work > 0 && doc_table_can_free_version(&index->docs))
        index_free_version(index, doc_table_take_version(&index->docs), work);
    while (*work > 0 && doc_table_can_free_tombstone(&index->docs)) {
        doc_table_free_tombstone(&index->docs);
        *work -= 50;
    }
    for (; *work > 0 && index_can_free_term(index); *work -= 20) index_free_term(index);
    while (*work > 0 && has_dropped_docs_to_kill(index)) kill_next_if_dropped(index, work);
    for (struct vector_store *store; *work > 0 && (store = find_untidy_vectors(index)) != NULL;)
        vector_store_tidy(store, work);
    while (*work > 0 && has_records_to_sweep(index)) sweep_some(index, work);
}
