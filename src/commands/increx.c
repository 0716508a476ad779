/* INCREX: a counter with bounds and an expiry, as a rate limiter needs it. It is propagated as SET
 * or DEL, so that replicas need not know it. */
#include "base/number.h"
#include "commands/expiry.h"
#include "commands/long_double.h"
#include "commands/rows.h"
#include "engine/wait/synchronous.h"
#include <float.h>
#include <math.h>
#include <stdckdint.h>

/* Each option of INCREX may be given once. */
enum option { CONDITION, EXPIRY, IF_NO_EXPIRY, INCREMENT, LOWER, UPPER, SATURATE, OPTION_COUNT };

static const struct {
    const char *word;
    enum option option;
    bool has_value;
} words[] = {
    { "nx", CONDITION, false },      { "xx", CONDITION, false },     { "ex", EXPIRY, true },
    { "px", EXPIRY, true },          { "exat", EXPIRY, true },       { "pxat", EXPIRY, true },
    { "persist", EXPIRY, false },    { "enx", IF_NO_EXPIRY, false }, { "byint", INCREMENT, true },
    { "byfloat", INCREMENT, true },  { "lbound", LOWER, true },      { "ubound", UPPER, true },
    { "saturate", SATURATE, false },
};

union number {
    int64_t integer;
    long double real;
};

struct increment {
    uint32_t at[OPTION_COUNT]; /* each INCREX option's index among the arguments; 0: not given */
    bool is_float;             /* the increment and its bounds are floats, not integers */
    bool persists;
    union number by, lower, upper;
    time_ms expiry_ms; /* the expiry time that the command sets; EXPIRY_NONE: none was given */
};

struct outcome {
    bool is_applied;
    union number value, applied;
};

/* --- arguments --------------------------------------------------------------------------- */

static bool number_option_parse(struct call *call, const struct increment *increment,
                                enum option option, union number *number)
{
    if (increment->at[option] == 0) return true;
    struct bytes text = call_arg(call, increment->at[option] + 1);
    if (increment->is_float ? long_double_parse(text, &number->real)
                            : number_parse(text, &number->integer))
        return true;
    reply_error_format(call, "ERR %s is not %s",
                       option == INCREMENT ? "Increment"
                       : option == LOWER   ? "LBOUND"
                                           : "UBOUND",
                       increment->is_float ? "a valid float" : "an integer or out of range");
    return false;
}

static bool by_parse(struct call *call, struct increment *increment)
{
    increment->is_float = call_arg_is(call, increment->at[INCREMENT], "byfloat");
    if (!number_option_parse(call, increment, INCREMENT, &increment->by)) return false;
    if (!increment->is_float || !isinf(increment->by.real)) return true;
    reply_error(call, "ERR BYFLOAT increment cannot be Infinity");
    return false;
}

static bool words_parse(struct call *call, struct increment *increment)
{
    for (uint32_t at = 2; at < call->argc;) {
        size_t i = 0;
        while (i < COUNT_OF(words) && !call_arg_is(call, at, words[i].word)) i++;
        bool is_right = i < COUNT_OF(words) && increment->at[words[i].option] == 0 &&
                        at + words[i].has_value < call->argc;
        if (is_right) increment->at[words[i].option] = at;
        increment->persists = call_arg_is(call, increment->at[EXPIRY], "persist");
        if (!is_right || (increment->persists && increment->at[IF_NO_EXPIRY] != 0)) {
            reply_syntax_error(call);
            return false;
        }
        if (words[i].option == INCREMENT && !by_parse(call, increment)) return false;
        at += 1u + words[i].has_value;
    }
    return true;
}

static bool bounds_parse(struct call *call, struct increment *increment)
{
    union number *lower = &increment->lower, *upper = &increment->upper;
    if (increment->is_float) {
        lower->real = -LDBL_MAX;
        upper->real = LDBL_MAX;
    } else {
        lower->integer = INT64_MIN;
        upper->integer = INT64_MAX;
    }
    if (!number_option_parse(call, increment, LOWER, lower)) return false;
    if (!number_option_parse(call, increment, UPPER, upper)) return false;
    if (increment->is_float ? lower->real <= upper->real : lower->integer <= upper->integer)
        return true;
    reply_error(call, "ERR LBOUND can't be greater than UBOUND");
    return false;
}

static bool increment_parse(struct call *call, struct increment *increment)
{
    *increment = (struct increment){ .by.integer = 1, .expiry_ms = EXPIRY_NONE };
    if (!words_parse(call, increment) || !bounds_parse(call, increment)) return false;
    uint32_t at = increment->at[EXPIRY];
    if (at == 0 && increment->at[IF_NO_EXPIRY] != 0) {
        reply_error(call, "ERR ENX flag requires an expiration");
        return false;
    }
    if (at == 0 || increment->persists) return true;
    enum expiry_unit unit = (enum expiry_unit)expiry_unit_parse(call_arg(call, at));
    return expiry_parse(call, at + 1, unit, &increment->expiry_ms);
}

/* --- the sum ----------------------------------------------------------------------------- */

/* add_integer and add_float return an error text, or NULL. On entry, `outcome->is_applied` says
 * whether the NX or XX condition holds. */

static const char *add_integer(const struct increment *increment, const struct entry *entry,
                               struct outcome *outcome)
{
    int64_t value = 0, sum, by = increment->by.integer;
    if (entry != NULL && !entry_string_integer(entry, &value))
        return "ERR value is not an integer or out of range";
    bool overflows = ckd_add(&sum, value, by);
    bool is_above = overflows ? by > 0 : sum > increment->upper.integer;
    bool is_below = overflows ? by < 0 : sum < increment->lower.integer;
    if (is_above || is_below) {
        sum = is_above ? increment->upper.integer : increment->lower.integer;
        if (increment->at[SATURATE] == 0) outcome->is_applied = false;
    }
    outcome->value.integer = outcome->is_applied ? sum : value;
    if (ckd_sub(&outcome->applied.integer, outcome->value.integer, value))
        return "ERR applied increment would overflow";
    return NULL;
}

static const char *add_float(const struct increment *increment, const struct entry *entry,
                             struct outcome *outcome)
{
    struct scratch scratch;
    long double value = 0;
    if (entry != NULL && !long_double_parse(entry_string(entry, &scratch), &value))
        return "ERR value is not a valid float";
    if (isinf(value)) return "ERR value cannot be Infinity";
    long double sum = value + increment->by.real;
    long double upper = MIN(increment->upper.real, LDBL_MAX);
    long double lower = MAX(increment->lower.real, -LDBL_MAX);
    if (sum > upper || sum < lower) {
        sum = sum > upper ? upper : lower;
        if (increment->at[SATURATE] == 0) outcome->is_applied = false;
    }
    outcome->value.real = outcome->is_applied ? sum : value;
    outcome->applied.real = outcome->value.real - value;
    return isinf(outcome->applied.real) ? "ERR applied increment would be Infinity" : NULL;
}

/* --- the command ------------------------------------------------------------------------- */

static struct bytes number_text(const struct increment *increment, const union number *number,
                                char text[LONG_DOUBLE_MAX])
{
    return bytes_of(text, increment->is_float ? long_double_print(number->real, text)
                                              : number_print(number->integer, text));
}

static void reply_number(struct call *call, const struct increment *increment,
                         const union number *number)
{
    char text[LONG_DOUBLE_MAX];
    if (increment->is_float)
        resp_double_text(call->writer, number_text(increment, number, text));
    else
        reply_integer(call, number->integer);
}

static void store(struct call *call, const struct key *key, const struct increment *increment,
                  bool has_expiry, const union number *number)
{
    bool sets_expiry =
        increment->expiry_ms != EXPIRY_NONE && !(has_expiry && increment->at[IF_NO_EXPIRY] != 0);
    if (sets_expiry && expiry_is_past(call, increment->expiry_ms)) {
        delete_as_expired(call, key);
        return;
    }
    char text[LONG_DOUBLE_MAX], time[NUMBER_TEXT_MAX];
    struct bytes value = number_text(increment, number, text);
    struct put put = { .expiry_ms = sets_expiry ? increment->expiry_ms : EXPIRY_NONE,
                       .keeps_expiry = !sets_expiry && !increment->persists,
                       .keeps_text = increment->is_float };
    keyspace_put_string(call->keyspace, call->access, key, value, &put);
    if (sets_expiry) synchronous_note_expiry(call, put.expiry_ms, increment->at[CONDITION] != 0);
    struct bytes argv[] = { BYTES("SET"), key->bytes, value,
                            sets_expiry ? BYTES("PXAT") : BYTES("KEEPTTL"),
                            bytes_of(time, number_print(put.expiry_ms, time)) };
    call_propagate(call, sets_expiry ? 5 : put.keeps_expiry ? 4 : 3, argv);
    call_notify(call, NOTIFY_STRING, increment->is_float ? "incrbyfloat" : "incrby", key);
    if (sets_expiry) call_notify(call, NOTIFY_GENERIC, "expire", key);
    if (has_expiry && increment->persists) call_notify(call, NOTIFY_GENERIC, "persist", key);
}

static void increx(struct call *call)
{
    struct increment increment;
    struct key key = call_key(call, 1);
    struct entry *entry;
    call_note_redis_write(call);
    if (!increment_parse(call, &increment) || !call_string_for_write(call, &key, &entry)) return;
    const char *unmet = entry == NULL ? "xx" : "nx";
    struct outcome outcome = { .is_applied = !call_arg_is(call, increment.at[CONDITION], unmet) };
    const char *error = (increment.is_float ? add_float : add_integer)(&increment, entry, &outcome);
    if (error != NULL) {
        reply_error(call, error);
        return;
    }
    bool has_expiry = entry != NULL && entry_expiry_ms(entry) != EXPIRY_NONE;
    if (outcome.is_applied) store(call, &key, &increment, has_expiry, &outcome.value);
    reply_array(call, 2);
    reply_number(call, &increment, &outcome.value);
    reply_number(call, &increment, &outcome.applied);
}

/* clang-format off */
const struct command increx_commands[] = {
    { .name = "increx", .run = increx, .arity = -2, .flags = CMD_WRITE | CMD_DENY_OOM | CMD_FAST,
      .acl = ACL_STRING, .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_ACCESS | KEY_UPDATE,
      .group = GROUP_STRING,
      .args = "key [condition(NX|XX)] [expiration(EX=seconds:integer|PX=milliseconds:integer|"
          "EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time|PERSIST)] [ENX] "
          "[increment(BYINT=integer:integer|BYFLOAT=float:double)] [LBOUND=lower-bound] "
          "[UBOUND=upper-bound] [SATURATE]", .since = "9.2.0", .complexity = "O(1)",
      .summary = "Increments the number in a key within bounds, and sets its expiration time. "
          "Uses 0 as initial value if the key doesn't exist.",
      .is_ours = true,
      .more = "It follows the description of Valkey 9.2, and answers the new value and what was "
          "added. If NX or XX does not hold, or the sum is out of bounds, nothing changes and 0 "
          "was added; SATURATE stops at the bound instead. ENX sets the expiry only if the key has "
          "none." },
    { 0 },
};
/* clang-format on */
