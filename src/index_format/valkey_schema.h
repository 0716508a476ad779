/* The message in which valkey-search keeps the definition of an index, in its snapshots and in
 * FT.INTERNAL_UPDATE. */
#ifndef EIR_INDEX_FORMAT_VALKEY_SCHEMA_H
#define EIR_INDEX_FORMAT_VALKEY_SCHEMA_H

#include "index_format/record.h"

/* Appends the text of a record. Its verb is INDEX_UNFIT if the message is damaged, or has
 * something that Eir does not know. */
void valkey_schema_translate(struct bytes message, enum index_verb verb, struct buffer *into);

#endif
