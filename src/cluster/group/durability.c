/* Whether this node's files hold what its earlier processes have acknowledged as members of an
 * in-sync set.
 *
 * An offset cannot tell: nobody remembers how far a dead process had acknowledged. So each process
 * vouches for its files in nodes.conf, while it syncs every write and when it stops cleanly:
 *
 *   eir-durable  FIRST:LAST:EPOCH:OFFSET
 *
 * If the next process loads at least that position, it has all that the processes with incarnations
 * from FIRST to LAST have acknowledged. LAST is the writer, so the record says nothing about
 * the processes that followed. */
#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/group/internal.h"

static struct shard_position own_position(const struct cluster *cluster)
{
    return (struct shard_position){ cluster->facts.epoch.config_epoch, cluster->facts.offset };
}

void durability_forget(struct cluster *cluster)
{
    cluster->group->durability = (struct durability){ .is_checked = true };
}

/* The first facts are those of the files. */
void durability_on_facts(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    const struct durable_record *record = &durability->record;
    if (durability->is_checked || cluster->facts.is_loading) return;
    durability->is_checked = true;
    if (record->last != 0) group_review_soon(cluster);
    /* A clock that has been set back would put this process among the earlier ones. */
    if (record->last == 0 || record->last >= cluster->incarnation) return;
    if (!position_exists(cluster) || !position_reaches(own_position(cluster), record->floor))
        return;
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

/* A process that cannot vouch removes the record, or the next one's range would span it. */
void durability_review(struct cluster *cluster)
{
    struct durability *durability = &cluster->group->durability;
    const struct durable_record *record = &durability->record;
    if (!durability->is_checked) return;
    if (!cluster->options.syncs_every_write) {
        durability->has_run_unsynced = true;
        if (record->last == 0) return;
        durability->record = (struct durable_record){ 0 };
    } else {
        if (record->last == cluster->incarnation) return;
        if (record->last == 0 && in_sync_copies(cluster) == 0) return;
        /* What was acknowledged before is safe only when the files have caught up with it. */
        write_record(cluster, durability->has_run_unsynced ? own_position(cluster)
                                                           : (struct shard_position){ 0 });
    }
    cluster_save_first(cluster);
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
    if (durability->record.last == cluster->incarnation) return false;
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
}

bool group_read_durable(struct cluster *cluster, struct bytes text)
{
    struct durable_record record;
    bool is_valid = number_parse_unsigned(conf_take_field(&text, ':'), &record.first) &&
                    number_parse_unsigned(conf_take_field(&text, ':'), &record.last) &&
                    number_parse_unsigned(conf_take_field(&text, ':'), &record.floor.epoch) &&
                    number_parse_unsigned(text, &record.floor.offset) && record.first != 0 &&
                    record.first <= record.last;
    if (is_valid) cluster->group->durability.record = record;
    return is_valid;
}
