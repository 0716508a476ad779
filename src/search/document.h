/* The indexed values of one key, read from its hash or JSON document. */
#ifndef EIR_SEARCH_DOCUMENT_H
#define EIR_SEARCH_DOCUMENT_H

#include "keyspace/entry.h"
#include "search/definition.h"
#include "search/numeric.h"

struct search_value {
    uint32_t field;
    struct numeric number; /* of a NUMERIC field, or of a GEO field (points.h) */
    struct bytes text;     /* TEXT, TAG and GEO: not yet cut or normalized. VECTOR: the elements */
};

/* A field that has a value which does not fit. The document has none of that field's values. */
struct search_misfit {
    uint32_t field;
    struct search_error reason;
};

/* All zero is empty. One struct serves many keys in turn, and keeps its memory. */
struct search_document {
    /* In the order of the fields. A JSON field may have several. The texts are borrowed until the
     * next write to the keyspace, or the next use of this struct. */
    struct search_value *values;
    size_t value_count;
    struct search_misfit *misfits; /* in the order of the fields too */
    size_t misfit_count;
    time_ms expiry_ms; /* of the key, or EXPIRY_NONE */
    /* The last millisecond in which all these values hold, if one expires by itself; or TIME_NEVER.
     * It is set for a key that stays out too, since the reason for that may expire. */
    time_ms due_ms;
    bool has_score; /* SCORE_FIELD has a number that is not negative */
    float score;
    const char *language; /* that LANGUAGE_FIELD names, from words_find_language; or NULL */
    int64_t work;         /* what reading has cost (limits.h), whatever its result */
    struct buffer room, misfit_room, texts; /* private */
};

enum document_result {
    DOCUMENT_READ,
    DOCUMENT_OTHER_TYPE, /* the key is no document of this index */
    DOCUMENT_FILTERED,   /* FILTER is false for the key */
    DOCUMENT_BAD,        /* FILTER has failed, which keeps the key out: `error` says why */
};

enum document_result search_document_read(struct search_document *document,
                                          const struct search_definition *definition,
                                          const struct entry *entry, time_ms wall_ms,
                                          struct search_error *error);
/* Reads only the values of one field, as SORTBY needs them. */
enum document_result search_document_read_field(struct search_document *document,
                                                const struct search_definition *definition,
                                                const struct entry *entry, uint32_t field,
                                                time_ms wall_ms);
/* Reads only the document's `language`, and returns it. */
const char *search_document_read_language(struct search_document *document,
                                          const struct search_definition *definition,
                                          const struct entry *entry, time_ms wall_ms);
/* Makes `into` a document that owns copies of all values. Returns the bytes that those take. */
size_t search_document_copy(struct search_document *into, const struct search_document *from);
void search_document_fini(struct search_document *document);

#endif
