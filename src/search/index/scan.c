/* A scan's phases: it ranks the matches, sorts the first of them, and fills the page from those.
 *
 * Some spare rows are ranked too, for those that have to give way: they match no more, or a write
 * has put them further back. If the spares do not suffice, the scan is repeated on the same
 * snapshot with many more. */
#include "search/index/scan.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/index/matches.h"
#include "search/index/top_rows.h"
#include "search/words.h"
#include <math.h>
#include <stdio.h>

/* Each repetition has this many times the spare rows, so the sixth has SEARCH_ROWS_MAX. */
#define SPARE_FACTOR 16
/* A scan of at most this many documents is cheap to repeat, and begins without spare rows. */
#define SHORT_SCAN_MAX 2048

enum scan_phase {
    SCAN_MATCHING,
    SCAN_RANKING_NEAREST, /* in the order of SORTBY */
    SCAN_SORTING,
    SCAN_SCORING, /* of rows that go by something else */
    SCAN_FILLING,
    SCAN_FINISHED,
    SCAN_STOPPED, /* by `error` */
};

struct search_scan {
    struct search_index *index;           /* borrowed */
    const struct search_request *request; /* borrowed */
    struct search_scope scope;
    enum scan_phase phase;
    uint64_t match_count; /* with KNN, it is exact only up to k and the rows that are kept */
    size_t spare_count;
    size_t page_size; /* `page` has more rows while spares compete with rewritten ones */
    /* `nearest` is used only if the k nearest are wanted in another order. */
    struct top_rows nearest, ranked, page;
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
    scan->page.count_max = scan->page_size = end > request->offset ? end - request->offset : 0;
    scan->page.is_descending = request->order != ORDER_BY_KEY && request->is_descending;
    scan->ranked.is_descending = scan->page.is_descending;
    matches_init(&scan->matches, index, request, scope);
    scan->matches.scores_all = request->order == ORDER_BY_SCORE && scan->page_size > 0;
    return scan;
}

static void clear_rows(struct search_scan *scan)
{
    top_rows_clear(&scan->nearest);
    top_rows_clear(&scan->ranked);
    top_rows_clear(&scan->page);
    top_rows_clear(&scan->by_id);
}

void search_scan_destroy(struct search_scan *scan)
{
    if (scan == NULL) return;
    clear_rows(scan);
    matches_fini(&scan->matches);
    search_document_fini(&scan->document);
    buffer_fini(&scan->text);
    memory_free(scan);
}

/* ---- A row's values ---- */

static const struct entry *find_entry(const struct search_scope *scope, struct bytes key_bytes)
{
    struct key key = keyspace_key(scope->keyspace, scope->db, key_bytes);
    struct access access = { .wall_ms = scope->wall_ms, .keeps_clock = true };
    return keyspace_peek(scope->keyspace, &access, &key);
}

/* Texts are not copied into the index, so this reads the key as it is now. NULL: it has none. */
static struct sort_text *read_sort_text(struct search_scan *scan, struct bytes key, int64_t *work)
{
    const struct search_definition *definition = scan->index->definition;
    uint32_t field = scan->request->order_index;
    const struct entry *entry = find_entry(&scan->scope, key);
    *work -= 50;
    if (entry == NULL) return NULL;
    enum document_result result =
        search_document_read_field(&scan->document, definition, entry, field, scan->scope.wall_ms);
    *work -= scan->document.work;
    if (result != DOCUMENT_READ || scan->document.value_count == 0) return NULL;

    struct bytes value = scan->document.values[0].text;
    unsigned flags = definition->fields[field].flags;
    *work -= (int64_t)value.size / 8;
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
        } else if ((row.text = read_sort_text(scan, doc_key(match.doc), work)) == NULL) {
            row.number = NAN;
        }
    }
    return row;
}

static void measure(struct search_matches *matches, struct ranked_row *row, int64_t *work)
{
    size_t count = matches->request->distance_count;
    if (count > 0) row->distances = memory_alloc(count * sizeof(double));
    for (size_t i = 0; i < count; i++)
        row->distances[i] = matches_distance(matches, row->doc, i, work);
}

/* Returns the document that the row's key has now, or NULL. */
static const struct search_doc *current_doc(const struct search_scan *scan,
                                            const struct search_scope *scope,
                                            const struct ranked_row *row)
{
    const struct doc_table *docs = &scan->index->docs;
    const struct search_doc *doc = row->doc;
    if (doc->is_tombstone)
        doc = doc_table_find(docs, doc_table_hash(docs, doc_key(doc)), doc_key(doc));
    return doc != NULL && doc_table_is_live(docs, doc) && scope_has(scope, doc) ? doc : NULL;
}

/* ---- The phases. Each returns true when it is done ---- */

/* The first match comes after the plan, which knows how many there can be. */
static void size_heaps(struct search_scan *scan)
{
    const struct search_request *request = scan->request;
    uint64_t estimate = scan->matches.plan.root->estimate;
    if (scan->page.count_max == 0) return;
    if (scan->spare_count == 0 && estimate > SHORT_SCAN_MAX) scan->spare_count = SPARE_FACTOR;
    scan->ranked.count_max = request->offset + scan->page.count_max + scan->spare_count;
    if (search_scan_ranks_twice(request))
        scan->nearest.count_max = scan->ranked.count_max = request->k;
    top_rows_reserve(&scan->nearest, estimate);
    top_rows_reserve(&scan->ranked, estimate);
}

static void take_match(struct search_scan *scan, struct search_match match, int64_t *work)
{
    const struct search_request *request = scan->request;
    if (scan->match_count++ == 0) size_heaps(scan);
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

static void repeat_with_more_spares(struct search_scan *scan)
{
    if (scan->spare_count >= SEARCH_ROWS_MAX) {
        snprintf(scan->error.text, sizeof(scan->error.text),
                 "More than %d of the query's first rows changed while it ran", SEARCH_ROWS_MAX);
        scan->phase = SCAN_STOPPED;
        return;
    }
    scan->spare_count = MAX(scan->spare_count, 1) * SPARE_FACTOR;
    scan->match_count = 0;
    scan->page.count_max = scan->page_size;
    scan->phase = SCAN_MATCHING;
    clear_rows(scan);
    scan->matches.wanted_count = scan->request->k + scan->spare_count;
    matches_rewind(&scan->matches);
}

static bool has_unranked(const struct search_scan *scan)
{
    bool has_more = scan->match_count > scan->ranked.count || scan->matches.is_partial;
    return has_more && !search_scan_ranks_twice(scan->request);
}

static bool fill_page(struct search_scan *scan, int64_t *work)
{
    struct top_rows *ranked = &scan->ranked, *page = &scan->page;
    top_rows_reserve(page, ranked->count);
    while (page->count < page->count_max && ranked->first < ranked->count) {
        struct ranked_row row = ranked->rows[ranked->first++];
        *work -= row.doc->is_tombstone ? 20 : 2;
        if (ranked->first <= scan->request->offset || !current_doc(scan, &scan->scope, &row)) {
            ranked_row_fini(&row);
        } else {
            row.checked_id = row.doc->id;
            measure(&scan->matches, &row, work);
            top_rows_append(page, row);
        }
        if (*work <= 0) return false;
    }
    if (page->count == page->count_max || !has_unranked(scan)) return true;
    repeat_with_more_spares(scan);
    return false;
}

static bool run_phase(struct search_scan *scan, int64_t *work)
{
    switch (scan->phase) {
    case SCAN_MATCHING: return match_some(scan, work);
    case SCAN_RANKING_NEAREST: return rank_nearest(scan, work);
    case SCAN_SORTING: return top_rows_sort(&scan->ranked, work);
    case SCAN_SCORING: return score_rows(scan, work);
    case SCAN_FILLING: return fill_page(scan, work);
    default: ensure_unreachable();
    }
}

enum scan_state search_scan_step(struct search_scan *scan, int64_t *work,
                                 struct search_error *error)
{
    while (scan->phase < SCAN_FINISHED) {
        if (run_phase(scan, work)) scan->phase++;
        if (*work <= 0) break;
    }
    if (scan->phase != SCAN_STOPPED) return scan->phase == SCAN_FINISHED ? SCAN_DONE : SCAN_MORE;
    *error = scan->error;
    return SCAN_FAILED;
}

/* ---- Checking the page ---- */

/* Puts the rows whose keys have been rewritten into an index of their own, and lists their places
 * in `rewritten`, by their ids there. Until it is found there, such a row counts as gone. */
static struct search_index *index_rewritten(struct search_scan *scan,
                                            const struct search_scope *now, size_t *rewritten)
{
    const struct search_definition *definition = scan->index->definition;
    struct search_index *copy = search_index_create(definition, &scan->index->docs.rules.hash_key);
    for (size_t i = 0; i < scan->page.count; i++) {
        struct ranked_row *row = &scan->page.rows[i];
        const struct search_doc *doc = current_doc(scan, now, row);
        if (doc != NULL && doc->id == row->checked_id) continue;
        row->checked_id = 0;
        const struct entry *entry = doc == NULL ? NULL : find_entry(now, doc_key(doc));
        struct search_error ignored;
        if (entry == NULL || search_document_read(&scan->document, definition, entry, now->wall_ms,
                                                  &ignored) != DOCUMENT_READ)
            continue;
        int64_t work = SEARCH_ANY_WORK;
        rewritten[copy->docs.last_id] = i;
        search_index_put(copy, doc_key(doc), doc->slot, &scan->document, &work);
    }
    return copy;
}

/* A rewritten row stays if it still matches, with its new values. That is decided in one step, or a
 * key that is written all the time would never be returned. In an index of just those rows, the
 * step costs about as much as indexing them did. That index has other statistics, so a row keeps
 * its score. */
static void check_rewritten(struct search_scan *scan, const struct search_scope *now)
{
    size_t *rewritten = memory_alloc(scan->page.count * sizeof(*rewritten));
    struct search_index *copy = index_rewritten(scan, now, rewritten);
    struct search_matches matches;
    matches_init(&matches, copy, scan->request, now);
    matches.plan.has_keys = matches.scores_all = false;
    int64_t work = SEARCH_ANY_WORK;
    struct search_match match;
    enum match_result result;
    while ((result = matches_next(&matches, &match, &work, &scan->error)) == MATCH_FOUND) {
        struct ranked_row *row = &scan->page.rows[rewritten[match.doc->id - 1]];
        match.score = row->score;
        struct ranked_row renewed = rank(scan, &matches, match, &work);
        measure(&matches, &renewed, &work);
        renewed.doc = row->doc;
        renewed.checked_id = current_doc(scan, now, row)->id;
        ranked_row_fini(row);
        *row = renewed;
    }
    if (result == MATCH_FAILED) scan->phase = SCAN_STOPPED;
    matches_fini(&matches);
    search_index_destroy(copy);
    memory_free(rewritten);
}

/* Returns how many rows of the sorted page come after the next spare, which writes can cause. */
static size_t count_outranked(const struct search_scan *scan)
{
    const struct top_rows *ranked = &scan->ranked, *page = &scan->page;
    if (ranked->first == ranked->count) return has_unranked(scan);
    size_t count = search_scan_row_count(scan), at = count;
    while (at > 0 && top_rows_is_before(page, &ranked->rows[ranked->first], &page->rows[at - 1]))
        at--;
    return count - at;
}

bool search_scan_rows_hold(struct search_scan *scan, time_ms wall_ms)
{
    ensure(scan->phase == SCAN_FINISHED);
    struct top_rows *page = &scan->page;
    struct search_scope now = scan->scope;
    now.wall_ms = wall_ms;
    bool has_changes = false, has_rewritten = false;
    for (size_t i = 0; i < page->count; i++) {
        const struct search_doc *doc = current_doc(scan, &now, &page->rows[i]);
        has_changes |= doc == NULL || doc->id != page->rows[i].checked_id;
        has_rewritten |= doc != NULL && doc != page->rows[i].doc;
    }
    if (has_changes) check_rewritten(scan, &now);
    if (scan->phase == SCAN_STOPPED) return false;

    size_t count = page->count;
    page->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (page->rows[i].checked_id == 0)
            ranked_row_fini(&page->rows[i]);
        else
            page->rows[page->count++] = page->rows[i];
    }
    if (page->count < count) {
        scan->phase = SCAN_FILLING;
        return false;
    }
    bool goes_by_key = scan->request->order == ORDER_BY_KEY && !scan->request->has_knn;
    if (!has_rewritten || goes_by_key || scan->request->order == ORDER_BY_SCORE) return true;
    top_rows_sort_again(page);
    /* Each round takes further spares, so the rounds end however the keys are written. */
    size_t outranked_count = count_outranked(scan);
    if (outranked_count == 0) return true;
    /* Rows beyond the page have been rewritten too. Keeping them would make each round dearer. */
    while (page->count > scan->page_size) ranked_row_fini(&page->rows[--page->count]);
    page->count_max = scan->page_size + outranked_count;
    scan->phase = SCAN_FILLING;
    return false;
}

uint64_t search_scan_total(const struct search_scan *scan)
{
    return scan->request->has_knn ? MIN(scan->match_count, scan->request->k) : scan->match_count;
}

size_t search_scan_row_count(const struct search_scan *scan)
{
    return MIN(scan->page.count, scan->page_size);
}

size_t search_scan_held_count(const struct search_scan *scan)
{
    return scan->page.count;
}

struct search_row search_scan_row_at(const struct search_scan *scan, size_t index)
{
    ensure(index < scan->page.count);
    const struct ranked_row *row = &scan->page.rows[index];
    struct bytes text =
        row->text != NULL ? bytes_of(row->text->data, row->text->size) : BYTES_EMPTY;
    return (struct search_row){
        doc_key(row->doc), row->distances, { row->number, row->remainder }, text, row->score
    };
}
