/* Elections of the consensus leader, on both sides: asking for pre-votes and votes, and giving
 * them.
 *
 * A vote goes to at most one candidate a term, and only to one whose accepted value is at least as
 * new as the voter's. So every leader holds all that was committed before it.
 *
 * The pre-vote changes no state. It keeps a node that is cut off, or was removed without knowing
 * it, from raising the term and deposing a leader that the others still hear.
 *
 * An election must not be overtaken by the next while its votes are being saved, and a candidate
 * cannot know how slow the voters' disks are. So a node takes no part in pre-votes while it saves a
 * vote, and a candidate that asks for pre-votes again still counts the votes that arrive. */
#include "cluster/consensus/internal.h"

/* The delay between the first election attempts of successive voters, so that votes are rarely
 * split. */
#define STAGGER_MS 20
/* The first delay before an election is retried. It doubles with each attempt, in case answers take
 * longer than that. */
#define RETRY_MIN_MS 100

static bool trusts_leader(const struct consensus *consensus)
{
    return consensus_voter_index(consensus, &consensus->leader) >= 0 &&
           !consensus_suspects(consensus, &consensus->leader);
}

static bool is_up_to_date(const struct consensus *consensus, struct stamp theirs)
{
    struct stamp mine = consensus_value_stamp(consensus->store.accepted);
    if (CONSENSUS_HAS_PLANT(consensus, VOTE_BY_VERSION)) return theirs.version >= mine.version;
    return stamp_compare(theirs, mine) >= 0;
}

/* Delays this node's next election by a random time. Another node that has just been elected, or is
 * about to be, needs time to make itself known. */
static void postpone_election(struct consensus *consensus)
{
    if (consensus->store.accepted == NULL) return;
    time_ms limit_ms = MAX((time_ms)accepted_config(consensus)->silence_ms / 2, RETRY_MIN_MS);
    time_ms pause_ms = MIN((time_ms)RETRY_MIN_MS << MIN(consensus->attempts, 16u), limit_ms);
    consensus->election_ms =
        consensus->now_ms + prng_between(&consensus->prng, pause_ms, 2 * pause_ms);
}

static bool is_saving_vote(const struct consensus *consensus)
{
    return consensus->saving.saved_change < consensus->saving.vote_change;
}

/* Postpones this node's next election once its vote is on disk. The vote, or the request for votes,
 * is sent only now. Other voters may need as long to save their votes, after finishing a save that
 * is under way. A random extra delay keeps two candidates from splitting the votes again. One long
 * save after quick ones counts as a disk stall that is over, and must not delay the next
 * election. */
void candidate_on_saved(struct consensus *consensus)
{
    if (!is_saving_vote(consensus)) return;
    time_ms usual_ms = consensus->saving.takes_ms, age_ms = consensus_save_age_ms(consensus);
    if (consensus->store.accepted != NULL)
        usual_ms = MAX(usual_ms, (time_ms)accepted_config(consensus)->silence_ms / 2);
    COVERAGE_MARK("vote-was-saved-after-stall", age_ms > 4 * usual_ms);
    time_ms pause_ms = 2 * MIN(age_ms, usual_ms);
    if (consensus->election_ms >= consensus->now_ms + pause_ms) return;
    consensus->election_ms =
        consensus->now_ms + prng_between(&consensus->prng, pause_ms, 2 * pause_ms);
}

/* --- giving votes --- */

/* Sends the committed metadata to a candidate that was refused a vote, if the metadata that the
 * candidate has accepted are older. */
static void correct(struct consensus *consensus, const struct consensus_message *message)
{
    if (stamp_compare(consensus_value_stamp(consensus->store.committed), message->accepted) > 0)
        consensus_send_committed(consensus, &message->sender.node);
}

static bool are_voters_uncommitted(const struct consensus *consensus)
{
    struct stamp committed = consensus_value_stamp(consensus->store.committed);
    return stamp_compare(accepted_config(consensus)->id, committed) > 0;
}

void candidate_on_prevote(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(message->term >= consensus->store.term);
    /* If the leader itself asks for votes, it has restarted or resigned, so stop treating it as the
     * leader. */
    if (voter_identity_equal(&message->sender, &consensus->leader))
        consensus->leader = (struct voter_identity){ 0 };
    /* A follower normally refuses pre-votes while it trusts its leader. That does not apply if the
     * sender is in a later term, because the leader's term is then over. */
    bool is_outdated = message->term > consensus->store.term && consensus->role != ROLE_LEADER;
    bool is_wanted = message->is_handover || is_outdated || !trusts_leader(consensus);
    if (is_wanted && !is_saving_vote(consensus) && is_up_to_date(consensus, message->accepted)) {
        struct consensus_message grant = consensus_message_of(consensus, CONSENSUS_PREVOTE_GRANT);
        grant.asked_term = message->term;
        consensus_send_saved(consensus, &message->sender.node, grant);
        return;
    }
    if (consensus->role == ROLE_LEADER && leader_announce(consensus, &message->sender)) return;
    correct(consensus, message);
    /* The trusted leader may have restarted, and lost the value that made this node a voter. It
     * then never asks this node for a pre-vote, unless a status reminds it. A committed value
     * needs no reminder, since it is relayed. */
    if (!is_wanted && consensus->role != ROLE_LEADER && are_voters_uncommitted(consensus))
        consensus_send_saved(consensus, &consensus->leader.node,
                             consensus_message_of(consensus, CONSENSUS_STATUS));
}

void candidate_on_status(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(consensus->role != ROLE_LEADER);
    /* Only a node that has voted for itself, and stands no more, can have led in this term. */
    if (consensus->role == ROLE_CANDIDATE || !consensus_is_me(consensus, &consensus->store.vote))
        return;
    /* The ordinary pre-votes reach the voters that this node knows. */
    if (consensus_voter_index(consensus, &message->sender) >= 0) return;
    COVERAGE_MARK("unknown-voter-trusts-former-leader", true);
    consensus_send_saved(consensus, &message->sender.node,
                         consensus_message_of(consensus, CONSENSUS_PREVOTE));
}

void candidate_on_vote(struct consensus *consensus, const struct consensus_message *message)
{
    const struct consensus_store *store = &consensus->store;
    ensure(message->term == store->term);
    if (!is_up_to_date(consensus, message->accepted)) {
        correct(consensus, message);
        return;
    }
    if (store->vote.store_id == 0) consensus_vote(consensus, &message->sender);
    if (!voter_identity_equal(&store->vote, &message->sender)) return;
    consensus_become(consensus, ROLE_FOLLOWER);
    postpone_election(consensus);
    consensus_send_saved(consensus, &message->sender.node,
                         consensus_message_of(consensus, CONSENSUS_VOTE_GRANT));
}

/* --- asking for votes --- */

static void ask_voters(struct consensus *consensus, struct consensus_message request)
{
    const struct voter_config *config = accepted_config(consensus);
    for (unsigned i = 0; i < config->count; i++)
        if (!consensus_is_me(consensus, &config->voters[i]))
            consensus_send_saved(consensus, &config->voters[i].node, request);
    postpone_election(consensus);
}

static void start_prevote(struct consensus *consensus, bool is_handover)
{
    struct consensus_message request = consensus_message_of(consensus, CONSENSUS_PREVOTE);
    request.is_handover = is_handover;
    if (consensus->role != ROLE_CANDIDATE) consensus_become(consensus, ROLE_PRECANDIDATE);
    consensus->prevotes = 0;
    if (is_handover) consensus->leader = (struct voter_identity){ 0 };
    ask_voters(consensus, request);
    consensus->attempts++;
}

static void start_vote(struct consensus *consensus)
{
    consensus_enter_term(consensus, consensus->store.term + 1);
    consensus_become(consensus, ROLE_PRECANDIDATE);
    consensus_become(consensus, ROLE_CANDIDATE);
    consensus_vote(consensus, &consensus->store.me);
    ask_voters(consensus, consensus_message_of(consensus, CONSENSUS_VOTE));
}

void candidate_on_handover(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(message->term == consensus->store.term);
    if (consensus->role == ROLE_LEADER) return;
    if (consensus_voter_index(consensus, &consensus->store.me) >= 0) start_prevote(consensus, true);
}

void candidate_on_grant(struct consensus *consensus, const struct consensus_message *message)
{
    bool is_prevote = message->type == CONSENSUS_PREVOTE_GRANT;
    bool has_asked =
        consensus->role == ROLE_CANDIDATE || (is_prevote && consensus->role == ROLE_PRECANDIDATE);
    if (!has_asked) return;
    if ((is_prevote ? message->asked_term : message->term) != consensus->store.term) return;
    int index = consensus_voter_index(consensus, &message->sender);
    unsigned *grants = is_prevote ? &consensus->prevotes : &consensus->votes;
    if (index >= 0) *grants |= 1u << index;
}

/* Whether the votes in `grants` and this node's own vote are a majority. Like any vote, its own
 * counts only once it is saved to disk. */
static bool has_majority(const struct consensus *consensus, unsigned grants)
{
    unsigned count = (unsigned)__builtin_popcount(grants) + 1;
    return count >= voter_config_majority(accepted_config(consensus)) &&
           consensus_is_saved(consensus);
}

static unsigned rank(const struct consensus *consensus, unsigned my_index)
{
    unsigned before = 0;
    for (unsigned i = 0; i < my_index; i++)
        before += !consensus_suspects(consensus, &accepted_config(consensus)->voters[i]);
    return before;
}

void candidate_review(struct consensus *consensus)
{
    if (consensus->role == ROLE_LEADER) return;
    int my_index = consensus_voter_index(consensus, &consensus->store.me);
    if (my_index < 0 || trusts_leader(consensus)) {
        consensus_become(consensus, ROLE_FOLLOWER);
        consensus->attempts = 0;
        return;
    }
    if (consensus->election_ms == TIME_NEVER)
        consensus->election_ms =
            consensus->now_ms + (time_ms)rank(consensus, (unsigned)my_index) * STAGGER_MS;
    if (consensus->now_ms >= consensus->election_ms) {
        /* Do not start another election attempt while the last one still waits for this node's own
         * save: that attempt has not really begun yet. */
        if (consensus_is_saved(consensus) ||
            (consensus->role == ROLE_FOLLOWER && !is_saving_vote(consensus)))
            start_prevote(consensus, false);
        else
            postpone_election(consensus);
    }
    if (consensus->role == ROLE_CANDIDATE && has_majority(consensus, consensus->votes))
        leader_begin(consensus);
    else if (consensus->role != ROLE_FOLLOWER && has_majority(consensus, consensus->prevotes))
        start_vote(consensus);
}
