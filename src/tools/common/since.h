/* The start of a period as people type it: an age, or a date with or without a time. */
#ifndef EIR_TOOLS_COMMON_SINCE_H
#define EIR_TOOLS_COMMON_SINCE_H

#include "base/bytes.h"
#include "base/units.h"

struct since {
    time_ms wall_ms;
    bool is_local; /* the date has no time zone, and `wall_ms` treats it as UTC */
};

/* Reads an age before `wall_ms`, such as "90s", "15m", "1h30m" or "2d", or a date such as
 * "2026-03-01". A date may go on with "T16:50" or " 16:50", then ":07", ".250", and "Z" or
 * "+01:00". Returns false for anything else. */
bool since_read(struct bytes text, time_ms wall_ms, struct since *since);

#endif
