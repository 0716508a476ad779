/* Comparing the age of an AOF with that of a snapshot, and digests of their data. */
#include "persist/aof/age.h"

#include "base/hash.h"
#include "index_format/record.h"
#include "index_format/time.h"
#include "persist/entry_commands.h"
#include <stdlib.h>

#define PROGRESS_KEYS 4096

void aof_summary_set_time(struct aof_summary *summary, int64_t wall_s)
{
    /* Keep the highest timestamp found in the AOF, not the last one, because the clock may have
     * been set back. */
    summary->written_s = MAX(summary->written_s, wall_s);
    summary->is_dated = wall_s > 0;
}

void aof_summary_set_id(struct aof_summary *summary, const char *id)
{
    if (memcmp(summary->lineage.id, id, SNAPSHOT_ID_SIZE) == 0) return;
    memmove(summary->former + 1, summary->former, (AOF_FORMER_IDS - 1) * sizeof(*summary->former));
    summary->former[0] = summary->lineage;
    memcpy(summary->lineage.id, id, SNAPSHOT_ID_SIZE);
}

static bool is_one_stream(const struct snapshot_lineage *aof,
                          const struct snapshot_lineage *snapshot)
{
    return snapshot->is_known && memcmp(aof->id, snapshot->id, SNAPSHOT_ID_SIZE) == 0;
}

/* Orders an AOF and a snapshot across a failover, by their config epochs. Replication ids are not
 * enough, because the AOF does not always record the offset at which the id changed: a slow disk
 * may have missed the change, and a batch of records carries only its last id. */
static bool is_after_failover(const struct snapshot_lineage *earlier,
                              const struct snapshot_lineage *later)
{
    const struct data_epoch *before = &earlier->epoch, *after = &later->epoch;
    return earlier->is_known && later->is_known && before->shard_id[0] != 0 &&
           memcmp(before->shard_id, after->shard_id, sizeof(after->shard_id)) == 0 &&
           after->config_epoch > before->config_epoch;
}

enum aof_age aof_age_compare(const struct aof_summary *aof, int64_t created_s,
                             const struct snapshot_lineage *lineage)
{
    bool has_same_id = is_one_stream(&aof->lineage, lineage);
    if (has_same_id && aof->lineage.is_known && lineage->offset >= aof->lineage.offset)
        return lineage->offset > aof->lineage.offset ? AOF_SNAPSHOT_DESCENDS : AOF_IS_NEWER;
    if (created_s > 0 && created_s < aof->written_s) return AOF_IS_NEWER;
    if (is_after_failover(lineage, &aof->lineage)) return AOF_IS_NEWER;
    /* A snapshot from after a later failover counts as continuing the AOF's data, unless the
     * primary of its data epoch had restarted. That primary may have started with the wrong
     * options, and so without data. */
    if (!has_same_id && is_after_failover(&aof->lineage, lineage) && lineage->epoch.restart_ms == 0)
        return AOF_SNAPSHOT_DESCENDS;
    /* If the snapshot was made after the AOF's last write, replication offsets cannot tell which
     * file is newer. A cluster primary of release 0.1 ignores the AOF and continues the replication
     * id of an old snapshot. So it can save newer data with a lower offset than the AOF's. */
    if (aof->is_dated && created_s > aof->written_s) return AOF_AGE_UNKNOWN;

    /* Compare replication offsets, since timestamps cannot tell which file is newer: the AOF and
     * the snapshot are from the same second, or the AOF's last records are undated, as after a
     * kill. The offset computed for the AOF may be too large, because it can include a SELECT or
     * what another program appended. It is never too small. */
    if (has_same_id && lineage->offset <= aof->lineage.offset) return AOF_IS_NEWER;
    for (size_t i = 0; i < AOF_FORMER_IDS; i++)
        if (is_one_stream(&aof->former[i], lineage) && lineage->offset <= aof->former[i].offset)
            return AOF_IS_NEWER;
    return AOF_AGE_UNKNOWN;
}

static bool is_of_shard(const struct data_epoch *epoch, const char *shard_id)
{
    return memcmp(epoch->shard_id, shard_id, DATA_EPOCH_SHARD_SIZE) == 0;
}

/* Chooses between the AOF and the snapshot by their shard and data epoch. A full sync replaces the
 * data in memory at once, but each file only when it is next written. A crash in between leaves
 * files of two shards, or of two histories of one shard. */
enum aof_age aof_age_in_shard(const struct data_epoch *aof, const struct data_epoch *snapshot,
                              const char *shard_id, bool is_replica)
{
    if (snapshot->shard_id[0] == 0) return AOF_AGE_UNKNOWN;
    /* The AOF names no shard if its base was written during a full sync. It then belongs to no
     * replication history, so a replica prefers the snapshot. */
    if (aof->shard_id[0] == 0) return is_replica ? AOF_SNAPSHOT_FITS_SHARD : AOF_AGE_UNKNOWN;
    if (!is_of_shard(aof, snapshot->shard_id))
        return is_of_shard(snapshot, shard_id) ? AOF_SNAPSHOT_FITS_SHARD : AOF_FITS_SHARD;
    /* The AOF and the snapshot each record the epoch in which their data were written. A replica
     * prefers the file with the later epoch. A primary does not: after a start with the wrong
     * options, it may itself have begun a later epoch with the wrong data. */
    int order = data_epoch_compare(aof, snapshot);
    if (!is_replica || order == 0) return AOF_AGE_UNKNOWN;
    return order < 0 ? AOF_SNAPSHOT_FITS_SHARD : AOF_FITS_SHARD;
}

/* Returns a digest of a key and its value: the sum of the hashes of the commands that recreate it,
 * with one element per command. A sum ignores the order of elements, so for a list each hash also
 * covers the element's position. */
static uint64_t entry_digest(const struct entry *entry, uint32_t db, struct buffer *command)
{
    struct hash_key key = { { db, 0 } };
    uint64_t sum = 0;
    struct entry_commands *cursor = entry_commands_create(entry, 1);
    entry_commands_omit_unlogged(cursor);
    for (; entry_commands_next(cursor, command); buffer_clear(command)) {
        sum += hash_bytes(&key, buffer_bytes(command));
        key.words[1] += entry_type(entry) == VALUE_LIST;
    }
    entry_commands_destroy(cursor);
    return sum;
}

static uint64_t keep_term(struct buffer *terms, uint64_t term)
{
    if (terms != NULL) buffer_append(terms, bytes_of((const char *)&term, sizeof(term)));
    return term;
}

uint64_t aof_data_digest(const struct keyspace *keyspace, const struct snapshot_options *about,
                         struct buffer *terms)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < about->library_count; i++)
        sum += keep_term(terms, hash_bytes(&(struct hash_key){ { 0 } }, about->libraries[i]));
    for (struct bytes list = about->indexes, text; index_records_next(&list, &text);)
        if (!index_text_is_time(text))
            sum += keep_term(terms, hash_bytes(&(struct hash_key){ { 0 } }, text));
    struct buffer command = { 0 };
    struct keyspace_walk walk;
    keyspace_walk_init(&walk);
    const struct entry *entry;
    for (uint64_t keys = 1; (entry = keyspace_walk_next(keyspace, &walk)) != NULL; keys++) {
        sum += keep_term(terms, entry_digest(entry, walk.db, &command));
        if (about->progress != NULL && keys % PROGRESS_KEYS == 0)
            about->progress(about->progress_context, 0, keys);
    }
    buffer_fini(&command);
    return sum;
}

static int compare_terms(const void *first, const void *second)
{
    return memcmp(first, second, sizeof(uint64_t));
}

bool aof_digests_contain(struct buffer *whole, struct buffer *part)
{
    const size_t step = sizeof(uint64_t);
    if (part->size == 0 || part->size > whole->size) return part->size == 0;
    qsort(whole->data, whole->size / step, step, compare_terms);
    qsort(part->data, part->size / step, step, compare_terms);
    size_t found = 0;
    for (size_t at = 0; at < whole->size && found < part->size; at += step)
        if (compare_terms(whole->data + at, part->data + found) == 0) found += step;
    return found == part->size;
}
