/* Sorts the records of all shards by name and rank, and takes the best of each name. */
#include "search/agreement.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <stdlib.h>

enum rank { RANK_SETTLED_OWNER, RANK_SETTLED, RANK_OWNER, RANK_MYSELF, RANK_OTHER, RANK_OLD };

struct ranked_record {
    uint32_t db;
    enum rank rank;
    struct bytes name, text;
};

static enum rank rank_of(const struct shard_indexes *shard, bool is_owner, int64_t latest)
{
    if (shard->is_settled) return is_owner ? RANK_SETTLED_OWNER : RANK_SETTLED;
    if (shard->time < latest) return RANK_OLD;
    return is_owner ? RANK_OWNER : shard->is_myself ? RANK_MYSELF : RANK_OTHER;
}

static int compare_names(const struct ranked_record *a, const struct ranked_record *b)
{
    return a->db != b->db ? (a->db < b->db ? -1 : 1) : bytes_compare(a->name, b->name);
}

static int compare(const void *first, const void *second)
{
    const struct ranked_record *a = first, *b = second;
    int order = compare_names(a, b);
    if (order == 0) order = (int)a->rank - (int)b->rank;
    return order != 0 ? order : bytes_compare(a->text, b->text);
}

static void collect(const struct shard_indexes *shards, size_t index, int64_t latest,
                    const struct agreement_calls *calls, struct buffer *candidates)
{
    ensure(!shards[index].is_myself || !shards[index].is_settled);
    for (struct bytes list = shards[index].list, text; index_records_next(&list, &text);) {
        struct index_record record;
        if (!index_record_parse(text, &record)) continue;
        bool is_owner = calls->is_owner(calls->context, index, record.argv[0]);
        struct ranked_record candidate = { record.db, rank_of(&shards[index], is_owner, latest),
                                           record.argv[0], text };
        buffer_append(candidates, bytes_of(&candidate, sizeof(candidate)));
        index_record_fini(&record);
    }
}

static bool is_overruled(const struct ranked_record *best, const struct shard_indexes *shards,
                         size_t count, const struct agreement_calls *calls)
{
    for (size_t i = 0; i < count && best->rank != RANK_SETTLED_OWNER; i++) {
        if (!shards[i].is_settled) continue;
        if (best->rank != RANK_SETTLED || calls->is_owner(calls->context, i, best->name))
            return true;
    }
    return best->rank == RANK_OLD;
}

int64_t index_agreement_find(const struct shard_indexes *shards, size_t count,
                             const struct agreement_calls *calls)
{
    int64_t latest = 0;
    for (size_t i = 0; i < count; i++) latest = MAX(latest, shards[i].time);
    struct buffer storage = { 0 };
    for (size_t i = 0; i < count; i++) collect(shards, i, latest, calls, &storage);
    struct ranked_record *candidates = (void *)storage.data;
    size_t candidate_count = storage.size / sizeof(*candidates);
    if (candidate_count > 0) qsort(candidates, candidate_count, sizeof(*candidates), compare);
    for (size_t i = 0; i < candidate_count; i++) {
        const struct ranked_record *best = &candidates[i];
        if (i > 0 && compare_names(best - 1, best) == 0) continue;
        struct index_record record = {
            .verb = INDEX_DROP, .db = best->db, .argv = &best->name, .argc = 1
        };
        bool is_valid =
            is_overruled(best, shards, count, calls) || index_record_parse(best->text, &record);
        ensure(is_valid);
        calls->take(calls->context, &record);
        index_record_fini(&record);
    }
    buffer_fini(&storage);
    return latest;
}
