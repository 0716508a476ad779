/* A scan's phases: it ranks the matches, sorts the first of them, and completes the page's rows. */
#include "search/index/scan.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/index/matches.h"
#include "search/index/top_prune.h"
#include "search/moment.h"
#include "search/words.h"
#include <math.h>

enum scan_phase {
    SCAN_MATCHING,
    SCAN_RANKING_NEAREST, /* in the order of SORTBY */
    SCAN_SORTING,
    SCAN_SCORING, /* of rows that go by something else */
    SCAN_MEASURING,
    SCAN_FINISHED,
    SCAN_STOPPED, /* by `error` */
};

struct search_scan {
    struct search_index *index;           /* borrowed */
    const struct search_request *request; /* borrowed */
    struct search_scope scope;
    enum scan_phase phase;
    uint64_t match_count; /* with KNN, it is exact only up to k and the rows that are kept */
    size_t page_size;
    size_t measured_count; /* of the page's rows */
    /* `nearest` is used only if the k nearest are wanted in another order. The page is the rows of
     * `ranked` from the offset on. */
    struct top_rows nearest, ranked;
    struct top_rows by_id; /* the rows of `ranked` that wait for their scores */
    struct search_document document;
    struct buffer text;
    struct search_matches matches;
    struct search_error error;
};

static bool is_nearest_first(const struct search_request *request)
{
    if (!request->has_knn || request->order == ORDER_BY_FIELD) return false;
    return request->order == ORDER_BY_KEY ||
           (request->distances[request->order_index] == &request->knn && !request->is_descending);
}

bool search_scan_ranks_twice(const struct search_request *request)
{
    return request->has_knn && !is_nearest_first(request);
}

/* The first match comes after the plan, which knows how many there can be. */
static void size_heaps(struct search_scan *scan)
{
    const struct search_request *request = scan->request;
    uint64_t estimate = scan->matches.plan.root->estimate;
    if (scan->page_size == 0) return;
    scan->ranked.count_max = request->offset + scan->page_size;
    if (search_scan_ranks_twice(request))
        scan->nearest.count_max = scan->ranked.count_max = request->k;
    top_rows_reserve(&scan->nearest, estimate);
    top_rows_reserve(&scan->ranked, estimate);
}

static void prefilter(void *context, struct match_batch *batch, int64_t *work)
{
    struct search_scan *scan = context;
    if (scan->match_count == 0) size_heaps(scan);
    scan->match_count += batch->ids.count;
    top_prune(&scan->ranked, &scan->matches, batch, work);
}

struct search_scan *search_scan_create(struct search_index *index,
                                       const struct search_request *request,
                                       const struct search_scope *scope)
{
    struct search_scan *scan = memory_alloc(sizeof(*scan));
    memset(scan, 0, offsetof(struct search_scan, matches));
    scan->index = index;
    scan->request = request;
    scan->scope = *scope;
    uint64_t end = request->offset + request->limit;
    if (request->has_knn) end = MIN(end, request->k);
    scan->page_size = end > request->offset ? end - request->offset : 0;
    scan->ranked.is_descending = request->order != ORDER_BY_KEY && request->is_descending;
    matches_init(&scan->matches, index, request, scope);
    scan->matches.scores_all = request->order == ORDER_BY_SCORE && scan->page_size > 0;
    if (!request->has_knn) scan->matches.prefilter = prefilter;
    scan->matches.prefilter_context = scan;
    return scan;
}

void search_scan_destroy(struct search_scan *scan)
{
    if (scan == NULL) return;
    top_rows_clear(&scan->nearest);
    top_rows_clear(&scan->ranked);
    top_rows_clear(&scan->by_id);
    matches_fini(&scan->matches);
    search_document_fini(&scan->document);
    buffer_fini(&scan->text);
    memory_free(scan);
}

/* ---- A row's values ---- */

const struct entry *search_scope_find(const struct search_scope *scope, struct bytes name,
                                      const struct access *reader)
{
    struct key key = keyspace_key(scope->keyspace, scope->db, name);
    const struct entry *entry;
    if (scope->moment != NULL && moment_find(scope->moment, &key, &entry)) return entry;
    /* The key may have expired since the scan began. */
    struct access access = reader != NULL ? *reader : (struct access){ .wall_ms = scope->wall_ms };
    access.ignores_expiry = true;
    entry =
        (reader != NULL ? keyspace_find_for_read : keyspace_peek)(scope->keyspace, &access, &key);
    ensure(entry != NULL);
    return entry;
}

/* Texts are not copied into the index, so for those this reads the key. False: it has no value. */
static bool read_first_value(struct search_scan *scan, const struct search_doc *doc,
                             char room[TAG_VALUE_SIZE_MAX], struct bytes *value, int64_t *work)
{
    uint32_t field = scan->request->order_index;
    const struct search_definition *definition = scan->index->definition;
    struct tag_pieces pieces;
    if (doc_columns_read_tags(&scan->index->docs.columns, doc_numbers_of(doc), field, &pieces)) {
        if (pieces.count == 0) return false;
        *value = pieces.is_list
                     ? pieces.items[0]
                     : tag_pieces_join(&pieces, definition->fields[field].separator, room);
        return true;
    }
    const struct entry *entry = search_scope_find(&scan->scope, doc_key(doc), NULL);
    *work -= 50;
    if (entry == NULL) return false;
    enum document_result result =
        search_document_read_field(&scan->document, definition, entry, field, scan->scope.wall_ms);
    *work -= scan->document.work;
    if (result != DOCUMENT_READ || scan->document.value_count == 0) return false;
    *value = scan->document.values[0].text;
    return true;
}

/* NULL: the document has none. */
static struct sort_text *read_sort_text(struct search_scan *scan, const struct search_doc *doc,
                                        int64_t *work)
{
    struct bytes value;
    char room[TAG_VALUE_SIZE_MAX];
    if (!read_first_value(scan, doc, room, &value, work)) return NULL;
    unsigned flags = scan->index->definition->fields[scan->request->order_index].flags;
    *work -= 5 + (int64_t)value.size / 8;
    if ((flags & FIELD_SORTABLE) && !(flags & (FIELD_UNF | FIELD_CASESENSITIVE))) {
        buffer_clear(&scan->text);
        characters_append_sort_key(value, &scan->text);
        value = buffer_bytes(&scan->text);
    }
    struct sort_text *text = memory_alloc(sizeof(*text) + value.size);
    text->size = value.size;
    if (value.size > 0) memcpy(text->data, value.data, value.size);
    return text;
}

static struct ranked_row rank(struct search_scan *scan, struct search_matches *matches,
                              struct search_match match, int64_t *work)
{
    const struct search_request *request = scan->request;
    struct ranked_row row = { .doc = match.doc, .score = match.score };
    if (is_nearest_first(request)) {
        row.number = match.distance;
    } else if (request->order == ORDER_BY_SCORE) {
        row.number = match.score;
    } else if (request->order == ORDER_BY_DISTANCE) {
        row.number = matches_distance(matches, match.doc, request->order_index, work);
    } else if (request->order == ORDER_BY_FIELD) {
        if (scan->index->definition->fields[request->order_index].type == FIELD_NUMERIC) {
            struct numeric first = doc_first_number(match.doc, request->order_index);
            row.number = first.real;
            row.remainder = first.remainder;
        } else if ((row.text = read_sort_text(scan, match.doc, work)) == NULL) {
            row.number = NAN;
        }
    }
    return row;
}

/* ---- The phases. Each returns true when it is done ---- */

static void take_match(struct search_scan *scan, struct search_match match, int64_t *work)
{
    const struct search_request *request = scan->request;
    if (request->has_knn && scan->match_count++ == 0) size_heaps(scan);
    struct top_rows *top = search_scan_ranks_twice(request) ? &scan->nearest : &scan->ranked;
    if (top->count_max > 0) {
        struct ranked_row row = { .doc = match.doc, .number = match.distance };
        top_rows_offer(top, request->has_knn ? row : rank(scan, &scan->matches, match, work), work);
    }
    if (request->has_knn && scan->match_count > MAX(request->k, top->count_max))
        scan->matches.distance_max = top->count == 0 ? -INFINITY : top->rows[0].number;
    *work -= 1;
}

static bool match_some(struct search_scan *scan, int64_t *work)
{
    do {
        struct search_match match;
        enum match_result result = matches_next(&scan->matches, &match, work, &scan->error);
        if (result == MATCH_FAILED) scan->phase = SCAN_STOPPED;
        if (result != MATCH_FOUND) return result == MATCH_END;
        take_match(scan, match, work);
    } while (*work > 0);
    return false;
}

static bool rank_nearest(struct search_scan *scan, int64_t *work)
{
    while (scan->nearest.first < scan->nearest.count) {
        struct ranked_row row = scan->nearest.rows[scan->nearest.first++];
        struct search_match match = { .doc = row.doc, .distance = row.number };
        top_rows_offer(&scan->ranked, rank(scan, &scan->matches, match, work), work);
        if (--*work <= 0) return false;
    }
    return true;
}

/* Scores are found by rising ids, so the rows that may reach the page are put in that order too. */
static bool score_rows(struct search_scan *scan, int64_t *work)
{
    struct top_rows *ranked = &scan->ranked, *by_id = &scan->by_id;
    size_t offset = scan->request->offset;
    if (!scan->request->has_scores || scan->matches.scores_all || ranked->count <= offset)
        return true;
    by_id->count_max = ranked->count - offset;
    top_rows_reserve(by_id, by_id->count_max);
    while (by_id->count < by_id->count_max) {
        struct ranked_row row = { .place = offset + by_id->count };
        row.doc = ranked->rows[row.place].doc;
        row.number = (double)(uint64_t)row.doc->id;
        top_rows_offer(by_id, row, work);
        if (--*work <= 0) return false;
    }
    if (!top_rows_sort(by_id, work)) return false;
    while (by_id->first < by_id->count) {
        struct search_match match = { .doc = by_id->rows[by_id->first].doc };
        enum match_result result = matches_score(&scan->matches, &match, work, &scan->error);
        if (result == MATCH_FAILED) scan->phase = SCAN_STOPPED;
        if (result != MATCH_FOUND) return false;
        ranked->rows[by_id->rows[by_id->first++].place].score = match.score;
        if (*work <= 0) return false;
    }
    top_rows_clear(by_id);
    return true;
}

static bool measure_rows(struct search_scan *scan, int64_t *work)
{
    size_t count = scan->request->distance_count;
    const struct query_vector *known = is_nearest_first(scan->request) ? &scan->request->knn : NULL;
    while (count > 0 && scan->measured_count < search_scan_row_count(scan)) {
        struct ranked_row *row = &scan->ranked.rows[scan->request->offset + scan->measured_count++];
        row->distances = memory_alloc(count * sizeof(double));
        for (size_t i = 0; i < count; i++)
            row->distances[i] = scan->request->distances[i] == known
                                    ? row->number
                                    : matches_distance(&scan->matches, row->doc, i, work);
        if (--*work <= 0) return false;
    }
    return true;
}

static bool run_phase(struct search_scan *scan, int64_t *work)
{
    switch (scan->phase) {
    case SCAN_MATCHING: return match_some(scan, work);
    case SCAN_RANKING_NEAREST: return rank_nearest(scan, work);
    case SCAN_SORTING: return top_rows_sort(&scan->ranked, work);
    case SCAN_SCORING: return score_rows(scan, work);
    case SCAN_MEASURING: return measure_rows(scan, work);
    default: ensure_unreachable();
    }
}

enum scan_state search_scan_step(struct search_scan *scan, int64_t *work,
                                 struct search_error *error)
{
    while (scan->phase < SCAN_FINISHED) {
        if (scan->phase == SCAN_SORTING) probe_enter(scan->request->probe, STAGE_SORTING, NULL);
        if (run_phase(scan, work)) scan->phase++;
        if (*work <= 0) break;
    }
    if (scan->phase != SCAN_STOPPED) return scan->phase == SCAN_FINISHED ? SCAN_DONE : SCAN_MORE;
    *error = scan->error;
    return SCAN_FAILED;
}

/* ---- The result ---- */

uint64_t search_scan_total(const struct search_scan *scan)
{
    return scan->request->has_knn ? MIN(scan->match_count, scan->request->k) : scan->match_count;
}

size_t search_scan_row_count(const struct search_scan *scan)
{
    size_t offset = scan->request->offset;
    return scan->ranked.count <= offset ? 0 : MIN(scan->ranked.count - offset, scan->page_size);
}

struct search_row search_scan_row_at(const struct search_scan *scan, size_t index)
{
    ensure(scan->phase == SCAN_FINISHED && index < search_scan_row_count(scan));
    const struct ranked_row *row = &scan->ranked.rows[scan->request->offset + index];
    struct bytes text =
        row->text != NULL ? bytes_of(row->text->data, row->text->size) : BYTES_EMPTY;
    return (struct search_row){ .key = doc_key(row->doc),
                                .distances = row->distances,
                                .sort_number = { row->number, row->remainder },
                                .sort_text = text,
                                .score = row->score,
                                .doc = row->doc };
}
