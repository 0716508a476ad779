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
    uint64_t key_count;              /* in its slots, expired or not */
    bool has_checksum;               /* the file's own */
    bool has_excess;                 /* bytes follow the end of the snapshot */
    char first_excess;
    bool is_of_restore;         /* it was taken while a restore was loading */
    uint64_t key_offset;        /* where the value at hand begins */
    struct buffer large_values; /* such offsets, as uint64_t: one for a megabyte at most */
    size_t large_values_passed; /* bytes of that, while decoding */
    struct unsupported_keys *unsupported; /* owned; NULL if it has none */
};

struct snapshot_survey {
    struct keyspace *keyspace; /* owned; stays empty */
    time_ms wall_ms;
    bool skips_unsupported; /* keys of types that Eir lacks are no error; set it before feeding */
    bool is_relaxed;        /* nor is a later version of the format; likewise */
    int later_version;      /* of any part; 0: none */
    struct part_survey *parts; /* owned; one for each part of the manifest */
    size_t part_count;
    uint64_t key_count, expired_count; /* the first includes the second */
    uint64_t stray_count;              /* keys in a part that does not name their slot */
    bool has_documents;
    uint64_t last_database;
    struct database_set pinned, ordinary; /* the databases with keys, as far as a set has room */
    /* Estimated memory of each slot's keys. It lacks the overhead of elements, so it is low. */
    uint64_t slot_bytes[SLOT_COUNT];
    struct buffer *libraries; /* owned; the code of each, the first one of its name */
    size_t library_count, library_bytes;
    size_t conflict_count; /* libraries left out for another of their name */
    char why[320];         /* after an error; empty before */
    /* NULL, or also told of all that is counted. */
    void (*observe)(void *context, size_t part_index, const struct snapshot_sighting *sighting);
    void *observer;
};

/* The manifest must outlive the survey. */
struct snapshot_survey *survey_create(const struct backup_manifest *manifest, time_ms wall_ms);
void survey_destroy(struct snapshot_survey *survey); /* NULL is allowed */
/* The next bytes of a snapshot part, and its end. False: `why` says what is wrong with it. */
bool survey_feed(struct snapshot_survey *survey, size_t part_index, struct bytes bytes);
bool survey_end(struct snapshot_survey *survey, size_t part_index);
/* After its end: feeding the part again decodes its values as a server would, and counts nothing.
 * Those of more than a megabyte are left out if a checksum vouches for them. */
void survey_begin_decoding(struct snapshot_survey *survey, size_t part_index);

/* From the first line of its code; empty if that has none. */
struct bytes survey_library_name(struct bytes code);

#endif
