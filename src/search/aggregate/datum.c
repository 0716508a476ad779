/* Converting and encoding the values of an aggregation. */
#include "search/aggregate/datum.h"

#include <math.h>
#include <stdio.h>

#define SIZE_SIZE 4
#define SIGN_BIT  ((uint64_t)1 << 63)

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

/* Both zeros get the same bytes, and so do all NaNs, or they would form groups of their own. */
void datum_pack_number(double number, char bytes[DATUM_NUMBER_SIZE])
{
    uint64_t bits;
    number = isnan(number) ? NAN : number + 0.0;
    memcpy(&bits, &number, sizeof(bits));
    put_integer(bits & SIGN_BIT ? ~bits : bits | SIGN_BIT, DATUM_NUMBER_SIZE, bytes);
}

double datum_unpack_number(const char bytes[DATUM_NUMBER_SIZE])
{
    uint64_t bits = get_integer(bytes, DATUM_NUMBER_SIZE);
    bits = bits & SIGN_BIT ? bits & ~SIGN_BIT : ~bits;
    double number;
    memcpy(&number, &bits, sizeof(number));
    return number;
}

/* ---- The plain encoding ---- */

void datum_write(struct workspace *space, struct datum datum, struct buffer *into)
{
    char head[1 + DATUM_NUMBER_SIZE] = { (char)datum.kind };
    size_t size = 1;
    if (datum.kind == DATUM_NUMBER) {
        datum_pack_number(datum.number, head + 1);
        size += DATUM_NUMBER_SIZE;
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
    if (rest->size == 0 || (uint8_t)rest->data[0] > DATUM_FIELDS) return false;
    *datum = (struct datum){ .kind = (enum datum_kind)rest->data[0] };
    size_t size = 1;
    if (datum->kind == DATUM_NUMBER) {
        size += DATUM_NUMBER_SIZE;
        if (rest->size < size) return false;
        datum->number = datum_unpack_number(rest->data + 1);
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

bool datum_to_number(struct datum datum, double *number)
{
    *number = datum.number;
    return datum.kind == DATUM_NUMBER ||
           (datum.kind == DATUM_TEXT && number_parse_double(datum.bytes, number));
}

struct bytes datum_print_number(double number, char text[NUMBER_DOUBLE_MAX])
{
    if (isnan(number)) return BYTES("nan");
    if (fabs(number) < 0x1p63 && number == trunc(number))
        return bytes_of(text, number_print((int64_t)number, text));
    return bytes_of(text, (size_t)snprintf(text, NUMBER_DOUBLE_MAX, "%.12g", number));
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

void datum_write_order(struct workspace *space, struct datum datum, bool is_descending,
                       struct buffer *into)
{
    datum = datum_first(datum);
    char *room = workspace_reserve(space, into, 1 + DATUM_NUMBER_SIZE + 2 * datum.bytes.size);
    if (room == NULL || !workspace_spend(space, 2 * datum.bytes.size)) return;
    if (!datum_exists(datum) || isnan(datum.number)) {
        room[0] = (char)(datum_exists(datum) ? ORDER_NAN : ORDER_NONE);
        into->size++;
        return;
    }
    size_t size = 1 + DATUM_NUMBER_SIZE;
    room[0] = datum.kind == DATUM_NUMBER ? ORDER_NUMBER : ORDER_TEXT;
    if (datum.kind == DATUM_NUMBER)
        datum_pack_number(datum.number, room + 1);
    else
        size = 1 + escape(datum.bytes, room + 1);
    for (size_t i = 0; is_descending && i < size; i++) room[i] = (char)~room[i];
    into->size += size;
}
