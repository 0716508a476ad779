/* The terms of an index: all its words, or the tags of one field. A hash table finds a term by its
 * text, and a tree has them in order, for prefixes and for walks that go on after a change. */
#ifndef EIR_SEARCH_INDEX_DICTIONARY_H
#define EIR_SEARCH_INDEX_DICTIONARY_H

#include "base/table.h"
#include "search/index/postings.h"

struct search_term {
    struct postings postings;
    uint32_t size;
    char text[];
};

struct search_dictionary {
    struct table *table; /* owned, with the terms */
    struct table_rules rules;
    struct pair_tree order;
    bool has_places;
};

static inline struct bytes term_text(const struct search_term *term)
{
    return bytes_of(term->text, term->size);
}

static inline const struct search_term *term_of_postings(const struct postings *postings)
{
    return (const void *)((const char *)postings - offsetof(struct search_term, postings));
}

/* Orders terms by their texts; a pair_tie_break. */
int term_compare(const void *a, const void *b);
/* Frees a term that no dictionary has. `bytes` is the sum that counts the memory (counted.h). */
void term_destroy(void *term, size_t *bytes);

void dictionary_init(struct search_dictionary *dictionary, const struct hash_key *hash_key,
                     bool has_places);
void dictionary_fini(struct search_dictionary *dictionary, size_t *bytes);

static inline uint64_t dictionary_hash(const struct search_dictionary *dictionary,
                                       struct bytes text)
{
    return hash_bytes(&dictionary->rules.hash_key, text);
}

/* NULL if there is none. */
struct search_term *dictionary_find(const struct search_dictionary *dictionary, uint64_t hash,
                                    struct bytes text);
/* The text must be new. */
struct search_term *dictionary_add(struct search_dictionary *dictionary, uint64_t hash,
                                   struct bytes text, size_t *bytes);
/* The caller owns the term afterwards. */
void dictionary_take(struct search_dictionary *dictionary, struct search_term *term, size_t *bytes);

/* The next terms in order, as the pointers of pairs. `term` need not be in the dictionary. */
struct pair_run dictionary_from(const struct search_dictionary *dictionary, struct bytes text);
struct pair_run dictionary_after(const struct search_dictionary *dictionary,
                                 const struct search_term *term);

#endif
