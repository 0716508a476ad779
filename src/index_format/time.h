/* When a shard's definitions of search indexes last changed, in milliseconds; 0: unknown.
 *
 * The time travels among the records of record.h, as two netstrings: `4:time,3:123,`. */
#ifndef EIR_INDEX_FORMAT_TIME_H
#define EIR_INDEX_FORMAT_TIME_H

#include "base/buffer.h"

void index_time_write(int64_t time, struct buffer *into);
/* False: the text is anything else, such as the record of an index. */
bool index_time_parse(struct bytes text, int64_t *time);
/* The same for readers that only pass over a time. */
bool index_text_is_time(struct bytes text);

#endif
