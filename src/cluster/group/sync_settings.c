/* The record of the sync settings in nodes.conf:
 *
 *   eir-sync   GROUP:COPIES:yes|no */
#include "cluster/group/sync_settings.h"

#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/group/internal.h"

struct sync_settings cluster_sync_settings(const struct cluster *cluster)
{
    const struct sync_record *record = &cluster->group->sync_record;
    return (struct sync_settings){ record->copies, record->is_default };
}

bool cluster_owes_sync_settings(const struct cluster *cluster)
{
    return cluster->group->sync_record.group_number != cluster->group->number;
}

static bool exceeds(const struct sync_record *record, struct sync_settings limit)
{
    return record->copies > limit.copies || (record->is_default && !limit.is_default);
}

static bool is_set(const struct sync_record *record)
{
    return record->copies > 0 || record->is_default;
}

bool cluster_limit_sync_settings(struct cluster *cluster, struct sync_settings limit)
{
    struct sync_record *record = &cluster->group->sync_record;
    if (!exceeds(record, limit)) return false;
    record->copies = MIN(record->copies, limit.copies);
    record->is_default &= limit.is_default;
    return true;
}

void sync_settings_follow(struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct sync_record *record = &cluster->group->sync_record, old = *record;
    struct sync_settings now = { shared_sync_copies(&metadata->shared.items),
                                 shared_sync_default(&metadata->shared.items) };
    bool is_same_group = old.group_number == metadata->group.number;
    if (!is_same_group && exceeds(&old, now)) return;
    *record = (struct sync_record){ metadata->group.number, now.copies, now.is_default };
    if (old.copies != now.copies || old.is_default != now.is_default ||
        (!is_same_group && is_set(record)))
        cluster_save_first(cluster);
}

void sync_settings_write(const struct cluster *cluster, struct buffer *into)
{
    const struct sync_record *record = &cluster->group->sync_record;
    if (is_set(record))
        buffer_printf(into, "%llu:%u:%s", (unsigned long long)record->group_number, record->copies,
                      record->is_default ? "yes" : "no");
}

bool sync_settings_read(struct cluster *cluster, struct bytes text)
{
    uint64_t number, copies;
    if (!number_parse_unsigned(conf_take_field(&text, ':'), &number) ||
        !number_parse_unsigned(conf_take_field(&text, ':'), &copies) || copies > IN_SYNC_MAX)
        return false;
    bool is_default = bytes_equal(text, BYTES("yes"));
    cluster->group->sync_record = (struct sync_record){ number, (unsigned)copies, is_default };
    return is_default || bytes_equal(text, BYTES("no"));
}
