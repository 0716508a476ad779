/* Reading an age or a date (since.h). */
#include "tools/common/since.h"

#define MINUTE_MS ((time_ms)60000)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)
/* The largest age in any unit: even this many days fit into 63 bits of milliseconds. */
#define AGE_MAX 999999999

struct time_reader {
    struct bytes left;
    bool has_failed;
};

static bool skip(struct time_reader *reader, char wanted)
{
    if (reader->left.size == 0 || reader->left.data[0] != wanted) return false;
    reader->left = bytes_from(reader->left, 1);
    return true;
}

static void expect(struct time_reader *reader, char wanted)
{
    if (!skip(reader, wanted)) reader->has_failed = true;
}

static size_t count_digits(struct bytes text)
{
    size_t count = 0;
    while (count < text.size && text.data[count] >= '0' && text.data[count] <= '9') count++;
    return count;
}

/* Reads a number of exactly `size` digits. The result is within the bounds even after a failure. */
static int64_t take_field(struct time_reader *reader, size_t size, int64_t min, int64_t max)
{
    int64_t value = -1;
    if (size > 0 && size <= 9 && count_digits(reader->left) == size) {
        value = 0;
        for (size_t i = 0; i < size; i++) value = value * 10 + (reader->left.data[i] - '0');
        reader->left = bytes_from(reader->left, size);
    }
    if (value >= min && value <= max) return value;
    reader->has_failed = true;
    return min;
}

static time_ms take_age(struct time_reader *reader, time_ms wall_ms)
{
    do {
        int64_t count = take_field(reader, count_digits(reader->left), 0, AGE_MAX);
        time_ms unit_ms = skip(reader, 'd')   ? DAY_MS
                          : skip(reader, 'h') ? HOUR_MS
                          : skip(reader, 'm') ? MINUTE_MS
                          : skip(reader, 's') ? 1000
                                              : 0;
        if (unit_ms == 0) reader->has_failed = true;
        wall_ms = MAX(wall_ms - count * unit_ms, 0);
    } while (!reader->has_failed && reader->left.size > 0);
    return wall_ms;
}

static int64_t leap_years_until(int64_t year)
{
    return year / 4 - year / 100 + year / 400;
}

static time_ms take_date(struct time_reader *reader)
{
    int64_t year = take_field(reader, 4, 1970, 9999);
    int64_t february = 28 + leap_years_until(year) - leap_years_until(year - 1);
    const int64_t lengths[] = { 31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
    expect(reader, '-');
    int64_t month = take_field(reader, 2, 1, 12);
    expect(reader, '-');
    int64_t days = take_field(reader, 2, 1, lengths[month - 1]) - 1;
    for (int64_t i = 0; i < month - 1; i++) days += lengths[i];
    days += 365 * (year - 1970) + leap_years_until(year - 1) - leap_years_until(1969);
    return days * DAY_MS;
}

static time_ms take_hours_and_minutes(struct time_reader *reader)
{
    time_ms hours_ms = take_field(reader, 2, 0, 23) * HOUR_MS;
    expect(reader, ':');
    return hours_ms + take_field(reader, 2, 0, 59) * MINUTE_MS;
}

/* Reads a time zone's offset: +01:00, or +0100 as `date +%z` prints it. */
static time_ms take_zone_offset(struct time_reader *reader)
{
    if (count_digits(reader->left) != 4) return take_hours_and_minutes(reader);
    int64_t digits = take_field(reader, 4, 0, 2359);
    if (digits % 100 > 59) reader->has_failed = true;
    return digits / 100 * HOUR_MS + digits % 100 * MINUTE_MS;
}

static struct since take_moment(struct time_reader *reader)
{
    struct since since = { .wall_ms = take_date(reader), .is_local = true };
    if (!skip(reader, 'T') && !skip(reader, ' ')) return since;
    since.wall_ms += take_hours_and_minutes(reader);
    if (skip(reader, ':')) {
        since.wall_ms += take_field(reader, 2, 0, 59) * 1000;
        if (skip(reader, '.')) since.wall_ms += take_field(reader, 3, 0, 999);
    }
    since.is_local = reader->left.size == 0;
    if (skip(reader, '+'))
        since.wall_ms -= take_zone_offset(reader);
    else if (skip(reader, '-'))
        since.wall_ms += take_zone_offset(reader);
    else
        (void)skip(reader, 'Z');
    return since;
}

bool since_read(struct bytes text, time_ms wall_ms, struct since *since)
{
    struct time_reader reader = { .left = text };
    if (bytes_index_of(text, '-') >= 0)
        *since = take_moment(&reader);
    else
        *since = (struct since){ .wall_ms = take_age(&reader, wall_ms) };
    return !reader.has_failed && reader.left.size == 0;
}
