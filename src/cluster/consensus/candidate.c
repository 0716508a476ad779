/* Elections of the consensus leader, on both sides: asking for pre-votes and votes, and giving
 * them.
 *
 * A vote goes to at most one candidate a term, and only to one whose accepted value is at least as
 * new as the voter's. So every leader holds all that was committed before it.
 *
 * The pre-vote changes no state. It keeps a node that is cut off, or was removed without knowing
 * it, from raising the term and deposing a leader that the others still hear. */
#include "cluster/consensus/internal.h"

#define STAGGER_MS   20  /* between the voters' first attempts, so that votes are rarely split */
#define RETRY_MIN_MS 100 /* doubles with each attempt, in case saves take longer than that */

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

/* A node that has just been elected elsewhere, or is about to be, needs time to make itself known.
 */
static void postpone_election(struct consensus *consensus)
{
    if (consensus->store.accepted == NULL) return;
    time_ms limit_ms = MAX((time_ms)accepted_config(consensus)->silence_ms / 2, RETRY_MIN_MS);
    time_ms pause_ms = MIN((time_ms)RETRY_MIN_MS << MIN(consensus->attempts, 16u), limit_ms);
    consensus->election_ms =
        consensus->now_ms + prng_between(&consensus->prng, pause_ms, 2 * pause_ms);
}

/* --- giving votes --- */

/* Tells a refused candidate what it has missed. */
static void correct(struct consensus *consensus, const struct consensus_message *message)
{
    if (stamp_compare(consensus_value_stamp(consensus->store.committed), message->accepted) > 0)
        consensus_send_committed(consensus, &message->sender.node);
}

void candidate_on_prevote(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(message->term >= consensus->store.term);
    /* A leader that asks for votes has restarted or resigned. */
    if (voter_identity_equal(&message->sender, &consensus->leader))
        consensus->leader = (struct voter_identity){ 0 };
    /* The leader that a follower trusts may belong to a term that is over. */
    bool is_outdated = message->term > consensus->store.term && consensus->role != ROLE_LEADER;
    bool is_wanted = message->is_handover || is_outdated || !trusts_leader(consensus);
    if (is_wanted && is_up_to_date(consensus, message->accepted)) {
        struct consensus_message grant = consensus_message_of(consensus, CONSENSUS_PREVOTE_GRANT);
        grant.asked_term = message->term;
        consensus_send_saved(consensus, &message->sender.node, grant);
        return;
    }
    if (consensus->role == ROLE_LEADER && leader_announce(consensus, &message->sender)) return;
    correct(consensus, message);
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
    consensus_become(consensus, ROLE_PRECANDIDATE);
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
    if (consensus->role != (is_prevote ? ROLE_PRECANDIDATE : ROLE_CANDIDATE)) return;
    if ((is_prevote ? message->asked_term : message->term) != consensus->store.term) return;
    int index = consensus_voter_index(consensus, &message->sender);
    if (index >= 0) consensus->grants |= 1u << index;
}

/* The node's own vote counts once it is saved, like any other. */
static bool has_majority(const struct consensus *consensus)
{
    unsigned count = (unsigned)__builtin_popcount(consensus->grants) + 1;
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
        /* An attempt that waits for this node's own disk has not begun yet. */
        if (consensus_is_saved(consensus) || consensus->role == ROLE_FOLLOWER)
            start_prevote(consensus, false);
        else
            postpone_election(consensus);
    }
    if (consensus->role == ROLE_PRECANDIDATE && has_majority(consensus)) start_vote(consensus);
    if (consensus->role == ROLE_CANDIDATE && has_majority(consensus)) leader_begin(consensus);
}
