/* Lists of shares, and their sums. A share is six netstrings: five numbers and the name. */
#include "base/index_share.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/index_record.h"
#include "base/number.h"

#include <inttypes.h>
#include <stdlib.h>

#define NAME_SIZE_MAX 200
/* JavaScript represents every integer up to this exactly. */
#define SUM_MAX (UINT64_C(1) << 53)

void index_shares_add(struct buffer *list, const struct index_share *share)
{
    const uint64_t numbers[] = { share->db, share->is_pinned, share->digest, share->document_count,
                                 share->bytes };
    char text[NUMBER_TEXT_MAX];
    for (size_t i = 0; i < COUNT_OF(numbers); i++)
        index_records_add(list, bytes_of(text, number_print_unsigned(numbers[i], text)));
    struct buffer name = { 0 };
    buffer_append(&name, bytes_of(share->name.data, MIN(share->name.size, NAME_SIZE_MAX)));
    if (share->name.size > NAME_SIZE_MAX)
        buffer_printf(&name, "...%016" PRIx64, crc64(0, share->name));
    index_records_add(list, buffer_bytes(&name));
    buffer_fini(&name);
}

bool index_shares_next(struct bytes *list, struct index_share *share)
{
    uint64_t numbers[5];
    struct bytes text;
    for (size_t i = 0; i < COUNT_OF(numbers); i++)
        if (!index_records_next(list, &text) || !number_parse_unsigned(text, &numbers[i]))
            return false;
    if (!index_records_next(list, &text) || numbers[0] > INT32_MAX) return false;
    *share = (struct index_share){ .name = text,
                                   .db = (uint32_t)numbers[0],
                                   .is_pinned = numbers[1] != 0,
                                   .digest = numbers[2],
                                   .document_count = numbers[3],
                                   .bytes = numbers[4] };
    return true;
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
