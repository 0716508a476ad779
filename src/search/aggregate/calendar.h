/* Dates and times in UTC, by the Gregorian calendar, for the years 0 to 9999. The C library's
 * functions would depend on a node's locale and time zone, and shards must agree. */
#ifndef EIR_SEARCH_AGGREGATE_CALENDAR_H
#define EIR_SEARCH_AGGREGATE_CALENDAR_H

#include "search/aggregate/workspace.h"

/* Months and days count from 1, but the week begins with 0 for Sunday. */
struct calendar_time {
    int year, month, day, hour, minute, second;
    int day_of_week, day_of_year;
};

/* Takes seconds since 1970. False: the time is outside those years. */
bool calendar_split(double seconds, struct calendar_time *time);
/* It does not read the last two fields. */
int64_t calendar_join(const struct calendar_time *time);

/* These take the formats of strftime and strptime. An unknown directive fails the workspace. */
void calendar_print(struct workspace *space, const struct calendar_time *time, struct bytes format,
                    struct buffer *into);
/* False: the text does not have that format. */
bool calendar_parse(struct workspace *space, struct bytes text, struct bytes format,
                    int64_t *seconds);

#endif
