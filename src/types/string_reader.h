/* The bytes of a long string as they were when a reader opened (value_reader.h). */
#ifndef EIR_TYPES_STRING_READER_H
#define EIR_TYPES_STRING_READER_H

#include "base/bytes.h"
#include "types/value_reader.h"

/* The most bytes that a reader yields at once. A string is read in pieces if it is longer. */
#define STRING_PIECE_SIZE (64 * KIB)

/* Yields the next piece, of which there must be one. It is borrowed until the next call or write.
 */
struct bytes string_reader_next(struct value_reader *reader);

/* ---- For string.c ---- */

/* Opens a reader of a string that has these bytes, and adds it to that string's list. */
struct value_reader *string_reader_open(void *string, struct bytes text,
                                        struct value_reader **readers);
/* Tells the readers in a string's list where the string, its bytes and the list are now. */
void string_readers_follow(void *string, const char *data, struct value_reader **readers);
void string_reader_close(struct value_reader *reader);
/* Lets the readers from `first` on keep `size` bytes from `offset`, which are about to change. */
void string_readers_before_write(struct value_reader *first, size_t offset, size_t size);

#endif
