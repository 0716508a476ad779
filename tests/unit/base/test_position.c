/* The table of which copy of a shard's data is better. */
#include "base/position.h"
#include "lib/unit.h"

#include <stdlib.h>
#include <string.h>

/* The copy's offset, or - if it has no position. Then: h of a later history, r of a history after
 * a restart, w with an epoch that its files did not record, V of Valkey, u not attached,
 * d diverged, x declined, f without room, b builds indexes, s streaming, p primary, e eligible,
 * l with a later priority, z with a higher id. */
static struct ranked_copy copy_of(const char *word)
{
#define HAS(letter) (strchr(word, letter) != NULL)
    return (struct ranked_copy){
        .position = { .exists = !HAS('-'),
                      .is_offset_only = HAS('V'),
                      .is_attached = !HAS('u') && !HAS('-'),
                      .has_diverged = HAS('d'),
                      .epoch = { HAS('w') ? 0 : 1 + HAS('h'), HAS('r') },
                      .history_id = { (char)(HAS('h') + 2 * HAS('r')) },
                      .offset = HAS('-') ? 99 : strtoull(word, NULL, 10) },
        .declined_at = HAS('x'),
        .lacks_room = HAS('f'),
        .builds_indexes = HAS('b'),
        .is_streaming = HAS('s'),
        .is_primary = HAS('p'),
        .is_eligible = HAS('e'),
        .priority = HAS('l'),
        .id = { HAS('z') },
    };
#undef HAS
}

static const struct {
    const char *better, *worse;
    enum rank_reason reason;
    enum rank_purpose purpose; /* an election, unless it is given */
} cases[] = {
    /* clang-format off */
    { "5f",  "7xs", RANK_NOT_DECLINED },
    { "5s",  "7fs", RANK_HAS_ROOM },
    { "5bs", "7fs", RANK_HAS_ROOM },
    { "5s",  "7bs", RANK_HAS_INDEXES },
    { "7bs", "5",   RANK_NEWER },
    { "7fs", "5",   RANK_NEWER },
    { "0d",  "-p",  RANK_HAS_DATA, RANK_FOR_OPERATOR },
    { "0V",  "-p",  RANK_HAS_DATA, RANK_FOR_OPERATOR },
    { "-V",  "7uz", RANK_LOWER_ID },
    { "0",   "-p",  RANK_NEWER, RANK_FOR_RECOVERY },
    { "5",   "7d",  RANK_NOT_DIVERGED, RANK_FOR_OPERATOR },
    { "5",   "7d",  RANK_NOT_DIVERGED },
    { "7d",  "5",   RANK_NEWER, RANK_FOR_RECOVERY },
    { "7lz", "5pe", RANK_NEWER },
    { "5h",  "7",   RANK_NEWER },
    { "5h",  "7r",  RANK_NEWER },
    { "5r",  "7",   RANK_NEWER },
    { "7w",  "5",   RANK_NEWER },
    { "7V",  "5h",  RANK_NEWER },
    { "5V",  "7u",  RANK_NEWER },
    { "7u",  "5",   RANK_NEWER },
    { "5pz", "5e",  RANK_PRIMARY },
    { "-p",  "-",   RANK_PRIMARY },
    { "5el", "5",   RANK_ELIGIBLE },
    { "5z",  "5l",  RANK_PRIORITY },
    { "5",   "5z",  RANK_LOWER_ID },
    { "5",   "5",   RANK_EQUAL },
    /* clang-format on */
};

TEST_LOOP(the_first_difference_decides_in_either_order, 0, COUNT_OF(cases))
{
    struct ranked_copy better = copy_of(cases[_i].better), worse = copy_of(cases[_i].worse);
    struct ranking forth = rank_copies(&better, &worse, cases[_i].purpose);
    struct ranking back = rank_copies(&worse, &better, cases[_i].purpose);
    ck_assert_int_eq(forth.reason, cases[_i].reason);
    ck_assert_int_eq(back.reason, cases[_i].reason);
    ck_assert(forth.is_better == (cases[_i].reason != RANK_EQUAL));
    ck_assert(!back.is_better);
}
