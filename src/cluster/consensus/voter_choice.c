/* The choice of voters: the largest odd number of healthy members, at most seven, placed so that
 * one failure takes as few voters as possible.
 *
 * Failed voters are never removed if fewer than three voters would remain: a sole voter that dies
 * leaves the other members without a quorum, however many of them return. So one of three voters
 * may be absent for long.
 *
 * Spares are a minority of the voters if possible, since their machines are the first to be
 * switched off.
 *
 * Failed voters are removed before others are added. Adding a voter to {A, B, failed} would need
 * three votes of four, and a proposal cannot be withdrawn: if the new voter failed too, nothing
 * could commit. Healthy voters are removed only after their replacement was added. */
#include "cluster/consensus/voter_choice.h"

/* The criteria for choosing voters, in their order of importance. Lower is better in each. */
enum cost_part {
    COST_ABSENT,
    COST_SPARES,
    COST_ZONE,
    COST_HOST,
    /* A set of voters that is better only by the criteria below replaces the present voters only
     * after a waiting period. */
    COST_SPREAD_END,
    COST_NO_WITNESS = COST_SPREAD_END,
    COST_ROLE,
    /* The criteria from here on only break ties, in favour of keeping the present voters. */
    COST_QUALITY_END,
    COST_NEW = COST_QUALITY_END,
    COST_NOT_LEADER,
    COST_COUNT
};

struct cost {
    unsigned parts[COST_COUNT];
};

struct selection {
    const struct voter_prospect *members[VOTERS_MAX];
    unsigned count;
};

static int cost_compare(const struct cost *a, const struct cost *b, unsigned part_count)
{
    for (unsigned i = 0; i < part_count; i++)
        if (a->parts[i] != b->parts[i]) return a->parts[i] < b->parts[i] ? -1 : 1;
    return 0;
}

static bool selection_has(const struct selection *selection, const struct voter_identity *voter)
{
    for (unsigned i = 0; i < selection->count; i++)
        if (voter_identity_equal(&selection->members[i]->identity, voter)) return true;
    return false;
}

/* Rates a selection of members as voters, when `wanted` voters are to be chosen. The cost counts
 * drawbacks, such as pairs that share a zone or a host. */
static struct cost cost_of(const struct voter_choice *choice, const struct selection *selection,
                           unsigned wanted)
{
    struct cost cost = { .parts[COST_NOT_LEADER] = !selection_has(selection, &choice->leader) };
    unsigned primaries = 0, spares = 0;
    for (unsigned i = 0; i < selection->count; i++) {
        const struct voter_prospect *member = selection->members[i];
        for (unsigned j = 0; j < i; j++) {
            cost.parts[COST_ZONE] += selection->members[j]->zone == member->zone;
            cost.parts[COST_HOST] += selection->members[j]->host == member->host;
        }
        primaries += member->is_primary;
        spares += member->is_spare;
        cost.parts[COST_NO_WITNESS] += !member->is_witness;
        cost.parts[COST_NEW] += voter_config_find(choice->config, &member->identity) < 0;
    }
    cost.parts[COST_SPARES] = spares - MIN(spares, wanted / 2);
    /* If most voters are primaries, the quorum survives the loss of all replicas; if most are
     * replicas, it survives the loss of all primaries. No choice gives both. A sole voter is always
     * a primary: it can then go on writing whichever other node fails. A witness is never the sole
     * voter, because nobody looks after its machine. */
    cost.parts[COST_ROLE] = choice->prefers_replicas && wanted > 1
                                ? primaries - MIN(primaries, wanted / 2)
                                : selection->count - primaries;
    if (wanted == 1) cost.parts[COST_NO_WITNESS] = selection->count - cost.parts[COST_NO_WITNESS];
    return cost;
}

/* A node that is stopping is usually back within seconds, so it stays a voter if the others are a
 * majority without it. Otherwise it must be removed from the voters while it can still vote for its
 * own removal. */
static bool may_vote(const struct voter_choice *choice, const struct voter_prospect *member,
                     bool has_running_majority)
{
    if (member->health != MEMBER_STOPPING) return member->health == MEMBER_HEALTHY;
    return has_running_majority && voter_config_find(choice->config, &member->identity) >= 0;
}

static bool has_running_majority(const struct voter_choice *choice)
{
    unsigned running = 0;
    for (size_t i = 0; i < choice->member_count; i++) {
        const struct voter_prospect *member = &choice->members[i];
        running += member->health == MEMBER_HEALTHY &&
                   voter_config_find(choice->config, &member->identity) >= 0;
    }
    ensure(running <= choice->config->count);
    return running >= voter_config_majority(choice->config);
}

/* Whether to have three voters even if fewer members are healthy. That needs two members that
 * answer. A stopping voter counts as answering, except in a single shard, where giving up its vote
 * lets the last node serve alone.
 *
 * Once a sole voter has added two more, it needs one of them for every quorum. So it first waits
 * for a member that is likely to stay: not a spare, and not a replica that may yet fail while
 * loading or in its first sync. */
static bool keeps_floor(const struct voter_choice *choice)
{
    unsigned members = 0, spares = 0, answering = 0, steady = 0;
    for (size_t i = 0; i < choice->member_count; i++) {
        const struct voter_prospect *member = &choice->members[i];
        if (member->health == MEMBER_REMOVED) continue;
        members++;
        spares += member->is_spare;
        answering += may_vote(choice, member, !choice->has_one_owner);
        steady += member->health == MEMBER_HEALTHY && !member->is_spare && !member->is_unsynced;
    }
    if (choice->config->count == 1) answering = TEST_HOOK(choice->sole_voter_stays) ? 0 : steady;
    return members >= VOTERS_FLOOR && MIN(members - spares, answering) > VOTERS_FLOOR / 2;
}

/* Adds the member that makes the best voter to the selection. An absent member is added only if
 * there is no other. */
static void add_best(const struct voter_choice *choice, struct selection *selection,
                     unsigned wanted)
{
    ensure(selection->count < VOTERS_MAX);
    bool has_majority = has_running_majority(choice);
    struct selection trial = *selection;
    trial.count++;
    const struct voter_prospect *best = NULL;
    struct cost best_cost = { 0 };
    for (size_t i = 0; i < choice->member_count; i++) {
        const struct voter_prospect *member = &choice->members[i];
        if (selection_has(selection, &member->identity)) continue;
        trial.members[selection->count] = member;
        struct cost cost = cost_of(choice, &trial, wanted);
        cost.parts[COST_ABSENT] = may_vote(choice, member, has_majority) ? 0 : member->health;
        if (best != NULL && cost_compare(&cost, &best_cost, COST_COUNT) >= 0) continue;
        best = member;
        best_cost = cost;
    }
    ensure(best != NULL && best->health != MEMBER_REMOVED);
    selection->members[selection->count++] = best;
}

/* Removes the member whose removal leaves the best selection of voters, and returns it. */
static const struct voter_prospect *remove_worst(const struct voter_choice *choice,
                                                 struct selection *selection, unsigned wanted)
{
    ensure(selection->count > 1);
    struct selection best = { 0 };
    struct cost best_cost = { 0 };
    const struct voter_prospect *worst = NULL;
    for (unsigned i = 0; i < selection->count; i++) {
        struct selection trial = *selection;
        trial.members[i] = trial.members[--trial.count];
        struct cost cost = cost_of(choice, &trial, wanted);
        if (worst != NULL && cost_compare(&cost, &best_cost, COST_COUNT) >= 0) continue;
        worst = selection->members[i];
        best = trial;
        best_cost = cost;
    }
    *selection = best;
    return worst;
}

static struct voter_step change_to(const struct voter_choice *choice,
                                   const struct selection *selection)
{
    struct voter_step step = { .type = VOTERS_CHANGE, .config = *choice->config };
    step.config.count = 0;
    for (unsigned i = 0; i < selection->count; i++) {
        bool is_added = voter_config_add(&step.config, &selection->members[i]->identity);
        ensure(is_added);
    }
    if (voter_config_equal(&step.config, choice->config)) step.type = VOTERS_STAY;
    return step;
}

/* Returns the next step towards removing `voter` from the voters. If `voter` is the leader, the
 * step hands leadership over to one of `remaining` first. */
static struct voter_step remove_voter(const struct voter_choice *choice,
                                      const struct voter_identity *voter,
                                      const struct selection *remaining)
{
    struct voter_step step = { .type = VOTERS_CHANGE, .config = *choice->config };
    if (voter_identity_equal(voter, &choice->leader)) {
        step.type = VOTERS_HAND_OVER;
        if (remaining->count > 0) step.successor = remaining->members[0]->identity;
        return step;
    }
    voter_config_remove(&step.config, (unsigned)voter_config_find(choice->config, voter));
    return step;
}

/* Whether adding the best non-voter and then removing the worst voter gives a better set of voters.
 * Each such swap lowers the set's cost, so swapping cannot go on for ever. */
static bool can_improve(const struct voter_choice *choice, const struct selection *current)
{
    struct selection trial = *current;
    add_best(choice, &trial, current->count);
    (void)remove_worst(choice, &trial, current->count);
    struct cost before = cost_of(choice, current, current->count);
    struct cost after = cost_of(choice, &trial, current->count);
    bool is_stable = choice->stable_for_ms >= VOTER_IMPROVEMENT_WAIT_MS;
    return cost_compare(&after, &before, is_stable ? COST_QUALITY_END : COST_SPREAD_END) < 0;
}

static struct voter_prospect prospect_of(const struct voter_choice *choice,
                                         const struct voter_identity *voter)
{
    for (size_t i = 0; i < choice->member_count; i++)
        if (voter_identity_equal(&choice->members[i].identity, voter)) return choice->members[i];
    return (struct voter_prospect){ .health = MEMBER_REMOVED, .is_silent = true };
}

/* Among voters that must go, the most urgent is removed first. Silent voters are the most urgent,
 * because those that still answer are needed to commit the removals. */
static unsigned removal_urgency(const struct voter_choice *choice,
                                const struct voter_identity *voter)
{
    if (voter_identity_equal(voter, &choice->leader)) return 0;
    return prospect_of(choice, voter).is_silent ? 2 : 1;
}

/* Chooses the next voter to add or remove when there are three or more voters. Only one may then
 * change at a time. `current` holds the present voters that may stay. */
static struct voter_step next_single_change(const struct voter_choice *choice,
                                            struct selection current, unsigned available,
                                            unsigned wanted)
{
    const struct voter_config *config = choice->config;
    const struct voter_identity *unfit = NULL;
    bool has_replacement = available > current.count;
    bool may_change = config->count > wanted || has_replacement;
    bool do_all_run = true;
    for (unsigned i = 0; i < config->count; i++) {
        const struct voter_identity *voter = &config->voters[i];
        struct voter_prospect member = prospect_of(choice, voter);
        may_change |= member.health == MEMBER_REMOVED;
        do_all_run &= member.health == MEMBER_HEALTHY && !member.is_silent;
        if (selection_has(&current, voter)) continue;
        if (unfit == NULL || removal_urgency(choice, voter) > removal_urgency(choice, unfit))
            unfit = voter;
    }
    if (!may_change) return (struct voter_step){ .type = VOTERS_STAY };
    if (unfit != NULL) return remove_voter(choice, unfit, &current);
    if (current.count > wanted) {
        const struct voter_prospect *worst = remove_worst(choice, &current, wanted);
        return remove_voter(choice, &worst->identity, &current);
    }
    /* If the number of voters is odd, add one only if all of them are running. The addition raises
     * the size of a majority, and reaching that majority must not depend on the new voter. */
    bool may_add = do_all_run || current.count % 2 == 0;
    if (may_add && (current.count < wanted || can_improve(choice, &current)))
        add_best(choice, &current, wanted);
    return change_to(choice, &current);
}

struct voter_step voter_choice_next(const struct voter_choice *choice)
{
    const struct voter_config *config = choice->config;
    ensure(voter_config_find(config, &choice->leader) >= 0);
    bool has_majority = has_running_majority(choice);
    struct selection current = { 0 };
    unsigned available = 0, spares = 0, witnesses = 0;
    bool is_any_stopping = false;
    for (size_t i = 0; i < choice->member_count; i++) {
        const struct voter_prospect *member = &choice->members[i];
        is_any_stopping |= member->health == MEMBER_STOPPING;
        if (!may_vote(choice, member, has_majority)) continue;
        available++;
        spares += member->is_spare;
        witnesses += member->is_witness;
        if (voter_config_find(config, &member->identity) >= 0)
            current.members[current.count++] = member;
    }
    /* Do not change the voters while the last nodes with data are stopping. Those nodes must remain
     * voters, so that they can elect a leader when they return. */
    if (available == spares || (is_any_stopping && available == spares + witnesses))
        return (struct voter_step){ .type = VOTERS_STAY };
    unsigned wanted =
        MIN(MIN(available, 2 * (available - spares) - 1), (unsigned)VOTERS_WANTED_MAX);
    if (wanted % 2 == 0) wanted--;
    if (keeps_floor(choice)) wanted = MAX(wanted, VOTERS_FLOOR);
    if (config->count > 2) return next_single_change(choice, current, available, wanted);

    /* With one or two voters, the leader can commit any change of voters alone. Choose at most
     * three voters now; later changes add the rest. */
    struct selection chosen = { 0 };
    wanted = MIN(wanted, VOTERS_FLOOR);
    while (chosen.count < wanted) add_best(choice, &chosen, wanted);
    return change_to(choice, &chosen);
}

struct voter_config voter_choice_first(const struct voter_choice *choice)
{
    struct selection chosen = { 0 };
    unsigned available = 0;
    for (size_t i = 0; i < choice->member_count; i++) {
        const struct voter_prospect *member = &choice->members[i];
        bool is_leader = voter_identity_equal(&member->identity, &choice->leader);
        if (is_leader) chosen.members[chosen.count++] = member;
        available += is_leader || member->health == MEMBER_HEALTHY;
    }
    ensure(chosen.count == 1);
    unsigned wanted = MIN(available, (unsigned)VOTERS_WANTED_MAX);
    if (wanted % 2 == 0) wanted--;
    while (chosen.count < wanted) add_best(choice, &chosen, wanted);
    return change_to(choice, &chosen).config;
}
