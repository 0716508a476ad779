/* The report of eir-check on a snapshot: valkey-check-rdb's lines, or one JSON object at the
 * end. */
#ifndef EIR_TOOLS_CHECK_REPORT_H
#define EIR_TOOLS_CHECK_REPORT_H

#include "persist/snapshot.h"
#include "tools/check/stats.h"
#include "tools/check/support.h"
#include "tools/common/duplicates.h"

struct check_report {
    bool is_json; /* the report is JSON, printed only when the check ends */
    time_ms wall_ms;
    struct check_stats *stats;     /* borrowed; the statistics of the keys; NULL without --stats */
    struct check_support *support; /* borrowed; collects the data that Eir does not support */
    struct duplicates *duplicates; /* borrowed; NULL: duplicate keys are not looked for */
    uint64_t duplicate_count; /* the number of duplicate keys; set before the result is printed */
    uint32_t db;
    uint64_t keys;
    uint64_t whole_keys; /* keys whose values were read completely */
    uint64_t valid_size; /* the last offset at which a repair could truncate the snapshot */
    uint64_t expiring;
    uint64_t expired;
    uint64_t libraries;
};

/* A snapshot_visit callback that adds what the snapshot reader has seen to the report in
 * `context`. */
void check_report_visit(void *context, const struct snapshot_sighting *sighting);
/* Prints the result, after the reader has finished or failed with `err`. */
void check_report_end(const struct check_report *report, const char *name,
                      const struct snapshot_reader *reader, enum err err);

#endif
