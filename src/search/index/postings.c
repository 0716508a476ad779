/* Appending to postings, changing them in the middle, and sweeping them. */
#include "search/index/postings_block.h"

#include "base/ensure.h"
#include "search/index/counted.h"
#include "search/index/doc_pages.h"

/* An occurrence with a place takes at least two bytes. A new document ends the tail earlier, so
 * that only the occurrences of a long one are cut apart. */
#define TAIL_SIZE_MAX    (2 * BLOCK_OCCURRENCES_MAX)
#define TAIL_SIZE_USUAL  576
#define POSTING_SIZE_MAX (2 * VARINT_SIZE_MAX + 1)
/* A larger gap ends the tail, which so never spans more than a batch can. */
#define TAIL_GAP_MAX (BATCH_SPAN / BATCH_MAX)

/* The occurrences of up to two blocks, while they are encoded anew. */
struct postings_draft {
    struct posting items[2 * BLOCK_OCCURRENCES_MAX];
    size_t count;
};

/* ---- Blocks ---- */

/* Makes as many blocks as the occurrences need. Only the ids of tags ever need several. */
static void add_blocks(struct postings *postings, struct posting bound, const struct posting *items,
                       size_t count, size_t *bytes)
{
    if (count == 0) return;
    struct tree_pair pair = { .key = bound.id,
                              .pointer = block_create(items, count, bound.place, bytes) };
    if (pair.pointer != NULL) {
        bool is_new = pair_tree_insert(&postings->blocks, block_compare, pair, bytes);
        ensure(is_new);
        return;
    }
    ensure(!postings->has_places);
    size_t half = count / 2;
    add_blocks(postings, (struct posting){ items[half - 1].id, PLACE_MAX }, items, half, bytes);
    add_blocks(postings, bound, items + half, count - half, bytes);
}

static void remove_block(struct postings *postings, struct tree_pair pair, size_t *bytes)
{
    pair_tree_remove(&postings->blocks, block_compare, pair, bytes);
    block_destroy(pair.pointer, bytes);
}

/* ---- The tail ---- */

/* 0 stands for the short tail. */
static size_t tail_capacity(size_t size)
{
    if (size <= sizeof(((struct postings *)NULL)->short_tail)) return 0;
    size_t step = size <= 64 ? 16 : size <= 128 ? 32 : 64;
    return (size + step - 1) & ~(step - 1);
}

/* The tail keeps its bytes, as far as they fit. */
static uint8_t *resize_tail(struct postings *postings, size_t size, size_t *bytes)
{
    size_t before = tail_capacity(postings->tail_size), after = tail_capacity(size);
    if (before != after) {
        uint8_t *old = (uint8_t *)(uintptr_t)postings_tail(postings);
        uint8_t *moved = after == 0 ? postings->short_tail : counted_alloc(bytes, after);
        memcpy(moved, old, MIN(size, (size_t)postings->tail_size));
        if (before > 0) counted_free(bytes, old, before);
        if (after > 0) postings->tail = moved;
    }
    postings->tail_size = size;
    return (uint8_t *)(uintptr_t)postings_tail(postings);
}

static void empty_tail(struct postings *postings, size_t *bytes)
{
    resize_tail(postings, 0, bytes);
    postings->tail_entry_count = postings->last_field = 0;
}

static inline size_t encode(uint8_t *into, const struct postings *postings, uint64_t gap,
                            uint64_t place)
{
    bool has_field = place_field(place) != postings->last_field;
    uint8_t *end = varint_write(into, 2 * gap + has_field);
    if (has_field) *end++ = (uint8_t)place_field(place);
    if (postings->has_places) end = varint_write(end, place_position(place));
    return (size_t)(end - into);
}

/* `next` is the occurrence that has no room in it. */
static void pack_tail(struct postings *postings, struct posting next, size_t *bytes)
{
    struct posting items[BLOCK_OCCURRENCES_MAX];
    struct posting bound = { postings->last_id,
                             next.id == postings->last_id ? next.place - 1 : PLACE_MAX };
    add_blocks(postings, bound, items, tail_read(postings, items), bytes);
    empty_tail(postings, bytes);
}

static void append_with_growth(struct postings *postings, struct posting posting, size_t *bytes)
{
    size_t used = postings->tail_size;
    uint64_t gap = posting.id - (used == 0 ? 0 : postings->last_id);
    uint8_t code[POSTING_SIZE_MAX];
    size_t size = encode(code, postings, gap, posting.place);
    bool is_full = used + size > (gap > 0 ? TAIL_SIZE_USUAL : TAIL_SIZE_MAX) ||
                   (code[0] != 0 && postings->tail_entry_count == BATCH_MAX);
    if (used > 0 && (is_full || gap > TAIL_GAP_MAX)) {
        pack_tail(postings, posting, bytes);
        used = 0;
        size = encode(code, postings, posting.id, posting.place);
    }
    postings->tail_entry_count += code[0] != 0;
    uint8_t *end = resize_tail(postings, used + size, bytes) + used;
    for (size_t i = 0; i < size; i++) end[i] = code[i];
}

static inline void append_to_tail(struct postings *postings, struct posting posting, size_t *bytes)
{
    /* Most occurrences take at most three bytes for the gap, one for the field and two for the
     * position, and fit where the tail is. */
    size_t used = postings->tail_size;
    uint64_t gap = posting.id - postings->last_id;
    bool is_short = (gap >> 20 | place_position(posting.place) >> 14) == 0;
    if (is_short && used + 6 <= MIN(tail_capacity(used), (size_t)TAIL_SIZE_USUAL) &&
        postings->tail_entry_count < BATCH_MAX) {
        uint8_t *end = postings->tail + used;
        postings->tail_size = used + encode(end, postings, gap, posting.place);
        postings->tail_entry_count += *end != 0;
    } else {
        append_with_growth(postings, posting, bytes);
    }
    postings->last_id = posting.id;
    postings->last_field = place_field(posting.place);
}

static void rewrite_tail(struct postings *postings, const struct postings_draft *draft,
                         size_t *bytes)
{
    empty_tail(postings, bytes);
    for (size_t i = 0; i < draft->count; i++) append_to_tail(postings, draft->items[i], bytes);
}

void postings_append(struct postings *postings, struct posting posting, size_t *bytes)
{
    ensure(posting.id >= postings->last_id);
    postings->doc_count += posting.id != postings->last_id;
    postings->count++;
    append_to_tail(postings, posting, bytes);
}

void postings_clear(struct postings *postings, size_t *bytes)
{
    pair_tree_clear(&postings->blocks, block_destroy, bytes);
    empty_tail(postings, bytes);
    postings->count = postings->doc_count = 0;
}

/* ---- One id ---- */

bool postings_set(struct postings *postings, uint64_t id, bool is_in, size_t *bytes)
{
    ensure(!postings->has_places);
    struct pair_run run = blocks_from(postings, (struct posting){ id, 0 });
    struct postings_draft draft;
    struct posting *items = draft.items;
    draft.count =
        run.count > 0 ? block_read(run.pairs[0].pointer, items) : tail_read(postings, items);
    size_t at = 0;
    while (at < draft.count && items[at].id < id) at++;
    if ((at < draft.count && items[at].id == id) == is_in) return false;

    memmove(items + at + is_in, items + at + !is_in, (draft.count - at - !is_in) * sizeof(*items));
    if (is_in) items[at] = (struct posting){ id, 0 };
    draft.count = is_in ? draft.count + 1 : draft.count - 1;
    postings->count = postings->doc_count =
        is_in ? postings->doc_count + 1 : postings->doc_count - 1;
    if (run.count == 0) {
        rewrite_tail(postings, &draft, bytes);
        return true;
    }
    struct posting bound = block_bound(run.pairs[0]);
    remove_block(postings, run.pairs[0], bytes);
    add_blocks(postings, bound, items, draft.count, bytes);
    return true;
}

/* ---- Sweeping ---- */

/* Of the `count` occurrences that lie behind those of the draft, it takes in the ones whose ids are
 * in `pages`. A dead document whose occurrences go on beyond the bound is counted in the block
 * where they end. Returns how many entries it has taken. */
static size_t take_survivors(struct postings *postings, struct postings_draft *draft, size_t count,
                             struct posting bound, const struct doc_pages *pages)
{
    struct posting before = { 0 };
    size_t entry_count = 0;
    bool is_alive = false;
    for (size_t i = draft->count, end = i + count; i < end; i++) {
        struct posting posting = draft->items[i];
        bool is_new = posting.id != before.id;
        if (is_new) is_alive = doc_pages_has(pages, posting.id);
        if (is_alive) {
            draft->items[draft->count++] = posting;
            entry_count += is_new || place_field(posting.place ^ before.place) != 0;
        } else {
            bool goes_on = posting.id == bound.id && bound.place != PLACE_MAX;
            postings->count--;
            postings->doc_count -= is_new && !goes_on;
        }
        before = posting;
    }
    return entry_count;
}

/* A scan may pause between two blocks of one document, so that boundary stays while it lives. */
static bool can_merge(const struct postings_draft *draft, size_t entry_count, struct posting bound,
                      struct tree_pair next)
{
    const struct postings_block *block = next.pointer;
    if (draft->count == 0) return false;
    if (bound.place != PLACE_MAX && draft->items[draft->count - 1].id == bound.id) return false;
    return entry_count + block->entry_count <= BATCH_MAX &&
           draft->count + block->occurrence_count <= BLOCK_OCCURRENCES_MAX &&
           next.key - draft->items[0].id < BATCH_SPAN;
}

bool postings_sweep(struct postings *postings, const struct doc_pages *pages, struct posting *from,
                    size_t *bytes, int64_t *work)
{
    struct pair_run run = blocks_from(postings, *from);
    struct postings_draft draft;
    draft.count = 0;
    if (run.count == 0) {
        size_t count = tail_read(postings, draft.items);
        *work -= 10 + (int64_t)count;
        take_survivors(postings, &draft, count, (struct posting){ ID_END, 0 }, pages);
        if (draft.count < count) rewrite_tail(postings, &draft, bytes);
        return true;
    }
    struct tree_pair pair = run.pairs[0];
    if (run.count > 1) __builtin_prefetch(run.pairs[1].pointer);
    struct posting bound = block_bound(pair);
    size_t count = block_read(pair.pointer, draft.items);
    *work -= 30 + (int64_t)count / 2;
    size_t entry_count = take_survivors(postings, &draft, count, bound, pages);
    *from = (struct posting){ bound.id, bound.place + 1 };

    /* A block that has become small takes in the next one, and is then swept again, so that it can
     * take in a third. */
    if (run.count > 1 && can_merge(&draft, entry_count, bound, run.pairs[1])) {
        bound = block_bound(run.pairs[1]);
        count = block_read(run.pairs[1].pointer, draft.items + draft.count);
        *work -= 30 + (int64_t)count / 2;
        take_survivors(postings, &draft, count, bound, pages);
        remove_block(postings, run.pairs[1], bytes);
    } else if (draft.count == count) {
        return false;
    }
    remove_block(postings, pair, bytes);
    add_blocks(postings, bound, draft.items, draft.count, bytes);
    return false;
}
