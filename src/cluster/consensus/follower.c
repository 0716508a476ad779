/* The follower's part in consensus: accepting proposals, and adopting committed values.
 *
 * A node answers even if it does not believe that it is a voter. The proposal may be the one that
 * makes it a voter, and the leader counts only the identities that the proposal names. */
#include "cluster/consensus/internal.h"

static bool is_above_accepted(const struct consensus *consensus, struct stamp stamp)
{
    return stamp_compare(stamp, consensus_value_stamp(consensus->store.accepted)) > 0;
}

static void learn_if_accepted(struct consensus *consensus, struct stamp committed)
{
    struct consensus_value *accepted = consensus->store.accepted;
    if (accepted != NULL && stamp_compare(accepted->stamp, committed) == 0)
        consensus_learn(consensus, accepted);
}

void follower_on_proposal(struct consensus *consensus, const struct consensus_message *message)
{
    ensure(message->term == consensus->store.term);
    /* A voter acknowledges a proposal only after saving it. So if this node lacks a proposal that
     * it has acknowledged, its metadata file must be an old copy. */
    if (message->acknowledged_store_id == consensus->store.me.store_id &&
        is_above_accepted(consensus, message->acknowledged)) {
        consensus_stop(consensus, CONSENSUS_STORE_IS_STALE, NULL);
        return;
    }
    consensus_become(consensus, ROLE_FOLLOWER);
    consensus->leader = message->sender;
    /* Check whether the proposal that this node accepted earlier is now committed, before the new
     * proposal replaces it. */
    learn_if_accepted(consensus, message->committed);
    if (message->value != NULL && is_above_accepted(consensus, message->value->stamp))
        consensus_accept(consensus, message->value);
    learn_if_accepted(consensus, message->committed);
    consensus_send_saved(consensus, &message->sender.node,
                         consensus_message_of(consensus, CONSENSUS_STATUS));
}

/* Whether two versions of the metadata cannot both have been committed. Commits form one chain, so
 * ordering them by version and by stamp (term, then version) must agree. */
static bool contradicts(const struct consensus_value *mine, const struct consensus_value *other)
{
    if (mine == NULL) return false;
    if (mine->stamp.version == other->stamp.version) return !consensus_value_equal(mine, other);
    return (mine->stamp.version < other->stamp.version) !=
           (stamp_compare(mine->stamp, other->stamp) < 0);
}

void follower_on_relay(struct consensus *consensus, const struct consensus_message *message)
{
    struct consensus_value *value = message->value;
    if (contradicts(consensus->store.committed, value)) {
        consensus_stop(consensus, CONSENSUS_FORKED, value);
        return;
    }
    if (is_above_accepted(consensus, value->stamp)) {
        /* Become a follower before accepting the newer consensus value: votes that were counted
         * under the former set of voters are no longer valid. */
        if (value->stamp.term > consensus->store.term)
            consensus_enter_term(consensus, value->stamp.term);
        else if (consensus->role != ROLE_FOLLOWER)
            consensus_step_down(consensus);
        consensus_accept(consensus, value);
    }
    consensus_learn(consensus, value);
}
