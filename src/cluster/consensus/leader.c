/* The leader's part in consensus: one proposal at a time, and changes of the voters.
 *
 * A proposal is committed when a majority of the voters that it names has saved it. Voters change
 * safely because majorities of consecutive configurations overlap: they differ by one voter, and a
 * change is proposed only after this leader has committed the configuration before it in its own
 * term. Without that, two leaders could change one configuration in different directions.
 *
 * With one or two voters the leader is in every majority. No election can succeed without it, so
 * its own save commits a change to any voters. That lets two voters shrink or grow without
 * depending on the node that is being removed or added. */
#include "cluster/consensus/internal.h"

#define RESEND_MIN_MS       10
#define RESENDS_PER_TIMEOUT 20

static time_ms resend_period_ms(const struct consensus *consensus)
{
    return MAX(accepted_config(consensus)->silence_ms / RESENDS_PER_TIMEOUT, RESEND_MIN_MS);
}

bool leader_has_proposed(const struct consensus *consensus)
{
    ensure(consensus->role == ROLE_LEADER);
    return consensus->store.accepted->stamp.term == consensus->store.term;
}

static bool is_all_committed(const struct consensus *consensus)
{
    const struct consensus_store *store = &consensus->store;
    return stamp_compare(store->accepted->stamp, consensus_value_stamp(store->committed)) == 0;
}

/* Rebuilds the leader's progress table for the accepted configuration. Voters that remain keep
 * their entries. */
static void align_progress(struct consensus *consensus)
{
    const struct voter_config *config = accepted_config(consensus);
    struct voter_progress aligned[VOTERS_MAX] = { 0 };
    for (unsigned i = 0; i < config->count; i++) aligned[i].voter = config->voters[i];
    for (unsigned i = 0; i < VOTERS_MAX; i++) {
        int index = voter_config_find(config, &consensus->progress[i].voter);
        if (index >= 0) aligned[index] = consensus->progress[i];
    }
    memcpy(consensus->progress, aligned, sizeof(aligned));
}

void leader_begin(struct consensus *consensus)
{
    ensure(consensus_is_me(consensus, &consensus->store.vote));
    consensus_become(consensus, ROLE_LEADER);
    consensus->leader = consensus->store.me;
    consensus->attempts = 0;
    consensus->resend_ms = consensus->minority_ms = TIME_NEVER;
    memset(consensus->progress, 0, sizeof(consensus->progress));
    align_progress(consensus);
}

void leader_found(struct consensus *consensus, struct consensus_value *value)
{
    consensus_enter_term(consensus, value->stamp.term);
    consensus_vote(consensus, &consensus->store.me);
    consensus_accept(consensus, value);
    consensus_value_assign(&consensus->commits_when_saved, value);
    leader_begin(consensus);
}

/* --- sending --- */

static bool has_accepted(const struct consensus *consensus, const struct voter_progress *progress)
{
    struct stamp accepted = progress->accepted;
    if (consensus_is_me(consensus, &progress->voter)) accepted = consensus->saving.saved_stamp;
    return stamp_compare(accepted, consensus->store.accepted->stamp) == 0;
}

static bool is_behind(const struct consensus *consensus, const struct voter_progress *progress)
{
    if (consensus_is_me(consensus, &progress->voter)) return false;
    if (!has_accepted(consensus, progress)) return true;
    return is_all_committed(consensus) &&
           stamp_compare(progress->committed, progress->accepted) != 0;
}

static bool may_send(const struct consensus *consensus)
{
    return leader_has_proposed(consensus) && consensus->commits_when_saved == NULL;
}

/* Sends the leader's proposal to a voter, possibly before the leader has saved it to disk. That is
 * safe: the leader's term was saved before its election, and it counts itself towards the majority
 * only once the proposal is saved too. */
static void send_proposal(struct consensus *consensus, const struct voter_progress *progress)
{
    ensure(may_send(consensus));
    struct consensus_message message = consensus_message_of(consensus, CONSENSUS_PROPOSAL);
    message.acknowledged_store_id = progress->voter.store_id;
    message.acknowledged = progress->accepted;
    if (!has_accepted(consensus, progress))
        message.value = consensus_value_share(consensus->store.accepted);
    consensus_send_now(consensus, &progress->voter.node, message);
}

/* A proposal is not sent to a voter that it removes. If that voter accepted the proposal and the
 * leader failed, the voter would refuse its vote to all others, and could not be elected itself. */
static void send_to_voters(struct consensus *consensus, bool skips_suspects)
{
    for (unsigned i = 0; i < accepted_config(consensus)->count; i++) {
        const struct voter_progress *progress = &consensus->progress[i];
        if (skips_suspects && consensus_suspects(consensus, &progress->voter)) continue;
        if (is_behind(consensus, progress)) send_proposal(consensus, progress);
    }
    consensus->resend_ms = consensus->now_ms + resend_period_ms(consensus);
}

bool leader_announce(struct consensus *consensus, const struct voter_identity *voter)
{
    int index = consensus_voter_index(consensus, voter);
    if (index < 0 || !may_send(consensus)) return false;
    send_proposal(consensus, &consensus->progress[index]);
    return true;
}

bool leader_hand_over(struct consensus *consensus, const struct voter_identity *preferred)
{
    const struct voter_progress *chosen = NULL;
    if (!may_send(consensus)) return false;
    for (unsigned i = 0; i < accepted_config(consensus)->count; i++) {
        const struct voter_progress *progress = &consensus->progress[i];
        if (consensus_is_me(consensus, &progress->voter) || !has_accepted(consensus, progress) ||
            consensus_suspects(consensus, &progress->voter))
            continue;
        bool is_preferred = preferred != NULL && voter_identity_equal(preferred, &progress->voter);
        if (chosen == NULL || is_preferred) chosen = progress;
    }
    if (chosen == NULL) return false;
    consensus_send_now(consensus, &chosen->voter.node,
                       consensus_message_of(consensus, CONSENSUS_HANDOVER));
    return true;
}

/* --- proposing --- */

static bool is_in_every_majority(const struct consensus *consensus)
{
    unsigned limit = CONSENSUS_HAS_PLANT(consensus, ALONE_AMONG_THREE) ? 3 : 2;
    return accepted_config(consensus)->count <= limit;
}

enum proposal_verdict leader_judge(const struct consensus *consensus,
                                   const struct voter_config *config)
{
    if (consensus->role != ROLE_LEADER) return PROPOSAL_NOT_LEADER;
    bool is_first = !leader_has_proposed(consensus);
    bool may_overtake =
        CONSENSUS_HAS_PLANT(consensus, SECOND_PROPOSAL) && consensus->commits_when_saved == NULL;
    if (!is_first && !is_all_committed(consensus) && !may_overtake)
        return PROPOSAL_LAST_UNCOMMITTED;
    if (config == NULL || voter_config_equal(config, accepted_config(consensus)))
        return PROPOSAL_ALLOWED;

    if (is_first && !CONSENSUS_HAS_PLANT(consensus, CHANGE_IN_FIRST_PROPOSAL))
        return PROPOSAL_CHANGE_TOO_EARLY;
    if (is_in_every_majority(consensus)) return PROPOSAL_ALLOWED;
    unsigned limit = CONSENSUS_HAS_PLANT(consensus, TWO_VOTERS_AT_ONCE) ? 2 : 1;
    if (voter_config_distance(config, accepted_config(consensus)) > limit)
        return PROPOSAL_CHANGE_TOO_LARGE;
    if (voter_config_find(config, &consensus->store.me) < 0) return PROPOSAL_REMOVES_LEADER;
    return PROPOSAL_ALLOWED;
}

void leader_propose(struct consensus *consensus, struct bytes data,
                    const struct voter_config *config)
{
    ensure(leader_judge(consensus, config) == PROPOSAL_ALLOWED);
    struct stamp stamp = { consensus->store.term, consensus->store.accepted->stamp.version + 1 };
    struct voter_config next = *accepted_config(consensus);
    bool needs_no_others = false;
    if (config != NULL && !voter_config_equal(config, &next)) {
        needs_no_others =
            is_in_every_majority(consensus) && voter_config_distance(config, &next) > 0;
        next = *config;
        next.id = stamp;
    }
    struct consensus_value *value = consensus_value_create(stamp, &next, data);
    consensus_accept(consensus, value);
    align_progress(consensus);
    if (needs_no_others)
        consensus_value_assign(&consensus->commits_when_saved, value);
    else
        send_to_voters(consensus, false);
    consensus_value_destroy(value);
}

/* --- committing --- */

void leader_on_status(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(message->term == consensus->store.term);
    int index = consensus_voter_index(consensus, &message->sender);
    if (index < 0) return;
    /* A voter's answers may arrive out of order. So never lower the record of which values it has
     * accepted and knows to be committed. */
    struct voter_progress *progress = &consensus->progress[index];
    if (stamp_compare(message->accepted, progress->accepted) > 0)
        progress->accepted = message->accepted;
    if (stamp_compare(message->committed, progress->committed) > 0)
        progress->committed = message->committed;
}

static void commit_by_majority(struct consensus *consensus)
{
    const struct voter_config *config = accepted_config(consensus);
    unsigned count = 0;
    if (is_all_committed(consensus)) return;
    for (unsigned i = 0; i < config->count; i++)
        count += has_accepted(consensus, &consensus->progress[i]);
    if (count < voter_config_majority(config)) return;
    consensus_learn(consensus, consensus->store.accepted);
    send_to_voters(consensus, false);
}

/* Steps down as leader, and sends the last commit to the new set of voters. They see that none of
 * them is the leader, and elect one at once. */
static void leave_to_others(struct consensus *consensus)
{
    const struct voter_config *config = accepted_config(consensus);
    consensus_step_down(consensus);
    for (unsigned i = 0; i < config->count; i++)
        consensus_send_committed(consensus, &config->voters[i].node);
}

/* Commits a proposal that needs no other voter's acknowledgement, once this node has saved it. This
 * happens even if the node is no longer the leader, because the saved file already records the
 * proposal as committed. */
static void commit_by_own_save(struct consensus *consensus)
{
    struct consensus_value *value = consensus->commits_when_saved;
    if (value == NULL || stamp_compare(consensus->saving.saved_stamp, value->stamp) < 0) return;
    consensus_learn(consensus, value);
    consensus_value_assign(&consensus->commits_when_saved, NULL);
    if (consensus->role != ROLE_LEADER) return;
    if (consensus_voter_index(consensus, &consensus->store.me) < 0)
        leave_to_others(consensus);
    else
        send_to_voters(consensus, false);
}

/* --- resigning --- */

/* Returns when a leader that suspects most voters resigns: after half a heartbeat timeout. A voter
 * is suspected after half a timeout of silence, so by then they have been silent for a whole
 * timeout. */
static time_ms resignation_ms(const struct consensus *consensus)
{
    if (consensus->minority_ms == TIME_NEVER) return TIME_NEVER;
    return consensus->minority_ms + accepted_config(consensus)->silence_ms / 2;
}

static void watch_majority(struct consensus *consensus)
{
    const struct voter_config *config = accepted_config(consensus);
    unsigned heard = 0;
    for (unsigned i = 0; i < config->count; i++)
        heard += !consensus_suspects(consensus, &config->voters[i]);
    /* A leader that does not hear a majority normally resigns. With two voters it stays, because
     * only a leader can remove the silent voter. */
    if (heard >= voter_config_majority(config) || config->count <= 2)
        consensus->minority_ms = TIME_NEVER;
    else
        consensus->minority_ms = MIN(consensus->minority_ms, consensus->now_ms);
}

/* Returns the time at which the leader's pending save has taken so long that another voter should
 * lead. A leader whose disk was already slow at its election stays: otherwise, where all disks are
 * slow, each leader would hand over in turn. */
static time_ms slow_disk_ms(const struct consensus *consensus)
{
    const struct voter_config *config = accepted_config(consensus);
    if (config->count <= 2 || consensus->saving.began_ms == TIME_NEVER) return TIME_NEVER;
    return consensus->saving.began_ms +
           MAX((time_ms)config->silence_ms / 4, 2 * consensus->saving.takes_ms);
}

static bool has_voter_to_remind(const struct consensus *consensus)
{
    for (unsigned i = 0; i < accepted_config(consensus)->count; i++) {
        const struct voter_progress *progress = &consensus->progress[i];
        if (is_behind(consensus, progress) && !consensus_suspects(consensus, &progress->voter))
            return true;
    }
    return false;
}

/* Returns when the consensus leader must next repeat a message to the voters: either its proposal
 * or, if its disk is slow, its request that another voter become leader. */
static time_ms repeat_ms(const struct consensus *consensus)
{
    if (!may_send(consensus)) return TIME_NEVER;
    if (has_voter_to_remind(consensus)) return consensus->resend_ms;
    return MAX(consensus->resend_ms, slow_disk_ms(consensus));
}

void leader_review(struct consensus *consensus)
{
    commit_by_own_save(consensus);
    if (consensus->role != ROLE_LEADER) return;
    if (may_send(consensus)) commit_by_majority(consensus);
    watch_majority(consensus);
    if (consensus->now_ms >= resignation_ms(consensus)) {
        consensus_step_down(consensus);
        return;
    }
    if (consensus->now_ms < repeat_ms(consensus)) return;
    send_to_voters(consensus, true);
    if (consensus->now_ms >= slow_disk_ms(consensus)) (void)leader_hand_over(consensus, NULL);
}

time_ms leader_deadline(const struct consensus *consensus)
{
    ensure(consensus->role == ROLE_LEADER);
    return MIN(resignation_ms(consensus), repeat_ms(consensus));
}
