/* The reply tape: a reply as binary values instead of RESP, for scripts. Commands reply as usual,
 * and no number is printed only to be parsed again.
 *
 * The values are stored consecutively in an output, so that marks and insertions work as they do
 * for RESP. They are not passed to the interpreter one by one, because it may raise an error when
 * memory is short, and a command must always run to its end. */
#ifndef EIR_RESP_TAPE_H
#define EIR_RESP_TAPE_H

#include "base/buffer.h"
#include "base/output.h"

/* An item is a type byte (enum resp_type) and a 64-bit value. The value is the integer or boolean
 * itself, the count of an aggregate as in its RESP header, or else the size of the text that
 * follows. Doubles and big numbers are text. */
#define TAPE_ITEM_SIZE (1 + sizeof(int64_t))

size_t tape_print(char *at, char type, int64_t value);
void tape_item(struct output *output, char type, int64_t value);
void tape_text(struct output *output, char type, struct bytes text);
/* Writes the format, a colon and the text, as in "txt:hello". */
void tape_verbatim(struct output *output, const char *format, struct bytes text);

struct tape_value {
    char type;
    int64_t value;
    struct bytes text; /* the reply value's text; borrowed until the next value is read */
};

/* Reads values from the front of an output, and consumes them. */
struct tape_reader {
    struct output *output;
    struct bytes rest;   /* the unread part of the output block that is being read */
    size_t taken;        /* bytes read from the current block */
    struct buffer whole; /* owned; a contiguous copy of a string that spans output blocks */
};
void tape_begin(struct tape_reader *reader, struct output *output);
/* Reads the next value of the reply, which must exist. An array or map says how many follow it. */
void tape_next(struct tape_reader *reader, struct tape_value *value);
/* Ends the reading of a reply, and drops its unread values. */
void tape_end(struct tape_reader *reader);

#endif
