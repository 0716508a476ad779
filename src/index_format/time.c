/* Writes and parses the time of a shard's definitions. */
#include "index_format/time.h"

#include "base/ensure.h"
#include "base/number.h"
#include "index_format/record.h"

void index_time_write(int64_t time, struct buffer *into)
{
    ensure(time >= 0);
    char text[NUMBER_TEXT_MAX];
    index_records_add(into, BYTES("time"));
    index_records_add(into, bytes_of(text, number_print(time, text)));
}

bool index_time_parse(struct bytes text, int64_t *time)
{
    struct bytes verb, number;
    return index_records_next(&text, &verb) && bytes_equal(verb, BYTES("time")) &&
           index_records_next(&text, &number) && text.size == 0 && number_parse(number, time) &&
           *time >= 0;
}

bool index_text_is_time(struct bytes text)
{
    int64_t time;
    return index_time_parse(text, &time);
}
