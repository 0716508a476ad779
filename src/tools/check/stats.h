/* Statistics on a snapshot's keys: their number and size, per type and database. */
#ifndef EIR_TOOLS_CHECK_STATS_H
#define EIR_TOOLS_CHECK_STATS_H

#include "persist/snapshot.h"
#include "tools/common/json.h"

struct check_stats;

struct check_stats *check_stats_create(void);
void check_stats_destroy(struct check_stats *stats); /* does nothing if `stats` is NULL */
/* Sets the database of the records that follow. */
void check_stats_select(struct check_stats *stats, uint64_t db);
void check_stats_record(struct check_stats *stats, const struct snapshot_record *record,
                        bool is_expired);

enum check_format {
    CHECK_TABLE,
    CHECK_INFO,
    CHECK_CSV,
};

/* Appends the statistics as valkey-check-rdb --stats prints them. */
void check_stats_print(const struct check_stats *stats, enum check_format format,
                       struct buffer *into);
/* Writes an array with an entry for each type that has keys. */
void check_stats_json(const struct check_stats *stats, struct json *json);

#endif
