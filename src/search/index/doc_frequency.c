/* Counting the documents of one term after the other, or of the union of some. */
#include "search/index/doc_frequency.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/index/materialize.h"

void doc_frequency_fini(struct doc_frequency *frequency)
{
    if (frequency->list != NULL) memory_free(frequency->list);
    frequency->list = NULL;
    frequency->has_begun = false;
}

static uint32_t count_seen(struct iterator_context *context, struct id_batch batch)
{
    uint8_t places[BATCH_MAX];
    return doc_table_keep_seen(&context->index->docs, context->snapshot, (struct doc_filter){ 0 },
                               batch, places, context->reader.work);
}

/* ---- Term by term ---- */

/* False: the documents have to be counted. */
static bool knows_count(const struct iterator_context *context, const struct query_node *node,
                        const struct postings *postings, uint64_t *count)
{
    const struct doc_snapshot *snapshot = context->snapshot;
    *count = postings->doc_count;
    if (snapshot->sees_all && postings->last_id <= snapshot->last_id &&
        !(node->kind == QUERY_TAG && index_has_versions(context->index, node->field)))
        return true;
    const struct counted_term *kept = counted_terms_place(&context->index->counted_terms, postings);
    if (kept == NULL || kept->postings != postings) return false;
    *count = kept->doc_count;
    return MAX(kept->change_count, snapshot->change_count) -
               MIN(kept->change_count, snapshot->change_count) <=
           kept->doc_count / DOCS_PER_CHANGE;
}

/* These return true when they are done. */
static bool count_term(struct doc_frequency *frequency, struct iterator_context *context,
                       const struct query_node *node, const struct postings *postings)
{
    struct materialize_progress *progress = &context->materialize;
    if (!progress->has_begun) {
        if (knows_count(context, node, postings, &frequency->term_count)) return true;
        postings_cursor_reuse(&progress->cursor, postings);
        progress->from = (struct posting){ .id = 1 };
        frequency->term_count = 0;
    }
    uint32_t offsets[BATCH_ROOM];
    struct id_batch batch = { .offsets = offsets };
    do {
        progress->has_begun =
            materialize_read_block(context, &progress->cursor, node, NULL, &progress->from, &batch);
        frequency->term_count += count_seen(context, batch);
    } while (progress->has_begun && context_spend(context, 0));
    if (progress->has_begun) return false;
    struct counted_term *kept = counted_terms_place(&context->index->counted_terms, postings);
    if (kept != NULL && frequency->term_count >= DOCS_PER_CHANGE)
        *kept = (struct counted_term){ postings, context->snapshot->change_count,
                                       frequency->term_count };
    return true;
}

static bool sum_terms(struct doc_frequency *frequency, struct iterator_context *context,
                      struct term_group group)
{
    while (count_term(frequency, context, group.node, group.lists[frequency->term_at])) {
        frequency->result += (double)frequency->term_count;
        if (++frequency->term_at == group.count) return true;
        if (!context_spend(context, 2)) break;
    }
    return false;
}

/* ---- A union ---- */

static bool fill(struct doc_frequency *frequency, struct iterator_context *context,
                 struct term_group group)
{
    if (frequency->term_at == 0 && !id_list_prepare(frequency->list, context->reader.work))
        return false;
    while (frequency->term_at < group.count) {
        if (!materialize_postings(context, group.lists[frequency->term_at], group.node,
                                  group.fields, frequency->list))
            return false;
        frequency->term_at++;
        if (!context_spend(context, 1)) return false;
    }
    return id_list_sort(frequency->list, context->reader.work);
}

static bool unite_terms(struct doc_frequency *frequency, struct iterator_context *context,
                        struct term_group group)
{
    if (!frequency->is_sorted) frequency->is_sorted = fill(frequency, context, group);
    if (!frequency->is_sorted) return false;
    uint32_t offsets[BATCH_ROOM];
    struct id_batch batch = { .offsets = offsets };
    do {
        frequency->from = id_list_read(frequency->list, context->reader.loops, frequency->from,
                                       &batch, context->reader.work);
        frequency->result += count_seen(context, batch);
    } while (frequency->from != ID_END && context_spend(context, 0));
    return frequency->from == ID_END;
}

static void begin(struct doc_frequency *frequency, struct iterator_context *context,
                  struct term_group group)
{
    uint64_t occurrence_count = 0;
    for (size_t i = 0; i < group.count; i++) occurrence_count += group.lists[i]->count;
    context_spend(context, 2 + (int64_t)group.count);
    *frequency = (struct doc_frequency){ .has_begun = true };
    if (occurrence_count > UNITED_OCCURRENCES_MAX || (group.count == 1 && group.fields == NULL))
        return;
    struct id_bounds bounds = materialize_bounds(context, occurrence_count, 0);
    frequency->list = memory_alloc(sizeof(*frequency->list) + id_list_room_size(bounds));
    id_list_init(frequency->list, bounds, frequency->list + 1);
}

bool doc_frequency_step(struct doc_frequency *frequency, struct iterator_context *context,
                        struct term_group group)
{
    ensure(group.count > 0);
    if (!frequency->has_begun) begin(frequency, context, group);
    if (!(frequency->list != NULL ? unite_terms : sum_terms)(frequency, context, group))
        return false;
    doc_frequency_fini(frequency);
    return true;
}
