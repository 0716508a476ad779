/* Adding, finding and removing terms. */
#include "search/index/dictionary.h"

#include "base/ensure.h"
#include "base/table_inline.h"
#include "search/index/counted.h"

static struct bytes text_of_entry(const void *entry)
{
    return term_text(entry);
}

static size_t term_size(size_t text_size)
{
    return MAX(sizeof(struct search_term), offsetof(struct search_term, text) + text_size);
}

/* The key in the tree is a text's first eight bytes, so that few comparisons have to read a term.
 */
static uint64_t key_of_text(struct bytes text)
{
    uint64_t key = 0;
    for (size_t i = 0; i < sizeof(key); i++)
        key = key << 8 | (i < text.size ? (uint8_t)text.data[i] : 0);
    return key;
}

static struct tree_pair pair_of(const struct search_term *term)
{
    return (struct tree_pair){ .key = key_of_text(term_text(term)),
                               .pointer = (void *)(uintptr_t)term };
}

int term_compare(const void *a, const void *b)
{
    return bytes_compare(term_text(a), term_text(b));
}

void term_destroy(void *pointer, size_t *bytes)
{
    struct search_term *term = pointer;
    postings_clear(&term->postings, bytes);
    counted_free(bytes, term, term_size(term->size));
}

void dictionary_init(struct search_dictionary *dictionary, const struct hash_key *hash_key,
                     bool has_places)
{
    *dictionary = (struct search_dictionary){
        .rules = { .key_of = text_of_entry, .hash_key = *hash_key },
        .has_places = has_places,
    };
}

void dictionary_fini(struct search_dictionary *dictionary, size_t *bytes)
{
    *bytes -= table_memory(dictionary->table);
    table_destroy(dictionary->table, NULL, NULL);
    pair_tree_clear(&dictionary->order, term_destroy, bytes);
}

struct search_term *dictionary_find(const struct search_dictionary *dictionary, uint64_t hash,
                                    struct bytes text)
{
    struct table_cell *cell = table_find_inline(dictionary->table, hash, text, text_of_entry);
    return cell == NULL ? NULL : table_cell_entry(cell);
}

struct search_term *dictionary_add(struct search_dictionary *dictionary, uint64_t hash,
                                   struct bytes text, size_t *bytes)
{
    ensure(text.size <= UINT32_MAX);
    struct search_term *term = counted_alloc(bytes, term_size(text.size));
    term->postings = (struct postings){ .has_places = dictionary->has_places };
    term->size = (uint32_t)text.size;
    if (text.size > 0) memcpy(term->text, text.data, text.size);

    *bytes -= table_memory(dictionary->table);
    table_insert(&dictionary->table, &dictionary->rules, hash, term);
    *bytes += table_memory(dictionary->table);
    bool is_new = pair_tree_insert(&dictionary->order, term_compare, pair_of(term), bytes);
    ensure(is_new);
    return term;
}

void dictionary_take(struct search_dictionary *dictionary, struct search_term *term, size_t *bytes)
{
    uint64_t hash = dictionary_hash(dictionary, term_text(term));
    struct table_cell *cell =
        table_find(dictionary->table, &dictionary->rules, hash, term_text(term));
    ensure(cell != NULL);
    *bytes -= table_memory(dictionary->table);
    table_remove(&dictionary->table, &dictionary->rules, hash, cell);
    *bytes += table_memory(dictionary->table);
    pair_tree_remove(&dictionary->order, term_compare, pair_of(term), bytes);
}

static int compare_term_with_text(const void *term, const void *text)
{
    return bytes_compare(term_text(term), *(const struct bytes *)text);
}

struct pair_run dictionary_from(const struct search_dictionary *dictionary, struct bytes text)
{
    struct tree_pair first = { .key = key_of_text(text), .pointer = &text };
    return pair_tree_from(&dictionary->order, compare_term_with_text, first);
}

struct pair_run dictionary_after(const struct search_dictionary *dictionary,
                                 const struct search_term *term)
{
    return pair_tree_after(&dictionary->order, term_compare, pair_of(term));
}
