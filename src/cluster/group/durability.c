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
    /* After a reboot, a partial write at the end of the AOF is accepted: a power cut tears only a
     * write that was not acknowledged. Without a reboot the cause is unknown, so data may be
     * missing. */
    bool is_same_boot = cluster->options.boot_id != 0 && !cluster->lineage.is_boot_unsaved;
    if (cluster->facts.lacks_aof || (cluster->facts.has_torn_aof && is_same_boot)) return false;
    /* Accept a lower offset in a later epoch, because a full sync from a later primary can lower
     * the offset. */
    return loaded.offset >= record->synced.offset || loaded.epoch > record->synced.epoch;
}

/* Just after loading, the node's position is that of its files. So this is when it is checked
 * against what the last process has recorded as durable in nodes.conf. */
void durability_on_facts(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    const struct durable_record *record = &durability->record;
    if (durability->is_checked || cluster->facts.is_loading) return;
    durability->is_checked = true;
    if (record->last != 0) group_review_soon(cluster);
    /* nodes.conf records which earlier processes left all their acknowledged writes on disk. Trust
     * that record only if their incarnations are below this process's, which may not hold after the
     * clock has been set back. */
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
        /* Writes that were acknowledged without an fsync are safe only once the files have reached
         * the current position. So after such writes, the eir-durable record in nodes.conf demands
         * that position of the files. */
        write_record(cluster, durability->has_run_unsynced ? own_position(cluster)
                                                           : (struct shard_position){ 0 });
        note_synced(cluster);
        durability->has_vouched = true;
    }
    cluster_save_first(cluster);
}

/* Whether nodes.conf may hold this process's record that its files have all writes that it
 * acknowledged. After a failed save, nodes.conf may still have a record that was removed in
 * memory. */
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
