/* Tests how a proxy or relay judges a cluster member that has stopped answering
 * (relay/verdict.h). */
#include "lib/unit.h"
#include "node/relay/verdict.h"

static const struct {
    struct verdict_facts facts;
    enum verdict verdict;
} cases[] = {
    /* clang-format off */
    { { .silent_ms = 999,   .timeout_ms = 5000 },                    VERDICT_ANSWERS },
    { { .silent_ms = 1000,  .timeout_ms = 5000 },                    VERDICT_LATE },
    { { .silent_ms = 0,     .timeout_ms = 5000, .is_failed = true }, VERDICT_GONE },
    /* A silent member that accepts no connection counts as gone after the timeout. One that accepts
     * connections gets 30 seconds, because it may be running a long command. */
    { { .silent_ms = 4999,  .timeout_ms = 5000 },                    VERDICT_LATE },
    { { .silent_ms = 5000,  .timeout_ms = 5000 },                    VERDICT_GONE },
    { { .silent_ms = 5000,  .timeout_ms = 5000, .accepts = true },   VERDICT_SILENT },
    { { .silent_ms = 29999, .timeout_ms = 5000, .accepts = true },   VERDICT_SILENT },
    { { .silent_ms = 30000, .timeout_ms = 5000, .accepts = true },   VERDICT_GONE },
    /* With a short proxy-timeout, requests for a silent node fail early. But the node must not
     * count as gone that soon: the cause may be one lost SYN, and giving up the node would leave
     * the outcome of forwarded writes unknown. */
    { { .silent_ms = 100,   .timeout_ms = 100 },                     VERDICT_SILENT },
    { { .silent_ms = 2000,  .timeout_ms = 100 },                     VERDICT_GONE },
    { { .silent_ms = 59999, .timeout_ms = 60000, .accepts = true },  VERDICT_LATE },
    /* clang-format on */
};

TEST(a_member_that_may_be_busy_keeps_its_hops)
{
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        ck_assert_msg(verdict_decide(&cases[i].facts) == cases[i].verdict, "case %zu", i);
}
