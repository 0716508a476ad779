/* Fuzzes the parts of a query. The input describes documents and their shards, and the merge of the
 * parts must be the page that sorting all documents gives. Then the parts are damaged: they must be
 * refused, or merged without a fault. */
#include "base/ensure.h"
#include "base/memory.h"
#include "search/parts.h"
#include <math.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define SHARD_COUNT 3
#define DOCS_MAX    48
#define HEAD_SIZE   8
#define DOC_SIZE    3

struct doc {
    char key;
    double nearness, number;
    int32_t remainder;
    struct bytes text;
    unsigned shards; /* a bit for each shard that has it */
};

struct query {
    struct part_page page;
    bool has_texts, may_repeat;
};

static bool is_nearer(const struct query *query, const struct doc *a, const struct doc *b)
{
    (void)query;
    return a->nearness != b->nearness ? a->nearness < b->nearness : a->key < b->key;
}

static bool is_before(const struct query *query, const struct doc *a, const struct doc *b)
{
    if (isnan(a->number) != isnan(b->number)) return isnan(b->number);
    int order = query->has_texts ? bytes_compare(a->text, b->text)
                                 : (a->number > b->number) - (a->number < b->number);
    if (order == 0) order = a->remainder - b->remainder;
    return order != 0 ? (order < 0) != query->page.is_descending : a->key < b->key;
}

static void sort(const struct query *query, struct doc *docs, size_t count,
                 bool (*precedes)(const struct query *, const struct doc *, const struct doc *))
{
    for (size_t i = 1; i < count; i++) {
        for (size_t j = i; j > 0 && precedes(query, &docs[j], &docs[j - 1]); j--) {
            struct doc moved = docs[j];
            docs[j] = docs[j - 1];
            docs[j - 1] = moved;
        }
    }
}

/* Finds what one server with the documents of these shards would, before LIMIT. */
static size_t find(const struct query *query, const struct doc *docs, size_t count, unsigned shards,
                   struct doc *found)
{
    size_t found_count = 0;
    for (size_t i = 0; i < count; i++)
        if (docs[i].shards & shards) found[found_count++] = docs[i];
    sort(query, found, found_count, query->page.ranks_twice ? is_nearer : is_before);
    found_count = MIN(found_count, query->page.k);
    sort(query, found, found_count, is_before);
    return found_count;
}

static void write_part(const struct query *query, const struct doc *found, size_t count,
                       struct buffer *into)
{
    struct search_request request = { .offset = query->page.offset,
                                      .limit = query->page.limit,
                                      .has_knn = query->page.k != UINT64_MAX,
                                      .k = query->page.k,
                                      .order =
                                          query->page.ranks_twice || query->page.k == UINT64_MAX
                                              ? ORDER_BY_FIELD
                                              : ORDER_BY_KEY,
                                      .is_descending = query->page.is_descending };
    struct query_part part = { .page = part_widen(&request), .total = count };
    part.row_count = MIN(count, request.limit);
    part_write(&part, into);
    for (size_t i = 0; i < part.row_count; i++) {
        const struct doc *doc = &found[i];
        struct search_row row = {
            bytes_of(&doc->key, 1), &doc->nearness, { doc->number, doc->remainder }, doc->text
        };
        part_write_row(&row, 1, into);
    }
    for (size_t i = 0; i < part.row_count; i++) buffer_append_byte(into, found[i].key);
}

static struct query read_query(const uint8_t *data)
{
    bool has_knn = data[0] & 1, ranks_twice = has_knn && data[0] & 2;
    bool goes_by_field = ranks_twice || !has_knn;
    return (struct query){ .page = { .offset = data[1] % 8,
                                     .limit = data[2] % 16,
                                     .k = has_knn ? data[3] % 16 : UINT64_MAX,
                                     .is_descending = goes_by_field && data[0] & 4,
                                     .ranks_twice = ranks_twice },
                           .has_texts = goes_by_field && data[0] & 8,
                           .may_repeat = data[0] & 16 };
}

static struct doc read_doc(const struct query *query, const uint8_t *data, size_t index)
{
    struct doc doc = { .key = (char)(' ' + index * 29 % DOCS_MAX),
                       .nearness = data[0] % 8,
                       .number = data[1] % 8,
                       .text = BYTES_EMPTY,
                       .shards = query->may_repeat ? 1u + data[2] % 7 : 1u << data[2] % 3 };
    if (query->page.k != UINT64_MAX && !query->page.ranks_twice) {
        doc.number = doc.nearness;
    } else if (data[1] >= 224) {
        doc.number = NAN;
    } else if (query->has_texts) {
        doc.number = 0;
        doc.text = bytes_of(&"ababb"[data[1] / 4 % 3], data[1] % 4);
    } else if (data[1] >= 128) {
        doc.number = data[1] % 2 == 0 ? 0x1p63 : -0x1p63;
        doc.remainder = 200 * (data[1] / 2 % 5) - 400;
    }
    return doc;
}

static void check_merge(const struct query *query, const struct buffer *texts,
                        const struct doc *wanted, size_t wanted_count)
{
    struct query_part parts[SHARD_COUNT];
    for (size_t i = 0; i < SHARD_COUNT; i++) ensure(part_read(buffer_bytes(&texts[i]), &parts[i]));
    ensure(parts_agree(parts, SHARD_COUNT));
    struct merged_page page;
    parts_merge_rows(parts, SHARD_COUNT, query->may_repeat, &page);
    ensure(query->may_repeat ? page.total >= wanted_count : page.total == wanted_count);
    size_t offset = MIN(query->page.offset, wanted_count);
    ensure(page.count == MIN(wanted_count - offset, query->page.limit));
    for (size_t i = 0; i < page.count; i++)
        ensure(bytes_equal(page.bodies[i], bytes_of(&wanted[offset + i].key, 1)));
    merged_page_fini(&page);
}

/* The text gets a block of its own, so that a sanitizer sees a read beyond its end. */
static void merge_any(struct bytes text, bool may_repeat)
{
    char *copy = memcpy(memory_alloc(text.size), text.data, text.size);
    struct query_part parts[2];
    if (part_read(bytes_of(copy, text.size), &parts[0])) {
        parts[1] = parts[0];
        struct merged_page page = { 0 };
        struct catalog_stats stats;
        if (parts[0].kind == PART_ROWS) parts_merge_rows(parts, 2, may_repeat, &page);
        if (parts[0].kind == PART_INFO) parts_merge_stats(parts, 2, &stats);
        ensure(page.count <= 2 * parts[0].row_count);
        for (size_t i = 0; i < page.count; i++) ensure(page.bodies[i].size <= text.size);
        merged_page_fini(&page);
    }
    memory_free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < HEAD_SIZE) return 0;
    struct query query = read_query(data);
    struct doc docs[DOCS_MAX], found[DOCS_MAX];
    size_t count = MIN((size - HEAD_SIZE) / DOC_SIZE, DOCS_MAX);
    for (size_t i = 0; i < count; i++)
        docs[i] = read_doc(&query, data + HEAD_SIZE + i * DOC_SIZE, i);
    struct buffer texts[SHARD_COUNT + 1] = { 0 };
    for (size_t i = 0; i < SHARD_COUNT; i++)
        write_part(&query, found, find(&query, docs, count, 1u << i, found), &texts[i]);
    check_merge(&query, texts, found, find(&query, docs, count, ~0u, found));

    part_write(&(struct query_part){ .kind = PART_INFO,
                                     .record = BYTES("r"),
                                     .stats.last_failure_us = data[0] / 64 },
               &texts[SHARD_COUNT]);
    for (size_t i = 0; i <= SHARD_COUNT; i++) {
        texts[i].data[(data[4] + 256u * data[5]) % texts[i].size] = (char)data[6];
        merge_any(bytes_of(texts[i].data, texts[i].size - data[7] / 240), query.may_repeat);
        buffer_fini(&texts[i]);
    }
    merge_any(bytes_of((const char *)data, size), query.may_repeat);
    return 0;
}
