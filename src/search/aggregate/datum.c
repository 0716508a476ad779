/* Converting and encoding the values of an aggregation. */
#include "search/aggregate/datum.h"

#include "base/ensure.h"
#include "search/characters.h"
#include <math.h>

#define SIZE_SIZE 4
/* In the plain encoding, this is the kind of a number with a remainder. */
#define KIND_LARGE_INTEGER (DATUM_FIELDS + 1)
#define COMPUTED_DIGITS    12

/* The first byte of an order. That of a number or text is inverted with the rest if descending. */
enum { ORDER_NUMBER = 0x40, ORDER_TEXT = 0x41, ORDER_NAN = 0xfe, ORDER_NONE = 0xff };

static_assert(SEARCH_AGGREGATIONS_SIZE_MAX <= UINT32_MAX, "a text's size takes four bytes");

static void put_integer(uint64_t integer, size_t size, char *bytes)
{
    for (size_t i = 0; i < size; i++) bytes[i] = (char)(integer >> 8 * (size - 1 - i));
}

static uint64_t get_integer(const char *bytes, size_t size)
{
    uint64_t integer = 0;
    for (size_t i = 0; i < size; i++) integer = integer << 8 | (uint8_t)bytes[i];
    return integer;
}

struct datum datum_unpack_number(struct bytes packed)
{
    if (packed.size == NUMERIC_PACKED_SIZE) return datum_exact(numeric_unpack(packed.data));
    ensure(packed.size == NUMERIC_REAL_SIZE);
    return datum_number(numeric_real_of_key(get_integer(packed.data, NUMERIC_REAL_SIZE)));
}

/* ---- The plain encoding ---- */

void datum_write(struct workspace *space, struct datum datum, struct buffer *into)
{
    char head[1 + NUMERIC_PACKED_SIZE] = { (char)datum.kind };
    size_t size = 1;
    if (datum.kind == DATUM_NUMBER) {
        numeric_pack(datum_numeric(datum), head + 1);
        size += datum.remainder == 0 ? NUMERIC_REAL_SIZE : datum_packed_size(space);
        if (size == sizeof(head)) head[0] = KIND_LARGE_INTEGER;
    } else if (datum.kind >= DATUM_TEXT) {
        put_integer(datum.bytes.size, SIZE_SIZE, head + 1);
        size += SIZE_SIZE;
    }
    workspace_append(space, into, bytes_of(head, size));
    if (datum.kind >= DATUM_TEXT) workspace_append(space, into, datum.bytes);
}

/* It does not look into a list. */
static bool read_outside(struct bytes *rest, struct datum *datum)
{
    if (rest->size == 0 || (uint8_t)rest->data[0] > KIND_LARGE_INTEGER) return false;
    bool is_large = rest->data[0] == KIND_LARGE_INTEGER;
    *datum = (struct datum){ .kind = is_large ? DATUM_NUMBER : (enum datum_kind)rest->data[0] };
    size_t size = 1;
    if (datum->kind == DATUM_NUMBER) {
        size += is_large ? NUMERIC_PACKED_SIZE : NUMERIC_REAL_SIZE;
        if (rest->size < size) return false;
        *datum = datum_unpack_number(bytes_of(rest->data + 1, size - 1));
    } else if (datum->kind >= DATUM_TEXT) {
        size += SIZE_SIZE;
        if (rest->size < size) return false;
        datum->bytes = bytes_of(rest->data + size, get_integer(rest->data + 1, SIZE_SIZE));
        if (datum->bytes.size > rest->size - size) return false;
        size += datum->bytes.size;
    }
    *rest = bytes_from(*rest, size);
    return true;
}

bool datum_next(struct datum *rest, struct datum *element)
{
    if (rest->kind < DATUM_LIST) {
        *element = *rest;
        rest->kind = DATUM_MISSING;
        return datum_exists(*element);
    }
    struct bytes bytes = rest->bytes;
    if (!read_outside(&bytes, element)) return false;
    if (element->kind != DATUM_NUMBER && element->kind != DATUM_TEXT) return false;
    rest->bytes = bytes;
    return true;
}

bool datum_read(struct bytes *rest, struct datum *datum)
{
    if (!read_outside(rest, datum)) return false;
    if (datum->kind < DATUM_LIST) return true;
    struct datum list = *datum, element;
    size_t count = 0;
    while (datum_next(&list, &element)) count++;
    return list.bytes.size == 0 && (datum->kind == DATUM_LIST || count % 2 == 0);
}

/* ---- Conversions ---- */

struct datum datum_first(struct datum datum)
{
    struct datum first;
    return datum_next(&datum, &first) ? first : (struct datum){ 0 };
}

bool datum_to_number(struct datum datum, struct numeric *number)
{
    *number = datum_numeric(datum);
    return datum.kind == DATUM_NUMBER ||
           (datum.kind == DATUM_TEXT && numeric_parse(datum.bytes, number));
}

struct bytes datum_print_number(struct datum datum, bool is_stored, char text[NUMBER_DOUBLE_MAX])
{
    ensure(datum.kind == DATUM_NUMBER);
    struct bytes printed = numeric_print(datum_numeric(datum), COMPUTED_DIGITS, text);
    double read;
    if (!is_stored || !number_parse_double(printed, &read) || read == datum.number) return printed;
    return bytes_of(text, number_print_double(datum.number, text));
}

/* ---- The order ---- */

/* A zero byte becomes 0 1, and 0 0 ends the text. So a text comes before its continuations. */
static size_t escape(struct bytes text, char *into)
{
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        into[size++] = text.data[i];
        if (text.data[i] == 0) into[size++] = 1;
    }
    into[size++] = 0;
    into[size++] = 0;
    return size;
}

void datum_write_order(struct workspace *space, const struct datum *values, struct row_key key,
                       struct buffer *into)
{
    struct datum datum = datum_first(values[key.slot]);
    if (!workspace_spend(space, 2 * datum.bytes.size)) return;
    if (key.is_folded && datum.kind == DATUM_TEXT) {
        buffer_clear(&space->folded);
        characters_append_sort_key(datum.bytes, &space->folded);
        datum.bytes = buffer_bytes(&space->folded);
    }
    char *room = workspace_reserve(space, into, 1 + NUMERIC_PACKED_SIZE + 2 * datum.bytes.size);
    if (room == NULL) return;
    if (!datum_exists(datum) || isnan(datum.number)) {
        room[0] = (char)(datum_exists(datum) ? ORDER_NAN : ORDER_NONE);
        into->size++;
        return;
    }
    size_t size = 1 + datum_packed_size(space);
    room[0] = datum.kind == DATUM_NUMBER ? ORDER_NUMBER : ORDER_TEXT;
    if (datum.kind == DATUM_NUMBER)
        numeric_pack(datum_numeric(datum), room + 1);
    else
        size = 1 + escape(datum.bytes, room + 1);
    for (size_t i = 0; key.is_descending && i < size; i++) room[i] = (char)~room[i];
    into->size += size;
}
