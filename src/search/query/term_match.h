/* Which words or tags a term of a query stands for, apart from its stem. */
#ifndef EIR_SEARCH_QUERY_TERM_MATCH_H
#define EIR_SEARCH_QUERY_TERM_MATCH_H

#include "search/query/request.h"

/* Both take a QUERY_WORD or QUERY_TAG. The text is normalized as in the index. */
bool term_matches(const struct query_node *node, struct bytes text, int64_t *work);
/* The same for a QUERY_WORD and a word, which may be a stop word or a bigram. */
bool term_matches_word(const struct search_language *language, const struct query_node *node,
                       struct bytes word, int64_t *work);
/* Returns what all texts that the node matches begin with, which may be nothing. */
struct bytes term_match_prefix(const struct query_node *node);

#endif
