/* The distinct pieces of one TAG field's values, as documents have written them, and their
 * ordinals. With these a facet or an order needs no key, and a change of tags finds the old ones.
 *
 * A *piece* is what lies between the separators of one text, or one of several elements in JSON. */
#ifndef EIR_SEARCH_INDEX_TAG_VALUES_H
#define EIR_SEARCH_INDEX_TAG_VALUES_H

#include "base/table.h"

/* A value has ordinals only if it has so many pieces, and fewer bytes with one more for each. */
#define TAG_PIECES_MAX     32
#define TAG_VALUE_SIZE_MAX 256

enum {
    ORDINAL_NONE,    /* the document lacks the field */
    ORDINAL_UNKNOWN, /* the value is too long, or the field has too many: only the key has it */
    ORDINAL_FIRST,
};

/* The value of one document. With no pieces, that lacks the field. */
struct tag_pieces {
    size_t count;
    bool is_list; /* they are several elements, and not the pieces of one text */
    struct bytes items[TAG_PIECES_MAX]; /* borrowed */
};

/* Other files only read these fields. */
struct tag_values {
    struct table *by_text; /* owned, with the pieces */
    struct table_rules rules;
    union tag_value_slot *by_ordinal; /* owned */
    uint32_t ordinal_end, capacity, first_free;
    /* The values that are held: all, the unknown ones, texts with several pieces, and lists. */
    uint64_t held_count, unknown_count, split_count, list_count;
};

void tag_values_init(struct tag_values *values, const struct hash_key *hash_key);
/* `bytes` is the sum that counts the memory (counted.h). */
void tag_values_fini(struct tag_values *values, size_t *bytes);

struct tag_ordinals {
    size_t count;
    bool is_list;
    uint32_t items[TAG_PIECES_MAX + 1]; /* in a record, ORDINAL_NONE follows those of a list */
};

/* Finds the ordinals of the pieces, and takes a reference to each. There is only ORDINAL_UNKNOWN if
 * there are no pieces, or if one is new and the field has `count_max` already. */
void tag_values_hold(struct tag_values *values, const struct tag_pieces *pieces, size_t count_max,
                     struct tag_ordinals *ordinals, size_t *bytes);
void tag_values_release(struct tag_values *values, const struct tag_ordinals *ordinals,
                        size_t *bytes);

/* Both take an ordinal from ORDINAL_FIRST on. One that is not in use has no references. */
uint64_t tag_values_reference_count(const struct tag_values *values, uint32_t ordinal);
struct bytes tag_values_at(const struct tag_values *values, uint32_t ordinal);

/* Returns the text of a value that is no list. */
struct bytes tag_pieces_join(const struct tag_pieces *pieces, char separator,
                             char room[TAG_VALUE_SIZE_MAX]);

#endif
