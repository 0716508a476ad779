/* The documents of an index by their ids, in pages of columns.
 *
 * A page covers 4,096 ids, and has a *row* for each of its documents. A query reads one column for
 * a batch of ids, and so need not visit the documents. The rows of freed documents stay until they
 * are a third of the page. A row is then found by its rank in a bitmap, so the memory follows the
 * number of documents, however far apart their ids lie. */
#ifndef EIR_SEARCH_INDEX_DOC_PAGES_H
#define EIR_SEARCH_INDEX_DOC_PAGES_H

#include "base/bytes.h"
#include "search/index/id_batch.h"

struct search_doc;

/* The columns of the fields follow these. */
enum {
    COLUMN_DOC,
    COLUMN_KEY, /* four bytes of the key, after those that the whole page shares */
    COLUMN_LENGTH,
    COLUMN_FREQUENCY_MAX,
    COLUMN_FIELDS,
    COLUMNS_MAX = COLUMN_FIELDS + 33,
};

/* Items of a field's column that are no values. */
enum {
    ITEM_NONE,
    /* Only the record can tell: it has several numbers or pieces, or a number that no double holds,
     * or scans see different records of the document, or few in the page have the field. */
    ITEM_IN_RECORD,
};

/* All zero is empty. */
struct doc_pages {
    struct numbered_page *items; /* owned; by rising ids */
    size_t count, capacity;
};

/* `bytes` is the sum that counts the memory (counted.h). */
void doc_pages_clear(struct doc_pages *pages,
                     void (*release)(struct search_doc *doc, size_t *bytes), size_t *bytes);

/* One row, until the next append or removal. */
struct doc_row {
    struct doc_page *page; /* NULL: the id is not there */
    uint32_t row;
};

/* The id must be above all others. Its items are 0, but for that of the key. */
struct doc_row doc_pages_append(struct doc_pages *pages, uint64_t id, struct bytes key,
                                size_t *bytes);
struct doc_row doc_pages_find(const struct doc_pages *pages, uint64_t id);
/* In each page, a column takes only as many bytes as its items need there, and none for zeros. */
void doc_row_set(struct doc_row row, unsigned column, uint64_t item, size_t *bytes);
void doc_row_note_expiry(struct doc_row row, time_ms expiry_ms);
/* Makes doc_pages_keep doubt this id until it is removed. */
void doc_pages_doubt(struct doc_pages *pages, uint64_t id);
/* The id must be there. */
void doc_pages_remove(struct doc_pages *pages, uint64_t id, size_t *bytes);

bool doc_pages_has(const struct doc_pages *pages, uint64_t id);
/* NULL if the id is not there. */
struct search_doc *doc_pages_doc(const struct doc_pages *pages, uint64_t id);
/* Returns the first id that is not below `from`, or ID_END. */
uint64_t doc_pages_next(const struct doc_pages *pages, uint64_t from);

/* ---- Batches ---- */

/* Fills the batch with the first ids from `from` on. It is empty if there are none. */
void doc_pages_read(const struct doc_pages *pages, uint64_t from, struct id_batch *batch);
/* Writes the column's item for each id. That of an id which is not there means nothing. */
void doc_pages_gather(const struct doc_pages *pages, unsigned column, struct id_batch batch,
                      uint64_t *items);
/* Writes the places of the ids that are there, and returns their number. Beside each it writes
 * whether the id is doubted, or may have expired by that time. */
uint32_t doc_pages_keep(const struct doc_pages *pages, struct id_batch batch, time_ms wall_ms,
                        uint8_t *places, bool *doubts);
/* Writes for each id whether its key is certainly above `key`. The ids must be there. */
void doc_pages_compare_keys(const struct doc_pages *pages, struct id_batch batch, struct bytes key,
                            bool *are_above);

#endif
