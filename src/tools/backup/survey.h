/* Checking the snapshots of a backup, and counting what they hold.
 *
 * Values are stepped over, so memory does not grow with them. A second reading can decode them. */
#ifndef EIR_TOOLS_BACKUP_SURVEY_H
#define EIR_TOOLS_BACKUP_SURVEY_H

#include "base/database_set.h"
#include "tools/backup/manifest.h"

struct snapshot_survey;
struct snapshot_sighting;

struct part_survey {
    struct snapshot_survey *survey;
    struct snapshot_reader *reader;  /* owned; NULL before the first byte and after the end */
    const struct backup_part *entry; /* borrowed */
    uint64_t key_count;              /* keys in the snapshot's own slots, expired or not */
    bool has_checksum;               /* the RDB file has a checksum of its own */
    bool has_excess;                 /* bytes follow the end of the snapshot */
    char first_excess;
    bool is_of_restore;         /* the snapshot was taken during a restore */
    uint64_t key_offset;        /* where the value at hand begins */
    struct buffer large_values; /* the offsets of values above 1 MB, as uint64_t */
    /* The byte position in `large_values` of the next large value that the reader will reach. */
    size_t large_values_passed;
    struct unsupported_keys *unsupported; /* owned; NULL if the snapshot has no such keys */
};

struct snapshot_survey {
    struct keyspace *keyspace; /* owned; the snapshot reader needs it, but stores no key in it */
    time_ms wall_ms;
    bool skips_unsupported; /* keys of types that Eir lacks are no error; set it before feeding */
    bool is_relaxed;        /* a later RDB version is no error; set it before feeding */
    int later_version;      /* a later RDB version that a part has; 0: none */
    struct part_survey *parts; /* owned; one for each part of the manifest */
    size_t part_count;
    uint64_t key_count, expired_count; /* `key_count` includes the expired keys */
    uint64_t stray_count;              /* keys in a part that does not name their slot */
    bool has_documents;
    uint64_t last_database;
    /* The pinned and the ordinary databases that have keys. Numbers from DATABASE_SET_LIMIT on are
     * left out. */
    struct database_set pinned, ordinary;
    /* Estimated memory of each slot's keys. It lacks the overhead of elements, so it is low. */
    uint64_t slot_bytes[SLOT_COUNT];
    struct buffer *libraries; /* owned; the code of the first library of each name */
    size_t library_count, library_bytes;
    size_t conflict_count; /* libraries left out because their name was taken */
    char why[320];         /* the error message; empty before an error */
    /* An optional callback, which sees everything that the survey counts. */
    void (*observe)(void *context, size_t part_index, const struct snapshot_sighting *sighting);
    void *observer;
};

/* Creates the state for checking a backup's snapshots and counting their contents. It borrows
 * `manifest` until survey_destroy. */
struct snapshot_survey *survey_create(const struct backup_manifest *manifest, time_ms wall_ms);
void survey_destroy(struct snapshot_survey *survey); /* NULL is allowed */
/* Feeds the survey the next bytes of a snapshot part. After false, `why` says what is wrong. */
bool survey_feed(struct snapshot_survey *survey, size_t part_index, struct bytes bytes);
bool survey_end(struct snapshot_survey *survey, size_t part_index);
/* Prepares a second reading of a part, which decodes its values as a server would, and counts
 * nothing. Values of more than a megabyte are left out if a checksum vouches for them. */
void survey_begin_decoding(struct snapshot_survey *survey, size_t part_index);

/* Returns a function library's name from the first line of its code, or nothing. */
struct bytes survey_library_name(struct bytes code);

#endif
