/* Counting days, and one table of the directives for both printing and parsing. */
#include "search/aggregate/calendar.h"

#include "base/number.h"
#include "search/arguments.h"
#include <math.h>

#define DAY_SECONDS 86400
#define YEAR_END    10000
/* The days from the year 0 to 1970. The first of them was a Saturday. */
#define EPOCH_DAYS    719528
#define FIRST_WEEKDAY 6

static int64_t days_before_year(int64_t year)
{
    return 365 * year + (year + 3) / 4 - (year + 99) / 100 + (year + 399) / 400;
}

/* The month 13 gives the days of the whole year. */
static int days_before_month(int year, int month)
{
    static const int days[] = { 0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365 };
    bool is_leap = days_before_year(year + 1) - days_before_year(year) == 366;
    return days[month - 1] + (is_leap && month > 2);
}

bool calendar_split(double seconds, struct calendar_time *time)
{
    double since_zero = floor(seconds) + (double)EPOCH_DAYS * DAY_SECONDS;
    if (!(since_zero >= 0 && since_zero < (double)days_before_year(YEAR_END) * DAY_SECONDS))
        return false;
    int64_t days = (int64_t)since_zero / DAY_SECONDS;
    int rest = (int)((int64_t)since_zero % DAY_SECONDS), year = (int)(days / 365), month = 12;
    while (days_before_year(year) > days) year--;
    int day = (int)(days - days_before_year(year));
    while (days_before_month(year, month) > day) month--;
    *time = (struct calendar_time){ .year = year,
                                    .month = month,
                                    .day = day - days_before_month(year, month) + 1,
                                    .hour = rest / 3600,
                                    .minute = rest / 60 % 60,
                                    .second = rest % 60,
                                    .day_of_week = (int)((days + FIRST_WEEKDAY) % 7),
                                    .day_of_year = day + 1 };
    return true;
}

int64_t calendar_join(const struct calendar_time *time)
{
    int64_t days = days_before_year(time->year) + days_before_month(time->year, time->month) +
                   time->day - 1 - EPOCH_DAYS;
    return ((days * 24 + time->hour) * 60 + time->minute) * 60 + time->second;
}

/* ---- Directives ---- */

static const char *const month_names[] = { "January",   "February", "March",    "April",
                                           "May",       "June",     "July",     "August",
                                           "September", "October",  "November", "December" };
static const char *const day_names[] = { "Sunday",   "Monday", "Tuesday", "Wednesday",
                                         "Thursday", "Friday", "Saturday" };
static const char *const half_names[] = { "AM", "PM" };

/* A directive stands for another format, or for a number. That may be shown by a name, which is
 * then cut to the width, if there is one. */
struct time_directive {
    char letter;
    int width, min, max;
    const char *const *names;
    const char *format;
};

/* clang-format off */
static const struct time_directive directives[] = {
    { 'Y', 4, 0, .max = 9999 }, { 'y', 2, 0, .max = 99 }, { 'm', 2, 1, .max = 12 },
    { 'd', 2, 1, .max = 31 },   { 'e', 2, 1, .max = 31 }, { 'j', 3, 1, .max = 366 },
    { 'H', 2, 0, .max = 23 },   { 'I', 2, 1, .max = 12 }, { 'M', 2, 0, .max = 59 },
    { 'S', 2, 0, .max = 60 },   { 'u', 1, 1, .max = 7 },  { 'w', 1, 0, .max = 6 },
    { 'U', 2, 0, .max = 53 },   { 'W', 2, 0, .max = 53 }, { 'V', 2, 1, .max = 53 },
    { 'G', 4, 0, .max = 9999 },
    { 'b', 3, 1, 12, .names = month_names }, { 'B', 0, 1, 12, .names = month_names },
    { 'a', 3, 0, 6, .names = day_names },    { 'A', 0, 0, 6, .names = day_names },
    { 'p', 0, 0, 1, .names = half_names },
    { 'F', .format = "%Y-%m-%d" }, { 'D', .format = "%m/%d/%y" }, { 'T', .format = "%H:%M:%S" },
    { 'R', .format = "%H:%M" },    { 'z', .format = "+0000" },    { 'Z', .format = "UTC" },
};
/* clang-format on */

/* Takes the next directive or literal byte from the format. NULL: `literal` is set. */
static const struct time_directive *take_directive(struct workspace *space, struct bytes *format,
                                                   char *literal)
{
    struct bytes taken = bytes_of(format->data, *format->data == '%' ? MIN(format->size, 2u) : 1);
    *format = bytes_from(*format, taken.size);
    *literal = taken.data[0];
    if (*literal != '%' || bytes_equal(taken, BYTES("%%"))) return NULL;
    for (size_t i = 0; taken.size == 2 && i < COUNT_OF(directives); i++)
        if (directives[i].letter == taken.data[1]) return &directives[i];
    workspace_fail(space, "Unknown directive `%s` in the format of a time",
                   search_shown(taken).text);
    return NULL;
}

static struct bytes name_of(const struct time_directive *directive, int number, int width)
{
    struct bytes name = bytes_text(directive->names[number - directive->min]);
    return bytes_of(name.data, width > 0 ? MIN(name.size, (size_t)width) : name.size);
}

/* ---- Printing ---- */

/* A week of ISO 8601 belongs to the year that has its Thursday. */
static struct calendar_time thursday_of(const struct calendar_time *time)
{
    struct calendar_time thursday = *time;
    int64_t days_ahead = 3 - (time->day_of_week + 6) % 7;
    calendar_split((double)(calendar_join(time) + days_ahead * DAY_SECONDS), &thursday);
    return thursday;
}

static int number_of(const struct calendar_time *time, char letter)
{
    switch (letter) {
    case 'Y': return time->year;
    case 'y': return time->year % 100;
    case 'd':
    case 'e': return time->day;
    case 'j': return time->day_of_year;
    case 'H': return time->hour;
    case 'I': return (time->hour + 11) % 12 + 1;
    case 'p': return time->hour / 12;
    case 'M': return time->minute;
    case 'S': return time->second;
    case 'u': return (time->day_of_week + 6) % 7 + 1;
    case 'w':
    case 'a':
    case 'A': return time->day_of_week;
    case 'U': return (time->day_of_year + 6 - time->day_of_week) / 7;
    case 'W': return (time->day_of_year + 6 - (time->day_of_week + 6) % 7) / 7;
    case 'V': return (thursday_of(time).day_of_year + 6) / 7;
    case 'G': return thursday_of(time).year;
    default: return time->month;
    }
}

void calendar_print(struct workspace *space, const struct calendar_time *time, struct bytes format,
                    struct buffer *into)
{
    while (format.size > 0 && workspace_spend(space, 0)) {
        char literal, digits[NUMBER_TEXT_MAX];
        const struct time_directive *directive = take_directive(space, &format, &literal);
        if (directive == NULL) {
            workspace_append(space, into, bytes_of(&literal, 1));
        } else if (directive->format != NULL) {
            calendar_print(space, time, bytes_text(directive->format), into);
        } else if (directive->names != NULL) {
            int number = number_of(time, directive->letter);
            workspace_append(space, into, name_of(directive, number, directive->width));
        } else {
            size_t size = number_print(number_of(time, directive->letter), digits);
            for (size_t i = size; i < (size_t)directive->width; i++)
                workspace_append(space, into, directive->letter == 'e' ? BYTES(" ") : BYTES("0"));
            workspace_append(space, into, bytes_of(digits, size));
        }
    }
}

/* ---- Parsing ---- */

struct time_reading {
    struct workspace *space;
    struct bytes rest;
    struct calendar_time time;
    int zone_minutes; /* east of Greenwich */
    bool is_afternoon;
};

static bool take_text(struct time_reading *reading, struct bytes text)
{
    if (reading->rest.size < text.size) return false;
    if (!bytes_equal_nocase(bytes_of(reading->rest.data, text.size), text)) return false;
    reading->rest = bytes_from(reading->rest, text.size);
    return true;
}

static bool take_digits(struct time_reading *reading, int width, int *number)
{
    int count = 0;
    for (*number = 0; count < width && reading->rest.size > 0; count++) {
        char digit = reading->rest.data[0];
        if (digit < '0' || digit > '9') break;
        *number = *number * 10 + (digit - '0');
        reading->rest = bytes_from(reading->rest, 1);
    }
    return count > 0;
}

static bool take_number(struct time_reading *reading, const struct time_directive *directive,
                        int *number)
{
    if (directive->names == NULL) {
        take_text(reading, BYTES(" "));
        return take_digits(reading, directive->width, number) && *number >= directive->min &&
               *number <= directive->max;
    }
    for (*number = directive->min; *number <= directive->max; ++*number)
        if (take_text(reading, name_of(directive, *number, 0)) ||
            take_text(reading, name_of(directive, *number, 3)))
            return true;
    return false;
}

/* A zone is Z, or a sign and hours, which minutes may follow. */
static bool take_zone(struct time_reading *reading)
{
    if (take_text(reading, BYTES("Z"))) return true;
    int sign = take_text(reading, BYTES("-")) ? -1 : take_text(reading, BYTES("+"));
    int hours, minutes;
    if (sign == 0 || !take_digits(reading, 2, &hours)) return false;
    take_text(reading, BYTES(":"));
    take_digits(reading, 2, &minutes);
    reading->zone_minutes = sign * (hours * 60 + minutes);
    return true;
}

/* The day of the week is read and not checked. A week would need a day to mean anything. */
static bool set_number(struct time_reading *reading, char letter, int number)
{
    struct calendar_time *time = &reading->time;
    if (strchr("UWVG", letter) != NULL)
        return workspace_fail(reading->space, "parsetime does not take %%%c", letter);
    if (strchr("mbB", letter) != NULL) time->month = number;
    if (letter == 'Y') time->year = number;
    if (letter == 'y') time->year = number + (number < 69 ? 2000 : 1900);
    if (letter == 'd' || letter == 'e') time->day = number;
    if (letter == 'j') time->day_of_year = number;
    if (letter == 'H') time->hour = number;
    if (letter == 'I') time->hour = number % 12;
    if (letter == 'p') reading->is_afternoon = number;
    if (letter == 'M') time->minute = number;
    if (letter == 'S') time->second = number;
    return true;
}

static bool take_format(struct time_reading *reading, struct bytes format)
{
    bool is_read = true;
    while (is_read && format.size > 0) {
        char literal;
        int number;
        const struct time_directive *directive = take_directive(reading->space, &format, &literal);
        if (directive == NULL)
            is_read = take_text(reading, bytes_of(&literal, 1));
        else if (directive->letter == 'z')
            is_read = take_zone(reading);
        else if (directive->format != NULL)
            is_read = take_format(reading, bytes_text(directive->format));
        else
            is_read = take_number(reading, directive, &number) &&
                      set_number(reading, directive->letter, number);
        is_read &= workspace_spend(reading->space, 0);
    }
    return is_read;
}

/* As with strptime, the text may go on behind the format. */
bool calendar_parse(struct workspace *space, struct bytes text, struct bytes format,
                    int64_t *seconds)
{
    struct time_reading reading = { space, text, .time = { .year = 1970, .month = 1, .day = 1 } };
    if (!take_format(&reading, format)) return false;
    struct calendar_time *time = &reading.time;
    if (reading.is_afternoon && time->hour < 12) time->hour += 12;
    if (time->day_of_year > 0) {
        time->month = 1;
        time->day = time->day_of_year;
    }
    *seconds = calendar_join(time) - (int64_t)reading.zone_minutes * 60;
    return true;
}
