/* Writing and reading a record. A number is a varint of its field and its form, and then the varint
 * of an integer's magnitude, or a double. */
#include "search/index/doc.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "search/index/counted.h"
#include <math.h>

enum number_form { FORM_NATURAL, FORM_NEGATIVE, FORM_REAL, FORM_BITS = 2 };

static_assert(SLOT_COUNT == 1 << 14, "a document's slot takes 14 bits");

/* ---- Numbers ---- */

void doc_numbers_append(struct buffer *numbers, uint32_t field, struct numeric number)
{
    uint8_t code[2 * VARINT_SIZE_MAX], *end;
    __int128 integer;
    if (numeric_to_integer(number, &integer)) {
        end = varint_write(code, field << FORM_BITS | (integer < 0 ? FORM_NEGATIVE : FORM_NATURAL));
        end = varint_write(end, (uint64_t)(integer < 0 ? -integer : integer));
    } else {
        end = varint_write(code, field << FORM_BITS | FORM_REAL);
        end = (uint8_t *)memcpy(end, &number.real, sizeof(double)) + sizeof(double);
    }
    buffer_append(numbers, bytes_of(code, (size_t)(end - code)));
}

uint32_t doc_numbers_field(struct doc_numbers numbers)
{
    return numbers.at == numbers.end ? UINT32_MAX
                                     : (uint32_t)(varint_read(&numbers.at) >> FORM_BITS);
}

static struct numeric read_number(struct doc_numbers *numbers)
{
    enum number_form form = varint_read(&numbers->at) % (1 << FORM_BITS);
    if (form == FORM_REAL) {
        double real;
        memcpy(&real, numbers->at, sizeof(real));
        numbers->at += sizeof(real);
        return numeric_of_double(real);
    }
    uint64_t magnitude = varint_read(&numbers->at);
    if (form == FORM_NATURAL && magnitude < (uint64_t)NUMERIC_LARGE_MIN)
        return numeric_of_double((double)(int64_t)magnitude);
    return numeric_of_integer(form == FORM_NEGATIVE ? -(__int128)magnitude : magnitude);
}

struct numeric doc_numbers_next(struct doc_numbers *numbers, uint32_t field)
{
    for (uint32_t next; (next = doc_numbers_field(*numbers)) <= field;) {
        struct numeric number = read_number(numbers);
        if (next == field) return number;
    }
    return numeric_of_double(NAN);
}

struct doc_numbers doc_numbers_take(struct doc_numbers *numbers, uint32_t field)
{
    while (doc_numbers_field(*numbers) < field) read_number(numbers);
    const uint8_t *first = numbers->at;
    while (doc_numbers_field(*numbers) == field) read_number(numbers);
    return (struct doc_numbers){ first, numbers->at };
}

size_t doc_numbers_read_small(struct doc_numbers numbers, uint32_t field, uint32_t *into)
{
    size_t count = 0;
    for (const uint8_t *at = numbers.at; at < numbers.end;) {
        uint64_t head = varint_read(&at);
        if (head >> FORM_BITS > field) break;
        if (head % (1 << FORM_BITS) == FORM_REAL) {
            at += sizeof(double);
            continue;
        }
        uint64_t number = varint_read(&at);
        if (head >> FORM_BITS == field) into[count++] = (uint32_t)number;
    }
    return count;
}

/* ---- The record ---- */

/* Returns where the varint with this index stands, of those behind the key. */
static const uint8_t *count_at(const struct search_doc *doc, size_t index)
{
    struct bytes key = doc_key(doc);
    const uint8_t *at = (const uint8_t *)key.data + key.size;
    while (index-- > 0) varint_read(&at);
    return at;
}

time_ms doc_expiry_ms(const struct search_doc *doc)
{
    const uint8_t *at = count_at(doc, 0);
    uint64_t code = varint_read(&at);
    return code == 0 ? TIME_NEVER : (time_ms)(code - 1);
}

struct doc_size doc_size_of(const struct search_doc *doc)
{
    const uint8_t *at = count_at(doc, 1);
    uint64_t length = varint_read(&at);
    return (struct doc_size){ length, varint_read(&at) };
}

uint64_t doc_record_count(const struct search_doc *doc)
{
    const uint8_t *at = count_at(doc, 3);
    return varint_read(&at);
}

struct doc_numbers doc_numbers_of(const struct search_doc *doc)
{
    const uint8_t *at = count_at(doc, 4);
    size_t size = varint_read(&at);
    return (struct doc_numbers){ at, at + size };
}

struct numeric doc_first_number(const struct search_doc *doc, uint32_t field)
{
    struct doc_numbers numbers = doc_numbers_of(doc);
    return doc_numbers_next(&numbers, field);
}

static uint8_t *put(uint8_t *at, const void *data, size_t size)
{
    return size == 0 ? at : (uint8_t *)memcpy(at, data, size) + size;
}

struct search_doc *doc_create(uint64_t id, const struct doc_facts *facts, size_t *bytes)
{
    ensure(facts->slot < SLOT_COUNT);
    ensure(id >> DOC_ID_BITS == 0);
    size_t numbers_size = (size_t)(facts->numbers.end - facts->numbers.at);
    uint8_t counts[5 * VARINT_SIZE_MAX], head[VARINT_SIZE_MAX];
    uint8_t *end =
        varint_write(counts, facts->expiry_ms == TIME_NEVER ? 0 : (uint64_t)facts->expiry_ms + 1);
    end = varint_write(varint_write(end, facts->size.length), facts->size.frequency_max);
    end = varint_write(varint_write(end, facts->record_count), numbers_size);
    size_t counts_size = (size_t)(end - counts);
    size_t head_size = (size_t)(varint_write(head, facts->key.size) - head);

    struct search_doc *doc = counted_alloc(bytes, sizeof(*doc) + head_size + facts->key.size +
                                                      counts_size + numbers_size);
    *doc = (struct search_doc){ .id = id, .slot = facts->slot, .digest = facts->digest };
    uint8_t *at = put(put(doc->data, head, head_size), facts->key.data, facts->key.size);
    put(put(at, counts, counts_size), facts->numbers.at, numbers_size);
    return doc;
}

static size_t size_of(const struct search_doc *doc)
{
    return (size_t)(doc_numbers_of(doc).end - (const uint8_t *)doc);
}

void doc_destroy(struct search_doc *doc, size_t *bytes)
{
    counted_free(bytes, doc, size_of(doc));
}

size_t doc_memory(const struct search_doc *doc)
{
    return slabs_class(size_of(doc));
}
