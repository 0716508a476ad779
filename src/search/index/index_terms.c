/* Terms come and go in the dictionaries, and words in the tree of stems too. */
#include "search/index/index_terms.h"

#include "search/words.h"

/* Makes the word's pair in `stems`. False: it has none, as when it is short or its own stem. */
static bool find_stem_pair(const struct search_index *index, struct search_term *word,
                           struct tree_pair *pair)
{
    if (index_marks_stems(index) || index_is_marked(term_text(word))) return false;
    struct bytes stem = words_indexed_stem(index->definition->language, term_text(word));
    if (stem.size == 0) return false;
    *pair = (struct tree_pair){ .key = dictionary_hash(&index->words, stem), .pointer = word };
    return true;
}

struct search_term *index_find_or_add_word(struct search_index *index, uint64_t hash,
                                           struct bytes text, int64_t *work)
{
    *work -= 8 + (int64_t)text.size / 4;
    struct search_term *term = dictionary_find(&index->words, hash, text);
    if (term != NULL) return term;

    *work -= 80;
    term = dictionary_add(&index->words, hash, text, &index->record_bytes);
    index->term_count++;
    struct tree_pair stem;
    if (find_stem_pair(index, term, &stem))
        pair_tree_insert(&index->stems, term_compare, stem, &index->record_bytes);
    return term;
}

struct search_term *index_find_or_add_tag(struct search_index *index, uint32_t field,
                                          struct bytes text, int64_t *work)
{
    struct search_dictionary *tags = &index->fields[field].tags;
    uint64_t hash = dictionary_hash(tags, text);
    *work -= 8 + (int64_t)text.size / 4;
    struct search_term *term = dictionary_find(tags, hash, text);
    if (term != NULL) return term;

    *work -= 80;
    index->term_count++;
    return dictionary_add(tags, hash, text, &index->record_bytes);
}

bool index_can_free_term(const struct search_index *index)
{
    struct pair_run run = pair_tree_first(&index->retired_terms);
    return run.count > 0 && !doc_table_has_snapshot_before(&index->docs, run.pairs[0].key);
}

void index_free_term(struct search_index *index)
{
    struct tree_pair pair = pair_tree_first(&index->retired_terms).pairs[0];
    pair_tree_remove(&index->retired_terms, NULL, pair, &index->record_bytes);
    term_destroy(pair.pointer, &index->record_bytes);
}

void index_retire_term(struct search_index *index, struct search_dictionary *dictionary,
                       struct search_term *term)
{
    struct tree_pair pair;
    if (dictionary == &index->words && find_stem_pair(index, term, &pair))
        pair_tree_remove(&index->stems, term_compare, pair, &index->record_bytes);
    dictionary_take(dictionary, term, &index->record_bytes);
    index->term_count--;
    pair = (struct tree_pair){ .key = index->docs.last_snapshot, .pointer = term };
    if (doc_table_has_snapshot_before(&index->docs, pair.key))
        pair_tree_insert(&index->retired_terms, NULL, pair, &index->record_bytes);
    else
        term_destroy(term, &index->record_bytes);
}
