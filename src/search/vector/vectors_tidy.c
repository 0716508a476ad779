/* Gives the memory of dead vectors back, by merging segments in slices.
 *
 * While the vectors are copied, the old segments go on serving, and take all kills and new ids. The
 * last step brings those over, and puts the copy in their place. */
#include "search/vector/vectors_internal.h"

#include "base/ensure.h"

/* A neighbour of at most this size always joins a merge, since copying it costs next to nothing. */
#define SMALL_SEGMENT_SIZE (4 * KIB)

/* No open scan sees a row that was dead at the returned time of the clock. */
static uint64_t horizon_of(const struct vector_store *store)
{
    const struct vector_scan *oldest = LIST_FIRST(&store->scans, struct vector_scan, link);
    return oldest == NULL ? store->clock : oldest->clock;
}

/* A segment is due once all the deaths that made it untidy are behind the horizon. So each merge
 * frees its share, and scans that overlap without end cannot put one off for ever. */
static struct vector_segment *due_segment(const struct vector_store *store)
{
    struct vector_segment *segment = LIST_FIRST(&store->untidy, struct vector_segment, untidy_link);
    return segment != NULL && segment->untidy_since <= horizon_of(store) ? segment : NULL;
}

bool vector_store_is_untidy(const struct vector_store *store)
{
    return store->merge.target != NULL || due_segment(store) != NULL;
}

static size_t kept_count(const struct vector_segment *segment, uint64_t horizon, int64_t *work)
{
    if (segment->dead_count == 0) return segment->vector_count;
    size_t count = 0;
    for (size_t i = 0; i < segment->row_count; i++)
        count += segment->rows[i].death > horizon ? segment->rows[i].count : 0;
    *work -= segment->row_count / 8;
    return count;
}

/* Adds a neighbour's vectors to `*count`, if it is to join the merge. One that is much larger stays
 * out: otherwise each update of one hot key would copy a whole segment. */
static bool joins(const struct vector_store *store, size_t index, size_t *count, int64_t *work)
{
    size_t more = kept_count(store->shelves[index].segment, store->merge.horizon, work);
    if (*count + more > store->segment_capacity) return false;
    if (more > 2 * *count && more * store->space.size > SMALL_SEGMENT_SIZE) return false;
    /* An empty neighbour is due by itself. Leaving it out bounds the length of a merge. */
    if (more == 0) return false;
    *count += more;
    return true;
}

static void begin_merge(struct vector_store *store, const struct vector_segment *due, int64_t *work)
{
    struct vector_merge *merge = &store->merge;
    merge->horizon = horizon_of(store);
    size_t first = vector_store_seek(store, due->rows[0].first_id).segment, end = first + 1;
    ensure(store->shelves[first].segment == due);
    size_t count = kept_count(due, merge->horizon, work);
    /* The rows of at most this many segments are visited in the last step. */
    for (int joined = 1; joined < 4; joined++) {
        if (first > 0 && joins(store, first - 1, &count, work))
            first--;
        else if (end < store->segment_count && joins(store, end, &count, work))
            end++;
        else
            break;
    }
    store->shelves[end - 1].segment->is_closed = true;
    merge->target = vector_segment_create(store, (uint32_t)count);
    merge->segment = merge->first = first;
    merge->count = end - first;
    merge->row = 0;
    *work -= 50;
}

static void copy_next_row(struct vector_store *store, int64_t *work)
{
    struct vector_merge *merge = &store->merge;
    const struct vector_segment *source = store->shelves[merge->segment].segment;
    const struct vector_row *row = &source->rows[merge->row];
    if (row->death > merge->horizon) {
        struct vector_segment *target = merge->target;
        size_t size = store->space.size;
        ensure(target->vector_count + row->count <= target->capacity);
        memcpy(target->elements + target->vector_count * size, source->elements + row->first * size,
               row->count * size);
        memcpy(target->squares + target->vector_count, source->squares + row->first,
               row->count * sizeof(*target->squares));
        target->vector_count += row->count;
        *work -= (int64_t)(1 + row->count * size / VECTOR_COPY_BYTES_PER_WORK);
    } else {
        /* No scan sees this row, and nobody finds it by its id from now on. */
        vector_store_forget(store, row);
        *work -= row->id == row->first_id ? 1 : 10;
    }
    if (++merge->row < source->row_count) return;
    merge->segment++;
    merge->row = 0;
}

static void end_merge(struct vector_store *store, int64_t *work)
{
    struct vector_merge *merge = &store->merge;
    struct vector_segment *target = merge->target;
    uint32_t next = 0;
    for (size_t i = merge->first; i < merge->first + merge->count; i++) {
        struct vector_segment *source = store->shelves[i].segment;
        for (size_t k = 0; k < source->row_count; k++) {
            struct vector_row row = source->rows[k];
            if (row.death <= merge->horizon) continue;
            row.first = next;
            next += row.count;
            target->rows[target->row_count++] = row;
            if (row.death != VECTOR_ALIVE) target->dead_count += row.count;
        }
        *work -= 50 + source->row_count / 2;
        vector_segment_destroy(store, source);
    }
    ensure(next == target->vector_count);
    store->dead_count += target->dead_count;
    merge->target = NULL;

    if (target->row_count == 0) {
        vector_store_splice(store, merge->first, merge->count, NULL);
        vector_segment_destroy(store, target);
        return;
    }
    /* Only the last segment takes new vectors. */
    target->is_closed = merge->first + merge->count < store->segment_count;
    vector_store_splice(store, merge->first, merge->count, target);
    vector_store_review(store, target);
}

void vector_store_tidy(struct vector_store *store, int64_t *work)
{
    const struct vector_merge *merge = &store->merge;
    while (*work > 0 && vector_store_is_untidy(store)) {
        if (merge->target == NULL)
            begin_merge(store, due_segment(store), work);
        else if (merge->segment < merge->first + merge->count)
            copy_next_row(store, work);
        else
            end_merge(store, work);
    }
}
