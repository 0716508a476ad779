/* The record of a search index (record.h), while it is put together from another program's
 * definition. What Eir lacks is written down too, where FT.CREATE has words for it, so that the one
 * parser of definitions refuses it by name. */
#ifndef EIR_INDEX_FORMAT_DRAFT_H
#define EIR_INDEX_FORMAT_DRAFT_H

#include "index_format/record.h"

/* Begin with all zero. The last three buffers are lists of words, as index_records_add makes. */
struct index_draft {
    uint32_t db;
    char obstacle[80]; /* why no FT.CREATE gives this index; empty: one does */
    struct buffer name;
    struct buffer aliases;
    struct buffer options; /* the words before SCHEMA */
    struct buffer fields;  /* the words after it */
};

/* These append to one of the lists. */
void draft_put_word(struct buffer *list, const char *word);
void draft_put_text(struct buffer *list, const char *keyword, struct bytes text);
void draft_put_count(struct buffer *list, const char *keyword, uint64_t count);
void draft_put_double(struct buffer *list, const char *keyword, double value);
/* Appends the keyword, the number of words in `words`, and those. Then it frees `words`. */
void draft_put_list(struct buffer *list, const char *keyword, struct buffer *words);

/* Notes an obstacle, unless the draft has one. */
void draft_refuse(struct index_draft *draft, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends the text of the record, and frees the draft. After an obstacle its verb is INDEX_UNFIT.
 */
void draft_finish(struct index_draft *draft, enum index_verb verb, struct buffer *into);

#endif
