/* Materializing. A list has room for all: its ids were counted after the snapshot had begun, and
 * what has come since is left out. */
#include "search/index/materialize.h"

#include "base/ensure.h"
#include "search/index/index_change.h"

/* A list that takes no more than this costs about as much as its iterator, and needs no budget. */
#define SMALL_LIST_SIZE_MAX KIB

struct id_bounds materialize_bounds(const struct iterator_context *context, uint64_t count,
                                    uint64_t first)
{
    first = doc_pages_next(&context->index->docs.columns.pages, first);
    return (struct id_bounds){ count, first, context->snapshot->last_id };
}

struct id_list *materialize_create_list(struct iterator_context *context, struct id_bounds bounds)
{
    struct id_list *list = context_alloc(context, sizeof(*list) + id_list_room_size(bounds));
    id_list_init(list, bounds, list + 1);
    return list;
}

/* A list may pass the budget, as long as some of that is left. */
struct id_list *materialize_create_list_within_budget(struct iterator_context *context,
                                                      uint64_t count)
{
    struct id_bounds bounds = materialize_bounds(context, count, 0);
    size_t size = id_list_room_size(bounds);
    if (size > SMALL_LIST_SIZE_MAX) {
        if (context->list_bytes_left == 0) return NULL;
        context->list_bytes_left -= MIN(size, context->list_bytes_left);
    }
    return materialize_create_list(context, bounds);
}

/* ---- Terms ---- */

static bool is_in_fields(const struct postings_cursor *cursor, uint32_t doc_at,
                         const struct text_fields *fields)
{
    bool is_found = false;
    for (uint32_t entry = cursor->first_entries[doc_at]; entry < cursor->first_entries[doc_at + 1];
         entry++)
        is_found |= text_fields_have(fields, cursor->fields[entry]);
    return is_found;
}

bool materialize_read_block(struct iterator_context *context, struct postings_cursor *cursor,
                            const struct query_node *node, const struct text_fields *fields,
                            struct posting *from, struct id_batch *batch)
{
    ensure(node != NULL);
    const struct index_loops *loops = context->reader.loops;
    uint64_t end_id = context->snapshot->last_id + 1;
    postings_enter(cursor, *from, &context->reader);
    struct id_batch docs = cursor->docs;
    uint32_t start = batch_seek(loops, docs, from->id), end = batch_seek(loops, docs, end_id);
    uint32_t count = 0;
    if (fields != NULL && !cursor->has_one_field) {
        postings_read_entries(cursor, &context->reader);
        for (uint32_t i = start; i < end; i++) {
            batch->offsets[count] = docs.offsets[i];
            count += is_in_fields(cursor, i, fields);
        }
    } else if (start < end && iterator_is_in_fields(fields, cursor->first_field)) {
        count = end - start;
        memcpy(batch->offsets, docs.offsets + start, count * sizeof(*docs.offsets));
    }
    batch->base = docs.base;
    batch->count = count;
    if (node->kind == QUERY_TAG && index_has_versions(context->index, node->field)) {
        uint8_t places[BATCH_MAX];
        batch_all_places(places);
        batch_keep(batch, places,
                   index_keep_tagged(context->index, context->snapshot, node->field,
                                     term_of_postings(cursor->postings), *batch, places, count,
                                     context->reader.work));
    }
    context_spend(context, 2 + count / 8);
    if (cursor->bound.id == ID_END) return false;
    *from = postings_after_block(cursor);
    /* A document that goes on in the next block is found once. */
    if (batch->count > 0 && batch_last(*batch) == from->id)
        *from = (struct posting){ from->id + 1 };
    return from->id < end_id;
}

bool materialize_postings(struct iterator_context *context, const struct postings *postings,
                          const struct query_node *node, const struct text_fields *fields,
                          struct id_list *list)
{
    struct materialize_progress *progress = &context->materialize;
    if (!progress->has_begun) {
        postings_cursor_reuse(&progress->cursor, postings);
        progress->from = (struct posting){ .id = list->bounds.first };
    }
    uint32_t offsets[BATCH_ROOM];
    struct id_batch batch = { .offsets = offsets };
    do {
        progress->has_begun = materialize_read_block(context, &progress->cursor, node, fields,
                                                     &progress->from, &batch);
        id_list_add_batch(list, batch);
    } while (progress->has_begun && context_spend(context, 0));
    return !progress->has_begun;
}

/* ---- Ranges ---- */

static bool was_seen(struct iterator_context *context, uint32_t field, struct tree_pair pair)
{
    return !index_has_versions(context->index, field) ||
           index_saw_number(context->index, context->snapshot, field, pair, context->reader.work);
}

static bool materialize_range(struct iterator_context *context, const struct query_node *node,
                              struct id_list *list)
{
    const struct pair_tree *numbers = &context->index->fields[node->field].numbers;
    struct tree_pair end = index_number_pair(node->max, INDEX_ID_MAX);
    bool has_versions = index_has_versions(context->index, node->field);
    for (;;) {
        struct pair_run run = pair_tree_after(numbers, NULL, context->materialize.last);
        /* The compiler can keep a copy in registers, whatever is written to the list's room. */
        struct id_list copy = *list;
        size_t i = 0;
        for (; i < run.count && (run.pairs[i].key < end.key || (run.pairs[i].key == end.key &&
                                                                run.pairs[i].number <= end.number));
             i++)
            if (!has_versions || was_seen(context, node->field, run.pairs[i]))
                id_list_add(&copy, index_id_of_pair(run.pairs[i]));
        list->count = copy.count;
        bool has_work = context_spend(context, 15 + (int64_t)i / 4);
        if (i == 0 || i < run.count) return true;
        context->materialize.last = run.pairs[i - 1];
        if (!has_work) return false;
    }
}

/* The areas of a circle also have points that lie outside it. */
static bool materialize_circle(struct iterator_context *context, const struct query_node *node,
                               struct id_list *list)
{
    const struct pair_tree *numbers = &context->index->fields[node->field].numbers;
    struct materialize_progress *progress = &context->materialize;
    do {
        struct geo_area area = node->circle->areas[progress->area];
        if (progress->last.key == 0) progress->last.key = numeric_key_of_real(area.min);
        struct pair_run run = pair_tree_after(numbers, NULL, progress->last);
        size_t i = 0;
        for (; i < run.count && numeric_real_of_key(run.pairs[i].key) < area.max; i++) {
            struct tree_pair pair = progress->last = run.pairs[i];
            if (search_circle_contains(node->circle, numeric_real_of_key(pair.key),
                                       context->reader.work) &&
                was_seen(context, node->field, pair))
                id_list_add(list, index_id_of_pair(pair));
        }
        if (i > 0 && i == run.count) continue;
        progress->last = (struct tree_pair){ 0 };
        if (++progress->area == node->circle->area_count) return true;
    } while (context_spend(context, 15));
    return false;
}

static bool materialize_numbers(struct iterator_context *context, const struct query_node *node,
                                struct id_list *list)
{
    ensure(node != NULL);
    struct materialize_progress *progress = &context->materialize;
    bool is_circle = node->kind == QUERY_RADIUS;
    if (!progress->has_begun) {
        progress->last = is_circle ? (struct tree_pair){ 0 } : index_number_pair(node->min, 0);
        progress->area = 0;
    }
    progress->has_begun =
        !(is_circle ? materialize_circle : materialize_range)(context, node, list);
    return !progress->has_begun;
}

/* ---- Any iterator ---- */

static bool materialize_list(struct iterator_context *context, const struct id_list *source,
                             struct id_list *list)
{
    struct materialize_progress *progress = &context->materialize;
    if (!progress->has_begun) progress->from.id = 0;
    uint32_t offsets[BATCH_ROOM];
    struct id_batch batch = { .offsets = offsets };
    do {
        progress->from.id = id_list_read(source, context->reader.loops, progress->from.id, &batch,
                                         context->reader.work);
        id_list_add_batch(list, batch);
        progress->has_begun = progress->from.id != ID_END;
    } while (progress->has_begun && context_spend(context, 0));
    return !progress->has_begun;
}

static bool materialize(struct iterator_context *context, struct search_iterator *iterator,
                        struct id_list *list)
{
    ensure(iterator->is_listable);
    if (iterator->node != NULL) probe_enter(context->probe, STAGE_MATCHING, iterator->node);
    switch (iterator->kind) {
    case ITERATOR_NONE: return true;
    case ITERATOR_TERM:
        return materialize_postings(context, iterator->term.cursor.postings, iterator->node,
                                    iterator->term.takes_all_fields ? NULL : iterator->term.fields,
                                    list);
    case ITERATOR_RANGE: return materialize_numbers(context, iterator->node, list);
    case ITERATOR_LIST: return materialize_list(context, iterator->list, list);
    case ITERATOR_PHRASE:
        return materialize(context, iterator->group.children[iterator->group.phrase.rare_at[0]],
                           list);
    case ITERATOR_AND: return materialize(context, iterator->group.children[0], list);
    case ITERATOR_OR: break;
    default: ensure_unreachable();
    }
    while (iterator->group.materialized_count < iterator->group.count) {
        if (!materialize(context, iterator->group.children[iterator->group.materialized_count],
                         list))
            return false;
        iterator->group.materialized_count++;
        if (!context_spend(context, 1)) return false;
    }
    iterator->group.materialized_count = 0;
    return true;
}

bool materialize_and_sort(struct iterator_context *context, struct search_iterator *iterator,
                          struct id_list *list)
{
    if (!list->is_filled) {
        list->is_filled =
            id_list_prepare(list, context->reader.work) && materialize(context, iterator, list);
        if (!list->is_filled) return false;
    }
    return id_list_sort(list, context->reader.work);
}
