/* Lists of shares, and their sums.
 *
 * A list has six netstrings for each share: five numbers and the name. Then follow an empty one,
 * and each share's state and failures. Release 0.6 neither writes nor reads that second part. */
#include "index_format/share.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/number.h"
#include "index_format/record.h"

#include <inttypes.h>
#include <stdlib.h>

#define NAME_SIZE_MAX 200
/* JavaScript represents every integer up to this exactly. */
#define SUM_MAX (UINT64_C(1) << 53)

void index_name_shorten(struct bytes name, struct buffer *into)
{
    buffer_append(into, bytes_of(name.data, MIN(name.size, NAME_SIZE_MAX)));
    if (name.size > NAME_SIZE_MAX) buffer_printf(into, "...%016" PRIx64, crc64(0, name));
}

static void put_numbers(struct buffer *list, const uint64_t *numbers, size_t count)
{
    char text[NUMBER_TEXT_MAX];
    for (size_t i = 0; i < count; i++)
        index_records_add(list, bytes_of(text, number_print_unsigned(numbers[i], text)));
}

static void put_share(struct buffer *list, const struct index_share *share)
{
    const uint64_t numbers[] = { share->db, share->is_pinned, share->digest, share->document_count,
                                 share->bytes };
    put_numbers(list, numbers, COUNT_OF(numbers));
    struct buffer name = { 0 };
    index_name_shorten(share->name, &name);
    index_records_add(list, buffer_bytes(&name));
    buffer_fini(&name);
}

void index_shares_write(const struct index_share *shares, size_t count, struct buffer *list)
{
    for (size_t i = 0; i < count; i++) put_share(list, &shares[i]);
    if (count > 0) index_records_add(list, BYTES(""));
    for (size_t i = 0; i < count; i++)
        put_numbers(list, (uint64_t[]){ shares[i].state, shares[i].failure_count }, 2);
}

/* If a netstring is no number, that one is taken off the list too. */
static bool take_numbers(struct bytes *list, uint64_t *numbers, size_t count)
{
    struct bytes text;
    for (size_t i = 0; i < count; i++)
        if (!index_records_next(list, &text) || !number_parse_unsigned(text, &numbers[i]))
            return false;
    return true;
}

static bool take_share(struct bytes *list, struct index_share *share)
{
    uint64_t numbers[5];
    struct bytes text;
    if (!take_numbers(list, numbers, COUNT_OF(numbers))) return false;
    if (!index_records_next(list, &text) || numbers[0] > INT32_MAX) return false;
    *share = (struct index_share){ .name = text,
                                   .db = (uint32_t)numbers[0],
                                   .is_pinned = numbers[1] != 0,
                                   .digest = numbers[2],
                                   .document_count = numbers[3],
                                   .bytes = numbers[4] };
    return true;
}

void index_shares_read(struct bytes list, size_t shard, struct buffer *array)
{
    size_t at = array->size / sizeof(struct index_share);
    for (struct index_share share; take_share(&list, &share);) {
        share.shard = shard;
        buffer_append(array, bytes_of(&share, sizeof(share)));
    }
    struct index_share *shares = (void *)array->data;
    uint64_t numbers[2];
    for (; at < array->size / sizeof(*shares) && take_numbers(&list, numbers, 2); at++) {
        shares[at].state = (enum index_state)MIN(numbers[0], (uint64_t)INDEX_PAUSED);
        shares[at].failure_count = numbers[1];
    }
}

static int compare_indexes(const struct index_share *first, const struct index_share *second)
{
    if (first->db != second->db) return first->db < second->db ? -1 : 1;
    return bytes_compare(first->name, second->name);
}

static int compare_shards(const void *first, const void *second)
{
    size_t one = ((const struct index_share *)first)->shard;
    size_t other = ((const struct index_share *)second)->shard;
    return (one > other) - (one < other);
}

static int compare_shares(const void *first, const void *second)
{
    int order = compare_indexes(first, second);
    return order != 0 ? order : compare_shards(first, second);
}

void index_shares_sort(struct index_share *shares, size_t count)
{
    if (count > 0) qsort(shares, count, sizeof(*shares), compare_shares);
}

static uint64_t add(uint64_t sum, uint64_t more)
{
    return MIN(sum + MIN(more, SUM_MAX), SUM_MAX);
}

struct index_total index_total_of_first(const struct index_share *shares, size_t count)
{
    ensure(count > 0);
    struct index_total total = { .shares = shares };
    size_t lead = 0; /* as in the majority vote of Boyer and Moore */
    for (size_t i = 0; i < count && compare_indexes(shares, &shares[i]) == 0; i++) {
        total.share_count++;
        total.document_count = add(total.document_count, shares[i].document_count);
        total.bytes = add(total.bytes, shares[i].bytes);
        total.failure_count = add(total.failure_count, shares[i].failure_count);
        total.state = MAX(total.state, shares[i].state);
        if (lead == 0) total.digest = shares[i].digest;
        lead = shares[i].digest == total.digest ? lead + 1 : lead - 1;
    }
    return total;
}

enum index_holding index_total_holding(const struct index_total *total, size_t shard)
{
    const struct index_share wanted = { .shard = shard };
    const struct index_share *share =
        bsearch(&wanted, total->shares, total->share_count, sizeof(wanted), compare_shards);
    if (share == NULL) return total->shares->is_pinned ? INDEX_HELD : INDEX_MISSING;
    return share->digest == total->digest ? INDEX_HELD : INDEX_DIFFERS;
}
