/* Writing, reading and sweeping the blocks of postings. */
#include "search/index/postings.h"

#include "base/bytes.h"
#include "base/ensure.h"
#include "search/index/counted.h"
#include "search/index/varint.h"
#include <string.h>

/* With its header, a block takes 256 bytes. Its share of the tree adds 7 %, and a skip decodes 40
 * words or 100 tags on the average. */
#define BLOCK_DATA_MAX   248
#define POSTING_SIZE_MAX (2 * VARINT_SIZE_MAX)

/* The key in the tree and `bound_place` are the block's bound: its occurrences are not above that,
 * and those of the next block are. One document's occurrences may fill many blocks. */
struct postings_block {
    uint64_t bound_place : 48, size : 16;
    uint8_t data[];
};

/* Occurrences while they are encoded anew. */
struct postings_draft {
    uint8_t data[2 * BLOCK_DATA_MAX + POSTING_SIZE_MAX];
    size_t size;
    uint64_t last_id;
    uint64_t dead_count, dead_doc_count; /* of what was left out */
};

static size_t encode(uint8_t *into, struct posting posting, uint64_t id_before, bool has_places)
{
    uint8_t *end = varint_write(into, posting.id - id_before);
    if (has_places) end = varint_write(end, posting.place);
    return (size_t)(end - into);
}

static inline void decode(const uint8_t **at, struct posting *posting, bool has_places)
{
    posting->id += varint_read(at);
    if (has_places) posting->place = varint_read(at);
}

/* ---- Blocks and the tail ---- */

static int compare_blocks(const void *a, const void *b)
{
    const struct postings_block *left = a, *right = b;
    return (left->bound_place > right->bound_place) - (left->bound_place < right->bound_place);
}

static struct posting bound_of(struct tree_pair pair)
{
    return (struct posting){ pair.key, ((const struct postings_block *)pair.pointer)->bound_place };
}

/* Finds the first block that may hold `from` or anything above. */
static struct pair_run find_blocks(const struct postings *postings, struct posting from)
{
    if (from.place > PLACE_MAX) from = (struct posting){ from.id + 1, 0 };
    struct postings_block sought = { .bound_place = from.place };
    return pair_tree_from(&postings->blocks, compare_blocks,
                          (struct tree_pair){ .key = from.id, .pointer = &sought });
}

static void add_block(struct postings *postings, struct posting bound, const uint8_t *data,
                      size_t size, size_t *bytes)
{
    ensure(size <= BLOCK_DATA_MAX);
    struct postings_block *block = counted_alloc(bytes, sizeof(*block) + size);
    *block = (struct postings_block){ .bound_place = bound.place, .size = size };
    memcpy(block->data, data, size);
    struct tree_pair pair = { .key = bound.id, .pointer = block };
    bool is_new = pair_tree_insert(&postings->blocks, compare_blocks, pair, bytes);
    ensure(is_new);
}

static void free_block(void *pointer, size_t *bytes)
{
    struct postings_block *block = pointer;
    counted_free(bytes, block, sizeof(*block) + block->size);
}

static void remove_block(struct postings *postings, struct tree_pair pair, size_t *bytes)
{
    pair_tree_remove(&postings->blocks, compare_blocks, pair, bytes);
    free_block(pair.pointer, bytes);
}

/* 0 stands for the short tail. */
static size_t tail_capacity(size_t size)
{
    if (size <= sizeof(((struct postings *)NULL)->short_tail)) return 0;
    size_t step = size <= 64 ? 16 : size <= 128 ? 32 : 64;
    return MIN((size + step - 1) & ~(step - 1), BLOCK_DATA_MAX);
}

static uint8_t *tail_of(const struct postings *postings)
{
    return tail_capacity(postings->tail_size) == 0 ? (uint8_t *)(uintptr_t)postings->short_tail
                                                   : postings->tail;
}

/* The tail keeps its bytes, as far as they fit. */
static uint8_t *resize_tail(struct postings *postings, size_t size, size_t *bytes)
{
    size_t before = tail_capacity(postings->tail_size), after = tail_capacity(size);
    if (before != after) {
        uint8_t *old = tail_of(postings);
        uint8_t *moved = after == 0 ? postings->short_tail : counted_alloc(bytes, after);
        memcpy(moved, old, MIN(size, (size_t)postings->tail_size));
        if (before > 0) counted_free(bytes, old, before);
        if (after > 0) postings->tail = moved;
    }
    postings->tail_size = size;
    return tail_of(postings);
}

static void append_with_growth(struct postings *postings, struct posting posting, size_t *bytes)
{
    size_t used = postings->tail_size;
    uint8_t code[POSTING_SIZE_MAX];
    size_t size = encode(code, posting, used == 0 ? 0 : postings->last_id, postings->has_places);
    if (used + size > BLOCK_DATA_MAX) {
        bool goes_on = posting.id == postings->last_id;
        struct posting bound = { postings->last_id, goes_on ? posting.place - 1 : PLACE_MAX };
        add_block(postings, bound, tail_of(postings), used, bytes);
        used = 0;
        size = encode(code, posting, 0, postings->has_places);
    }
    uint8_t *end = resize_tail(postings, used + size, bytes) + used;
    for (size_t i = 0; i < size; i++) end[i] = code[i];
}

void postings_append(struct postings *postings, struct posting posting, size_t *bytes)
{
    ensure(posting.id >= postings->last_id);
    /* Most postings have two varints of at most two bytes each, and fit where the tail is. */
    size_t used = postings->tail_size;
    bool is_short = ((posting.id - postings->last_id) | posting.place) >> 14 == 0;
    if (is_short && used + 4 <= tail_capacity(used))
        postings->tail_size =
            used + encode(postings->tail + used, posting, postings->last_id, postings->has_places);
    else
        append_with_growth(postings, posting, bytes);
    postings->doc_count += posting.id != postings->last_id;
    postings->last_id = posting.id;
    postings->count++;
}

void postings_clear(struct postings *postings, size_t *bytes)
{
    pair_tree_clear(&postings->blocks, free_block, bytes);
    resize_tail(postings, 0, bytes);
    postings->count = postings->doc_count = 0;
}

/* ---- Sweeping ---- */

static void draft_init(struct postings_draft *draft)
{
    draft->size = draft->last_id = draft->dead_count = draft->dead_doc_count = 0;
}

/* Appends the occurrences whose ids are among `ids`. They never take more bytes than before, since
 * the varint of a sum is no longer than those of its parts. A dead document whose occurrences go on
 * beyond the bound is counted in the block where they end. */
static void copy_survivors(const struct postings *postings, struct bytes data, struct posting bound,
                           const struct id_trie *ids, struct postings_draft *draft)
{
    struct posting posting = { 0 };
    for (const uint8_t *at = (const uint8_t *)data.data, *end = at + data.size; at < end;) {
        uint64_t id_before = posting.id;
        decode(&at, &posting, postings->has_places);
        if (id_trie_find(ids, posting.id) == NULL) {
            bool goes_on = posting.id == bound.id && bound.place != PLACE_MAX;
            draft->dead_count++;
            draft->dead_doc_count += posting.id != id_before && !goes_on;
            continue;
        }
        draft->size +=
            encode(draft->data + draft->size, posting, draft->last_id, postings->has_places);
        draft->last_id = posting.id;
    }
}

static void count_out(struct postings *postings, const struct postings_draft *draft)
{
    postings->count -= draft->dead_count;
    postings->doc_count -= (uint32_t)draft->dead_doc_count;
}

static void sweep_tail(struct postings *postings, const struct id_trie *ids, size_t *bytes)
{
    struct postings_draft draft;
    draft_init(&draft);
    copy_survivors(postings, bytes_of(tail_of(postings), postings->tail_size),
                   (struct posting){ ID_END, 0 }, ids, &draft);
    if (draft.dead_count == 0) return;
    count_out(postings, &draft);
    memcpy(resize_tail(postings, draft.size, bytes), draft.data, draft.size);
    if (draft.size > 0) postings->last_id = draft.last_id;
}

bool postings_sweep(struct postings *postings, const struct id_trie *ids, struct posting *from,
                    size_t *bytes, int64_t *work)
{
    struct pair_run run = find_blocks(postings, *from);
    if (run.count == 0) {
        *work -= 10 + postings->tail_size / 2;
        sweep_tail(postings, ids, bytes);
        return true;
    }
    struct tree_pair pair = run.pairs[0];
    const struct postings_block *block = pair.pointer;
    struct postings_draft draft;
    draft_init(&draft);
    *work -= 30 + block->size / 2;
    if (run.count > 1) __builtin_prefetch(run.pairs[1].pointer);
    struct posting bound = bound_of(pair);
    copy_survivors(postings, bytes_of(block->data, block->size), bound, ids, &draft);
    *from = (struct posting){ bound.id, bound.place + 1 };

    /* A block that has become small takes in the next one, and is then swept again, so that it can
     * take in a third. */
    const struct postings_block *next = run.count > 1 ? run.pairs[1].pointer : NULL;
    bool merges = next != NULL && draft.size > 0 && draft.size + next->size <= BLOCK_DATA_MAX;
    if (merges) {
        *work -= 30 + next->size / 2;
        bound = bound_of(run.pairs[1]);
        copy_survivors(postings, bytes_of(next->data, next->size), bound, ids, &draft);
        remove_block(postings, run.pairs[1], bytes);
    }
    if (draft.dead_count == 0 && !merges) return false;
    count_out(postings, &draft);
    remove_block(postings, pair, bytes);
    if (draft.size > 0) add_block(postings, bound, draft.data, draft.size, bytes);
    return false;
}

/* ---- Reading ---- */

static void enter_block(struct postings_cursor *cursor, struct posting from)
{
    struct pair_run run = find_blocks(cursor->postings, from);
    if (run.count == 0) {
        cursor->bound = (struct posting){ ID_END, 0 };
        cursor->at = tail_of(cursor->postings);
        cursor->end = cursor->at + cursor->postings->tail_size;
    } else {
        const struct postings_block *block = run.pairs[0].pointer;
        if (run.count > 1) __builtin_prefetch(run.pairs[1].pointer);
        cursor->bound = bound_of(run.pairs[0]);
        cursor->at = block->data;
        cursor->end = block->data + block->size;
    }
    cursor->posting = (struct posting){ 0 };
}

void postings_seek(struct postings_cursor *cursor, struct posting target, uint64_t version,
                   int64_t *work)
{
    if (!posting_is_below(cursor->posting, target)) {
        /* postings_skip_to_bit must not read a block that may have moved. */
        if (cursor->version != version) cursor->at = cursor->end = NULL;
        return;
    }
    if (cursor->version != version || posting_is_below(cursor->bound, target)) {
        cursor->version = version;
        enter_block(cursor, target);
        *work -= 15;
    }
    bool has_places = cursor->postings->has_places;
    for (;;) {
        const uint8_t *at = cursor->at, *end = cursor->end;
        struct posting posting = cursor->posting;
        while (at < end && posting_is_below(posting, target)) decode(&at, &posting, has_places);
        *work -= (at - cursor->at) / 8;
        cursor->at = at;
        cursor->posting = posting;
        if (!posting_is_below(posting, target)) return;
        if (cursor->bound.id == ID_END) break;
        enter_block(cursor, (struct posting){ cursor->bound.id, cursor->bound.place + 1 });
        *work -= 15;
    }
    cursor->posting = (struct posting){ ID_END, 0 };
}

void postings_skip_to_bit(struct postings_cursor *cursor, const struct id_bitmap *bitmap,
                          int64_t *work)
{
    const uint8_t *at = cursor->at, *end = cursor->end;
    struct posting posting = cursor->posting;
    bool has_places = cursor->postings->has_places;
    while (at < end) {
        uint64_t offset = posting.id - bitmap->first;
        if (offset >= bitmap->count || bitmap->words[offset / 64] >> offset % 64 & 1) break;
        decode(&at, &posting, has_places);
    }
    *work -= (at - cursor->at) / 8;
    cursor->at = at;
    cursor->posting = posting;
}

uint64_t postings_count_bits(struct postings_cursor *cursor, const struct id_bitmap *bitmap,
                             int64_t *work)
{
    ensure(!cursor->postings->has_places);
    const uint8_t *at = cursor->at, *end = cursor->end;
    uint64_t id = cursor->posting.id, count = 0;
    for (; id - bitmap->first < bitmap->count; id += varint_read(&at)) {
        uint64_t offset = id - bitmap->first;
        count += bitmap->words[offset / 64] >> offset % 64 & 1;
        if (at == end) break;
    }
    *work -= 1 + (at - cursor->at) / 4;
    cursor->at = at;
    cursor->posting.id = id;
    return count;
}
