/* Fuzzes a primary's report on its definitions, and the choice that a new primary makes from it. */
#include "base/ensure.h"
#include "node/search/report.h"
#include "search/agreement.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_owner(void *context, size_t shard, struct bytes name)
{
    return shard == 1 && name.size % 2 == 0;
}

/* Both shards have the same list, so no index can be overruled. */
static void take(void *context, const struct index_record *record)
{
    ensure(record->argc > 0);
    ensure(record->parts != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct index_report report;
    if (!report_read(bytes_of(data, size), &report)) return 0;
    ensure(report.list.data + report.list.size <= (const char *)data + size);
    ensure(report_first(&report).size <= report.list.size);
    struct shard_indexes shards[] = { { .list = report.list, .is_myself = true },
                                      { .list = report.list, .is_settled = report.is_settled } };
    index_agreement_find(shards, COUNT_OF(shards),
                         &(struct agreement_calls){ NULL, is_owner, take });
    return 0;
}
