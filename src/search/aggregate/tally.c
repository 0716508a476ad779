/* An array of counts by ordinal. A piece keeps its ordinal while the matches' snapshot sees a
 * document that has it. */
#include "search/aggregate/tally.h"

#include "base/ensure.h"
#include "base/memory.h"

/* A row that is loaded costs as much as clearing and passing so many counts. */
#define COUNTS_PER_ROW 64
/* So many counts are copied, or searched for the highest, in one step. */
#define KEPT_COUNTS_MAX 16384

struct tag_tally {
    struct aggregation *aggregation;      /* borrowed */
    const struct search_matches *matches; /* borrowed */
    const struct tag_values *values;      /* borrowed */
    uint32_t field;
    /* A list, or a text that split() cuts, joins the same groups as one row for each piece would.
     * That is not so for a blank piece, which split() leaves out. */
    bool counts_elements, counts_split;
    bool has_chosen, has_all;
    bool has_left_rows; /* which may add to any group */
    uint64_t match_count;
    uint64_t *counts; /* owned; NULL: the matches are left to be rows */
    uint32_t ordinal_end, next_ordinal;
};

bool tag_tally_knows_load(const struct search_index *index, const struct pipeline_load *load)
{
    return (load->kind == LOAD_INDEXED || load->kind == LOAD_HASH_FIELD) && load->index >= 0 &&
           doc_columns_tags(&index->docs.columns, (uint32_t)load->index) != NULL;
}

/* Returns the one field that all values of a row come from, or -1. */
static ptrdiff_t find_field(const struct aggregate_pipeline *pipeline,
                            const struct search_index *index)
{
    ptrdiff_t field = -1;
    for (size_t i = 0; i < pipeline->load_count; i++) {
        const struct pipeline_load *load = &pipeline->loads[i];
        if (load->time != LOAD_EARLY) continue;
        if (!tag_tally_knows_load(index, load) || (field >= 0 && field != load->index)) return -1;
        field = load->index;
    }
    return field;
}

static bool groups_by_split(const struct pipeline_step *first, char separator)
{
    return first->kind == PIPE_APPLY && first[1].kind == PIPE_GROUP && first[1].key_count == 1 &&
           first[1].keys[0].slot == first->slot &&
           expression_splits_at(first->expression, separator);
}

static bool is_blank(const struct tag_tally *tally, uint32_t ordinal)
{
    struct bytes piece = tag_values_at(tally->values, ordinal);
    while (piece.size > 0 && piece.data[piece.size - 1] == ' ') piece.size--;
    return piece.size == 0;
}

/* False: the match has to be a row. */
static bool count_record(struct tag_tally *tally, const struct search_doc *doc)
{
    struct tag_ordinals ordinals;
    doc_columns_read_ordinals(doc_numbers_of(doc), tally->field, &ordinals);
    if (ordinals.count == 0) {
        tally->counts[ORDINAL_NONE]++;
        return true;
    }
    bool counts_pieces = ordinals.is_list ? tally->counts_elements : tally->counts_split;
    if (ordinals.items[0] == ORDINAL_UNKNOWN || (ordinals.count > 1 && !counts_pieces))
        return false;
    bool is_counted = false;
    for (size_t i = 0; i < ordinals.count; i++) {
        if (tally->counts_split && is_blank(tally, ordinals.items[i])) continue;
        tally->counts[ordinals.items[i]]++;
        is_counted = true;
    }
    return is_counted;
}

static void count_records(struct tag_tally *tally, struct match_batch *batch, int64_t *work)
{
    const struct search_doc *docs[BATCH_MAX];
    uint8_t places[BATCH_MAX];
    uint32_t left = 0;
    doc_table_fetch(&tally->matches->index->docs, &tally->matches->snapshot, batch->ids, docs);
    for (uint32_t i = 0; i < batch->ids.count; i++)
        if (!count_record(tally, docs[i])) places[left++] = (uint8_t)i;
    *work -= 2 * (int64_t)batch->ids.count;
    match_batch_keep(batch, places, left);
}

static bool take_counts(struct tag_tally *tally)
{
    size_t size = tally->values->ordinal_end * sizeof(*tally->counts);
    if (!workspace_take(aggregation_workspace(tally->aggregation), size)) return false;
    tally->ordinal_end = tally->values->ordinal_end;
    tally->counts = memory_alloc_zero(size);
    return true;
}

static void prefilter(void *context, struct match_batch *batch, int64_t *work)
{
    struct tag_tally *tally = context;
    const struct search_matches *matches = tally->matches;
    if (!tally->has_chosen &&
        tally->values->ordinal_end / COUNTS_PER_ROW <= matches->plan.root->estimate)
        take_counts(tally);
    tally->has_chosen = true;
    if (tally->counts == NULL) return;

    uint64_t items[BATCH_MAX], *counts = tally->counts;
    uint32_t count = batch->ids.count, left = 0;
    doc_columns_gather(&matches->index->docs.columns, tally->field, batch->ids, items);
    for (uint32_t i = 0; i < count; i++) counts[items[i]]++;
    *work -= 2 + count / 4;
    uint8_t places[BATCH_MAX];
    for (uint32_t i = 0; left < counts[ITEM_IN_RECORD]; i++)
        if (items[i] == ITEM_IN_RECORD) places[left++] = (uint8_t)i;
    counts[ITEM_IN_RECORD] = 0;
    match_batch_keep(batch, places, left);
    if (left > 0) count_records(tally, batch, work);
    tally->match_count += count - batch->ids.count;
    tally->has_left_rows |= batch->ids.count > 0;
}

/* Whether the references to the pieces are the counts that the matches would give. */
static bool matches_all_records(const struct tag_tally *tally)
{
    const struct search_matches *matches = tally->matches;
    const struct doc_table *docs = &matches->index->docs;
    if (matches->request->query->kind != QUERY_ALL || matches->request->has_keys) return false;
    if (matches->filter.slots != NULL || docs->expiry_min_ms < matches->filter.wall_ms)
        return false;
    if (tally->values->split_count > 0 && !tally->counts_split) return false;
    if (tally->values->list_count > 0 && !tally->counts_elements) return false;
    for (uint32_t i = ORDINAL_FIRST; tally->counts_split && i < tally->values->ordinal_end; i++)
        if (tag_values_reference_count(tally->values, i) > 0 && is_blank(tally, i)) return false;
    return docs->tombstone_count + docs->dropped_count + tally->values->unknown_count == 0 &&
           docs->versions.root == NULL && !search_index_is_writing(matches->index);
}

static void copy_kept_counts(struct tag_tally *tally)
{
    uint64_t *counts = tally->counts;
    tally->match_count = doc_table_id_count(&tally->matches->index->docs);
    counts[ORDINAL_NONE] = tally->match_count - tally->values->held_count;
    for (uint32_t ordinal = ORDINAL_FIRST; ordinal < tally->ordinal_end; ordinal++)
        counts[ordinal] = tag_values_reference_count(tally->values, ordinal);
    tally->has_all = true;
}

struct tag_tally *tag_tally_create(struct aggregation *aggregation, struct search_matches *matches)
{
    if (!aggregation_only_counts(aggregation)) return NULL;
    ptrdiff_t field = find_field(aggregation_pipeline(aggregation), matches->index);
    if (field < 0) return NULL;
    struct tag_tally *tally = memory_alloc(sizeof(*tally));
    *tally = (struct tag_tally){ aggregation, matches,
                                 doc_columns_tags(&matches->index->docs.columns, (uint32_t)field),
                                 (uint32_t)field };
    ensure(tally->values != NULL);
    const struct pipeline_step *first = aggregation_pipeline(aggregation)->steps;
    tally->counts_elements = first->kind == PIPE_GROUP && first->key_count == 1;
    tally->counts_split =
        groups_by_split(first, matches->index->definition->fields[field].separator);
    matches->scores_all = false;
    matches->prefilter = prefilter;
    matches->prefilter_context = tally;
    if (tally->values->ordinal_end <= KEPT_COUNTS_MAX && matches_all_records(tally) &&
        take_counts(tally))
        copy_kept_counts(tally);
    return tally;
}

void tag_tally_destroy(struct tag_tally *tally)
{
    if (tally == NULL) return;
    workspace_give(aggregation_workspace(tally->aggregation),
                   tally->ordinal_end * sizeof(*tally->counts));
    memory_free(tally->counts);
    memory_free(tally);
}

bool tag_tally_has_all(const struct tag_tally *tally)
{
    return tally->has_all;
}

static uint32_t count_at_least(const struct tag_tally *tally, uint64_t min, int64_t *work)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < tally->ordinal_end; i++) count += tally->counts[i] >= min;
    *work -= 1 + tally->ordinal_end / 32;
    return count;
}

/* A group costs as much as twenty matches, and a facet shows few of them. Those that tie with the
 * last one stay, since their values decide. */
static void skip_low_counts(struct tag_tally *tally, int64_t *work)
{
    uint64_t wanted = aggregation_wanted_group_count(tally->aggregation);
    if (tally->has_left_rows || wanted >= tally->ordinal_end ||
        tally->ordinal_end > KEPT_COUNTS_MAX)
        return;
    uint64_t *counts = tally->counts, low = 1, high = 0;
    for (uint32_t i = 0; i < tally->ordinal_end; i++) high = MAX(high, counts[i]);
    while (low < high) {
        uint64_t middle = high - (high - low) / 2;
        if (count_at_least(tally, middle, work) >= wanted)
            low = middle;
        else
            high = middle - 1;
    }
    aggregation_skip_groups(tally->aggregation,
                            count_at_least(tally, 1, work) - count_at_least(tally, low, work));
    for (uint32_t i = 0; i < tally->ordinal_end; i++) counts[i] = counts[i] < low ? 0 : counts[i];
}

bool tag_tally_next(struct tag_tally *tally, struct tag_count *next, int64_t *work)
{
    if (tally->next_ordinal == 0) skip_low_counts(tally, work);
    uint32_t ordinal = tally->next_ordinal;
    while (ordinal < tally->ordinal_end && tally->counts[ordinal] == 0) ordinal++;
    *work -= 1 + (ordinal - tally->next_ordinal) / 16;
    if (ordinal == tally->ordinal_end) return false;
    tally->next_ordinal = ordinal + 1;
    next->count = tally->counts[ordinal];
    next->value.count = ordinal != ORDINAL_NONE;
    next->value.is_list = false;
    if (ordinal != ORDINAL_NONE) next->value.items[0] = tag_values_at(tally->values, ordinal);
    return true;
}

uint64_t tag_tally_match_count(const struct tag_tally *tally)
{
    return tally->match_count;
}
