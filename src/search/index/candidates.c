/* Choosing where the candidates come from, and reading them. */
#include "search/index/candidates.h"

#include "search/index/materialize.h"

/* Returns the operand that every match must match, and that has the fewest. */
static struct search_iterator *find_lead(struct search_iterator *iterator)
{
    while (iterator->kind == ITERATOR_AND ||
           (iterator->kind == ITERATOR_OR && iterator->group.count == 1)) {
        struct search_iterator *rarest = iterator->group.children[0];
        /* A word that proposes the ids rejects none, so its shares can wait for the others. */
        if (iterator->kind == ITERATOR_AND && rarest->word != NULL) iterator->group.first = 1;
        if (iterator->kind == ITERATOR_OR && iterator->word != NULL) iterator->is_lead = true;
        iterator = rarest;
    }
    return iterator;
}

static void choose(struct candidates *candidates, struct iterator_context *context,
                   struct search_iterator *root)
{
    struct search_iterator *lead = find_lead(root);
    candidates->has_chosen = true;
    if (lead->kind == ITERATOR_NONE) {
        candidates->from = ID_END;
    } else if (lead->kind == ITERATOR_TERM) {
        candidates->term = lead;
    } else if (lead->kind == ITERATOR_PHRASE) {
        candidates->term = lead->group.children[lead->group.phrase.rare_at[0]];
    } else if (lead->kind == ITERATOR_LIST) {
        candidates->list = lead->list;
        lead->is_lead = true;
    } else if (lead->is_listable) {
        /* Materializing an id costs about twice as much as asking for one. */
        uint64_t left = MIN(doc_table_id_count(&context->index->docs),
                            context->snapshot->last_id + 1 - candidates->from);
        if (lead->estimate > left / 2) return;
        candidates->list = materialize_create_list(
            context, materialize_bounds(context, lead->estimate, candidates->from));
        candidates->materialized = lead;
        lead->is_lead = true;
    }
}

static void read_term(struct candidates *candidates, struct iterator_context *context,
                      struct id_batch *batch)
{
    probe_enter(context->probe, STAGE_MATCHING, candidates->term->node);
    struct id_batch docs =
        postings_docs_from(&candidates->term->term.cursor, candidates->from, &context->reader);
    batch->base = docs.base;
    batch->count = docs.count;
    if (docs.count > 0) memcpy(batch->offsets, docs.offsets, docs.count * sizeof(*docs.offsets));
    bool is_last = docs.count == 0 || candidates->term->term.cursor.bound.id == ID_END;
    candidates->from = is_last ? ID_END : batch_last(docs) + 1;
}

void candidates_next(struct candidates *candidates, struct iterator_context *context,
                     struct search_iterator *root, struct id_batch *batch)
{
    const struct index_loops *loops = context->reader.loops;
    batch->count = 0;
    if (!candidates->has_chosen) choose(candidates, context, root);
    if (candidates->materialized != NULL &&
        !materialize_and_sort(context, candidates->materialized, candidates->list))
        return;
    candidates->materialized = NULL;
    candidates->from = MAX(candidates->from, root->next);
    if (candidates_have_ended(candidates, context->snapshot)) return;

    if (candidates->term != NULL) {
        read_term(candidates, context, batch);
    } else if (candidates->list != NULL) {
        candidates->from =
            id_list_read(candidates->list, loops, candidates->from, batch, context->reader.work);
    } else {
        doc_pages_read(&context->index->docs.columns.pages, candidates->from, batch);
        candidates->from = batch->count == 0 ? ID_END : batch_last(*batch) + 1;
        context_spend(context, batch->count / 16);
    }
    batch->count = batch_seek(loops, *batch, context->snapshot->last_id + 1);
    context_spend(context, 2);
}
