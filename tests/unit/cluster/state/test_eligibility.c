/* The table of which replica may take over, for each kind of question. */
#include "cluster/state/eligibility.h"
#include "lib/unit.h"

#include <string.h>

/* A letter for each way in which the replica differs from a healthy one: e empty, ? Valkey with
 * offset 0, d diverged, g its primary is long gone, s stopping, n no-failover, i in the in-sync
 * set, o outside it, m without metadata, z its primary has no slots, r restarted, a too old, u
 * there is no limit of the age. */
static struct candidate candidate_with(const char *letters)
{
#define HAS(letter) (strchr(letters, letter) != NULL)
    return (struct candidate){ .synced = HAS('e')   ? SYNCED_NO
                                         : HAS('?') ? SYNCED_UNKNOWN
                                                    : SYNCED_YES,
                               .has_diverged = HAS('d'),
                               .is_stopping = HAS('s'),
                               .refuses_failover = HAS('n'),
                               .is_in_set = HAS('i'),
                               .is_outside_set = HAS('o'),
                               .lacks_metadata = HAS('m'),
                               .has_primary_without_slots = HAS('z'),
                               .is_primary_long_gone = HAS('g'),
                               .has_age = !HAS('r'),
                               .age_ms = 1000 + HAS('a'),
                               .age_max_ms = HAS('u') ? TIME_NEVER : 1000 };
#undef HAS
}

/* `refused` has an x for each candidacy that meets the obstacle, in the order of their enum:
 * failure, any age, planned, forced, announced, successor, rival, last resort, restart. */
static const struct {
    const char *letters, *refused;
    enum obstacle obstacle;
} cases[] = {
    /* clang-format off */
    { "",    ".........", OBSTACLE_NONE },
    { "z",   "xx.......", OBSTACLE_NO_SLOTS },
    { "o",   "xxxx.xx..", OBSTACLE_OUTSIDE_SET },
    { "s",   "xxxxxxx..", OBSTACLE_STOPPING },
    { "e",   "xxx.xxx..", OBSTACLE_NOT_SYNCED },
    { "?",   "xxx..x...", OBSTACLE_NOT_SYNCED },
    { "d",   "xxx.xxx.x", OBSTACLE_DIVERGED },
    { "dg",  "..x.xxx.x", OBSTACLE_DIVERGED },
    { "n",   "xx..xxxx.", OBSTACLE_NO_FAILOVER },
    { "r",   "x........", OBSTACLE_AGE_UNKNOWN },
    { "a",   "x........", OBSTACLE_TOO_OLD },
    { "rau", ".........", OBSTACLE_NONE },
    { "rai", ".........", OBSTACLE_NONE },
    { "m",   "....x....", OBSTACLE_NO_METADATA },
    /* clang-format on */
};

TEST_LOOP(each_obstacle_counts_for_its_candidacies, 0, COUNT_OF(cases))
{
    struct candidate candidate = candidate_with(cases[_i].letters);
    ck_assert_uint_eq(strlen(cases[_i].refused), CANDIDACY_COUNT);
    for (enum candidacy candidacy = 0; candidacy < CANDIDACY_COUNT; candidacy++) {
        bool is_refused = cases[_i].refused[candidacy] == 'x';
        ck_assert_msg(eligibility_decide(&candidate, candidacy) ==
                          (is_refused ? cases[_i].obstacle : OBSTACLE_NONE),
                      "\"%s\" in candidacy %d", cases[_i].letters, candidacy);
    }
}

static const struct {
    const char *letters;
    enum candidacy candidacy;
    const char *text;
} texts[] = {
    /* clang-format off */
    { "ie",   CANDIDACY_FORCED,  "this replica has lost data since it joined the in-sync set" },
    { "idg",  CANDIDACY_FAILURE, "this replica has lost data since it joined the in-sync set" },
    { "sena", CANDIDACY_FAILURE, "this node is shutting down" },
    { "ena",  CANDIDACY_FAILURE, "this replica has not completed a sync in this shard" },
    { "na",   CANDIDACY_FAILURE, "cluster-replica-no-failover is set" },
    { "ra",   CANDIDACY_FAILURE, "the age of this replica's data is unknown" },
    { "a",    CANDIDACY_FAILURE,
      "this replica's data are older than cluster-replica-validity-factor allows" },
    /* clang-format on */
};

TEST_LOOP(the_first_obstacle_is_said_in_words, 0, COUNT_OF(texts))
{
    struct candidate candidate = candidate_with(texts[_i].letters);
    ck_assert_str_eq(obstacle_text(eligibility_decide(&candidate, texts[_i].candidacy)),
                     texts[_i].text);
}

TEST_LOOP(each_obstacle_has_a_text, OBSTACLE_NONE + 1, OBSTACLE_COUNT)
{
    ck_assert_ptr_nonnull(obstacle_text((enum obstacle)_i));
}
