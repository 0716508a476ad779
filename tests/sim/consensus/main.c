/* The main program of the consensus simulator. A run may switch on a deliberate bug. It then
 * succeeds only if a simulation that passes without the bug violates the invariant that this file
 * lists for the bug. */
#include "history.h"

#include "base/number.h"
#include "hooks/marks.h"
#include <stdio.h>
#include <stdlib.h>

#define PROGRESS_EVERY 20000

static const char *const invariant_names[INVARIANT_COUNT] = {
    [INVARIANT_ONE_CHAIN] = "one-chain",
    [INVARIANT_ONE_LEADER_A_TERM] = "one-leader-a-term",
    [INVARIANT_SAVED_BEFORE_SHOWN] = "saved-before-shown",
    [INVARIANT_NO_FALSE_ALARM] = "no-false-alarm",
    [INVARIANT_PROGRESS] = "progress",
    [INVARIANT_QUIET] = "quiet",
};

struct plant {
    const char *name;
    /* The deliberate bug to switch on in the consensus core; none if this entry's bug is in the
     * simulator's code around the core. */
    enum consensus_plant plant;
    enum invariant caught_by;
};

static const struct plant plants[] = {
    { "vote-by-version", CONSENSUS_PLANT_VOTE_BY_VERSION, INVARIANT_ONE_CHAIN },
    { "second-proposal", CONSENSUS_PLANT_SECOND_PROPOSAL, INVARIANT_ONE_CHAIN },
    { "two-voters-at-once", CONSENSUS_PLANT_TWO_VOTERS_AT_ONCE, INVARIANT_ONE_CHAIN },
    { "change-in-first-proposal", CONSENSUS_PLANT_CHANGE_IN_FIRST_PROPOSAL, INVARIANT_ONE_CHAIN },
    { "alone-among-three", CONSENSUS_PLANT_ALONE_AMONG_THREE, INVARIANT_ONE_CHAIN },
    { "answer-before-save", CONSENSUS_PLANT_ANSWER_BEFORE_SAVE, INVARIANT_SAVED_BEFORE_SHOWN },
    { "lost-store-keeps-identity", CONSENSUS_PLANT_NONE, INVARIANT_ONE_CHAIN },
};

struct arguments {
    uint64_t seed, histories;
    const struct plant *plant; /* the deliberate bug to switch on, or NULL */
    const char *mark;          /* the coverage mark that a history must reach, or NULL */
    bool is_traced;
};

static bool parse_option(const char *name, const char *value, struct arguments *arguments)
{
    if (strcmp(name, "--seed") == 0)
        return number_parse_unsigned(bytes_text(value), &arguments->seed);
    if (strcmp(name, "--histories") == 0)
        return number_parse_unsigned(bytes_text(value), &arguments->histories);
    if (strcmp(name, "--reach") == 0) {
        arguments->mark = value;
        return true;
    }
    for (size_t i = 0; strcmp(name, "--plant") == 0 && i < COUNT_OF(plants); i++) {
        if (strcmp(value, plants[i].name) != 0) continue;
        arguments->plant = &plants[i];
        return true;
    }
    return false;
}

static bool parse(int count, char **words, struct arguments *arguments)
{
    for (int i = 1; i < count; i++) {
        if (strcmp(words[i], "--trace") == 0)
            arguments->is_traced = true;
        else if (i + 1 < count && parse_option(words[i], words[i + 1], arguments))
            i++;
        else
            return false;
    }
    return true;
}

static void print_violation(uint64_t seed, const struct history_result *result)
{
    printf("--seed %llu: %s: %s\n", (unsigned long long)seed, invariant_names[result->violated],
           result->violation);
    fflush(stdout);
}

static bool find_plant(const struct arguments *arguments)
{
    const struct plant *plant = arguments->plant;
    for (uint64_t seed = arguments->seed; seed - arguments->seed < arguments->histories; seed++) {
        struct history_plan plan = { .seed = seed,
                                     .plant = plant->plant,
                                     .keeps_lost_identity = plant->plant == CONSENSUS_PLANT_NONE,
                                     .is_traced = arguments->is_traced };
        struct history_result result = history_run(&plan);
        if (result.violated != plant->caught_by) continue;
        print_violation(seed, &result);
        return history_run(&(struct history_plan){ .seed = seed }).violated == INVARIANT_NONE;
    }
    printf("%s was not caught by %s\n", plant->name, invariant_names[plant->caught_by]);
    return false;
}

static bool run_histories(const struct arguments *arguments)
{
    unsigned long long failed = 0, commits = 0, terms = 0, stuck = 0, digest = 0;
    for (uint64_t done = 1; done <= arguments->histories; done++) {
        struct history_plan plan = { .seed = arguments->seed + done - 1,
                                     .is_traced = arguments->is_traced };
        struct history_result result = history_run(&plan);
        if (done == 1 && !plan.is_traced) ensure(history_run(&plan).digest == result.digest);
        if (result.violated != INVARIANT_NONE) print_violation(plan.seed, &result);
        failed += result.violated != INVARIANT_NONE;
        commits += result.commits;
        terms += result.terms;
        stuck += result.has_lost_majority;
        digest = digest * 31 + result.digest;
        if (done % PROGRESS_EVERY != 0 && done != arguments->histories) continue;
        printf("%llu histories, %llu failed; %llu commits, %llu terms; %llu lost their majority "
               "for good; digest %016llx\n",
               (unsigned long long)done, failed, commits, terms, stuck, digest);
        fflush(stdout);
    }
    bool is_reached = arguments->mark == NULL || marks_was_reached(arguments->mark);
    if (!is_reached) printf("no history has reached %s\n", arguments->mark);
    return failed == 0 && is_reached;
}

int main(int count, char **words)
{
    struct arguments arguments = { .seed = 1, .histories = 1 };
    if (!parse(count, words, &arguments)) {
        fputs("usage: consensus [--seed S] [--histories N] [--trace] [--plant NAME] "
              "[--reach MARK]\nplants:",
              stderr);
        for (size_t i = 0; i < COUNT_OF(plants); i++) fprintf(stderr, " %s", plants[i].name);
        fputs("\n", stderr);
        return 2;
    }
    bool is_ok = arguments.plant != NULL ? find_plant(&arguments) : run_histories(&arguments);
    return is_ok ? EXIT_SUCCESS : EXIT_FAILURE;
}
