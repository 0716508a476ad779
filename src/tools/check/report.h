/* What eir-check tells about a file: as valkey-check-rdb tells it, or as JSON at the end. */
#ifndef EIR_TOOLS_CHECK_REPORT_H
#define EIR_TOOLS_CHECK_REPORT_H

#include "persist/snapshot.h"
#include "tools/check/stats.h"

struct check_report {
    bool is_json;       /* nothing is said before the end */
    bool needs_relaxed; /* rdb-version-check, to be loaded */
    time_ms wall_ms;
    struct check_stats *stats; /* borrowed; NULL: nobody wants any */
    uint64_t keys;
    uint64_t whole_keys; /* with their values */
    uint64_t valid_size; /* the snapshot could end here */
    uint64_t expiring;
    uint64_t expired;
    uint64_t libraries;
    uint64_t obstacles;
    char obstacle[SNAPSHOT_REASON_SIZE]; /* the first */
};

/* A snapshot_visit; the context is the report. */
void check_report_visit(void *context, const struct snapshot_sighting *sighting);
/* The verdict, once the reader has come to its end or failed with `err`. */
void check_report_end(const struct check_report *report, const char *name,
                      const struct snapshot_reader *reader, enum err err);

#endif
