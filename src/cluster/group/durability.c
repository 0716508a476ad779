/* Whether this node's files hold what its earlier processes have acknowledged as members of an
 * in-sync set.
 *
 * An offset cannot tell: nobody remembers how far a dead process had acknowledged. So each process
 * vouches for its files in nodes.conf, while it syncs every write and when it stops cleanly:
 *
 *   eir-durable  FIRST:LAST:EPOCH:OFFSET[:EPOCH:OFFSET]
 *
 * If the next process loads at least that position, it has all that the processes with incarnations
 * from FIRST to LAST have acknowledged. LAST is the writer, so the record says nothing about
 * the processes that followed.
 *
 * A running process vouches only for its AOF, and adds the position that is synced there. That
 * shows an AOF which was cut or replaced by an older one. The offset of election/lineage.c would
 * not do: it can be ahead of the disk, by writes that nobody has acknowledged. */
#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/group/internal.h"

#define REFRESH_MS 1000

static struct shard_position own_position(const struct cluster *cluster)
{
    return (struct shard_position){ cluster->facts.epoch.config_epoch, cluster->facts.offset };
}

/* The range of the record can only be extended by a greater incarnation, and the wall clock alone
 * does not give one: it may have been set back, or not have moved since the last start. So this
 * process then counts as started a millisecond after the record's writer. It keeps its random bits,
 * because an earlier process may have started on the same record and died before it saved. */
void durability_init(struct cluster *cluster)
{
    uint64_t last = cluster->group->durability.record.last;
    if (cluster->incarnation > last) return;
    uint64_t behind_ms = (last >> INCARNATION_SHIFT) - (cluster->incarnation >> INCARNATION_SHIFT);
    cluster->incarnation += (behind_ms + 1) << INCARNATION_SHIFT;
}

void durability_forget(struct cluster *cluster)
{
    cluster->group->durability = (struct durability){ .is_checked = true };
}

static bool has_loaded_all(const struct cluster *cluster, const struct durable_record *record)
{
    struct shard_position loaded = own_position(cluster);
    if (cluster->lineage.loaded_offset > 0) loaded.offset = cluster->lineage.loaded_offset;
    if (!position_exists(cluster) || !position_reaches(loaded, record->floor)) return false;
    if (!record->needs_aof) return true;
    /* Decide whether a partial record at the end of the AOF may mean lost data. After a reboot of
     * the host it does not: a power cut explains it, and tears only a write that was not yet
     * acknowledged. Without a reboot the cause is unknown, so acknowledged writes may be
     * missing. */
    bool is_same_boot = cluster->options.boot_id != 0 && !cluster->lineage.is_boot_unsaved;
    if (cluster->facts.lacks_aof || (cluster->facts.has_torn_aof && is_same_boot)) return false;
    /* The loaded data must reach the replication offset that was recorded as being on disk. Data of
     * a later epoch pass with any offset, because a full sync from a newer primary can lower the
     * offset. */
    return loaded.offset >= record->synced.offset || loaded.epoch > record->synced.epoch;
}

/* Checks once, at startup, that the loaded data reach the replication position that nodes.conf
 * records as safely on disk. It runs right after loading, while the node's position is still that
 * of its files. */
void durability_on_facts(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    const struct durable_record *record = &durability->record;
    if (durability->is_checked || cluster->facts.is_loading) return;
    durability->is_checked = true;
    if (record->last != 0) group_review_soon(cluster);
    /* nodes.conf names the earlier runs of this node that left all acknowledged writes on disk, as
     * a range of incarnations (run numbers). The range lies below this run's number, unless the
     * record is damaged and leaves no greater one. */
    if (record->last == 0 || record->last >= cluster->incarnation) return;
    if (!has_loaded_all(cluster, record)) return;
    durability->first = record->first;
    durability->last = record->last;
}

static void write_record(struct cluster *cluster, struct shard_position floor)
{
    struct durability *durability = &cluster->group->durability;
    uint64_t first = durability->first != 0 ? durability->first : cluster->incarnation;
    ensure(durability->is_checked && first <= cluster->incarnation);
    durability->record = (struct durable_record){ first, cluster->incarnation, floor };
}

static void note_synced(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    durability->record.needs_aof = true;
    durability->record.synced =
        (struct shard_position){ cluster->facts.epoch.config_epoch, cluster->facts.aof_offset };
    durability->written_ms = cluster->now_ms;
}

static void refresh_record(struct cluster *cluster)
{
    const struct durability *durability = &cluster->group->durability;
    uint64_t offset = cluster->facts.aof_offset;
    if (!durability->record.needs_aof || in_sync_copies(cluster) == 0) return;
    if (offset == 0 || offset == durability->record.synced.offset) return;
    if (cluster->now_ms - durability->written_ms < REFRESH_MS) {
        group_review_at(cluster, durability->written_ms + REFRESH_MS);
        return;
    }
    note_synced(cluster);
    cluster_save_later(cluster);
}

/* Updates the record in nodes.conf which says that the data files hold all writes acknowledged by a
 * range of this node's successive processes (incarnations). A process that cannot guarantee that
 * removes the record. Otherwise the range that the next process records would include this
 * process. */
void durability_review(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    const struct durable_record *record = &durability->record;
    if (!durability->is_checked) return;
    if (!cluster->options.syncs_every_write) {
        durability->has_run_unsynced = true;
        if (record->last == 0) return;
        durability->record = (struct durable_record){ 0 };
    } else if (record->last == cluster->incarnation) {
        refresh_record(cluster);
        return;
    } else {
        if (record->last == 0 && in_sync_copies(cluster) == 0) return;
        /* The eir-durable record in nodes.conf states that the data files have all acknowledged
         * writes. Writes that were acknowledged without an fsync may not be there yet. So after
         * such writes, make the record valid only for files that reach the current replication
         * position. */
        write_record(cluster, durability->has_run_unsynced ? own_position(cluster)
                                                           : (struct shard_position){ 0 });
        note_synced(cluster);
        durability->has_vouched = true;
    }
    cluster_save_first(cluster);
}

/* Whether nodes.conf on disk may state that the data files have every write that this process
 * acknowledged. After a failed save, the file may still state that although the statement was
 * withdrawn in memory. */
bool durability_is_vouching(const struct cluster *cluster)
{
    const struct durability *durability = &cluster->group->durability;
    return durability->has_vouched && (durability->record.last != 0 || cluster->save_failed);
}

bool durability_covers(const struct cluster *cluster, uint64_t incarnation)
{
    const struct durability *durability = &cluster->group->durability;
    if (incarnation == cluster->incarnation) return true;
    return incarnation != 0 && incarnation >= durability->first && incarnation <= durability->last;
}

bool group_note_clean_stop(struct cluster *cluster)
{
    const struct durability *durability = &cluster->group->durability;
    if (in_sync_copies(cluster) == 0 || !durability->is_checked) return false;
    if (!cluster->facts.has_synced) return false; /* it may have given up what it acknowledged */
    write_record(cluster, own_position(cluster));
    return true;
}

/* --- nodes.conf --- */

void group_write_durable(const struct cluster *cluster, struct buffer *into)
{
    const struct durable_record *record = &cluster->group->durability.record;
    if (record->last == 0) return;
    buffer_printf(into, "%llu:%llu:%llu:%llu", (unsigned long long)record->first,
                  (unsigned long long)record->last, (unsigned long long)record->floor.epoch,
                  (unsigned long long)record->floor.offset);
    if (!record->needs_aof) return;
    buffer_printf(into, ":%llu:%llu", (unsigned long long)record->synced.epoch,
                  (unsigned long long)record->synced.offset);
}

static bool take_position(struct bytes *text, struct shard_position *position)
{
    return number_parse_unsigned(conf_take_field(text, ':'), &position->epoch) &&
           number_parse_unsigned(conf_take_field(text, ':'), &position->offset);
}

bool group_read_durable(struct cluster *cluster, struct bytes text)
{
    struct durable_record record = { 0 };
    bool is_valid = number_parse_unsigned(conf_take_field(&text, ':'), &record.first) &&
                    number_parse_unsigned(conf_take_field(&text, ':'), &record.last) &&
                    take_position(&text, &record.floor) && record.first != 0 &&
                    record.first <= record.last;
    record.needs_aof = text.size > 0;
    if (record.needs_aof) is_valid &= take_position(&text, &record.synced) && text.size == 0;
    if (is_valid) cluster->group->durability.record = record;
    return is_valid;
}
