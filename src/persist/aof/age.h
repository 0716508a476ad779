/* Deciding which is newer, an AOF or the snapshot next to it. Only the files' contents are used,
 * because copying a file or restoring a volume changes its modification time. */
#ifndef EIR_PERSIST_AOF_AGE_H
#define EIR_PERSIST_AOF_AGE_H

#include "persist/aof/annotations.h"
#include "persist/snapshot.h"

/* How many former replication ids of an AOF are kept, to compare its age with a snapshot's. A few
 * suffice, because the ids are not needed once the AOF has a later timestamp than the snapshot. */
#define AOF_FORMER_IDS 8

/* What has been learned from an AOF's annotations and records so far. All zero means nothing. */
struct aof_summary {
    struct snapshot_lineage lineage;
    /* The data's former replication ids, each with the offset at which it ended; the latest
     * first. */
    struct snapshot_lineage former[AOF_FORMER_IDS];
    /* A lower bound of the data's replication offset, if the exact one is unknown because of a
     * SELECT that another server may have appended to the AOF; otherwise 0. */
    int64_t offset_min;
    /* What lineage.written_offset was at the last checksum, and at the one before. If the two
     * differ, the AOF ends with a batch of records whose replies may never have left. */
    int64_t checked_offset, acknowledged_offset;
    int64_t written_s; /* the latest timestamp in the AOF's annotations; 0: none */
    bool is_dated;     /* the AOF has no record written later than its latest timestamp */
    uint64_t commands;
    struct database_set pinned; /* the pinned databases of the server that wrote the last records */
    char heartbeat[AOF_HEARTBEAT_MAX]; /* the text of the last annotation #H, or empty */
};

void aof_summary_set_time(struct aof_summary *summary, int64_t wall_s);
void aof_summary_set_id(struct aof_summary *summary, const char *id);

enum aof_age {
    AOF_IS_NEWER,
    AOF_SNAPSHOT_DESCENDS, /* the snapshot has all data of the AOF, and later writes */
    /* It is unknown whether the AOF or the snapshot is newer. This includes a snapshot that was
     * written later but may have a different replication history. */
    AOF_AGE_UNKNOWN,
    /* The FITS_SHARD results mean that it is unknown whether the AOF or the snapshot is newer, so
     * the node's shard and role decide which is loaded. The file that is not loaded is kept. */
    AOF_FITS_SHARD,
    AOF_SNAPSHOT_FITS_SHARD,
};
/* Decides whether the AOF or the snapshot is newer. `created_s` (0: unknown) and `lineage` describe
 * the snapshot. On a tie the AOF is newer. */
enum aof_age aof_age_compare(const struct aof_summary *aof, int64_t created_s,
                             const struct snapshot_lineage *lineage);
/* Chooses between a cluster node's AOF and snapshot when aof_age_compare cannot. `shard_id` and
 * `is_replica` are from nodes.conf. */
enum aof_age aof_age_in_shard(const struct data_epoch *aof, const struct data_epoch *snapshot,
                              const char *shard_id, bool is_replica);

/* Returns a digest of the data, for when it is unknown whether the AOF or the snapshot is newer:
 * either may be loaded if both hold the same data. Equal keys and functions give equal digests in
 * any order and encoding. State that Valkey does not write to its AOF is left out. `about` supplies
 * the function libraries, the search indexes and the progress callback. */
uint64_t aof_data_digest(const struct keyspace *keyspace, const struct snapshot_options *about,
                         struct buffer *terms);
/* Whether every digest in `part` is also in `whole`; sorts both buffers. To fill such a buffer with
 * one digest per key and library, pass it to aof_data_digest as the optional `terms`. */
bool aof_digests_contain(struct buffer *whole, struct buffer *part);

#endif
