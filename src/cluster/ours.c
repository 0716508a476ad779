/* What is ours on the `vars` line of nodes.conf.
 *
 *   eir-cluster-id  16 hex digits: the cluster that this node was formed into or adopted
 *   eir-lock        the set that this node has locked or was formed into (agreement.c)
 *   eir-refused     sets that it will never lock
 *   eir-membership  "joined" a cluster without a lock, or "removed" from one (formation.c)
 *   eir-lineage     the data that its slots are made of (lineage.c)
 *   eir-data-epoch  the epoch of those data
 *   eir-boot        the boot of the machine, unless the node has stopped cleanly
 *   eir-shard-files "yes": another node of its shard keeps data files (group/copies.c)
 *   eir-votes       votes whose candidates may still win (vote.c)
 *   eir-transfer    slots whose change of owner is in doubt (transfer.c)
 *   eir-secret      "required": a restart must not open the bus to everybody
 *   eir-promise-ms  no promise of this node lasts longer (promise.c)
 *   eir-self-formed "yes": the cluster formed itself, so consensus is wanted (group/record.c)
 *   eir-store       this node's store id, and the last group that it has answered
 *   eir-group       its present or last group
 *   eir-rescue      its vote for a rescue of that group
 *   eir-durable     processes whose acknowledged writes the files hold (group/durability.c)
 *   eir-tenures     what it last knew of each primary, and whether it runs (group/tenure_watch.c)
 *   eir-ages        the nodes that have missed writes of their shard
 *   eir-loading     "yes": it loads its files (group/crashed_load.c)
 *   eir-sync        cluster-sync-copies and cluster-sync-default (group/sync_settings.c)
 *   eir-pair        the cluster's role as an active or a standby cluster (group/pair_record.c)
 *   eir-losses      records of losses of data (gossip/losses.c)
 *   eir-farewells   nodes that were forgotten for good, or asked back (gossip/tombstones.c) */
#include "cluster/group/pair_record.h"
#include "cluster/ours.h"
#include "cluster/group/group.h"
#include "cluster/state/rules.h"
#include "cluster/group/sync_settings.h"

static void write_id(const struct cluster *cluster, struct buffer *into)
{
    if (cluster->cluster_id == 0) return;
    buffer_printf(into, "%016llx", (unsigned long long)cluster->cluster_id);
}

static bool read_id(struct cluster *cluster, struct bytes text)
{
    uint64_t id = 0;
    for (size_t i = 0; i < text.size; i++) {
        char digit = text.data[i];
        bool is_digit = digit >= '0' && digit <= '9';
        if (!is_digit && (digit < 'a' || digit > 'f')) return false;
        id = id << 4 | (uint64_t)(is_digit ? digit - '0' : digit - 'a' + 10);
    }
    cluster->cluster_id = id;
    return text.size == 16 && id != 0;
}

static void write_secret(const struct cluster *cluster, struct buffer *into)
{
    if (cluster->options.requires_secret) buffer_append_text(into, "required");
}

static bool read_secret(struct cluster *cluster, struct bytes text)
{
    cluster->required_secret = true;
    return bytes_equal(text, BYTES("required"));
}

static const struct field {
    const char *name;
    void (*write)(const struct cluster *cluster, struct buffer *into);
    bool (*read)(struct cluster *cluster, struct bytes text);
} fields[] = {
    { "eir-cluster-id", write_id, read_id },
    { "eir-lock", formation_write_lock, formation_read_lock },
    { "eir-refused", formation_write_refused, formation_read_refused },
    { "eir-membership", formation_write_membership, formation_read_membership },
    { "eir-lineage", lineage_write_record, lineage_read_record },
    { "eir-data-epoch", lineage_write_epoch, lineage_read_epoch },
    { "eir-boot", lineage_write_boot, lineage_read_boot },
    { "eir-shard-files", lineage_write_files, lineage_read_files },
    { "eir-votes", vote_write_casts, vote_read_casts },
    { "eir-transfer", transfer_write_record, transfer_read_record },
    { "eir-secret", write_secret, read_secret },
    { "eir-promise-ms", promises_write_record, promises_read_record },
    { "eir-self-formed", group_write_origin, group_read_origin },
    { "eir-store", group_write_store, group_read_store },
    { "eir-group", group_write_record, group_read_record },
    { "eir-rescue", group_write_rescue, group_read_rescue },
    { "eir-durable", group_write_durable, group_read_durable },
    { "eir-tenures", group_write_tenures, group_read_tenures },
    { "eir-ages", group_write_ages, group_read_ages },
    { "eir-loading", group_write_loading, group_read_loading },
    { "eir-sync", sync_settings_write, sync_settings_read },
    { "eir-pair", pair_record_write, pair_record_read },
    { "eir-losses", losses_write, losses_read },
    { "eir-farewells", tombstone_write, tombstone_read },
};

void ours_write(const struct cluster *cluster, struct buffer *into)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    struct buffer value;
    buffer_init(&value);
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        buffer_clear(&value);
        fields[i].write(cluster, &value);
        if (value.size == 0) continue;
        buffer_printf(into, " %s ", fields[i].name);
        buffer_append(into, buffer_bytes(&value));
    }
    buffer_fini(&value);
}

bool ours_read(struct cluster *cluster, struct bytes name, struct bytes value)
{
    ensure(cluster->magic == CLUSTER_MAGIC);
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        if (bytes_equal(name, bytes_text(fields[i].name))) return fields[i].read(cluster, value);
    }
    return true;
}
