/* Writing, reading and merging the parts of a query.
 *
 * Each shard sends its first offset + limit rows, since the first rows of all are among those. A
 * part comes from another node, so nothing in it is believed before it is checked. */
#include "search/parts.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>
#include <stdlib.h>

#define NUMBER_SIZE ((size_t)8)
/* Added to a part's kind, if the times of clauses follow its profile. */
#define KIND_HAS_CLAUSES 256u

struct part_page part_widen(struct search_request *request)
{
    struct part_page page = {
        .offset = request->offset,
        .limit = request->limit,
        .k = request->has_knn ? request->k : UINT64_MAX,
        .is_descending = request->order != ORDER_BY_KEY && request->is_descending,
        .ranks_twice = search_scan_ranks_twice(request),
        .width = search_request_row_width(request),
    };
    /* Which of a shard's k nearest are among the nearest of all shows only in the merge. */
    if (page.limit > 0) request->limit = page.ranks_twice ? page.k : page.offset + page.limit;
    request->offset = 0;
    return page;
}

/* ---- The layout. One function for each structure both writes and reads it ---- */

struct part_codec {
    struct buffer *into; /* NULL: it reads */
    struct bytes rest;
    bool is_broken;
};

static inline struct bytes take(struct part_codec *codec, uint64_t size)
{
    codec->is_broken |= size > codec->rest.size;
    if (codec->is_broken) return BYTES_EMPTY;
    struct bytes taken = bytes_of(codec->rest.data, size);
    codec->rest = bytes_from(codec->rest, size);
    return taken;
}

static inline uint64_t code_number(struct part_codec *codec, uint64_t number)
{
    uint8_t bytes[NUMBER_SIZE] = { 0 };
    if (codec->into != NULL) {
        for (size_t i = 0; i < NUMBER_SIZE; i++) bytes[i] = (uint8_t)(number >> 8 * i);
        buffer_append(codec->into, bytes_of((const char *)bytes, NUMBER_SIZE));
        return number;
    }
    struct bytes taken = take(codec, NUMBER_SIZE);
    if (taken.size == NUMBER_SIZE) memcpy(bytes, taken.data, NUMBER_SIZE);
    number = 0;
    for (size_t i = 0; i < NUMBER_SIZE; i++) number |= (uint64_t)bytes[i] << 8 * i;
    return number;
}

static double code_double(struct part_codec *codec, double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof(bits));
    bits = code_number(codec, bits);
    memcpy(&number, &bits, sizeof(bits));
    return number;
}

static struct bytes code_text(struct part_codec *codec, struct bytes text)
{
    uint64_t size = code_number(codec, text.size);
    if (codec->into == NULL) return take(codec, size);
    if (size > 0) buffer_append(codec->into, text);
    return text;
}

static void code_page(struct part_codec *codec, struct part_page *page)
{
    page->offset = code_number(codec, page->offset);
    page->limit = code_number(codec, page->limit);
    page->k = code_number(codec, page->k);
    page->is_descending = code_number(codec, page->is_descending) != 0;
    page->ranks_twice = code_number(codec, page->ranks_twice) != 0;
    page->width = code_number(codec, page->width);
}

static void code_stats(struct part_codec *codec, struct catalog_stats *stats)
{
    struct search_index_stats *index = &stats->index;
    index->document_count = code_number(codec, index->document_count);
    index->max_id = code_number(codec, index->max_id);
    index->term_count = code_number(codec, index->term_count);
    index->record_count = code_number(codec, index->record_count);
    index->bytes = code_number(codec, index->bytes);
    index->vector_bytes = code_number(codec, index->vector_bytes);
    index->graphs.unlinked_count = code_number(codec, index->graphs.unlinked_count);
    stats->stale_count = code_number(codec, stats->stale_count);
    stats->is_backfilling = code_number(codec, stats->is_backfilling) != 0;
    stats->is_paused = code_number(codec, stats->is_paused) != 0;
    stats->backfill_share = code_double(codec, stats->backfill_share);
    stats->failure_count = code_number(codec, stats->failure_count);
    stats->last_failure = code_text(codec, stats->last_failure);
    stats->last_failed_key = code_text(codec, stats->last_failed_key);
    stats->query_count = code_number(codec, stats->query_count);
    /* Only for 0.6: it neither sends this time nor takes it, so a time of 0 is left out. */
    if (codec->into != NULL ? stats->last_failure_us != 0 : codec->rest.size > 0)
        stats->last_failure_us = (time_us)code_number(codec, (uint64_t)stats->last_failure_us);
}

static void code_profile(struct part_codec *codec, struct query_profile *profile)
{
    profile->slice_count = code_number(codec, profile->slice_count);
    if (profile->slice_count == 0) return;
    profile->match_count = code_number(codec, profile->match_count);
    profile->elapsed_ns = code_number(codec, profile->elapsed_ns);
    for (size_t i = 0; i < STAGE_COUNT; i++)
        profile->stage_ns[i] = code_number(codec, profile->stage_ns[i]);
}

static void code_clauses(struct part_codec *codec, struct query_profile *profile)
{
    uint64_t count = code_number(codec, profile->clause_count);
    for (uint64_t i = 0; i < count && !codec->is_broken; i++) {
        const struct clause_time *clause = &profile->clauses[codec->into != NULL ? i : 0];
        uint64_t time_ns = code_number(codec, clause->time_ns);
        struct bytes text = code_text(codec, bytes_of(clause->text, clause->size));
        if (codec->into == NULL) profile_add_clause(profile, text, time_ns);
    }
}

static void code_part(struct part_codec *codec, struct query_part *part)
{
    uint64_t kind =
        code_number(codec, part->kind + (part->profile.clause_count > 0 ? KIND_HAS_CLAUSES : 0));
    bool has_clauses = kind & KIND_HAS_CLAUSES;
    kind &= ~(uint64_t)KIND_HAS_CLAUSES;
    codec->is_broken |= kind >= PART_KIND_COUNT;
    if (codec->is_broken) return;
    part->kind = (enum part_kind)kind;
    part->digest = code_number(codec, part->digest);
    part->moves = code_text(codec, part->moves);
    code_profile(codec, &part->profile);
    if (has_clauses) code_clauses(codec, &part->profile);
    if (kind == PART_ROWS) {
        code_page(codec, &part->page);
        part->total = code_number(codec, part->total);
        part->row_count = code_number(codec, part->row_count);
    } else if (kind == PART_INFO) {
        part->record = code_text(codec, part->record);
        code_stats(codec, &part->stats);
    } else if (kind == PART_AGGREGATION) {
        part->record = code_text(codec, part->record);
    } else if (kind == PART_STATISTICS) {
        part->statistics = code_text(codec, part->statistics);
    }
}

struct part_row {
    struct bytes key, text, body;
    double nearness, number;
    uint32_t part, place; /* in that part */
    bool is_descending;   /* the same in all rows, since qsort passes no context */
    bool is_repeated;
};

static void code_row(struct part_codec *codec, struct part_row *row)
{
    row->key = code_text(codec, row->key);
    row->nearness = code_double(codec, row->nearness);
    row->number = code_double(codec, row->number);
    row->text = code_text(codec, row->text);
    row->body.size = code_number(codec, row->body.size);
}

void part_write(const struct query_part *part, struct buffer *into)
{
    struct query_part copy = *part;
    code_part(&(struct part_codec){ .into = into }, &copy);
}

void part_write_row(const struct search_row *row, size_t body_size, struct buffer *into)
{
    /* The distance of KNN is a request's first. */
    struct part_row written = { .key = row->key,
                                .nearness = row->distances != NULL ? row->distances[0] : 0,
                                .number = row->sort_number.real,
                                .text = row->sort_text,
                                .body.size = body_size };
    char packed[NUMERIC_PACKED_SIZE];
    if (fabs(written.number) >= NUMERIC_LARGE_MIN && fabs(written.number) <= 0x1p64) {
        numeric_pack(row->sort_number, packed);
        written.text = bytes_from(bytes_of(packed, sizeof(packed)), NUMERIC_REAL_SIZE);
    }
    code_row(&(struct part_codec){ .into = into }, &written);
}

bool part_read(struct bytes text, struct query_part *part)
{
    struct part_codec codec = { .rest = text };
    *part = (struct query_part){ 0 };
    code_part(&codec, part);
    part->rows = codec.rest;
    size_t body_size = 0;
    for (uint64_t i = 0; i < part->row_count && !codec.is_broken; i++) {
        struct part_row row = { 0 };
        code_row(&codec, &row);
        codec.is_broken |= row.body.size > text.size - body_size;
        body_size += row.body.size;
    }
    part->bodies = codec.rest;
    if (part->kind == PART_AGGREGATION) return !codec.is_broken;
    const struct part_page *page = &part->page;
    /* With this limit on totals, no sum over a cluster's shards overflows. */
    return !codec.is_broken && body_size == codec.rest.size && part->total <= UINT64_MAX >> 17 &&
           page->offset <= SEARCH_ROWS_MAX && page->limit <= SEARCH_ROWS_MAX && page->width <= 4;
}

bool parts_agree(const struct query_part *parts, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (parts[i].kind != parts[0].kind || parts[i].digest != parts[0].digest ||
            parts[i].statistics.size != parts[0].statistics.size)
            return false;
    return true;
}

/* ---- The order of rows, which is that of index/top_rows.c ---- */

typedef int (*row_order)(const void *first, const void *second);

static int compare_numbers(double a, double b, bool is_descending)
{
    if (isnan(a) || isnan(b)) return !isnan(b) - !isnan(a);
    return is_descending ? (a < b) - (a > b) : (a > b) - (a < b);
}

static int by_value(const void *first, const void *second)
{
    const struct part_row *a = first, *b = second;
    int order = compare_numbers(a->number, b->number, a->is_descending);
    if (order == 0 && a->text.size + b->text.size > 0)
        order =
            a->is_descending ? bytes_compare(b->text, a->text) : bytes_compare(a->text, b->text);
    return order != 0 ? order : bytes_compare(a->key, b->key);
}

static int by_nearness(const void *first, const void *second)
{
    const struct part_row *a = first, *b = second;
    int order = compare_numbers(a->nearness, b->nearness, false);
    return order != 0 ? order : bytes_compare(a->key, b->key);
}

static int by_key_and_place(const void *first, const void *second)
{
    const struct part_row *a = *(struct part_row *const *)first;
    const struct part_row *b = *(struct part_row *const *)second;
    int order = bytes_compare(a->key, b->key);
    return order != 0 ? order : (a > b) - (a < b);
}

/* ---- Merging ---- */

struct part_rows {
    struct part_row *rows; /* owned */
    size_t count;
};

static struct part_rows rows_create(size_t count)
{
    return (struct part_rows){ memory_alloc((count + 1) * sizeof(struct part_row)), count };
}

static struct part_rows rows_of(const struct query_part *parts, size_t index)
{
    const struct query_part *part = &parts[index];
    const struct part_page *page = &parts[0].page;
    struct part_rows all = rows_create(part->row_count);
    struct part_codec codec = { .rest = part->rows }, bodies = { .rest = part->bodies };
    for (size_t i = 0; i < all.count; i++) {
        struct part_row *row = &all.rows[i];
        *row = (struct part_row){ .part = (uint32_t)index,
                                  .place = (uint32_t)i,
                                  .is_descending = page->is_descending };
        code_row(&codec, row);
        row->body = take(&bodies, row->body.size);
    }
    ensure(!codec.is_broken);
    ensure(!bodies.is_broken);
    if (page->ranks_twice) qsort(all.rows, all.count, sizeof(*all.rows), by_nearness);
    return all;
}

/* Adopts two sorted lists, and returns the first rows of both. */
static struct part_rows merge_two(struct part_rows a, struct part_rows b, row_order order,
                                  uint64_t count_max)
{
    struct part_rows both = rows_create(MIN(a.count + b.count, count_max));
    for (size_t i = 0, j = 0; i + j < both.count;) {
        bool takes_a = j == b.count || (i < a.count && order(&a.rows[i], &b.rows[j]) <= 0);
        struct part_row *next = &both.rows[i + j];
        *next = takes_a ? a.rows[i++] : b.rows[j++];
    }
    memory_free(a.rows);
    memory_free(b.rows);
    return both;
}

/* The first row of a key stays, even if a later one is newer. Otherwise its shard would have sent
 * one row too few. Returns how many rows were dropped. */
static size_t drop_repeated(struct part_rows *all)
{
    size_t count = all->count;
    struct part_row **sorted = memory_alloc((count + 1) * sizeof(void *));
    for (size_t i = 0; i < count; i++) sorted[i] = &all->rows[i];
    qsort(sorted, count, sizeof(void *), by_key_and_place);
    for (size_t i = 1; i < count; i++)
        sorted[i]->is_repeated = bytes_equal(sorted[i - 1]->key, sorted[i]->key);
    memory_free(sorted);
    all->count = 0;
    for (size_t i = 0; i < count; i++)
        if (!all->rows[i].is_repeated) all->rows[all->count++] = all->rows[i];
    return count - all->count;
}

static struct part_window *find_windows(const struct part_row *rows, size_t offset, size_t end,
                                        size_t part_count)
{
    struct part_window *windows = memory_alloc_zero(part_count * sizeof(*windows));
    for (size_t i = 0; i < end; i++) {
        struct part_window *window = &windows[rows[i].part];
        if (window->from == window->to) window->from = rows[i].place + (i < offset);
        window->to = rows[i].place + 1;
    }
    return windows;
}

void merged_page_fini(struct merged_page *page)
{
    memory_free(page->bodies);
    memory_free(page->windows);
}

void parts_merge_rows(const struct query_part *parts, size_t count, bool may_repeat,
                      struct merged_page *merged)
{
    ensure(count > 0);
    ensure(parts[0].kind == PART_ROWS);
    const struct part_page *page = &parts[0].page;
    uint64_t end = MIN(page->offset + page->limit, page->k), total = 0;
    uint64_t kept_max = page->ranks_twice ? page->k : end;
    struct part_rows all = { 0 };
    for (size_t i = 0; i < count; i++) {
        total += parts[i].total;
        all = merge_two(all, rows_of(parts, i), page->ranks_twice ? by_nearness : by_value,
                        may_repeat ? UINT64_MAX : kept_max);
    }
    size_t repeated_count = may_repeat ? drop_repeated(&all) : 0;
    all.count = MIN(all.count, kept_max);
    if (page->ranks_twice) qsort(all.rows, all.count, sizeof(*all.rows), by_value);

    end = MIN(end, all.count);
    merged->total = MIN(total - MIN(repeated_count, total), page->k);
    merged->count = end > page->offset ? end - page->offset : 0;
    merged->bodies = memory_alloc((merged->count + 1) * sizeof(*merged->bodies));
    for (size_t i = 0; i < merged->count; i++) merged->bodies[i] = all.rows[page->offset + i].body;
    merged->windows = find_windows(all.rows, page->offset, end, count);
    memory_free(all.rows);
}

/* A term that several shards have counts for each. Every shard sees every query. */
void parts_merge_statistics(const struct query_part *parts, size_t count, struct buffer *into)
{
    for (size_t at = 0; at + sizeof(uint64_t) <= parts[0].statistics.size; at += sizeof(uint64_t)) {
        uint64_t sum = 0, number;
        for (size_t i = 0; i < count; i++) {
            ensure(parts[i].statistics.size == parts[0].statistics.size);
            memcpy(&number, parts[i].statistics.data + at, sizeof(number));
            sum += number;
        }
        buffer_append(into, bytes_of(&sum, sizeof(sum)));
    }
}

void parts_merge_stats(const struct query_part *parts, size_t count, struct catalog_stats *stats)
{
    *stats = (struct catalog_stats){ .backfill_share = 1 };
    for (size_t i = 0; i < count; i++) {
        ensure(parts[i].kind == PART_INFO);
        const struct catalog_stats *own = &parts[i].stats;
        stats->index.document_count += own->index.document_count;
        stats->index.max_id += own->index.max_id;
        stats->index.term_count += own->index.term_count;
        stats->index.record_count += own->index.record_count;
        stats->index.bytes += own->index.bytes;
        stats->index.vector_bytes += own->index.vector_bytes;
        stats->index.graphs.unlinked_count += own->index.graphs.unlinked_count;
        stats->stale_count += own->stale_count;
        stats->failure_count += own->failure_count;
        stats->query_count = MAX(stats->query_count, own->query_count);
        stats->is_backfilling |= own->is_backfilling;
        stats->is_paused |= own->is_paused;
        if (own->is_backfilling)
            stats->backfill_share = MIN(stats->backfill_share, own->backfill_share);
        if (own->last_failure.size == 0 || own->last_failure_us < stats->last_failure_us) continue;
        stats->last_failure_us = own->last_failure_us;
        stats->last_failure = own->last_failure;
        stats->last_failed_key = own->last_failed_key;
    }
}
