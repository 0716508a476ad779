/* Each match gets a *merit*: its score or number, with the sign by which more is better. */
#include "search/index/top_prune.h"

#include <math.h>

/* Comparing the keys of fewer matches by their column would save nothing. */
#define FEW_MATCHES 4

/* A match without the number has the lowest merit. Returns whether all merits are exact; the others
 * are the highest that there is. */
static bool gather_merits(const struct search_matches *matches, struct id_batch ids, double sign,
                          double *merits)
{
    uint64_t items[BATCH_MAX];
    bool are_exact = true;
    doc_columns_gather(&matches->index->docs.columns, matches->request->order_index, ids, items);
    for (uint32_t i = 0; i < ids.count; i++) {
        merits[i] = sign * numeric_real_of_key(items[i]);
        if (items[i] > ITEM_IN_RECORD) continue;
        merits[i] = items[i] == ITEM_NONE ? -INFINITY : INFINITY;
        are_exact &= items[i] == ITEM_NONE;
    }
    return are_exact;
}

/* Returns a merit that at least `wanted` of these reach: the least of the best of as many parts. */
static double merit_reached(const double *merits, uint32_t count, uint32_t wanted)
{
    double best[BATCH_MAX], least = INFINITY;
    memcpy(best, merits, wanted * sizeof(*best));
    for (uint32_t start = wanted; start < count; start += wanted)
        for (uint32_t i = 0, end = MIN(wanted, count - start); i < end; i++)
            best[i] = best[i] > merits[start + i] ? best[i] : merits[start + i];
    for (uint32_t i = 0; i < wanted; i++) least = least < best[i] ? least : best[i];
    return least;
}

/* `merits` may be the batch's scores. */
static void keep(struct match_batch *batch, double *merits, const uint8_t *places, uint32_t count)
{
    for (uint32_t i = 0; merits != batch->scores && i < count; i++) merits[i] = merits[places[i]];
    match_batch_keep(batch, places, count);
}

static void keep_from(const struct index_loops *loops, struct match_batch *batch, double *merits,
                      double min)
{
    uint8_t places[BATCH_MAX + 1];
    keep(batch, merits, places, loops->select(merits, batch->ids.count, min, places));
}

/* Those that tie with the last row must have a lower key. */
static void keep_by_keys(const struct search_matches *matches, struct match_batch *batch,
                         double *merits, double tie, struct bytes key)
{
    bool are_above[BATCH_MAX];
    uint8_t places[BATCH_MAX + 1];
    uint32_t count = 0;
    doc_pages_compare_keys(&matches->index->docs.columns.pages, batch->ids, key, are_above);
    for (uint32_t i = 0; i < batch->ids.count; i++) {
        places[count] = (uint8_t)i;
        count += !(are_above[i] & (merits[i] == tie));
    }
    keep(batch, merits, places, count);
}

void top_prune(const struct top_rows *top, const struct search_matches *matches,
               struct match_batch *batch, int64_t *work)
{
    const struct search_request *request = matches->request;
    const struct index_loops *loops = matches->index->loops;
    double room[BATCH_MAX], *merits = room, sign = top->is_descending ? 1 : -1;
    bool are_exact = batch->has_exact_scores;
    if (top->count_max == 0) {
        batch->ids.count = 0;
        return;
    }
    if (request->order == ORDER_BY_SCORE)
        merits = batch->scores;
    else if (request->order == ORDER_BY_KEY)
        memset(merits, 0, batch->ids.count * sizeof(*merits));
    else if (request->order == ORDER_BY_FIELD &&
             matches->index->definition->fields[request->order_index].type == FIELD_NUMERIC)
        are_exact = gather_merits(matches, batch->ids, sign, merits);
    else
        return;
    *work -= 1 + batch->ids.count / (request->order == ORDER_BY_SCORE ? 32 : 4);

    const struct ranked_row *last = top->count == top->count_max ? &top->rows[0] : NULL;
    if (last != NULL && !isnan(last->number)) {
        if (request->order != ORDER_BY_KEY) keep_from(loops, batch, merits, sign * last->number);
        if (last->remainder == 0 && batch->ids.count > FEW_MATCHES)
            keep_by_keys(matches, batch, merits, sign * last->number, doc_key(last->doc));
    }
    if (!are_exact || request->order == ORDER_BY_KEY) return;
    for (int round = 0; round < 2 && batch->ids.count >= 2 * top->count_max; round++)
        keep_from(loops, batch, merits,
                  merit_reached(merits, batch->ids.count, (uint32_t)top->count_max));
}
