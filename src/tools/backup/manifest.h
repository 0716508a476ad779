/* The manifest of a backup: which files it has, and what each holds. It is written last, so a
 * backup that has one is complete.
 *
 * It is text, one fact a line. Lines of unknown kinds are skipped, so that later releases can add
 * some. The last line has the CRC-64 of all lines before it.
 *
 *     eir-backup 1
 *     created-ms 1767225600000
 *     tool-version VERSION
 *     cluster-id ID                       absent if the cluster has none
 *     cut yes                             or "cut no REASON"
 *     node ID                             each node of the cluster
 *     library NAME                        each function library
 *     part snapshot NAME SIZE CRC32C      or "part nodes", "part users"; then, of a snapshot:
 *     source ID VERSION
 *     slots 0-5460 7000-7000
 *     importing 6000-6000                 only if the node was importing slots
 *     database 0 KEYS
 *     memory BYTES
 *     end CRC64
 *
 * The header of a stream (stream.h) has the same format, with 0 for each size and checksum. */
#ifndef EIR_TOOLS_BACKUP_MANIFEST_H
#define EIR_TOOLS_BACKUP_MANIFEST_H

#include "base/err.h"
#include "tools/client/members.h"

#define BACKUP_MANIFEST_NAME "backup.manifest"
#define BACKUP_NODES_NAME    "nodes.json"
#define BACKUP_USERS_NAME    "users.acl"
#define BACKUP_STAGING_NAME  ".partial" /* the sub-directory in which the next backup is written */
/* The length of the name of a dated backup directory, such as 20260101T030000.000Z. */
#define BACKUP_DATE_SIZE 20

#define BACKUP_MANIFEST_SIZE_MAX (8 * MIB)
/* The most RDB files in one backup. The manifest's entry for each takes 4.5 KB of memory. */
#define BACKUP_PARTS_MAX 4096
/* The size limit of one RDB file of a backup. It is low enough that sums of sizes and counts cannot
 * overflow. */
#define BACKUP_PART_SIZE_MAX ((uint64_t)1 << 50)
#define BACKUP_NAME_MAX      256
#define BACKUP_WORD_MAX      32
#define BACKUP_REASON_MAX    400

enum backup_part_kind {
    BACKUP_PART_SNAPSHOT, /* an RDB file of one primary */
    BACKUP_PART_NODES,    /* nodes.json, which lists the cluster's nodes */
    BACKUP_PART_USERS,    /* the backup's users, as an ACL file */
};

struct backup_database {
    uint32_t number;
    uint64_t key_count;
};

struct backup_part {
    enum backup_part_kind kind;
    /* The file's name. It satisfies backup_name_is_valid, and is unique in the manifest. */
    char name[BACKUP_NAME_MAX];
    uint64_t size;
    uint64_t checksum; /* the checksum of the file's content, as by backup_checksum(0, content) */

    /* The remaining fields are set only if this file of the backup is a snapshot. */
    char node_id[MEMBER_ID_SIZE + 1];
    char server_version[BACKUP_WORD_MAX];
    /* The slots that this snapshot covers. No two snapshots of a backup share a slot, but the file
     * may hold keys of other slots too. */
    struct slot_bitmap slots;
    /* The slots that the node was still importing, with keys already moved to it. No two snapshots
     * of a backup list the same slot here. */
    struct slot_bitmap importing;
    /* The number of keys in each database, as the server reported it, including expired keys that
     * were not yet deleted. Unless the backup captured all shards at one moment, the counts are
     * from a moment before the snapshot. */
    struct backup_database *databases; /* owned; the databases that have keys, in ascending order */
    size_t database_count;
    uint64_t memory_bytes; /* the memory that the data took on the source node */
};

/* The manifest that describes a backup. A zeroed struct is an empty manifest. */
struct backup_manifest {
    time_ms created_ms; /* when the backup was made, in Unix time */
    char tool_version[BACKUP_WORD_MAX];
    char cluster_id[MEMBER_ID_SIZE + 1]; /* empty if the cluster has no id */
    bool has_cut;
    /* Why the backup has no cut (one point in time for all shards), in printable ASCII. */
    char no_cut_reason[BACKUP_REASON_MAX];
    struct buffer node_ids;    /* the ids of the cluster's nodes, MEMBER_ID_SIZE bytes each */
    struct buffer libraries;   /* names of the function libraries, each followed by a newline */
    struct backup_part *parts; /* owned; the backup's RDB files */
    size_t part_count;
};

void backup_manifest_fini(struct backup_manifest *manifest);
/* Appends a zeroed entry for one file of the backup to the manifest. The returned pointer is valid
 * until the next call. */
struct backup_part *backup_manifest_add_part(struct backup_manifest *manifest,
                                             enum backup_part_kind kind);
/* Adds a database to a part. Returns false unless its number is above all that the part has. */
bool backup_part_add_database(struct backup_part *part, uint32_t number, uint64_t key_count);
/* Adds each slot of `wanted` that is not yet taken to both `taken` and `slots`. So a slot that two
 * primaries claim goes to the first. */
void backup_claim_slots(const struct slot_bitmap *wanted, struct slot_bitmap *taken,
                        struct slot_bitmap *slots);
/* Adds a function library's name to the manifest, unless it is listed already. Returns false if the
 * name is invalid. */
bool backup_manifest_add_library(struct backup_manifest *manifest, struct bytes name);

void backup_manifest_write(const struct backup_manifest *manifest, struct buffer *into);
/* Parses a manifest. Fails with ERR_TOO_LARGE, ERR_TRUNCATED, ERR_CHECKSUM, ERR_MALFORMED, or
 * ERR_UNSUPPORTED for a later format. After an error the manifest is empty. */
NODISCARD enum err backup_manifest_parse(struct bytes text, struct backup_manifest *manifest);
/* Appends a text file of a backup without what an editor or a copy may have given it: a byte-order
 * mark, other line ends, empty lines. Its last line ends with a newline. */
void backup_text_clean(struct bytes text, struct buffer *into);

/* Extends the checksum of a backup's part by more bytes. The first call passes 0. */
uint64_t backup_checksum(uint64_t checksum, struct bytes bytes);
/* A part's name has only letters, digits and "-_.:%", does not begin with a dot, and is not the
 * manifest's. So the part lies directly in the backup's directory. */
bool backup_name_is_valid(struct bytes name);
/* Does the name look like that of a primary's snapshot in a backup of a cluster? */
bool backup_name_is_of_shard(const char *name);
/* Is the name a date, as --cluster-keep gives to its sub-directories? */
bool backup_name_is_date(struct bytes name);
uint64_t backup_part_key_count(const struct backup_part *part);
uint64_t backup_manifest_key_count(const struct backup_manifest *manifest);
/* Whether two backups come from the same cluster. The cluster ids decide, if both backups have one.
 * Otherwise the backups must share most nodes, or the primaries of most slots; one common node is
 * not enough, since it may have been moved between clusters. */
bool backup_is_of_same_cluster(const struct backup_manifest *older,
                               const struct backup_manifest *newer);

#endif
