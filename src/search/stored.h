/* Turns the indexes of a catalog into records (index_format/record.h), and records into indexes. */
#ifndef EIR_SEARCH_STORED_H
#define EIR_SEARCH_STORED_H

#include "index_format/record.h"
#include "index_format/share.h"
#include "search/catalog.h"

/* Appends the text of a record. Equal indexes have equal texts. */
void stored_write(const struct catalog_entry *entry, enum index_verb verb, struct buffer *into);
/* Appends a list with the record of each index. */
void stored_write_all(const struct search_catalog *catalog, struct buffer *list);
/* The share borrows the index's name. Keys of slots that are being imported do not count, because
 * their owner still counts them. */
struct index_share stored_share(const struct catalog_entry *entry, const struct keyspace *keyspace);
/* Appends a list with the share of each index. */
void stored_write_shares(const struct search_catalog *catalog, const struct keyspace *keyspace,
                         struct buffer *list);

/* Makes the catalog agree with the record, which is checked as a client's commands would be. After
 * false, `error` says why it cannot, and the catalog has no index of that name. */
bool stored_apply(struct search_catalog *catalog, const struct keyspace *keyspace,
                  const struct index_record *record, struct search_error *error);

/* Whether the record's name or one of its aliases has another meaning in the catalog. */
bool stored_conflicts(const struct search_catalog *catalog, const struct index_record *record);
/* Like stored_apply for a record without conflicts, but takes no alias away. */
bool stored_merge(struct search_catalog *catalog, const struct keyspace *keyspace,
                  const struct index_record *record, struct search_error *error);

#endif
