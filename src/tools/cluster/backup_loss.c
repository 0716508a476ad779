/* Compares the backups of a cluster by database and by shard. The total of keys would not do:
 * FLUSHALL empties one shard, and FLUSHDB one database of one shard or of all.
 *
 * Shards are compared by their slots, since nodes change and slots move. A manifest only counts the
 * keys of whole shards. So an older backup is read if the slots in question were a part of one of
 * its shards. An estimate would be wrong for hash tags and pinned databases. */
#include "tools/cluster/backup_loss.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "tools/cluster/backup_replace.h"
#include "tools/cluster/verify.h"

/* A few keys that come and go, such as locks, halve at some shard in most nights. From this number
 * on, chance does not do that. */
#define SHARD_DATABASE_KEYS_MIN 50

struct series_entry {
    char *path; /* owned */
    struct backup_manifest manifest;
    bool is_dropped;
    bool is_read, has_counts; /* the latter is false if it cannot be read */
    struct key_counts counts;
};

struct backup_series {
    const struct backup_manifest *today; /* borrowed */
    const struct key_counts *counts;     /* borrowed; those of today's backup */
    struct series_entry *entries;        /* owned; the older backups, the newest first */
    size_t count;
};

/* What is known about a number of keys. */
struct key_bounds {
    uint64_t least, most;
};

struct backup_series *backup_series_create(const struct backup_manifest *today,
                                           const struct key_counts *counts)
{
    struct backup_series *series = memory_alloc(sizeof(*series));
    *series = (struct backup_series){ .today = today, .counts = counts };
    return series;
}

static void remove_oldest(struct backup_series *series)
{
    struct series_entry *entry = &series->entries[--series->count];
    backup_manifest_fini(&entry->manifest);
    key_counts_fini(&entry->counts);
    memory_free(entry->path);
}

void backup_series_destroy(struct backup_series *series)
{
    while (series->count > 0) remove_oldest(series);
    memory_free(series->entries);
    memory_free(series);
}

bool backup_series_add(struct backup_series *series, struct disk *disk, const char *path)
{
    series->entries =
        memory_realloc(series->entries, (series->count + 1) * sizeof(*series->entries));
    struct series_entry *entry = &series->entries[series->count++];
    *entry = (struct series_entry){ .path = memory_copy_text(path) };
    if (backup_manifest_load(disk, path, &entry->manifest)) return true;
    remove_oldest(series);
    return false;
}

void backup_series_drop_oldest(struct backup_series *series)
{
    ensure(series->count > 0);
    series->entries[series->count - 1].is_dropped = true;
}

/* ---- counting ---- */

static uint64_t keys_of_part(const struct backup_part *part, int64_t database)
{
    uint64_t count = 0;
    for (size_t i = 0; i < part->database_count; i++)
        if (database == ALL_DATABASES || database == part->databases[i].number)
            count += part->databases[i].key_count;
    return count;
}

static struct key_bounds bounds_of(const struct backup_manifest *manifest, struct key_scope scope)
{
    struct key_bounds bounds = { 0 };
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        uint64_t count = keys_of_part(part, scope.database);
        unsigned inside = scope.slots == NULL, outside = 0;
        for (size_t at = 0; scope.slots != NULL && count > 0 && at < SLOT_COUNT / 8; at++) {
            inside |= part->slots.bits[at] & scope.slots->bits[at];
            outside |= part->slots.bits[at] & ~(unsigned)scope.slots->bits[at];
        }
        if (inside != 0) bounds.most += count;
        if (inside != 0 && outside == 0) bounds.least += count;
    }
    return bounds;
}

static bool read_counts(struct series_entry *entry)
{
    if (entry->is_read) return entry->has_counts;
    /* An older backup that is damaged is no failure of this run. */
    struct console silent;
    console_init(&silent, false, false);
    silent.is_muted = true;
    entry->has_counts = backup_verify_directory(&silent, entry->path, &entry->counts);
    console_fini(&silent);
    entry->is_read = true;
    return entry->has_counts;
}

/* Counts a backup's keys in the scope of `loss`. The bounds are equal, unless both are at most
 * twice today's keys, or the backup cannot be read. */
static struct key_bounds count_keys(struct series_entry *entry, const struct backup_loss *loss)
{
    struct key_bounds bounds = bounds_of(&entry->manifest, loss->scope);
    if (bounds.least == bounds.most || bounds.most <= 2 * loss->keys_now || !read_counts(entry))
        return bounds;
    uint64_t count = key_counts_sum(&entry->counts, loss->scope);
    return (struct key_bounds){ count, count };
}

/* ---- deciding ---- */

/* A newer backup takes the oldest one's place if it has over twice today's keys too, and at least
 * half of the oldest one's. Without the second condition, ten keys that were written after a flush
 * and then expired would push out the backup with the flushed million. It must also be intact. */
static bool is_lost(struct backup_series *series, struct key_scope scope, struct backup_loss *loss)
{
    struct key_bounds now = bounds_of(series->today, scope);
    *loss = (struct backup_loss){ .scope = scope,
                                  .keys_now = now.least == now.most
                                                  ? now.most
                                                  : key_counts_sum(series->counts, scope) };
    struct key_bounds oldest = count_keys(&series->entries[series->count - 1], loss);
    loss->keys_then = oldest.most;
    loss->is_exact = oldest.least == oldest.most;
    if (oldest.most <= 2 * loss->keys_now) return false;
    bool is_narrowest = scope.slots != NULL && scope.database != ALL_DATABASES;
    if (is_narrowest && oldest.most < SHARD_DATABASE_KEYS_MIN) return false;
    for (size_t i = series->count - 1; i-- > 0;) {
        struct series_entry *entry = &series->entries[i];
        if (entry->is_dropped) continue;
        uint64_t newer = count_keys(entry, loss).least;
        if (newer > 2 * loss->keys_now && oldest.most <= 2 * newer && read_counts(entry))
            return false;
    }
    return true;
}

static bool is_listed_before(const struct backup_manifest *manifest, size_t part, uint32_t database)
{
    while (part-- > 0)
        if (keys_of_part(&manifest->parts[part], database) > 0) return true;
    return false;
}

static bool is_database_lost(struct backup_series *series, const struct slot_bitmap *slots,
                             struct backup_loss *loss)
{
    const struct backup_manifest *oldest = &series->entries[series->count - 1].manifest;
    for (size_t i = 0; i < oldest->part_count; i++) {
        for (size_t j = 0; j < oldest->parts[i].database_count; j++) {
            uint32_t database = oldest->parts[i].databases[j].number;
            if (!is_listed_before(oldest, i, database) &&
                is_lost(series, (struct key_scope){ database, slots }, loss))
                return true;
        }
    }
    return false;
}

static bool is_shard_lost(struct backup_series *series, const struct backup_manifest *shards,
                          struct backup_loss *loss)
{
    for (size_t i = 0; i < shards->part_count; i++) {
        const struct slot_bitmap *slots = &shards->parts[i].slots;
        if (slots->count > 0 &&
            (is_lost(series, (struct key_scope){ ALL_DATABASES, slots }, loss) ||
             is_database_lost(series, slots, loss)))
            return true;
    }
    return false;
}

bool backup_series_find_loss(struct backup_series *series, struct backup_loss *loss)
{
    ensure(series->count > 0);
    if (is_database_lost(series, NULL, loss)) return true;
    /* The shard that was flushed may have had its slots then, now, or at a time in between. */
    if (is_shard_lost(series, series->today, loss)) return true;
    for (size_t i = series->count; i-- > 0;) {
        const struct series_entry *entry = &series->entries[i];
        if (!entry->is_dropped && is_shard_lost(series, &entry->manifest, loss)) return true;
    }
    for (size_t i = 0; i < series->count; i++) {
        struct series_entry *entry = &series->entries[i];
        if (!entry->is_dropped || !is_shard_lost(series, &entry->manifest, loss)) continue;
        entry->is_dropped = false;
        loss->witness = entry->path;
        return true;
    }
    return false;
}
