/* The usual table of lengths, 64 columns at a time: the bit-vector method of Crochemore and others.
 *
 * Along a row the length grows by 0 or 1, so a row is one bit for each byte of `b`. That bit also
 * shows the way back: where two bytes differ, the length grows exactly if leaving out the byte of
 * `a` gives more than leaving out the byte of `b`. So two texts of 11 KB take 16 MB here where the
 * table of lengths would take 512. */
#include "types/lcs.h"

#include "base/memory.h"

static size_t turns_row_size(struct bytes b)
{
    return (b.size + 7) / 8;
}

/* All rows of up to 64 columns, which are the bytes of `strip`. `carries` has a bit for each row
 * from the strip before, and gets those for the next. Returns how much the length grows here. */
static size_t fill_strip(struct bytes a, struct bytes strip, uint8_t *carries, uint8_t *turns,
                         size_t row_size)
{
    uint64_t columns_of[256] = { 0 };
    for (size_t j = 0; j < strip.size; j++) columns_of[(uint8_t)strip.data[j]] |= (uint64_t)1 << j;
    uint64_t level = UINT64_MAX; /* the columns in which the length does not grow */
    for (size_t i = 0; i < a.size; i++) {
        uint64_t equal = columns_of[(uint8_t)a.data[i]];
        unsigned __int128 sum = (unsigned __int128)level + (level & equal) + carries[i];
        carries[i] = (uint8_t)(sum >> 64);
        level = (uint64_t)sum | (level & ~equal);
        for (size_t k = 0; turns != NULL && k < turns_row_size(strip); k++)
            turns[i * row_size + k] = (uint8_t)(~level >> 8 * k);
    }
    return (size_t)__builtin_popcountll(~level);
}

static size_t fill(struct bytes a, struct bytes b, uint8_t *turns)
{
    if (a.size == 0 || b.size == 0) return 0;
    uint8_t *carries = memory_alloc_zero(a.size);
    size_t length = 0;
    for (size_t j = 0; j < b.size; j += 64) {
        struct bytes strip = bytes_of(b.data + j, MIN(b.size - j, (size_t)64));
        length += fill_strip(a, strip, carries, turns == NULL ? NULL : turns + j / 8,
                             turns_row_size(b));
    }
    memory_free(carries);
    return length;
}

size_t lcs_length(struct bytes a, struct bytes b)
{
    return a.size < b.size ? fill(a, b, NULL) : fill(b, a, NULL); /* fewer carries */
}

void lcs_init(struct lcs *lcs, struct bytes a, struct bytes b)
{
    *lcs = (struct lcs){ .a = a, .b = b };
    lcs->turns = memory_alloc_zero(a.size * turns_row_size(b) + 1);
    lcs->length = fill(a, b, lcs->turns);
    lcs_rewind(lcs);
}

void lcs_fini(struct lcs *lcs)
{
    memory_free(lcs->turns);
    *lcs = (struct lcs){ 0 };
}

void lcs_rewind(struct lcs *lcs)
{
    lcs->a_end = lcs->a.size;
    lcs->b_end = lcs->b.size;
}

static bool ends_equally(const struct lcs *lcs)
{
    return lcs->a_end > 0 && lcs->b_end > 0 &&
           lcs->a.data[lcs->a_end - 1] == lcs->b.data[lcs->b_end - 1];
}

bool lcs_next(struct lcs *lcs, struct lcs_run *run)
{
    while (lcs->a_end > 0 && lcs->b_end > 0 && !ends_equally(lcs)) {
        const uint8_t *turns = lcs->turns + (lcs->a_end - 1) * turns_row_size(lcs->b);
        size_t j = lcs->b_end - 1;
        if (turns[j / 8] >> j % 8 & 1)
            lcs->a_end--;
        else
            lcs->b_end--;
    }
    *run = (struct lcs_run){ 0 };
    for (; ends_equally(lcs); run->size++) {
        lcs->a_end--;
        lcs->b_end--;
    }
    run->a_start = lcs->a_end;
    run->b_start = lcs->b_end;
    return run->size > 0;
}
