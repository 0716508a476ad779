/* Sentinel's records and messages, field by field as Valkey's Sentinel writes them (pure). */
#ifndef EIR_NODE_SENTINEL_RECORDS_H
#define EIR_NODE_SENTINEL_RECORDS_H

#include "node/sentinel/monitor.h"
#include "resp/reply.h"

/* The state that Sentinel's records show, and the client that they are written for. All pointers
 * are borrowed. */
struct record_context {
    const struct monitor *monitor;
    const char *name; /* the value of the option sentinel-name */
    const struct sentinel_reader *reader;
    time_ms now_ms;
};

/* Writes the primary's record. Call this only while monitor_primary names a primary. */
void records_write_primary(const struct record_context *context, struct resp_writer *writer);
/* Writes an array with the records of the replicas, or of the other Sentinels. */
void records_write_all(const struct record_context *context, enum sentinel_role role,
                       struct resp_writer *writer);
/* Prints the `master0` line of a Sentinel's INFO, or nothing if no primary is known yet. */
void records_print_summary(const struct record_context *context, struct buffer *into);

const char *records_channel_name(enum sentinel_channel channel);
void records_print_event(const struct record_context *context, const struct sentinel_event *event,
                         struct buffer *into);

#endif
