/* Writes and parses the stored form of a search index. Whether its arguments make a definition is
 * for search/stored.c to say. */
#include "index_format/record.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"

/* The verb, the database and the count of aliases. */
#define HEAD_COUNT 3
/* This is far more than a definition may have, and takes 16 MiB to parse. */
#define PARTS_MAX (1024 * 1024)

static const char *const verbs[] = {
    [INDEX_SET] = "set",
    [INDEX_LOAD] = "load",
    [INDEX_DROP] = "drop",
    [INDEX_UNFIT] = "unfit",
};

static void put_netstring(struct buffer *into, struct bytes text)
{
    buffer_printf(into, "%zu:", text.size);
    buffer_append(into, text);
    buffer_append_byte(into, ',');
}

static void put_number(struct buffer *into, size_t number)
{
    char text[NUMBER_TEXT_MAX];
    put_netstring(into, bytes_of(text, number_print((int64_t)number, text)));
}

/* Leaves `rest` as it is if no whole netstring stands at its start. */
static bool take_netstring(struct bytes *rest, struct bytes *text)
{
    if (rest->size == 0) return false;
    uint64_t size;
    ptrdiff_t colon = bytes_index_of(bytes_of(rest->data, MIN(rest->size, NUMBER_TEXT_MAX)), ':');
    if (colon <= 0 || !number_parse_unsigned(bytes_of(rest->data, (size_t)colon), &size))
        return false;
    struct bytes after = bytes_from(*rest, (size_t)colon + 1);
    if (size >= after.size || after.data[size] != ',') return false;
    *text = bytes_of(after.data, size);
    *rest = bytes_from(after, size + 1);
    return true;
}

void index_record_write(const struct index_record *record, struct buffer *into)
{
    ensure(record->argc > 0);
    ensure(HEAD_COUNT + record->alias_count + record->argc <= PARTS_MAX);
    put_netstring(into, bytes_text(verbs[record->verb]));
    put_number(into, record->db);
    put_number(into, record->alias_count);
    for (size_t i = 0; i < record->alias_count; i++) put_netstring(into, record->aliases[i]);
    for (size_t i = 0; i < record->argc; i++) put_netstring(into, record->argv[i]);
}

bool index_record_parse(struct bytes text, struct index_record *record)
{
    struct bytes head[HEAD_COUNT];
    for (size_t i = 0; i < HEAD_COUNT; i++)
        if (!take_netstring(&text, &head[i])) return false;
    size_t verb = 0;
    while (verb < COUNT_OF(verbs) && !bytes_equal(head[0], bytes_text(verbs[verb]))) verb++;
    uint64_t db, alias_count;
    if (verb == COUNT_OF(verbs) || !number_parse_unsigned(head[1], &db) || db > INT32_MAX ||
        !number_parse_unsigned(head[2], &alias_count))
        return false;

    size_t count = 0;
    struct bytes rest = text, part;
    while (HEAD_COUNT + count < PARTS_MAX && take_netstring(&rest, &part)) count++;
    if (rest.size > 0 || alias_count >= count) return false;
    if (verb == INDEX_DROP && count != 1) return false;
    if (verb == INDEX_UNFIT && (count != 2 || alias_count != 0)) return false;

    struct bytes *parts = memory_alloc(count * sizeof(*parts));
    for (size_t i = 0; take_netstring(&text, &part); i++) parts[i] = part;
    *record = (struct index_record){ .verb = (enum index_verb)verb,
                                     .db = (uint32_t)db,
                                     .aliases = parts,
                                     .alias_count = alias_count,
                                     .argv = parts + alias_count,
                                     .argc = count - alias_count,
                                     .parts = parts };
    return true;
}

void index_record_fini(struct index_record *record)
{
    memory_free(record->parts);
    *record = (struct index_record){ 0 };
}

void index_record_describe(const struct index_record *record, struct buffer *into)
{
    text_append_quoted(into, record->argv[0]);
    if (record->db != 0) buffer_printf(into, " in database %u", record->db);
}

void index_records_add(struct buffer *list, struct bytes text)
{
    put_netstring(list, text);
}

bool index_records_next(struct bytes *list, struct bytes *text)
{
    return take_netstring(list, text);
}
