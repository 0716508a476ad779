/* A datum is one value in a row of an aggregation. It borrows its bytes.
 *
 * Data have two encodings. The plain one is read back: it is a kind, and then a number's 8 bytes,
 * or 4 bytes of size and so many more. Equal data have equal bytes there. The other is only
 * compared, and its bytes are in the order of the data. */
#ifndef EIR_SEARCH_AGGREGATE_DATUM_H
#define EIR_SEARCH_AGGREGATE_DATUM_H

#include "base/number.h"
#include "search/aggregate/workspace.h"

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
    double number;
    struct bytes bytes;
};

static inline struct datum datum_number(double number)
{
    return (struct datum){ .kind = DATUM_NUMBER, .number = number };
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
bool datum_to_number(struct datum datum, double *number);
/* Prints a whole number in full, and any other with 12 digits, as RediSearch does. */
struct bytes datum_print_number(double number, char text[NUMBER_DOUBLE_MAX]);

void datum_write(struct workspace *space, struct datum datum, struct buffer *into);
/* False: no datum stands at the beginning of `rest`, which may come from another node. */
bool datum_read(struct bytes *rest, struct datum *datum);

/* Numbers come before texts, or after them if descending. NaN and no value come last either way.
 * No datum's bytes are the beginning of another's, so several can follow each other. */
void datum_write_order(struct workspace *space, struct datum datum, bool is_descending,
                       struct buffer *into);

/* These two put numbers into 8 bytes, and keep their order. */
#define DATUM_NUMBER_SIZE 8
void datum_pack_number(double number, char bytes[DATUM_NUMBER_SIZE]);
double datum_unpack_number(const char bytes[DATUM_NUMBER_SIZE]);

#endif
