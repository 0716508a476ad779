/* Table-driven tests of failover_decide, which decides whether a primary should be replaced. */
#include "cluster/liveness/verdict.h"

#include "lib/unit.h"

#define SILENCE_MS 2000
#define TIMEOUT_MS 15000
#define NEVER      TIME_NEVER
#define UNNAMED    HEARTBEAT_NO_SUCCESSOR

enum { ANSWERS, LATE, SILENT, CRASHED, SUSPECTED, FAILED };
enum { ABSENT, OPEN, CLOSED };

static const struct row {
    int primary;
    struct heartbeat_offsets named;
    uint64_t known_offset;
    int replica;
    uint64_t replica_offset;
    enum failover_obstacle obstacle;
    time_ms until_ms;
} rows[] = {
    /* clang-format off */
    { ANSWERS,   { 50, 0 },        0, OPEN,   50, FAILOVER_PRIMARY_ANSWERS, NEVER },
    { ANSWERS,   { UNNAMED, 90 },  0, ABSENT,  0, FAILOVER_PRIMARY_ANSWERS, NEVER },
    /* To replace a silent primary, a replica need only have reached the offset that the primary had
     * two seconds ago, even if the primary has an AOF. */
    { LATE,      { 50, 0 },        0, OPEN,   50, FAILOVER_SILENCE_TIMEOUT, SILENCE_MS },
    { LATE,      { 50, 0 },        0, OPEN,   49, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    { SILENT,    { 50, 0 },        0, OPEN,   50, FAILOVER_DUE,             NEVER },
    { SILENT,    { 50, 90 },       0, OPEN,   50, FAILOVER_DUE,             NEVER },
    { SILENT,    { 50, 0 },        0, OPEN,   49, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    { SILENT,    { UNNAMED, 90 },  0, CLOSED, 90, FAILOVER_NO_SUCCESSOR,    TIMEOUT_MS },
    { SILENT,    { 50, 0 },        0, ABSENT,  0, FAILOVER_NO_REPLICA,      NEVER },
    /* In these rows a primary without an AOF has crashed. */
    { CRASHED,   { 50, 0 },        0, OPEN,   50, FAILOVER_DUE,             NEVER },
    { CRASHED,   { 50, 0 },        0, CLOSED, 49, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    { CRASHED,   { 50, 0 },        0, ABSENT,  0, FAILOVER_NO_REPLICA,      NEVER },
    /* In these cases the crashed primary has an AOF, or its heartbeats said that no replica can
     * take over. For a failover without delay, the replica must then have the primary's latest
     * reported offset. */
    { CRASHED,   { 50, 90 },       0, CLOSED, 90, FAILOVER_DUE,             NEVER },
    { CRASHED,   { 50, 90 },       0, CLOSED, 89, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    { CRASHED,   { 50, 90 },       0, OPEN,   99, FAILOVER_LINK_OPEN,       TIMEOUT_MS },
    { CRASHED,   { UNNAMED, 90 },  0, CLOSED, 90, FAILOVER_DUE,             NEVER },
    { CRASHED,   { UNNAMED, 90 },  0, CLOSED, 89, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    /* After a primary restarts, its replica is compared with the offset that the primary reported
     * before the restart, until the new process reports an offset. */
    { CRASHED,   { UNNAMED, 0 },  70, CLOSED, 70, FAILOVER_DUE,             NEVER },
    { CRASHED,   { UNNAMED, 0 },  70, CLOSED, 69, FAILOVER_REPLICA_BEHIND,  TIMEOUT_MS },
    { CRASHED,   { 50, 0 },       70, CLOSED, 50, FAILOVER_DUE,             NEVER },
    /* After the node timeout, any eligible replica may take over, even if it lags behind its
     * primary. */
    { SUSPECTED, { 50, 90 },       0, OPEN,    1, FAILOVER_TOO_FEW_REPORTS, NEVER },
    { FAILED,    { 50, 90 },       0, OPEN,    1, FAILOVER_DUE,             NEVER },
    { FAILED,    { 50, 90 },       0, ABSENT,  0, FAILOVER_NO_REPLICA,      NEVER },
    /* clang-format on */
};

TEST_LOOP(each_situation_has_its_verdict, 0, COUNT_OF(rows))
{
    const struct row *row = &rows[_i];
    struct failover_facts facts = { .has_crashed = row->primary == CRASHED,
                                    .is_silent = row->primary == LATE || row->primary == SILENT,
                                    .is_suspected = row->primary == SUSPECTED,
                                    .is_failed = row->primary == FAILED,
                                    .now_ms = SILENCE_MS + (row->primary == SILENT),
                                    .silence_due_ms = SILENCE_MS,
                                    .timeout_due_ms = TIMEOUT_MS,
                                    .named = row->named,
                                    .known_offset = row->known_offset,
                                    .has_replica = row->replica != ABSENT,
                                    .is_link_open = row->replica == OPEN,
                                    .replica_offset = row->replica_offset };
    struct failover_verdict verdict = failover_decide(&facts);
    ck_assert_int_eq(verdict.obstacle, row->obstacle);
    ck_assert_int_eq(verdict.until_ms, row->until_ms);
    ck_assert_ptr_nonnull(verdict.text);
    if (!facts.has_crashed) return;
    /* For a crashed primary, the verdict must be the same until just before the node timeout: the
     * shorter heartbeat timeout does not apply to a crash. */
    facts.now_ms = TIMEOUT_MS - 1;
    ck_assert_int_eq(failover_decide(&facts).obstacle, row->obstacle);
}
