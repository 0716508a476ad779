/* What each function and operator computes.
 *
 * As in SQL, an argument without a value gives a result without one, so a document that lacks a
 * field does not end the aggregation. A text that should be a number and is none does end it. */
#include "search/aggregate/functions.h"

#include "search/aggregate/calendar.h"
#include "search/arguments.h"
#include "search/characters.h"
#include "types/geo.h"
#include <math.h>

struct function_call {
    const struct datum_function *function;
    const struct datum *arguments;
    size_t count;
    struct workspace *space; /* its unfinished text is empty */
};

/* The outcomes of a comparison. Two data are unordered if one of them lacks a value, or is NaN. */
enum { IS_LESS = 1, IS_EQUAL = 2, IS_GREATER = 4, IS_UNORDERED = 8 };

struct datum_function {
    const char *name;
    /* What each argument is converted to: n a number, t a text, s either, v nothing. Only v may
     * lack a value. The last letter stands for all further arguments too. */
    const char *types;
    size_t count_min, count_max;
    struct datum (*run)(const struct function_call *call);
    int variant; /* tells the rows apart that share a function */
    double (*math)(double number);
};

#define NO_VALUE ((struct datum){ 0 })

static struct datum finish_text(const struct function_call *call)
{
    return datum_text(workspace_keep(call->space, buffer_bytes(&call->space->unfinished)));
}

static void append(const struct function_call *call, struct bytes text)
{
    workspace_append(call->space, &call->space->unfinished, text);
}

static struct bytes text_of(struct datum datum, char digits[NUMBER_DOUBLE_MAX])
{
    return datum.kind == DATUM_NUMBER ? datum_print_number(datum, false, digits) : datum.bytes;
}

/* ---- Numbers and truth ---- */

static struct datum run_math(const struct function_call *call)
{
    return datum_number(call->function->math(call->arguments[0].number));
}

static struct datum run_abs(const struct function_call *call)
{
    struct datum number = call->arguments[0];
    if (!(number.number < 0)) return number;
    return datum_exact((struct numeric){ -number.number, -number.remainder });
}

/* A number with a remainder is whole. */
static struct datum run_rounding(const struct function_call *call)
{
    return call->arguments[0].remainder != 0 ? call->arguments[0] : run_math(call);
}

/* By squaring, so a large exponent takes few steps. False: the power overflows. */
static bool raise_integer(__int128 base, __int128 exponent, __int128 *power)
{
    for (*power = 1; exponent > 0; exponent /= 2) {
        if (exponent % 2 == 1 && __builtin_mul_overflow(*power, base, power)) return false;
        if (exponent > 1 && __builtin_mul_overflow(base, base, &base)) return false;
    }
    return true;
}

/* False: the result is no integer, or a far too large one. */
static bool compute_integer(char sign, __int128 a, __int128 b, __int128 *result)
{
    switch (sign) {
    case '+': *result = a + b; return true;
    case '-': *result = a - b; return true;
    case '*': return !__builtin_mul_overflow(a, b, result);
    case '^': return b >= 0 && raise_integer(a, b, result);
    default:
        if (b == 0) return false;
        *result = sign == '/' ? a / b : a % b;
        return sign == '%' || a % b == 0;
    }
}

static double compute_real(char sign, double a, double b)
{
    switch (sign) {
    case '+': return a + b;
    case '-': return a - b;
    case '*': return a * b;
    case '/': return a / b;
    case '%': return fmod(a, b);
    default: return pow(a, b);
    }
}

/* A sign before an operand has only that one argument. Doubles are faster, and are exact for
 * integers unless an operand or the result is large. */
static struct datum run_arithmetic(const struct function_call *call)
{
    struct numeric a = call->count == 2 ? datum_numeric(call->arguments[0]) : numeric_of_double(0);
    struct numeric b = datum_numeric(call->arguments[call->count - 1]);
    char sign = call->function->name[0];
    double real = compute_real(sign, a.real, b.real);
    bool is_large = fabs(a.real) >= 0x1p53 || fabs(b.real) >= 0x1p53 || fabs(real) >= 0x1p53;
    __int128 left, right, result = 0;
    if (is_large && numeric_to_integer(a, &left) && numeric_to_integer(b, &right) &&
        compute_integer(sign, left, right, &result))
        return datum_exact(numeric_of_integer(result));
    return datum_number(real);
}

static int outcome_of(int order)
{
    return order < 0 ? IS_LESS : order > 0 ? IS_GREATER : IS_EQUAL;
}

/* A text is compared with a number as a number. One that is none is not greater, nor less. */
static int compare(struct datum a, struct datum b)
{
    if (!datum_exists(a) || !datum_exists(b))
        return datum_exists(a) == datum_exists(b) ? IS_EQUAL : IS_UNORDERED;
    struct numeric x, y;
    if (a.kind != DATUM_NUMBER && b.kind != DATUM_NUMBER)
        return outcome_of(bytes_compare(a.bytes, b.bytes));
    if (!datum_to_number(a, &x) || !datum_to_number(b, &y) || isunordered(x.real, y.real))
        return IS_UNORDERED;
    return outcome_of(numeric_compare(x, y));
}

static struct datum run_comparison(const struct function_call *call)
{
    int outcome = compare(datum_first(call->arguments[0]), datum_first(call->arguments[1]));
    return datum_number((outcome & call->function->variant) != 0);
}

bool datum_is_true(struct datum datum)
{
    datum = datum_first(datum);
    return datum.kind == DATUM_NUMBER ? fabs(datum.number) > 0 : datum.bytes.size > 0;
}

static struct datum run_not(const struct function_call *call)
{
    return datum_number(!datum_is_true(call->arguments[0]));
}

static struct datum run_exists(const struct function_call *call)
{
    return datum_number(datum_exists(call->arguments[0]));
}

static struct datum run_case(const struct function_call *call)
{
    return call->arguments[datum_is_true(call->arguments[0]) ? 1 : 2];
}

/* The conversion of its argument is all that such a function does. */
static struct datum run_conversion(const struct function_call *call)
{
    return call->arguments[0];
}

/* ---- Texts ---- */

/* A character of two bytes may have three in the other case, and none grows by more. */
static struct datum run_change_case(const struct function_call *call)
{
    struct bytes text = call->arguments[0].bytes;
    struct buffer *into = &call->space->unfinished;
    if (workspace_reserve(call->space, into, 2 * text.size + 8) == NULL) return NO_VALUE;
    (call->function->variant ? characters_append_upper : characters_append_lower)(text, into);
    return finish_text(call);
}

static struct datum run_strlen(const struct function_call *call)
{
    return datum_number((double)call->arguments[0].bytes.size);
}

static struct datum run_startswith(const struct function_call *call)
{
    return datum_number(bytes_starts_with(call->arguments[0].bytes, call->arguments[1].bytes));
}

/* It counts the occurrences, also those that overlap. */
static struct datum run_contains(const struct function_call *call)
{
    struct bytes rest = call->arguments[0].bytes, sought = call->arguments[1].bytes;
    if (sought.size == 0) return datum_number((double)rest.size + 1);
    size_t count = 0;
    while (rest.size >= sought.size && workspace_spend(call->space, sought.size)) {
        const char *found = memmem(rest.data, rest.size, sought.data, sought.size);
        if (found == NULL) break;
        rest = bytes_from(rest, (size_t)(found - rest.data) + 1);
        count++;
    }
    return datum_number((double)count);
}

/* A negative offset counts from the end. A negative length leaves out so many bytes at the end.
 * fmax and fmin also turn NaN into a place within the text. */
static struct datum run_substr(const struct function_call *call)
{
    struct bytes text = call->arguments[0].bytes;
    double size = (double)text.size;
    double offset = trunc(call->arguments[1].number), length = trunc(call->arguments[2].number);
    offset = fmin(fmax(offset < 0 ? size + offset : offset, 0), size);
    /* Only for 0.6: it leaves out one byte less. */
    double rest = size - offset + call->space->has_older_member;
    length = fmin(fmax(length < 0 ? rest + length : length, 0), size - offset);
    if (length == 0) return datum_text(BYTES_EMPTY);
    return datum_text(bytes_of(text.data + (size_t)offset, (size_t)length));
}

static struct datum run_concat(const struct function_call *call)
{
    for (size_t i = 0; i < call->count; i++) append(call, call->arguments[i].bytes);
    return finish_text(call);
}

static struct datum run_format(const struct function_call *call)
{
    struct bytes format = call->arguments[0].bytes;
    size_t next = 1;
    for (size_t at = 0; at < format.size && workspace_spend(call->space, 0); at++) {
        struct bytes rest = bytes_from(format, at);
        char digits[NUMBER_DOUBLE_MAX];
        if (rest.data[0] != '%' || bytes_starts_with(rest, BYTES("%%"))) {
            append(call, bytes_of(rest.data, 1));
        } else if (!bytes_starts_with(rest, BYTES("%s"))) {
            workspace_fail(call->space, "Unknown format specifier: format takes %%s and %%%%");
        } else if (next == call->count) {
            workspace_fail(call->space, "Not enough arguments for format");
        } else {
            struct datum value = datum_first(call->arguments[next++]);
            append(call, datum_exists(value) ? text_of(value, digits) : BYTES("(null)"));
        }
        at += rest.data[0] == '%';
    }
    return finish_text(call);
}

/* The second argument has the separators, and the third what is stripped from each piece. */
static struct datum run_split(const struct function_call *call)
{
    bool is_separator[256] = { false }, is_stripped[256] = { false };
    struct bytes text = call->arguments[0].bytes;
    struct bytes separators = call->count > 1 ? call->arguments[1].bytes : BYTES(",");
    struct bytes stripped = call->count > 2 ? call->arguments[2].bytes : BYTES(" ");
    for (size_t i = 0; i < separators.size; i++) is_separator[(uint8_t)separators.data[i]] = true;
    for (size_t i = 0; i < stripped.size; i++) is_stripped[(uint8_t)stripped.data[i]] = true;
    for (size_t at = 0; at < text.size && workspace_spend(call->space, 0); at++) {
        size_t start = at;
        while (at < text.size && !is_separator[(uint8_t)text.data[at]]) at++;
        size_t end = at;
        while (start < end && is_stripped[(uint8_t)text.data[start]]) start++;
        while (start < end && is_stripped[(uint8_t)text.data[end - 1]]) end--;
        struct datum piece = datum_text(bytes_of(text.data + start, end - start));
        if (start < end) datum_write(call->space, piece, &call->space->unfinished);
    }
    return (struct datum){ .kind = DATUM_LIST, .bytes = finish_text(call).bytes };
}

/* ---- Times, in seconds since 1970 and in UTC ---- */

enum time_part { MONTH_START, YEAR, MONTH, DAY_OF_MONTH, DAY_OF_WEEK, DAY_OF_YEAR };

/* The variant is the unit, in seconds. */
static struct datum run_round_time(const struct function_call *call)
{
    double unit = call->function->variant;
    return datum_number(floor(call->arguments[0].number / unit) * unit);
}

static struct datum run_time_part(const struct function_call *call)
{
    struct calendar_time time;
    if (!calendar_split(call->arguments[0].number, &time)) return NO_VALUE;
    switch ((enum time_part)call->function->variant) {
    case MONTH_START:
        time = (struct calendar_time){ .year = time.year, .month = time.month, .day = 1 };
        return datum_number((double)calendar_join(&time));
    case YEAR: return datum_number(time.year);
    case MONTH: return datum_number(time.month - 1);
    case DAY_OF_MONTH: return datum_number(time.day);
    case DAY_OF_WEEK: return datum_number(time.day_of_week);
    default: return datum_number(time.day_of_year - 1);
    }
}

static struct datum run_timefmt(const struct function_call *call)
{
    struct calendar_time time;
    if (!calendar_split(call->arguments[0].number, &time)) return NO_VALUE;
    calendar_print(call->space, &time, call->count > 1 ? call->arguments[1].bytes : BYTES("%FT%TZ"),
                   &call->space->unfinished);
    return finish_text(call);
}

static struct datum run_parsetime(const struct function_call *call)
{
    int64_t seconds;
    if (!calendar_parse(call->space, call->arguments[0].bytes, call->arguments[1].bytes, &seconds))
        return NO_VALUE;
    return datum_number((double)seconds);
}

/* ---- Places ---- */

/* A point is one text, in which a comma or space follows the longitude, or else two numbers. */
static bool take_point(const struct function_call *call, size_t *at, struct geo_point *point)
{
    if (*at == call->count) return false;
    struct datum first = call->arguments[(*at)++];
    struct numeric x, y;
    if (datum_to_number(first, &x)) {
        if (*at == call->count || !datum_to_number(call->arguments[(*at)++], &y)) return false;
        *point = (struct geo_point){ .longitude = x.real, .latitude = y.real };
        return true;
    }
    ptrdiff_t end = bytes_index_of(first.bytes, ',');
    if (end < 0) end = bytes_index_of(first.bytes, ' ');
    if (end < 0) return false;
    struct bytes longitude = bytes_of(first.bytes.data, (size_t)end);
    struct bytes latitude = bytes_from(first.bytes, (size_t)end + 1);
    return number_parse_double(bytes_trim(longitude), &point->longitude) &&
           number_parse_double(bytes_trim(latitude), &point->latitude);
}

/* The result is in metres, and rounded to centimetres. */
static struct datum run_geodistance(const struct function_call *call)
{
    struct geo_point a, b;
    size_t at = 0;
    if (take_point(call, &at, &a) && take_point(call, &at, &b) && at == call->count)
        return datum_number(round(geo_distance(a, b) * 100) / 100);
    workspace_fail(call->space, "geodistance takes two points, each a longitude and a latitude");
    return NO_VALUE;
}

/* ---- The table ---- */

/* clang-format off */
static const struct datum_function functions[] = {
    { "+",           "n",   1, 2,        .run = run_arithmetic },
    { "-",           "n",   1, 2,        .run = run_arithmetic },
    { "*",           "n",   2, 2,        .run = run_arithmetic },
    { "/",           "n",   2, 2,        .run = run_arithmetic },
    { "%",           "n",   2, 2,        .run = run_arithmetic },
    { "^",           "n",   2, 2,        .run = run_arithmetic },
    { "==",          "v",   2, 2,        .run = run_comparison, .variant = IS_EQUAL },
    { "!=",          "v",   2, 2,        .run = run_comparison, .variant = ~IS_EQUAL },
    { "<",           "v",   2, 2,        .run = run_comparison, .variant = IS_LESS },
    { "<=",          "v",   2, 2,        .run = run_comparison, .variant = IS_LESS | IS_EQUAL },
    { ">",           "v",   2, 2,        .run = run_comparison, .variant = IS_GREATER },
    { ">=",          "v",   2, 2,        .run = run_comparison, .variant = IS_GREATER | IS_EQUAL },
    { "!",           "v",   1, 1,        .run = run_not },
    { "exists",      "v",   1, 1,        .run = run_exists },
    { "case",        "v",   3, 3,        .run = run_case },
    { "to_number",   "n",   1, 1,        .run = run_conversion },
    { "to_str",      "t",   1, 1,        .run = run_conversion },
    { "abs",         "n",   1, 1,        .run = run_abs },
    { "ceil",        "n",   1, 1,        .run = run_rounding, .math = ceil },
    { "floor",       "n",   1, 1,        .run = run_rounding, .math = floor },
    { "sqrt",        "n",   1, 1,        .run = run_math, .math = sqrt },
    { "exp",         "n",   1, 1,        .run = run_math, .math = exp },
    { "log",         "n",   1, 1,        .run = run_math, .math = log },
    { "log2",        "n",   1, 1,        .run = run_math, .math = log2 },
    { "lower",       "t",   1, 1,        .run = run_change_case, .variant = false },
    { "upper",       "t",   1, 1,        .run = run_change_case, .variant = true },
    { "strlen",      "t",   1, 1,        .run = run_strlen },
    { "startswith",  "t",   2, 2,        .run = run_startswith },
    { "contains",    "t",   2, 2,        .run = run_contains },
    { "substr",      "tn",  3, 3,        .run = run_substr },
    { "concat",      "t",   1, SIZE_MAX, .run = run_concat },
    { "format",      "tv",  1, SIZE_MAX, .run = run_format },
    { "split",       "t",   1, 3,        .run = run_split },
    { "minute",      "n",   1, 1,        .run = run_round_time, .variant = 60 },
    { "hour",        "n",   1, 1,        .run = run_round_time, .variant = 3600 },
    { "day",         "n",   1, 1,        .run = run_round_time, .variant = 86400 },
    { "month",       "n",   1, 1,        .run = run_time_part, .variant = MONTH_START },
    { "year",        "n",   1, 1,        .run = run_time_part, .variant = YEAR },
    { "monthofyear", "n",   1, 1,        .run = run_time_part, .variant = MONTH },
    { "dayofmonth",  "n",   1, 1,        .run = run_time_part, .variant = DAY_OF_MONTH },
    { "dayofweek",   "n",   1, 1,        .run = run_time_part, .variant = DAY_OF_WEEK },
    { "dayofyear",   "n",   1, 1,        .run = run_time_part, .variant = DAY_OF_YEAR },
    { "timefmt",     "nt",  1, 2,        .run = run_timefmt },
    { "parsetime",   "t",   2, 2,        .run = run_parsetime },
    { "geodistance", "s",   2, 4,        .run = run_geodistance },
};
/* clang-format on */

const struct datum_function *datum_function_find(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(functions); i++)
        if (bytes_is_word(name, functions[i].name)) return &functions[i];
    return NULL;
}

bool datum_function_takes(const struct datum_function *function, size_t argument_count)
{
    return argument_count >= function->count_min && argument_count <= function->count_max;
}

/* False: the function has no result, because of the argument or of an error. */
static bool convert(struct datum *argument, char type, struct workspace *space)
{
    if (!workspace_spend(space, argument->bytes.size)) return false;
    if (type == 'v') return true;
    *argument = datum_first(*argument);
    char digits[NUMBER_DOUBLE_MAX];
    struct numeric number;
    if (type == 't' && argument->kind == DATUM_NUMBER)
        *argument = datum_text(workspace_keep(space, text_of(*argument, digits)));
    if (type != 'n' || argument->kind != DATUM_TEXT) return datum_exists(*argument);
    if (!datum_to_number(*argument, &number))
        return workspace_fail(space, "Could not convert value to a number: `%s`",
                              search_shown(argument->bytes).text);
    *argument = datum_exact(number);
    return true;
}

struct datum datum_function_call(const struct datum_function *function, struct datum *arguments,
                                 size_t count, struct workspace *space)
{
    const char *type = function->types;
    for (size_t i = 0; i < count; i++) {
        if (!convert(&arguments[i], *type, space)) return NO_VALUE;
        if (type[1] != '\0') type++;
    }
    space->unfinished.size = 0;
    return function->run(&(struct function_call){ function, arguments, count, space });
}
