/* HIGHLIGHT and SUMMARIZE: marking the query's words in a text, and cutting it down to the
 * fragments around them. Both read the text anew, so the index needs no offsets. */
#ifndef EIR_SEARCH_HIGHLIGHT_H
#define EIR_SEARCH_HIGHLIGHT_H

#include "search/query/request.h"

struct highlighter;

/* Borrows both. NULL: the request has neither option. */
struct highlighter *highlighter_create(const struct search_definition *definition,
                                       const struct search_request *request);
void highlighter_destroy(struct highlighter *highlighter); /* NULL is allowed */

/* Whether the request wants the values of this field changed. The highlighter may be NULL. */
bool highlighter_wants(const struct highlighter *highlighter, const struct search_field *field);
/* Returns the first such field that has this hash's field or JSON path as its source, or NULL. */
const struct search_field *highlighter_find(const struct highlighter *highlighter,
                                            struct bytes identifier);
/* The texts that follow have the stems of this language, or with NULL those of the index. */
void highlighter_set_language(struct highlighter *highlighter, const char *name);
/* Appends the changed value of such a field. False: this highlighter has spent
 * SEARCH_HIGHLIGHT_WORK_MAX on all its texts, and `into` is not complete. */
bool highlighter_write(struct highlighter *highlighter, const struct search_field *field,
                       struct bytes text, struct buffer *into);
/* How much of that it has spent. The highlighter may be NULL. */
int64_t highlighter_work_done(const struct highlighter *highlighter);

#endif
