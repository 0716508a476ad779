/* The entry points of the consensus core: terms of messages are compared here, and each step ends
 * with a review of the role's timers and at most one save. */
#include "base/memory.h"
#include "cluster/consensus/internal.h"

struct consensus *consensus_create(const struct consensus_options *options,
                                   struct consensus_store *store, time_ms now_ms)
{
    ensure(store->me.store_id != 0);
    struct consensus *consensus = memory_alloc_zero(sizeof(*consensus));
    consensus->magic = CONSENSUS_MAGIC;
    consensus->options = *options;
    consensus->now_ms = now_ms;
    prng_init(&consensus->prng, options->seed);
    consensus->store = *store;
    *store = (struct consensus_store){ 0 };
    consensus->saving.began_ms = TIME_NEVER;
    consensus->saving.saved_stamp = consensus_value_stamp(consensus->store.accepted);
    /* Let the election timer expire at once, so that a restarted voter finds the leader quickly:
     * the voter asks for pre-votes, and an existing leader answers by announcing itself. */
    consensus->election_ms = now_ms;
    return consensus;
}

void consensus_destroy(struct consensus *consensus)
{
    ensure(consensus->magic == CONSENSUS_MAGIC);
    consensus_store_fini(&consensus->store);
    consensus_value_destroy(consensus->commits_when_saved);
    consensus->magic = 0;
    memory_free(consensus);
}

static void begin_step(struct consensus *consensus, time_ms now_ms,
                       struct consensus_effects *effects)
{
    ensure(consensus->magic == CONSENSUS_MAGIC);
    ensure(now_ms >= consensus->now_ms);
    consensus->now_ms = now_ms;
    consensus->effects = effects;
}

static void end_step(struct consensus *consensus)
{
    if (consensus->role != ROLE_STOPPED) {
        leader_review(consensus);
        candidate_review(consensus);
        consensus_save_if_needed(consensus);
    }
    ensure(consensus_deadline(consensus) > consensus->now_ms);
    consensus->effects = NULL;
}

/* Compares a message's term with this node's. Returns false if the message belongs to a term that
 * is over; its sender is then told so, unless the message is CONSENSUS_STATUS. */
static bool compare_terms(struct consensus *consensus, const struct consensus_message *message)
{
    /* Two messages skip the comparison of terms: a relayed value carries no term, and a voter may
     * grant a pre-vote while it is still in an earlier term. */
    if (message->type == CONSENSUS_RELAY || message->type == CONSENSUS_PREVOTE_GRANT) return true;
    if (message->term > consensus->store.term && message->type != CONSENSUS_PREVOTE)
        consensus_enter_term(consensus, message->term);
    if (message->term >= consensus->store.term) return true;
    if (message->type != CONSENSUS_STATUS)
        consensus_send_saved(consensus, &message->sender.node,
                             consensus_message_of(consensus, CONSENSUS_STATUS));
    return false;
}

static void receive(struct consensus *consensus, const struct consensus_message *message)
{
    if (node_id_equal(&message->sender.node, &consensus->store.me.node)) return;
    if (!compare_terms(consensus, message)) return;
    switch (message->type) {
    case CONSENSUS_PREVOTE: candidate_on_prevote(consensus, message); break;
    case CONSENSUS_VOTE: candidate_on_vote(consensus, message); break;
    case CONSENSUS_PREVOTE_GRANT:
    case CONSENSUS_VOTE_GRANT: candidate_on_grant(consensus, message); break;
    case CONSENSUS_HANDOVER: candidate_on_handover(consensus, message); break;
    case CONSENSUS_PROPOSAL: follower_on_proposal(consensus, message); break;
    case CONSENSUS_RELAY: follower_on_relay(consensus, message); break;
    case CONSENSUS_STATUS:
        if (consensus->role == ROLE_LEADER)
            leader_on_status(consensus, message);
        else
            candidate_on_status(consensus, message);
        break;
    case CONSENSUS_MESSAGE_END: ensure_unreachable();
    }
}

static void take_suspects(struct consensus *consensus, const struct consensus_event *event)
{
    ensure(event->suspect_count <= VOTERS_MAX);
    consensus->suspect_count = (unsigned)event->suspect_count;
    for (size_t i = 0; i < event->suspect_count; i++) consensus->suspects[i] = event->suspects[i];
}

void consensus_step(struct consensus *consensus, const struct consensus_event *event,
                    struct consensus_effects *effects)
{
    if (consensus->role == ROLE_STOPPED) return;
    begin_step(consensus, event->now_ms, effects);
    switch (event->type) {
    case CONSENSUS_TIMEOUT: break;
    case CONSENSUS_RECEIVED: receive(consensus, event->message); break;
    case CONSENSUS_SAVED:
        candidate_on_saved(consensus);
        consensus_on_save_ended(consensus, false);
        break;
    case CONSENSUS_SAVE_FAILED: consensus_on_save_ended(consensus, true); break;
    case CONSENSUS_SUSPECTS: take_suspects(consensus, event); break;
    }
    end_step(consensus);
}

time_ms consensus_deadline(const struct consensus *consensus)
{
    const struct saving *saving = &consensus->saving;
    if (consensus->role == ROLE_STOPPED) return TIME_NEVER;
    time_ms due_ms =
        consensus->role == ROLE_LEADER ? leader_deadline(consensus) : consensus->election_ms;
    return saving->is_needed && !saving->is_running ? MIN(due_ms, saving->retry_ms) : due_ms;
}

struct consensus_view consensus_view(const struct consensus *consensus)
{
    ensure(consensus->magic == CONSENSUS_MAGIC);
    bool is_leader = consensus->role == ROLE_LEADER;
    bool has_leader = consensus_voter_index(consensus, &consensus->leader) >= 0;
    return (struct consensus_view){
        .store = &consensus->store,
        .leader = has_leader ? &consensus->leader : NULL,
        .saved = consensus->saving.saved_stamp,
        .is_leader = is_leader,
        .may_propose = leader_judge(consensus, NULL) == PROPOSAL_ALLOWED,
        .must_propose = is_leader && !leader_has_proposed(consensus),
        .has_stopped = consensus->role == ROLE_STOPPED,
    };
}

void consensus_found(struct consensus *consensus, const struct voter_config *config,
                     struct bytes data, time_ms now_ms, struct consensus_effects *effects)
{
    ensure(consensus->store.term == 0);
    ensure(voter_config_find(config, &consensus->store.me) >= 0);
    begin_step(consensus, now_ms, effects);
    struct voter_config first = *config;
    first.id = (struct stamp){ 1, 1 };
    struct consensus_value *value = consensus_value_create(first.id, &first, data);
    leader_found(consensus, value);
    consensus_value_destroy(value);
    end_step(consensus);
}

void consensus_rescue(struct consensus *consensus, uint64_t ballot, struct bytes data,
                      time_ms now_ms, struct consensus_effects *effects)
{
    const struct consensus_value *accepted = consensus->store.accepted;
    ensure(accepted != NULL && ballot > accepted->stamp.version);
    begin_step(consensus, now_ms, effects);
    struct voter_config config = { .id = { ballot, ballot },
                                   .silence_ms = accepted->config.silence_ms,
                                   .lease_ms = accepted->config.lease_ms };
    (void)voter_config_add(&config, &consensus->store.me);
    struct consensus_value *value = consensus_value_create(config.id, &config, data);
    leader_found(consensus, value);
    consensus_value_destroy(value);
    end_step(consensus);
}

enum proposal_verdict consensus_propose(struct consensus *consensus, struct bytes data,
                                        const struct voter_config *config, time_ms now_ms,
                                        struct consensus_effects *effects)
{
    enum proposal_verdict verdict = leader_judge(consensus, config);
    if (verdict != PROPOSAL_ALLOWED) return verdict;
    begin_step(consensus, now_ms, effects);
    leader_propose(consensus, data, config);
    end_step(consensus);
    return PROPOSAL_ALLOWED;
}

bool consensus_hand_over(struct consensus *consensus, const struct voter_identity *preferred,
                         time_ms now_ms, struct consensus_effects *effects)
{
    if (consensus->role != ROLE_LEADER) return false;
    begin_step(consensus, now_ms, effects);
    bool has_asked = leader_hand_over(consensus, preferred);
    end_step(consensus);
    return has_asked;
}

void consensus_relay(struct consensus *consensus, const struct node_id *receiver, time_ms now_ms,
                     struct consensus_effects *effects)
{
    if (consensus->role == ROLE_STOPPED) return;
    begin_step(consensus, now_ms, effects);
    consensus_send_committed(consensus, receiver);
    end_step(consensus);
}
