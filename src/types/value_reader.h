/* A reader yields a large value once, in slices, as it was when the reader opened, while writes
 * continue.
 *
 * The value lists its readers. Its lowest mutators let each reader keep the old state of the
 * element, node or page that is about to change, unless the reader has passed it. While a value has
 * readers it keeps its address and its large form. It must not be freed or defragmented. Only a
 * string may move when it is written to, and then updates its readers.
 *
 * This struct is the first member of each type's reader. value.h opens and closes them. */
#ifndef EIR_TYPES_VALUE_READER_H
#define EIR_TYPES_VALUE_READER_H

#include "base/ensure.h"
#include "base/units.h"

struct value_reader {
    /* The value to show to an encoder; borrowed. Only its type and form are reliable: the content
     * comes from the reader. For a stream this is a frozen copy, and for a Bloom filter one of all
     * but its bits. */
    void *value;
    size_t count;          /* the elements, list nodes or bytes that the reader yields */
    size_t left;           /* how many of those are still to come */
    size_t volatile_count; /* how many of a hash's fields had an expiry time */
    size_t kept_size;      /* the bytes of old state that the reader holds */
    size_t *kept_total;    /* borrowed; the sum of `kept_size` over the readers of one snapshot */
    struct value_reader **first; /* the value's list of readers; NULL for a frozen copy */
    struct value_reader *next;
};

/* A write to a value without readers pays only for this test. */
#define HAS_READERS(first) __builtin_expect((first) != NULL, 0)

/* Adds the reader to the list `*first` of a value, of which it has to yield `count` parts. */
void value_reader_attach(struct value_reader *reader, void *value, struct value_reader **first,
                         size_t count);
/* Takes the reader off that list, and stops counting what it has kept. */
void value_reader_detach(struct value_reader *reader);
/* Counts old state as snapshot memory, which causes no eviction. */
void value_reader_account(struct value_reader *reader, int64_t change);

/* Counts what the reader yields. Aborting the process is better than a snapshot with more elements
 * than it has announced; value_reader_end checks that it has no fewer. */
static inline void value_reader_advance(struct value_reader *reader, size_t count)
{
    ensure(count <= reader->left);
    reader->left -= count;
}

static inline void value_reader_end(const struct value_reader *reader)
{
    ensure(reader->left == 0);
}

#endif
