/* Runs histories: sim --seed 1 --histories 300. A failing one is shrunk, printed and told again.
 *
 *   --seed S         of the first history; the next ones count up
 *   --histories N    how many (--count is the same)
 *   --primaries P --replicas R --witnesses W --classic C --timeout MS --silence MS
 *   --formation --by-conf
 *                    instead of what the seed would draw
 *   --consensus --no-consensus
 *                    the same; by default, odd seeds use consensus
 *   --rescue         with consensus, and most voters are lost once or more in each history
 *   --shape          with consensus, spares and zones, and orders that change the shape
 *   --names          by formation; nodes have names, and often return without their disks
 *   --sync           with consensus and cluster-sync-copies, as three in sixteen of its seeds are
 *   --outage         nodes return late, empty or never, as with every fifth seed by default
 *   --late           timers are late, and timeouts shrink to milliseconds amid planned failovers
 *   --only NAME      faults of this kind alone
 *   --plant NAME     plants a bug. Succeeds only if a history violates the invariant that the table
 *                    below names for it, and passes without the bug
 *   --expect NAME    with --plant: this invariant instead
 *   --reach NAME     prints the seeds whose histories reach this coverage mark (hooks/marks.h), and
 *                    fails if none does
 *   --tell           tells every fault and trace of what a failure was shrunk to
 *   --verbose        the same of each history
 *   --packets        with these: every input and effect too
 *   --keep-going     counts failures instead of stopping at the first
 *   --list           the same, and does not shrink them */
#include "base/ensure.h"
#include "base/number.h"
#include "hooks/marks.h"
#include "sim/exemptions.h"
#include "sim/history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct arguments {
    uint64_t seed;
    uint64_t histories;
    bool keeps_going;
    bool tells;
    bool only_lists;
    const char *expected; /* the invariant that must catch the planted bug */
    const char *mark;     /* that some history must reach */
    struct sim_options given;
};

static const struct {
    const char *name;
    const char *invariant; /* that must catch it, as sim_fail names it */
} plants[] = {
    [PLANT_NONE] = { "none", NULL },
    [PLANT_VOTE_NOT_SYNCED] = { "vote-not-synced", "vote-on-disk" },
    [PLANT_EPOCH_NOT_RAISED] = { "epoch-not-raised", "failover-in-time" },
    [PLANT_RANK_IGNORED] = { "rank-ignored", "best-replica-wins" },
    [PLANT_LEASE_NEVER_EXPIRES] = { "lease-never-expires", "one-writer" },
    [PLANT_FORMATION_WITHOUT_LOCKS] = { "formation-without-locks", "one-cluster" },
    [PLANT_EMPTY_RESTART_ALLOWED] = { "empty-restart-allowed", "no-sync-from-empty" },
    [PLANT_ELECTION_LATE] = { "election-late", "failover-in-time" },
    [PLANT_PROMISE_TOO_SHORT] = { "promise-too-short", "one-writer" },
    [PLANT_BUSY_RENEWS_LEASE] = { "busy-renews-lease", "one-writer" },
    [PLANT_VOTE_AFTER_RESTART] = { "vote-after-restart", "one-writer" },
    [PLANT_FAILED_LOOKUP_IS_ABSENCE] = { "failed-lookup-is-absence", "one-writer" },
    /* With --consensus --only disks-stall. */
    [PLANT_HAND_OVER_WITHOUT_COMMIT] = { "hand-over-without-commit", "reads-go-on" },
    /* With --shape. */
    [PLANT_FIRST_SLOTS_FILL] = { "first-slots-fill", "shards-are-even" },
    [PLANT_LEAVING_CHANGES] = { "leaving-changes", "slots-move-once" },
    [PLANT_PINS_IGNORED] = { "pins-ignored", "pinned-slots-stay" },
    [PLANT_PAUSE_IGNORED] = { "pause-ignored", "rests-while-paused" },
    [PLANT_SYNC_NOT_AWAITED] = { "sync-not-awaited", "keeps-a-replica" },
    [PLANT_PRIMARIES_SWING] = { "primaries-swing", "stays-in-shape" },
    /* With --outage. */
    [PLANT_RECOVERY_IGNORES_GONE] = { "recovery-ignores-gone", "heals-in-time" },
    [PLANT_EMPTY_SHARD_WAITS] = { "empty-shard-waits", "heals-in-time" },
    [PLANT_COMPLETE_COPY_WAITS] = { "complete-copy-waits", "heals-in-time" },
    [PLANT_CURRENT_REPLICA_WAITS] = { "current-replica-waits", "heals-in-time" },
    [PLANT_OLD_COPY_WAITS] = { "old-copy-waits", "heals-in-time" },
    [PLANT_RESTARTED_REPLICA_WINS] = { "restarted-replica-wins", "waits-for-data" },
    [PLANT_FAILED_PRIMARY_AWAITED] = { "failed-primary-awaited", "heals-in-time" },
    [PLANT_STOP_IS_FAILURE] = { "stop-is-failure", "stops-lose-nothing" },
    [PLANT_STOPPED_VOTER_CRASHED] = { "stopped-voter-crashed", "stops-lose-nothing" },
    [PLANT_AGE_NOT_COUNTED] = { "age-not-counted", "waits-for-data" },
    [PLANT_AGE_BY_OWN_CLOCK] = { "age-by-own-clock", "service-in-time" },
    [PLANT_CRASHING_LOAD_AWAITED] = { "crashing-load-awaited", "heals-in-time" },
    /* With --sync. group/test_sync.c has the others. */
    [PLANT_OUTSIDER_ELECTED] = { "outsider-elected", "only-members-promoted" },
    [PLANT_MEMBER_BY_NODE_ID] = { "member-by-node-id", "in-sync-has-writes" },
    [PLANT_REMOVAL_BEFORE_COMMIT] = { "removal-before-commit", "in-sync-has-writes" },
    [PLANT_ADDITION_AFTER_COMMIT] = { "addition-after-commit", "in-sync-has-writes" },
};

/* What is running when an ensure() of the core ends the program. */
static uint64_t seed_at_hand;

static void tell_seed(void)
{
    printf("ABORTED seed %llu\n", (unsigned long long)seed_at_hand);
}

static bool set_plant(struct arguments *arguments, const char *name)
{
    for (size_t i = 0; i < COUNT_OF(plants); i++) {
        if (plants[i].name == NULL || strcmp(plants[i].name, name) != 0) continue;
        arguments->given.plant = (enum cluster_plant)i;
        return true;
    }
    return false;
}

static bool set_only(struct arguments *arguments, const char *name)
{
    enum fault_kind kind;
    if (!history_find_fault(name, &kind)) return false;
    arguments->given.only_fault = 1 + (unsigned)kind;
    return true;
}

static bool set_option(struct arguments *arguments, const char *name, const char *value)
{
    if (strcmp(name, "--only") == 0) return set_only(arguments, value);
    if (strcmp(name, "--plant") == 0) return set_plant(arguments, value);
    if (strcmp(name, "--expect") == 0) {
        arguments->expected = value;
        return true;
    }
    if (strcmp(name, "--reach") == 0) {
        arguments->mark = value;
        return true;
    }
    uint64_t number;
    if (!number_parse_unsigned(bytes_text(value), &number)) return false;
    if (strcmp(name, "--seed") == 0)
        arguments->seed = number;
    else if (strcmp(name, "--histories") == 0 || strcmp(name, "--count") == 0)
        arguments->histories = number;
    else if (strcmp(name, "--primaries") == 0)
        arguments->given.primaries = (unsigned)number;
    else if (strcmp(name, "--replicas") == 0)
        arguments->given.replicas = (unsigned)number;
    else if (strcmp(name, "--witnesses") == 0)
        arguments->given.witnesses = (unsigned)number;
    else if (strcmp(name, "--classic") == 0)
        arguments->given.classic = (unsigned)number;
    else if (strcmp(name, "--timeout") == 0)
        arguments->given.node_timeout_ms = (time_ms)number;
    else if (strcmp(name, "--silence") == 0)
        arguments->given.silence_timeout_ms = (time_ms)number;
    else
        return false;
    return true;
}

static bool parse(struct arguments *arguments, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--verbose") == 0)
            arguments->given.is_verbose = true;
        else if (strcmp(argv[i], "--tell") == 0)
            arguments->tells = true;
        else if (strcmp(argv[i], "--packets") == 0)
            arguments->given.shows_packets = true;
        else if (strcmp(argv[i], "--keep-going") == 0)
            arguments->keeps_going = true;
        else if (strcmp(argv[i], "--list") == 0)
            arguments->keeps_going = arguments->only_lists = true;
        else if (strcmp(argv[i], "--formation") == 0)
            arguments->given.by_formation = true;
        else if (strcmp(argv[i], "--consensus") == 0)
            arguments->given.has_consensus = true;
        else if (strcmp(argv[i], "--names") == 0)
            arguments->given.has_names = arguments->given.has_consensus =
                arguments->given.by_formation = true;
        else if (strcmp(argv[i], "--no-consensus") == 0)
            arguments->given.never_consensus = true;
        else if (strcmp(argv[i], "--rescue") == 0)
            arguments->given.has_consensus = arguments->given.loses_voters = true;
        else if (strcmp(argv[i], "--shape") == 0)
            arguments->given.reshapes = arguments->given.has_consensus = true;
        else if (strcmp(argv[i], "--sync") == 0)
            arguments->given.draws_copies = arguments->given.has_consensus = true;
        else if (strcmp(argv[i], "--outage") == 0)
            arguments->given.has_outage = true;
        else if (strcmp(argv[i], "--late") == 0)
            arguments->given.is_late = true;
        else if (strcmp(argv[i], "--by-conf") == 0)
            arguments->given.never_by_formation = true;
        else if (i + 1 == argc || !set_option(arguments, argv[i], argv[i + 1]))
            return false;
        else
            i++;
    }
    if (arguments->given.plant == PLANT_NONE && arguments->expected != NULL) return false;
    if (arguments->expected == NULL) arguments->expected = plants[arguments->given.plant].invariant;
    return arguments->histories > 0;
}

static void tell_failure(struct history *history, const struct verdict *verdict,
                         const struct arguments *arguments)
{
    printf("FAILED seed %llu: %s\n", (unsigned long long)history->seed, verdict->text);
    if (arguments->only_lists) return;
    history_shrink(history);
    printf("shrunk to:\n");
    history_print(history);
    struct verdict again;
    history->options.is_verbose = arguments->tells;
    history_run(history, &again);
    printf("  %s\n", again.text);
}

/* Any other violation could hide that the expected check no longer works. */
static bool is_catch(const struct history *history, const struct verdict *verdict,
                     const char *expected)
{
    if (strcmp(verdict->invariant, expected) != 0) return false;
    struct history without = *history;
    struct verdict control;
    without.options.plant = PLANT_NONE;
    without.options.is_verbose = false;
    history_run(&without, &control);
    return control.is_kept;
}

/* Runs the history, and returns whether it has reached the mark, which may be NULL. */
static bool run_and_reach(const struct history *history, struct verdict *verdict, const char *mark)
{
    exemptions_begin_history();
    history_run(history, verdict);
    exemptions_end_history();
    if (mark == NULL || !marks_was_reached(mark)) return false;
    printf("REACHED %s: seed %llu\n", mark, (unsigned long long)history->seed);
    return true;
}

static int fail_unreached(const char *mark)
{
    printf("NOT REACHED: no history has reached the mark %s.\n"
           "If a pinned seed has drifted, write a scenario that reaches the mark. If no script\n"
           "can, pin a seed that the same options find with --seed 1 --histories 1000.\n",
           mark);
    return EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    struct arguments arguments = { .seed = 1, .histories = 100 };
    if (!parse(&arguments, argc, argv)) {
        fprintf(stderr, "usage: see the first lines of tests/sim/main.c\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct timespec start, end;
    clock_gettime(CLOCK_MONOTONIC, &start);
    bool is_planted = arguments.given.plant != PLANT_NONE, is_caught = false, is_reached = false;
    ensure_on_failure(tell_seed);
    uint64_t failures = 0, events = 0, ran = 0, by_evidence = 0, by_silence = 0, digest = 0;
    uint64_t commits = 0, steps = 0, slots = 0, shapes = 0, barriers = 0, recoveries = 0;
    time_ms virtual_ms = 0;
    struct outage_counts outages = { 0 };
    for (uint64_t i = 0; i < arguments.histories; i++) {
        struct history history;
        struct verdict verdict;
        seed_at_hand = arguments.seed + i;
        history_draw(&history, seed_at_hand, &arguments.given);
        if (arguments.given.is_verbose) history_print(&history);
        is_reached |= run_and_reach(&history, &verdict, arguments.mark);
        events += verdict.events;
        commits += verdict.commits;
        barriers += verdict.barriers;
        recoveries += verdict.recoveries;
        shapes += verdict.has_shape;
        steps += verdict.planned_steps;
        slots += verdict.planned_slots;
        virtual_ms += verdict.virtual_ms;
        by_evidence += verdict.replaced_by_evidence;
        by_silence += verdict.replaced_by_silence;
        digest = digest * 31 + verdict.digest;
        outage_counts_add(&outages, &verdict.outage);
        ran++;
        if (verdict.is_kept) continue;
        failures++;
        if (is_planted) {
            bool catches = is_catch(&history, &verdict, arguments.expected);
            printf("%s seed %llu: %s\n", catches ? "CAUGHT" : "NO CATCH",
                   (unsigned long long)history.seed, verdict.text);
            is_caught |= catches;
            if (!catches) continue;
        }
        if (!is_planted || arguments.tells) tell_failure(&history, &verdict, &arguments);
        if (!arguments.keeps_going) break;
    }
    clock_gettime(CLOCK_MONOTONIC, &end);
    double seconds =
        (double)(end.tv_sec - start.tv_sec) + (double)(end.tv_nsec - start.tv_nsec) / 1e9;
    exemptions_print(SIMULATOR_WIDE);
    printf("digest %016llx, %llu commits, %llu barriers, %llu recoveries\n",
           (unsigned long long)digest, (unsigned long long)commits, (unsigned long long)barriers,
           (unsigned long long)recoveries);
    outage_counts_print(&outages);
    printf("planner: %llu steps, %llu slots moved, %llu histories held to their shape\n",
           (unsigned long long)steps, (unsigned long long)slots, (unsigned long long)shapes);
    printf("%llu histories, %llu failed, %lld virtual seconds, %llu events in %.1f s\n",
           (unsigned long long)ran, (unsigned long long)failures, (long long)virtual_ms / 1000,
           (unsigned long long)events, seconds);
    printf("primaries replaced in time: %llu by hard evidence, %llu by silence\n",
           (unsigned long long)by_evidence, (unsigned long long)by_silence);
    if (arguments.mark != NULL && !is_reached && failures == 0)
        return fail_unreached(arguments.mark);
    return (is_planted ? is_caught : failures == 0) ? EXIT_SUCCESS : EXIT_FAILURE;
}
