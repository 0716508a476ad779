/* The record of one document: its key, its size, its numbers and its tags' ordinals. The columns
 * (doc_pages.h) repeat what queries read most. A record never changes while it is alive. */
#ifndef EIR_SEARCH_INDEX_DOC_H
#define EIR_SEARCH_INDEX_DOC_H

#include "base/buffer.h"
#include "search/index/varint.h"
#include "search/limits.h"
#include "search/numeric.h"

/* At one new id in every 3 microseconds, these last for 53 years. */
#define DOC_ID_BITS 49
/* The value of SCORE_FIELD is kept as a number of this field. */
#define DOC_SCORE_FIELD SEARCH_FIELDS_MAX

/* The data begin with the key, after a varint of its size. Five more varints follow: its expiry,
 * its struct doc_size, the count of its records, and the size of its numbers. Last come those
 * numbers. */
struct search_doc {
    uint64_t id : DOC_ID_BITS, slot : 14, is_tombstone : 1;
    union {
        uint64_t digest; /* of the indexed values that cannot change in place */
        uint64_t death;  /* of a tombstone */
    };
    uint8_t data[];
};

/* A word counts as often as the weight of its field says. */
struct doc_size {
    uint64_t length;        /* its words */
    uint64_t frequency_max; /* the occurrences of its most frequent word */
};

/* Encoded numbers, in the order of their fields and with their duplicates. A TAG field that has a
 * column has the ordinals of its pieces (tag_values.h). */
struct doc_numbers {
    const uint8_t *at, *end;
};

struct doc_facts {
    struct bytes key;
    uint64_t hash, digest, record_count;
    struct doc_size size;
    struct doc_numbers numbers;
    uint32_t slot;
    time_ms expiry_ms;
};

/* `bytes` is the sum that counts the memory (counted.h). */
struct search_doc *doc_create(uint64_t id, const struct doc_facts *facts, size_t *bytes);
void doc_destroy(struct search_doc *doc, size_t *bytes);
size_t doc_memory(const struct search_doc *doc);

static inline struct bytes doc_key(const struct search_doc *doc)
{
    const uint8_t *at = doc->data;
    size_t size = varint_read(&at);
    return bytes_of(at, size);
}

time_ms doc_expiry_ms(const struct search_doc *doc); /* or TIME_NEVER */
struct doc_size doc_size_of(const struct search_doc *doc);
uint64_t doc_record_count(const struct search_doc *doc);
struct doc_numbers doc_numbers_of(const struct search_doc *doc);
/* The field's first number, or NaN if it has none. */
struct numeric doc_first_number(const struct search_doc *doc, uint32_t field);

void doc_numbers_append(struct buffer *numbers, uint32_t field, struct numeric number);
/* The field of the next number; above all fields at the end. */
uint32_t doc_numbers_field(struct doc_numbers numbers);
/* Takes all numbers up to those of the field, and returns the latter. */
struct doc_numbers doc_numbers_take(struct doc_numbers *numbers, uint32_t field);
/* Returns the field's next number, or NaN if it has no more. */
struct numeric doc_numbers_next(struct doc_numbers *numbers, uint32_t field);

/* Writes the field's numbers, which are small and natural, and returns how many they are. */
size_t doc_numbers_read_small(struct doc_numbers numbers, uint32_t field, uint32_t *into);

static inline bool doc_numbers_equal(struct doc_numbers a, struct doc_numbers b)
{
    return bytes_equal(bytes_of(a.at, (size_t)(a.end - a.at)),
                       bytes_of(b.at, (size_t)(b.end - b.at)));
}

#endif
