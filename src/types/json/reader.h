/* The reader (types/value_reader.h) of a large JSON document, which yields its text. */
#ifndef EIR_TYPES_JSON_READER_H
#define EIR_TYPES_JSON_READER_H

#include "base/buffer.h"
#include "types/value_reader.h"

struct json_edits;
struct json_node;

/* Appends the next `size` bytes of the document's text. */
void json_reader_print(struct value_reader *base, size_t size, struct buffer *into);

/* ---- For document.c ---- */

/* The document's text is in the tree `root`, or else in `text`, which does not change. */
struct value_reader *json_reader_open(void *document, struct value_reader **first,
                                      const struct json_node *root, struct bytes text);
/* Returns true if the caller has to free the document: see json_readers_adopt. */
bool json_reader_close(struct value_reader *base);
/* The document, which takes `memory` bytes, has been replaced. It lives on for its readers. */
void json_readers_adopt(struct value_reader *first, size_t memory);
/* Applies edits to the root node of a document that has readers. */
void json_readers_edit(struct value_reader *first, struct json_node *root,
                       struct json_edits *edits);

#endif
