/* Checking the snapshots of a backup, and counting what they hold.
 *
 * Values are stepped over, so memory does not grow with them. A second reading can decode them. */
#ifndef EIR_TOOLS_BACKUP_SURVEY_H
#define EIR_TOOLS_BACKUP_SURVEY_H

#include "base/database_set.h"
#include "tools/backup/key_counts.h"
#include "tools/backup/manifest.h"

struct snapshot_survey;
struct snapshot_sighting;

struct part_survey {
    struct snapshot_survey *survey;
    /* Owned; the parser of this RDB file. NULL before the file's first byte and after its end. */
    struct snapshot_reader *reader;
    const struct backup_part *entry; /* borrowed; this snapshot's entry in the backup's manifest */
    uint64_t key_count; /* the number of keys, expired or not, in the slots the snapshot covers */
    uint32_t database;  /* of the keys that are being read */
    bool has_checksum;  /* the RDB file has a checksum of its own */
    bool has_excess;    /* bytes follow the end of the snapshot */
    char first_excess;
    bool is_of_restore;  /* the snapshot was taken during a restore */
    uint64_t key_offset; /* the offset in the snapshot at which the current key's value begins */
    struct buffer large_values; /* the offsets of values above 1 MB, as uint64_t */
    /* The byte position in `large_values` of the next large value that the reader will reach. */
    size_t large_values_passed;
    struct unsupported_keys *unsupported; /* owned; the keys that Eir cannot hold, or NULL */
};

struct snapshot_survey {
    struct keyspace *keyspace; /* owned; an empty keyspace that the snapshot reader requires */
    time_ms wall_ms;
    bool skips_unsupported; /* keys of types that Eir lacks are no error; set it before feeding */
    bool is_relaxed; /* accept RDB versions newer than Eir knows; set it before passing any data */
    int later_version; /* a backup file's RDB version, if newer than Eir knows; otherwise 0 */
    struct part_survey *parts; /* owned; the findings for each file in the backup's manifest */
    size_t part_count;
    uint64_t key_count, expired_count; /* `key_count` includes the expired keys */
    /* The number of keys found in an RDB file for which the manifest does not list their slot. */
    uint64_t stray_count;
    bool has_documents;
    bool has_filters[2]; /* Bloom filters of RedisBloom's kind, and of valkey-bloom's */
    uint64_t last_database;
    /* The pinned and the ordinary databases that have keys. Numbers from DATABASE_SET_LIMIT on are
     * left out. */
    struct database_set pinned, ordinary;
    struct key_counts counts; /* of the keys, expired or not */
    struct buffer *libraries; /* owned; the code of the function libraries, the first per name */
    size_t library_count, library_bytes;
    size_t conflict_count; /* libraries left out because their name was taken */
    /* The records of the search indexes (index_format/record.h), the first of each name. */
    struct buffer indexes;
    struct buffer index_names; /* a list of the same form, with index_record_describe of each */
    size_t index_count;
    char why[320]; /* the error message; empty before an error */
    /* An optional callback, called for each item of a snapshot that the survey counts. */
    void (*observe)(void *context, size_t part_index, const struct snapshot_sighting *sighting);
    void *observer;
};

/* Creates the state for checking a backup's snapshots and counting their contents. It borrows
 * `manifest` until survey_destroy. */
struct snapshot_survey *survey_create(const struct backup_manifest *manifest, time_ms wall_ms);
void survey_destroy(struct snapshot_survey *survey); /* does nothing if given NULL */
/* Feeds the survey the next bytes of a snapshot part. After false, `why` says what is wrong. */
bool survey_feed(struct snapshot_survey *survey, size_t part_index, struct bytes bytes);
/* After a failure in this part: whether its rest should still be fed, so that `why` can say if the
 * checksum is right. */
bool survey_wants_rest(const struct snapshot_survey *survey, size_t part_index);
bool survey_end(struct snapshot_survey *survey, size_t part_index);
/* Prepares a second pass over one snapshot of a backup. That pass decodes the values as a server
 * would, and adds nothing to the statistics. It skips values over a megabyte if a checksum covers
 * them. */
void survey_begin_decoding(struct snapshot_survey *survey, size_t part_index);

/* Returns a function library's name from the first line of its code, or nothing. */
struct bytes survey_library_name(struct bytes code);

#endif
