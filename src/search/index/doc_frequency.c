/* Counting or estimating the documents of some postings. */
#include "search/index/doc_frequency.h"

#include "base/ensure.h"
#include "base/memory.h"

void doc_frequency_fini(struct doc_frequency *frequency)
{
    memory_free(frequency->cursors);
    frequency->cursors = NULL;
}

/* False: the terms are rare enough to be counted. The dead are taken to be spread evenly. */
static bool estimate(const struct search_index *index, struct term_group group, double *result)
{
    uint64_t occurrence_count = 0, doc_count = 0;
    for (size_t i = 0; i < group.count; i++) {
        occurrence_count += group.lists[i]->count;
        doc_count += group.lists[i]->doc_count;
    }
    if (occurrence_count <= COUNTED_OCCURRENCES_MAX) return false;
    double dead_share = (double)index->docs.dead_record_count / (double)index->record_count;
    *result = (double)doc_count * (1 - dead_share);
    return true;
}

/* Returns the first occurrence of any of the terms that is not below `from`. */
static struct posting seek_first(struct doc_frequency *frequency, struct iterator_context *context,
                                 size_t count)
{
    struct posting first = { ID_END, 0 };
    for (size_t i = 0; i < count; i++) {
        struct postings_cursor *cursor = &frequency->cursors[i];
        postings_seek(cursor, frequency->from, context->index->version, context->work);
        if (posting_is_below(cursor->posting, first)) first = cursor->posting;
    }
    *context->work -= (int64_t)count;
    return first;
}

bool doc_frequency_step(struct doc_frequency *frequency, struct iterator_context *context,
                        struct term_group group)
{
    ensure(group.count > 0);
    if (frequency->cursors == NULL) {
        *context->work -= 2 + (int64_t)group.count;
        if (estimate(context->index, group, &frequency->result)) return true;
        *frequency = (struct doc_frequency){ .from = { 1, 0 } };
        frequency->cursors = memory_alloc(group.count * sizeof(*frequency->cursors));
        for (size_t i = 0; i < group.count; i++)
            frequency->cursors[i] = (struct postings_cursor){ .postings = group.lists[i] };
    }
    do {
        struct posting found = seek_first(frequency, context, group.count);
        if (found.id > context->snapshot->last_id) {
            doc_frequency_fini(frequency);
            return true;
        }
        frequency->from = (struct posting){ found.id, found.place + 1 };
        if (!iterator_is_in_fields(context, group.fields, found.place)) continue;
        frequency->from = (struct posting){ found.id + 1, 0 };
        frequency->result += iterator_sees(context, found.id);
    } while (*context->work > 0);
    return false;
}
