/* What the readers of all types share: their list, and the accounting of what they keep. */
#include "types/value_reader.h"

#include "base/memory.h"

void value_reader_attach(struct value_reader *reader, void *value, struct value_reader **first,
                         size_t count)
{
    *reader = (struct value_reader){
        .value = value, .count = count, .left = count, .first = first, .next = *first
    };
    *first = reader;
}

void value_reader_detach(struct value_reader *reader)
{
    struct value_reader **place = reader->first;
    while (*place != reader) place = &(*place)->next;
    *place = reader->next;
    value_reader_account(reader, -(int64_t)reader->kept_size);
}

void value_reader_account(struct value_reader *reader, int64_t change)
{
    ensure(change >= 0 || (size_t)-change <= reader->kept_size);
    if (change == 0) return;
    reader->kept_size += (size_t)change;
    *reader->kept_total += (size_t)change;
    memory_waits(MEMORY_SNAPSHOTS, change);
}
