/* The main program of the deep simulator. It runs random simulations (histories), either a given
 * number or for a given time. With --sweep it instead injects faults at the steps of a slot move,
 * one after another. */
#include "history.h"

#include "hooks/marks.h"
#include "os/clock.h"
#include "sim/exemptions.h"
#include "standby.h"
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROGRESS_MS 30000

static const char usage[] =
    "usage: deep [OPTION...]\n"
    "  --seed S          the first seed (1; with --minutes, a fresh one)\n"
    "  --histories N     so many seeds in a row (1)\n"
    "  --minutes N       as many as fit into this time\n"
    "  --only KIND,...   draw from these kinds of fault only\n"
    "  --except KIND,... draw from all others\n"
    "  --mode MODE       classic or consensus (by the seed: two in three have consensus)\n"
    "  --shape           in consensus mode, with orders that change the shape before the faults\n"
    "  --outage          nodes return late, empty or never, as with every eighth seed\n"
    "  --backup          a tool takes cuts meanwhile; the valid ones must be causally closed\n"
    "  --sweep N         of one kind of move: every Nth combination of step, victim and harm\n"
    "  --point P         one such combination\n"
    "  --script NAME     build one rare situation on purpose, in a cluster of the script's own\n"
    "  --trace           print faults, commands and the logs of the nodes\n"
    "  --trace-clients   and every request\n"
    "  --reads-when-down set cluster-allow-reads-when-down, and allow stale reads\n"
    "  --credential      nodes have a secret that is not required, and so prove keys\n"
    "  --names           in consensus mode nodes have names, and lose their disks in a roll\n"
    "  --shared          in consensus mode: change shared users, functions and options\n"
    "  --restore         backups are restored during the faults, in place of the clients\n"
    "  --way-in          a standalone server's data move into one shard, with faults of its own\n"
    "  --from-redis      a replica of Redis takes over, with faults of its own\n"
    "  --standby         an active cluster and its standby, with faults of their own\n"
    "  --story NAME,...  with --standby: these episodes of standby.c, without further faults\n"
    "  --standalone      one shard in consensus mode, with cluster-client-mode standalone\n"
    "                    and search indexes\n"
    "  --pinned          half of the keys are in pinned databases\n"
    "  --proxy           in consensus mode, with clients of proxy-port; --pinned unless --sync\n"
    "  --sync            in consensus mode, with synchronous clients: they must be linearizable\n"
    "  --documents       a quarter of the keys are JSON documents\n"
    "  --queries         clients write hashes and search them; with --proxy also through it\n"
    "  --replica-reads   with --queries or --proxy: replicas get most reads, and faults of their "
    "own\n"
    "  --tight           replicas free their old data in each full sync, as in a small container\n"
    "  --repeat          run each history twice: the runs must be equal\n"
    "  --reach MARK      fail unless a history reaches this coverage mark; print those that do\n"
    "  --expect TEXT     succeed only if a violation with this text is found\n"
    "  --plant NAME      plant a bug of the table in main.c. Succeed only if its invariant\n"
    "                    is violated by a history that passes without it\n"
    "kinds:";

/* A violation begins with the name of its invariant and a colon. */
static const struct plant {
    const char *name;
    const char *flag; /* an older spelling of --plant NAME, or NULL */
    const char *invariant;
    size_t switch_offset; /* the offset of the bool in struct history_plan that plants the bug */
    enum cluster_plant cluster_plant; /* the planted bug, if it is in the cluster core */
    enum proxy_plant proxy_plant;     /* the planted bug, if it is in the proxy */
} plants[] = {
    { "kept-replication-id", "--plant-id", "diverged",
      .switch_offset = offsetof(struct history_plan, keeps_id) },
    { "silent-rollback", NULL, "silent rollback",
      .switch_offset = offsetof(struct history_plan, discards_silently) },
    { "offloaded-stands", NULL, "offloaded primary",
      .switch_offset = offsetof(struct history_plan, offloaded_stands) },
    { "snapshot-misses-change", "--plant-picture", "duplicate",
      .switch_offset = offsetof(struct history_plan, snapshot_iterators_miss) },
    { "expired-hold", NULL, "gap in a cut",
      .switch_offset = offsetof(struct history_plan, counts_expired_hold) },
    { "writes-unanswered", NULL, "over half a second of writes lost",
      .cluster_plant = PLANT_WRITES_UNANSWERED },
    { "source-resumes", NULL, "two writers", .cluster_plant = PLANT_SOURCE_RESUMES },
    { "target-discards", NULL, "moved key lost", .cluster_plant = PLANT_TARGET_DISCARDS },
    { "source-revision", NULL, "moved key lost", .cluster_plant = PLANT_SOURCE_REVISION },
    { "target-revision", NULL, "moved key lost", .cluster_plant = PLANT_TARGET_REVISION },
    { "no-minimum", NULL, "moved key lost", .cluster_plant = PLANT_NO_MINIMUM },
    { "unstarted-source", NULL, "two writers", .cluster_plant = PLANT_UNSTARTED_SOURCE },
    { "restarted-serves", NULL, "moved key lost", .cluster_plant = PLANT_RESTARTED_SERVES },
    { "old-copy-waits", NULL, "heals-in-time", .cluster_plant = PLANT_OLD_COPY_WAITS },
    { "restarted-replica-wins", NULL, "waits-for-data",
      .cluster_plant = PLANT_RESTARTED_REPLICA_WINS },
    { "asynchronous", NULL, "not linearizable",
      .switch_offset = offsetof(struct history_plan, stays_asynchronous) },
    { "outsider-elected", NULL, "not in sync", .cluster_plant = PLANT_OUTSIDER_ELECTED },
    { "member-by-node-id", NULL, "not in sync", .cluster_plant = PLANT_MEMBER_BY_NODE_ID },
    { "ack-by-node-id", NULL, "not in sync", .cluster_plant = PLANT_ACK_BY_NODE_ID },
    { "removal-before-commit", NULL, "not in sync", .cluster_plant = PLANT_REMOVAL_BEFORE_COMMIT },
    { "addition-after-commit", NULL, "not in sync", .cluster_plant = PLANT_ADDITION_AFTER_COMMIT },
    { "read-without-barrier", NULL, "not in sync", .cluster_plant = PLANT_READ_WITHOUT_BARRIER },
    { "sync-from-lower-epoch", NULL, "not in sync", .cluster_plant = PLANT_SYNC_FROM_LOWER_EPOCH },
    { "set-beats-primary", NULL, "confirmed write lost", .cluster_plant = PLANT_SET_BEATS_PRIMARY },
    { "retry-by-error-text", NULL, "duplicate", .proxy_plant = PROXY_PLANT_RETRY_BY_TEXT },
    { "retry-in-doubt", NULL, "duplicate", .proxy_plant = PROXY_PLANT_RETRY_IN_DOUBT },
    { "runs-after-not-run", NULL, "reordered", .proxy_plant = PROXY_PLANT_RUNS_AFTER_NOT_RUN },
    { "new-map-at-once", NULL, "reordered", .proxy_plant = PROXY_PLANT_NEW_MAP_AT_ONCE },
    { "wait-any-tenure", NULL, "confirmed write lost", .proxy_plant = PROXY_PLANT_WAIT_ANY_TENURE },
    { "keeps-cache", NULL, "stale cache", .proxy_plant = PROXY_PLANT_KEEPS_CACHE },
    { "invalidates-early", NULL, "stale cache", .proxy_plant = PROXY_PLANT_INVALIDATES_EARLY },
    { "publish-under-lease", NULL, "silent gap", .cluster_plant = PLANT_PUBLISH_UNDER_LEASE },
    { "ignores-idle-lease", NULL, "needless close", .cluster_plant = PLANT_IGNORES_IDLE_LEASE },
    { "keeps-subscribers", NULL, "silent gap", .proxy_plant = PROXY_PLANT_KEEPS_SUBSCRIBERS },
    { "slot-counted-twice", NULL, "counted twice",
      .switch_offset = offsetof(struct history_plan, parts_count_all_slots) },
    { "slot-left-out", NULL, "short result", .proxy_plant = PROXY_PLANT_PART_WITH_OTHER_SLOTS },
    { "stale-key", NULL, "short result",
      .switch_offset = offsetof(struct history_plan, skips_stale_keys) },
    { "edit-keeps-no-old-value", NULL, "mixed moments",
      .switch_offset = offsetof(struct history_plan, misses_edits) },
    { "replaced-primary-answers", NULL, "stale row",
      .proxy_plant = PROXY_PLANT_PART_WITHOUT_LEASE },
    { "earlier-question", NULL, "stale read", .proxy_plant = PROXY_PLANT_EARLIER_QUESTION },
    { "ahead-of-stream", NULL, "stale read", .proxy_plant = PROXY_PLANT_AHEAD_OF_STREAM },
    { "confirms-leaseless", NULL, "stale read", .proxy_plant = PROXY_PLANT_CONFIRMS_LEASELESS },
    { "confirms-undecided", NULL, "stale read", .proxy_plant = PROXY_PLANT_CONFIRMS_UNDECIDED },
    { "ignores-slot-mark", NULL, "stale read", .proxy_plant = PROXY_PLANT_IGNORES_SLOT_MARK },
    { "replicas-clock", NULL, "expired early", .proxy_plant = PROXY_PLANT_REPLICAS_CLOCK },
    { "write-overtakes-read", NULL, "reordered", .proxy_plant = PROXY_PLANT_WRITE_OVERTAKES },
    { "omits-for-replica", NULL, "short result", .proxy_plant = PROXY_PLANT_OMITS_FOR_REPLICA },
    { "yield-times-out", NULL, "two writers", .cluster_plant = PLANT_YIELD_TIMES_OUT },
    { "yield-ignores-replicas", NULL, "write lost", .cluster_plant = PLANT_YIELD_IGNORES_REPLICAS },
    { "standby-ignores-slots", NULL, "no past state",
      .cluster_plant = PLANT_STANDBY_IGNORES_SLOTS },
    { "standby-ignores-losses", NULL, "not in a file",
      .cluster_plant = PLANT_STANDBY_IGNORES_LOSSES },
    { "standby-never-stops", NULL, "copy given up", .cluster_plant = PLANT_STANDBY_NEVER_STOPS },
    { "standby-counts", NULL, "standby counts", .cluster_plant = PLANT_STANDBY_COUNTS },
    { "foreign-epoch", NULL, "no failover", .cluster_plant = PLANT_FOREIGN_EPOCH },
    { "minimum-stays", NULL, "no failover", .cluster_plant = PLANT_MINIMUM_STAYS },
};

struct run {
    struct history_plan plan;
    /* The options that chose the kinds of fault, for the command line that reproduces a failure. */
    char selection[512];
    uint64_t histories_wanted, stride;
    double minutes;
    bool has_seed, repeats;
    const char *expected;
    const char *mark;          /* the COVERAGE_MARK that a simulated run must reach; NULL: none */
    const struct plant *plant; /* the deliberate bug to switch on; NULL: none */

    uint64_t histories, episodes, failed, shared_changes;
    uint64_t restores, failed_restores;
    uint64_t reached; /* how many simulation runs have reached the coverage mark `mark` */
    uint64_t digest;  /* a hash of the events of all runs; a refactoring must not change it */
    bool has_found_expected;
    struct ledger_counts counts;
    struct outage_counts outages;
};

/* The options that reproduce the current history. They are printed if an assertion fails. */
static char current[640];

static void on_crash(int signal_number)
{
    (void)!write(STDERR_FILENO, current, strlen(current));
    (void)!write(STDERR_FILENO, ": crashed\n", strlen(": crashed\n"));
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

/* ---- options ---- */

static bool parse_kinds(const char *text, uint64_t *kinds)
{
    *kinds = 0;
    struct bytes rest = bytes_text(text), name;
    while (bytes_next_part(&rest, ',', &name)) {
        size_t i = 0;
        while (faults[i].name != NULL && !bytes_equal(name, bytes_text(faults[i].name))) i++;
        if (faults[i].name == NULL) return false;
        *kinds |= (uint64_t)1 << i;
    }
    return *kinds != 0;
}

static void set_plant(struct history_plan *plan, const struct plant *plant, bool is_on)
{
    if (plant->cluster_plant != PLANT_NONE)
        plan->cluster_plant = is_on ? plant->cluster_plant : PLANT_NONE;
    else if (plant->proxy_plant != PROXY_PLANT_NONE)
        plan->proxy_plant = is_on ? plant->proxy_plant : PROXY_PLANT_NONE;
    else
        *(bool *)((char *)plan + plant->switch_offset) = is_on;
}

static bool parse_plant(struct run *run, const char *word, bool is_flag)
{
    for (size_t i = 0; i < COUNT_OF(plants) && run->plant == NULL; i++) {
        const char *spelling = is_flag ? plants[i].flag : plants[i].name;
        if (spelling == NULL || strcmp(word, spelling) != 0) continue;
        run->plant = &plants[i];
        set_plant(&run->plan, run->plant, true);
        return true;
    }
    return false;
}

static const char *const mode_names[] = {
    [HISTORY_CLASSIC] = "classic",
    [HISTORY_CONSENSUS] = "consensus",
};

static bool parse_mode(struct run *run, const char *word)
{
    run->plan.mode =
        strcmp(word, mode_names[HISTORY_CLASSIC]) == 0 ? HISTORY_CLASSIC : HISTORY_CONSENSUS;
    return strcmp(word, mode_names[run->plan.mode]) == 0;
}

static bool parse_valued(struct run *run, const char *name, const char *value)
{
    uint64_t number = 0;
    bool is_number = number_parse_unsigned(bytes_text(value), &number);
    bool is_only = strcmp(name, "--only") == 0;
    if (is_only || strcmp(name, "--except") == 0) {
        snprintf(run->selection, sizeof(run->selection), " %s %s", name, value);
        if (!parse_kinds(value, &number)) return false;
        run->plan.kinds = is_only ? number : ~number;
        return true;
    }
    if (strcmp(name, "--minutes") == 0)
        return number_parse_double(bytes_text(value), &run->minutes) && run->minutes > 0;
    if (strcmp(name, "--mode") == 0) return parse_mode(run, value);
    if (strcmp(name, "--plant") == 0) return parse_plant(run, value, false);
    if (strcmp(name, "--script") == 0) {
        run->plan.script = script_find(value);
        return run->plan.script != NULL;
    }
    if (strcmp(name, "--story") == 0) {
        snprintf(run->selection, sizeof(run->selection), " %s %s", name, value);
        run->plan.story = value;
        return standby_story_is_valid(value);
    }
    if (strcmp(name, "--reach") == 0) {
        run->mark = value;
        return true;
    }
    if (strcmp(name, "--expect") == 0) {
        run->expected = value;
        return true;
    }
    if (strcmp(name, "--seed") == 0) {
        run->plan.seed = number;
        run->has_seed = true;
    } else if (strcmp(name, "--histories") == 0 && number > 0) {
        run->histories_wanted = number;
    } else if (strcmp(name, "--sweep") == 0 && number > 0 && number < POINT_ANY) {
        run->stride = number;
    } else if (strcmp(name, "--point") == 0 && number < POINT_ANY) {
        run->plan.point = (unsigned)number;
    } else {
        return false;
    }
    return is_number;
}

/* Keeps only the kinds of fault that work with a single shard. Returns false if no kind is left. */
static bool keep_kinds_of_one_shard(struct history_plan *plan)
{
    uint64_t kinds = 0;
    for (size_t i = 0; faults[i].name != NULL; i++)
        if (!(faults[i].needs & (NEEDS_TWO_SHARDS | NEEDS_LONG_LEASE | NEEDS_SLOT_MOVES)))
            kinds |= (uint64_t)1 << i;
    plan->kinds &= kinds;
    return plan->kinds != 0;
}

/* A scripted scenario defines its own cluster and fault, so the command-line options that would
 * choose them are dropped. */
static bool settle_script(struct run *run)
{
    const struct history_plan *plan = &run->plan;
    if (run->selection[0] != 0 || run->stride > 0) return false;
    if (run->plant != NULL && run->plant->cluster_plant == PLANT_NONE) return false;
    run->plan = (struct history_plan){ .seed = plan->seed,
                                       .script = plan->script,
                                       .point = POINT_ANY,
                                       .moves_in = plan->script->moves_in,
                                       .cluster_plant = plan->cluster_plant,
                                       .trace = plan->trace };
    return true;
}

/* Derives the cluster's mode and the kinds of faults from the command-line options. Returns false
 * if the options contradict each other. */
static bool settle_plan(struct run *run)
{
    const struct history_plan *plan = &run->plan;
    run->plan.draws_outages = plan->kinds == UINT64_MAX && !plan->reshapes && !plan->shares &&
                              !plan->restores && !plan->takes_backups && !plan->has_sync_clients;
    if (plan->has_proxy) {
        if (plan->mode == HISTORY_CLASSIC || plan->hides_cluster || plan->restores) return false;
        run->plan.mode = HISTORY_CONSENSUS;
        run->plan.pins |= !plan->has_sync_clients && !plan->has_queries;
        run->plan.draws_outages = false;
    }
    if (plan->has_outage && !plan->draws_outages) return false;
    if (plan->pins && (plan->hides_cluster || plan->restores || plan->has_sync_clients))
        return false;
    if (plan->has_queries && (plan->pins || plan->hides_cluster || plan->restores ||
                              plan->has_sync_clients || plan->reads_when_down))
        return false;
    if (run->plan.reshapes && run->plan.mode == HISTORY_CLASSIC) return false;
    if (plan->has_documents && (plan->restores || plan->has_sync_clients)) return false;
    if (run->plan.has_sync_clients && (run->plan.mode == HISTORY_CLASSIC || run->plan.restores))
        return false;
    if (run->plan.has_sync_clients) run->plan.mode = HISTORY_CONSENSUS;
    if (run->plan.reshapes) run->plan.mode = HISTORY_CONSENSUS;
    if (run->plan.shares || run->plan.hides_cluster) run->plan.mode = HISTORY_CONSENSUS;
    if (run->plan.hides_cluster && (run->plan.reshapes || !keep_kinds_of_one_shard(&run->plan)))
        return false;
    unsigned lacks = run->plan.has_sync_clients ? NEEDS_NO_SYNC : NEEDS_SYNC;
    lacks |= run->plan.has_proxy ? NEEDS_NO_SYNC : NEEDS_PROXY;
    if (run->plan.takes_backups) lacks |= NEEDS_NO_BACKUP;
    if (!run->plan.reads_replicas) lacks |= NEEDS_REPLICA_READS;
    if (!run->plan.is_tight) lacks |= NEEDS_TIGHT;
    if (run->plan.restores) lacks |= NEEDS_ITS_KEYS;
    for (size_t i = 0; faults[i].name != NULL; i++)
        if (faults[i].needs & lacks) run->plan.kinds &= ~((uint64_t)1 << i);
    bool has_any = false, needs_points = run->stride > 0 || run->plan.point != POINT_ANY;
    for (size_t i = 0; faults[i].name != NULL; i++) {
        if (!(run->plan.kinds >> i & 1)) continue;
        if (needs_points && (has_any || !faults[i].has_points)) return false;
        has_any = true;
    }
    return has_any;
}

static bool parse(int count, char **words, struct run *run)
{
    for (int i = 1; i < count; i++) {
        if (strcmp(words[i], "--trace") == 0)
            run->plan.trace = TRACE_NODES;
        else if (strcmp(words[i], "--trace-clients") == 0)
            run->plan.trace = TRACE_CLIENTS;
        else if (parse_plant(run, words[i], true))
            continue;
        else if (strcmp(words[i], "--reads-when-down") == 0)
            run->plan.reads_when_down = true;
        else if (strcmp(words[i], "--credential") == 0)
            run->plan.has_credential = true;
        else if (strcmp(words[i], "--shape") == 0)
            run->plan.reshapes = true;
        else if (strcmp(words[i], "--outage") == 0)
            run->plan.has_outage = true;
        else if (strcmp(words[i], "--backup") == 0)
            run->plan.takes_backups = true;
        else if (strcmp(words[i], "--names") == 0)
            run->plan.has_names = true;
        else if (strcmp(words[i], "--shared") == 0)
            run->plan.shares = true;
        else if (strcmp(words[i], "--restore") == 0)
            run->plan.restores = true;
        else if (strcmp(words[i], "--way-in") == 0)
            run->plan.moves_in = true;
        else if (strcmp(words[i], "--from-redis") == 0)
            run->plan.is_from_redis = true;
        else if (strcmp(words[i], "--standby") == 0)
            run->plan.has_standby = true;
        else if (strcmp(words[i], "--standalone") == 0)
            run->plan.hides_cluster = true;
        else if (strcmp(words[i], "--pinned") == 0)
            run->plan.pins = true;
        else if (strcmp(words[i], "--proxy") == 0)
            run->plan.has_proxy = true;
        else if (strcmp(words[i], "--sync") == 0)
            run->plan.has_sync_clients = true;
        else if (strcmp(words[i], "--documents") == 0)
            run->plan.has_documents = true;
        else if (strcmp(words[i], "--queries") == 0)
            run->plan.has_queries = true;
        else if (strcmp(words[i], "--replica-reads") == 0)
            run->plan.reads_replicas = true;
        else if (strcmp(words[i], "--tight") == 0)
            run->plan.is_tight = true;
        else if (strcmp(words[i], "--repeat") == 0)
            run->repeats = true;
        else if (i + 1 < count && parse_valued(run, words[i], words[i + 1]))
            i++;
        else
            return false;
    }
    if (run->plan.story != NULL && !run->plan.has_standby) return false;
    return run->plan.script != NULL ? settle_script(run) : settle_plan(run);
}

/* ---- running ---- */

/* Whether the run ended in exactly the expected violation. Accepting any other violation could hide
 * that the expected check no longer works. */
static bool is_expected(const struct run *run, const struct history_result *result)
{
    if (run->expected != NULL && strstr(result->why, run->expected) == NULL) return false;
    if (run->plant == NULL) return run->expected != NULL;
    if (strcmp(result->invariant, run->plant->invariant) != 0) return false;
    struct history_plan without = run->plan;
    struct history_result control;
    set_plant(&without, run->plant, false);
    without.trace = TRACE_NOTHING;
    history_run(&without, &control);
    return control.why[0] == 0;
}

static void print_current(const struct run *run)
{
    int size =
        snprintf(current, sizeof(current), "--seed %llu%s%s", (unsigned long long)run->plan.seed,
                 run->selection, run->plan.reads_when_down ? " --reads-when-down" : "");
    if (run->plan.script != NULL) {
        snprintf(current + size, sizeof(current) - (size_t)size, " --script %s",
                 run->plan.script->fault.name);
        return;
    }
    if (run->plan.shares)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --shared");
    if (run->plan.has_credential)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --credential");
    if (run->plan.hides_cluster)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --standalone");
    if (run->plan.pins)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --pinned");
    if (run->plan.has_proxy)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --proxy");
    if (run->plan.has_sync_clients)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --sync");
    if (run->plan.has_documents)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --documents");
    if (run->plan.has_queries)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --queries");
    if (run->plan.reads_replicas)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --replica-reads");
    if (run->plan.is_tight)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --tight");
    if (run->plan.restores)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --restore");
    if (run->plan.moves_in)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --way-in");
    if (run->plan.has_standby)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --standby");
    if (run->plan.is_from_redis)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --from-redis");
    if (run->plan.mode != HISTORY_ANY_MODE)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --mode %s",
                         mode_names[run->plan.mode]);
    if (run->plan.has_names)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --names");
    if (run->plan.has_outage)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --outage");
    if (run->plan.reshapes)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --shape");
    if (run->plan.takes_backups)
        size += snprintf(current + size, sizeof(current) - (size_t)size, " --backup");
    if (run->plan.point != POINT_ANY)
        snprintf(current + size, sizeof(current) - (size_t)size, " --point %u", run->plan.point);
}

static void run_history(struct run *run, struct history_result *result)
{
    print_current(run);
    marks_reset();
    exemptions_begin_history();
    history_run(&run->plan, result);
    exemptions_end_history();
    if (run->mark != NULL && marks_was_reached(run->mark)) {
        run->reached++;
        printf("%s: reaches %s\n", current, run->mark);
    }
    if (run->repeats && result->why[0] == 0) {
        uint64_t digest = result->digest;
        history_run(&run->plan, result);
        if (result->digest != digest) snprintf(result->why, sizeof(result->why), "two runs differ");
    }
    run->histories++;
    run->digest = run->digest * 31 + result->digest;
    run->episodes += result->episodes;
    run->restores += result->restores;
    run->failed_restores += result->failed_restores;
    run->shared_changes += result->shared_changes;
    run->counts.acknowledged += result->counts.acknowledged;
    run->counts.confirmed += result->counts.confirmed;
    run->counts.cut_attempts += result->counts.cut_attempts;
    run->counts.cuts += result->counts.cuts;
    run->counts.reads += result->counts.reads;
    run->counts.lost_unconfirmed += result->counts.lost_unconfirmed;
    run->counts.lost_in_restarts += result->counts.lost_in_restarts;
    run->counts.lost_given_up += result->counts.lost_given_up;
    outage_counts_add(&run->outages, &result->outage);
    run->counts.sync_replies += result->counts.sync_replies;
    run->counts.sync_refused += result->counts.sync_refused;
    run->counts.sync_unconfirmed += result->counts.sync_unconfirmed;
    run->counts.sync_excuses += result->counts.sync_excuses;
    run->counts.proxy_replies += result->counts.proxy_replies;
    run->counts.proxy_scans += result->counts.proxy_scans;
    run->counts.proxy_messages += result->counts.proxy_messages;
    run->counts.proxy_cached += result->counts.proxy_cached;
    run->counts.proxy_timeouts += result->counts.proxy_timeouts;
    run->counts.proxy_closed += result->counts.proxy_closed;
    run->counts.query_results += result->counts.query_results;
    run->counts.query_errors += result->counts.query_errors;
    run->counts.graph_rows += result->counts.graph_rows;
    run->counts.graph_misses += result->counts.graph_misses;
    if (result->why[0] == 0) return;
    run->failed++;
    if (is_expected(run, result)) run->has_found_expected = true;
    printf("%s: %s\n", current, result->why);
    fflush(stdout);
}

/* Runs histories with the fault at later and later points of a slot move, up to the first step that
 * the move does not reach. Consecutive seeds start at different points. */
static void run_sweep(struct run *run)
{
    struct history_result result = { .is_past_last_step = false };
    for (uint64_t point = run->plan.seed % run->stride; !result.is_past_last_step;
         point += run->stride) {
        run->plan.point = (unsigned)point;
        run_history(run, &result);
    }
}

static void print_totals(const struct run *run)
{
    outage_counts_print(&run->outages);
    if (run->plan.restores)
        printf("%llu restores finished, %llu failed or interrupted\n",
               (unsigned long long)run->restores, (unsigned long long)run->failed_restores);
    if (run->plan.shares)
        printf("%llu changes of shared settings acknowledged\n",
               (unsigned long long)run->shared_changes);
    printf("%llu histories, %llu faults, %llu violations; %llu reads, %llu writes acknowledged, "
           "%llu confirmed; allowed losses: %llu unconfirmed, %llu whose holders all restarted, "
           "%llu given up\n",
           (unsigned long long)run->histories, (unsigned long long)run->episodes,
           (unsigned long long)run->failed, (unsigned long long)run->counts.reads,
           (unsigned long long)run->counts.acknowledged, (unsigned long long)run->counts.confirmed,
           (unsigned long long)run->counts.lost_unconfirmed,
           (unsigned long long)run->counts.lost_in_restarts,
           (unsigned long long)run->counts.lost_given_up);
    if (run->plan.has_sync_clients)
        printf("%llu synchronous replies checked, %llu NOREPLICAS, %llu UNCONFIRMED; "
               "%.1f %% of the slots' episodes were outside the promise\n",
               (unsigned long long)run->counts.sync_replies,
               (unsigned long long)run->counts.sync_refused,
               (unsigned long long)run->counts.sync_unconfirmed,
               100.0 * (double)run->counts.sync_excuses / GROUP_COUNT /
                   (double)MAX(run->episodes, 1));
    if (run->plan.has_proxy)
        printf("%llu replies through proxy-port, %llu MASTERDOWN, %llu whole scans; "
               "%llu connections closed by a running node\n",
               (unsigned long long)run->counts.proxy_replies,
               (unsigned long long)run->counts.proxy_timeouts,
               (unsigned long long)run->counts.proxy_scans,
               (unsigned long long)run->counts.proxy_closed);
    if (run->plan.has_proxy)
        printf("%llu messages have arrived; %llu cached values were current\n",
               (unsigned long long)run->counts.proxy_messages,
               (unsigned long long)run->counts.proxy_cached);
    if (run->plan.has_queries)
        printf("%llu results of queries checked, %llu errors; graphs missed %llu of %llu rows\n",
               (unsigned long long)run->counts.query_results,
               (unsigned long long)run->counts.query_errors,
               (unsigned long long)run->counts.graph_misses,
               (unsigned long long)run->counts.graph_rows);
    if (run->plan.takes_backups)
        printf("%llu valid cuts in %llu attempts\n", (unsigned long long)run->counts.cuts,
               (unsigned long long)run->counts.cut_attempts);
    fflush(stdout);
}

static void run_seeds(struct run *run)
{
    time_ms reported_ms = clock_now_ms();
    time_ms until_ms = reported_ms + (time_ms)(run->minutes * 60000);
    for (uint64_t done = 0; !run->has_found_expected; done++, run->plan.seed++) {
        if (run->minutes > 0 ? clock_now_ms() >= until_ms : done >= run->histories_wanted) break;
        struct history_result result;
        if (run->stride > 0)
            run_sweep(run);
        else
            run_history(run, &result);
        if (clock_now_ms() - reported_ms < PROGRESS_MS) continue;
        reported_ms = clock_now_ms();
        print_totals(run);
    }
}

static void print_usage(void)
{
    fputs(usage, stderr);
    for (size_t i = 0; faults[i].name != NULL; i++)
        fprintf(stderr, "%s%s", i % 6 == 0 ? "\n  " : " ", faults[i].name);
    fputs("\nscripts:", stderr);
    for (size_t i = 0; scripts[i].fault.name != NULL; i++)
        fprintf(stderr, "%s%s", i % 4 == 0 ? "\n  " : " ", scripts[i].fault.name);
    fputs("\n", stderr);
}

static void print_missed_mark(const struct run *run)
{
    printf("No history has reached the coverage mark %s, so this run does not test it.\n"
           "Check that a COVERAGE_MARK has that name. If so, %s\n",
           run->mark,
           run->plan.script != NULL
               ? "see with --trace where the script goes astray, and repair it."
               : "the seed has drifted: replace it by a script in tests/sim/deep/scripts.c.\n"
                 "With --histories N, this option prints the seeds that reach the mark.");
}

int main(int count, char **words)
{
    struct run run = { .plan = { .seed = 1, .kinds = UINT64_MAX, .point = POINT_ANY },
                       .histories_wanted = 1 };
    if (!parse(count, words, &run)) {
        print_usage();
        return 2;
    }
    if (run.minutes > 0 && !run.has_seed) run.plan.seed = (uint64_t)clock_wall_ms();
    signal(SIGABRT, on_crash);
#ifndef __SANITIZE_ADDRESS__ /* leave SIGSEGV to ASan, which reports it better and ends the run */
    signal(SIGSEGV, on_crash);
#endif
    run_seeds(&run);
    exemptions_print(SIMULATOR_DEEP);
    printf("digest %016llx\n", (unsigned long long)run.digest);
    print_totals(&run);
    if (run.mark != NULL && run.reached == 0) {
        print_missed_mark(&run);
        return 1;
    }
    return run.expected != NULL || run.plant != NULL ? !run.has_found_expected : run.failed > 0;
}
