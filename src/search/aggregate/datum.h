/* A datum is one value in a row of an aggregation. It borrows its bytes.
 *
 * Data have two encodings. The plain one is read back: it is a kind, and then a number's 8 bytes,
 * or 4 bytes of size and so many more. An integer that no double holds has a kind of its own there,
 * and 10 bytes. Equal data have equal bytes. The other encoding is only compared, and its bytes are
 * in the order of the data. */
#ifndef EIR_SEARCH_AGGREGATE_DATUM_H
#define EIR_SEARCH_AGGREGATE_DATUM_H

#include "search/aggregate/workspace.h"
#include "search/numeric.h"

enum datum_kind {
    DATUM_MISSING, /* a reply leaves it out */
    DATUM_NULL,    /* the same, but a reply shows it */
    DATUM_NUMBER,
    DATUM_TEXT,
    DATUM_LIST,   /* of encoded numbers and texts */
    DATUM_FIELDS, /* of LOAD *: a list of names and values in turn */
};

/* All zero is missing. */
struct datum {
    enum datum_kind kind;
    /* These two are a struct numeric, whose padding would make each slot of a row larger. */
    int32_t remainder;
    double number;
    struct bytes bytes;
};

static inline struct datum datum_number(double number)
{
    return (struct datum){ .kind = DATUM_NUMBER, .number = number };
}

static inline struct datum datum_exact(struct numeric number)
{
    return (struct datum){ DATUM_NUMBER, number.remainder, .number = number.real };
}

/* Takes a number. */
static inline struct numeric datum_numeric(struct datum datum)
{
    return (struct numeric){ datum.number, datum.remainder };
}

static inline struct datum datum_text(struct bytes text)
{
    return (struct datum){ .kind = DATUM_TEXT, .bytes = text };
}

static inline bool datum_exists(struct datum datum)
{
    return datum.kind > DATUM_NULL;
}

/* Takes the next element of a list. A number or text is its own one element. False at the end. */
bool datum_next(struct datum *rest, struct datum *element);
/* Where one value is needed, a list stands for its first element. */
struct datum datum_first(struct datum datum);
/* False: it is neither a number nor the text of one. */
bool datum_to_number(struct datum datum, struct numeric *number);
/* Prints a whole number in full, and any other with 12 digits, as RediSearch does. A number that
 * `is_stored` in a document gets as many digits as tell it from all others. */
struct bytes datum_print_number(struct datum datum, bool is_stored, char text[NUMBER_DOUBLE_MAX]);

void datum_write(struct workspace *space, struct datum datum, struct buffer *into);
/* False: no datum stands at the beginning of `rest`, which may come from another node. */
bool datum_read(struct bytes *rest, struct datum *datum);

/* A slot by which rows are sorted or grouped. */
struct row_key {
    uint32_t slot;
    bool is_descending;
    bool is_folded; /* its texts are sorted as those of a SORTABLE field */
};

/* Numbers come before texts, or after them if descending. NaN and no value come last either way.
 * No datum's bytes are the beginning of another's, so several can follow each other. */
void datum_write_order(struct workspace *space, const struct datum *values, struct row_key key,
                       struct buffer *into);

/* Only for 0.6: it packs numbers without their remainders. */
static inline size_t datum_packed_size(const struct workspace *space)
{
    return space->has_older_member ? NUMERIC_REAL_SIZE : NUMERIC_PACKED_SIZE;
}

/* Reads a packed number, with or without its remainder. */
struct datum datum_unpack_number(struct bytes packed);

#endif
