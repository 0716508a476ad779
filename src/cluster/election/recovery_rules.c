/* The table of recovery. The best copy among the heard nodes serves; the first row that matches
 * says how long the others are awaited:
 *
 *   1  all are heard or gone, and one has data       not at all
 *   2  the same, and none has data                   not at all, unless a volume may be missing
 *   3  the primary's copy is complete                a moment
 *   4  an eligible replica is up to date             a moment
 *   5  one lags; the primary is back, and there is   the node timeout
 *      a copy; or none, and no node keeps files
 *   6  anything else                                 for ever; a minute if the primary has
 *                                                    failed, and the best copy missed no write
 *
 * Row 6 has no other bound because a node that was stopped may have everything, and its operator
 * may take any time to start it. A shard with an in-sync set has promised more, and gives up no
 * node of that set. */
#include "cluster/election/recovery_rules.h"

#include "base/ensure.h"
#include "cluster/state/position.h"

#define HAS_PLANT(shard, bug) TEST_HOOK((shard)->plant == (bug))

static struct ranked_copy ranked(const struct recovery_case *shard, const struct copy *copy)
{
    ensure(shard->count > 0);
    struct ranked_copy its = ranked_copy_of(copy->position, &copy->id);
    if (HAS_PLANT(shard, PLANT_RECOVERY_BY_OFFSET))
        its.position = position_from_offset(copy->position.offset);
    its.is_primary = copy->is_primary;
    its.is_eligible = copy->is_eligible;
    return its;
}

static int compare(const struct recovery_case *shard, const struct copy *a, const struct copy *b)
{
    struct ranked_copy first = ranked(shard, a), second = ranked(shard, b);
    return position_compare(&first.position, &second.position);
}

/* Whether a node's replication position shows that it has any of its shard's writes. Having a
 * position is not enough: a node that started empty also saves one in its data files, with offset
 * 0. */
bool recovery_has_history(const struct position *position)
{
    return position->exists && position->offset > 0;
}

bool recovery_may_have_more(const struct copy *copy, const struct copy *winner)
{
    if (copy->presence != COPY_HEARD) return copy->presence != COPY_GONE;
    if (copy->is_incomparable && winner->is_primary) return true;
    return position_compare(&copy->position, &winner->position) > 0;
}

/* Sets `*best` to `copy` if that is the better copy of the shard's data. */
static void keep_best(const struct recovery_case *shard, const struct copy **best,
                      const struct copy *copy)
{
    if (*best == NULL) *best = copy;
    struct ranked_copy its = ranked(shard, copy), so_far = ranked(shard, *best);
    if (rank_copies(&its, &so_far, RANK_FOR_RECOVERY).is_better) *best = copy;
}

/* The nodes of a shard that matter to its recovery; each is NULL if there is none. `standing` has
 * the newest data of those that can be promoted automatically, and `eligible` of those that may
 * stand in an ordinary election. */
struct copy_census {
    const struct copy *primary;
    /* One of the shard's absent nodes. If there are several, a loading node is chosen first, then
     * the primary, then any other. */
    const struct copy *absent;
    /* Among the shard's nodes that have lost no write that they acknowledged, the node that is
     * furthest behind in replication. */
    const struct copy *complete;
    const struct copy *best, *standing, *eligible;
    bool has_data; /* some node has data recent enough to include the slots moved to the shard */
};

static struct copy_census take_census(const struct recovery_case *shard)
{
    struct copy_census census = { 0 };
    for (const struct copy *copy = shard->copies; copy < shard->copies + shard->count; copy++) {
        if (copy->is_primary) census.primary = copy;
        if (copy->presence == COPY_GONE && !HAS_PLANT(shard, PLANT_RECOVERY_IGNORES_GONE)) continue;
        if (copy->presence != COPY_HEARD) {
            if (census.absent == NULL || copy->presence == COPY_LOADING ||
                (copy->is_primary && census.absent->presence != COPY_LOADING))
                census.absent = copy;
            continue;
        }
        keep_best(shard, &census.best, copy);
        if (copy->may_stand) keep_best(shard, &census.standing, copy);
        if (copy->is_eligible && !copy->is_below_minimum) keep_best(shard, &census.eligible, copy);
        census.has_data |= copy->position.exists && !copy->is_below_minimum;
        if (copy->is_complete &&
            (census.complete == NULL || compare(shard, copy, census.complete) < 0))
            census.complete = copy;
    }
    ensure(census.primary != NULL && census.best != NULL);
    return census;
}

static struct recovery_verdict verdict_of(enum recovery_row row, enum recovery_reason reason,
                                          const struct copy *node)
{
    return (struct recovery_verdict){ row, reason, node, TIME_NEVER };
}

static struct recovery_verdict await(enum recovery_row row, const struct copy *node,
                                     time_ms left_ms)
{
    ensure(left_ms > 0);
    bool is_loading = node->presence == COPY_LOADING;
    return (struct recovery_verdict){ row,
                                      is_loading ? RECOVERY_AWAITS_LOADING : RECOVERY_AWAITS_NODE,
                                      node, left_ms };
}

/* Returns the time left until a shard may go on without the data of its absent nodes. Those nodes
 * must have been away for a minute. A node that is loading its data is awaited without a limit. */
static time_ms left_of_minute_ms(const struct recovery_case *shard, const struct copy *absent)
{
    if (absent->presence == COPY_LOADING) return TIME_NEVER;
    return MAX(LOSS_PATIENCE_MS - shard->absent_ms, RECOVERY_GRACE_MS - shard->waited_ms);
}

/* --- without an in-sync set --- */

static enum recovery_row find_row(const struct recovery_case *shard,
                                  const struct copy_census *census)
{
    const struct copy *primary = census->primary;
    bool is_back = primary->presence == COPY_HEARD;
    bool has_data = census->has_data && !(shard->misses_volume && census->best == primary);
    if (census->absent == NULL) return has_data ? ROW_ALL_HEARD : ROW_NO_DATA;
    if (is_back && primary->is_complete && !HAS_PLANT(shard, PLANT_COMPLETE_COPY_WAITS))
        return ROW_COMPLETE_PRIMARY;
    if (census->eligible != NULL) {
        bool is_current =
            census->eligible->is_up_to_date && !HAS_PLANT(shard, PLANT_CURRENT_REPLICA_WAITS);
        return is_current ? ROW_CURRENT_REPLICA : ROW_OLD_COPY;
    }
    if (has_data) return is_back ? ROW_OLD_COPY : ROW_OTHER;
    return shard->keeps_files ? ROW_OTHER : ROW_OLD_COPY;
}

/* Whether the absent primary has crashed, rather than been shut down on purpose. Its absence alone
 * cannot tell the two apart. So this needs a voter that saw it disappear without announcing a
 * shutdown, or a majority of voters that crashed together with it. */
static bool has_failed(const struct recovery_case *shard, const struct copy *primary)
{
    if (primary->has_crashed_load) return true;
    const struct voter_answers *voters = &shard->voters;
    unsigned failed = 0, crashed = 0;
    time_ms failed_ms = 0, asked_ms = 0;
    for (const struct tenure_report *report = voters->reports;
         report < voters->reports + voters->count; report++) {
        if (report->state == TENURE_STOPPED || report->state == TENURE_RUNS) return false;
        failed += report->state == TENURE_FAILED;
        crashed += report->state == TENURE_RAN_UNTIL_CRASH;
        if (report->state == TENURE_FAILED) failed_ms = MAX(failed_ms, report->asked_ms);
        asked_ms = MAX(asked_ms, report->asked_ms);
    }
    /* A voter's report that the primary failed is disproved if the primary later asked another
     * voter for a lease. The primary was then running, and only cut off from the first voter. */
    bool has_asked_since = asked_ms - failed_ms > shard->silence_ms;
    COVERAGE_MARK("primary-has-asked-since-silence", failed > 0 && has_asked_since);
    if (failed > 0 && !has_asked_since) return true;
    /* The crash of a single voter is no evidence that the primary crashed too, even if that voter
     * has since become the only one. */
    COVERAGE_MARK("crashed-voter-is-left-alone", crashed == 1 && voters->majority == 1);
    return crashed > 1 && crashed >= voters->majority;
}

static bool has_last_resort(const struct recovery_case *shard, const struct copy_census *census)
{
    if (shard->policy != LOSS_AUTO) return shard->policy == LOSS_YES;
    const struct copy *winner = census->standing;
    if (census->primary->presence == COPY_HEARD || winner == NULL) return false;
    if (HAS_PLANT(shard, PLANT_FAILED_PRIMARY_AWAITED)) return false;
    return has_failed(shard, census->primary) && recovery_has_history(&winner->position) &&
           !winner->is_below_minimum && winner->is_recent;
}

static time_ms find_left_ms(const struct recovery_case *shard, const struct copy_census *census,
                            enum recovery_row row)
{
    /* If the primary is absent and a replica is eligible, the recovery normally waits no longer:
     * the voters have already waited before marking the primary as failed (rows 4 and 5 of the
     * table at the top of this file). The exception is another replica that is still loading. The
     * voters do not know of it, and it may have writes that the eligible replica lacks. */
    if (census->primary->presence != COPY_HEARD && census->eligible != NULL) {
        bool holds = row == ROW_OLD_COPY && census->absent->presence == COPY_LOADING &&
                     shard->can_hold_election && shard->policy != LOSS_YES;
        return holds ? TIME_NEVER : 0;
    }
    time_ms bound_ms = RECOVERY_GRACE_MS;
    if (row == ROW_OTHER && !HAS_PLANT(shard, PLANT_RESTARTED_REPLICA_WINS))
        return has_last_resort(shard, census) ? left_of_minute_ms(shard, census->absent)
                                              : TIME_NEVER;
    if (row == ROW_OLD_COPY) {
        if (census->absent->presence == COPY_LOADING) return TIME_NEVER;
        /* If a replica is eligible for failover, the wait for absent nodes is limited even with
         * cluster-accept-loss no: the best available node has at least the data that an ordinary
         * failover would keep. */
        COVERAGE_MARK("restarted-primary-equals-running-replica", shard->policy == LOSS_NO &&
                                                                      census->eligible != NULL &&
                                                                      census->best->is_primary);
        if (shard->policy == LOSS_NO && census->eligible == NULL) return TIME_NEVER;
        if (HAS_PLANT(shard, PLANT_OLD_COPY_WAITS)) return TIME_NEVER;
        /* Extend the shard's wait by one node timeout. For that long a replica may mistake a
         * restarted primary for a second process with the same id (gossip/duplicate_id.c). After
         * that the replica still needs time to answer. */
        bound_ms += shard->node_timeout_ms;
    }
    return MAX(bound_ms - shard->waited_ms, RECOVERY_GRACE_MS - shard->quiet_ms);
}

/* Whether a shard without data waits, because its storage volume may just be missing. If it served
 * automatically, clients would find their keys gone. Nodes without cluster-member-name do serve,
 * because their users delete the data files to empty a cluster. */
static bool awaits_volume(const struct recovery_case *shard, const struct copy_census *census)
{
    if (HAS_PLANT(shard, PLANT_EMPTY_SHARD_WAITS)) return true;
    if (!shard->misses_volume && census->primary->presence != COPY_GONE) return false;
    return shard->policy == LOSS_NO || (shard->policy == LOSS_AUTO && shard->keeps_files);
}

/* Decides how long to wait for the node with the most data when a recovery cannot promote it. There
 * are two such cases. The node runs Valkey, so it must win an election itself. Or it did not take
 * over when asked to, and no other replica has more data than the primary. */
static struct recovery_verdict defer_to_best(const struct recovery_case *shard,
                                             const struct copy_census *census,
                                             struct recovery_verdict verdict)
{
    const struct copy *next = census->standing;
    verdict.node = census->best;
    if (shard->policy == LOSS_NO || (!next->position.exists && shard->policy != LOSS_YES))
        return verdict;
    /* Wait at least three node timeouts for the node with the most data to take over, since an
     * election in Valkey can take that long. */
    verdict.left_ms = MAX(LOSS_PATIENCE_MS, 3 * shard->node_timeout_ms) - shard->deferred_ms;
    if (verdict.left_ms > 0) return verdict;
    return (struct recovery_verdict){ ROW_OLD_COPY, RECOVERY_PROMOTES, next, TIME_NEVER, true };
}

static struct recovery_verdict decide_by_table(const struct recovery_case *shard,
                                               const struct copy_census *census)
{
    enum recovery_row row = find_row(shard, census);
    if (row == ROW_NO_DATA && awaits_volume(shard, census))
        return verdict_of(row, RECOVERY_DATA_LOST, NULL);
    time_ms left_ms = census->absent != NULL ? find_left_ms(shard, census, row) : 0;
    if (left_ms > 0) return await(row, census->absent, left_ms);

    const struct copy *winner = census->standing;
    struct recovery_verdict verdict = verdict_of(row, RECOVERY_PROMOTES, winner);
    verdict.gives_up = row >= ROW_OLD_COPY;
    if (winner == census->best) return verdict;
    /* Check whether a Valkey replica has more data than the chosen node. This compares offsets, not
     * election ranks: a replica that is not attached to its primary is ranked with offset 0,
     * whatever data it has. */
    bool is_valkey_ahead = winner != NULL && census->best->needs_election &&
                           census->best->position.offset > winner->position.offset;
    COVERAGE_MARK("valkey-replica-is-ahead-of-sibling",
                  is_valkey_ahead && winner != census->primary);
    if (winner == census->primary || is_valkey_ahead) return defer_to_best(shard, census, verdict);
    /* A node without data is not promoted over a replica with data, even if that replica will not
     * stand for election. */
    bool has_nothing = winner == NULL || !winner->position.exists || winner->is_below_minimum;
    if (has_nothing && (winner == NULL || compare(shard, census->best, winner) > 0))
        return verdict_of(row, RECOVERY_NO_FAILOVER, census->best);
    verdict.gives_up |= !winner->is_eligible && compare(shard, census->best, winner) > 0;
    return verdict;
}

/* --- with an in-sync set --- */

/* Whether a node's data (`copy`) may have diverged from `complete`, a copy with every write that it
 * acknowledged. In consensus mode every restart of a primary brings a new config epoch. So a later
 * restart within one config epoch happened in classic mode, where a primary can resume from old
 * files. */
static bool has_forked(const struct copy *copy, const struct copy *complete)
{
    if (complete == NULL || copy->is_complete) return false;
    const struct data_epoch *its = &copy->position.epoch, *known = &complete->position.epoch;
    return its->config_epoch == known->config_epoch && its->restart_ms > known->restart_ms;
}

struct set_census {
    /* The node with the newest data among those whose data continue the in-sync set's replication
     * history. */
    const struct copy *newest;
    /* The node with the newest data among those that may be promoted, and whose data continue the
     * in-sync set's replication history. */
    const struct copy *successor;
    /* The best candidate for promotion among the nodes that have complete data and still run the
     * process that the in-sync set lists. */
    const struct copy *process;
    const struct copy *absent; /* a node of the in-sync set that does not answer, or NULL */
    /* A running member of the in-sync set that has not yet reported what data it has. */
    const struct copy *late;
};

static struct set_census take_set_census(const struct recovery_case *shard,
                                         const struct copy_census *census)
{
    struct set_census set = { 0 };
    for (const struct copy *copy = shard->copies; copy < shard->copies + shard->count; copy++) {
        bool is_loading = copy->presence == COPY_LOADING;
        if (copy->is_in_set && (is_loading || (copy->presence == COPY_UNHEARD && !set.absent)))
            set.absent = copy;
        if (is_loading && copy->is_set_process) set.late = copy;
        if (copy->presence != COPY_HEARD) continue;
        COVERAGE_MARK("copy-has-forked", has_forked(copy, census->complete));
        if (copy->position.has_diverged || has_forked(copy, census->complete)) continue;
        keep_best(shard, &set.newest, copy);
        if (!copy->may_stand) continue;
        keep_best(shard, &set.successor, copy);
        bool is_whole = copy->is_complete || HAS_PLANT(shard, PLANT_MEMBER_BY_NODE_ID);
        if (is_whole && copy->is_set_process) keep_best(shard, &set.process, copy);
    }
    return set;
}

/* Chooses the new primary when no process of the in-sync set can take over, but some node is known
 * to have every synchronous write. */
static struct recovery_verdict choose_complete(const struct recovery_case *shard,
                                               const struct copy_census *census,
                                               const struct set_census *set)
{
    const struct copy *winner = set->successor, *primary = census->primary;
    /* `newest` is set, because a node with complete data never counts as diverged. */
    ensure(set->newest != NULL);
    if (winner == NULL || compare(shard, winner, census->complete) < 0) {
        /* Ignore cluster-replica-no-failover if the primary has returned without its data.
         * Otherwise no node could ever serve the shard. */
        bool lacks_writes =
            primary->presence == COPY_HEARD && (has_forked(primary, census->complete) ||
                                                compare(shard, primary, census->complete) < 0);
        if (!lacks_writes) return verdict_of(ROW_SET_COMPLETE, RECOVERY_NO_FAILOVER, set->newest);
        winner = set->newest;
    }
    /* After a power cut, the nodes reconnect to the voters at different times. So wait up to one
     * heartbeat timeout for a node that may have more asynchronous writes than the node chosen for
     * promotion. */
    bool is_first_choice = winner->may_stand && compare(shard, set->newest, winner) <= 0;
    const struct copy *better = is_first_choice ? census->absent : set->newest;
    time_ms left_ms = shard->silence_ms - MIN(shard->waited_ms, shard->quiet_ms);
    COVERAGE_MARK("newer-copy-cannot-stand-yet",
                  shard->has_quorum && left_ms > 0 && compare(shard, set->newest, winner) > 0);
    if (better != NULL && left_ms > 0) return await(ROW_SET_COMPLETE, better, left_ms);
    COVERAGE_MARK("newer-copy-outside-set",
                  !winner->is_in_set && compare(shard, winner, census->complete) > 0);
    return verdict_of(ROW_SET_COMPLETE, RECOVERY_PROMOTES, winner);
}

/* Whether the restarted primary's data are ahead of those of `process`, a running member of the
 * in-sync set, in the same replication history. The primary then also has every synchronous write,
 * and more asynchronous ones. No other node outside the in-sync set is trusted for being ahead,
 * because the old primary might still be confirming writes. */
static bool is_beyond(const struct recovery_case *shard, const struct copy *primary,
                      const struct copy *process)
{
    const struct position *its = &primary->position, *known = &process->position;
    bool is_same_history =
        memcmp(its->history_id, known->history_id, sizeof(its->history_id)) == 0 ||
        data_epoch_compare(&its->epoch, &known->epoch) == 0;
    if (its->has_diverged || HAS_PLANT(shard, PLANT_SET_BEATS_PRIMARY)) is_same_history = false;
    return (primary->is_complete || is_same_history) && compare(shard, primary, process) > 0;
}

/* Decides how an absent primary is replaced by a replica of its in-sync set. Normally an ordinary
 * election does that. But if the primary was shut down and the replica lags behind it, the shard
 * waits for the primary: even an in-sync replica may lack asynchronous writes. */
static struct recovery_verdict replace_absent(const struct recovery_case *shard,
                                              const struct copy *primary,
                                              const struct copy *process)
{
    if (!shard->is_behind_stop) return verdict_of(ROW_SET_PROCESS, RECOVERY_NONE, NULL);
    bool has_bound =
        shard->policy == LOSS_YES || (shard->policy == LOSS_AUTO && primary->has_crashed_load);
    time_ms left_ms = has_bound ? left_of_minute_ms(shard, primary) : TIME_NEVER;
    COVERAGE_MARK("set-process-awaits-stopped-primary", primary->presence == COPY_UNHEARD);
    if (primary->presence != COPY_GONE && left_ms > 0) return await(ROW_OTHER, primary, left_ms);
    struct recovery_verdict verdict = verdict_of(ROW_SET_PROCESS, RECOVERY_PROMOTES, process);
    verdict.gives_up = primary->presence != COPY_GONE;
    return verdict;
}

static struct recovery_verdict choose_beside_process(const struct recovery_case *shard,
                                                     const struct copy_census *census,
                                                     const struct set_census *set)
{
    const struct copy *primary = census->primary;
    if (primary->presence != COPY_HEARD) return replace_absent(shard, primary, set->process);
    time_ms left_ms = shard->silence_ms / 2 - shard->waited_ms;
    if (set->late != NULL && left_ms > 0) return await(ROW_SET_PROCESS, set->late, left_ms);
    if (!is_beyond(shard, primary, set->process))
        return verdict_of(ROW_SET_PROCESS, RECOVERY_PROMOTES, set->process);
    COVERAGE_MARK("stopped-primary-has-more", primary->is_complete && primary->may_stand);
    COVERAGE_MARK("crashed-primary-has-more", !primary->is_complete && primary->may_stand);
    if (primary->may_stand) return verdict_of(ROW_SET_COMPLETE, RECOVERY_PROMOTES, primary);
    /* The restarted primary cannot be promoted yet, because it has not found the voters. Since it
     * may have more data, the recovery waits for it for up to a node timeout. */
    left_ms = shard->node_timeout_ms - shard->waited_ms;
    if (left_ms > 0) return await(ROW_SET_PROCESS, primary, left_ms);
    return verdict_of(ROW_SET_PROCESS, RECOVERY_PROMOTES, set->process);
}

static struct recovery_verdict choose_without_process(const struct recovery_case *shard,
                                                      const struct copy_census *census,
                                                      const struct set_census *set)
{
    time_ms left_ms = 0;
    if (set->absent != NULL)
        left_ms = shard->policy == LOSS_YES ? left_of_minute_ms(shard, set->absent) : TIME_NEVER;
    if (left_ms > 0) return await(ROW_OTHER, set->absent, left_ms);

    struct recovery_verdict verdict = verdict_of(ROW_SET_LOST, RECOVERY_DATA_LOST, NULL);
    if (census->complete != NULL)
        verdict = choose_complete(shard, census, set);
    else if (census->absent != NULL && census->absent->presence == COPY_LOADING)
        verdict = await(ROW_SET_LOST, census->absent, TIME_NEVER);
    else if (shard->policy == LOSS_YES && census->standing != NULL)
        verdict = verdict_of(ROW_SET_LOST, RECOVERY_PROMOTES, census->standing);
    verdict.gives_up = verdict.reason == RECOVERY_PROMOTES && set->absent != NULL;
    return verdict;
}

/* Decides the recovery of a shard with an in-sync set. The set protects only synchronous writes, so
 * the verdict still says whether other writes may be lost. */
static struct recovery_verdict decide_with_set(const struct recovery_case *shard,
                                               const struct copy_census *census)
{
    struct set_census set = take_set_census(shard, census);
    struct recovery_verdict verdict = set.process != NULL
                                          ? choose_beside_process(shard, census, &set)
                                          : choose_without_process(shard, census, &set);
    if (verdict.reason == RECOVERY_PROMOTES)
        verdict.gives_up |= compare(shard, census->best, verdict.node) > 0;
    /* No recovery is needed here, because an ordinary election will promote a replica. Still report
     * that writes may be lost if that replica is not up to date. */
    if (verdict.reason == RECOVERY_NONE)
        verdict.gives_up = census->primary->presence != COPY_GONE && !set.process->is_up_to_date;
    return verdict;
}

struct recovery_verdict recovery_decide(const struct recovery_case *shard)
{
    struct copy_census census = take_census(shard);
    struct recovery_verdict verdict =
        shard->has_in_sync_set ? decide_with_set(shard, &census) : decide_by_table(shard, &census);
    /* Choosing a shard's primary normally waits for a quorum of voters. Without one, this node may
     * not know the setting of cluster-accept-loss, and nodes with newer data may yet return along
     * with the voters. Neither matters when the former primary resumes and has heard from its whole
     * shard. */
    bool is_final = verdict.row <= ROW_NO_DATA && verdict.reason == RECOVERY_PROMOTES &&
                    verdict.node->is_primary && !shard->misses_volume;
    if (shard->has_quorum || is_final) return verdict;
    return verdict_of(verdict.row, RECOVERY_NEEDS_QUORUM, NULL);
}
