/* Prints and parses the restore mark, which says how far a restore has come in one shard. Also
 * derives the state of the whole restore from the marks of all shards. */
#include "base/restore_mark.h"

#include "base/number.h"
#include "base/units.h"
#include <inttypes.h>
#include <stdio.h>

static const char *const stage_names[] = { "none", "loading", "loaded", "open" };

bool restore_mark_equal(const struct restore_mark *a, const struct restore_mark *b)
{
    return a->stage == b->stage && a->run == b->run && a->digest == b->digest;
}

static const char *print(const struct restore_mark *mark, const char *prefix, char *text)
{
    const char *stage = stage_names[mark->stage];
    if (mark->stage == RESTORE_NONE)
        (void)snprintf(text, RESTORE_MARK_TEXT_MAX, "%s%s", prefix, stage);
    else
        (void)snprintf(text, RESTORE_MARK_TEXT_MAX, "%s%s:%" PRId64 ":%" PRId64, prefix, stage,
                       mark->run, mark->digest);
    return text;
}

const char *restore_mark_print(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX])
{
    return print(mark, "", text);
}

struct bytes restore_mark_word(const struct restore_mark *mark, char text[RESTORE_MARK_TEXT_MAX])
{
    return bytes_text(print(mark, RESTORE_MARK_PREFIX, text));
}

static struct bytes take_field(struct bytes *rest)
{
    ptrdiff_t colon = bytes_index_of(*rest, ':');
    struct bytes field = colon < 0 ? *rest : bytes_of(rest->data, (size_t)colon);
    *rest = bytes_from(*rest, field.size + (colon >= 0));
    return field;
}

struct restore_mark restore_mark_parse(struct bytes text)
{
    struct restore_mark mark = { 0 };
    if (bytes_equal(text, bytes_text(stage_names[RESTORE_NONE]))) return mark;
    struct bytes stage = take_field(&text);
    for (unsigned i = 0; i < COUNT_OF(stage_names); i++)
        if (bytes_equal(stage, bytes_text(stage_names[i]))) mark.stage = (enum restore_stage)i;
    bool is_valid = mark.stage != RESTORE_NONE && number_parse(take_field(&text), &mark.run) &&
                    number_parse(take_field(&text), &mark.digest) && mark.run >= 0 &&
                    mark.digest >= 0;
    return is_valid ? mark : (struct restore_mark){ .stage = RESTORE_LOADING };
}

bool restore_mark_is_record(const struct bytes *argv, size_t argc)
{
    return argc == 2 && bytes_is_word(argv[0], "ping") &&
           bytes_starts_with(argv[1], BYTES(RESTORE_MARK_PREFIX));
}

static bool has_opened(const struct restore_mark *marks, size_t count, int64_t run)
{
    for (size_t i = 0; i < count; i++)
        if (marks[i].stage == RESTORE_OPEN && marks[i].run == run) return true;
    return false;
}

static bool are_all_loaded(const struct restore_mark *marks, size_t count, int64_t run)
{
    for (size_t i = 0; i < count; i++)
        if (marks[i].stage < RESTORE_LOADED || marks[i].run != run) return false;
    return true;
}

enum restore_outlook restore_marks_judge(const struct restore_mark *marks, size_t count)
{
    enum restore_outlook outlook = RESTORE_IS_IDLE;
    for (size_t i = 0; i < count; i++) {
        if (!restore_mark_is_closed(&marks[i])) continue;
        if (has_opened(marks, count, marks[i].run))
            return are_all_loaded(marks, count, marks[i].run) ? RESTORE_MUST_OPEN
                                                              : RESTORE_IS_BROKEN;
        outlook = RESTORE_MAY_REPEAT;
    }
    return outlook;
}
